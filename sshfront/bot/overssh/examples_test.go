package overssh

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
	"moniker/sshfront/chat/propose"
	"moniker/test/support/fake"
	"moniker/test/support/fakecluster"
	"moniker/test/support/fronttest"
	"moniker/test/support/long"
	"moniker/test/support/ports"
	"moniker/test/support/rig"
	"moniker/test/support/testkey"
)

// openSSHArgs returns the OpenSSH arguments for connecting to a server with the given user's key.
func openSSHArgs(h *fronttest.Server, t *testing.T, user string) []string {
	t.Helper()
	fronttest.RequireTool(t, "ssh")
	seed := sha256.Sum256([]byte(user)) // same derivation as fake.Key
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

// startProcess starts a program and kills it when the test ends.
func startProcess(t *testing.T, name string, args ...string) *rig.Process {
	t.Helper()
	cmd := exec.Command(name, args...)
	cmd.WaitDelay = 5 * time.Second // a child ssh process may keep the output pipe open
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
	return p
}

// buildExample builds an example and returns its path.
func buildExample(t *testing.T, name string) string {
	t.Helper()
	long.Only(t, "it builds a program")
	return rig.BuildForTest(t, "../examples/"+name)
}

func startEchoBot(t *testing.T, h *fronttest.Server) *rig.Process {
	t.Helper()
	const script = "../examples/echo.py"
	_, err := os.Stat(script) // makes a change to the script invalidate the test cache
	h.Must(err)
	return startProcess(t, fronttest.RequireTool(t, "python3"), append([]string{script, "echo@127.0.0.1"}, openSSHArgs(h, t, "echo")...)...)
}

func TestEchoExampleReconnectsWithoutMissingMessages(t *testing.T) {
	w := fakecluster.New(t)
	n1, n2 := fronttest.StartServer(t, w.N1, nil), fronttest.StartServer(t, w.N2, nil)
	alice := n2.LogInToLobby("alice")
	startEchoBot(t, n1)
	fakecluster.WaitUntil(t, "connected", func() bool { return len(w.NickStatus("echo").Live) > 0 })
	alice.Type("/query echo\rone\r")
	alice.WaitForText("[echo]  one")
	if err := n1.Stop(); err != nil {
		t.Fatal(err)
	}
	w.Set(setting.LimitRoomMessages, 20)
	alice.Type("two\r")
	alice.WaitForText("two")
	for i := range 20 { // push the previous message out of memory, so that only the archive has it
		alice.Type(fmt.Sprint("more ", i, "\r"))
		alice.WaitForText(fmt.Sprint("more ", i))
	}
	alice.Type("three\r")
	alice.WaitForText("three")
	w.Events.Lose()
	w.Log.Archive.Fail(archival.ErrIncomplete)
	ln, err := net.Listen("tcp", n1.Addr)
	if err != nil {
		t.Fatal(err)
	}
	again := fronttest.StartServerOnListener(t, ln, w.N1, nil)
	fakecluster.WaitUntil(t, "connected twice", func() bool { return again.Srv.Host.Counts().Begun > 1 })
	w.Log.Archive.Fail(nil)
	alice.WaitForText("[echo]  two")
	alice.WaitForText("[echo]  three")
}

func TestEchoExampleReplacesSessionOfUnansweredRequest(t *testing.T) {
	python := fronttest.RequireTool(t, "python3")
	const failingNode = `#!/bin/sh
head -n 1 >&2
echo '{"event":"hello","id":"1-1","node":"n1","session":"first","nick":"echo","owner":"echo"}'
echo '{"event":"message","id":"2-1","private":true,"nick":"alice","owner":"alice","text":"one"}'
head -n 2 >/dev/null
`
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "ssh"), []byte(failingNode), 0o700); err != nil {
		t.Fatal(err)
	}
	bot := startProcess(t, "env", "PATH="+dir+":"+os.Getenv("PATH"), python, "../examples/echo.py", "echo@n1")
	for _, want := range []string{`"replaces": ""`, `"replaces": "first"`} {
		fakecluster.WaitUntil(t, "a hello has "+want, func() bool { return strings.Contains(bot.Err.String(), want) })
	}
}

