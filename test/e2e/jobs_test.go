package e2e

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/crypto/ssh"

	"moniker/test/support/rig"
)

// jobDir is a directory in which the manual's scripts run against a node.
type jobDir struct {
	t    *testing.T
	node *rig.Node
	path string
}

// startJobServer starts a new single server, which admits no user yet.
func startJobServer(t *testing.T) jobDir {
	n := prepareDemo(t).singleServer(t)
	n.Start(t, "--init")
	return jobDir{t, n, t.TempDir()}
}

func (j jobDir) run(script string) rig.Result {
	j.t.Helper()
	const prepare = `cd "$1"; export PATH="$2:$PATH" MONIKER_DIR="$3" no_proxy=127.0.0.1` + "\n"
	return run(j.t, j.node.Env, "", "sh", "-c", prepare+script, "job", j.path, filepath.Dir(program), j.node.Dir)
}

func (j jobDir) writeFile(name, text string) {
	j.t.Helper()
	if err := os.WriteFile(filepath.Join(j.path, name), []byte(text), 0o600); err != nil {
		j.t.Fatal(err)
	}
}

func forgeScript(t *testing.T) string {
	script, _ := cutFirstExample(readSection(t, "docs/access.md", "Add or remove a colleague"))
	return script
}

func publicServerScript(t *testing.T) string {
	script, _ := cutFirstExample(readSection(t, "docs/access.md", "A public server"))
	return script
}

func offSiteScripts(t *testing.T) (createKey, job, verify string) {
	createKey, section := cutFirstExample(installSection(t, "Keep backups off site"))
	job, section = cutFirstExample(section)
	verify, _ = cutFirstExample(section)
	return createKey, job, verify
}

// withoutJobScripts removes the scripts that the tests in this file run from the text of the manual.
func withoutJobScripts(t *testing.T, manual string) string {
	return strings.NewReplacer(forgeScript(t), "", publicServerScript(t), "").Replace(manual)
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

func TestCurlAddsKeysOfJoiningColleague(t *testing.T) {
	rig.RequireTools(t, "curl", "awk")
	job := startJobServer(t)
	forge := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/dsmith.keys" {
			http.NotFound(w, r)
			return
		}
		fmt.Fprint(w, "# dsmith's keys\n\n", authorizedKey("dave-laptop"), strings.TrimSpace(authorizedKey("dave-phone")))
	}))
	defer forge.Close()
	script := replaceInScript(t, forgeScript(t), "https://FORGE", forge.URL) + "moniker admin team sync team"
	job.writeFile("team", teamFile("alice-laptop"))

	job.run(replaceInScript(t, script, "USER", "mistyped")).Want(t, exitOK, "1 user with 1 key")
	assertRefused(t, job.node, "dave-laptop")
	job.run(replaceInScript(t, script, "USER", "dsmith")).Want(t, exitOK, "2 users with 3 keys")
	assertAdmitted(t, job.node, "dave-laptop")
	assertAdmitted(t, job.node, "dave-phone")
}

func TestExpertGetsInForOneNightWithoutTheTeamFile(t *testing.T) {
	job := startJobServer(t)
	team := teamFile("alice-laptop", "alice-phone", "bob-laptop") + `carol cert-authority,principals="carol@example.org" ` + authorizedKey("authority")
	job.writeFile("team", team)
	job.run("moniker admin team sync team && moniker admin operator add alice").Want(t, exitOK)
	const listAccess = "moniker admin team list --file && moniker admin operator list --json"
	before := job.run(listAccess).Want(t, exitOK).Out
	assertRefused(t, job.node, "vera-laptop")

	_, section, _ := strings.Cut(readRepoFile(t, "docs/calls.md"), "\n### Let in an outside expert\n")
	script, _ := cutFirstExample(section)
	job.run(replaceInScript(t, script, "FINGERPRINT", ssh.FingerprintSHA256(rig.Key("vera-laptop").PublicKey()))).Want(t, exitOK, "4 users with 5 keys")
	assertAdmitted(t, job.node, "vera-laptop")
	assertAdmitted(t, job.node, "alice-phone")

	job.run("sed '/^vera /d' tonight | moniker admin team sync").Want(t, exitOK)
	assertRefused(t, job.node, "vera-laptop")
	if after := job.run(listAccess).Want(t, exitOK).Out; after != before {
		t.Errorf("the team was\n%sand is\n%s", before, after)
	}
	job.run("moniker admin team sync team --json").Want(t, exitOK, `"changes":[]`)
}

func TestServerIsPublicFromItsCommandsUntilSync(t *testing.T) {
	job := startJobServer(t)
	assertRefused(t, job.node, "mallory")
	job.run(publicServerScript(t)).Want(t, exitOK)
	assertAdmitted(t, job.node, "mallory")
	pipeLines(t, job.node, "mallory", "/forget", "To continue, type")
	syncDevices(t, job.node, "alice-laptop")
	assertRefused(t, job.node, "mallory")
}

func TestOffSiteJobCopiesNewestBackupEncrypted(t *testing.T) {
	rig.RequireTools(t, "age", "age-keygen", "scp")
	job := startJobServer(t)
	createKey, script, verify := offSiteScripts(t)
	script = replaceInScript(t, script, "/var/backups/moniker", filepath.Join(job.path, "backups"))
	script = replaceInScript(t, script, "sudo -u moniker ", "") // .ci/boot runs the script with the package's user
	script = replaceInScript(t, script, "vault:", "vault/")

	job.run("mkdir backups vault\n"+createKey).Want(t, exitOK)
	job.run("touch -t 202601300330 backups/moniker-20260130T033000Z-5a6dad2926fdda53-chat1.backup").Want(t, exitOK)
	if r := job.run(script); r.Exit == exitOK {
		t.Errorf("the job succeeds without a recent backup: %v", r)
	}
	const newest = "moniker-20260201T033000Z-5a6dad2926fdda53-chat1.backup"
	job.node.RetryAdmin(t, "backup", "--to", filepath.Join(job.path, "backups", newest))
	job.writeFile("backups/moniker-20260131T033000Z-5a6dad2926fdda53-chat2.backup", "older")
	job.writeFile("backups/old.backup", "by hand")
	job.run(script).Want(t, exitOK)
	job.run(replaceInScript(t, verify, "FILE", "vault/"+newest)).Want(t, exitOK, "The backup is complete")
}
