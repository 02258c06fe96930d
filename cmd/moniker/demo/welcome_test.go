package demo

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/crypto/ssh"
)

const sampleFingerprint = "SHA256:R0CuY0ewFywBJUy1W65ay1GZ9ERuf21kPUAYWz9HUUU"

func sampleWelcomeScreen() welcomeScreen {
	return welcomeScreen{
		dir: "./moniker-demo", isNew: true, took: 1432 * time.Millisecond, zone: time.UTC, hasUserKeys: true, hostKey: sampleFingerprint,
		created: time.Date(2026, 1, 6, 10, 31, 0, 0, time.UTC), now: time.Date(2026, 1, 8, 9, 0, 0, 0, time.UTC), names: 4, messages: 212,
		nodes: []welcomeNode{{"n1", 2201, 48211, true}, {"n2", 2202, 48212, false}, {"n3", 2203, 48213, false}},
	}
}

func TestWelcomeScreenUnderGoRunKillsAlicesNodeEvenIfAnotherLeads(t *testing.T) {
	v := sampleWelcomeScreen()
	v.isNew, v.hasPrompt = false, true
	v.nodes[0].leader, v.nodes[1].leader = false, true
	screen := userShell{program: "go run ./cmd/moniker"}.adapt(v.String())
	checkTextEqual(t, screen, `Three nodes, ready in 1.4 s. Run each command below in another terminal.
  n1   127.0.0.1:2201   pid 48211
  n2   127.0.0.1:2202   pid 48212   leader
  n3   127.0.0.1:2203   pid 48213
Talk   go run ./cmd/moniker chat -F moniker-demo/ssh_config alice@n1
       ssh -F moniker-demo/ssh_config bob@n2
Watch  go run ./cmd/moniker admin watch
Break  Type half a line as alice, and then type kill 1 here.
       She moves to another node, and keeps her nickname and her draft.
       Type start 1 to restart n1, or help for other faults.
Look   go run ./cmd/moniker admin nick list
Keys   alice and bob use the demo's keys.
       Any other nickname uses your own key, which is an operator's.
Stop   Press Ctrl-C. Nicknames and messages are kept for the next run.
Data   ./moniker-demo (4 nicknames, 212 messages, since Tue 10:31)
Check  SHA256:R0CuY0ewFywBJUy1W65ay1GZ9ERuf21kPUAYWz9HUUU  host key of all three
`)
	for line := range strings.SplitSeq(screen, "\n") {
		if len(line) > 100 {
			t.Errorf("this line has %d columns, want at most 100: %s", len(line), line)
		}
	}
}

func TestWelcomeScreenWithoutPromptHasShellCommandsForFaults(t *testing.T) {
	v := sampleWelcomeScreen()
	v.hasUserKeys, v.nodes, v.dir = false, v.nodes[:1], "my demo"
	shell := userShell{program: "./moniker", dirOption: adminDirOption(v.dir)}
	checkTextEqual(t, shell.adapt(v.String()), `One node, ready in 1.4 s. Run each command below in another terminal.
  n1   127.0.0.1:2201   pid 48211   leader
Talk   ./moniker chat -F 'my demo/ssh_config' alice@n1
       ssh -F 'my demo/ssh_config' bob@n1
Watch  ./moniker admin --dir 'my demo' watch
Break  Type half a line as alice, and then run: kill -9 48211
       Fewer than three nodes cannot continue without n1.
       To restart n1: ./moniker serve --dir 'my demo/n1'
Look   ./moniker admin --dir 'my demo' nick list
Stop   Press Ctrl-C. Nicknames and messages are kept for the next run.
Data   ./my demo (new)
Check  SHA256:R0CuY0ewFywBJUy1W65ay1GZ9ERuf21kPUAYWz9HUUU  its host key
`)
}

func checkTextEqual(t *testing.T, got, want string) {
	t.Helper()
	if got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}

func TestFindUserKeysSkipsDuplicateAndInvalidKeys(t *testing.T) {
	home := t.TempDir()
	if got := findUserKeys(home, ""); got != nil {
		t.Errorf("got %v", got)
	}
	if err := os.MkdirAll(filepath.Join(home, ".ssh"), 0o700); err != nil {
		t.Fatal(err)
	}
	var want []userKey
	for _, who := range []string{"a", "b"} {
		_, public, err := newKey(who)
		if err != nil {
			t.Fatal(err)
		}
		pub, _, _, _, _ := ssh.ParseAuthorizedKey(public)
		want = append(want, userKey{ssh.FingerprintSHA256(pub), who})
		for _, name := range []string{who + ".pub", who + "-copy.pub", who} {
			if err := os.WriteFile(filepath.Join(home, ".ssh", name), public, 0o600); err != nil {
				t.Fatal(err)
			}
		}
	}
	if err := os.WriteFile(filepath.Join(home, ".ssh", "broken.pub"), []byte("nonsense"), 0o600); err != nil {
		t.Fatal(err)
	}
	got := findUserKeys(home, filepath.Join(home, "no-agent"))
	if len(got) != 2 || got[0] != want[0] || got[1] != want[1] {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestWelcomeScreenNamesNoRemovedNode(t *testing.T) {
	v := sampleWelcomeScreen()
	v.hasPrompt, v.nodes = true, v.nodes[1:] // n1 was removed
	screen := v.String()
	for _, want := range []string{"Two nodes", "alice@n2\n", "bob@n3\n", "kill 2 here", "start 2 to restart n2", "host key of both\n"} {
		if !strings.Contains(screen, want) {
			t.Errorf("the screen lacks %q:\n%s", want, screen)
		}
	}
}
