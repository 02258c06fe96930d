package sim

import (
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"moniker/cluster"
	"moniker/cluster/store"
	"moniker/fsm"
	"moniker/fsm/id"
)

func TestMessagesAreRefusedUnlessMajorityHasDiskSpace(t *testing.T) {
	withArchiveFixture(t, 3, func(a *archiveFixture) {
		var used [3]atomic.Int64
		const size = 10e9
		for i, n := range a.Nodes[1:] { // the user's own node always has free space
			n.Stop()
			n.DiskSpace = func() store.Space { return store.Space{Size: size, Free: size - used[i+1].Load()} }
			n.Start()
		}
		expect := func(when string, want error) {
			a.t.Helper()
			time.Sleep(15 * time.Second)
			asked := time.Now()
			if o := <-postAsync(a.seat, when); !errors.Is(o.err, want) || time.Since(asked) > time.Second {
				a.t.Fatalf("%s: %v after %v, want %v", when, o.err, time.Since(asked), want)
			}
			if got := a.Nodes[0].Status(a.t.Context()).RefusesMessages; got != (want != nil) {
				a.t.Errorf("%s: RefusesMessages is %v", when, got)
			}
		}
		used[1].Store(size - 1e8)
		expect("one is full", nil)
		last := a.post(1, "")

		used[2].Store(size - 1e8)
		expect("two are full", cluster.ErrDiskFull)
		mustClaimNick(a.t, a.Nodes[1], mallory, "mallory")
		a.deleteLast(last)
		kept := make(chan error, 1)
		a.seat.Do(fsm.RoomRetain{Room: "#lobby", Retention: id.Hour}.By, func(_ fsm.Answer, err error) { kept <- err })
		if err := <-kept; !errors.Is(err, cluster.ErrDiskFull) {
			a.t.Errorf("an age, with which users can multiply erasures: %v", err)
		}

		used[2].Store(0)
		expect("one has room again", nil)
		a.Nodes[2].Stop()
		expect("one is full and one is down", cluster.ErrDiskFull)
	})
}
