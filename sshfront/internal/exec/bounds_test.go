package exec_test

import (
	"fmt"
	"testing"
	"time"

	"moniker/fsm/id"
	"moniker/sshfront/internal/fronttest"
)

func TestCommandsTakeTimesWithoutQuotes(t *testing.T) {
	fronttest.InScene(t, func(s *fronttest.Scene) {
		s.Lines(3)
		s.World.Advance(2 * id.Day)
		s.World.Pass(0)
		s.Others["bob"], _ = s.Attach("bob")
		s.Says("bob", "ops", "line 3.")
		for _, at := range []string{"2026-01-08T10:30:00Z", "2026-01-08 10:30:00", "Thu 8 Jan 10:30", "3 min ago"} {
			s.Command("history --since "+at+" ops").ShowsLines(3, 4)
			s.Command("history ops --until="+at).ShowsLines(0, 3)
			s.Command(`search line after:"`+at+`"`).ShowsLines(3, 4)
		}
		s.Command("history --since 3d 1h").HasEnded(1, "no room #1h")
	})
}

func TestMonthIsNotSilentlyTakenForAnEventID(t *testing.T) {
	fronttest.InScene(t, func(s *fronttest.Scene) {
		s.Lines(3)
		for month, status := range map[int]int{1: 2, 9: 2, 10: 0, 12: 0} { // 2026-10 is a valid ID
			for line, hint := range map[string]string{"history ops --before": "--until", "tail ops --after": "history --since", "search line --before": "before:"} {
				s.Command(fmt.Sprintf("%s 2026-%02d", line, month)).HasEnded(status, hint)
			}
		}
		s.Command("history ops --before 2026-10").ShowsLines(0, 3)
		s.Command("history ops --before 2026-1").ShowsLines(0, 3)
	})
}

func TestWhoPrintsOnlyTheTimeOfDayOfAnOldSession(t *testing.T) {
	fronttest.InScene(t, func(s *fronttest.Scene) {
		s.World.Advance(id.Day)
		s.Command("who").HasEnded(0, "bob 10:30:")
	})
}

func TestSearchAndHistoryAgreeOnTodayAndOnPrintedTimes(t *testing.T) {
	fronttest.AtPrompt(t, func(p *fronttest.Pointing) {
		p.Keys("/set zone UTC+13\n") // where it is 23:30
		p.Says("bob", "ops", "line 0.")
		p.World.Advance(id.Hour)
		p.Says("bob", "ops", "line 1.")
		printed := p.Command("history -n 1 ops").Text()[:len(time.DateTime)]
		for _, line := range []string{
			"history ops --since today", "search line on:today", "history ops --since " + printed, "search line after:" + printed,
			"history ops --since 11:00>", "search line after:00:10).",
		} {
			p.Command(line).ShowsLines(1, 2)
		}
	}, "terminal")
}
