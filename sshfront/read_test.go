package sshfront

import (
	"bufio"
	"encoding/json"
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
	"moniker/sshfront/internal/exec"
	"moniker/sshfront/record"
)

// objects returns the JSON objects that stand one a line.
func objects[T any](t *testing.T, text string) (all []T) {
	t.Helper()
	for line := range strings.Lines(text) {
		var v T
		if err := json.Unmarshal([]byte(line), &v); err != nil {
			t.Fatalf("%v: %s", err, line)
		}
		all = append(all, v)
	}
	return all
}

func TestMessagesAreReadWithoutATerminal(t *testing.T) {
	w := newWorld(t)
	h := startServer(t, w.n1, nil)
	alice := h.inLobby("alice")
	h.inLobby("bob")
	alice.types("one\r/me waves\r/msg bob psst\r\x1b[200~two\nrows\x1b[201~\r")
	alice.sees("rows")
	until(t, "the last message is kept", func() bool { return strings.HasSuffix(w.texts(), "rows") })
	for _, c := range []struct{ command, want string }{
		{"history lobby", "2026-01-06 10:30:00 alice: one\n2026-01-06 10:30:00 * alice waves\n2026-01-06 10:30:00 alice: two\n    rows\n"},
		{"tail -n 1 '#lobby'", "2026-01-06 10:30:00 alice: two\n    rows\n"},
		{"tail -n 0 lobby", ""},
		{"tail @alice", "2026-01-06 10:30:00 alice: psst\n"},
	} {
		if status, out, err := h.runs("bob", c.command); status != 0 || out != c.want || err != "" {
			t.Errorf("%s: %d %q\n%s", c.command, status, err, out)
		}
	}
	_, out, _ := h.runs("bob", "history --json lobby")
	all := objects[record.Event](t, out)
	if len(all) != 3 || all[0].Text != "one" || all[0].Owner != idOf("alice") || all[0].Room != "#lobby" || !all[1].Emote {
		t.Fatalf("%s", out)
	}
	_, out, _ = h.runs("bob", "tail --json lobby --after "+all[0].ID.String())
	if later := objects[record.Event](t, out); len(later) != 2 || later[0].ID != all[1].ID || later[1].Text != "two\nrows" {
		t.Errorf("after %v: %s", all[0].ID, out)
	}
}

// What a user may not read is refused, and its existence is not told.
func TestReadingIsRefusedOutside(t *testing.T) {
	w := newWorld(t)
	h := startServer(t, w.n1, nil)
	alice := h.inLobby("alice")
	h.inLobby("bob")
	alice.types("/join #ops\r/private\r/join #open\r")
	alice.sees("#open alice> ")
	for _, c := range []struct{ command, want string }{
		{"tail ops", "There is no room #ops that you can see."},
		{"tail nowhere", "There is no room #nowhere that you can see."},
		{"history open", "You are not in #open."},
		{"tail @nobody", "Nobody has the name nobody."},
		{"whois nobody", "Nobody has the name nobody."},
	} {
		if status, out, err := h.runs("bob", c.command); status != 1 || out != "" || !strings.HasPrefix(err, "moniker: "+c.want) {
			t.Errorf("%s: %d %q %q", c.command, status, out, err)
		}
	}
	if _, out, _ := h.runs("bob", "rooms --json"); strings.Contains(out, "#ops") || len(objects[record.Room](t, out)) != 2 {
		t.Errorf("rooms: %s", out)
	}
	if _, out, _ := h.runs("bob", "whois alice --json"); strings.Contains(out, "#ops") || !strings.Contains(out, `"rooms":["#lobby","#open"]`) {
		t.Errorf("whois: %s", out)
	}
	for _, bad := range []string{"tail", "tail a b", "tail -n x lobby", "tail -n -1 lobby", "tail --after 7 lobby", "rooms here", "whois", "tail --frob lobby"} {
		if status, out, err := h.runs("bob", bad); status != 2 || out != "" || !strings.HasPrefix(err, "moniker: ") {
			t.Errorf("%s: %d %q %q", bad, status, out, err)
		}
	}
}

