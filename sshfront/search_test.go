package sshfront

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/fsm/setting"
	"moniker/sshfront/record"
)

// A message that was found stands below its day, with its room if that is another one. It does
// not ring, and its room stays unread.
func TestSearchShowsWholeMessages(t *testing.T) {
	w := newWorld(t)
	h := startServer(t, w.n1, nil)
	bob := h.arrive("bob")
	bob.types("/join ops\rthe disk, carol\r")
	bob.sees("the disk, carol")
	w.pass(24 * id.Hour)
	carol := h.arrive("carol")
	carol.types("/join ops\r/join #lobby\rthe disks are new\r")
	carol.sees("carol  the disks are new")
	bob.types("not the disk\r")
	carol.sees(" #ops 1")
	before := len(carol.out.String())
	carol.types("/search all DISK\r/search disk\r/search tape\r")
	carol.sees("No message in #lobby has that word.")
	carol.shows(`
-- Tue 6 Jan -------------------------------------------------------------------
10:30>     bob  the disk, carol
#ops carol> /join #lobby
#lobby on n1. Here: bob, carol.
-- Wed 7 Jan -------------------------------------------------------------------
10:30    carol  the disks are new
#lobby carol> /search all DISK
-- Tue 6 Jan -------------------------------------------------------------------
10:30>#ops bob  the disk, carol [3]
-- Wed 7 Jan -------------------------------------------------------------------
10:30    carol  the disks are new [2]
10:30 #ops bob  not the disk [1]
3 messages found. Searched your rooms and conversations back to Tue 10:30.
/context 1 shows what was said around the last one.
#lobby carol> /search disk
10:30    carol  the disks are new [1]
1 message found. Searched #lobby back to 10:30. /context 1 shows what was said
around the last one.
#lobby carol> /search tape
No message in #lobby has that word. To search all your rooms and conversations:
/search all WORDS
Searched #lobby back to 10:30.
 #ops 1                                                      Alt-A: next unread
#lobby carol>`)
	if got := carol.out.String()[before:]; strings.Contains(got, "\a") {
		t.Errorf("it rings: %q", got)
	}
}

func TestSearchWordsAreBold(t *testing.T) {
	h := startServer(t, newWorld(t).n1, nil)
	p := h.session(h.dial("alice", "alice"))
	h.must(p.session.RequestPty("xterm-256color", 24, 80, nil))
	h.must(p.session.Shell())
	p.types("the disks are new\r/search DISK\r")
	p.sees("the \x1b[1mdisk\x1b[ms are new")
	p.types("other disks\r")
	p.sees("  other disks\r\n")
}

// The terminal has missed the messages of its own room, so only /history may make them read.
func TestHitsAndContextStayUnread(t *testing.T) {
	t.Parallel()
	for lines, want := range map[string]bool{"/search needle\n/context 1\n": false, "/history\n": true} {
		synctest.Test(t, func(t *testing.T) {
			s := newScene(t, wayNamed("terminal"))
			v := s.open(s.way, s.connection(), "ops")
			s.w.fallBehind()
			first := s.says("bob", "ops", "unseen")
			s.says("bob", "ops", "the needle")
			s.w.catchUp(bySnapshot)
			s.settle()
			v.input(lines)
			s.wait(10 * time.Second)
			v.input("/quit\n")
			s.settle()
			v.shows("unseen .*the needle")
			s.w.n1.View(func(st *fsm.State) {
				if read := !first.After(st.Rooms().ReadAt(room.Participant{Place: "#ops", Who: idOf("alice")})); read != want {
					t.Errorf("read: %v, after %s", read, v.text())
				}
			})
		})
	}
}

