package e2e

import (
	"encoding/json"
	"flag"
	"fmt"
	"io/fs"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"moniker/test/support/ports"
	"moniker/test/support/rig"
)

var useNtfy = flag.Bool("ntfy", false, "run the tests with a real ntfy server, which take three minutes")

// requireNtfy skips the test without the flag -ntfy, and requires ntfy and the other tools. The test's name must
// contain "Ntfy", so that `.ci/run ntfy` runs it.
func requireNtfy(t *testing.T, otherTools ...string) {
	t.Helper()
	if !*useNtfy {
		t.Skip("only with -ntfy: it runs ntfy")
	}
	rig.RequireTools(t, append(otherTools, "ntfy")...)
}

// readNtfySteps returns the manual's server.yml and its script that writes the file "token".
func readNtfySteps(t *testing.T, dir string) (config, setup string) {
	t.Helper()
	section := installSection(t, "Set up ntfy")
	setup, _ = cutFirstExample(section)
	_, config, _ = strings.Cut(section, "```yaml\n")
	config, _, _ = strings.Cut(config, "```")
	return strings.NewReplacer("/var/cache/ntfy", dir, "/var/lib/ntfy", dir, "192.0.2.", "127.0.0.").Replace(config), setup
}

// ntfyServer is a real ntfy server on loopback.
type ntfyServer struct {
	url string
	dir string   // has its files
	env []string // lets the command ntfy find its configuration
}

// serveNtfy starts an ntfy server with the given server.yml, and waits until it answers.
func serveNtfy(t *testing.T, d *demoCluster, config string) ntfyServer {
	t.Helper()
	addr, file := ports.FreeAddr(t), filepath.Join(d.base, "server.yml")
	if err := os.WriteFile(file, []byte("listen-http: "+addr+"\n"+config), 0o600); err != nil {
		t.Fatal(err)
	}
	d.launch(t, "ntfy", "serve", "--config", file)
	s := ntfyServer{url: "http://" + addr, dir: d.base, env: append(slices.Clone(d.env), "NTFY_CONFIG_FILE="+file, "NTFY_PASSWORD=unused")}
	rig.Eventually(t, waitTimeout, "ntfy is ready", func() bool { return postJSON(s.url, "") != 0 })
	return s
}

// run runs a script as the server's operator.
func (s ntfyServer) run(t *testing.T, script string) rig.Result {
	t.Helper()
	return run(t, s.env, "", "sh", "-ec", "cd \"$0\"\n"+script, s.dir).Want(t, exitOK)
}

// createToken runs a script that writes the file "token", and returns that token.
func (s ntfyServer) createToken(t *testing.T, script string) string {
	t.Helper()
	s.run(t, script)
	return strings.TrimSpace(s.run(t, "cat token").Want(t, exitOK, "tk_").Out)
}

// startNtfy starts an ntfy server as the manual says, and returns its URL and a token that may publish.
func startNtfy(t *testing.T, d *demoCluster) (url, token string) {
	t.Helper()
	config, setup := readNtfySteps(t, d.base)
	s := serveNtfy(t, d, config)
	token = s.createToken(t, setup)
	if status := postJSON(s.url, `{"topic":"moniker-any"}`); status != http.StatusForbidden {
		t.Fatalf("a push without a token has the status %d", status)
	}
	return s.url, token
}

const testPushText = "Push works."

// subscription is a user's open stream of pushes from ntfy.
type subscription struct {
	topic  string
	stream *rig.Output
}

// await returns the first push that contains the text. It fails the test if any push is more than a plain message,
// except that a test push must have the priority of a call.
func (s subscription) await(t *testing.T, text string) string {
	t.Helper()
	var found string
	arrived := func() bool {
		for line := range strings.Lines(s.stream.String()) {
			var event map[string]any
			if json.Unmarshal([]byte(line), &event) != nil || event["event"] != "message" {
				continue
			}
			found, _ = event["message"].(string)
			if strings.HasPrefix(found, testPushText) {
				if event["priority"] != float64(callPriority) {
					t.Fatalf("this test push does not ring like a call: %s", line)
				}
				delete(event, "priority")
			}
			fields := strings.Join(slices.Sorted(maps.Keys(event)), " ")
			if fields != "event expires id message time title topic" || event["title"] != "moniker" {
				t.Fatalf("this push is not a plain message: %s", line)
			}
			if strings.Contains(found, text) {
				return true
			}
		}
		return false
	}
	if !rig.WaitUntil(time.Minute+waitTimeout, arrived) { // a user gets one push a minute
		t.Fatalf("no push has %q:\n%s", text, s.stream)
	}
	return found
}

// pushCluster is a cluster of three nodes that push to a real ntfy server and log at debug level.
type pushCluster struct {
	*demoCluster
	ntfy, token string
	monitors    map[string]string // the URL of each node's metrics port
}

