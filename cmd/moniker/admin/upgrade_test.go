package admin

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"moniker/cluster"
	"moniker/cmd/moniker/cli"
	"moniker/fsm"
	"moniker/fsm/setting"
	"moniker/sshfront"
)

// nextLevel is the feature level of a later release.
const nextLevel = fsm.Newest + 1

// withLevels replaces the words BEFORE, NEWEST and NEXT with fsm.Newest and the levels around it.
var withLevels = strings.NewReplacer("BEFORE", fmt.Sprint(fsm.Newest-1), "NEWEST", fmt.Sprint(fsm.Newest), "NEXT", fmt.Sprint(nextLevel)).Replace

// newClusterMidUpgrade returns a fake cluster in which n1 and n2 support nextLevel. The caller supplies the status of
// n3.
func newClusterMidUpgrade(t *testing.T, third cluster.NodeStatus) *fakeCluster {
	f := newEmptyCluster(t)
	third.Name, third.ID = "n3", node3
	f.status = cluster.Status{Quorum: true, Level: fsm.Newest, Nodes: []cluster.NodeStatus{
		{Name: "n1", ID: node1, Voter: true, Reachable: true, Knows: nextLevel, Release: "v1.4.0"},
		{Name: "n2", ID: node2, Voter: true, Reachable: true, Knows: nextLevel, Release: "v1.4.0"}, third,
	}}
	return f
}

func TestUpgradeSelectsFeatureLevelSupportedByAllNodes(t *testing.T) {
	f := newClusterMidUpgrade(t, cluster.NodeStatus{Reachable: true, Knows: nextLevel, Release: "v1.5.0"})
	expectExactOutput(t, f.run(terminal, "upgrade"), cli.Done, withLevels("The cluster is at feature level NEXT now. It was at feature level NEWEST.\n"), "")
	expectExactOutput(t, f.run(terminal, "upgrade --json"), cli.Done, withLevels(`{"was_feature_level":NEWEST,"feature_level":NEXT}`)+"\n", "")
	if len(f.raiseLevelCalls) != 2 || f.raiseLevelCalls[0] != nextLevel {
		t.Errorf("it was raised to %v", f.raiseLevelCalls)
	}
	f.status.Level, f.raiseLevelCalls = nextLevel, nil
	expectExactOutput(t, f.run(terminal, "upgrade"), cli.Done, withLevels("There is nothing to do: the cluster is at feature level NEXT, the newest that its nodes know.\n"), "")
	expectExactOutput(t, f.run(terminal, "upgrade -o json"), cli.Done, withLevels(`{"was_feature_level":NEXT,"feature_level":NEXT}`)+"\n", "")
	if len(f.raiseLevelCalls) > 0 {
		t.Errorf("it was raised to %v", f.raiseLevelCalls)
	}
}

func TestUpgradeNamesDefaultsThatHaveChanged(t *testing.T) {
	const (
		forget = "The default of forget is now off (0). To keep the old value: moniker admin setting set forget 1\n"
		bytes  = "The default of retention.bytes is now 0, which is no limit. To keep the old value: moniker admin setting set retention.bytes 4000000000\n"
	)
	for _, c := range []struct {
		set  map[setting.Name]int64
		want string
	}{
		{nil, forget + bytes},
		{map[setting.Name]int64{setting.Allowlist: 0, setting.Forget: 1}, bytes},
		{map[setting.Name]int64{setting.Allowlist: 1, setting.RetentionBytes: 0}, forget},
		{map[setting.Name]int64{setting.Forget: 0, setting.RetentionBytes: 4e9}, ""},
	} {
		synctest.Test(t, func(t *testing.T) {
			f := newDefaultCluster(t, 6)
			for name, value := range c.set {
				f.mustApply(inc1, fsm.SetSetting{Name: name, Value: value})
			}
			commands := New(convertingNode{f, time.Now().Add(time.Second)}, f, f.config())
			var out, errs strings.Builder
			exit := dispatchRequest(t.Context(), commands, sshfront.AdminRequest{Args: []string{"upgrade", "--json"}, Stdout: &out, Stderr: &errs})
			if want := withLevels(`{"was_feature_level":6,"feature_level":NEWEST}`) + "\n"; exit != 0 || out.String() != want || errs.String() != c.want {
				t.Errorf("with %v the exit status is %d, and the output\n%s%s", c.set, exit, &out, &errs)
			}
			if again := f.run(noTerminal, "upgrade"); again.err != "" {
				t.Errorf("a command that changes nothing prints %s", again.err)
			}
		})
	}
}

