package leader

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"moniker/cluster/internal/base"
	"moniker/cluster/internal/replica"
	"moniker/fsm"
	"moniker/fsm/id"
)

const (
	stampInterval  = time.Second // how often an idle leader commits a timestamp while a lease depends on cluster time
	stallThreshold = time.Second // cluster time pauses while an entry has been unapplied for longer than this
	maxQueueBytes  = 8 << 20     // max bytes of queued commands; the excess is dropped and resent by the streams
	maxUrgentBytes = 1 << 20     // max bytes of queued urgent commands; a separate limit, so that a backlog cannot crowd out renewals
	enqueueTimeout = 2 * time.Second
	barrierTimeout = 10 * time.Second
)

// batcher packs commands into log entries and timestamps them during one term as leader. No other code builds
// entries. A batcher starts when raft's LeaderCh reports leadership, and stops as soon as the node may have lost it.
type batcher struct {
	raft          *raft.Raft
	summary       func() replica.Summary
	confirmedHash func() *fsm.Check // returns the latest state hash confirmed by a majority, or nil
	clock         base.Clock
	self          id.Node
	term          uint64
	clusterTime   clusterClock

	mu           sync.Mutex
	urgent       [][]byte // commands that are not part of a stream; they are submitted first
	queue        [][]byte
	urgentBytes  int
	queueBytes   int
	renewQueued  bool // the urgent queue contains a lease renewal
	hold         renewalHold
	submitted    uint64
	finished     uint64
	changed      chan struct{} // closed when the next entry is finished
	inFlight     []time.Duration
	tickInFlight bool // an entry with a Tick command is in flight
	lastSubmit   time.Duration
	established  bool
	quiesced     bool // submitting entries to raft is paused
	stopErr      error

	wake     base.Signal
	slots    chan struct{}
	awaiting chan inFlightEntry
}

type inFlightEntry struct {
	future raft.ApplyFuture
	tick   bool
}

func newBatcher(env *base.Env, r *raft.Raft, m *replica.Machine, confirmed func() *fsm.Check) *batcher {
	return &batcher{
		raft: r, summary: m.Summary, confirmedHash: confirmed, clock: env.Clock, self: env.Self, term: r.CurrentTerm(),
		changed: make(chan struct{}), wake: base.NewSignal(),
		slots: make(chan struct{}, base.MaxInFlight), awaiting: make(chan inFlightEntry, base.MaxInFlight),
	}
}

// run builds and submits entries until ctx ends or leadership is lost, and returns the reason. It calls onEstablished
// once LeaderStart has been applied.
func (b *batcher) run(ctx context.Context, onEstablished func()) error {
	if err := b.start(ctx); err != nil {
		return b.stop(err)
	}
	onEstablished()
	var wg sync.WaitGroup
	ctx, cancel := context.WithCancelCause(ctx)
	wg.Go(func() {
		for f := range b.awaiting {
			if err := b.awaitEntry(f); err != nil {
				cancel(err)
			}
		}
	})
	err := b.submitLoop(ctx)
	close(b.awaiting)
	wg.Wait()
	cancel(nil)
	return b.stop(err)
}

// start initializes the cluster clock and commits LeaderStart. It first waits for a barrier, so that the state's time
// includes the timestamps of all earlier leaders. No other entry may be submitted until LeaderStart is applied.
//
// start waits for raft's futures even if ctx ends. The wait is bounded, because a running raft completes all futures
// when it loses leadership. Raft must not be shut down until start has returned, because raft.Shutdown never
// completes a future whose entry is committed but not yet applied.
func (b *batcher) start(ctx context.Context) error {
	if err := b.raft.Barrier(barrierTimeout).Error(); err != nil {
		return fmt.Errorf("barrier: %w", err)
	}
	b.clusterTime = clusterClock{anchor: b.summary().Time, last: b.clock.Mono()}
	if b.raft.State() != raft.Leader || b.raft.CurrentTerm() != b.term {
		return fmt.Errorf("term %d is over", b.term)
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	start := fsm.Proposal{Command: fsm.LeaderStart{Node: b.self}}.Encode(nil)
	b.mu.Lock()
	b.recordSubmitLocked()
	b.mu.Unlock()
	f := b.submit(1, start)
	err := f.Error()
	b.finishEntry(false)
	if err != nil {
		return fmt.Errorf("leader start: %w", err)
	}
	if res, ok := f.Response().(replica.Result); !ok || res.Term != b.term {
		return fmt.Errorf("leader start was appended in another term than %d", b.term)
	}
	b.mu.Lock()
	b.established = true
	b.mu.Unlock()
	return nil
}

// isEstablished reports whether this node has applied its LeaderStart, and therefore all entries of earlier terms.
func (b *batcher) isEstablished() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.established
}

