package cluster

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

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
		{"all disks are very slow", []other{{1 * ms, 4000 * ms, false}, {1 * ms, 4000 * ms, false}}, longestElection},
		{"two of five are far away", []other{{300 * ms, 0, false}, {1 * ms, 0, false}, {300 * ms, 0, false}, {1 * ms, 0, false}}, 0},
	} {
		p, nodes, reports := newPace(), []id.Node{"me"}, []*report{{}}
		for i, o := range c.others {
			node, r := id.Node(rune('a'+i)), &report{write: uint64(o.write.Microseconds())}
			p.answered(node, *r, o.roundTrip, time.Time{})
			if o.silent {
				r = nil
			}
			nodes, reports = append(nodes, node), append(reports, r)
		}
		p.asked(nodes, reports)
		p.decide("me", nodes)
		if got := time.Duration(p.election.Load()); got != c.want {
			t.Errorf("%s: an election may take %v, want %v", c.what, got, c.want)
		}
	}
}

func TestOnlyNodesThatReportTheirDisksCountAsFaster(t *testing.T) {
	for process, want := range []bool{false, true} { // release 0.1.0 reports neither its process nor its disk
		p := newPace()
		p.wrote(time.Second)
		p.answered("a", report{process: 1}, time.Millisecond, time.Time{})
		p.answered("b", report{process: uint64(process)}, 2*time.Millisecond, time.Time{})
		if to, ok := p.fasterMajority("me", []id.Node{"me", "a", "b"}); ok != want || ok && to != "a" {
			t.Errorf("process %d: the successor is %q", process, to)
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
	if r.add(time.Minute); r.typical() != time.Minute {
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

// Raft counts a follower as contacted when a heartbeat returns without an error.
func TestLateHeartbeatsCountOnlyInSlowClusters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPace()
		h := &heartbeats{pace: p, to: map[raft.ServerID]*heartbeat{}}
		var request raft.AppendEntriesRequest
		answer := time.Second
		send := func() time.Duration {
			began := time.Now()
			if err := h.send("a", &request, &raft.AppendEntriesResponse{}, func(*raft.AppendEntriesResponse) error {
				time.Sleep(answer) // virtual time
				return nil
			}); err != nil {
				t.Error(err)
			}
			return time.Since(began)
		}
		if took := send(); took != answer {
			t.Errorf("a fast cluster counts a follower as contacted after %v", took)
		}
		p.election.Store(int64(4 * time.Second))
		for range 5 {
			if took := send(); took != heartbeatPause {
				t.Errorf("a slow cluster counts a follower as contacted after %v", took)
			}
		}
		time.Sleep(answer)
		send() // takes the answer
		answer = time.Minute
		for began := time.Now(); time.Since(began) < 1900*time.Millisecond; {
			send()
		}
		if took := send(); took < 50*time.Second {
			t.Errorf("a follower that has been silent for 2 s counts as contacted after %v", took)
		}
	})
}

func TestTroublesAreLoggedRarely(t *testing.T) {
	var x trouble
	now := time.Minute
	for _, step := range []struct {
		after         time.Duration
		changed, want bool
	}{
		{0, false, true}, {time.Minute, false, false}, {time.Minute, true, false}, {time.Hour, false, false},
		{0, true, true}, {23 * time.Hour, false, false}, {time.Hour, false, true},
	} {
		now += step.after
		if got := x.begins(now, step.changed); got != step.want {
			t.Errorf("at %v, changed %v: logged %v", now, step.changed, got)
		}
	}
	if !x.ends() || x.ends() {
		t.Error("the end is not logged once")
	}
	if x.begins(now+time.Minute, false) || x.ends() || !x.begins(now+time.Hour, false) {
		t.Error("a trouble that comes and goes is logged each time")
	}
}
