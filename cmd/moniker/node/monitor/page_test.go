package monitor

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"moniker/cluster"
	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/setting"
	"moniker/sshfront/chat/calls/pushstate"
	"moniker/test/support/memlog"
)

// fakeNode is a node with a real state machine and no cluster.
type fakeNode struct {
	log      *memlog.Log
	messages int64
	health   cluster.Health
	ready    chan struct{}
}

func (n *fakeNode) View(f func(*fsm.State)) { f(n.log.State) }
func (n *fakeNode) Counts() cluster.Counts  { return cluster.Counts{Messages: n.messages} }
func (n *fakeNode) Awaits() string          { return "" }
func (n *fakeNode) Copies() bool            { return false }
func (n *fakeNode) Health() cluster.Health  { return n.health }
func (n *fakeNode) Ready() <-chan struct{}  { return n.ready }
func (n *fakeNode) Status(context.Context) cluster.Status {
	return cluster.Status{Self: "n1", Leader: "n1", Quorum: true, Nodes: []cluster.NodeStatus{
		{Name: "n1", Leader: true, Voter: true, Reachable: true, Applied: 18231, Sessions: 2, Release: "v1.4.0", SSH: "192.0.2.7:22", Peer: "192.0.2.7:7201"},
		{Name: "n2", Voter: true, Unheard: time.Minute},
	}}
}

const testIncarnation = id.Incarnation(7)

func newFakeNode(t *testing.T) *fakeNode {
	n := &fakeNode{log: memlog.New(time.UnixMicro(0)), ready: make(chan struct{})}
	n.apply(t, 0, fsm.Bootstrap{Cluster: "c1", Node: "SHA256:n1", Name: "n1", Peer: "192.0.2.7:7201", SSH: "192.0.2.7:22", Level: fsm.Newest})
	n.apply(t, 0, fsm.Register{Node: "SHA256:n1", Incarnation: testIncarnation, Peer: "192.0.2.7:7201", SSH: "192.0.2.7:22", Version: fsm.Newest})
	return n
}

// apply commits a command on behalf of a node incarnation, and fails the test if the command is rejected. Pass
// incarnation 0 for a command that needs no sequence number.
func (n *fakeNode) apply(t *testing.T, from id.Incarnation, c fsm.Command) {
	t.Helper()
	if out := n.log.Commit(from, c); out.Answers[0].Code != fsm.OK {
		t.Fatalf("Commit(%T) = %+v, want OK", c, out)
	}
}

func TestStatusPageShowsNicksOnlyIfEnabled(t *testing.T) {
	n := newFakeNode(t)
	n.apply(t, testIncarnation, fsm.SetSetting{Name: setting.Allowlist, Value: 0})
	getView := statusPageViewFunc(n, func() time.Duration { return 0 })
	join := func(number uint64, name string) {
		n.apply(t, testIncarnation, fsm.Attach{
			Session: id.Session{Incarnation: testIncarnation, Number: number}, Identity: id.Identity("SHA256:key-of-" + name),
			Nick: lease.Nick{Display: name, Key: name, Skeletons: [2]string{name, name}},
		})
	}
	join(1, "alice")
	v := getView()
	if !v.NamesHidden || len(v.Names) != 0 {
		t.Errorf("names without the setting: %+v", v)
	}
	n.apply(t, testIncarnation, fsm.SetSetting{Name: setting.PageNames, Value: 1})
	v = getView()
	if want := (pageNickRow{Name: "alice", State: "held", Nodes: "n1", Left: "no (in use)"}); len(v.Names) != 1 || v.Names[0] != want || v.More {
		t.Errorf("names are %+v, want %+v", v.Names, want)
	}
	if all := fmt.Sprintf("%+v", v); strings.Contains(all, "192.0.2.7") || strings.Contains(all, "SHA256") {
		t.Errorf("the page has an address or a key: %s", all)
	}
	n.apply(t, testIncarnation, fsm.Detach{Session: id.Session{Incarnation: testIncarnation, Number: 1}})
	if want := (pageNickRow{Name: "alice", State: "in grace", Left: "in 10m0s"}); !slices.Equal(getView().Names, []pageNickRow{want}) {
		t.Errorf("after the session, names are %+v, want %+v", getView().Names, want)
	}
	for i := range uint64(maxNicksShown) {
		join(3+i, fmt.Sprintf("user%03d", i))
	}
	v = getView()
	if len(v.Names) != maxNicksShown || !v.More {
		t.Errorf("%d names, more: %v", len(v.Names), v.More)
	}
}

