package push

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// Each stand-in can wait for its own timeout. That takes longest if the leader fails at once and the followers hang.
func TestCallerIsWarnedSoonAfterFirstFailedPush(t *testing.T) {
	const ifNodesFailAlike = 20 * time.Second
	for _, c := range []struct {
		leader, followers behaviour
		within            time.Duration
	}{
		{hangs, hangs, ifNodesFailAlike},
		{forbids, forbids, ifNodesFailAlike},
		{refuses, hangs, warningTime},
	} {
		t.Run(string(c.leader+", "+c.followers), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				if took := timeUntilWarning(t, c.leader, c.followers); took > c.within {
					t.Errorf("the warning came %v after the first failed push, want at most %v", took, c.within)
				}
			})
		})
	}
}

// timeUntilWarning makes ntfy fail just before a call, and returns the time from the first failed push to the warning.
func timeUntilWarning(t *testing.T, leader, followers behaviour) time.Duration {
	r := &run{T: t, dice: newDice(1, 0)}
	defer r.printTraceOnFailure()
	nodes := startNodes(r)
	defer nodes.close()
	team := newTeam(r, nodes, []string{"#ops"}, "alice", "bob", "carol")
	defer team.logOut()
	nodes.wait(settled)
	nodes.setNtfy(leader, nodes.awaitLeader())
	nodes.setNtfy(followers, nodes.cluster.Others(nodes.awaitLeader())...)
	nodes.wait(poll)
	team.callAtTerminal()
	nodes.wait(time.Minute)

	o := team.finish()
	failed := slices.IndexFunc(o.requests, func(r request) bool { return r.outcome != accepts })
	warned := slices.IndexFunc(o.terminals, func(t *terminal) bool { return len(t.warnings) > 0 })
	if failed < 0 || warned < 0 {
		t.Fatal("no push has failed, or no caller was warned")
	}
	return o.terminals[warned].warnings[0].at.Sub(o.requests[failed].ended)
}