func startPushCluster(t *testing.T) pushCluster {
	t.Helper()
	c := pushCluster{demoCluster: startDemo(t), monitors: map[string]string{}}
	c.stop(t, syscall.SIGINT) // the demo passes no options to its nodes
	c.ntfy, c.token = startNtfy(t, c.demoCluster)
	for _, name := range nodeNames() {
		metrics := ports.FreeAddr(t)
		c.monitors[name] = "http://" + metrics
		c.node(name).Launch(t, "--push", c.ntfy, "--push-token", rig.TokenFile(t, c.token), "--metrics", metrics, "--log-level", "debug")
	}
	for _, name := range nodeNames() {
		c.node(name).AwaitReady(t)
	}
	return c
}

// subscribe turns on pushes with text for a member of #ops, and subscribes to the address that the user is shown.
func (c pushCluster) subscribe(t *testing.T, user, keyword string) subscription {
	t.Helper()
	answer := c.runSSH(t, user, user, "n2", "/register\n/join #ops\n/set keywords "+keyword+"\n/set push text\n").Want(t, exitOK)
	topic := findTopic(t, c.ntfy, answer.Out)
	curl := c.launchAndAwaitOutput(t, `"open"`, "curl", "-sSN", "--noproxy", "*", c.ntfy+"/"+topic+"/json")
	return subscription{topic, &curl.Out}
}

// The steps share a cluster, because each push takes real time, and the last step searches what the others have left.
func TestPushThroughNtfy(t *testing.T) {
	requireNtfy(t, "prometheus-alertmanager", "curl")
	c := startPushCluster(t)
	c.launch(t, program, "admin", "--dir", c.path("n2"), "watch")
	watch := c.launch(t, program, "admin", "--dir", c.path("n2"), "watch", "--json")
	mallory := c.logIn(t, "mallory", "n3")
	mallory.sendLine("/join #ops")
	mallory.waitForPrompt("#ops mallory>")
	alice, bob := c.subscribe(t, "alice", "db1"), c.subscribe(t, "bob", "db2")
	watch.Out.Await(t, "registered")

	c.makeLeader(t, "n1")
	c.runSSH(t, "alice", "alice", "n2", "/notify test\n").Want(t, exitOK, testPushAccepted)
	alice.await(t, testPushText)

	// The leader dies while alice's push waits. bob's alert fires during the failover.
	alerts := startAlertmanager(t, c.demoCluster, startWebhook(t, c.demoCluster).url)
	sendAlerts(t, alerts, alertJSON("DiskFull", "db1", "db1 is full", time.Hour))
	mallory.waitFor("db1 is full", waitTimeout)
	c.makeLeader(t, "n1") // a busy machine may have had an election
	getPage(t, c.monitors["n1"]+"/metrics", "\nmoniker_push_sent_total 0\n")
	c.node("n1").Kill()
	sendAlerts(t, alerts, alertJSON("HostDown", "db2", "db2 is down", time.Hour))
	alice.await(t, "db1 is full")
	bob.await(t, "db2 is down")
	if alice.stream.Has("db2 is down") || bob.stream.Has("db1 is full") {
		t.Errorf("an alert has reached a user without its keyword:\n%s%s", alice.stream, bob.stream)
	}

	c.checkTextsStayText(t, alice, bob)

	// The node remembers --push, and the variable replaces its token.
	c.node("n1").Env = append(slices.Clone(c.env), "MONIKER_PUSH_TOKEN="+madeUpPushToken)
	c.restartNode(t, "n1")
	c.runSSH(t, "bob", "bob", "n1", "/notify test\n").Want(t, 1, "HTTP 401", "--push-token")
	getPage(t, c.monitors["n1"]+"/metrics", "\nmoniker_push_failures_total 1\n")
	c.node("n1").Err.Await(t, "cannot push")

	outputs := c.collectOutputs(t)
	outputs["another user's terminal"] = mallory.transcript()
	assertNoSecret(t, outputs, alice.topic, bob.topic, c.token, madeUpPushToken)
	assertNoSecret(t, readAllFiles(t, c.dir), c.token, madeUpPushToken)
}

// By default, ntfy refuses the 31st subscription from one address, and the 61st request. Since its release 2.23, it also
// refuses the 101st new topic, whether a phone subscribes to it or an exempt node pushes to it.
func TestNtfyOfManualAcceptsSubscriptionsOfWholeOffice(t *testing.T) {
	const phones = 150
	requireNtfy(t)
	d := prepareDemo(t)
	d.env = append(d.env, "NTFY_VISITOR_REQUEST_LIMIT_EXEMPT_HOSTS=127.0.0.2") // The phones have 127.0.0.1, and are not exempt as nodes are.
	url, _ := startNtfy(t, d)
	client := http.Client{Transport: &http.Transport{ResponseHeaderTimeout: waitTimeout}}
	for i := range phones {
		response, err := client.Get(fmt.Sprintf("%s/moniker-phone%d/json", url, i))
		if err != nil {
			t.Fatal(err)
		}
		defer response.Body.Close() // All subscriptions stay open until the test ends.
		if response.StatusCode != http.StatusOK {
			t.Fatalf("subscription %d of %d has the status %s", i+1, phones, response.Status)
		}
	}
}

