package exec_test

import (
	"bufio"
	"net"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/setting"
	"moniker/sshfront"
	"moniker/sshfront/chat/record"
	"moniker/sshfront/exec"
	"moniker/test/support/fakecluster"
	"moniker/test/support/fronttest"
	"moniker/test/support/testkey"
)

func TestHistoryAndTailCommandsPrintMessages(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	alice := h.LogInToLobby("alice")
	h.LogInToLobby("bob")
	alice.Type("one\r/me waves\r/msg bob psst\r")
	alice.WaitForText("[to bob]")
	alice.Type("\x1b[200~two\nrows\x1b[201~\r")
	alice.WaitForText("rows")
	fakecluster.WaitUntil(t, "the last message is kept", func() bool { return strings.HasSuffix(w.LobbyTexts(), "rows") })
	for _, c := range []struct{ command, want string }{
		{"history lobby", "2026-01-06 10:30:00 alice: one\n2026-01-06 10:30:00 * alice waves\n2026-01-06 10:30:00 alice: two\n    rows\n"},
		{"tail -n 1 '#lobby'", "2026-01-06 10:30:00 alice: two\n    rows\n"},
		{"tail -n 0 lobby", ""},
		{"tail @alice", "2026-01-06 10:30:00 alice: psst\n"},
	} {
		if status, out, err := h.Exec("bob", c.command); status != 0 || out != c.want || err != "" {
			t.Errorf("%s: %d %q\n%s", c.command, status, err, out)
		}
	}
	_, out, _ := h.Exec("bob", "history --json lobby")
	all := fronttest.ParseJSONLines[record.Event](t, out)
	if len(all) != 3 || all[0].Text != "one" || all[0].Owner != testkey.ID("alice") || all[0].Room != "#lobby" || !all[1].Emote {
		t.Fatalf("the output is\n%s\nwant three events, with alice's message first and then an emote", out)
	}
	_, out, _ = h.Exec("bob", "tail --json lobby --after "+all[0].ID.String())
	if later := fronttest.ParseJSONLines[record.Event](t, out); len(later) != 2 || later[0].ID != all[1].ID || later[1].Text != "two\nrows" {
		t.Errorf("after %v: %s", all[0].ID, out)
	}
}

// A user cannot read rooms that they are not in, and the error does not reveal whether a private room exists.
func TestCommandsMarkEditedMessage(t *testing.T) {
	fronttest.WithTwoNodes(t, func(f fronttest.TwoNodeFixture) {
		alice := f.H1.LogInToLobby("alice")
		f.Press(alice, "/me waves\r", "/edit promotes db1\r", "bob: promoting db2\r", "/edit bob: promoting db3\r", "done\r")
		const edited = "alice: bob: promoting db3 (edited)\n"
		for command, want := range map[string][]string{
			"history lobby":    {"* alice promotes db1 (edited)\n", edited, "alice: done\n"},
			"tail lobby":       {edited},
			"mentions":         {edited},
			"search promoting": {edited},
		} {
			_, out, _ := f.H1.Exec("bob", command)
			for _, line := range want {
				if !strings.Contains(out, line) {
					f.T.Errorf("%s lacks %q:\n%s", command, line, out)
				}
			}
		}
	})
}

