package leader

import (
	"testing"
	"time"

	"moniker/cluster/internal/base"
	"moniker/cluster/internal/fake"
	"moniker/cluster/internal/replica"
	"moniker/fsm"
	"moniker/fsm/id"
)

// leasesOfAge returns the summary of a state at cluster time zero with three leases, of which the oldest has the age.
func leasesOfAge(ttl, age time.Duration) replica.Summary {
	return replica.Summary{LiveLeases: 3, LeaseTTL: ttl, HasDeadline: true, NextDeadline: id.Time(base.ClusterDuration(ttl - age))}
}

func batcherWithSummary(sum replica.Summary) *batcher {
	b := batcherWithDueTick()
	b.summary = func() replica.Summary { return sum }
	return b
}

func enqueueRenewal(b *batcher, reads ...fsm.Position) {
	b.enqueue([][]byte{encodeWithoutSequenceNumber(fsm.Renew{Incarnation: inc, Counter: 1, Reads: reads})}, true, true)
}

func TestLengthOfHold(t *testing.T) {
	due := leasesOfAge(9*time.Second, 3*time.Second)
	single, newLeader := due, due
	single.LiveLeases = 1
	newLeader.NeedsTimestamps = true
	for name, tc := range map[string]struct {
		sum  replica.Summary
		want time.Duration
	}{
		"a short TTL":                 {leasesOfAge(3*time.Second, time.Second), 75 * time.Millisecond},
		"a long TTL":                  {leasesOfAge(time.Minute, 20*time.Second), maxHold},
		"a lease that is a bit late":  {leasesOfAge(time.Minute, 20100*time.Millisecond), maxHold - 100*time.Millisecond},
		"a renewal that was resent":   {leasesOfAge(time.Minute, 21*time.Second), 0},
		"a lease that is nearly over": {leasesOfAge(time.Minute, 59*time.Second), 0},
		"a Tick that is due":          {leasesOfAge(time.Minute, time.Minute), 0},
		"a single server":             {single, 0},
		"a new leader":                {newLeader, 0},
	} {
		b := batcherWithSummary(tc.sum)
		clock := b.clock.(*fake.Clock)
		enqueueRenewal(b)
		var held time.Duration
		for held < time.Second && !b.hasWork(id.Time(base.ClusterDuration(held))) {
			sleep := b.idleTime(id.Time(base.ClusterDuration(held)))
			clock.Advance(sleep)
			held += sleep
		}
		if held != tc.want {
			t.Errorf("%s: held for %v, want %v", name, held, tc.want)
		}
	}
}

func TestOtherCommandsEndTheHold(t *testing.T) {
	for name, arrive := range map[string]func(*batcher){
		"the last renewal": func(b *batcher) { enqueueRenewal(b) },
		"a post":           func(b *batcher) { b.enqueue([][]byte{encodePost(1, 10)}, false, false) },
		"an exit": func(b *batcher) {
			b.enqueue([][]byte{encodeWithoutSequenceNumber(fsm.Exit{Incarnation: inc})}, true, false)
		},
	} {
		b := batcherWithSummary(leasesOfAge(time.Minute, 0))
		for range 2 { // the second round starts afresh
			enqueueRenewal(b)
			enqueueRenewal(b)
			if b.hasWork(0) {
				t.Errorf("%s: two of three renewals are not held", name)
			}
			arrive(b)
			if !b.hasWork(0) {
				t.Errorf("%s waits", name)
			}
			if kinds, _ := nextEntryCommandKinds(t, b, 0); len(kinds) != 3 {
				t.Errorf("%s: the entry has %v", name, kinds)
			}
		}
	}
}

func TestReadPositionsAreNotHeld(t *testing.T) {
	b := batcherWithSummary(leasesOfAge(time.Minute, 0))
	enqueueRenewal(b, fsm.Position{Session: 1, Place: "lobby"})
	if !b.hasWork(0) {
		t.Error("they wait")
	}
}

func TestBatcherWakesAtTheNextDeadline(t *testing.T) {
	for left, want := range map[time.Duration]time.Duration{
		time.Second:           base.IdleInterval,
		70 * time.Millisecond: 70 * time.Millisecond,
		time.Microsecond:      base.RetryInterval,
		0:                     base.IdleInterval, // the Tick is in flight, and wakes the batcher
	} {
		if got := batcherWithSummary(leasesOfAge(time.Minute, time.Minute-left)).idleTime(0); got != want {
			t.Errorf("%v before the deadline it sleeps for %v, want %v", left, got, want)
		}
	}
}
