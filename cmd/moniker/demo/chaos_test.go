package demo

import (
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// idleControl controls nodes that have no process.
func idleControl(nodes int) *control {
	d := &demo{plan: planOf(nodes, 1000, 6000)}
	for _, n := range d.plan.Nodes {
		p := removedProcess(n.Name)
		p.flags = flags{}
		d.nodes = append(d.nodes, p)
	}
	return newControl(d, nil, false)
}

// planOf is a plan of nodes whose ports follow each other.
func planOf(nodes, ssh, peer int) plan {
	var p plan
	for i := range nodes {
		p.Nodes = append(p.Nodes, place{Name: "n" + string(rune('1'+i)), SSH: ssh + i, Peer: peer + i})
	}
	return p
}

func TestChaosUndoesACut(t *testing.T) {
	c := idleControl(3)
	done := make(chan struct{})
	go func() {
		defer close(done)
		c.apply(t.Context(), step{node: 1, what: cutting})
		if p := c.now(); !p.isolated(1) {
			t.Errorf("n2 is not cut off: %v", p.cuts)
		}
		c.apply(t.Context(), step{node: 1, what: cutting, undo: true})
		if p := c.now(); len(p.cuts) > 0 {
			t.Errorf("these links are still cut: %v", p.cuts)
		}
	}()
	select {
	case <-done:
	case <-time.After(time.Minute):
		t.Fatal("chaos hangs when it cuts a node off or undoes that")
	}
}

// The test presses Ctrl-C at every output of chaos, also while the last fault is undone.
func TestCtrlCEndsOnlyChaos(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := idleControl(3)
		for _, p := range c.nodes {
			p.done = make(chan struct{}) // running
		}
		c.Dir = t.TempDir()
		c.seen.status = status{Leader: "n1", Quorum: true}
		for _, n := range c.plan.Nodes {
			c.seen.status.Nodes = append(c.seen.status.Nodes, nodeStatus{Name: n.Name, Voter: true, Reachable: true})
		}
		const cutsFirst = 2 // a seed
		var said strings.Builder
		c.Stdout = writerFunc(func(p []byte) (int, error) {
			during := !strings.HasPrefix(string(p), "chaos is over")
			if ended := c.endChaos(); ended != during {
				t.Errorf("at %q, Ctrl-C ends chaos: %t", p, ended)
			}
			return said.Write(p)
		})
		c.chaos(t.Context(), time.Hour, cutsFirst)
		if !regexp.MustCompile(`n3 cut off\n.* n3 reconnected\nchaos is over\.`).MatchString(said.String()) {
			t.Errorf("chaos said\n%s", said.String())
		}
	})
}

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(p []byte) (int, error) { return f(p) }
