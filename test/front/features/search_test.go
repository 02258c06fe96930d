package features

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
	"moniker/sshfront/chat/record"
	"moniker/test/support/fakecluster"
	"moniker/test/support/fronttest"
	"moniker/test/support/testkey"
)

// Each hit is shown under a date header, with its room name if it is from another room. Hits do not ring the bell,
// and their rooms stay unread.
func TestSearchShowsFullMessagesWithDateAndRoom(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	bob := h.LogIn("bob")
	bob.Type("/join ops\rthe disk, carol\r")
	bob.WaitForText("the disk, carol")
	w.AdvanceAndRenew(24 * id.Hour)
	carol := h.LogIn("carol")
	carol.Type("/join ops\r/join #lobby\rthe disks are new\r")
	carol.WaitForText("carol  the disks are new")
	bob.Type("not the disk\r")
	carol.WaitForText(" #ops 1")
	before := len(carol.Out.String())
	carol.Type("/search all DISK\r/search disk\r/search tape\r")
	carol.WaitForText("Nothing found")
	carol.WaitForScreen(`
#ops on n1. Here: bob, carol.
-- Tue 6 Jan -------------------------------------------------------------------
10:30>     bob  the disk, carol
#ops carol> /join #lobby
Back in #lobby.
-- Wed 7 Jan -------------------------------------------------------------------
10:30    carol  the disks are new
#lobby carol> /search all DISK
-- Tue 6 Jan -------------------------------------------------------------------
10:30>#ops bob  the disk, carol [3]
-- Wed 7 Jan -------------------------------------------------------------------
10:30    carol  the disks are new [2]
10:30 #ops bob  not the disk [1]
3 messages found. Searched your rooms and DMs back to Tue 10:30. /context 1
shows the messages around the last one.
#lobby carol> /search disk
10:30    carol  the disks are new [1]
1 message found. Searched #lobby back to 10:30. /context 1 shows the messages
around the last one.
#lobby carol> /search tape
Nothing found with the text "tape". To search all your rooms and DMs: /search
all WORDS
Searched #lobby back to 10:30.
#lobby carol>`)
	if got := carol.Out.String()[before:]; strings.Contains(got, "\a") {
		t.Errorf("it rings: %q", got)
	}
}

func TestSearchWordsAreBold(t *testing.T) {
	h := fronttest.StartServer(t, fakecluster.New(t).N1, nil)
	p := h.NewSession(h.Dial("alice", "alice"))
	h.Must(p.Session.RequestPty("xterm-256color", 24, 80, nil))
	h.Must(p.Session.Shell())
	p.Type("the disks are new\r/search DISK\r")
	p.WaitForText("the \x1b[1mdisk\x1b[ms are new")
	p.Type("other disks\r")
	p.WaitForText("  other disks\r\n")
}

// The user has two unread messages in #ops. A command that lists messages may mark the two as read only if it shows
// both.
func TestMessagesOmittedFromListingStayUnread(t *testing.T) {
	t.Parallel()
	for lines, want := range map[string]bool{"/search all needle\n": false, "/history #ops 1\n": false, "/history #ops\n": true} {
		synctest.Test(t, func(t *testing.T) {
			s := fronttest.NewFixture(t, fronttest.InterfaceByName("terminal"))
			v := s.Open(s.Interface, s.MustDial(), "lobby")
			first := s.Post("bob", "ops", "unseen")
			s.Post("bob", "ops", "the needle")
			s.WaitIdle()
			v.Input(lines)
			s.Wait(10 * time.Second)
			v.Input("/quit\n")
			s.WaitIdle()
			v.AssertShown("the needle")
			s.Cluster.N1.View(func(st *fsm.State) {
				if read := !first.After(st.Rooms().ReadAt(room.Participant{Place: "#ops", Who: testkey.ID("alice")})); read != want {
					t.Errorf("read: %v, after %s", read, v.Text())
				}
			})
		})
	}
}

