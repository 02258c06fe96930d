package admin

import (
	"errors"
	"fmt"
	"testing"

	"moniker/cluster"
	"moniker/fsm"
)

// newClusterMidUpgrade returns a fake cluster at feature level 1 in which n1 and n2 support level 2. The caller
// supplies the status of n3.
func newClusterMidUpgrade(t *testing.T, third cluster.NodeStatus) *fakeCluster {
	f := newEmptyCluster(t)
	third.Name, third.ID = "n3", node3
	f.status = cluster.Status{Quorum: true, Level: 1, Nodes: []cluster.NodeStatus{
		{Name: "n1", ID: node1, Voter: true, Reachable: true, Knows: 2, Release: "v1.4.0"},
		{Name: "n2", ID: node2, Voter: true, Reachable: true, Knows: 2, Release: "v1.4.0"}, third,
	}}
	return f
}

func TestUpgradeSelectsFeatureLevelSupportedByAllNodes(t *testing.T) {
	f := newClusterMidUpgrade(t, cluster.NodeStatus{Reachable: true, Knows: 2, Release: "v1.5.0"})
	expectExactOutput(t, f.run(80, "upgrade"), 0, "The cluster is at feature level 2 now. It was at feature level 1.\n", "")
	expectExactOutput(t, f.run(80, "upgrade --json"), 0, `{"was_feature_level":1,"feature_level":2}`+"\n", "")
	if len(f.raiseLevelCalls) != 2 || f.raiseLevelCalls[0] != 2 {
		t.Errorf("it was raised to %v", f.raiseLevelCalls)
	}
	f.status.Level, f.raiseLevelCalls = 2, nil
	expectExactOutput(t, f.run(80, "upgrade"), 0, "There is nothing to do: the cluster is at feature level 2, the newest that its nodes know.\n", "")
	expectExactOutput(t, f.run(80, "upgrade -o json"), 0, `{"was_feature_level":2,"feature_level":2}`+"\n", "")
	if len(f.raiseLevelCalls) > 0 {
		t.Errorf("it was raised to %v", f.raiseLevelCalls)
	}
}

func TestUpgradeErrorListsBlockingNodes(t *testing.T) {
	const refused = "moniker: not all nodes know feature level 2, and nothing was changed.\n  "
	for _, c := range []struct {
		node cluster.NodeStatus
		do   string
	}{
		{cluster.NodeStatus{Reachable: true, Knows: 1}, "n3 runs an older release: install v1.4.0 there and start it."},
		{cluster.NodeStatus{Reachable: true, Knows: 1, Release: "v1.3.9"}, "n3 runs v1.3.9: install v1.4.0 there and start it."},
		{cluster.NodeStatus{Reachable: true, Knows: 1, Release: "v1.4.0"}, "n3 is still starting: try again in a moment."},
		{cluster.NodeStatus{Knows: 1}, "n3 is unreachable and ran an older release: install v1.4.0 there and start it, or remove it: moniker admin node remove n3"},
		{cluster.NodeStatus{}, "n3 has never run: start it, or remove it: moniker admin node remove n3"},
		{cluster.NodeStatus{Reachable: true, Leaving: true, Knows: 1}, "n3 is leaving: wait until it has left."},
	} {
		f := newClusterMidUpgrade(t, c.node)
		expectExactOutput(t, f.run(80, "upgrade"), 1, "", refused+c.do+"\n")
		if len(f.raiseLevelCalls) > 0 {
			t.Errorf("it was raised to %v", f.raiseLevelCalls)
		}
	}
}

func TestUpgradeErrorsMapToExitStatuses(t *testing.T) {
	f := newClusterMidUpgrade(t, cluster.NodeStatus{Reachable: true, Knows: 2})
	f.raiseErr = errors.Join(cluster.ErrUnknown, cluster.ErrNoLeader)
	expectExactOutput(t, f.run(80, "upgrade"), 4, "",
		"moniker: no answer within 5 s: the cluster may or may not be at feature level 2 now.\n  To see the feature level: moniker admin status. You can repeat the command.\n")
	f.raiseErr = cluster.ErrNoLeader
	if got := f.run(80, "upgrade"); got.exit != 3 {
		t.Errorf("without a leader: %+v", got)
	}
	f.raiseErr = cluster.ErrHeldBack
	if got := f.run(80, "upgrade"); got.exit != 1 {
		t.Errorf("held back meanwhile: %+v", got)
	}
}

func TestStatusReportsNodesBlockingUpgrade(t *testing.T) {
	f := newClusterMidUpgrade(t, cluster.NodeStatus{Reachable: true, Knows: 1})
	for want, s := range map[string]cluster.Status{
		"feature level 1; level 2 needs a newer release on n3\n":                         f.status,
		"feature level 1; all nodes know level 2: moniker admin upgrade\n":               {Quorum: true, Level: 1, Nodes: f.status.Nodes[:2]},
		"feature level 1; it may be higher, because this node cannot reach a majority\n": {Level: 1},
		fmt.Sprintln("feature level", fsm.Newest):                                        {Level: fsm.Newest},
		"feature level 2\n": {Quorum: true, Level: 2, Nodes: f.status.Nodes[:2]},
	} {
		if got := featureLevelLine(s); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	if j := statusToJSON(f.status); j.Level != 1 || j.SupportedLevel != 1 || len(j.UpgradeBlockers) != 1 || j.UpgradeBlockers[0] != "n3" {
		t.Errorf("as JSON it is %+v", j)
	}
}
