package e2e

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"moniker/test/support/rig"
)

// jobDir is a directory in which the manual's scripts run against a demo cluster.
type jobDir struct {
	t    *testing.T
	d    *demoCluster
	path string
}

func (j jobDir) run(script string) rig.Result {
	j.t.Helper()
	const prepare = `cd "$1"; export PATH="$2:$PATH" MONIKER_DIR="$3" no_proxy=127.0.0.1` + "\n"
	return run(j.t, j.d.env, "", "sh", "-c", prepare+script, "job", j.path, filepath.Dir(program), j.d.dir)
}

func (j jobDir) writeFile(name, text string) {
	j.t.Helper()
	if err := os.WriteFile(filepath.Join(j.path, name), []byte(text), 0o600); err != nil {
		j.t.Fatal(err)
	}
}

func forgeScript(t *testing.T) string {
	script, _ := cutFirstExample(readSection(t, "docs/access.md", "Keys from a forge"))
	return script
}

func offSiteScripts(t *testing.T) (createKey, job, verify string) {
	_, section, _ := strings.Cut(readRepoFile(t, "docs/backup.md"), "\n### Off site\n")
	createKey, section = cutFirstExample(section)
	job, section = cutFirstExample(section)
	verify, _ = cutFirstExample(section)
	return createKey, job, verify
}

// withoutJobScripts removes the scripts that the tests in this file run from the text of the manual.
func withoutJobScripts(t *testing.T, manual string) string {
	createKey, job, verify := offSiteScripts(t)
	return strings.NewReplacer(forgeScript(t), "", createKey, "", job, "", verify, "").Replace(manual)
}

// replaceInScript replaces a placeholder. It fails the test if the script lacks it, because the script could then
// reach a real host.
func replaceInScript(t *testing.T, script, placeholder, value string) string {
	t.Helper()
	if !strings.Contains(script, placeholder) {
		t.Fatalf("no %s in\n%s", placeholder, script)
	}
	return strings.ReplaceAll(script, placeholder, value)
}

// forgeAnswer is the response to a request for a user's keys.
type forgeAnswer struct {
	status    int
	body      string
	truncated bool
}

// fakeForge serves /USER.keys, and answers 404 for an unknown user.
type fakeForge struct{ answers sync.Map }

func (f *fakeForge) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	value, _ := f.answers.Load(r.URL.Path)
	answer, known := value.(forgeAnswer)
	if !known {
		http.NotFound(w, r)
		return
	}
	if answer.truncated {
		w.Header().Set("Content-Length", "9999")
	}
	w.WriteHeader(answer.status)
	io.WriteString(w, answer.body)
}

func (f *fakeForge) answer(user string, a forgeAnswer) { f.answers.Store("/"+user+".keys", a) }

// publish serves lines without a final newline.
func (f *fakeForge) publish(user string, lines ...string) {
	f.answer(user, forgeAnswer{status: http.StatusOK, body: strings.Join(lines, "\n")})
}

func TestForgeJobRemovesLeaversAndSurvivesOutages(t *testing.T) {
	rig.RequireTools(t, "curl", "flock", "awk")
	job := jobDir{t, startDemo(t), t.TempDir()}
	team := &teamScenario{t: t, d: job.d}
	var forge fakeForge
	server := httptest.NewServer(&forge)
	defer server.Close()
	script := replaceInScript(t, forgeScript(t), "https://FORGE", server.URL)
	key := func(device string) string {
		text, err := os.ReadFile(job.d.keyPath(t, device) + ".pub")
		if err != nil {
			t.Fatal(err)
		}
		return strings.TrimSpace(string(text))
	}
	check := func(step string, exit int, admitted, refused string) {
		t.Helper()
		t.Log(step)
		job.run(script).Want(t, exit)
		for device := range strings.FieldsSeq(admitted) {
			team.runSSH(device, "n1", "who").Want(t, exitOK)
		}
		for device := range strings.FieldsSeq(refused) {
			team.runSSH(device, "n1", "who").Want(t, exitRefused)
		}
	}

	const staying = "# the team\r\n\r\nalice a\r\nbob b # on call\ncarol c"
	job.writeFile("colleagues", staying+"\ndave d\nerin e\nfrank f")
	job.writeFile("others", "\ufeffAlice: "+key("alice-spare")+"\nalerts "+key("alerts"))
	forge.publish("a", key("alice-1"), key("alice-2"))
	forge.publish("b", "ssh-ed25519 AAAAdamaged", key("bob-1"))
	for _, device := range []string{"carol-1", "dave-1", "erin-1", "frank-1"} {
		forge.publish(device[:1], key(device))
	}
	check("a damaged key", 0, "alerts alice-1 alice-2 bob-1 carol-1 dave-1 erin-1 frank-1", "mallory")

	job.writeFile("colleagues", staying+"\ndave d\nerin e\ngrace unknown")
	forge.answer("a", forgeAnswer{status: http.StatusOK, body: key("alice-1"), truncated: true})
	forge.publish("b", "<html>", "Please sign in", "</html>")
	forge.answer("c", forgeAnswer{status: http.StatusServiceUnavailable})
	check("some downloads fail", 1, "alice-2 alice-spare bob-1 carol-1", "frank-1")

	job.writeFile("colleagues", staying+"\ndave d")
	forge.answers.Clear()
	forge.answer("c", forgeAnswer{status: http.StatusServiceUnavailable})
	check("the forge answers only 404 and 503", 1, "alice-2 bob-1 carol-1 dave-1", "erin-1")

	forge.publish("a", key("alice-1"))
	forge.publish("c")
	forge.publish("d", key("dave-1"))
	check("a key, an account and a last key are deleted", 0, "alice-1 dave-1", "alice-2 bob-1 carol-1")

	job.writeFile("colleagues", "alice a\nbob b\ndave d")
	forge.publish("b", key("bob-stranger"))
	forge.publish("d", key("dave-1"), key("alice-1"))
	check("a user name has a new owner, and a key is copied", 1, "alice-1 dave-1", "bob-stranger")

	job.writeFile("colleagues", "alice a")
	server.Close()
	check("the forge is down", 1, "alice-1 alerts", "dave-1")
}

func TestOffSiteJobCopiesNewestBackupEncrypted(t *testing.T) {
	rig.RequireTools(t, "age", "age-keygen", "scp")
	job := jobDir{t, startDemo(t), t.TempDir()}
	createKey, script, verify := offSiteScripts(t)
	script = replaceInScript(t, script, "/var/backups/moniker", "backups")
	script = replaceInScript(t, script, "vault:", "vault/")

	job.run("mkdir backups vault\n"+createKey).Want(t, exitOK)
	if r := job.run(script); r.Exit == exitOK {
		t.Errorf("the job succeeds without a backup: %v", r)
	}
	const newest = "moniker-20260201T033000Z-5a6dad2926fdda53-chat1.backup"
	job.d.mustAdmin(t, "backup", "--to", filepath.Join(job.path, "backups", newest))
	job.writeFile("backups/moniker-20260131T033000Z-5a6dad2926fdda53-chat2.backup", "older")
	job.run(script).Want(t, exitOK)
	job.run(replaceInScript(t, verify, "FILE", "vault/"+newest)).Want(t, exitOK, "The backup is complete")
}