// checkTextsStayText sends alice the longest possible push, and bob texts that ntfy could interpret. Both users must
// just have received a push, so that all these messages are due when the next one is allowed.
func (c pushCluster) checkTextsStayText(t *testing.T, alice, bob subscription) {
	t.Helper()
	const pattern = `"\<<<<<<<<界`
	texts := []string{
		"headers\nX-Click: " + c.ntfy + "/click\nAttach: " + c.ntfy + "/file\nContent-Type: text/markdown",
		`","markdown":true,"actions":[{"action":"view","label":"Open","url":"` + c.ntfy + `"}],"title":"`,
		"**bold** [link](" + c.ntfy + ") ![image](" + c.ntfy + "/a.png) action=view, Open, " + c.ntfy,
		`{{.topic}} {{printf "%s" .title}} C:\new`,
		"=?UTF-8?B?8J+HqfCfh6o=?= =?UTF-8?Q?a=0Ab?=",
	}
	send := func(author int, text string) {
		name := fmt.Sprint("author", author)
		c.runSSH(t, name, name, "n2", "", "join", "ops").Want(t, exitOK)
		c.runSSH(t, name, name, "n2", text, "send", "ops").Want(t, exitOK)
	}
	for i, text := range texts {
		send(i, "bob: "+text)
	}
	for i := range 6 {
		send(i, "alice: "+strings.Repeat(pattern, 360))
	}
	longest := alice.await(t, pattern)
	if len(longest) < 2500 || !regexp.MustCompile(`^(#ops author\d: alice: ["\\<界]+\.\.\.\n){5}More messages`).MatchString(longest) {
		t.Errorf("the longest push is:\n%s", longest)
	}
	push := bob.await(t, "headers")
	for part := range strings.SplitSeq(strings.Join(texts, "\n"), "\n") {
		if !strings.Contains(push, part) || strings.Count(push, "\n") != len(texts)-1 {
			t.Errorf("want %q, and a line for each author:\n%s", part, push)
		}
	}
}

// collectOutputs returns what the cluster shows to operators and other users, and in exports, by its source.
func (c pushCluster) collectOutputs(t *testing.T) map[string]string {
	t.Helper()
	all := map[string]string{
		"export": c.runSSH(t, "alice", "alice", "n2", "", "export").Want(t, exitOK, "db1").Out,
		"whois":  c.runSSH(t, "mallory", "mallory", "n2", "", "whois", "--json", "alice").Want(t, exitOK, "alice").Out,
		"/whois": c.runSSH(t, "mallory", "mallory", "n2", "/whois alice\n/set\n").Want(t, exitOK, "alice").Out,
	}
	for _, command := range []string{
		"status", "nick list", "nick show alice", "nick history alice", "key list alice", "session list", "setting list",
		"person export alice", "room export ops", "audit",
	} {
		for _, line := range []string{"n2 " + command, "n2 " + command + " --json"} {
			r := c.mustAdmin(t, strings.Fields(line)...)
			all[line] = r.Out + r.Err
		}
	}
	for name, url := range c.monitors {
		all["the status page of "+name] = getPage(t, url, name)
		all["the metrics of "+name] = getPage(t, url+"/metrics", "\nmoniker_push_enabled 1\n", "\nmoniker_push_dropped_total 0\n")
	}
	maps.Copy(all, c.collectLogs(t))
	return all
}

// collectLogs returns each node's log and the output of the program's processes, by their source.
func (c pushCluster) collectLogs(t *testing.T) map[string]string {
	t.Helper()
	all := map[string]string{}
	for _, name := range nodeNames() {
		log, err := os.ReadFile(c.path(name, "log"))
		if !strings.Contains(string(log), "DEBUG") {
			t.Errorf("%s has no log at debug level: %v", name, err)
		}
		all["the log of "+name] = string(log)
	}
	for _, p := range c.processes {
		if strings.Contains(p.String(), program) {
			all[p.String()] += p.Out.String() + p.Err.String()
		}
	}
	return all
}

// readAllFiles returns the contents of the regular files below a directory, by their paths.
func readAllFiles(t *testing.T, dir string) map[string]string {
	t.Helper()
	all := map[string]string{}
	err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() {
			return err
		}
		data, _ := os.ReadFile(path) // a running node may have removed the file
		all[path] = string(data)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}

func assertNoSecret(t *testing.T, outputs map[string]string, secrets ...string) {
	t.Helper()
	for source, text := range outputs {
		for _, secret := range secrets {
			if strings.Contains(text, secret) {
				t.Errorf("%s reveals %s", source, secret)
			}
		}
	}
}
