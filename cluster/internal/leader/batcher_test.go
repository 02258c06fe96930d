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

const inc = id.Incarnation(7)

// batcherWithDueTick returns a batcher without raft whose state has a deadline at cluster time 100.
func batcherWithDueTick() *batcher {
	return &batcher{
		summary: func() replica.Summary { return replica.Summary{NextDeadline: 100, HasDeadline: true} },
		clock:   fake.NewClock(), changed: make(chan struct{}), wake: base.NewSignal(),
	}
}

func encodePost(n uint64, size int) []byte {
	return fsm.Proposal{From: inc, Number: n, Command: fsm.Post{Text: string(make([]byte, size))}}.Encode(nil)
}

func encodeWithoutSequenceNumber(c fsm.Command) []byte { return fsm.Proposal{Command: c}.Encode(nil) }

// nextEntryCommandKinds builds the next entry and returns the kinds of its commands and whether it contains a Tick.
func nextEntryCommandKinds(t *testing.T, l *batcher, now id.Time) (ks []fsm.Kind, tick bool) {
	t.Helper()
	count, body, tick, _ := l.nextEntry(now)
	if len(body) > base.MaxBundleBytes+fsm.MaxCommand {
		t.Errorf("an entry of %d bytes", len(body))
	}
	e, err := fsm.DecodeEntry(fsm.EncodeEntry(nil, fsm.Stamp{}, count, body))
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range e.Proposals {
		ks = append(ks, p.Command.Kind())
	}
	return ks, tick
}

func TestTickCommandsAreProposedOneAtATimeAtEndOfEntry(t *testing.T) {
	l := batcherWithDueTick()
	l.enqueue([][]byte{encodePost(1, 10)}, false, false)
	ks, tick := nextEntryCommandKinds(t, l, 100)
	if !tick || len(ks) != 2 || ks[1] != fsm.KindTick {
		t.Errorf("an entry at the deadline: %v", ks)
	}
	l.enqueue([][]byte{encodePost(2, 10)}, false, false)
	if ks, tick := nextEntryCommandKinds(t, l, 200); tick || len(ks) != 1 {
		t.Errorf("while a Tick is in progress: %v", ks)
	}
	if l.hasWork(200) {
		t.Error("there is work, while a Tick is in progress")
	}
	l.inFlight = []time.Duration{0}
	l.finishEntry(true)
	if !l.hasWork(200) {
		t.Error("after the Tick nothing is left to do, though something is due")
	}
	if ks, _ := nextEntryCommandKinds(t, batcherWithDueTick(), 99); len(ks) != 0 {
		t.Errorf("before the deadline: %v", ks)
	}
}

func TestBatcherProposesNoTickWhileRenewalIsQueued(t *testing.T) {
	l := batcherWithDueTick()
	many := make([][]byte, 300)
	for i := range many {
		many[i] = encodeWithoutSequenceNumber(fsm.Exit{Incarnation: id.Incarnation(i + 1)})
	}
	l.enqueue(many, true, false)
	l.enqueue([][]byte{encodeWithoutSequenceNumber(fsm.Renew{Incarnation: inc, Counter: 1})}, true, true)
	if ks, tick := nextEntryCommandKinds(t, l, 100); tick {
		t.Errorf("a Tick before the Renew, in an entry of %d", len(ks))
	}
	ks, tick := nextEntryCommandKinds(t, l, 100)
	if !tick || ks[len(ks)-2] != fsm.KindRenew || ks[len(ks)-1] != fsm.KindTick {
		t.Errorf("then: %v", ks)
	}
}