func TestSearchContinuesOnAnotherNode(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.set(setting.RateBurst, 100)
	n1, n2 := startServer(t, w.n1, nil), startServer(t, w.n2, nil)
	var lines strings.Builder
	for n := range 52 {
		fmt.Fprintf(&lines, "line %d.\n", 52-n)
	}
	if status, _, err := n2.pipes("bob", "send --lines lobby", lines.String()); status != 0 {
		t.Fatal(err)
	}
	alice := carry(t, "alice", n1, n2)
	alice.sees("#lobby alice> ")
	alice.types("/search line from:bob\r")
	alice.sees("line 50. [50]")
	alice.kill("n1")
	alice.sees("reconnected to n2")
	alice.types("/search\r")
	alice.sees("line 52. [52]")
	alice.out.Clear()
	alice.types("/context 30\r")
	alice.sees("line 35.")
}

func TestSearchWithoutATerminal(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	h := startServer(t, w.n1, nil)
	alice := h.inLobby("alice")
	h.inLobby("bob").types("/set zone Pago_Pago\r/me has a disk\r")
	alice.sees("has a disk")
	alice.types("the disk is full\r/msg bob use rm -rf on the disk\rlast\r")
	alice.sees("alice  last")
	const at = "2026-01-06 10:30:00 "
	const emote, full, private = at + "#lobby * bob has a disk\n", at + "#lobby alice: the disk is full\n", at + "@alice alice: use rm -rf on the disk\n"
	for _, c := range []struct {
		args     string
		status   int
		out, err string
	}{
		{"DISK", 0, emote + full + private, "Searched your rooms and conversations back to 2026-01-06 10:30:00."},
		{"disk -n 1", 0, private, "For older ones, add --before "},
		{"disk from:alice in:#lobby", 0, full, "Searched #lobby back to"},
		{`"rm -rf on"`, 0, private, ""},
		{"-- -rf", 0, private, ""},
		{"full on:2026-01-05", 0, full, ""}, // in bob's zone
		{"full on:2026-01-06", 0, "", "still to come"},
		{"in:lobby disk", 0, emote + full, "Searched #lobby back to"},
		{"all full", 0, full, ""},
		{"in:vault", 0, "", "in:vault was searched as text"},
		{"in:vault on:3/4", 2, "", "not a clear date"},
		{"in:#vault", 1, "", "no room #vault"},
		{"on:3/4", 2, "", "not a clear date"},
		{"-n 0 disk", 2, "", "-n takes a number"},
		{"--json", 2, "", "search needs"},
	} {
		if status, out, err := h.runs("bob", "search "+c.args); status != c.status || out != c.out || !strings.Contains(err, c.err) {
			t.Errorf("%s: %d %q\n%s", c.args, status, err, out)
		}
	}
	var texts []string
	for before := ""; ; {
		_, out, _ := h.runs("bob", "search --json -n 2 disk"+before)
		page := objects[record.Event](t, out)
		if len(page) == 0 {
			break
		}
		for _, e := range page {
			texts = append(texts, e.Room+" "+e.Text)
		}
		before = " --before " + page[0].ID.String()
	}
	if got := strings.Join(texts, "|"); got != "#lobby the disk is full| use rm -rf on the disk|#lobby has a disk" {
		t.Errorf("the pages have %q", got)
	}
}

func TestSearchCommandReadsSeveralPagesOfTheArchive(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newScene(t, wayNamed("search"))
		for n := range 1010 {
			s.says("bob", "ops", fmt.Sprint("line ", n, "."))
		}
		s.says("bob", "spare", "line of another room")
		v := s.ready(commandWay("search", 0, canRead, "search --json -n 2000 line"), "ops")
		v.do(canRead, "")
		v.hasEnded(0, `"text":"line 0."`)
		if n := strings.Count(v.text(), `"event":"message"`); n != 1011 || strings.Contains(v.text(), "skipped") {
			t.Errorf("%d messages are shown", n)
		}
		s.w.archive.Fail(archival.ErrIncomplete)
		v = s.ready(commandWay("search", 0, canRead, "search --json -n 2000 line"), "ops")
		v.do(canRead, "")
		v.hasEnded(0, `"event":"skipped","incomplete":true,"text":"Older messages may be missing for now`)
		if n := strings.Count(v.text(), `"event":"message"`); n != 1001 {
			t.Errorf("%d messages are shown while the archive is filled", n)
		}
	})
}
