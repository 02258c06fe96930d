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
	stampInterval  = time.Second // how often an idle leader commits the time while a lease depends on it
	stallTime      = time.Second // an entry that is unapplied for longer stops cluster time
	maxQueueBytes  = 8 << 20     // bytes of waiting commands; more are dropped and sent again by their streams
	maxUrgentBytes = 1 << 20     // bytes of commands outside of streams, with a limit of their own so that no backlog drops a renewal
	enqueueTimeout = 2 * time.Second
	barrierTimeout = 10 * time.Second
)

// batcher is one term of this node as leader. It is the only place where entries are
// stamped and put together. It begins when raft's LeaderCh says so, and ends when the node
// may no longer be the leader.
type batcher struct {
	raft        *raft.Raft
	summary     func() replica.Summary
	confirmed   func() *fsm.Check // see Hooks
	clock       base.Clock
	self        id.Node
	term        uint64
	clusterTime clusterClock

	mu           sync.Mutex
	urgent       [][]byte // commands outside of streams, which go first
	queue        [][]byte
	urgentBytes  int
	queueBytes   int
	renewWaits   bool // urgent has a Renew
	submitted    uint64
	finished     uint64
	changed      chan struct{} // closed when the next entry is finished
	inFlight     []time.Duration
	tickInFlight bool // an entry with a Tick is in flight
	lastSubmit   time.Duration
	opened       bool
	quiesced     bool // no entry is given to raft for now
	ended        error

	wake    base.Signal
	slots   chan struct{}
	flights chan flight
}

type flight struct {
	future raft.ApplyFuture
	tick   bool
}

func newBatcher(env *base.Env, r *raft.Raft, m *replica.Machine, confirmed func() *fsm.Check) *batcher {
	return &batcher{
		raft: r, summary: m.Summary, confirmed: confirmed, clock: env.Clock, self: env.Self, term: r.CurrentTerm(),
		changed: make(chan struct{}), wake: base.NewSignal(),
		slots: make(chan struct{}, base.MaxInFlight), flights: make(chan flight, base.MaxInFlight),
	}
}

// run puts entries together until ctx ends or the leadership does, and returns why. It calls opened
// when it accepts commands.
func (b *batcher) run(ctx context.Context, opened func()) error {
	if err := b.start(ctx); err != nil {
		return b.end(err)
	}
	opened()
	var wg sync.WaitGroup
	ctx, cancel := context.WithCancelCause(ctx)
	wg.Go(func() {
		for f := range b.flights {
			if err := b.awaitEntry(f); err != nil {
				cancel(err)
			}
		}
	})
	err := b.batch(ctx)
	close(b.flights)
	wg.Wait()
	cancel(nil)
	return b.end(err)
}

// start sets the clock and commits LeaderStart. The barrier comes first, because only then
// does the state's time include the stamps of all earlier leaders. No other entry may
// follow before LeaderStart is applied.
//
// start waits for raft's futures even if ctx ends. While raft runs, a future ends with
// leadership at the latest. A future that raft.Shutdown finds on its way to the state
// machine never ends, so raft must not shut down before.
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
	b.countSubmitLocked()
	b.mu.Unlock()
	f := b.submit(1, start)
	err := f.Error()
	b.entryFinished(false)
	if err != nil {
		return fmt.Errorf("leader start: %w", err)
	}
	if res, ok := f.Response().(replica.Result); !ok || res.Term != b.term {
		return fmt.Errorf("leader start was appended in another term than %d", b.term)
	}
	b.mu.Lock()
	b.opened = true
	b.mu.Unlock()
	return nil
}

// hasOpened reports whether LeaderStart was applied here, and with it all entries of earlier terms.
func (b *batcher) hasOpened() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.opened
}

// enqueue adds proposals to the next entries. Urgent ones go first. If there is no room,
// proposals are dropped, and their stream sends them again.
func (b *batcher) enqueue(bundle [][]byte, urgent, renews bool) {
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
		if *bytes+len(p) > limit || b.ended != nil {
			break
		}
		*bytes += len(p)
		*into = append(*into, p)
		b.renewWaits = b.renewWaits || renews
	}
	b.mu.Unlock()
	b.wake.Poke()
}

// batch gives entries to raft until the leadership ends. It does not wait for more
// commands: an entry takes what is there, and while entries are in flight more commands
// gather.
func (b *batcher) batch(ctx context.Context) error {
	turn := time.NewTicker(base.IdleInterval)
	defer turn.Stop()
	for {
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-b.wake:
		case <-turn.C:
		}
		for {
			now := b.clusterTime.advance(b.clock.Mono(), b.stalled())
			if !b.hasWork(now) {
				break
			}
			select {
			case b.slots <- struct{}{}:
			case <-ctx.Done():
				return context.Cause(ctx)
			}
			count, body, tick, ok := b.nextEntry(now)
			if !ok { // it was quiesced meanwhile
				<-b.slots
				break
			}
			b.flights <- flight{b.submit(count, body), tick}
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
		return true
	case b.tickDueLocked(sum, now):
		return true
	}
	return sum.Restless && b.submitted == b.finished && b.clock.Mono()-b.lastSubmit >= stampInterval
}