func TestStatusPageMarksLaggingNode(t *testing.T) {
	v := statusView(cluster.Status{Nodes: []cluster.NodeStatus{{Name: "n1", Voter: true, Reachable: true, Lag: time.Minute}}})
	if v.Up != 1 || v.Nodes[0].State != "behind" || v.Nodes[0].Up {
		t.Errorf("statusView = %+v, want n1 shown as behind, but counted as up", v)
	}
}

func TestStatusPageDoesNotCountVoterThatWaitsForLeader(t *testing.T) {
	v := statusView(cluster.Status{Nodes: []cluster.NodeStatus{{Name: "n1", Voter: true, Reachable: true, NotServing: "waiting"}}})
	if v.Up != 0 || v.Nodes[0].Up {
		t.Errorf("want no serving voter, and its row marked as not serving: %+v", v)
	}
}

func TestStatusPageShowsNodes(t *testing.T) {
	v := statusPageViewFunc(newFakeNode(t), func() time.Duration { return 0 })()
	want := []pageNodeRow{
		{Name: "n1", State: "leader", Up: true, Voter: true, Sessions: "2", Applied: "18,231", Release: "v1.4.0"},
		{Name: "n2", State: "unreachable", Voter: true, Sessions: "-", Applied: "-"},
	}
	if len(v.Nodes) != 2 || v.Nodes[0] != want[0] || v.Nodes[1] != want[1] || v.Up != 1 || v.Voters != 2 || v.Sessions != "2" {
		t.Errorf("the view is %+v, want the nodes %+v, 1 of 2 voters up and 2 sessions", v, want)
	}
}

func TestStatusPageAndMetricsShowVoterThatCannotPush(t *testing.T) {
	for _, c := range []struct {
		state        pushstate.State
		cell, metric string
	}{
		{pushstate.Unknown, "<td>-</td>", ""},
		{pushstate.Off, "<td>off</td>", ""},
		{pushstate.Working, "<td>working</td>", ""},
		{pushstate.Limited, `<td class="bad">limited</td>`, "moniker_push_limited"},
		{pushstate.Failing, `<td class="bad">failing</td>`, "moniker_push_failing"},
	} {
		report := cluster.PushReport{State: string(c.state), Cause: "ntfy.example.org", ClosedTopic: "answers-0123"}
		_, page := getPage(t, func() pageView {
			return statusView(cluster.Status{Nodes: []cluster.NodeStatus{
				{Voter: true, Push: report, Release: "voter"}, {Push: report, Release: "non-voter"},
			}})
		})
		if !strings.Contains(page, c.cell+"<td>voter<") || !strings.Contains(page, "<td>-</td><td>non-voter<") {
			t.Errorf("%q: want %s for the voter only:\n%s", c.state, c.cell, page)
		}
		if strings.Contains(page, report.Cause) || strings.Contains(page, report.ClosedTopic) {
			t.Errorf("%q: the page shows the cause or the topic for taps:\n%s", c.state, page)
		}
		for _, m := range PushStateMetrics(c.state) {
			if (m.Value == 1) != (m.Name == c.metric) {
				t.Errorf("%q: %s is %d", c.state, m.Name, m.Value)
			}
		}
	}
}

func TestRateMeterUsesSlidingWindow(t *testing.T) {
	var r rateMeter
	for _, sample := range []struct {
		at    time.Duration
		count int64
		want  string
	}{
		{0, 100, "..."}, {2 * time.Second, 105, "2.5"}, {10 * time.Second, 110, "1.0"},
		{12 * time.Second, 110, "0.5"}, // the first sample has left the window
		{time.Hour, 9000, "..."}, {time.Hour + 4*time.Second, 9010, "2.5"},
	} {
		if got := r.addSample(sample.at, sample.count); got != sample.want {
			t.Errorf("after %s: %s, want %s", sample.at, got, sample.want)
		}
	}
}

func TestStatusPageAndMetricsDistinguishKindsOfArchiveGap(t *testing.T) {
	some := archival.Ranges{{Through: 9}}
	gap := archival.Coverage{Gaps: some}
	for want, a := range map[string]cluster.ArchiveReport{
		"backfilling: gaps": {Coverage: gap},
		"has a gap that cannot be filled yet: gaps waiting":       {Coverage: gap, Waits: "for n3"},
		"has a gap that no node can fill: gaps unfillable_ranges": {Coverage: gap, Unfillable: some},
		"lacks damaged messages: holes":                           {Coverage: archival.Coverage{Holes: some}},
		"0, after a loss: lost_ranges":                            {Coverage: archival.Coverage{Lost: some}},
	} {
		a.Kept = true
		got := formatArchiveStatus(&a) + ":"
		for _, m := range archiveMetrics(a) {
			if m.Value > 0 {
				got += " " + strings.TrimPrefix(m.Name, "moniker_archive_")
			}
		}
		if got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
