package compat

import (
	"encoding/pem"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/knownhosts"

	"moniker/test/support/rig"
)

// TestChatClientResumesOnNodesOfAnotherRelease runs the released and the current `moniker chat` against a
// mixed-version cluster. The client's node is killed twice, each time while a message is half typed. The client thus
// moves from a node of the other version to a node of its own version, and back. Every message must be posted in full
// and exactly once.
func TestChatClientResumesOnNodesOfAnotherRelease(t *testing.T) {
	requireReleaseBinaries(t)
	t.Parallel()
	released := buildPreviousRelease(t)
	for name, programs := range map[string][2]string{"its client": {released, program}, "its nodes": {program, released}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			own, other, base := programs[0], programs[1], t.TempDir()
			n1, n2, n3 := newNode(t, base, "n1"), newNode(t, base, "n2"), newNode(t, base, "n3")
			n1.startOpen(t, released) // Bootstrap at a feature level that both versions support.
			n1.Stop(t, syscall.SIGTERM)
			n1.start(t, other)
			n2.join(t, other, n1, "--non-voter") // n1 must have a quorum without n2 and n3.
			n3.join(t, own, n1, "--non-voter")
			n2.AwaitReady(t)
			n3.AwaitReady(t)

			client, alice := startChat(t, own, "alice", n2, n3, n1)
			// The client selects its next node at random. Hold n1 at its connection limit until the client has
			// resumed on n3.
			startChat(t, own, "bob", n1)
			limit := func(connections string) {
				if r := n1.Admin(t, "setting", "set", "limit.connections", connections); r.Exit != 0 {
					t.Fatalf("setting set: %s", r)
				}
			}
			limit("1")
			var want []string
			for _, n := range []*node{n2, n3} {
				alice.typeText("begun at " + n.Name)
				alice.awaitOutput("begun at " + n.Name)
				n.Stop(t, syscall.SIGKILL)
				alice.typeText(" and ended later\r")
				if n == n2 {
					rig.Eventually(t, waitTimeout, "the client is at n3", func() bool {
						return strings.Contains(n1.Admin(t, "session", "list", "-o", "json").Out, `"node":"n3"`)
					})
					limit("100")
				}
				want = append(want, "begun at "+n.Name+" and ended later")
				rig.Eventually(t, waitTimeout, "the line is said", func() bool { return len(lobbyMessages(t, n1)) >= len(want) })
			}
			alice.typeText("/quit\r")
			rig.Eventually(t, waitTimeout, "moniker chat ends", client.Ended)
			if got, exit := lobbyMessages(t, n1), client.ExitCode(); !slices.Equal(got, want) || exit != 0 {
				t.Errorf("the lobby has %q, and the exit status is %d; want %q and 0", got, exit, want)
			}
		})
	}
}

// lobbyMessages returns the texts of the lobby's messages.
func lobbyMessages(t *testing.T, n *node) (texts []string) {
	t.Helper()
	for _, message := range readLobby(t, n, "alice") {
		texts = append(texts, message.Text)
	}
	return texts
}

// startChat runs `moniker chat` in a terminal, and waits for its prompt.
func startChat(t *testing.T, program, user string, nodes ...*node) (*rig.Process, *interactiveSession) {
	t.Helper()
	term, err := rig.StartInTerminal(clientCommand(t, program, "chat", user, nodes), 120, 40)
	must(t, err)
	t.Cleanup(term.Close)
	rig.KillOnCleanup(t, term.Process)
	c := &interactiveSession{t: t, in: term.Keyboard, out: &term.Out}
	c.awaitOutput(user + "> ")
	return term.Process, c
}

// clientCommand returns a moniker client command that logs in to the given nodes. The command runs in a temporary
// home directory with the user's key and the nodes' host key. OpenSSH is not available to it.
func clientCommand(t *testing.T, program, command, user string, nodes []*node) *exec.Cmd {
	t.Helper()
	home := createClientHome(t, user, nodes)
	cmd := exec.Command(program, command, user+"@"+strings.Join(sshAddrs(nodes), ","))
	cmd.Env = []string{"HOME=" + home, "TERM=xterm", "NO_COLOR=1"}
	cmd.Dir = home
	return cmd
}

func sshAddrs(nodes []*node) (addrs []string) {
	for _, n := range nodes {
		addrs = append(addrs, n.SSH)
	}
	return addrs
}

// createClientHome returns a temporary home directory with the user's key and the nodes' host key.
func createClientHome(t *testing.T, user string, nodes []*node) string {
	t.Helper()
	home := t.TempDir()
	private, err := ssh.MarshalPrivateKey(rig.PrivateKey(user), "")
	must(t, err)
	must(t, os.Mkdir(filepath.Join(home, ".ssh"), 0o700))
	must(t, os.WriteFile(filepath.Join(home, ".ssh", "id_ed25519"), pem.EncodeToMemory(private), 0o600))
	must(t, os.WriteFile(filepath.Join(home, ".ssh", "known_hosts"), []byte(knownhosts.Line(sshAddrs(nodes), readHostKey(t, nodes[0].Dir))+"\n"), 0o600))
	return home
}

// readHostKey returns the public SSH host key from a node's data directory.
func readHostKey(t *testing.T, dir string) ssh.PublicKey {
	t.Helper()
	data, err := os.ReadFile(filepath.Join(dir, "ssh_host_key"))
	must(t, err)
	signer, err := ssh.ParsePrivateKey(data)
	must(t, err)
	return signer.PublicKey()
}
