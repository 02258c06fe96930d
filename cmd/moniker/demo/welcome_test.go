package demo

import (
	"os"
	"path/filepath"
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

func TestWelcomeScreenMatchesExpectedText(t *testing.T) {
	v := sampleWelcomeScreen()
	const rest = `  n1   ssh -p 2201 alice@127.0.0.1   pid 48211   leader
  n2   ssh -p 2202 alice@127.0.0.1   pid 48212
  n3   ssh -p 2203 alice@127.0.0.1   pid 48213
Talk   Run an ssh command above in another terminal. Any nickname works.
       For a second user: ssh -F moniker-demo/ssh_config bob@n2
       Use moniker chat in place of ssh to keep chatting when your node dies.
Look   moniker admin --dir moniker-demo status
       You are an operator: ssh -p 2201 127.0.0.1 admin nick list
Break  kill -9 48211         to restart: moniker serve --dir moniker-demo/n1
Stop   Press Ctrl-C. Nicknames and messages are kept for the next run.
Check  SHA256:R0CuY0ewFywBJUy1W65ay1GZ9ERuf21kPUAYWz9HUUU  host key of all three
`
	checkTextEqual(t, v.String(), "Three nodes on this machine, data in ./moniker-demo (new), ready in 1.4 s.\n"+rest)
	v.isNew = false
	checkTextEqual(t, v.String(), "Three nodes on this machine, data in ./moniker-demo (4 nicknames, 212 messages, since Tue 10:31), ready in 1.4 s.\n"+rest)
}

func TestWelcomeScreenOffersSampleUsersIfUserHasNoKey(t *testing.T) {
	v := sampleWelcomeScreen()
	v.hasUserKeys, v.nodes, v.dir = false, v.nodes[:1], "my demo"
	checkTextEqual(t, v.String(), `One node on this machine, data in ./my demo (new), ready in 1.4 s.
  n1   ssh -F 'my demo/ssh_config' alice@n1   pid 48211   leader
Talk   Run an ssh command above in another terminal.
       For a second user: ssh -F 'my demo/ssh_config' bob@n1
Look   moniker admin --dir 'my demo' status
Break  kill -9 48211         to restart: moniker serve --dir 'my demo/n1'
Stop   Press Ctrl-C. Nicknames and messages are kept for the next run.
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

func TestWelcomeScreenListsPromptCommands(t *testing.T) {
	v := sampleWelcomeScreen()
	v.hasPrompt, v.nodes = true, v.nodes[1:] // n1 was removed
	v.nodes[1].leader = true
	checkTextEqual(t, v.String(), `Two nodes on this machine, data in ./moniker-demo (new), ready in 1.4 s.
  n2   ssh -p 2202 alice@127.0.0.1   pid 48212
  n3   ssh -p 2203 alice@127.0.0.1   pid 48213   leader
Talk   Run an ssh command above in another terminal. Any nickname works.
       For a second user: ssh -F moniker-demo/ssh_config bob@n3
       Use moniker chat in place of ssh to keep chatting when your node dies.
Look   Type status here, or run: moniker admin --dir moniker-demo status
       You are an operator: ssh -p 2202 127.0.0.1 admin nick list
Break  Type kill 3 here, and then start 3. Type help for other faults.
Stop   Press Ctrl-C. Nicknames and messages are kept for the next run.
Check  SHA256:R0CuY0ewFywBJUy1W65ay1GZ9ERuf21kPUAYWz9HUUU  host key of both
`)
}
