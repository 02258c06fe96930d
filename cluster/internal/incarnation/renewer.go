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
	maxPendingRenewals = 64                     // max number of unapplied renewals whose send time is tracked
	sweepInterval      = 2 * time.Second        // time between two sweeps for stray sessions
	stepInterval       = 100 * time.Millisecond // background work waits for a multiple of this, so that close deadlines share one wake-up
	roundTolerance     = 500 * time.Millisecond // a regular renewal that is sent this long before a round counts for that round
)

// Hooks connect a Renewer to other components. They must not block.
type Hooks struct {
	IncarnationLive func()              // called when a new incarnation has become live
	Committed       func(time.Duration) // see cluster.Config.Committed; may be nil
}

// Sender sends a command directly to the leader, bypassing the stream. leader.Forwarder implements it.
type Sender interface {
	SendUrgent(ctx context.Context, from id.Incarnation, c fsm.Command) error
}

// Renewer registers this node's incarnation and renews its lease, which also renews the nicknames claimed on this
// node. When the incarnation expires or ends otherwise, the Renewer registers a new one.
type Renewer struct {
	env              *base.Env
	machine          *replica.Machine
	timing           *timing.Timing
	stream           *outbox.Stream
	seats            *Seats
	leader           Sender
	random           func() uint64
	hooks            Hooks
	wake             base.Signal
	changed          base.Signal  // wakes the HealthMonitor
	incarnationsLost atomic.Int64 // how often other nodes have ended this process's incarnation
	renewRequested   atomic.Bool  // set by RenewSoon
	reads            readPositionQueue

	mu            sync.Mutex
	incarnation   id.Incarnation // the incarnation that is live or being registered
	replaces      id.Incarnation // the previous incarnation, which the current one replaces
	firstRegister time.Duration  // when the Register command was first sent, on the boot clock
	lastRegister  time.Duration  // when the Register command was last sent, on the boot clock
	live          bool
	counter       uint64
	sentAt        map[uint64]time.Duration // when each unapplied renewal was first sent, on the boot clock
	confirmedAt   time.Duration            // when the newest applied renewal or command was first sent, on the boot clock
	renewedAt     time.Duration            // when a renewal was last sent, on the boot clock
	nextRound     time.Duration            // when the next regular renewal is due, in cluster time; only the Run goroutine uses this field and the next two
	sweptAt       time.Duration            // when the last sweep ran, on the boot clock
	straySweeps   int                      // consecutive sweeps in which the state listed more sessions than this node has
}

// NewRenewer returns a Renewer that has no incarnation yet. random generates incarnation numbers.
func NewRenewer(seats *Seats, t *timing.Timing, leader Sender, random func() uint64, hooks Hooks) *Renewer {
	return &Renewer{
		env: seats.env, machine: seats.machine, timing: t, stream: seats.stream, seats: seats, leader: leader, random: random, hooks: hooks,
		wake: base.NewSignal(), changed: base.NewSignal(), sentAt: map[uint64]time.Duration{}, reads: readPositionQueue{seats: seats},
	}
}

// OnLeaderChanged triggers a resend of the commands that the previous leader may have lost. It does not block.
func (r *Renewer) OnLeaderChanged() {
	r.stream.Rewind()
	r.wake.Notify()
	r.changed.Notify()
}

// RenewSoon makes Run renew the lease. Callers use it to force a new log entry.
func (r *Renewer) RenewSoon() {
	r.renewRequested.Store(true)
	r.wake.Notify()
}

// IncarnationsLost returns how often other nodes have ended an incarnation of this process.
func (r *Renewer) IncarnationsLost() int64 { return r.incarnationsLost.Load() }

// Propose adds a command to the stream and waits until this node has applied it. See
// cluster.Node.Propose.
func (r *Renewer) Propose(ctx context.Context, c fsm.Command) (fsm.Answer, error) {
	var inc id.Incarnation
	if err := awaitLiveIncarnation(ctx, r.env, r.machine, func() (bool, error) {
		inc = r.stream.Incarnation()
		return inc != 0, nil
	}); err != nil {
		return fsm.Answer{}, err
	}
	wait := outbox.NewFuture()
	r.stream.Propose(inc, c, false, wait.Complete)
	return wait.Result(ctx, r.env.Stopped())
}

// awaitLiveIncarnation calls try each time an incarnation may have become live, until try reports a live incarnation
// or an error.
func awaitLiveIncarnation(ctx context.Context, env *base.Env, m *replica.Machine, try func() (live bool, err error)) error {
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
func (r *Renewer) Run(ctx context.Context) {
	timer := time.NewTimer(stepInterval)
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-r.wake:
		case <-timer.C:
		}
		timer.Reset(r.registerOrRenew(ctx))
	}
}

