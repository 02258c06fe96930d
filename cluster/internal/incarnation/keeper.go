package incarnation

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"moniker/cluster/internal/base"
	"moniker/cluster/internal/outbox"
	"moniker/cluster/internal/replica"
	"moniker/cluster/internal/timing"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/member"
	"moniker/fsm/setting"
)

const (
	maxPendingRenewals = 64 // unapplied renewals whose time of sending is kept
	sweepEvery         = 20 // steps between two searches for stray sessions
)

// Hooks connect a Keeper with other parts. They must not block.
type Hooks struct {
	Began     func()              // a new incarnation is live
	Committed func(time.Duration) // see cluster.Config.Committed; may be nil
}

// Sender sends a command outside of streams to the leader. leader.Forwarder is one.
type Sender interface {
	SendUrgent(ctx context.Context, from id.Incarnation, c fsm.Command) error
}

// Keeper registers this node's incarnation and renews its lease. When the state has
// ended the incarnation, it begins the next.
type Keeper struct {
	env     *base.Env
	machine *replica.Machine
	timing  *timing.Timing
	stream  *outbox.Stream
	seats   *Seats
	leader  Sender
	random  func() uint64
	hooks   Hooks
	wake    base.Signal
	changed base.Signal  // wakes the Judge
	lost    atomic.Int64 // see Lost
	urged   atomic.Bool  // see RenewSoon
	reads   readQueue

	mu            sync.Mutex
	incarnation   id.Incarnation // the one that is live, or is being registered
	replaces      id.Incarnation // the incarnation before it
	firstRegister time.Duration  // boot clock when Register was first sent
	lastRegister  time.Duration  // boot clock when Register was last sent
	live          bool
	counter       uint64
	sentAt        map[uint64]time.Duration // boot clock when each unapplied renewal was first sent
	confirmed     time.Duration            // boot clock when the newest applied renewal or command was first sent
	renewedAt     time.Duration            // boot clock when a renewal was last sent
	steps         int                      // steps and strays belong to the goroutine of Run
	strays        int                      // how often in a row the state had too many sessions
}

// NewKeeper returns a Keeper without an incarnation. random gives the numbers of incarnations.
func NewKeeper(seats *Seats, t *timing.Timing, leader Sender, random func() uint64, hooks Hooks) *Keeper {
	return &Keeper{
		env: seats.env, machine: seats.machine, timing: t, stream: seats.stream, seats: seats, leader: leader, random: random, hooks: hooks,
		wake: base.NewSignal(), changed: base.NewSignal(), sentAt: map[uint64]time.Duration{}, reads: readQueue{seats: seats},
	}
}

// LeaderChanged sends again what the last leader may have lost. It does not block.
func (k *Keeper) LeaderChanged() {
	k.stream.Rewind()
	k.wake.Poke()
	k.changed.Poke()
}

// RenewSoon renews the lease at the next step, for a caller that needs a new entry in the log.
func (k *Keeper) RenewSoon() { k.urged.Store(true) }

// Lost returns how often other nodes have ended an incarnation of this process.
func (k *Keeper) Lost() int64 { return k.lost.Load() }

// Propose adds a command to the stream and waits until this node has applied it. See
// cluster.Node.Propose.
func (k *Keeper) Propose(ctx context.Context, c fsm.Command) (fsm.Answer, error) {
	var inc id.Incarnation
	if err := awaitLive(ctx, k.env, k.machine, func() (bool, error) {
		inc = k.stream.Incarnation()
		return inc != 0, nil
	}); err != nil {
		return fsm.Answer{}, err
	}
	wait := outbox.NewWait()
	k.stream.Propose(inc, c, false, wait.Done)
	return wait.Result(ctx, k.env.Stopped())
}

// awaitLive calls try whenever an incarnation may have begun, until it finds one or fails.
func awaitLive(ctx context.Context, env *base.Env, m *replica.Machine, try func() (live bool, err error)) error {
	for {
		changed := m.Changed()
		if live, err := try(); live || err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return base.ErrNoLeader
		case <-env.Stopped().Done():
			return base.ErrUnsent
		case <-changed:
		}
	}
}

// Run keeps the incarnation alive until ctx ends.
func (k *Keeper) Run(ctx context.Context) {
	timer := time.NewTicker(100 * time.Millisecond)
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-k.wake:
		case <-timer.C:
		}
		k.step(ctx)
	}
}

// leaseView is what the state has of this node.
type leaseView struct {
	member  bool
	removed bool
	newest  id.Incarnation // the newest registered incarnation
	live    bool
	counter uint64
	ttl     time.Duration // the current setting
	lease   time.Duration // length of the lease given by the newest renewal applied here; zero if no incarnation is live
	grace   time.Duration
	carried int
}

// readLease reads the state.
func (k *Keeper) readLease() leaseView {
	var f leaseView
	k.machine.View(func(s *fsm.State) {
		m, ok := s.Members().Member(k.env.Self)
		f.removed = ok && m.Role == member.Removed
		f.member = ok && !f.removed
		f.newest, f.live = m.Incarnation, s.Lease().Live(m.Incarnation)
		i, _ := s.Lease().Incarnation(m.Incarnation)
		f.counter = i.Counter
		if f.live {
			f.lease = base.Duration(i.Deadline.Sub(i.Renewed))
		}
		f.carried = s.Lease().Carried(m.Incarnation)
		f.ttl = base.Duration(s.Settings().Span(setting.LeaseTTL))
		f.grace = base.Duration(s.Settings().Span(setting.LeaseGrace))
	})
	if k.env.Removed.IsSet() { // another member may have reported it before this node's state has it
		f.member, f.removed = false, true
	}
	return f
}