func TestEchoExampleRetriesAfterFullDisk(t *testing.T) {
	w := fakecluster.New(t)
	n1, n2 := fronttest.StartServer(t, w.N1, nil), fronttest.StartServer(t, w.N2, nil)
	echo := startEchoBot(t, n1)
	awaitBot(t, w, "echo")
	n1.Must(n1.Stop()) // The bot must not see the message before the disks are full.
	alice := n2.LogInBot("alice", "")
	alice.Send(`{"do":"say","to":"echo","text":"one"}`)
	alice.WaitForEvent("done")
	w.DeclinePosts.Store(new(propose.ErrDiskFull))
	ln, err := net.Listen("tcp", n1.Addr)
	n1.Must(err)
	fronttest.StartServerOnListener(t, ln, w.N1, nil)
	echo.Err.Await(t, "disk")
	w.DeclinePosts.Store(nil)
	fakecluster.WaitUntil(t, "echoed", func() bool { return strings.Contains(alice.Out.String(), `"to":"alice"`) })
}

// awaitBot waits until the owner of a nickname is flagged as a bot.
func awaitBot(t *testing.T, w *fakecluster.Cluster, name string) {
	t.Helper()
	fakecluster.WaitUntil(t, "marked as a bot", func() (marked bool) {
		owner := w.NickStatus(name).Owner
		w.N1.View(func(st *fsm.State) { _, marked = st.Bots().Get(owner) })
		return marked
	})
}

// assertRepliesOnlyToHumans checks that the named bot replies to a message from a human, but not to notices or to a
// message from another bot.
func assertRepliesOnlyToHumans(t *testing.T, h *fronttest.Server, name, answer string) {
	t.Helper()
	notifier := h.LogInBot("notifier", "") // not flagged as a bot
	for _, text := range []string{"ping (notice)", `ping\n(notice)`} {
		notifier.Send(`{"do":"say","to":"` + name + `","text":"` + text + `"}`)
		notifier.WaitForEvent("done")
	}
	other := h.LogInBot("other", "")
	other.Send(`{"do":"offer"}`)
	other.WaitForEvent("done")
	other.Send(`{"do":"say","to":"` + name + `","text":"ping"}`)
	other.WaitForEvent("done")
	carol := h.LogInToLobby("carol")
	carol.Type("/query " + name + "\rping\r")
	carol.WaitForText("[" + name + "]  " + answer)
	other.Send(`{"do":"sync"}`)
	other.WaitForEvent("done")
	if got := other.Out.String(); strings.Contains(got, `"to":"other"`) {
		t.Errorf("%s has answered a bot:\n%s", name, got)
	}
	notifier.Send(`{"do":"sync"}`)
	notifier.WaitForEvent("done")
	if got := notifier.Out.String(); strings.Contains(got, `"to":"notifier"`) {
		t.Errorf("%s has answered a notice:\n%s", name, got)
	}
}

func TestEchoExampleIgnoresBotsAndNotices(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	startEchoBot(t, h)
	awaitBot(t, w, "echo")
	assertRepliesOnlyToHumans(t, h, "echo", "ping")
}

// assertNoAlert checks that no message has called a room or alerted it with @here.
func assertNoAlert(t *testing.T, w *fakecluster.Cluster, name string) {
	t.Helper()
	w.N1.View(func(st *fsm.State) {
		if r, _ := st.Rooms().Room(name); r.Alerted != 0 || r.Called.ByBot != 0 {
			t.Errorf("%s was alerted: %+v", name, r)
		}
	})
}