func TestNonMemberCannotReadRoom(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	alice := h.LogInToLobby("alice")
	h.LogInToLobby("bob")
	alice.Type("/join #ops\r/private\r/join #open\r")
	alice.WaitForText("#open alice> ")
	for _, c := range []struct{ command, want string }{
		{"tail ops", "There is no room #ops that you can see."},
		{"tail nowhere", "There is no room #nowhere that you can see."},
		{"tail -f open", "You are not in #open."},
		{"tail @nobody", "No user has the nickname nobody."},
		{"whois nobody", "No user has the nickname nobody."},
	} {
		if status, out, err := h.Exec("bob", c.command); status != 1 || out != "" || !strings.HasPrefix(err, "moniker: "+c.want) {
			t.Errorf("%s: %d %q %q", c.command, status, out, err)
		}
	}
	if _, out, _ := h.Exec("bob", "rooms --json"); strings.Contains(out, "#ops") || len(fronttest.ParseJSONLines[record.Room](t, out)) != 2 {
		t.Errorf("rooms: %s", out)
	}
	if _, out, _ := h.Exec("bob", "whois alice --json"); strings.Contains(out, "#ops") || !strings.Contains(out, `"rooms":["#lobby","#open"]`) {
		t.Errorf("whois: %s", out)
	}
	for _, bad := range []string{"tail", "tail a b", "tail -n x lobby", "tail -n -1 lobby", "tail --after 7 lobby", "rooms here", "whois", "tail --frob lobby"} {
		if status, out, err := h.Exec("bob", bad); status != 2 || out != "" || !strings.HasPrefix(err, "moniker: ") {
			t.Errorf("%s: %d %q %q", bad, status, out, err)
		}
	}
}

// When the feed loses events, tail -f recovers the messages from the history and prints each one exactly once.
func TestTailFollowPrintsMessagesOnceAndInOrder(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	alice := h.LogInToLobby("alice")
	h.LogInToLobby("bob")
	alice.Type("one\r")
	fakecluster.WaitUntil(t, "it is kept", func() bool { return w.LobbyTexts() == "one" })
	p := h.NewSession(h.Dial("x", "bob"))
	h.Must(p.Session.Start("tail -f --json lobby"))
	p.WaitForText(`"text":"one"`)
	alice.Type("two\r")
	p.WaitForText(`"text":"two"`)
	w.Events.Mute(true)
	alice.Type("three\r")
	fakecluster.WaitUntil(t, "it is kept", func() bool { return w.LobbyTexts() == "one|two|three" })
	w.Events.Lose()
	w.Events.Mute(false)
	alice.Type("four\r")
	p.WaitForText(`"text":"four"`)
	var said []string
	skipped := 0
	for _, e := range fronttest.ParseJSONLines[record.Event](t, p.Out.String()) {
		switch e.Event {
		case record.Message:
			said = append(said, e.Text)
		case record.Skipped:
			skipped += e.Events
		}
	}
	if strings.Join(said, " ") != "one two three four" || skipped == 0 {
		t.Errorf("%d skipped, said %v\n%s", skipped, said, p.Out.String())
	}
}

// A user who runs tail -f is kicked. They must not see a later message, even if it arrives in the same batch of
// events as the kick.
func TestTailFollowStopsAfterKick(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	alice := h.LogInToLobby("alice")
	bob := h.LogInToLobby("bob")
	alice.Type("/join #ops\r")
	alice.WaitForText("#ops alice> ")
	bob.Type("/join #ops\r")
	bob.WaitForText("#ops bob> ")
	p := h.NewSession(h.Dial("x", "bob"))
	h.Must(p.Session.Start("tail -f ops"))
	alice.Type("hello\r")
	p.WaitForText("alice: hello")
	w.Events.Mute(true)
	alice.Type("/kick bob\rsecret\r")
	fakecluster.WaitUntil(t, "it is kept", func() (is bool) {
		w.N1.View(func(st *fsm.State) {
			last := st.History().Last("#ops", 1)
			is = len(last) == 1 && last[0].Text == "secret"
		})
		return is
	})
	w.Events.Mute(false)
	w.Events.Wake()
	if status := p.WaitExit(); status != 1 || p.Err.String() != "moniker: You may not read #ops any more.\n" {
		t.Errorf("status %d, stderr %q, want status 1 and the loss of #ops", status, p.Err.String())
	}
	p.AssertNotShown("secret")
}

func TestHelpExplainsEachCommand(t *testing.T) {
	h := fronttest.StartServer(t, fakecluster.New(t).N1, nil)
	_, all, _ := h.Exec("alice", "help")
	for _, name := range exec.Names() {
		if !strings.Contains(all, "ssh HOST "+name+" ") {
			t.Errorf("%s is not listed in\n%s", name, all)
		}
		if name == "admin" {
			continue // admin has its own help
		}
		for _, ask := range []string{"help " + name, name + " --help"} {
			if status, out, err := h.Exec("alice", ask); status != 0 || err != "" || !strings.HasPrefix(out, "  ssh HOST "+name+" ") {
				t.Errorf("%s: %d %q\n%s", ask, status, err, out)
			}
		}
	}
}