func TestUpgradeErrorListsBlockingNodes(t *testing.T) {
	refused := withLevels("moniker: not all nodes know feature level NEXT, and nothing was changed.\n  ")
	for _, c := range []struct {
		node cluster.NodeStatus
		do   string
	}{
		{cluster.NodeStatus{Reachable: true, Knows: fsm.Newest, Release: "v1.3.9"}, "n3 runs v1.3.9: install v1.4.0 there and start it."},
		{cluster.NodeStatus{Reachable: true, Knows: fsm.Newest, Release: "v1.4.0"}, "n3 is still starting: try again in a moment."},
		{cluster.NodeStatus{Knows: fsm.Newest}, "n3 is unreachable and ran an older release: install v1.4.0 there and start it. Only if it is lost for good, remove it: moniker admin node remove n3"},
		{cluster.NodeStatus{}, "n3 has never run: start it. Only if it is lost for good, remove it: moniker admin node remove n3"},
		{cluster.NodeStatus{Reachable: true, Leaving: true, Knows: fsm.Newest}, "n3 is leaving: wait until it has left."},
	} {
		f := newClusterMidUpgrade(t, c.node)
		expectExactOutput(t, f.run(terminal, "upgrade"), cli.Failed, "", refused+c.do+"\n")
		if len(f.raiseLevelCalls) > 0 {
			t.Errorf("it was raised to %v", f.raiseLevelCalls)
		}
	}
}

func TestUpgradeErrorsMapToExitStatuses(t *testing.T) {
	f := newClusterMidUpgrade(t, cluster.NodeStatus{Reachable: true, Knows: nextLevel})
	f.raiseErr = errors.Join(cluster.ErrUnknown, cluster.ErrNoLeader)
	expectExactOutput(t, f.run(terminal, "upgrade"), cli.Unknown, "",
		withLevels("moniker: no answer within 5 s: the cluster may or may not be at feature level NEXT now.\n  To see the feature level: moniker admin status. You can repeat the command.\n"))
	f.raiseErr = cluster.ErrNoLeader
	if got := f.run(terminal, "upgrade"); got.exit != 3 {
		t.Errorf("without a leader: %+v", got)
	}
	f.raiseErr = cluster.ErrHeldBack
	if got := f.run(terminal, "upgrade"); got.exit != 1 {
		t.Errorf("held back meanwhile: %+v", got)
	}
}

func TestStatusReportsNodesBlockingUpgrade(t *testing.T) {
	f := newClusterMidUpgrade(t, cluster.NodeStatus{Reachable: true, Knows: fsm.Newest})
	for want, s := range map[string]cluster.Status{
		withLevels("feature level NEWEST; level NEXT needs a newer release on n3\n"):                      f.status,
		withLevels("feature level NEWEST; all nodes know level NEXT: moniker admin upgrade\n"):            {Quorum: true, Level: fsm.Newest, Nodes: f.status.Nodes[:2]},
		withLevels("feature level BEFORE; it may be higher, because this node cannot reach a majority\n"): {Level: fsm.Newest - 1},
		newestLevelLine:                    {Level: fsm.Newest},
		withLevels("feature level NEXT\n"): {Quorum: true, Level: nextLevel, Nodes: f.status.Nodes[:2]},
	} {
		if got := featureLevelLine(s, true); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	if j := statusToJSON(f.status, false, ""); j.Level != fsm.Newest || j.SupportedLevel != fsm.Newest || len(j.UpgradeBlockers) != 1 || j.UpgradeBlockers[0] != "n3" {
		t.Errorf("as JSON it is %+v", j)
	}
}
