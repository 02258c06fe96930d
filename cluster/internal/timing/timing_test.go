package timing

import (
	"testing"
	"time"

	"moniker/fsm/id"
)

func TestTimeoutsAreDerivedFromFastestMajority(t *testing.T) {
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
			p.RecordSample(node, Sample{RoundTrip: o.roundTrip, WriteLatency: o.write})
			nodes, answered[node] = append(nodes, node), !o.silent
		}
		p.RecordRespondingNodes(answered)
		p.UpdateTimeouts("me", nodes)
		if got := p.slowElection(); got != c.want {
			t.Errorf("%s: an election may take %v, want %v", c.what, got, c.want)
		}
	}
}

func TestCandidateWaitsForSixWrites(t *testing.T) {
	for write, want := range map[time.Duration]time.Duration{time.Millisecond: FastTimeout, time.Second: 6 * time.Second, 4 * time.Second: maxElection} {
		p := New()
		p.RecordWrite(write)
		p.UpdateTimeouts("me", []id.Node{"me"})
		if got := p.VotingTimeout(); got != want {
			t.Errorf("with writes of %v, a candidate waits %v, want %v", write, got, want)
		}
	}
}

func TestNodeWithUnknownDiskLatencyIsNotChosenAsFasterLeader(t *testing.T) {
	for _, measured := range []bool{false, true} {
		p := New()
		p.RecordWrite(time.Second)
		p.RecordSample("a", Sample{RoundTrip: time.Millisecond})
		if measured {
			p.RecordSample("b", Sample{RoundTrip: 2 * time.Millisecond})
		}
		if to, ok := p.FindFasterLeader("me", []id.Node{"me", "a", "b"}); ok != measured || ok && to != "a" {
			t.Errorf("b was measured: %v; the successor is %q", measured, to)
		}
	}
}

func TestSampleMedianIgnoresOutliers(t *testing.T) {
	var r sampleWindow
	if r.median() != 0 {
		t.Error("something is typical of nothing")
	}
	for range 20 {
		r.add(time.Millisecond)
	}
	for range 4 {
		r.add(time.Minute)
	}
	if got := r.median(); got != time.Millisecond {
		t.Errorf("after 4 outliers: %v", got)
	}
	if r.minimum() != time.Millisecond {
		t.Errorf("the least is %v", r.minimum())
	}
	r.add(time.Minute)
	if r.median() != time.Minute {
		t.Error("most were long")
	}
}

// Each clock is compared with the median of the others. If one of three clocks is wrong, only that clock gets an
// offset.
func TestClockOffsetIsAttributedOnlyToSkewedNode(t *testing.T) {
	for _, c := range []struct{ ahead, want map[id.Node]time.Duration }{
		{map[id.Node]time.Duration{"me": 0}, map[id.Node]time.Duration{}},
		{map[id.Node]time.Duration{"me": 0, "a": 9}, map[id.Node]time.Duration{"me": -9, "a": 9}},
		{map[id.Node]time.Duration{"me": 0, "a": 0, "b": -9}, map[id.Node]time.Duration{"me": 0, "a": 0, "b": -9}},
		{map[id.Node]time.Duration{"me": 0, "a": 9, "b": 9}, map[id.Node]time.Duration{"me": -9, "a": 0, "b": 0}},
		{map[id.Node]time.Duration{"me": 0, "a": 0, "b": 9, "c": 0}, map[id.Node]time.Duration{"me": 0, "a": 0, "b": 9, "c": 0}},
	} {
		got := offsetsFromMedian(c.ahead)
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