func TestHelpListsSwitchesWithoutValue(t *testing.T) {
	h := fronttest.StartServer(t, fakecluster.New(t).N1, nil)
	if _, out, _ := h.Exec("alice", "help tail"); !strings.Contains(out, "-f, --follow  ") {
		t.Errorf("--follow is not listed without a value:\n%s", out)
	}
}

func TestHelpFits80Columns(t *testing.T) {
	h := fronttest.StartServer(t, fakecluster.New(t).N1, nil)
	for _, name := range append(exec.Names(), "") {
		_, out, _ := h.Exec("alice", "help "+name)
		for row := range strings.SplitSeq(out, "\n") {
			if len(row) > 80 {
				t.Errorf("help %s: %q", name, row)
			}
		}
	}
}

func TestHelpBeginsWithWorkingExamples(t *testing.T) {
	h := fronttest.StartServer(t, fakecluster.New(t).N1, nil)
	_, help, _ := h.Exec("alice", "help")
	top, _, _ := strings.Cut(help, "\n\n")
	examples, ok := strings.CutPrefix(top, "Examples:\n")
	if !ok {
		t.Fatalf("the help begins with %q", top)
	}
	for example := range strings.SplitSeq(examples, "\n") {
		ssh, command, _ := strings.Cut(example, "alice@chat1 ")
		input := ""
		if strings.Contains(ssh, "|") {
			input = "piped\n"
		}
		if status, _, stderr := h.ExecWithInput("alice", command, input); status != 0 || stderr != "" {
			t.Errorf("%s: %d %q", example, status, stderr)
		}
	}
}

// A client stops reading the output of tail -f. As long as it answers keepalives, it stays connected and receives the
// remaining output later.
func TestTailFollowSurvivesClientThatStopsReading(t *testing.T) {
	fronttest.MarkRealTimeTest(t)
	w := fakecluster.New(t)
	w.Set(setting.KeepaliveInterval, int64(id.Second))
	w.Set(setting.KeepaliveMisses, 2)
	h := fronttest.StartServer(t, w.N1, func(c *sshfront.Config) { c.Limits.Stall = time.Second })
	alice := h.LogInToLobby("alice")
	h.LogInToLobby("bob")
	nc, err := net.Dial("tcp", h.Addr)
	h.Must(err)
	sc, chans, reqs, err := ssh.NewClientConn(nc, h.Addr, testkey.Login("x", "bob"))
	h.Must(err)
	none := make(chan *ssh.Request)
	close(none)
	client := ssh.NewClient(sc, chans, none)
	defer client.Close()
	var answered atomic.Int64
	go func() {
		for r := range reqs {
			answered.Add(1)
			r.Reply(false, nil)
		}
	}()
	p := h.NewSession(client)
	p.Session.Stdout = nil
	out, err := p.Session.StdoutPipe()
	h.Must(err)
	h.Must(p.Session.Start("tail -f --json lobby"))
	long := strings.Repeat("x", 3000)
	for n := range 1000 { // enough to overflow the SSH channel window
		alice.Type(long + strconv.Itoa(n) + "\r")
	}
	fakecluster.WaitUntil(t, "all is said", func() bool { return len(w.PostedTexts("#lobby")) == 1000 })
	begun := answered.Load() // the server sends a keepalive after each second of silence
	fakecluster.WaitUntil(t, "the reader has rested", func() bool { return answered.Load() >= begun+3 })
	lines := bufio.NewReader(out)
	for last := ""; !strings.Contains(last, "x999\""); {
		if last, err = lines.ReadString('\n'); err != nil {
			t.Fatalf("%v after %.100s", err, last)
		}
	}
}
