package chathistory_test

import (
	"fmt"
	"strings"
	"testing"

	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/sshfront/chat/record"
	"moniker/test/support/fake"
	"moniker/test/support/fronttest"
)

// loseMessagesBetween removes the messages between two events from the archive and records the range as lost.
func loseMessagesBetween(s *fronttest.Fixture, after, until id.Event) {
	through := archival.End(until.Index - 1)
	gone := archival.Erasure{Version: through, After: after, Through: through} // this kind of erasure sets no low watermark
	s.Must(s.Cluster.Log.Archive.Write(archival.Batch{Erasures: []archival.Erasure{gone}}, archival.Coverage{}))
	s.Cluster.Lost = s.Cluster.Lost.With(archival.Range{After: after.Index, Through: through.Index})
}

func TestCommandOutputMarksWhereMessagesWereLost(t *testing.T) {
	fronttest.WithFixture(t, func(s *fronttest.Fixture) {
		posted := s.PostNumberedLines(70)
		loseMessagesBetween(s, posted[9], posted[15])
		loseMessagesBetween(s, posted[29], posted[35])
		at := func(n int) string { return record.ID(posted[n]).String() }
		for _, line := range []string{"history ops", "tail -n 55 ops", "history ops --after " + at(2)} {
			v := s.RunCommand(line + " --json")
			for _, n := range []int{9, 29} {
				v.AssertShown(fmt.Sprintf(`line %d\.[^{]*\{"event":"skipped","after":"%s","until":"%s".*was lost`, n, at(n), at(n+6)))
			}
			s.AssertEqual("the notices of "+line, strings.Count(v.Text(), `"skipped"`), 2)
		}
		s.RunCommand("search line").AssertShown("was lost")
		s.RunCommand("mentions").AssertShown("was lost")
		for _, bounds := range []string{"-n 35", "--before " + at(9), "--after " + at(15) + " --before " + at(29), "--until 2020-01-01"} {
			s.RunCommand("history ops "+bounds).AssertNotShown("missing", "kept")
		}
		s.ExpireArchivedMessages(posted[20])
		s.AssertEqual("the notices after one has expired", strings.Count(s.RunCommand("history ops --json").Text(), `"skipped"`), 1)
	})
}

func TestHistoryReportsLostRangeOnlyOnAffectedPage(t *testing.T) {
	fronttest.WithSelectionFixture(t, func(p *fronttest.SelectionFixture) {
		posted := p.PostNumberedLines(70)
		loseMessagesBetween(p.Fixture, posted[29], posted[35])
		p.WaitIdle()
		for _, page := range []struct {
			line    string
			reports int
		}{{"/history 30", 0}, {"/history more 10", 1}, {"/history more 99", 0}} {
			p.PressKeys(page.line + "\n")
			p.AssertEqual("the reports of "+page.line, strings.Count(p.Text(), "was lost"), page.reports)
		}
		p.AssertNotShown("no longer kept")
	}, "terminal")
}

func TestDirectMessagesDoNotCountTowardRoomHistoryLimit(t *testing.T) {
	fronttest.WithSelectionFixture(t, func(p *fronttest.SelectionFixture) {
		p.PostNumberedLines(30)
		p.ApplyAsUser("carol", fsm.Post{To: fake.Name("alice").Key, Text: "in private"})
		p.WaitIdle()
		p.PressKeys("/history #ops 30\n")
		p.AssertNumberedLines(0, 30)
	}, "terminal")
}

func TestGapWarningsDistinguishLostFromExpiredMessages(t *testing.T) {
	fronttest.WithFixture(t, func(s *fronttest.Fixture) {
		server := fronttest.StartServer(s.T, s.Cluster.N1, nil)
		server.LogIn("alice").Type("/join #lobby\r/quit\r")
		s.WaitIdle()
		s.Cluster.AdvanceAndRenew(id.Second)
		posted := s.PostNumberedLines(70)
		loseMessagesBetween(s, posted[9], posted[15])
		alice := server.LogIn("alice")
		alice.WaitForText("A part of the archive from before")
		alice.WaitForText("Unread messages of #ops may be missing")
		alice.Type("/mentions\r")
		s.AssertEqual("called expired", strings.Contains(alice.WaitForText("Some messages may be missing"), "no longer kept"), false)
		s.Cluster.Log.Archive.Fail(archival.ErrIncomplete)
		alice.Type("/pick\r")
		alice.WaitForText("missing for now")
	})
}
