package sshfront

import (
	"bufio"
	"bytes"
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/pem"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"golang.org/x/crypto/ssh"

	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/setting"
	"moniker/test/ports"
	"moniker/test/rig"
)

// tool returns the path of a program. Without it the test is skipped, and fails in CI.
func tool(t *testing.T, name string) string {
	t.Helper()
	path, err := exec.LookPath(name)
	if err != nil {
		rig.Unavailable(t, name+" is not installed")
	}
	return path
}

// openSSH returns the arguments by which OpenSSH reaches a server as somebody.
func (h *testServer) openSSH(t *testing.T, somebody string) []string {
	t.Helper()
	tool(t, "ssh")
	seed := sha256.Sum256([]byte(somebody)) // as fake.Key has it
	block, err := ssh.MarshalPrivateKey(ed25519.NewKeyFromSeed(seed[:]), "")
	h.must(err)
	file := filepath.Join(t.TempDir(), "key")
	h.must(os.WriteFile(file, pem.EncodeToMemory(block), 0o600))
	_, port, err := net.SplitHostPort(h.addr)
	h.must(err)
	return []string{
		"-F", "/dev/null", "-i", file, "-o", "IdentitiesOnly=yes", "-o", "StrictHostKeyChecking=no",
		"-o", "UserKnownHostsFile=/dev/null", "-o", "LogLevel=ERROR", "-p", port,
	}
}

// starts runs an example until the test ends.
func starts(t *testing.T, name string, args ...string) {
	t.Helper()
	cmd := exec.Command(name, args...)
	cmd.WaitDelay = 5 * time.Second // its ssh may keep the output open
	p, err := rig.Start(cmd)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		p.Kill()
		if t.Failed() {
			t.Logf("%s:\n%s%s", name, &p.Out, &p.Err)
		}
	})
}

// example builds an example and returns its path.
func example(t *testing.T, name string) string {
	t.Helper()
	rig.SkipIfShort(t, "it builds a program")
	return rig.Program(t, "./bot/examples/"+name)
}

func TestExampleComesBackAndMissesNothing(t *testing.T) {
	python := tool(t, "python3")
	w := newWorld(t)
	n1, n2 := startServer(t, w.n1, nil), startServer(t, w.n2, nil)
	alice := n2.inLobby("alice")
	script := "bot/examples/echo.py"
	_, err := os.Stat(script) // so that a change to it is not answered from the test cache
	n1.must(err)
	starts(t, python, append([]string{script, "echo@127.0.0.1"}, n1.openSSH(t, "echo")...)...)
	until(t, "connected", func() bool { return len(w.state("echo").Live) > 0 })
	alice.types("/query echo\rone\r")
	alice.sees("[echo]  one")
	if err := n1.stop(); err != nil {
		t.Fatal(err)
	}
	w.set(setting.LimitRoomMessages, 20)
	alice.types("two\r")
	alice.sees("two")
	for i := range 20 { // so that only the archive has the one before
		alice.types(fmt.Sprint("more ", i, "\r"))
		alice.sees(fmt.Sprint("more ", i))
	}
	alice.types("three\r")
	alice.sees("three")
	w.feed.Lose()
	w.archive.Fail(archival.ErrIncomplete)
	ln, err := net.Listen("tcp", n1.addr)
	if err != nil {
		t.Fatal(err)
	}
	again := startServerAt(t, ln, w.n1, nil)
	until(t, "connected twice", func() bool { return again.srv.Host.Counts().Begun > 1 })
	w.archive.Fail(nil)
	alice.sees("[echo]  two")
	alice.sees("[echo]  three")
}

func TestExampleReminds(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	h := startServer(t, w.n1, nil)
	alice := h.inLobby("alice")
	starts(t, example(t, "remind"), append(h.openSSH(t, "tea"), "tea@127.0.0.1")...)
	until(t, "offered", func() (offers bool) {
		w.n1.View(func(st *fsm.State) {
			b, _ := st.Bots().Get(idOf("tea"))
			offers = len(b.Commands) > 0
		})
		return offers
	})
	alice.types("/remind 1ms it is ready\r")
	alice.sees("alice: it is ready")
	alice.types("/join #ops\r/invite tea\r")
	until(t, "joined", func() (in bool) {
		w.n1.View(func(st *fsm.State) { in = st.Rooms().In("#ops", idOf("tea")) })
		return in
	})
	alice.types("/remind 1ms here too\r")
	alice.sees("alice: here too")
}