// Messages that the feed has lost are shown from the history, and each message once.
func TestFollowedMessagesComeOnceAndInOrder(t *testing.T) {
	w := newWorld(t)
	h := startServer(t, w.n1, nil)
	alice := h.inLobby("alice")
	h.inLobby("bob")
	alice.types("one\r")
	until(t, "it is kept", func() bool { return w.texts() == "one" })
	p := h.session(h.dial("x", "bob"))
	h.must(p.session.Start("tail -f --json lobby"))
	p.sees(`"text":"one"`)
	alice.types("two\r")
	p.sees(`"text":"two"`)
	w.feed.Mute(true)
	alice.types("three\r")
	until(t, "it is kept", func() bool { return w.texts() == "one|two|three" })
	w.feed.Lose()
	w.feed.Mute(false)
	alice.types("four\r")
	p.sees(`"text":"four"`)
	var said []string
	skipped := 0
	for _, e := range objects[record.Event](t, p.out.String()) {
		switch e.Event {
		case record.Message:
			said = append(said, e.Text)
		case record.Skipped:
			skipped += e.Events
		}
	}
	if strings.Join(said, " ") != "one two three four" || skipped == 0 {
		t.Errorf("%d skipped, said %v\n%s", skipped, said, p.out.String())
	}
}

// A follower sees nothing that was said after they lost the room, though the events come at once.
func TestFollowerWhoLosesTheRoomReadsNothingMore(t *testing.T) {
	w := newWorld(t)
	h := startServer(t, w.n1, nil)
	alice := h.inLobby("alice")
	bob := h.inLobby("bob")
	alice.types("/join #ops\r")
	alice.sees("#ops alice> ")
	bob.types("/join #ops\r")
	bob.sees("#ops bob> ")
	p := h.session(h.dial("x", "bob"))
	h.must(p.session.Start("tail -f ops"))
	alice.types("hello\r")
	p.sees("alice: hello")
	w.feed.Mute(true)
	alice.types("/kick bob\rsecret\r")
	until(t, "it is kept", func() (is bool) {
		w.n1.View(func(st *fsm.State) {
			last := st.History().Last("#ops", 1)
			is = len(last) == 1 && last[0].Text == "secret"
		})
		return is
	})
	w.feed.Mute(false)
	w.feed.Wake()
	if status := p.ends(); status != 1 || p.err.String() != "moniker: You may not read #ops any more.\n" {
		t.Errorf("%d %q", status, p.err.String())
	}
	p.sawNot("secret")
}

func TestHelpExplainsEachCommand(t *testing.T) {
	h := startServer(t, newWorld(t).n1, nil)
	_, all, _ := h.runs("alice", "help")
	for _, name := range exec.Names() {
		if !strings.Contains(all, "ssh HOST "+name+" ") {
			t.Errorf("%s is not listed in\n%s", name, all)
		}
		if name == "admin" {
			continue // it has its own help
		}
		for _, ask := range []string{"help " + name, name + " --help"} {
			if status, out, err := h.runs("alice", ask); status != 0 || err != "" || !strings.HasPrefix(out, "  ssh HOST "+name+" ") {
				t.Errorf("%s: %d %q\n%s", ask, status, err, out)
			}
		}
	}
}

// A follower whose reader rests gets the rest later, as long as its client answers.
func TestFollowerMayRest(t *testing.T) {
	waitsInRealTime(t)
	w := newWorld(t)
	w.set(setting.KeepaliveInterval, int64(id.Second))
	w.set(setting.KeepaliveMisses, 2)
	h := startServer(t, w.n1, func(c *Config) { c.Limits.Stall = time.Second })
	alice := h.inLobby("alice")
	h.inLobby("bob")
	nc, err := net.Dial("tcp", h.addr)
	h.must(err)
	sc, chans, reqs, err := ssh.NewClientConn(nc, h.addr, clientConfig("x", ssh.PublicKeys(key("bob"))))
	h.must(err)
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
	p := h.session(client)
	p.session.Stdout = nil
	out, err := p.session.StdoutPipe()
	h.must(err)
	h.must(p.session.Start("tail -f --json lobby"))
	long := strings.Repeat("x", 3000)
	for n := range 1000 { // more than the window of the channel holds
		alice.types(long + strconv.Itoa(n) + "\r")
	}
	until(t, "all is said", func() bool { return len(w.said("#lobby")) == 1000 })
	begun := answered.Load() // a question comes after each second of silence
	until(t, "the reader has rested", func() bool { return answered.Load() >= begun+3 })
	lines := bufio.NewReader(out)
	for last := ""; !strings.Contains(last, "x999\""); {
		if last, err = lines.ReadString('\n'); err != nil {
			t.Fatalf("%v after %.100s", err, last)
		}
	}
}
