package exec_test

import (
	"fmt"
	"strings"
	"testing"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/sshfront"
	"moniker/sshfront/internal/fakecluster"
	"moniker/sshfront/internal/fronttest"
	"moniker/sshfront/record"
	"moniker/sshfront/session"
	"moniker/test/long"
)

func TestTextIsSentAsItWasTyped(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	bob := h.InLobby("bob")
	for _, c := range []struct{ command, input, said string }{
		{"send lobby it's  \"done\" \\o/", "", `it's  "done" \o/`},
		{"send -- '#lobby' --json is text here", "", "--json is text here"},
		{"send -- lobby --lines", "", "--lines"},
		{"send lobby --jsonl is no option", "", "--jsonl is no option"},
		{`send lobby "--json" is in quotes`, "", `"--json" is in quotes`},
		{"send --json lobby /quit", "", "/quit"},
		{"send lobby", "one\r\n\r\n  two\r\n", "one\n\n  two"},
	} {
		if status, _, err := h.Pipes("alice", c.command, c.input); status != 0 || err != "" {
			t.Errorf("%s: %d %q", c.command, status, err)
		}
		if all := w.Said("#lobby"); all[len(all)-1] != c.said {
			t.Errorf("%s: said %q", c.command, all[len(all)-1])
		}
	}
	status, out, _ := h.Pipes("alice", "send --json @bob psst", "")
	if e := fronttest.Objects[record.Event](t, out); status != 0 || len(e) != 1 || e[0].To != "bob" || !e[0].Private || e[0].Text != "psst" || e[0].ID == (record.ID{}) {
		t.Errorf("%d %s", status, out)
	}
	bob.Sees("[alice]  psst")
	if status, _, err := h.Pipes("alice", "send lobby", " \n"); status != 0 || !strings.Contains(err, "nothing was sent") {
		t.Errorf("%d %q", status, err)
	}
}

func TestSendingIsRefusedWithItsReason(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	bob := h.InLobby("bob")
	bob.Types("/join #ops\r/private\r")
	bob.Sees("bob made #ops private")
	for _, c := range []struct {
		command, input string
		status         int
		why            string
	}{
		{"send ops hi", "", 1, "There is no room #ops that you can see."},
		{"send nowhere hi", "", 1, "There is no room #nowhere that you can see."},
		{"send @nobody hi", "", 1, "Nobody has the name nobody."},
		{"send @alice hi", "", 1, "alice is you."},
		{"send", "", 2, "send needs a ROOM."},
		{"send --frob lobby", "", 2, "unknown flag"},
		{"send lobby", "one\ntwo\ncaf\xe9\n", 1, "line 3 is neither UTF-8 nor UTF-16 text"},
	} {
		if status, _, err := h.Pipes("alice", c.command, c.input); status != c.status || !strings.HasPrefix(err, "moniker: "+c.why) {
			t.Errorf("%s: %d %q", c.command, status, err)
		}
	}
	if all := w.Said("#lobby"); len(all) > 0 {
		t.Errorf("said %q", all)
	}
}

// The others see that a script has joined the room, once. Its user's terminals stay as they are.
func TestScriptDisturbsNobody(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	bob := h.InLobby("bob")
	bob.Types("/join #ops\r")
	bob.Sees("#ops bob> ")
	for n := range 5 {
		if status, _, err := h.Pipes("ci", "send ops", fmt.Sprint("build ", n)); status != 0 {
			t.Fatalf("%d %q", status, err)
		}
	}
	w.Pass(11 * id.Minute) // the name is free again
	if owner := h.Owner("ci"); owner != "" {
		t.Errorf("ci is %s's", owner)
	}
	bob.Types("that is all\r")
	s := bob.Sees("bob  that is all")
	_, after, _ := strings.Cut(s, "build 0")
	if !strings.Contains(s, "ci joined") || strings.Contains(after, "joined") || strings.Contains(s, "left") || strings.Count(s, "ci  build") != 5 {
		t.Errorf("bob sees\n%s", s)
	}
	before := len(bob.Out.String())
	if status, _, err := h.Pipes("bob", "send ops from a script", ""); status != 0 {
		t.Fatalf("%d %q", status, err)
	}
	bob.Sees("from a script")
	if s := bob.Out.String()[before:]; strings.Contains(s, "terminal") || strings.Contains(s, "joined") || strings.Contains(s, "left") {
		t.Errorf("bob sees\n%s", s)
	}
}

