package cluster

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"moniker/fsm"
	"moniker/fsm/id"
)

const (
	idleInterval   = 250 * time.Millisecond // how often an idle leader reads its clock
	stampInterval  = time.Second            // how often an idle leader commits the time while a lease depends on it
	stallTime      = time.Second            // an entry that is unapplied for longer stops cluster time
	maxInFlight    = 8                      // entries given to raft and not yet applied
	maxQueueBytes  = 8 << 20                // bytes of waiting commands; more are dropped and sent again by their streams
	maxUrgentBytes = 1 << 20                // bytes of commands outside of streams, with a limit of their own so that no backlog drops a renewal
	enqueueTimeout = 2 * time.Second
	barrierTimeout = 10 * time.Second
)

// leadership is one term of this node as leader. It is the only place where entries are
// stamped and put together. It begins when raft's LeaderCh says so, and ends when the node
// may no longer be the leader.
type leadership struct {
	raft        *raft.Raft
	machine     *machine
	clock       Clock
	self        id.Node
	log         hclog.Logger
	term        uint64
	clusterTime clusterClock
	onOpen      func() // called when the leadership has opened; must not block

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

	wake    chan struct{}
	slots   chan struct{}
	flights chan flight
}

type flight struct {
	future raft.ApplyFuture
	tick   bool
}

func newLeadership(r *raft.Raft, m *machine, c Clock, self id.Node, log hclog.Logger) *leadership {
	return &leadership{
		raft: r, machine: m, clock: c, self: self, log: log, term: r.CurrentTerm(), onOpen: func() {},
		changed: make(chan struct{}), wake: make(chan struct{}, 1),
		slots: make(chan struct{}, maxInFlight), flights: make(chan flight, maxInFlight),
	}
}

// run puts entries together until ctx ends or the leadership does, and returns why.
func (l *leadership) run(ctx context.Context) error {
	if err := l.start(ctx); err != nil {
		return l.end(err)
	}
	l.onOpen()
	var wg sync.WaitGroup
	ctx, cancel := context.WithCancelCause(ctx)
	wg.Go(func() {
		for f := range l.flights {
			if err := l.awaitEntry(f); err != nil {
				cancel(err)
			}
		}
	})
	err := l.batch(ctx)
	close(l.flights)
	wg.Wait()
	cancel(nil)
	return l.end(err)
}