func TestSearchPaginationSurvivesFailover(t *testing.T) {
	t.Parallel()
	w := fakecluster.New(t)
	w.Set(setting.RateBurst, 100)
	n1, n2 := fronttest.StartServer(t, w.N1, nil), fronttest.StartServer(t, w.N2, nil)
	var lines strings.Builder
	for n := range 52 {
		fmt.Fprintf(&lines, "line %d.\n", 52-n)
	}
	if status, _, err := n2.ExecWithInput("bob", "send --lines lobby", lines.String()); status != 0 {
		t.Fatal(err)
	}
	alice := fronttest.StartChatClient(t, "alice", n1, n2)
	alice.WaitForText("#lobby alice> ")
	alice.Type("/search line from:bob\r")
	alice.WaitForText("line 50. [50]")
	alice.MakeNodeUnreachable("n1")
	alice.WaitForText("reconnected to n2")
	alice.Type("/search\r")
	alice.WaitForText("line 52. [52]")
	alice.Out.Clear()
	alice.Type("/context 30\r")
	alice.WaitForText("line 35.")
}

func TestSearchCommandPrintsHitsAndHowFarBackItSearched(t *testing.T) {
	t.Parallel()
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	alice := h.LogInToLobby("alice")
	h.LogInToLobby("bob").Type("/set zone Pago_Pago\r/me has a disk\r")
	alice.WaitForText("has a disk")
	alice.Type("the disk is full\r/msg bob use rm -rf on the disk\r")
	alice.WaitForText("[to bob]")
	alice.Type("last\r")
	alice.WaitForText("alice  last")
	const at = "2026-01-06 10:30:00 "
	const emote, full, private = at + "#lobby * bob has a disk\n", at + "#lobby alice: the disk is full\n", at + "@alice alice: use rm -rf on the disk\n"
	for _, c := range []struct {
		args     string
		status   int
		out, err string
	}{
		{"DISK", 0, emote + full + private, "Searched your rooms and DMs back to 2026-01-06 10:30:00."},
		{"disk -n 1", 0, private, "For older ones, add --before "},
		{"disk from:alice in:#lobby", 0, full, "Searched #lobby back to"},
		{`"rm -rf on"`, 0, private, ""},
		{"-- -rf", 0, private, ""},
		{"full on:2026-01-05", 0, full, ""}, // the date is interpreted in bob's time zone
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
		if status, out, err := h.Exec("bob", "search "+c.args); status != c.status || out != c.out || !strings.Contains(err, c.err) {
			t.Errorf("%s: %d %q\n%s", c.args, status, err, out)
		}
	}
	var texts []string
	for before := ""; ; {
		_, out, _ := h.Exec("bob", "search --json -n 2 disk"+before)
		page := fronttest.ParseJSONLines[record.Event](t, out)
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
		s := fronttest.NewFixture(t, fronttest.InterfaceByName("search"))
		for n := range 1010 {
			s.Post("bob", "ops", fmt.Sprint("line ", n, "."))
		}
		s.Post("bob", "spare", "line of another room")
		v := s.PrepareClient(fronttest.ExecCommandInterface("search", 0, fronttest.CanRead, "search --json -n 2000 line"), "ops")
		v.Do(fronttest.CanRead, "")
		v.AssertExited(0, `"text":"line 0."`)
		if n := strings.Count(v.Text(), `"event":"message"`); n != 1011 || strings.Contains(v.Text(), "skipped") {
			t.Errorf("%d messages are shown", n)
		}
		s.Cluster.Log.Archive.Fail(archival.ErrIncomplete)
		v = s.PrepareClient(fronttest.ExecCommandInterface("search", 0, fronttest.CanRead, "search --json -n 2000 line"), "ops")
		v.Do(fronttest.CanRead, "")
		v.AssertExited(0, `"event":"skipped","incomplete":true,"text":"Older messages may be missing for now`)
		if n := strings.Count(v.Text(), `"event":"message"`); n != 1001 {
			t.Errorf("%d messages are shown while the archive is filled", n)
		}
	})
}
