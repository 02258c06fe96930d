package bot_test

import (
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

	"golang.org/x/crypto/ssh"

	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/setting"
	"moniker/sshfront/fake"
	"moniker/sshfront/internal/fakecluster"
	"moniker/sshfront/internal/fronttest"
	"moniker/sshfront/internal/testkey"
	"moniker/test/long"
	"moniker/test/ports"
	"moniker/test/rig"
)

// openSSH returns the arguments by which OpenSSH reaches a server as somebody.
func openSSH(h *fronttest.Server, t *testing.T, somebody string) []string {
	t.Helper()
	fronttest.Tool(t, "ssh")
	seed := sha256.Sum256([]byte(somebody)) // as fake.Key has it
	block, err := ssh.MarshalPrivateKey(ed25519.NewKeyFromSeed(seed[:]), "")
	h.Must(err)
	file := filepath.Join(t.TempDir(), "key")
	h.Must(os.WriteFile(file, pem.EncodeToMemory(block), 0o600))
	_, port, err := net.SplitHostPort(h.Addr)
	h.Must(err)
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
	long.Only(t, "it builds a program")
	return rig.Program(t, "./examples/"+name)
}

func startEcho(t *testing.T, h *fronttest.Server) {
	t.Helper()
	const script = "examples/echo.py"
	_, err := os.Stat(script) // so that a change to it is not answered from the test cache
	h.Must(err)
	starts(t, fronttest.Tool(t, "python3"), append([]string{script, "echo@127.0.0.1"}, openSSH(h, t, "echo")...)...)
}

func TestExampleComesBackAndMissesNothing(t *testing.T) {
	w := fakecluster.New(t)
	n1, n2 := fronttest.StartServer(t, w.N1, nil), fronttest.StartServer(t, w.N2, nil)
	alice := n2.InLobby("alice")
	startEcho(t, n1)
	fakecluster.Until(t, "connected", func() bool { return len(w.State("echo").Live) > 0 })
	alice.Types("/query echo\rone\r")
	alice.Sees("[echo]  one")
	if err := n1.Stop(); err != nil {
		t.Fatal(err)
	}
	w.Set(setting.LimitRoomMessages, 20)
	alice.Types("two\r")
	alice.Sees("two")
	for i := range 20 { // so that only the archive has the one before
		alice.Types(fmt.Sprint("more ", i, "\r"))
		alice.Sees(fmt.Sprint("more ", i))
	}
	alice.Types("three\r")
	alice.Sees("three")
	w.Events.Lose()
	w.Log.Archive.Fail(archival.ErrIncomplete)
	ln, err := net.Listen("tcp", n1.Addr)
	if err != nil {
		t.Fatal(err)
	}
	again := fronttest.StartServerAt(t, ln, w.N1, nil)
	fakecluster.Until(t, "connected twice", func() bool { return again.Srv.Host.Counts().Begun > 1 })
	w.Log.Archive.Fail(nil)
	alice.Sees("[echo]  two")
	alice.Sees("[echo]  three")
}

// awaitBot waits until the owner of a name has the mark of a bot.
func awaitBot(t *testing.T, w *fakecluster.World, name string) {
	t.Helper()
	fakecluster.Until(t, "marked as a bot", func() (marked bool) {
		owner := w.State(name).Owner
		w.N1.View(func(st *fsm.State) { _, marked = st.Bots().Get(owner) })
		return marked
	})
}

// answersOnlyPeople sends a bot notices, the message of another bot, and that of a person. Only the last may get an answer.
func answersOnlyPeople(t *testing.T, h *fronttest.Server, name, answer string) {
	t.Helper()
	notifier := h.Bot("notifier", "") // without the mark of a bot
	for _, text := range []string{"ping (notice)", `ping\n(notice)`} {
		notifier.Sends(`{"do":"say","to":"` + name + `","text":"` + text + `"}`)
		notifier.Gets("done")
	}
	other := h.Bot("other", "")
	other.Sends(`{"do":"offer"}`)
	other.Gets("done")
	other.Sends(`{"do":"say","to":"` + name + `","text":"ping"}`)
	other.Gets("done")
	carol := h.InLobby("carol")
	carol.Types("/query " + name + "\rping\r")
	carol.Sees("[" + name + "]  " + answer)
	other.Sends(`{"do":"sync"}`)
	other.Gets("done")
	if got := other.Out.String(); strings.Contains(got, `"to":"other"`) {
		t.Errorf("%s has answered a bot:\n%s", name, got)
	}
	notifier.Sends(`{"do":"sync"}`)
	notifier.Gets("done")
	if got := notifier.Out.String(); strings.Contains(got, `"to":"notifier"`) {
		t.Errorf("%s has answered a notice:\n%s", name, got)
	}
}