// leaseStatus is this node's membership and lease as recorded in the state machine.
type leaseStatus struct {
	member   bool
	removed  bool
	newest   id.Incarnation // the newest registered incarnation
	live     bool
	counter  uint64
	ttl      time.Duration // current value of the lease.ttl setting
	lease    time.Duration // lease duration granted by the latest renewal that this node has applied; zero if no incarnation is live
	grace    time.Duration
	sessions int
}

// readLease reads this node's membership and lease from the state machine.
func (r *Renewer) readLease() leaseStatus {
	var status leaseStatus
	r.machine.View(func(s *fsm.State) {
		m, ok := s.Members().Member(r.env.Self)
		status.removed = ok && m.Role == member.Removed
		status.member = ok && !status.removed
		status.newest, status.live = m.Incarnation, s.Lease().Live(m.Incarnation)
		i, _ := s.Lease().Incarnation(m.Incarnation)
		status.counter = i.Counter
		if status.live {
			status.lease = base.Duration(i.Deadline.Sub(i.Renewed))
		}
		status.sessions = s.Lease().Carried(m.Incarnation)
		status.ttl = base.Duration(s.Settings().Span(setting.LeaseTTL))
		status.grace = base.Duration(s.Settings().Span(setting.LeaseGrace))
	})
	if r.env.Removed.IsSet() { // a peer may report the removal before this node has applied it
		status.member, status.removed = false, true
	}
	return status
}

// registerOrRenew runs one iteration of Run. If the incarnation is live, it renews the lease when due. Otherwise it
// registers an incarnation, or bootstraps the cluster if necessary. It returns the delay until the next iteration.
func (r *Renewer) registerOrRenew(ctx context.Context) time.Duration {
	status := r.readLease()
	now := r.env.Clock.Boot()
	r.mu.Lock()
	if r.env.Leaving.IsSet() {
		r.mu.Unlock()
		return stepInterval
	}
	switch {
	case status.live && status.newest == r.incarnation && !r.live:
		r.markLiveLocked(now)
		r.mu.Unlock()
		r.nextRound = roundAfter(r.machine.EstimateTime(), status.ttl)
		r.onIncarnationLive(status.newest)
		return stepInterval
	case status.live && status.newest == r.incarnation:
		r.mu.Unlock()
		return r.renewIfDue(ctx, status, now)
	}
	r.live = false
	switch {
	case r.incarnation == 0, status.newest != r.replaces:
		// Start a new registration attempt. Any previous attempt can no longer succeed, because its incarnation has
		// ended or another process has registered. Each attempt needs a new incarnation number, because numbers are
		// never reused.
		r.incarnation = id.Incarnation(r.random() | 1) // never zero
		r.replaces, r.firstRegister = status.newest, now
	case now-r.lastRegister < base.ResendInterval:
		r.mu.Unlock()
		return stepInterval
	}
	r.lastRegister = now
	register := fsm.Register{
		Node: r.env.Self, Incarnation: r.incarnation, Replaces: r.replaces,
		Peer: r.env.Peer, SSH: r.env.SSH, Version: r.env.Level,
	}
	r.mu.Unlock()
	switch {
	case status.member:
		_ = r.leader.SendUrgent(ctx, 0, register) // a later iteration retries on failure
	case r.env.Bootstrap && !status.removed:
		_ = r.leader.SendUrgent(ctx, 0, fsm.Bootstrap{
			Cluster: r.env.Cluster, Node: r.env.Self, Name: r.env.Name,
			Peer: r.env.Peer, SSH: r.env.SSH, Level: r.env.Level,
		})
	}
	return stepInterval
}

// markLiveLocked records that the incarnation is live.
func (r *Renewer) markLiveLocked(now time.Duration) {
	r.live = true
	r.counter = 0
	clear(r.sentAt)
	r.confirmedAt = r.firstRegister
	r.renewedAt = now
}

// roundAfter returns when the first round of renewals after the cluster time t begins. Rounds begin at the multiples
// of a third of the TTL, so that the renewals of all nodes reach the leader together and can share a log entry.
func roundAfter(t, ttl time.Duration) time.Duration {
	interval := ttl / fsm.RenewalsPerTTL
	return t.Truncate(interval) + interval
}

