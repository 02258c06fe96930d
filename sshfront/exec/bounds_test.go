package exec_test

import (
	"fmt"
	"testing"
	"time"

	"moniker/fsm/id"
	"moniker/test/support/fronttest"
)

func TestCommandsAcceptUnquotedTimes(t *testing.T) {
	fronttest.WithFixture(t, func(s *fronttest.Fixture) {
		s.PostNumberedLines(3)
		s.Cluster.Advance(2 * id.Day)
		s.Cluster.AdvanceAndRenew(0)
		s.OtherSessions["bob"], _ = s.Attach("bob")
		s.Post("bob", "ops", "line 3.")
		for _, at := range []string{"2026-01-08T10:30:00Z", "2026-01-08 10:30:00", "Thu 8 Jan 10:30", "3 min ago"} {
			s.RunCommand("history --since "+at+" ops").AssertNumberedLines(3, 4)
			s.RunCommand("history ops --until="+at).AssertNumberedLines(0, 3)
			s.RunCommand(`search line after:"`+at+`"`).AssertNumberedLines(3, 4)
		}
		s.RunCommand("history --since 3d 1h").AssertExited(1, "no room #1h")
	})
}

func TestEventIDThatLooksLikeDatePrintsHint(t *testing.T) {
	fronttest.WithFixture(t, func(s *fronttest.Fixture) {
		s.PostNumberedLines(3)
		for month, status := range map[int]int{1: 2, 9: 2, 10: 0, 12: 0} { // 2026-10 is a valid ID
			for line, hint := range map[string]string{"history ops --before": "--until", "tail ops --after": "history --since", "search line --before": "before:"} {
				s.RunCommand(fmt.Sprintf("%s 2026-%02d", line, month)).AssertExited(status, hint)
			}
		}
		s.RunCommand("history ops --before 2026-10").AssertNumberedLines(0, 3)
		s.RunCommand("history ops --before 2026-1").AssertNumberedLines(0, 3)
	})
}

func TestUserListShowsLoginTimeWithoutDate(t *testing.T) {
	fronttest.WithFixture(t, func(s *fronttest.Fixture) {
		s.Cluster.Advance(id.Day)
		s.RunCommand("who").AssertExited(0, "bob 10:30:")
	})
}

func TestSearchAndHistoryInterpretTimesConsistently(t *testing.T) {
	fronttest.WithSelectionFixture(t, func(p *fronttest.SelectionFixture) {
		p.PressKeys("/set zone UTC+13\n") // the local time in that zone is 23:30
		p.Post("bob", "ops", "line 0.")
		p.Cluster.Advance(id.Hour)
		p.Post("bob", "ops", "line 1.")
		printed := p.RunCommand("history -n 1 ops").Text()[:len(time.DateTime)]
		for _, line := range []string{
			"history ops --since today", "search line on:today", "history ops --since " + printed, "search line after:" + printed,
			"history ops --since 11:00>", "search line after:00:10).",
		} {
			p.RunCommand(line).AssertNumberedLines(1, 2)
		}
	}, "terminal")
}