func TestExampleJoinsARoomToIRC(t *testing.T) {
	t.Parallel()
	server := tool(t, "ngircd")
	w := newWorld(t)
	h := startServer(t, w.n1, nil)
	alice := h.inLobby("alice")

	address := ports.FreeAddr(t)
	_, port, _ := net.SplitHostPort(address)
	config := filepath.Join(t.TempDir(), "ngircd.conf")
	h.must(os.WriteFile(config, []byte("[Global]\nName=irc.example.org\nInfo=test\nListen=127.0.0.1\nPorts="+port+
		"\nServerUID=nobody\nServerGID=nogroup\n[Limits]\nMaxNickLength=20\n[Options]\nIdent=no\nDNS=no\nPAM=no\n"), 0o644))
	starts(t, server, "-n", "-f", config)
	var conn net.Conn
	until(t, "served", func() (ok bool) {
		var err error
		conn, err = net.Dial("tcp", address)
		return err == nil
	})
	defer conn.Close()
	var irc tape
	go io.Copy(&irc, conn)
	shows := func(want string) {
		t.Helper()
		if s, ok := irc.Await(func(s string) bool { return strings.Contains(s, want) }); !ok {
			t.Fatalf("%q is not in\n%s", want, s)
		}
	}
	fmt.Fprint(conn, "NICK ivan\r\nUSER ivan 0 * :ivan\r\nJOIN #tea\r\n")
	shows(" 366 ")
	starts(t, example(t, "irc"), append(append([]string{"-irc", address, "-nick", "gate", "-channel", "#tea", "--"}, h.openSSH(t, "gate")...), "gate@127.0.0.1")...)
	shows("gate!")
	until(t, "connected", func() bool { return len(w.state("gate").Live) > 0 })

	alice.types("hello\r")
	shows(":<alice> hello\r\n")
	bob := h.bot("bob", "")
	bob.sends(`{"do":"say","id":"1","room":"#lobby","text":"one\r\nQUIT :two\u0001"}`)
	shows(":<bob> one\r\n")
	shows(" PRIVMSG #tea :QUIT :two\r\n")
	fmt.Fprint(conn, "PRIVMSG #tea :/quit \x02\x0304,12now\x0f\r\nPRIVMSG #tea :\x01ACTION waves\x01\r\n")
	alice.sees("<ivan> /quit now")
	alice.sees("* ivan waves")
}

// The commands and objects in the page for authors of bots are tried out.
func TestPageForAuthorsOfBots(t *testing.T) {
	page, err := os.ReadFile("../docs/bots.md")
	if err != nil {
		t.Fatal(err)
	}
	c := jsonschema.NewCompiler()
	schema, err := c.Compile("bot/schema.json#/$defs/to-bot")
	if err != nil {
		t.Fatal(err)
	}
	w := newWorld(t)
	h := startServer(t, w.n1, nil)
	alice := h.inLobby("alice")
	command := "ssh " + strings.Join(h.openSSH(t, "builds"), " ")
	ran, objects := 0, 0
	for i, block := range bytes.Split(page, []byte("```")) {
		language, text, _ := strings.Cut(string(block), "\n")
		switch {
		case i%2 == 0:
		case language == "sh":
			out, err := exec.Command("sh", "-c", strings.ReplaceAll(strings.ReplaceAll(text, "ssh -s", command+" -s"), "localhost", "127.0.0.1")).CombinedOutput()
			if err != nil || !strings.Contains(string(out), `"event":"done"`) {
				t.Errorf("%s%v\n%s", text, err, out)
			}
			ran++
		case language == "json":
			for lines := bufio.NewScanner(strings.NewReader(text)); lines.Scan(); objects++ {
				v, err := jsonschema.UnmarshalJSON(strings.NewReader(lines.Text()))
				if err == nil {
					err = schema.Validate(v)
				}
				if err != nil {
					t.Errorf("%s: %v", lines.Text(), err)
				}
			}
		}
	}
	if ran == 0 || objects == 0 {
		t.Errorf("%d commands and %d objects were found", ran, objects)
	}
	alice.sees("The build is green.")
}
