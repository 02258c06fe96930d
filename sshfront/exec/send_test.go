package exec_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/sshfront"
	"moniker/sshfront/chat/host"
	"moniker/sshfront/chat/propose"
	"moniker/sshfront/chat/record"
	"moniker/test/support/fakecluster"
	"moniker/test/support/fronttest"
	"moniker/test/support/long"
)

func TestSendCommandPostsTextVerbatim(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	bob := h.LogInToLobby("bob")
	for _, c := range []struct{ command, input, said string }{
		{"send lobby it's  \"done\" \\o/", "", `it's  "done" \o/`},
		{"send -- '#lobby' --json is text here", "", "--json is text here"},
		{"send -- lobby --lines", "", "--lines"},
		{"send lobby --jsonl is no option", "", "--jsonl is no option"},
		{`send lobby "--json" is in quotes`, "", `"--json" is in quotes`},
		{"send --json lobby /quit", "", "/quit"},
		{"send lobby", "one\r\n\r\n  two\r\n", "one\n\n  two"},
	} {
		if status, _, err := h.ExecWithInput("alice", c.command, c.input); status != 0 || err != "" {
			t.Errorf("%s: %d %q", c.command, status, err)
		}
		if all := w.PostedTexts("#lobby"); all[len(all)-1] != c.said {
			t.Errorf("%s: said %q", c.command, all[len(all)-1])
		}
	}
	status, out, _ := h.ExecWithInput("alice", "send --json @bob psst", "")
	if e := fronttest.ParseJSONLines[record.Event](t, out); status != 0 || len(e) != 1 || e[0].To != "bob" ||
		!e[0].Private || e[0].Text != "psst" || e[0].ID == (record.ID{}) {
		t.Errorf("status %d, output %s, want status 0 and one direct message to bob with an ID", status, out)
	}
	bob.WaitForText("[alice]  psst")
	if status, _, err := h.ExecWithInput("alice", "send lobby", " \n"); status != 0 || !strings.Contains(err, "nothing was sent") {
		t.Errorf("send exited with %d and %q, want 0 and that nothing was sent", status, err)
	}
}

func TestPartPrintsNoteOnlyIfRoomCloses(t *testing.T) {
	h := fronttest.StartServer(t, fakecluster.New(t).N1, nil)
	for _, c := range []struct{ user, command string }{
		{"alice", "join lobby"}, {"ci", "join lobby"}, {"ci", "join ops"}, {"alice", "join ops"}, {"alice", "send ops done"},
	} {
		if status, _, err := h.ExecWithInput(c.user, c.command, ""); status != 0 {
			t.Fatalf("%+v: %d %q", c, status, err)
		}
	}
	if status, out, err := h.ExecWithInput("alice", "part ops", ""); status != 0 || out+err != "" {
		t.Errorf("a part that closes nothing: %d %q %q", status, out, err)
	}
	if status, out, err := h.ExecWithInput("ci", "part ops", ""); status != 0 || out != "" || !strings.Contains(err, "#ops, so it is closed") {
		t.Errorf("the last part: %d %q %q", status, out, err)
	}
}

func TestRefusedSendPrintsReason(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	bob := h.LogInToLobby("bob")
	bob.Type("/join #ops\r/private\r")
	bob.WaitForText("bob made #ops private")
	for _, c := range []struct {
		command, input string
		status         int
		why            string
	}{
		{"send ops hi", "", 1, "There is no room #ops that you can see."},
		{"send nowhere hi", "", 1, "There is no room #nowhere that you can see."},
		{"send @nobody hi", "", 1, "No user has the nickname nobody."},
		{"send @alice hi", "", 1, "alice is you."},
		{"send", "", 2, "send needs a ROOM."},
		{"send --frob lobby", "", 2, "unknown flag"},
		{"send lobby", "one\ntwo\ncaf\xe9\n", 1, "line 3 is not UTF-8 text"},
		{"send lobby", "a\x00b\x00c\x00", 1, "line 1 has zero bytes"},
	} {
		if status, _, err := h.ExecWithInput("alice", c.command, c.input); status != c.status || !strings.HasPrefix(err, "moniker: "+c.why) {
			t.Errorf("%s: %d %q", c.command, status, err)
		}
	}
	if all := w.PostedTexts("#lobby"); len(all) > 0 {
		t.Errorf("said %q", all)
	}
}