func TestBatcherLimitsEntrySizeAndPutsUrgentCommandsFirst(t *testing.T) {
	l := batcherWithDueTick()
	l.summary = func() replica.Summary { return replica.Summary{} }
	for n := range uint64(600) {
		l.enqueue([][]byte{encodePost(n+1, 10)}, false, false)
	}
	l.enqueue([][]byte{encodeWithoutSequenceNumber(fsm.Renew{Incarnation: inc, Counter: 1})}, true, true)
	ks, _ := nextEntryCommandKinds(t, l, 0)
	if len(ks) > fsm.MaxBatch || len(ks) < fsm.MaxBatch-1 || ks[0] != fsm.KindRenew {
		t.Errorf("an entry of %d, first %d", len(ks), ks[0])
	}
	l = batcherWithDueTick()
	for n := range uint64(10) {
		l.enqueue([][]byte{encodePost(n+1, 15<<10)}, false, false)
	}
	if ks, tick := nextEntryCommandKinds(t, l, 100); len(ks) != 5 || !tick { // four commands of 15 KiB each, plus the Tick command
		t.Errorf("an entry of large commands has %d", len(ks))
	}
}

func TestFullQueueDoesNotDropRenewal(t *testing.T) {
	l := batcherWithDueTick()
	big := make([]byte, 1<<20)
	for range 10 {
		l.enqueue([][]byte{big}, false, false)
	}
	if l.queueBytes > maxQueueBytes {
		t.Errorf("%d bytes wait", l.queueBytes)
	}
	l.enqueue([][]byte{encodeWithoutSequenceNumber(fsm.Renew{Incarnation: inc, Counter: 1})}, true, true)
	if len(l.urgent) != 1 || !l.renewQueued {
		t.Error("the renewal was dropped")
	}
	for range 10 {
		l.enqueue([][]byte{big[:300<<10]}, true, false)
	}
	if l.urgentBytes > maxUrgentBytes {
		t.Errorf("%d urgent bytes wait", l.urgentBytes)
	}
}

func TestStalledEntryPausesClusterTime(t *testing.T) {
	l := batcherWithDueTick()
	clock := l.clock.(*fake.Clock)
	l.clusterTime = clusterClock{last: clock.Boot()}
	l.inFlight = []time.Duration{clock.Boot()}
	clock.Advance(stallThreshold)
	if l.isStalled() {
		t.Error("stalled after a second")
	}
	clock.Advance(time.Millisecond)
	if !l.isStalled() {
		t.Error("not stalled after more than a second")
	}
	l.finishEntry(false)
	if l.isStalled() {
		t.Error("stalled with nothing in flight")
	}
}

func TestStallIsMeasuredFromOldestInFlightEntry(t *testing.T) {
	l := batcherWithDueTick()
	clock := l.clock.(*fake.Clock)
	l.inFlight = []time.Duration{clock.Boot()}
	clock.Advance(stallThreshold)
	l.inFlight = append(l.inFlight, clock.Boot())
	clock.Advance(time.Millisecond)
	if !l.isStalled() {
		t.Error("not stalled, though the first of two entries has waited for over a second")
	}
}

// Applying an entry wakes the batcher, so that the next Tick command does not wait for the batcher's timer. The delay
// would add up, because ending the thousands of sessions of a failed node takes many consecutive Ticks.
func TestAppliedEntryWakesTheBatcher(t *testing.T) {
	l := batcherWithDueTick()
	l.inFlight = []time.Duration{0}
	l.finishEntry(true)
	select {
	case <-l.wake:
	default:
		t.Error("the batcher was not woken")
	}
}

func TestBatcherCanWaitUntilAllSubmittedEntriesAreApplied(t *testing.T) {
	l := batcherWithDueTick()
	if err := l.awaitApplied(t.Context()); err != base.ErrNoLeader {
		t.Errorf("before it opened: %v", err)
	}
	l.established, l.submitted, l.inFlight = true, 2, []time.Duration{0, 0}
	done := make(chan error)
	go func() { done <- l.awaitApplied(t.Context()) }()
	l.finishEntry(false)
	l.finishEntry(false)
	if err := <-done; err != nil {
		t.Error(err)
	}
	l.submitted++
	go func() { done <- l.awaitApplied(t.Context()) }()
	_ = l.stop(nil)
	if err := <-done; err != base.ErrNoLeader {
		t.Errorf("after the end: %v", err)
	}
}
