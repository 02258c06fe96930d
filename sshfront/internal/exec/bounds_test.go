package exec_test

import (
	"fmt"
	"testing"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/sshfront/fake"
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

func TestMonthIsNotTakenForAnEventID(t *testing.T) {
	fronttest.InScene(t, func(s *fronttest.Scene) {
		s.Lines(3)
		for _, month := range []int{1, 9, 10, 12} {
			for line, hint := range map[string]string{"history ops --before": "--until", "tail ops --after": "history --since", "search line --before": "before:"} {
				s.Command(fmt.Sprintf("%s 2026-%02d", line, month)).HasEnded(2, hint)
			}
		}
		s.Command("history ops --before 02026-10").ShowsLines(0, 3)
		s.Command("history ops --before 2026-1").ShowsLines(0, 3)
	})
}

func TestMessageWhoseIDLooksLikeAMonthIsABound(t *testing.T) {
	fronttest.InScene(t, func(s *fronttest.Scene) {
		token := s.World.State(fake.Name("bob").Key).Token
		s.World.Locked(func() { // one entry with twelve messages
			l, bob := s.World.Log, s.Others["bob"]
			var batch []byte
			for i := range 12 {
				l.Numbers[bob.Incarnation]++
				post := fsm.Post{Room: "#ops", Text: fmt.Sprintf("line %d.", i)}.By(bob, token)
				batch = fsm.Proposal{From: bob.Incarnation, Number: l.Numbers[bob.Incarnation], Command: post}.Encode(batch)
			}
			l.Index = 2026
			stamp := fsm.Stamp{Term: 1, Now: l.Now, Wall: id.Wall(l.Wall().UnixMicro()), Check: l.State.Check()}
			out, err := l.State.Apply(l.Index, 1, fsm.EncodeEntry(nil, stamp, 12, batch))
			if err != nil {
				s.Error(err)
			}
			l.Archive.Apply(l.Index, out.Archive)
		})
		s.Command("history ops --before 2026-10").ShowsLines(0, 9)
	})
}