// A script runs the send command several times. Other users see only one announcement that its user has joined the
// room, and that user's own terminals are unaffected.
func TestSendCommandDoesNotAnnounceLoginOrLogout(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	bob := h.LogInToLobby("bob")
	bob.Type("/join #ops\r")
	bob.WaitForText("#ops bob> ")
	for n := range 5 {
		if status, _, err := h.ExecWithInput("ci", "send ops", fmt.Sprint("build ", n)); status != 0 {
			t.Fatalf("send exited with %d and %q, want 0", status, err)
		}
	}
	w.AdvanceAndRenew(11 * id.Minute) // the nickname expires
	if owner := h.Owner("ci"); owner != "" {
		t.Errorf("ci is %s's", owner)
	}
	bob.Type("that is all\r")
	s := bob.WaitForText("bob  that is all")
	_, after, _ := strings.Cut(s, "build 0")
	if !strings.Contains(s, "ci joined") || strings.Contains(after, "joined") || departureOrLogin.MatchString(s) || strings.Count(s, "ci  build") != 5 {
		t.Errorf("bob sees\n%s", s)
	}
	before := len(bob.Out.String())
	if status, _, err := h.ExecWithInput("bob", "send ops from a script", ""); status != 0 {
		t.Fatalf("send exited with %d and %q, want 0", status, err)
	}
	bob.WaitForText("from a script")
	if s := bob.Out.String()[before:]; strings.Contains(s, "terminal") || strings.Contains(s, "joined") || departureOrLogin.MatchString(s) {
		t.Errorf("bob sees\n%s", s)
	}
}

// A user who has so far only run scripts is announced when they log in at a terminal.
func TestTerminalLoginIsAnnouncedEvenIfUserRanSendCommandBefore(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	bob := h.LogInToLobby("bob")
	h.ExecWithInput("alice", "send lobby from a script", "")
	bob.WaitForText("from a script")
	before := len(bob.Out.String())
	alice := h.LogInToLobby("alice")
	bob.Type("hello\r")
	alice.WaitForText("bob  hello")
	bob.WaitForText("bob  hello")
	if s := bob.Out.String()[before:]; !strings.Contains(s, "alice came online") {
		t.Errorf("bob sees\n%s", s)
	}
}

// flakyNode is a node that drops some commands with ErrUnsent, and applies some others but reports ErrUnknown. It
// simulates a node whose lease expires during a leader change.
type flakyNode struct{ *fakecluster.Node }

type flakySeat struct {
	host.Seat
	wake func()
	n    int
}

func (f flakyNode) Open(who id.Identity, key id.Fingerprint, wake func()) host.Seat {
	return &flakySeat{Seat: f.Node.Open(who, key, wake), wake: wake}
}

func (s *flakySeat) Do(build func(id.Session, id.Token) fsm.Command, done func(fsm.Answer, error)) {
	s.n++
	switch s.n % 50 {
	case 0:
		done(fsm.Answer{}, propose.ErrUnsent)
		s.wake()
	case 1:
		s.Seat.Do(build, func(fsm.Answer, error) { done(fsm.Answer{}, propose.ErrUnknown) })
		s.wake()
	default:
		s.Seat.Do(build, done)
	}
}

// A file of up to 10 MB arrives complete, in order and without duplicates, even though some responses are lost.
func TestLargeFileArrivesCompleteDespiteLostResponses(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, func(c *sshfront.Config) { c.Cluster = flakyNode{w.N1} })
	var file strings.Builder
	for n := 0; file.Len() < long.Size(1<<20, 1<<20, 10<<20); n++ {
		fmt.Fprintf(&file, "%08d %s\n", n, strings.Repeat("0123456789", 20))
	}
	if status, _, err := h.ExecWithInput("alice", "send lobby", file.String()); status != 0 {
		t.Fatalf("send exited with %d and %q, want 0", status, err)
	}
	all := w.PostedTexts("#lobby")
	if got := strings.Join(all, "\n") + "\n"; got != file.String() {
		t.Errorf("%d messages with %d bytes, sent were %d", len(all), len(got), file.Len())
	}
}

// A send command is interrupted partway through a file. When the command is repeated, it sends only the rest of the
// file.
func TestRetriedSendResumesInterruptedFile(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	lines := strings.Repeat(strings.Repeat("x", 3000)+"\n", 30)
	if status, _, err := h.ExecWithInput("alice", "send --id a lobby", lines[:3001*20]); status != 0 {
		t.Fatalf("send exited with %d and %q, want 0", status, err)
	}
	for range 2 {
		if status, _, err := h.ExecWithInput("alice", "send --id a lobby", lines); status != 0 {
			t.Fatalf("send exited with %d and %q, want 0", status, err)
		}
	}
	if n := len(w.PostedTexts("#lobby")); n != 30 {
		t.Errorf("%d messages", n)
	}
}

func TestIdempotencyKeyIsScopedToRoom(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	bob := h.LogInToLobby("bob")
	bob.Type("/join #ops\r")
	bob.WaitForText("#ops bob> ")
	for _, room := range []string{"lobby", "ops", "lobby", "ops"} {
		if status, _, err := h.ExecWithInput("alice", "send --id a "+room, "deployed"); status != 0 {
			t.Fatalf("%s: %d %s", room, status, err)
		}
	}
	for _, room := range []string{"#lobby", "#ops"} {
		if all := w.PostedTexts(room); len(all) != 1 {
			t.Errorf("said in %s: %q", room, all)
		}
	}
}

var departureOrLogin = regexp.MustCompile(`left|went offline|came online`)