// enqueue queues proposals for the next entries. Urgent proposals are submitted first. If the queue is full,
// proposals are dropped, and their stream resends them.
func (b *batcher) enqueue(bundle [][]byte, urgent, renews bool) {
	mayWait := renews && !carriesReadPositions(bundle[0])
	b.mu.Lock()
	into := &b.queue
	bytes := &b.queueBytes
	limit := maxQueueBytes
	if urgent {
		into = &b.urgent
		bytes = &b.urgentBytes
		limit = maxUrgentBytes
	}
	for _, p := range bundle {
		if *bytes+len(p) > limit || b.stopErr != nil {
			break
		}
		*bytes += len(p)
		*into = append(*into, p)
		b.renewQueued = b.renewQueued || renews
		if mayWait {
			b.hold.add(b.clock.Mono())
		}
	}
	b.mu.Unlock()
	b.wake.Notify()
}

// submitLoop submits entries to raft until leadership ends. It delays only renewals (see renewalHold). Other commands
// form batches anyway, because they accumulate while earlier entries are in flight.
func (b *batcher) submitLoop(ctx context.Context) error {
	timer := time.NewTimer(base.IdleInterval)
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-b.wake:
		case <-timer.C:
		}
		for {
			now := b.clusterTime.advance(b.clock.Mono(), b.isStalled())
			if !b.hasWork(now) {
				timer.Reset(b.idleTime(now))
				break
			}
			select {
			case b.slots <- struct{}{}:
			case <-ctx.Done():
				return context.Cause(ctx)
			}
			count, body, tick, ok := b.nextEntry(now)
			if !ok { // the batcher was quiesced in the meantime
				<-b.slots
				continue
			}
			b.awaiting <- inFlightEntry{b.submit(count, body), tick}
		}
	}
}

// hasWork reports whether there is a reason to commit an entry now.
func (b *batcher) hasWork(now id.Time) bool {
	sum := b.summary()
	b.mu.Lock()
	defer b.mu.Unlock()
	switch {
	case b.quiesced:
		return false
	case len(b.queue)+len(b.urgent) > 0:
		return b.holdLeftLocked(sum, now) <= 0
	case b.isTickDueLocked(sum, now):
		return true
	}
	return sum.NeedsTimestamps && b.submitted == b.finished && b.clock.Mono()-b.lastSubmit >= stampInterval
}

// holdLeftLocked returns how much longer the queued commands may wait. It is not positive unless all of them are
// renewals that may wait.
func (b *batcher) holdLeftLocked(sum replica.Summary, now id.Time) time.Duration {
	if len(b.queue)+len(b.urgent) > b.hold.count {
		return 0
	}
	return b.hold.left(sum, now, b.clock.Mono())
}

// idleTime returns how long the batcher may sleep when it has no work. It wakes at the state's next deadline, which
// makes up for the time by which a hold has extended a dead node's lease.
func (b *batcher) idleTime(now id.Time) time.Duration {
	sum := b.summary()
	b.mu.Lock()
	defer b.mu.Unlock()
	idle := base.IdleInterval
	if b.hold.count > 0 && !b.quiesced {
		idle = min(idle, b.holdLeftLocked(sum, now))
	}
	if sum.HasDeadline && sum.NextDeadline > now {
		idle = base.Duration(min(base.ClusterDuration(idle), sum.NextDeadline.Sub(now)))
	}
	return max(idle, base.RetryInterval) // a deadline comes no nearer while cluster time pauses
}

// isTickDueLocked reports whether a Tick should be proposed. That is the case if a lease or another deadline in the
// state has expired, no other Tick is in flight, and no Renew is queued.
func (b *batcher) isTickDueLocked(sum replica.Summary, now id.Time) bool {
	return sum.HasDeadline && sum.NextDeadline <= now && !b.tickInFlight && !b.renewQueued
}

