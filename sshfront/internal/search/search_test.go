package search_test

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
	"moniker/sshfront/internal/fakecluster"
	"moniker/sshfront/internal/fronttest"
	"moniker/sshfront/internal/testkey"
	"moniker/sshfront/record"
)

// A message that was found stands below its day, with its room if that is another one. It does
// not ring, and its room stays unread.
func TestSearchShowsWholeMessages(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	bob := h.Arrive("bob")
	bob.Types("/join ops\rthe disk, carol\r")
	bob.Sees("the disk, carol")
	w.Pass(24 * id.Hour)
	carol := h.Arrive("carol")
	carol.Types("/join ops\r/join #lobby\rthe disks are new\r")
	carol.Sees("carol  the disks are new")
	bob.Types("not the disk\r")
	carol.Sees(" #ops 1")
	before := len(carol.Out.String())
	carol.Types("/search all DISK\r/search disk\r/search tape\r")
	carol.Sees("Nothing found")
	carol.Shows(`
#ops on n1. Here: bob, carol.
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
Nothing found with the text "tape". To search all your rooms and conversations:
/search all WORDS
Searched #lobby back to 10:30.
#lobby carol>`)
	if got := carol.Out.String()[before:]; strings.Contains(got, "\a") {
		t.Errorf("it rings: %q", got)
	}
}

func TestSearchWordsAreBold(t *testing.T) {
	h := fronttest.StartServer(t, fakecluster.New(t).N1, nil)
	p := h.Session(h.Dial("alice", "alice"))
	h.Must(p.Session.RequestPty("xterm-256color", 24, 80, nil))
	h.Must(p.Session.Shell())
	p.Types("the disks are new\r/search DISK\r")
	p.Sees("the \x1b[1mdisk\x1b[ms are new")
	p.Types("other disks\r")
	p.Sees("  other disks\r\n")
}

// The terminal has missed the messages of its own room, so only /history may make them read.
func TestListingReadsNoLineThatItLeavesOut(t *testing.T) {
	t.Parallel()
	for lines, want := range map[string]bool{"/search all needle\n": false, "/history #ops 1\n": false, "/history #ops\n": true} {
		synctest.Test(t, func(t *testing.T) {
			s := fronttest.NewScene(t, fronttest.WayNamed("terminal"))
			v := s.Open(s.Way, s.Connection(), "lobby")
			first := s.Says("bob", "ops", "unseen")
			s.Says("bob", "ops", "the needle")
			s.Settle()
			v.Input(lines)
			s.Wait(10 * time.Second)
			v.Input("/quit\n")
			s.Settle()
			v.Shows("the needle")
			s.World.N1.View(func(st *fsm.State) {
				if read := !first.After(st.Rooms().ReadAt(room.Participant{Place: "#ops", Who: testkey.ID("alice")})); read != want {
					t.Errorf("read: %v, after %s", read, v.Text())
				}
			})
		})
	}
}

func TestSearchContinuesOnAnotherNode(t *testing.T) {
	t.Parallel()
	w := fakecluster.New(t)
	w.Set(setting.RateBurst, 100)
	n1, n2 := fronttest.StartServer(t, w.N1, nil), fronttest.StartServer(t, w.N2, nil)
	var lines strings.Builder
	for n := range 52 {
		fmt.Fprintf(&lines, "line %d.\n", 52-n)
	}
	if status, _, err := n2.Pipes("bob", "send --lines lobby", lines.String()); status != 0 {
		t.Fatal(err)
	}
	alice := fronttest.Carry(t, "alice", n1, n2)
	alice.Sees("#lobby alice> ")
	alice.Types("/search line from:bob\r")
	alice.Sees("line 50. [50]")
	alice.Kill("n1")
	alice.Sees("reconnected to n2")
	alice.Types("/search\r")
	alice.Sees("line 52. [52]")
	alice.Out.Clear()
	alice.Types("/context 30\r")
	alice.Sees("line 35.")
}

func TestSearchWithoutATerminal(t *testing.T) {
	t.Parallel()
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	alice := h.InLobby("alice")
	h.InLobby("bob").Types("/set zone Pago_Pago\r/me has a disk\r")
	alice.Sees("has a disk")
	alice.Types("the disk is full\r/msg bob use rm -rf on the disk\r")
	alice.Sees("[to bob]")
	alice.Types("last\r")
	alice.Sees("alice  last")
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
		{"in:vault", 0, "", `Nothing found with the text "in:vault".`},
		{"in:vault on:3/4", 2, "", "not a clear date"},
		{"in:#vault", 1, "", "no room #vault"},
		{"on:3/4", 2, "", "not a clear date"},
		{"-n 0 disk", 2, "", "-n takes a number"},
		{"--json", 2, "", "search needs"},
	} {
		if status, out, err := h.Runs("bob", "search "+c.args); status != c.status || out != c.out || !strings.Contains(err, c.err) {
			t.Errorf("%s: %d %q\n%s", c.args, status, err, out)
		}
	}
	var texts []string
	for before := ""; ; {
		_, out, _ := h.Runs("bob", "search --json -n 2 disk"+before)
		page := fronttest.Objects[record.Event](t, out)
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
		s := fronttest.NewScene(t, fronttest.WayNamed("search"))
		for n := range 1010 {
			s.Says("bob", "ops", fmt.Sprint("line ", n, "."))
		}
		s.Says("bob", "spare", "line of another room")
		v := s.Ready(fronttest.CommandWay("search", 0, fronttest.CanRead, "search --json -n 2000 line"), "ops")
		v.Do(fronttest.CanRead, "")
		v.HasEnded(0, `"text":"line 0."`)
		if n := strings.Count(v.Text(), `"event":"message"`); n != 1011 || strings.Contains(v.Text(), "skipped") {
			t.Errorf("%d messages are shown", n)
		}
		s.World.Log.Archive.Fail(archival.ErrIncomplete)
		v = s.Ready(fronttest.CommandWay("search", 0, fronttest.CanRead, "search --json -n 2000 line"), "ops")
		v.Do(fronttest.CanRead, "")
		v.HasEnded(0, `"event":"skipped","incomplete":true,"text":"Older messages may be missing for now`)
		if n := strings.Count(v.Text(), `"event":"message"`); n != 1001 {
			t.Errorf("%d messages are shown while the archive is filled", n)
		}
	})
}