// tickDueLocked reports whether to propose a Tick: a lease or something else in the state has
// expired, no other Tick is in flight, and no Renew waits.
func (b *batcher) tickDueLocked(sum replica.Summary, now id.Time) bool {
	return sum.HasDue && sum.Due <= now && !b.tickInFlight && !b.renewWaits
}

// nextEntry fills an entry with urgent commands, queued commands, and a Tick. The Tick is
// last, so that a node that renews or a user who comes back in the same entry is in time.
// From then on the entry counts as given to raft. ok is false while the batcher is
// quiesced.
func (b *batcher) nextEntry(now id.Time) (count int, body []byte, tick, ok bool) {
	sum := b.summary()
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.quiesced {
		return 0, nil, false, false
	}
	b.countSubmitLocked()
	fill := func(from [][]byte, bytes *int) [][]byte {
		for len(from) > 0 && count < fsm.MaxBatch-1 && (count == 0 || len(body)+len(from[0]) <= base.BundleBytes) {
			body = append(body, from[0]...)
			*bytes -= len(from[0])
			from[0] = nil
			from = from[1:]
			count++
		}
		return from
	}
	b.urgent = fill(b.urgent, &b.urgentBytes)
	if len(b.urgent) == 0 {
		b.renewWaits = false
		b.queue = fill(b.queue, &b.queueBytes)
	}
	if b.tickDueLocked(sum, now) {
		body = fsm.Proposal{Command: fsm.Tick{}}.Encode(body)
		count++
		tick, b.tickInFlight = true, true
	}
	return count, body, tick, true
}

func (b *batcher) countSubmitLocked() {
	b.lastSubmit = b.clock.Mono()
	b.submitted++
	b.inFlight = append(b.inFlight, b.lastSubmit)
}

// submit stamps an entry and gives it to raft. The entry must have been counted before.
func (b *batcher) submit(count int, body []byte) raft.ApplyFuture {
	stamp := fsm.Stamp{
		Term: b.term, Now: b.clusterTime.advance(b.clock.Mono(), b.stalled()),
		Wall: id.Wall(b.clock.Now().UnixMicro()),
	}
	if c := b.confirmed(); c != nil {
		stamp.Check = *c // only a hash that a majority has, because replicas of release 0.1.0 stop if theirs differs
	}
	return b.raft.Apply(fsm.EncodeEntry(nil, stamp, count, body), enqueueTimeout)
}

// awaitEntry waits until an entry is applied here. Any error ends the leadership. The
// entry may or may not be committed, and the streams send its commands again.
func (b *batcher) awaitEntry(f flight) error {
	err := f.future.Error()
	if err == nil {
		if res, ok := f.future.Response().(replica.Result); !ok || res.Term != b.term {
			err = fmt.Errorf("an entry of term %d was appended in another", b.term)
		}
	}
	b.entryFinished(f.tick)
	<-b.slots
	return err
}

func (b *batcher) entryFinished(tick bool) {
	b.mu.Lock()
	b.finished++
	b.inFlight = b.inFlight[1:]
	if tick {
		b.tickInFlight = false
	}
	close(b.changed)
	b.changed = make(chan struct{})
	b.mu.Unlock()
	b.wake.Poke()
}

// stalled reports whether the oldest entry in flight has waited for so long that cluster
// time must stop. The disk, the network or the majority is too slow then.
func (b *batcher) stalled() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.inFlight) > 0 && b.clock.Mono()-b.inFlight[0] > stallTime
}

func (b *batcher) end(err error) error {
	b.mu.Lock()
	b.ended = err
	if err == nil {
		b.ended = errors.New("ended")
	}
	b.urgent, b.queue = nil, nil
	close(b.changed)
	b.changed = make(chan struct{})
	b.mu.Unlock()
	return err
}

// awaitApplied waits until every entry that was given to raft so far is applied here.
func (b *batcher) awaitApplied(ctx context.Context) error {
	b.mu.Lock()
	target, opened := b.submitted, b.opened
	b.mu.Unlock()
	if !opened {
		return base.ErrNoLeader
	}
	for {
		b.mu.Lock()
		reached := b.finished >= target
		changed := b.changed
		over := b.ended
		b.mu.Unlock()
		if over != nil {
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

// quiesce stops the batcher and returns once all entries given to raft are applied here.
// Commands wait until resume is called. If ctx or the leadership ends first, quiesce
// returns an error and the batcher continues.
func (b *batcher) quiesce(ctx context.Context) (resume func(), err error) {
	set := func(resting bool) {
		b.mu.Lock()
		b.quiesced = resting
		b.mu.Unlock()
		b.wake.Poke()
	}
	set(true)
	if err := b.awaitApplied(ctx); err != nil {
		set(false)
		return nil, err
	}
	return func() { set(false) }, nil
}