// nextEntry builds an entry from urgent commands, queued commands and, if due, a Tick. The Tick comes last, so that a
// renewal or a reconnect in the same entry takes effect before anything expires. nextEntry records the entry as
// submitted. ok is false while the batcher is quiesced.
func (b *batcher) nextEntry(now id.Time) (count int, body []byte, tick, ok bool) {
	sum := b.summary()
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.quiesced {
		return 0, nil, false, false
	}
	b.recordSubmitLocked()
	fill := func(from [][]byte, bytes *int) [][]byte {
		for len(from) > 0 && count < fsm.MaxBatch-1 && (count == 0 || len(body)+len(from[0]) <= base.MaxBundleBytes) {
			body = append(body, from[0]...)
			*bytes -= len(from[0])
			from[0] = nil
			from = from[1:]
			count++
		}
		return from
	}
	b.urgent = fill(b.urgent, &b.urgentBytes)
	b.hold = renewalHold{}
	if len(b.urgent) == 0 {
		b.renewQueued = false
		b.queue = fill(b.queue, &b.queueBytes)
	}
	if b.isTickDueLocked(sum, now) {
		body = fsm.Proposal{Command: fsm.Tick{}}.Encode(body)
		count++
		tick, b.tickInFlight = true, true
	}
	return count, body, tick, true
}

func (b *batcher) recordSubmitLocked() {
	b.lastSubmit = b.clock.Mono()
	b.submitted++
	b.inFlight = append(b.inFlight, b.lastSubmit)
}

// submit timestamps an entry and passes it to raft. recordSubmitLocked must already have been called for the entry.
func (b *batcher) submit(count int, body []byte) raft.ApplyFuture {
	stamp := fsm.Stamp{
		Term: b.term, Now: b.clusterTime.advance(b.clock.Mono(), b.isStalled()),
		Wall: base.WallTime(b.clock),
	}
	if c := b.confirmedHash(); c != nil {
		stamp.Check = *c // not this node's own hash, because a wrong stamp would stay in the log and contradict every healthy replica
	}
	return b.raft.Apply(fsm.EncodeEntry(nil, stamp, count, body), enqueueTimeout)
}

// awaitEntry waits until an entry is applied here. Any error ends the leadership. The
// entry may or may not be committed, and the streams send its commands again.
func (b *batcher) awaitEntry(f inFlightEntry) error {
	err := f.future.Error()
	if err == nil {
		if res, ok := f.future.Response().(replica.Result); !ok || res.Term != b.term {
			err = fmt.Errorf("an entry of term %d was appended in another", b.term)
		}
	}
	b.finishEntry(f.tick)
	<-b.slots
	return err
}

func (b *batcher) finishEntry(tick bool) {
	b.mu.Lock()
	b.finished++
	b.inFlight = b.inFlight[1:]
	if tick {
		b.tickInFlight = false
	}
	close(b.changed)
	b.changed = make(chan struct{})
	b.mu.Unlock()
	b.wake.Notify()
}

// isStalled reports whether the oldest in-flight entry has waited so long that cluster time must pause. This happens
// when the disk, the network or the followers are too slow.
func (b *batcher) isStalled() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.inFlight) > 0 && b.clock.Mono()-b.inFlight[0] > stallThreshold
}

func (b *batcher) stop(err error) error {
	b.mu.Lock()
	b.stopErr = err
	if err == nil {
		b.stopErr = errors.New("ended")
	}
	b.urgent, b.queue = nil, nil
	close(b.changed)
	b.changed = make(chan struct{})
	b.mu.Unlock()
	return err
}

// awaitApplied waits until this node has applied every entry submitted so far.
func (b *batcher) awaitApplied(ctx context.Context) error {
	b.mu.Lock()
	target, established := b.submitted, b.established
	b.mu.Unlock()
	if !established {
		return base.ErrNoLeader
	}
	for {
		b.mu.Lock()
		reached := b.finished >= target
		changed := b.changed
		stopErr := b.stopErr
		b.mu.Unlock()
		if stopErr != nil {
			return base.ErrNoLeader
		}
		if reached {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// quiesce pauses the batcher and returns once this node has applied all submitted entries. New commands stay queued
// until resume is called. If ctx or the leadership ends first, quiesce undoes the pause and returns an error.
func (b *batcher) quiesce(ctx context.Context) (resume func(), err error) {
	set := func(quiesced bool) {
		b.mu.Lock()
		b.quiesced = quiesced
		b.mu.Unlock()
		b.wake.Notify()
	}
	set(true)
	if err := b.awaitApplied(ctx); err != nil {
		set(false)
		return nil, err
	}
	return func() { set(false) }, nil
}