// step reads the state and takes the next step.
func (k *Keeper) step(ctx context.Context) {
	f := k.readLease()
	now := k.env.Clock.Boot()
	k.mu.Lock()
	if k.env.Leaving.IsSet() {
		k.mu.Unlock()
		return
	}
	switch {
	case f.live && f.newest == k.incarnation && !k.live:
		k.beginLocked(now)
		k.mu.Unlock()
		k.began(f.newest)
		return
	case f.live && f.newest == k.incarnation:
		k.mu.Unlock()
		k.renew(ctx, f, now)
		return
	}
	k.live = false
	switch {
	case k.incarnation == 0, f.newest != k.replaces:
		// This is the first try, or the last one can no longer succeed: its incarnation
		// has ended, or another process registered. A number is never used twice.
		k.incarnation = id.Incarnation(k.random() | 1) // never zero
		k.replaces, k.firstRegister = f.newest, now
	case now-k.lastRegister < base.ResendInterval:
		k.mu.Unlock()
		return
	}
	k.lastRegister = now
	register := fsm.Register{
		Node: k.env.Self, Incarnation: k.incarnation, Replaces: k.replaces,
		Peer: k.env.Peer, SSH: k.env.SSH, Version: k.env.Level,
	}
	k.mu.Unlock()
	switch {
	case f.member:
		_ = k.leader.SendUrgent(ctx, 0, register) // step tries again if this fails
	case k.env.Found && !f.removed:
		_ = k.leader.SendUrgent(ctx, 0, fsm.Found{
			Cluster: k.env.Cluster, Node: k.env.Self, Name: k.env.Name,
			Peer: k.env.Peer, SSH: k.env.SSH, Level: k.env.Level,
		})
	}
}

// beginLocked records that the incarnation is live.
func (k *Keeper) beginLocked(now time.Duration) {
	k.live = true
	k.counter = 0
	clear(k.sentAt)
	k.confirmed = k.firstRegister
	k.renewedAt = now
}

// renew sends a renewal a third of the ttl after the last one, and every second while the
// newest one is not applied. It sends further ones for read positions.
func (k *Keeper) renew(ctx context.Context, f leaseView, now time.Duration) {
	k.sweepSessions(f)
	k.mu.Lock()
	inFlight, since := k.counter > f.counter, now-k.renewedAt
	k.mu.Unlock()
	every := f.ttl / fsm.RenewalsPerTTL
	var renewals [][]fsm.Position
	if inFlight {
		every = min(every, k.timing.Stretch(base.ProgressTimeout))
	} else {
		renewals = k.reads.next(f.newest, every, now)
	}
	if len(renewals) == 0 && (k.urged.Swap(false) || since >= every) {
		renewals = append(renewals, nil)
	}
	for _, reads := range renewals {
		if k.leader.SendUrgent(ctx, f.newest, fsm.Renew{Incarnation: f.newest, Counter: k.countRenewal(now), Reads: reads}) != nil {
			return
		}
	}
}

// countRenewal records that a renewal is sent, and returns its counter.
func (k *Keeper) countRenewal(now time.Duration) uint64 {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.counter++
	if len(k.sentAt) >= maxPendingRenewals {
		delete(k.sentAt, k.counter-1) // keeps the oldest, which says since when there is no answer
	}
	k.sentAt[k.counter], k.renewedAt = now, now
	return k.counter
}

// recordRenewals records which renewals this node has applied.
func (k *Keeper) recordRenewals() {
	k.mu.Lock()
	waiting := len(k.sentAt) > 0
	k.mu.Unlock()
	if !waiting {
		return
	}
	counter := k.readLease().counter
	k.mu.Lock()
	for c, at := range k.sentAt {
		if c <= counter {
			k.confirmed = max(k.confirmed, at)
			delete(k.sentAt, c)
		}
	}
	k.mu.Unlock()
}

// confirm records that a command which was first sent at this time was applied. That
// proves as much as a renewal.
func (k *Keeper) confirm(first time.Duration) {
	k.mu.Lock()
	k.confirmed = max(k.confirmed, first)
	k.mu.Unlock()
}

// sweepSessions detaches sessions that the state lists under this incarnation although the
// node does not have them. There should be none, but such a session would hold its name
// for ever.
func (k *Keeper) sweepSessions(f leaseView) {
	k.steps++
	if k.steps%sweepEvery != 0 {
		return
	}
	if f.carried <= k.seats.attached(f.newest)+k.seats.endsPending() {
		k.strays = 0
		return
	}
	k.strays++
	if k.strays < 2 {
		return // a command that attaches or detaches a session may be in flight
	}
	k.strays = 0
	k.seats.detachStrays(f.newest)
}

// Exit ends the incarnation on purpose, and waits until the state shows that or ctx ends.
func (k *Keeper) Exit(ctx context.Context) {
	k.env.Leaving.Set()
	k.mu.Lock()
	inc := k.incarnation
	k.mu.Unlock()
	for {
		changed := k.machine.Changed()
		if f := k.readLease(); !f.live || f.newest != inc {
			return
		}
		_ = k.leader.SendUrgent(ctx, inc, fsm.Exit{Incarnation: inc})
		select {
		case <-ctx.Done():
			return
		case <-changed:
		case <-time.After(base.ResendInterval):
		}
	}
}
