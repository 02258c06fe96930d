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
	"moniker/sshfront/internal/exec"
	"moniker/sshfront/internal/fakecluster"
	"moniker/sshfront/internal/fronttest"
	"moniker/sshfront/internal/testkey"
	"moniker/sshfront/record"
)

func TestMessagesAreReadWithoutATerminal(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	alice := h.InLobby("alice")
	h.InLobby("bob")
	alice.Types("one\r/me waves\r/msg bob psst\r")
	alice.Sees("[to bob]")
	alice.Types("\x1b[200~two\nrows\x1b[201~\r")
	alice.Sees("rows")
	fakecluster.Until(t, "the last message is kept", func() bool { return strings.HasSuffix(w.Texts(), "rows") })
	for _, c := range []struct{ command, want string }{
		{"history lobby", "2026-01-06 10:30:00 alice: one\n2026-01-06 10:30:00 * alice waves\n2026-01-06 10:30:00 alice: two\n    rows\n"},
		{"tail -n 1 '#lobby'", "2026-01-06 10:30:00 alice: two\n    rows\n"},
		{"tail -n 0 lobby", ""},
		{"tail @alice", "2026-01-06 10:30:00 alice: psst\n"},
	} {
		if status, out, err := h.Runs("bob", c.command); status != 0 || out != c.want || err != "" {
			t.Errorf("%s: %d %q\n%s", c.command, status, err, out)
		}
	}
	_, out, _ := h.Runs("bob", "history --json lobby")
	all := fronttest.Objects[record.Event](t, out)
	if len(all) != 3 || all[0].Text != "one" || all[0].Owner != testkey.ID("alice") || all[0].Room != "#lobby" || !all[1].Emote {
		t.Fatalf("%s", out)
	}
	_, out, _ = h.Runs("bob", "tail --json lobby --after "+all[0].ID.String())
	if later := fronttest.Objects[record.Event](t, out); len(later) != 2 || later[0].ID != all[1].ID || later[1].Text != "two\nrows" {
		t.Errorf("after %v: %s", all[0].ID, out)
	}
}

// What a user may not read is refused, and its existence is not told.
func TestReadingIsRefusedOutside(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	alice := h.InLobby("alice")
	h.InLobby("bob")
	alice.Types("/join #ops\r/private\r/join #open\r")
	alice.Sees("#open alice> ")
	for _, c := range []struct{ command, want string }{
		{"tail ops", "There is no room #ops that you can see."},
		{"tail nowhere", "There is no room #nowhere that you can see."},
		{"history open", "You are not in #open."},
		{"tail @nobody", "Nobody has the name nobody."},
		{"whois nobody", "Nobody has the name nobody."},
	} {
		if status, out, err := h.Runs("bob", c.command); status != 1 || out != "" || !strings.HasPrefix(err, "moniker: "+c.want) {
			t.Errorf("%s: %d %q %q", c.command, status, out, err)
		}
	}
	if _, out, _ := h.Runs("bob", "rooms --json"); strings.Contains(out, "#ops") || len(fronttest.Objects[record.Room](t, out)) != 2 {
		t.Errorf("rooms: %s", out)
	}
	if _, out, _ := h.Runs("bob", "whois alice --json"); strings.Contains(out, "#ops") || !strings.Contains(out, `"rooms":["#lobby","#open"]`) {
		t.Errorf("whois: %s", out)
	}
	for _, bad := range []string{"tail", "tail a b", "tail -n x lobby", "tail -n -1 lobby", "tail --after 7 lobby", "rooms here", "whois", "tail --frob lobby"} {
		if status, out, err := h.Runs("bob", bad); status != 2 || out != "" || !strings.HasPrefix(err, "moniker: ") {
			t.Errorf("%s: %d %q %q", bad, status, out, err)
		}
	}
}

