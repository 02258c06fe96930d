package compat

import (
	"encoding/pem"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/knownhosts"

	"moniker/test/rig"
)

// TestChatResumesAtNodesOfAnotherRelease runs the `moniker chat` of each release and today's. The
// client logs in at a node of the other program, resumes at one of its own, and then at one of the
// other again. Each node is killed in the middle of a line, and every line is said whole and once.
func TestChatResumesAtNodesOfAnotherRelease(t *testing.T) {
	needsReleases(t)
	t.Parallel()
	each(t, since("0.2.0"), func(t *testing.T, r release) {
		released := build(t, r)
		for name, programs := range map[string][2]string{"its client": {released, program}, "its nodes": {program, released}} {
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				own, other, base := programs[0], programs[1], t.TempDir()
				n1, n2, n3 := newNode(t, base, "n1"), newNode(t, base, "n2"), newNode(t, base, "n3")
				n1.start(t, released, "--init") // at a level that both know
				rig.Eventually(t, deadline, "the release has founded the cluster", func() bool {
					return strings.Contains(n1.admin(t, "node", "list", "-o", "json").Out, `"name":"n1"`)
				})
				n1.stop(t, syscall.SIGTERM)
				n1.start(t, other)
				n2.join(t, other, n1, "--non-voter") // so that n1 needs neither
				n3.join(t, own, n1, "--non-voter")
				n2.admits(t)
				n3.admits(t)

				client, alice := startChat(t, own, "alice", n2, n3, n1)
				// A client picks its next node at random. So n1 is full until it has resumed at n3.
				startChat(t, own, "bob", n1)
				limit := func(connections string) {
					if r := n1.admin(t, "setting", "set", "limit.connections", connections); r.Exit != 0 {
						t.Fatalf("setting set: %s", r)
					}
				}
				limit("1")
				var want []string
				for _, n := range []*node{n2, n3} {
					alice.types("begun at " + n.name)
					alice.sees("begun at " + n.name)
					n.stop(t, syscall.SIGKILL)
					alice.types(" and ended later\r")
					if n == n2 {
						rig.Eventually(t, deadline, "the client is at n3", func() bool {
							return strings.Contains(n1.admin(t, "session", "list", "-o", "json").Out, `"node":"n3"`)
						})
						limit("100")
					}
					want = append(want, "begun at "+n.name+" and ended later")
					rig.Eventually(t, deadline, "the line is said", func() bool { return len(lobby(t, n1)) >= len(want) })
				}
				alice.types("/quit\r")
				rig.Eventually(t, deadline, "moniker chat ends", client.Ended)
				if got, exit := lobby(t, n1), client.Exit(); !slices.Equal(got, want) || exit != 0 {
					t.Errorf("the lobby has %q, and the exit status is %d; want %q and 0", got, exit, want)
				}
			})
		}
	})
}

// lobby returns the texts of the lobby's messages.
func lobby(t *testing.T, n *node) (texts []string) {
	t.Helper()
	r := recorder{t, n}.succeeded("history", execute(t, n.ssh, "alice", "history --json lobby"))
	for line := range strings.Lines(r.Out) {
		texts = append(texts, fmt.Sprint(parse(t, []byte(line)).(map[string]any)["text"]))
	}
	return texts
}

// startChat runs `moniker chat` in a terminal, and waits for its prompt.
func startChat(t *testing.T, program, user string, nodes ...*node) (*rig.Process, *conversation) {
	t.Helper()
	term, err := rig.StartInTerminal(clientCommand(t, program, "chat", user, nodes), 120, 40)
	must(t, err)
	t.Cleanup(term.Close)
	killAtEnd(t, term.Process)
	c := &conversation{t: t, in: term.Keyboard, out: &term.Out}
	c.sees(user + "> ")
	return term.Process, c
}

// clientCommand returns a command that logs in to nodes. It runs in the user's home directory, which
// has a key and the nodes' host key. The user has no OpenSSH.
func clientCommand(t *testing.T, program, command, user string, nodes []*node) *exec.Cmd {
	t.Helper()
	var addrs []string
	for _, n := range nodes {
		addrs = append(addrs, n.ssh)
	}
	home := t.TempDir()
	private, err := ssh.MarshalPrivateKey(rig.PrivateKey(user), "")
	must(t, err)
	must(t, os.Mkdir(filepath.Join(home, ".ssh"), 0o700))
	must(t, os.WriteFile(filepath.Join(home, ".ssh", "id_ed25519"), pem.EncodeToMemory(private), 0o600))
	must(t, os.WriteFile(filepath.Join(home, ".ssh", "known_hosts"), []byte(knownhosts.Line(addrs, hostKey(t, nodes[0].dir))+"\n"), 0o600))

	cmd := exec.Command(program, command, user+"@"+strings.Join(addrs, ","))
	cmd.Env = []string{"HOME=" + home, "TERM=xterm", "NO_COLOR=1"}
	cmd.Dir = home
	return cmd
}

// hostKey returns the SSH host key in the folder of a node.
func hostKey(t *testing.T, dir string) ssh.PublicKey {
	t.Helper()
	data, err := os.ReadFile(filepath.Join(dir, "ssh_host_key"))
	must(t, err)
	signer, err := ssh.ParsePrivateKey(data)
	must(t, err)
	return signer.PublicKey()
}