func TestExampleEchoesNoBotOrNotice(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	startEcho(t, h)
	awaitBot(t, w, "echo")
	answersOnlyPeople(t, h, "echo", "ping")
}

func TestExampleReminds(t *testing.T) {
	t.Parallel()
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	alice := h.InLobby("alice")
	starts(t, example(t, "remind"), append(openSSH(h, t, "tea"), "tea@127.0.0.1")...)
	fakecluster.Until(t, "offered", func() (offers bool) {
		w.N1.View(func(st *fsm.State) {
			b, _ := st.Bots().Get(testkey.ID("tea"))
			offers = len(b.Commands) > 0
		})
		return offers
	})
	alice.Types("/remind 1ms it is ready\r")
	alice.Sees("alice: it is ready")
	alice.Types("/join #ops\r/invite tea\r")
	fakecluster.Until(t, "joined", func() (in bool) {
		w.N1.View(func(st *fsm.State) { in = st.Rooms().In("#ops", testkey.ID("tea")) })
		return in
	})
	alice.Types("/remind 1ms here too\r")
	alice.Sees("alice: here too")
}

func TestExampleJoinsARoomToIRC(t *testing.T) {
	t.Parallel()
	server := fronttest.Tool(t, "ngircd")
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	alice := h.InLobby("alice")

	address := ports.FreeAddr(t)
	_, port, _ := net.SplitHostPort(address)
	config := filepath.Join(t.TempDir(), "ngircd.conf")
	h.Must(os.WriteFile(config, []byte("[Global]\nName=irc.example.org\nInfo=test\nListen=127.0.0.1\nPorts="+port+
		"\nServerUID=nobody\nServerGID=nogroup\n[Limits]\nMaxNickLength=20\n[Options]\nIdent=no\nDNS=no\nPAM=no\n"), 0o644))
	starts(t, server, "-n", "-f", config)
	var conn net.Conn
	fakecluster.Until(t, "served", func() (ok bool) {
		var err error
		conn, err = net.Dial("tcp", address)
		return err == nil
	})
	defer conn.Close()
	var irc fake.Tape
	go io.Copy(&irc, conn)
	shows := func(want string) {
		t.Helper()
		if s, ok := irc.Await(func(s string) bool { return strings.Contains(s, want) }); !ok {
			t.Fatalf("%q is not in\n%s", want, s)
		}
	}
	fmt.Fprint(conn, "NICK ivan\r\nUSER ivan 0 * :ivan\r\nJOIN #tea\r\n")
	shows(" 366 ")
	starts(t, example(t, "irc"), append(append([]string{"-irc", address, "-nick", "gate", "-channel", "#tea", "--"}, openSSH(h, t, "gate")...), "gate@127.0.0.1")...)
	shows("gate!")
	fakecluster.Until(t, "connected", func() bool { return len(w.State("gate").Live) > 0 })

	alice.Types("hello\r")
	shows(":<alice> hello\r\n")
	bob := h.Bot("bob", "")
	bob.Sends(`{"do":"say","id":"1","room":"#lobby","text":"one\r\nQUIT :two\u0001"}`)
	shows(":<bob> one\r\n")
	shows(" PRIVMSG #tea :QUIT :two\r\n")
	fmt.Fprint(conn, "PRIVMSG #tea :/quit \x02\x0304,12now\x0f\r\nPRIVMSG #tea :\x01ACTION waves\x01\r\n")
	alice.Sees("<ivan> /quit now")
	alice.Sees("* ivan waves")

	bob.Sends(`{"do":"say","room":"#lobby","text":"psst (notice)"}`)
	shows(" NOTICE #tea :<bob> psst (notice)\r\n")
	bob.Sends(`{"do":"offer"}`)
	bob.Sends(`{"do":"say","room":"#lobby","text":"beep"}`)
	shows(" NOTICE #tea :<bob> beep\r\n")
	fmt.Fprint(conn, "NOTICE #tea :from a program\r\nPRIVMSG #tea :from a person\r\n")
	alice.Sees("<ivan> from a person")
	if strings.Contains(alice.Out.String(), "from a program") {
		t.Error("a notice was relayed")
	}
}