func TestRemindExamplePostsReminders(t *testing.T) {
	t.Parallel()
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	alice := h.LogInToLobby("alice")
	startProcess(t, buildExample(t, "remind"), append(openSSHArgs(h, t, "tea"), "tea@127.0.0.1")...)
	fakecluster.WaitUntil(t, "offered", func() (offers bool) {
		w.N1.View(func(st *fsm.State) {
			b, _ := st.Bots().Get(testkey.ID("tea"))
			offers = len(b.Commands) > 0
		})
		return offers
	})
	alice.Type("/remind 1ms it is ready\r")
	alice.WaitForText("alice: it is ready")
	alice.Type("/join #ops\r/invite tea\r")
	fakecluster.WaitUntil(t, "joined", func() (in bool) {
		w.N1.View(func(st *fsm.State) { in = st.Rooms().In("#ops", testkey.ID("tea")) })
		return in
	})
	alice.Type("/remind 1ms here too\r")
	alice.WaitForText("alice: here too")
	alice.Type("/op tea\r/remind 1ms @all ＠hére\r") // A moderator may call.
	alice.WaitForText("alice: (at)all (at)hére")
	assertNoAlert(t, w, "#ops")
}

func TestIRCExampleBridgesRoomAndChannel(t *testing.T) {
	t.Parallel()
	server := fronttest.RequireTool(t, "ngircd")
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	alice := h.LogInToLobby("alice")

	address := ports.FreeAddr(t)
	_, port, _ := net.SplitHostPort(address)
	config := filepath.Join(t.TempDir(), "ngircd.conf")
	h.Must(os.WriteFile(config, []byte("[Global]\nName=irc.example.org\nInfo=test\nListen=127.0.0.1\nPorts="+port+
		"\nServerUID=nobody\nServerGID=nogroup\n[Limits]\nMaxNickLength=20\n[Options]\nIdent=no\nDNS=no\nPAM=no\n"), 0o644))
	startProcess(t, server, "-n", "-f", config)
	var conn net.Conn
	fakecluster.WaitUntil(t, "served", func() (ok bool) {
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
	startProcess(t, buildExample(t, "irc"),
		append(append([]string{"-irc", address, "-nick", "gate", "-channel", "#tea", "--"}, openSSHArgs(h, t, "gate")...), "gate@127.0.0.1")...)
	shows("gate!")
	fakecluster.WaitUntil(t, "connected", func() bool { return len(w.NickStatus("gate").Live) > 0 })

	alice.Type("hello\r")
	shows(":<alice> hello\r\n")
	bob := h.LogInBot("bob", "")
	bob.Send(`{"do":"say","id":"1","room":"#lobby","text":"one\r\nQUIT :two\u0001"}`)
	shows(":<bob> one\r\n")
	shows(" PRIVMSG #tea :QUIT :two\r\n")
	fmt.Fprint(conn, "PRIVMSG #tea :/quit \x02\x0304,12now\x0f\r\nPRIVMSG #tea :\x01ACTION waves\x01\r\n")
	alice.WaitForText("<ivan> /quit now")
	alice.WaitForText("* ivan waves")
	fmt.Fprint(conn, "PRIVMSG #tea :thanks @all and @\x02here\r\n")
	alice.WaitForText("thanks (at)all and (at)here")
	assertNoAlert(t, w, "#lobby")

	bob.Send(`{"do":"say","room":"#lobby","text":"psst (notice)"}`)
	shows(" NOTICE #tea :<bob> psst (notice)\r\n")
	bob.Send(`{"do":"offer"}`)
	bob.Send(`{"do":"say","room":"#lobby","text":"beep"}`)
	shows(" NOTICE #tea :<bob> beep\r\n")
	fmt.Fprint(conn, "NOTICE #tea :from a program\r\nPRIVMSG #tea :from a person\r\n")
	alice.WaitForText("<ivan> from a person")
	if strings.Contains(alice.Out.String(), "from a program") {
		t.Error("a notice was relayed")
	}
}