// start sets the clock and commits LeaderStart. The barrier comes first, because only then
// does the state's time include the stamps of all earlier leaders. No other entry may
// follow before LeaderStart is applied.
//
// start waits for raft's futures even if ctx ends. While raft runs, a future ends with
// leadership at the latest. A future that raft.Shutdown finds on its way to the state
// machine never ends, so raft must not shut down before.
func (l *leadership) start(ctx context.Context) error {
	if err := l.raft.Barrier(barrierTimeout).Error(); err != nil {
		return fmt.Errorf("barrier: %w", err)
	}
	l.clusterTime = clusterClock{anchor: l.machine.summary().time, last: l.clock.Mono()}
	if l.raft.State() != raft.Leader || l.raft.CurrentTerm() != l.term {
		return fmt.Errorf("term %d is over", l.term)
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	start := fsm.Proposal{Command: fsm.LeaderStart{Node: l.self}}.Encode(nil)
	l.mu.Lock()
	l.countSubmitLocked()
	l.mu.Unlock()
	f := l.submit(1, start)
	err := f.Error()
	l.entryFinished(false)
	if err != nil {
		return fmt.Errorf("leader start: %w", err)
	}
	if res, ok := f.Response().(result); !ok || res.term != l.term {
		return fmt.Errorf("leader start was appended in another term than %d", l.term)
	}
	l.mu.Lock()
	l.opened = true
	l.mu.Unlock()
	return nil
}

// isOpen reports whether this node leads in the leadership's term, and has applied all entries of
// earlier terms. l may be nil.
func (l *leadership) isOpen() bool {
	if l == nil {
		return false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.opened && l.raft.State() == raft.Leader && l.raft.CurrentTerm() == l.term
}

// awaitFuture waits for a future until ctx ends.
func awaitFuture(ctx context.Context, f raft.Future) error {
	done := make(chan error, 1)
	go func() { done <- f.Error() }()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// enqueue adds proposals to the next entries. Urgent ones go first. If there is no room,
// proposals are dropped, and their stream sends them again.
func (l *leadership) enqueue(bundle [][]byte, urgent, renews bool) {
	l.mu.Lock()
	into, bytes, limit := &l.queue, &l.queueBytes, maxQueueBytes
	if urgent {
		into, bytes, limit = &l.urgent, &l.urgentBytes, maxUrgentBytes
	}
	for _, p := range bundle {
		if *bytes+len(p) > limit || l.ended != nil {
			break
		}
		*bytes += len(p)
		*into = append(*into, p)
		l.renewWaits = l.renewWaits || renews
	}
	l.mu.Unlock()
	poke(l.wake)
}

// batch gives entries to raft until the leadership ends. It does not wait for more
// commands: an entry takes what is there, and while entries are in flight more commands
// gather.
func (l *leadership) batch(ctx context.Context) error {
	turn := time.NewTicker(idleInterval)
	defer turn.Stop()
	for {
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-l.wake:
		case <-turn.C:
		}
		for {
			now := l.clusterTime.advance(l.clock.Mono(), l.stalled())
			if !l.hasWork(now) {
				break
			}
			select {
			case l.slots <- struct{}{}:
			case <-ctx.Done():
				return context.Cause(ctx)
			}
			count, body, tick, ok := l.nextEntry(now)
			if !ok { // it was quiesced meanwhile
				<-l.slots
				break
			}
			l.flights <- flight{l.submit(count, body), tick}
		}
	}
}

// hasWork reports whether there is a reason to commit an entry now.
func (l *leadership) hasWork(now id.Time) bool {
	sum := l.machine.summary()
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case l.quiesced:
		return false
	case len(l.queue)+len(l.urgent) > 0:
		return true
	case l.tickDue(sum, now):
		return true
	}
	return sum.restless && l.submitted == l.finished && l.clock.Mono()-l.lastSubmit >= stampInterval
}

// tickDue reports whether to propose a Tick: a lease or something else in the state has
// expired, no other Tick is in flight, and no Renew waits. The caller holds the lock.
func (l *leadership) tickDue(sum summary, now id.Time) bool {
	return sum.hasDue && sum.due <= now && !l.tickInFlight && !l.renewWaits
}

// nextEntry fills an entry with urgent commands, queued commands, and a Tick. The Tick is
// last, so that a node that renews or a user who comes back in the same entry is in time.
// From then on the entry counts as given to raft. ok is false while the batcher is
// quiesced.
func (l *leadership) nextEntry(now id.Time) (count int, body []byte, tick, ok bool) {
	sum := l.machine.summary()
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.quiesced {
		return 0, nil, false, false
	}
	l.countSubmitLocked()
	fill := func(from [][]byte, bytes *int) [][]byte {
		for len(from) > 0 && count < fsm.MaxBatch-1 && (count == 0 || len(body)+len(from[0]) <= bundleBytes) {
			body = append(body, from[0]...)
			*bytes -= len(from[0])
			from[0] = nil
			from = from[1:]
			count++
		}
		return from
	}
	if l.urgent = fill(l.urgent, &l.urgentBytes); len(l.urgent) == 0 {
		l.renewWaits = false
		l.queue = fill(l.queue, &l.queueBytes)
	}
	if l.tickDue(sum, now) {
		body = fsm.Proposal{Command: fsm.Tick{}}.Encode(body)
		count++
		tick, l.tickInFlight = true, true
	}
	return count, body, tick, true
}

func (l *leadership) countSubmitLocked() {
	l.lastSubmit = l.clock.Mono()
	l.submitted++
	l.inFlight = append(l.inFlight, l.lastSubmit)
}

// submit stamps an entry and gives it to raft. The entry must have been counted before.
func (l *leadership) submit(count int, body []byte) raft.ApplyFuture {
	stamp := fsm.Stamp{
		Term: l.term, Now: l.clusterTime.advance(l.clock.Mono(), l.stalled()),
		Wall: id.Wall(l.clock.Now().UnixMicro()),
	}
	if c := l.machine.confirmed.Load(); c != nil {
		stamp.Check = *c // only a hash that a majority has, because replicas of release 0.1.0 stop if theirs differs
	}
	return l.raft.Apply(fsm.EncodeEntry(nil, stamp, count, body), enqueueTimeout)
}

// awaitEntry waits until an entry is applied here. Any error ends the leadership. The
// entry may or may not be committed, and the streams send its commands again.
func (l *leadership) awaitEntry(f flight) error {
	err := f.future.Error()
	if err == nil {
		if res, ok := f.future.Response().(result); !ok || res.term != l.term {
			err = fmt.Errorf("an entry of term %d was appended in another", l.term)
		}
	}
	l.entryFinished(f.tick)
	<-l.slots
	return err
}

func (l *leadership) entryFinished(tick bool) {
	l.mu.Lock()
	l.finished++
	l.inFlight = l.inFlight[1:]
	if tick {
		l.tickInFlight = false
	}
	close(l.changed)
	l.changed = make(chan struct{})
	l.mu.Unlock()
	poke(l.wake)
}

// stalled reports whether the oldest entry in flight has waited for so long that cluster
// time must stop. The disk, the network or the majority is too slow then.
func (l *leadership) stalled() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.inFlight) > 0 && l.clock.Mono()-l.inFlight[0] > stallTime
}

func (l *leadership) end(err error) error {
	l.mu.Lock()
	if l.ended = err; err == nil {
		l.ended = errors.New("ended")
	}
	l.urgent, l.queue = nil, nil
	close(l.changed)
	l.changed = make(chan struct{})
	l.mu.Unlock()
	return err
}

// awaitApplied waits until every entry that was given to raft so far is applied here.
func (l *leadership) awaitApplied(ctx context.Context) error {
	l.mu.Lock()
	target, opened := l.submitted, l.opened
	l.mu.Unlock()
	if !opened {
		return ErrNoLeader
	}
	for {
		l.mu.Lock()
		reached, changed, over := l.finished >= target, l.changed, l.ended
		l.mu.Unlock()
		if over != nil {
			return ErrNoLeader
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
// returns an error and the batcher goes on.
func (l *leadership) quiesce(ctx context.Context) (resume func(), err error) {
	set := func(resting bool) {
		l.mu.Lock()
		l.quiesced = resting
		l.mu.Unlock()
		poke(l.wake)
	}
	set(true)
	if err := l.awaitApplied(ctx); err != nil {
		set(false)
		return nil, err
	}
	return func() { set(false) }, nil
}
