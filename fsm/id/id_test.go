package id

import (
	"math"
	"testing"

	"pgregory.net/rapid"
)

func TestEventsAndSessionsAreTotallyOrdered(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		n := func(l string) uint64 { return rapid.Uint64Range(0, 3).Draw(t, l) }
		a, b := Event{Index(n("i")), uint32(n("s"))}, Event{Index(n("j")), uint32(n("r"))}
		after := a.Index > b.Index || a.Index == b.Index && a.Sub > b.Sub
		if a.After(b) != after || (a.Compare(b) == 0) != (a == b) || a.Compare(b) != -b.Compare(a) {
			t.Fatalf("%v and %v", a, b)
		}
		s, r := Session{Incarnation(n("k")), n("n")}, Session{Incarnation(n("l")), n("m")}
		if (s.Compare(r) == 0) != (s == r) || s.Compare(r) != -r.Compare(s) || s.Incarnation < r.Incarnation && s.Compare(r) >= 0 {
			t.Fatalf("%v and %v", s, r)
		}
	})
}

func TestShortSessionIDCombinesIncarnationAndSessionNumber(t *testing.T) {
	for s, want := range map[Session]string{
		{0x4f00000000000000, 0x1c}: "4f1c", {0xff, 0}: "000", {^Incarnation(0), 255}: "ffff",
	} {
		if got := s.Short(); got != want {
			t.Errorf("%v is %s, want %s", s, got, want)
		}
	}
}

func TestDurationsAreInMicroseconds(t *testing.T) {
	if Day != 86_400_000_000 || Time(5).Add(Second).Sub(5) != Second || (1999*Microsecond).Milliseconds() != 1 {
		t.Fatal("microseconds they are")
	}
}

func TestNextAndPreviousEventsCanBeInAdjacentLogEntries(t *testing.T) {
	for _, pair := range [][2]Event{{{}, {0, 1}}, {{7, 3}, {7, 4}}, {{7, math.MaxUint32}, {8, 0}}} {
		first, second := pair[0], pair[1]
		if first.Next() != second || second.Previous() != first {
			t.Errorf("%v and %v are not neighbours", first, second)
		}
	}
}

func TestEventMinAndMaxOrderByLogIndexFirst(t *testing.T) {
	early, late := Event{7, 9}, Event{8, 0}
	if early.Min(late) != early || late.Min(early) != early || early.Max(late) != late || late.Max(early) != late {
		t.Errorf("%v is not before %v", early, late)
	}
}
