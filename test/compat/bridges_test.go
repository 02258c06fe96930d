package compat

import (
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"moniker/test/ports"
	"moniker/test/rig"
)

// TestBridgesWorkWithNodesOfAnotherRelease runs the `moniker irc` and `moniker webhook` of each release
// against today's nodes, and today's against the nodes of each release. Their first node is killed, and
// every line is said once. The IRC bridge needs nodes of 0.3.0, and the webhook nodes of 0.2.0.
func TestBridgesWorkWithNodesOfAnotherRelease(t *testing.T) {
	needsReleases(t)
	t.Parallel()
	each(t, since("0.2.0"), func(t *testing.T, r release) {
		released, hasBridges := build(t, r), slices.Contains(since("0.3.0"), r)
		t.Run("its nodes", func(t *testing.T) { checkBridges(t, program, released, hasBridges) })
		if hasBridges {
			t.Run("its bridges", func(t *testing.T) { checkBridges(t, released, program, true) })
		}
	})
}

// TestIRCBridgeAsksAtNodesOfEachRelease needs no help of the node, because those of 0.3.0 treat a person as a program.
func TestIRCBridgeAsksAtNodesOfEachRelease(t *testing.T) {
	needsReleases(t)
	t.Parallel()
	each(t, since("0.3.0"), func(t *testing.T, r release) {
		n1 := newNode(t, t.TempDir(), "n1")
		n1.start(t, build(t, r), "--init")
		n1.admits(t)
		irc := startIRC(t, program, n1)
		irc.types("JOIN #notes\r\nMODE #notes +i\r\nPRIVMSG #notes :precious\r\n")
		for _, step := range [][2]string{
			{"MONIKER edit secret", "Name the place"},
			{"PART #notes", "You are still in #notes"},
			{"MONIKER #notes keep nothing", "for good"},
			{"MODE #notes -i", "lets everybody enter"},
			{"MODE #notes", " 324 carol #notes +nti"},
			{"MODE #notes -i", " MODE #notes -i"},
			{"MONIKER #notes history", "<carol> precious"},
		} {
			irc.types(step[0] + "\r\n")
			irc.sees(step[1])
		}
	})
}

func TestIRCBridgeMarksAsReadAtNodesOfEachRelease(t *testing.T) {
	needsReleases(t)
	t.Parallel()
	each(t, since("0.3.0"), func(t *testing.T, r release) {
		n1 := newNode(t, t.TempDir(), "n1")
		n1.start(t, build(t, r), "--init")
		n1.admits(t)
		irc := startIRC(t, program, n1)
		recorder{t, n1}.says("bob", "carol: look")
		irc.sees("PING :received-1")
		irc.types("PONG received-1\r\nMARKREAD #lobby\r\n")
		irc.sees("MARKREAD #lobby *")
		irc.types("PRIVMSG #lobby :seen\r\nMARKREAD #lobby\r\n")
		irc.sees("MARKREAD #lobby timestamp=")
	})
}

func checkBridges(t *testing.T, client, server string, withIRC bool) {
	base := t.TempDir()
	n1, n2 := newNode(t, base, "n1"), newNode(t, base, "n2")
	n1.start(t, server, "--init")
	n2.join(t, server, n1, "--non-voter") // so that n1 does not need it
	n2.admits(t)
	recorder{t, n1}.runs("alice", "join lobby") // to read its history
	post := startWebhook(t, client, n2, n1)
	var irc *conversation
	if withIRC {
		irc = startIRC(t, client, n2, n1)
	}
	var want []string
	talk := func(when string) {
		post("an alert " + when)
		want = append(want, "an alert "+when)
		if !withIRC {
			return
		}
		irc.sees("PRIVMSG #lobby :an alert " + when)
		irc.types("PRIVMSG #lobby :an answer " + when + "\r\n")
		want = append(want, "an answer "+when)
		rig.Eventually(t, deadline, "the line is said", func() bool { return len(lobby(t, n1)) >= len(want) })
		recorder{t, n1}.says("bob", "/msg carol in private "+when)
		irc.sees("PRIVMSG carol :in private " + when)
		irc.types("JOIN #" + when + "\r\nTOPIC #" + when + " :a topic\r\n")
		irc.sees("TOPIC #" + when + " :a topic")
	}
	talk("before")
	n2.stop(t, syscall.SIGKILL)
	talk("after")
	if got := lobby(t, n1); !slices.Equal(got, want) {
		t.Errorf("the lobby has %q, want %q", got, want)
	}
	if withIRC && strings.Count(irc.out.String(), ":an alert ") != 2 {
		t.Error("the IRC client has not got each alert once")
	}
}

// startBridge runs a bridge, and returns its address and the secret that it has written to the file of secretFlag.
func startBridge(t *testing.T, cmd *exec.Cmd, secretFlag string) (addr, secret string) {
	t.Helper()
	addr = ports.FreeAddr(t)
	file := filepath.Join(t.TempDir(), "secret")
	cmd.Args = append(cmd.Args, "--listen", addr, secretFlag, file)
	p, err := rig.Start(cmd)
	must(t, err)
	killAtEnd(t, p)
	must(t, p.AwaitOutput(addr, deadline))
	data, err := os.ReadFile(file)
	must(t, err)
	return addr, strings.TrimSpace(string(data))
}

// startWebhook runs `moniker webhook`, and returns a function that posts a text to the lobby.
func startWebhook(t *testing.T, program string, nodes ...*node) (post func(text string)) {
	t.Helper()
	cmd := clientCommand(t, program, "webhook", "alerts", nodes)
	cmd.Args = append(cmd.Args, "--room", "lobby", "-i", filepath.Join(cmd.Dir, ".ssh", "id_ed25519"))
	addr, secret := startBridge(t, cmd, "--secret-file")
	return func(text string) {
		t.Helper()
		answer, err := http.Post("http://"+addr+"/"+secret, "application/json", strings.NewReader(`{"text":"`+text+`"}`))
		must(t, err)
		answer.Body.Close()
		if answer.StatusCode != http.StatusOK {
			t.Fatalf("the webhook answers %s", answer.Status)
		}
	}
}

// startIRC runs `moniker irc` for carol, and returns an IRC connection that is in the lobby.
func startIRC(t *testing.T, program string, nodes ...*node) *conversation {
	t.Helper()
	addr, password := startBridge(t, clientCommand(t, program, "irc", "carol", nodes), "--password-file")
	conn, err := net.Dial("tcp", addr)
	must(t, err)
	c := &conversation{t: t, in: conn, out: &rig.Output{}}
	go io.Copy(c.out, conn) // until the connection ends
	t.Cleanup(func() {
		conn.Close()
		if t.Failed() {
			t.Logf("the IRC client has read:\n%s", c.out.Tail())
		}
	})
	c.types("PASS " + password + "\r\nNICK carol\r\nUSER carol 0 * :carol\r\n")
	c.sees(" 366 carol #lobby ") // the end of the list of names
	return c
}
