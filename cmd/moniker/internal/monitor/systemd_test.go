package monitor

import (
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"moniker/cluster"
)

func TestServiceManagerFollowsTheNode(t *testing.T) {
	const starting = "STATUS=starting: not in touch with a majority of the nodes yet"
	for _, c := range []struct {
		name    string
		readyAt time.Duration
		want    []string
	}{
		{"with a majority", 5 * time.Second, []string{starting, "READY=1", "STATUS=serving", "WATCHDOG=1", "WATCHDOG=1", "WATCHDOG=1", "STOPPING=1", "STATUS=stopping", "WATCHDOG=1"}},
		{"without one at first", 35 * time.Second, []string{starting, "WATCHDOG=1", "WATCHDOG=1", "READY=1", "STATUS=serving", "WATCHDOG=1", "STOPPING=1", "STATUS=stopping", "WATCHDOG=1"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := newStateNode(t)
				n.health.Standing = cluster.Serving
				var told []string
				stopping, ended, done := make(chan struct{}), make(chan struct{}), make(chan struct{})
				m := serviceManager{func(state string) { told = append(told, state) }, 36 * time.Second}
				go func() {
					defer close(done)
					m.follow(n, stopping, ended)
				}()
				time.Sleep(c.readyAt) // virtual time, in which the watchdog is told every 12 s
				synctest.Wait()
				close(n.ready)
				time.Sleep(40*time.Second - c.readyAt)
				synctest.Wait()
				close(stopping)
				time.Sleep(10 * time.Second)
				close(ended)
				<-done
				if !slices.Equal(told, c.want) {
					t.Errorf("told %q\nwant %q", told, c.want)
				}
			})
		})
	}
}

// changingNode is a node whose standing a test changes while others read it.
type changingNode struct {
	Node
	standing atomic.Value
}

func (n *changingNode) Health() cluster.Health {
	return cluster.Health{Standing: n.standing.Load().(cluster.Standing)}
}

func TestServiceStatusShowsALostMajority(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		state := newStateNode(t)
		close(state.ready)
		n := &changingNode{Node: state}
		n.standing.Store(cluster.Serving)
		told := make(chan string)
		go serviceManager{notify: func(state string) { told <- state }}.follow(n, nil, t.Context().Done())
		got := []string{<-told, <-told}
		for _, standing := range []cluster.Standing{cluster.Waiting, cluster.ReadOnly, cluster.Serving} {
			n.standing.Store(standing)
			got = append(got, <-told)
		}
		if want := []string{"STATUS=serving", "READY=1", "STATUS=waiting for the leader", "STATUS=read-only: no majority", "STATUS=serving"}; !slices.Equal(got, want) {
			t.Errorf("told %q\nwant %q", got, want)
		}
	})
}

type copyingNode struct{ Node }

func (copyingNode) Copies() bool { return true }

func TestServiceOfANewNodeStartsForAsLongAsItCopies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		state := newStateNode(t)
		told := make(chan string, 2)
		go serviceManager{notify: func(state string) { told <- state }}.follow(copyingNode{state}, nil, t.Context().Done())
		<-told // the status
		for range time.Hour / readyWithin {
			if got := <-told; got != "EXTEND_TIMEOUT_USEC=120000000" {
				t.Fatalf("told %q", got)
			}
		}
		close(state.ready)
		if <-told != "READY=1" {
			t.Error("the service is not ready")
		}
	})
}
