package sim

import (
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"moniker/cluster"
	"moniker/fsm/member"
)

func TestNodesCarryPushReportsOfVotersInMajority(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 3)
		defer c.Close()
		n1, n2, n3, n4 := c.Nodes[0], c.Nodes[1], c.Nodes[2], c.Join(member.NonVoter)
		var version atomic.Int64
		for _, n := range []*Node{n1, n2, n4} {
			n.ReportPush(func() cluster.PushReport {
				return cluster.PushReport{State: n.Name, Cause: fmt.Sprint(version.Load()), TapFailure: "f", ClosedTopic: "t"}
			})
		}
		expect := func(n *Node, want string) {
			t.Helper()
			if got := fmt.Sprint(n.PushReports()); got != want {
				t.Fatalf("%s has %s, want %s", n.Name, got, want)
			}
		}
		synctest.Sleep(6 * time.Second)
		for _, n := range c.Nodes {
			expect(n, "map[n1:{n1 0 f t} n2:{n2 0 f t} n3:{   }]")
		}
		if got := n1.Status(t.Context()).Nodes[3].Push; got.State != "n4" {
			t.Errorf("the status has %+v for the non-voter", got)
		}

		for range 5 {
			v := version.Add(1)
			n3.RefreshReports()
			synctest.Sleep(1100 * time.Millisecond)
			expect(n3, fmt.Sprintf("map[n1:{n1 %d f t} n2:{n2 %[1]d f t} n3:{   }]", v))
		}

		c.Isolate(n2)
		synctest.Sleep(time.Minute)
		expect(n3, "map[n1:{n1 5 f t} n3:{   }]")
		expect(n2, "map[]")
	})
}
