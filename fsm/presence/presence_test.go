package presence

import (
	"testing"

	"moniker/fsm/id"
	"moniker/fsm/table/tabletest"
	"moniker/fsm/turn"
)

func newTurnAt(index id.Index, now id.Time) *turn.Turn {
	tn := &turn.Turn{}
	tn.Begin(index, now, id.Wall(now)+1000)
	return tn
}

func TestAwayMarkIsSetAndCleared(t *testing.T) {
	tab := New()
	tab.SetAway(newTurnAt(3, 50), "a", "lunch")
	tab.SetAway(newTurnAt(4, 70), "a", "a meeting")
	if m, ok := tab.Mark("a"); !ok || m != (AwayMark{"a", Since{70, 1070, 4}, "a meeting"}) {
		t.Fatalf("Mark = %+v, %v, want the away mark for a meeting", m, ok)
	}
	if !tab.ClearAway(newTurnAt(5, 80), "a") || tab.ClearAway(newTurnAt(5, 80), "a") || tab.ClearAway(newTurnAt(5, 80), "b") {
		t.Fatal("she comes back once, and who was not away does not")
	}
}

func TestIdleTimeStartsAtLastInput(t *testing.T) {
	tab, s := New(), id.Session{Incarnation: 7, Number: 1}
	for _, c := range []struct {
		ago  id.Duration
		want id.Time
	}{{10, 40}, {0, 50}, {-5, 50}, {1 << 60, 0}} {
		if !tab.SetIdle(newTurnAt(3, 50), s, c.ago) || tab.SetIdle(newTurnAt(4, 60), s, 0) {
			t.Fatal("it rests once")
		}
		if i, ok := tab.Idle(s); !ok || i.At != c.want || i.Wall != id.Wall(c.want)+1000 || i.Index != 3 {
			t.Fatalf("for %d: %+v, %v", c.ago, i, ok)
		}
		if !tab.ClearIdle(newTurnAt(4, 60), s) || tab.ClearIdle(newTurnAt(4, 60), s) {
			t.Fatal("it stirs once")
		}
	}
}

func TestPresenceSurvivesSnapshot(t *testing.T) {
	tab := New()
	tab.SetAway(newTurnAt(3, 50), "a", "lunch")
	tab.SetAway(newTurnAt(4, 60), "b", "")
	tab.SetIdle(newTurnAt(5, 70), id.Session{Incarnation: 7, Number: 1}, 20)
	clone := tabletest.Clone(tab.Parts())
	tab.ClearAway(newTurnAt(6, 80), "a")
	restored := New()
	tabletest.Read(t, clone(), restored.Parts())
	if marks, idles := restored.Counts(); marks != 2 || idles != 1 {
		t.Fatalf("%d and %d", marks, idles)
	}
	for _, c := range []struct {
		now   id.Time
		index id.Index
		sound bool
	}{{70, 5, true}, {59, 5, false}, {70, 3, false}} {
		if err := restored.Check(c.now, c.index); (err == nil) != c.sound {
			t.Errorf("at %d after %d: %v", c.now, c.index, err)
		}
	}
}
