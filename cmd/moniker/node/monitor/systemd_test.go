package monitor

import (
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"moniker/cluster"
)

func TestSystemdNotificationsTrackNodeLifecycle(t *testing.T) {
	const starting = "STATUS=starting: not in touch with a majority of the nodes yet"
	for _, c := range []struct {
		name    string
		readyAt time.Duration
		want    []string
	}{
		{"with a majority", 5 * time.Second, []string{starting, "READY=1", "STATUS=serving", "WATCHDOG=1", "WATCHDOG=1", "WATCHDOG=1", "STOPPING=1", "STATUS=stopping", "WATCHDOG=1"}},
		{"without one at first", 35 * time.Second,
			[]string{starting, "WATCHDOG=1", "WATCHDOG=1", "READY=1", "STATUS=serving", "WATCHDOG=1", "STOPPING=1", "STATUS=stopping", "WATCHDOG=1"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := newFakeNode(t)
				n.health.State = cluster.Serving
				var notifications []string
				stopping, ended, done := make(chan struct{}), make(chan struct{}), make(chan struct{})
				m := systemdNotifier{func(state string) { notifications = append(notifications, state) }, 36 * time.Second}
				go func() {
					defer close(done)
					m.run(n, stopping, ended)
				}()
				synctest.Sleep(c.readyAt) // virtual time, in which the watchdog is pinged every 12 s
				close(n.ready)
				synctest.Sleep(40*time.Second - c.readyAt)
				close(stopping)
				time.Sleep(10 * time.Second)
				close(ended)
				<-done
				if !slices.Equal(notifications, c.want) {
					t.Errorf("reported %q\nwant %q", notifications, c.want)
				}
			})
		})
	}
}

// mutableHealthNode is a node whose health a test can change while other goroutines read it.
type mutableHealthNode struct {
	Node
	health atomic.Value
}

func (n *mutableHealthNode) Health() cluster.Health {
	return cluster.Health{State: n.health.Load().(cluster.HealthState)}
}

func TestSystemdStatusShowsQuorumLoss(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		state := newFakeNode(t)
		close(state.ready)
		n := &mutableHealthNode{Node: state}
		n.health.Store(cluster.Serving)
		notifications := make(chan string)
		go systemdNotifier{notify: func(state string) { notifications <- state }}.run(n, nil, t.Context().Done())
		got := []string{<-notifications, <-notifications}
		for _, standing := range []cluster.HealthState{cluster.Waiting, cluster.ReadOnly, cluster.Serving} {
			n.health.Store(standing)
			got = append(got, <-notifications)
		}
		if want := []string{"STATUS=serving", "READY=1", "STATUS=waiting for the leader",
			"STATUS=read-only: no majority", "STATUS=serving"}; !slices.Equal(got, want) {
			t.Errorf("reported %q\nwant %q", got, want)
		}
	})
}

type copyingNode struct{ Node }

func (copyingNode) Copies() bool { return true }

func TestSystemdStartTimeoutIsExtendedWhileNodeCopiesData(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		state := newFakeNode(t)
		notifications := make(chan string, 2)
		go systemdNotifier{notify: func(state string) { notifications <- state }}.run(copyingNode{state}, nil, t.Context().Done())
		<-notifications // skip the initial STATUS notification
		for range time.Hour / readyTimeout {
			if got := <-notifications; got != "EXTEND_TIMEOUT_USEC=120000000" {
				t.Fatalf("reported %q", got)
			}
		}
		close(state.ready)
		if <-notifications != "READY=1" {
			t.Error("the service is not ready")
		}
	})
}
