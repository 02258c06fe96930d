package raftguard

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"moniker/cluster/internal/fake"
)

// stallFor returns the gate of a disk that is stalled for the given time from now.
func stallFor(ctx context.Context, d time.Duration) diskGate {
	end := time.Now().Add(d)
	return diskGate{ctx, func() time.Duration { return max(time.Until(end), 0) }}
}

func TestSilenceEndsWithStallOrAtShutdown(t *testing.T) {
	for _, stall := range []time.Duration{0, time.Second, time.Hour} {
		synctest.Test(t, func(t *testing.T) {
			running, stop := context.WithTimeout(t.Context(), time.Minute)
			defer stop()
			began := time.Now()
			stallFor(running, stall).wait()
			if took := time.Since(began); took != min(stall, time.Minute) {
				t.Errorf("a stall of %v caused %v of silence", stall, took)
			}
		})
	}
}

func TestStalledNodeNeitherLeadsNorCollectsConnections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began, disk := time.Now(), stallFor(t.Context(), time.Second)
		if (&Transport{disk: disk, mayLead: func() error { return nil }}).MayLead() {
			t.Error("it may lead")
		}
		_, ports := fake.Ports(t, 1)
		layer := &streamLayer{Layer: ports[0].Layer(Proto), disk: disk}
		layer.Close() // so that only the disk can delay Accept
		_, _ = layer.Accept()
		if took := time.Since(began); took != time.Second {
			t.Errorf("Accept returned after %v", took)
		}
	})
}
