package past_test

import (
	"fmt"
	"strings"
	"testing"

	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/sshfront/fake"
	"moniker/sshfront/internal/fronttest"
	"moniker/sshfront/record"
)

// lose accepts the loss of the messages between two others.
func lose(s *fronttest.Scene, after, until id.Event) {
	through := archival.End(until.Index - 1)
	gone := archival.Erasure{Version: through, After: after, Through: through} // this kind leaves no floor
	s.Must(s.World.Log.Archive.Write(archival.Batch{Erasures: []archival.Erasure{gone}}, archival.Coverage{}))
	s.World.Lost = s.World.Lost.With(archival.Range{After: after.Index, Through: through.Index})
}

func TestCommandsReportEachLossWhereItIs(t *testing.T) {
	fronttest.InScene(t, func(s *fronttest.Scene) {
		said := s.Lines(70)
		lose(s, said[9], said[15])
		lose(s, said[29], said[35])
		at := func(n int) string { return record.ID(said[n]).String() }
		for _, line := range []string{"history ops", "tail -n 55 ops", "history ops --after " + at(2)} {
			v := s.Command(line + " --json")
			for _, n := range []int{9, 29} {
				v.Shows(fmt.Sprintf(`line %d\.[^{]*\{"event":"skipped","after":"%s","until":"%s".*was lost`, n, at(n), at(n+6)))
			}
			s.Equal("the notices of "+line, strings.Count(v.Text(), `"skipped"`), 2)
		}
		s.Command("search line").Shows("was lost")
		s.Command("mentions").Shows("was lost")
		for _, bounds := range []string{"-n 35", "--before " + at(9), "--after " + at(15) + " --before " + at(29), "--until 2020-01-01"} {
			s.Command("history ops "+bounds).Hides("missing", "kept")
		}
		s.Expire(said[20])
		s.Equal("the notices after one has expired", strings.Count(s.Command("history ops --json").Text(), `"skipped"`), 1)
	})
}

func TestHistoryReportsALossOnThePageThatPassesIt(t *testing.T) {
	fronttest.AtPrompt(t, func(p *fronttest.Pointing) {
		said := p.Lines(70)
		lose(p.Scene, said[29], said[35])
		p.Settle()
		for _, page := range []struct {
			line    string
			reports int
		}{{"/history 30", 0}, {"/history more 10", 1}, {"/history more 99", 0}} {
			p.Keys(page.line + "\n")
			p.Equal("the reports of "+page.line, strings.Count(p.Text(), "was lost"), page.reports)
		}
		p.Hides("no longer kept")
	}, "terminal")
}

func TestHistoryOfANamedRoomCountsOnlyItsMessages(t *testing.T) {
	fronttest.AtPrompt(t, func(p *fronttest.Pointing) {
		p.Lines(30)
		p.As("carol", fsm.Post{To: fake.Name("alice").Key, Text: "in private"})
		p.Settle()
		p.Keys("/history #ops 30\n")
		p.ShowsLines(0, 30)
	}, "terminal")
}

func TestLoginAndMentionsCallALossALoss(t *testing.T) {
	fronttest.InScene(t, func(s *fronttest.Scene) {
		server := fronttest.StartServer(s.T, s.World.N1, nil)
		server.Arrive("alice").Types("/join #lobby\r/quit\r")
		s.Settle()
		s.World.Pass(id.Second)
		said := s.Lines(70)
		lose(s, said[9], said[15])
		alice := server.Arrive("alice")
		alice.Sees("A part of the archive from before")
		alice.Sees("Unread messages of #ops may be missing")
		alice.Types("/mentions\r")
		s.Equal("called expired", strings.Contains(alice.Sees("Some messages may be missing"), "no longer kept"), false)
		s.World.Log.Archive.Fail(archival.ErrIncomplete)
		alice.Types("/pick\r")
		alice.Sees("missing for now")
	})
}