// A user who comes after their scripts is new to the others, and one who was there is not.
func TestUserIsSeenComingAfterTheirScript(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	bob := h.InLobby("bob")
	h.Pipes("alice", "send lobby from a script", "")
	bob.Sees("from a script")
	before := len(bob.Out.String())
	alice := h.InLobby("alice")
	bob.Types("hello\r")
	alice.Sees("bob  hello")
	bob.Sees("bob  hello")
	if s := bob.Out.String()[before:]; !strings.Contains(s, "alice joined") {
		t.Errorf("bob sees\n%s", s)
	}
}

// forgetful is a node that applies each command, and often says that it does not know whether it
// did. So does a node whose lease ends while the leader changes.
type forgetful struct{ *fakecluster.Node }

type forgetfulSeat struct {
	session.Seat
	wake func()
	n    int
}

func (f forgetful) Open(who id.Identity, key id.Fingerprint, wake func()) session.Seat {
	return &forgetfulSeat{Seat: f.Node.Open(who, key, wake), wake: wake}
}

func (s *forgetfulSeat) Do(build func(id.Session, id.Token) fsm.Command, done func(fsm.Answer, error)) {
	s.n++
	switch s.n % 50 {
	case 0:
		done(fsm.Answer{}, session.ErrUnsent)
		s.wake()
	case 1:
		s.Seat.Do(build, func(fsm.Answer, error) { done(fsm.Answer{}, session.ErrUnknown) })
		s.wake()
	default:
		s.Seat.Do(build, done)
	}
}

// A file of 10 MB arrives whole, in order and once, though answers are lost.
func TestLongFileArrivesWhole(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, func(c *sshfront.Config) { c.Cluster = forgetful{w.N1} })
	var file strings.Builder
	for n := 0; file.Len() < long.Size(1<<20, 3<<20, 10<<20); n++ {
		fmt.Fprintf(&file, "%08d %s\n", n, strings.Repeat("0123456789", 20))
	}
	if status, _, err := h.Pipes("alice", "send lobby", file.String()); status != 0 {
		t.Fatalf("%d %s", status, err)
	}
	all := w.Said("#lobby")
	if got := strings.Join(all, "\n") + "\n"; got != file.String() {
		t.Errorf("%d messages with %d bytes, sent were %d", len(all), len(got), file.Len())
	}
}

// A command that is repeated after an interruption sends only what is missing.
func TestInterruptedFileGoesOnWhereItStopped(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	lines := strings.Repeat(strings.Repeat("x", 3000)+"\n", 30)
	if status, _, err := h.Pipes("alice", "send --id a lobby", lines[:3001*20]); status != 0 {
		t.Fatalf("%d %s", status, err)
	}
	for range 2 {
		if status, _, err := h.Pipes("alice", "send --id a lobby", lines); status != 0 {
			t.Fatalf("%d %s", status, err)
		}
	}
	if n := len(w.Said("#lobby")); n != 30 {
		t.Errorf("%d messages", n)
	}
}

func TestSameIDSendsToEachRoomOnce(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	bob := h.InLobby("bob")
	bob.Types("/join #ops\r")
	bob.Sees("#ops bob> ")
	for _, room := range []string{"lobby", "ops", "lobby", "ops"} {
		if status, _, err := h.Pipes("alice", "send --id a "+room, "deployed"); status != 0 {
			t.Fatalf("%s: %d %s", room, status, err)
		}
	}
	for _, room := range []string{"#lobby", "#ops"} {
		if all := w.Said(room); len(all) != 1 {
			t.Errorf("said in %s: %q", room, all)
		}
	}
}