// renewIfDue sends a renewal in each round, and every second while the latest renewal is unapplied. It does not wait
// for a round that is more than stepInterval late on the boot clock, because cluster time can pause. It sends extra
// renewals to carry read positions. It returns the delay until the next call.
func (r *Renewer) renewIfDue(ctx context.Context, status leaseStatus, now time.Duration) time.Duration {
	r.sweepStraySessions(status, now)
	r.mu.Lock()
	inFlight, since := r.counter > status.counter, now-r.renewedAt
	r.mu.Unlock()
	interval, clusterTime := status.ttl/fsm.RenewalsPerTTL, r.machine.EstimateTime()
	var renewals [][]fsm.Position
	var dueIn time.Duration
	if inFlight {
		dueIn = min(interval, r.timing.AdjustTimeout(base.ProgressTimeout)) - since
	} else {
		dueIn = min(r.nextRound-clusterTime, interval+stepInterval-since)
		renewals = r.reads.nextBatches(status.newest, interval, now)
	}
	if dueIn <= 0 {
		r.nextRound = roundAfter(clusterTime+roundTolerance, status.ttl)
	}
	if len(renewals) == 0 && (r.renewRequested.Swap(false) || dueIn <= 0) {
		renewals = append(renewals, nil)
	}
	for _, reads := range renewals {
		if r.leader.SendUrgent(ctx, status.newest, fsm.Renew{Incarnation: status.newest, Counter: r.recordSentRenewal(now), Reads: reads}) != nil {
			break
		}
	}
	if inFlight || len(renewals) > 0 {
		return stepInterval
	}
	background := min(r.reads.nextCollection(interval), r.sweptAt+sweepInterval) - now
	return min(dueIn, (background + stepInterval - 1).Truncate(stepInterval))
}

// resendUnappliedRenewal makes Run renew the lease if a renewal is unapplied, because the previous leader may have
// lost it.
func (r *Renewer) resendUnappliedRenewal() {
	r.mu.Lock()
	unapplied := len(r.sentAt) > 0
	r.mu.Unlock()
	if unapplied {
		r.RenewSoon()
	}
}

// recordSentRenewal records that a renewal is sent, and returns its counter.
func (r *Renewer) recordSentRenewal(now time.Duration) uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.counter++
	if len(r.sentAt) >= maxPendingRenewals {
		delete(r.sentAt, r.counter-1) // retain the oldest renewal, because it shows how long the leader has not answered
	}
	r.sentAt[r.counter], r.renewedAt = now, now
	return r.counter
}

// recordAppliedRenewals records which renewals this node has applied.
func (r *Renewer) recordAppliedRenewals() {
	r.mu.Lock()
	waiting := len(r.sentAt) > 0
	r.mu.Unlock()
	if !waiting {
		return
	}
	counter := r.readLease().counter
	r.mu.Lock()
	for c, at := range r.sentAt {
		if c <= counter {
			r.confirmedAt = max(r.confirmedAt, at)
			delete(r.sentAt, c)
		}
	}
	r.mu.Unlock()
}

// confirmLease records that a command has been applied. This proves that the node's lease was valid at firstSent, the
// time at which the command was first sent.
func (r *Renewer) confirmLease(firstSent time.Duration) {
	r.mu.Lock()
	r.confirmedAt = max(r.confirmedAt, firstSent)
	r.mu.Unlock()
}

// sweepStraySessions detaches sessions that the state lists under this incarnation but that have no seat on this
// node. Such sessions should never exist. The sweep is a safety net, because the node would otherwise renew their
// nicknames forever.
func (r *Renewer) sweepStraySessions(status leaseStatus, now time.Duration) {
	if now-r.sweptAt < sweepInterval {
		return
	}
	r.sweptAt = now
	if status.sessions <= r.seats.countAttached(status.newest)+r.seats.countPendingDetaches() {
		r.straySweeps = 0
		return
	}
	r.straySweeps++
	if r.straySweeps < 2 {
		return // a command that attaches or detaches a session may be in flight
	}
	r.straySweeps = 0
	r.seats.detachStraySessions(status.newest)
}

// Exit ends the incarnation gracefully. It waits until this node has applied the exit or ctx ends.
func (r *Renewer) Exit(ctx context.Context) {
	r.env.Leaving.Set()
	r.mu.Lock()
	inc := r.incarnation
	r.mu.Unlock()
	for {
		changed := r.machine.Changed()
		if status := r.readLease(); !status.live || status.newest != inc {
			return
		}
		_ = r.leader.SendUrgent(ctx, inc, fsm.Exit{Incarnation: inc})
		select {
		case <-ctx.Done():
			return
		case <-changed:
		case <-time.After(base.ResendInterval):
		}
	}
}