// Messages that the feed has lost are shown from the history, and each message once.
func TestFollowedMessagesComeOnceAndInOrder(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	alice := h.InLobby("alice")
	h.InLobby("bob")
	alice.Types("one\r")
	fakecluster.Until(t, "it is kept", func() bool { return w.Texts() == "one" })
	p := h.Session(h.Dial("x", "bob"))
	h.Must(p.Session.Start("tail -f --json lobby"))
	p.Sees(`"text":"one"`)
	alice.Types("two\r")
	p.Sees(`"text":"two"`)
	w.Events.Mute(true)
	alice.Types("three\r")
	fakecluster.Until(t, "it is kept", func() bool { return w.Texts() == "one|two|three" })
	w.Events.Lose()
	w.Events.Mute(false)
	alice.Types("four\r")
	p.Sees(`"text":"four"`)
	var said []string
	skipped := 0
	for _, e := range fronttest.Objects[record.Event](t, p.Out.String()) {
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

// A follower sees nothing that was said after they lost the room, though the events come at once.
func TestFollowerWhoLosesTheRoomReadsNothingMore(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	alice := h.InLobby("alice")
	bob := h.InLobby("bob")
	alice.Types("/join #ops\r")
	alice.Sees("#ops alice> ")
	bob.Types("/join #ops\r")
	bob.Sees("#ops bob> ")
	p := h.Session(h.Dial("x", "bob"))
	h.Must(p.Session.Start("tail -f ops"))
	alice.Types("hello\r")
	p.Sees("alice: hello")
	w.Events.Mute(true)
	alice.Types("/kick bob\rsecret\r")
	fakecluster.Until(t, "it is kept", func() (is bool) {
		w.N1.View(func(st *fsm.State) {
			last := st.History().Last("#ops", 1)
			is = len(last) == 1 && last[0].Text == "secret"
		})
		return is
	})
	w.Events.Mute(false)
	w.Events.Wake()
	if status := p.Ends(); status != 1 || p.Err.String() != "moniker: You may not read #ops any more.\n" {
		t.Errorf("%d %q", status, p.Err.String())
	}
	p.SawNot("secret")
}

func TestHelpExplainsEachCommand(t *testing.T) {
	h := fronttest.StartServer(t, fakecluster.New(t).N1, nil)
	_, all, _ := h.Runs("alice", "help")
	for _, name := range exec.Names() {
		if !strings.Contains(all, "ssh HOST "+name+" ") {
			t.Errorf("%s is not listed in\n%s", name, all)
		}
		if name == "admin" {
			continue // it has its own help
		}
		for _, ask := range []string{"help " + name, name + " --help"} {
			if status, out, err := h.Runs("alice", ask); status != 0 || err != "" || !strings.HasPrefix(out, "  ssh HOST "+name+" ") {
				t.Errorf("%s: %d %q\n%s", ask, status, err, out)
			}
		}
	}
}

// A follower whose reader rests gets the rest later, as long as its client answers.
func TestFollowerMayRest(t *testing.T) {
	fronttest.WaitsInRealTime(t)
	w := fakecluster.New(t)
	w.Set(setting.KeepaliveInterval, int64(id.Second))
	w.Set(setting.KeepaliveMisses, 2)
	h := fronttest.StartServer(t, w.N1, func(c *sshfront.Config) { c.Limits.Stall = time.Second })
	alice := h.InLobby("alice")
	h.InLobby("bob")
	nc, err := net.Dial("tcp", h.Addr)
	h.Must(err)
	sc, chans, reqs, err := ssh.NewClientConn(nc, h.Addr, testkey.ClientConfig("x", ssh.PublicKeys(testkey.Of("bob"))))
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
	p := h.Session(client)
	p.Session.Stdout = nil
	out, err := p.Session.StdoutPipe()
	h.Must(err)
	h.Must(p.Session.Start("tail -f --json lobby"))
	long := strings.Repeat("x", 3000)
	for n := range 1000 { // more than the window of the channel holds
		alice.Types(long + strconv.Itoa(n) + "\r")
	}
	fakecluster.Until(t, "all is said", func() bool { return len(w.Said("#lobby")) == 1000 })
	begun := answered.Load() // a question comes after each second of silence
	fakecluster.Until(t, "the reader has rested", func() bool { return answered.Load() >= begun+3 })
	lines := bufio.NewReader(out)
	for last := ""; !strings.Contains(last, "x999\""); {
		if last, err = lines.ReadString('\n'); err != nil {
			t.Fatalf("%v after %.100s", err, last)
		}
	}
}
