package timing

import (
	"testing"
	"time"

	"moniker/fsm/id"
)

func TestTimeoutsSuitTheFastestMajority(t *testing.T) {
	const ms = time.Millisecond
	type other struct {
		roundTrip, write time.Duration
		silent           bool
	}
	for _, c := range []struct {
		what   string
		others []other
		want   time.Duration
	}{
		{"alone", nil, 0},
		{"a LAN", []other{{1 * ms, 5 * ms, false}, {1 * ms, 10 * ms, false}}, 0},
		{"one of three has a slow disk", []other{{1 * ms, 5 * ms, false}, {1 * ms, 1000 * ms, false}}, 0},
		{"one of three has a slow disk, another is down", []other{{1 * ms, 5 * ms, true}, {1 * ms, 999 * ms, false}}, 8000 * ms},
		{"all are far apart", []other{{300 * ms, 5 * ms, false}, {200 * ms, 5 * ms, false}}, 8 * 205 * ms},
		{"all disks are very slow", []other{{1 * ms, 4000 * ms, false}, {1 * ms, 4000 * ms, false}}, maxElection},
		{"two of five are far away", []other{{300 * ms, 0, false}, {1 * ms, 0, false}, {300 * ms, 0, false}, {1 * ms, 0, false}}, 0},
	} {
		p, nodes, answered := New(), []id.Node{"me"}, map[id.Node]bool{}
		for i, o := range c.others {
			node := id.Node(rune('a' + i))
			p.Answered(node, Answer{RoundTrip: o.roundTrip, Write: o.write})
			nodes, answered[node] = append(nodes, node), !o.silent
		}
		p.Asked(answered)
		p.Decide("me", nodes)
		if got := time.Duration(p.election.Load()); got != c.want {
			t.Errorf("%s: an election may take %v, want %v", c.what, got, c.want)
		}
	}
}

func TestOnlyNodesThatReportTheirDisksCountAsFaster(t *testing.T) {
	for _, reports := range []bool{false, true} {
		p := New()
		p.Wrote(time.Second)
		p.Answered("a", Answer{RoundTrip: time.Millisecond, ReportsWrite: true})
		p.Answered("b", Answer{RoundTrip: 2 * time.Millisecond, ReportsWrite: reports})
		if to, ok := p.FasterMajority("me", []id.Node{"me", "a", "b"}); ok != reports || ok && to != "a" {
			t.Errorf("b reports its disk: %v; the successor is %q", reports, to)
		}
	}
}

func TestFewOutliersDoNotCount(t *testing.T) {
	var r recent
	if r.typical() != 0 {
		t.Error("something is typical of nothing")
	}
	for range 20 {
		r.add(time.Millisecond)
	}
	for range 4 {
		r.add(time.Minute)
	}
	if got := r.typical(); got != time.Millisecond {
		t.Errorf("after 4 outliers: %v", got)
	}
	if r.least() != time.Millisecond {
		t.Errorf("the least is %v", r.least())
	}
	r.add(time.Minute)
	if r.typical() != time.Minute {
		t.Error("most were long")
	}
}

// A clock is compared with the others, so that one wrong clock among three is the only one that
// looks wrong.
func TestOnlyWrongClocksLookWrong(t *testing.T) {
	for _, c := range []struct{ ahead, want map[id.Node]time.Duration }{
		{map[id.Node]time.Duration{"me": 0}, map[id.Node]time.Duration{}},
		{map[id.Node]time.Duration{"me": 0, "a": 9}, map[id.Node]time.Duration{"me": -9, "a": 9}},
		{map[id.Node]time.Duration{"me": 0, "a": 0, "b": -9}, map[id.Node]time.Duration{"me": 0, "a": 0, "b": -9}},
		{map[id.Node]time.Duration{"me": 0, "a": 9, "b": 9}, map[id.Node]time.Duration{"me": -9, "a": 0, "b": 0}},
		{map[id.Node]time.Duration{"me": 0, "a": 0, "b": 9, "c": 0}, map[id.Node]time.Duration{"me": 0, "a": 0, "b": 9, "c": 0}},
	} {
		got := clockErrors(c.ahead)
		for node, want := range c.want {
			if got[node] != want {
				t.Errorf("%v: %s is %v ahead, want %v", c.ahead, node, got[node], want)
			}
		}
		if len(got) != len(c.want) {
			t.Errorf("%v: got %v", c.ahead, got)
		}
	}
}
