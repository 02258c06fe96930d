package demo

import (
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// newStubController returns a controller whose nodes have no real processes.
func newStubController(nodes int) *controller {
	d := &demo{plan: newTestPlan(nodes, 1000, 6000)}
	for _, n := range d.plan.Nodes {
		p := newRemovedNodePlaceholder(n.Name)
		p.nodeFlags = nodeFlags{}
		d.nodes = append(d.nodes, p)
	}
	return newController(d, nil, false)
}

// newTestPlan returns a plan whose nodes have consecutive ports.
func newTestPlan(nodes, ssh, peer int) plan {
	var p plan
	for i := range nodes {
		p.Nodes = append(p.Nodes, nodeSpec{Name: "n" + string(rune('1'+i)), SSH: ssh + i, Peer: peer + i})
	}
	return p
}

func TestChaosStepCutsAndHealsLinks(t *testing.T) {
	c := newStubController(3)
	done := make(chan struct{})
	go func() {
		defer close(done)
		c.applyChaosStep(t.Context(), chaosStep{node: 1, kind: faultPartition})
		if p := c.currentView(); !p.isIsolated(1) {
			t.Errorf("n2 is not cut off: %v", p.cuts)
		}
		c.applyChaosStep(t.Context(), chaosStep{node: 1, kind: faultPartition, undo: true})
		if p := c.currentView(); len(p.cuts) > 0 {
			t.Errorf("these links are still cut: %v", p.cuts)
		}
	}()
	select {
	case <-done:
	case <-time.After(time.Minute):
		t.Fatal("chaos hangs when it cuts a node off or undoes that")
	}
}

// The test simulates Ctrl-C whenever the chaos command prints something, including while it undoes the last fault.
func TestCtrlCStopsChaosButNotDemo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newStubController(3)
		for _, p := range c.nodes {
			p.done = make(chan struct{}) // make the process appear to be running
		}
		c.Dir = t.TempDir()
		c.lastPoll.status = clusterStatus{Leader: "n1", Quorum: true}
		for _, n := range c.plan.Nodes {
			c.lastPoll.status.Nodes = append(c.lastPoll.status.Nodes, nodeStatus{Name: n.Name, Voter: true, Reachable: true})
		}
		const cutsFirst = 2 // a seed whose first fault is a partition
		var output strings.Builder
		c.Stdout = writerFunc(func(p []byte) (int, error) {
			during := !strings.HasPrefix(string(p), "chaos is over")
			if ended := c.stopChaos(); ended != during {
				t.Errorf("at %q, Ctrl-C ends chaos: %t", p, ended)
			}
			return output.Write(p)
		})
		c.runChaos(t.Context(), time.Hour, cutsFirst)
		if !regexp.MustCompile(`n3 cut off\n.* n3 reconnected\nchaos is over\.`).MatchString(output.String()) {
			t.Errorf("chaos printed\n%s", output.String())
		}
	})
}

func TestChaosSaysThatAllNodesAreConnectedOnlyIfTheyAre(t *testing.T) {
	for _, c := range []struct {
		n2     nodeState
		healed bool
		want   string
	}{
		{up, true, "chaos is over, and all nodes are connected.\nThe longest time without a majority was 0.6 s.\n"},
		{down, true, "chaos is over. Not running: n2.\n"},
		{unreachable, false, "chaos is over. Not connected after 10 s: n2.\n"},
	} {
		view := clusterView{nodes: []nodeView{{name: "n1"}, {name: "n2", state: c.n2}, {name: "n3"}}}
		if got := describeRecovery(view, c.healed, 600*time.Millisecond); got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(p []byte) (int, error) { return f(p) }
