package incarnation

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"moniker/cluster/internal/base"
	"moniker/cluster/internal/view"
	"moniker/fsm/id"
)

const (
	waitingAfter        = 2 * time.Second        // the node enters the Waiting state after this long without an answer
	clockDriftDivisor   = 50                     // the clock rates of two machines may differ by 1/50 = 2%
	leaseMargin         = 250 * time.Millisecond // safety margin at the end of a lease, during which the node already stops acting
	healthCheckInterval = 100 * time.Millisecond // max age of a health sample; less than leaseMargin
	stableCheckInterval = time.Second            // time between samples while no timeout is near; less than waitingAfter and the limit of a disk stall
)

// HealthMonitor determines whether the node may act for its users, and caches the result. It wakes every seat when
// the health state changes.
type HealthMonitor struct {
	env      *base.Env
	view     *view.View
	renewer  *Renewer
	diskBusy func() time.Duration
	changed  base.Signal // signaled when the health state has changed, so that the seats are woken

	evalMu sync.Mutex // held while a sample is taken, so that concurrent callers wait and share the result
	newest atomic.Pointer[healthSample]

	leaders, waiting, readOnly atomic.Int64 // counters returned by Counts
}

// healthSample is the health of a node at one moment. It is immutable.
type healthSample struct {
	state       HealthState
	since       time.Duration // when the node entered the current state, on the boot clock
	lastServing time.Duration // when the node was last serving, or else when the process started, on the boot clock
	at          time.Duration // when this sample was taken, on the boot clock
	stableFor   time.Duration // how long the node keeps serving unless the Renewer reports a change; zero or stableCheckInterval
	removed     bool
	leader      string
	diskStall   time.Duration // how long the disk has been stalled; zero if it is not
	timeStalled time.Duration // see HealthMonitor.TimeStalled
}

// NewHealthMonitor returns a HealthMonitor in the Starting state. diskBusy returns the age of the oldest disk operation
// in flight, or zero.
func NewHealthMonitor(r *Renewer, v *view.View, diskBusy func() time.Duration) *HealthMonitor {
	m := &HealthMonitor{env: r.env, view: v, renewer: r, diskBusy: diskBusy, changed: base.NewSignal()}
	now := m.env.Clock.Boot()
	m.newest.Store(&healthSample{at: -healthCheckInterval, since: now, lastServing: now})
	return m
}

// Counts returns how often the node has seen a new leader or term, entered the Waiting state, and entered the
// ReadOnly state.
func (m *HealthMonitor) Counts() (leaders, waiting, readOnly int64) {
	return m.leaders.Load(), m.waiting.Load(), m.readOnly.Load()
}

// TimeStalled returns the total time for which the node has not served because its disk was stalled.
func (m *HealthMonitor) TimeStalled() time.Duration { return m.newest.Load().timeStalled }

// Run samples the node's health periodically and whenever the Renewer reports a change, until ctx ends. It logs
// changes and wakes the seats. It needs its own goroutine because the Renewer's goroutine may be blocked on a dead
// leader, which is exactly when health matters.
func (m *HealthMonitor) Run(ctx context.Context) {
	fast, slow := time.NewTicker(healthCheckInterval), time.NewTicker(stableCheckInterval)
	defer fast.Stop()
	defer slow.Stop()
	announced := m.newest.Load()
	logged := loggedHealth{lastServing: announced.lastServing}
	var leader loggedLeader
	for removed := m.env.Removed.Done(); ; {
		ticker := fast
		stableFor := m.newest.Load().stableFor
		if stableFor > 0 {
			ticker = slow
		}
		idleFrom := m.env.Clock.Boot()
		select {
		case <-ctx.Done():
			return
		case <-removed:
			removed = nil
			m.currentSample(true)
		case <-m.renewer.changed:
			m.currentSample(true)
		case <-ticker.C:
			m.currentSample(false)
		case <-m.changed: // a caller of Health has found a change
		}
		m.logProcessPause(m.env.Clock.Boot() - idleFrom - stableFor)
		v := m.newest.Load()
		if !m.env.IsStopping() { // a stopping node is expected to lose its lease and its peers
			leader = m.logLeaderChange(leader)
			logged = m.logHealthChange(logged, *v)
		}
		if v.hasUserVisibleChange(announced) {
			announced = v
			m.renewer.wake.Notify() // its timer is late if the machine has slept
			for _, s := range m.renewer.seats.list() {
				s.wake()
			}
		}
	}
}

// currentSample returns a health sample that is at most healthCheckInterval old. If force is set, it always takes a
// new sample.
func (m *HealthMonitor) currentSample(force bool) *healthSample {
	if v := m.newest.Load(); !force && m.isFresh(v) {
		return v
	}
	m.evalMu.Lock()
	defer m.evalMu.Unlock()
	prev := m.newest.Load()
	if !force && m.isFresh(prev) {
		return prev // another goroutine has just taken a sample
	}
	now := m.env.Clock.Boot()
	e := m.collectInputs(now)
	v := &healthSample{state: e.healthState(), since: prev.since, lastServing: prev.lastServing, at: now, removed: e.removed}
	v.diskStall, v.timeStalled = m.view.DiskStall(), prev.timeStalled
	if v.diskStall > 0 {
		v.timeStalled += now - prev.at
	}
	if v.state != prev.state {
		v.since = now
		switch v.state {
		case Waiting:
			m.waiting.Add(1)
		case ReadOnly:
			m.readOnly.Add(1)
		}
	}
	if v.state == Serving {
		v.lastServing = now
	} else if prev.state == Serving {
		v.lastServing = min(now, prev.at+prev.stableFor)
	}
	if e.after(stableCheckInterval).healthState() == Serving && m.diskBusy() == 0 {
		v.stableFor = stableCheckInterval
	}
	if leader, _, ok := m.view.Leader(); ok {
		v.leader = m.view.NameOf(leader)
	}
	m.newest.Store(v)
	if v.hasUserVisibleChange(prev) {
		m.changed.Notify() // wake Run, in case the caller is another goroutine
	}
	return v
}

func (m *HealthMonitor) isFresh(v *healthSample) bool {
	return m.env.Clock.Boot()-v.at < healthCheckInterval
}

// hasUserVisibleChange reports whether v and o differ in a way that users must be shown.
func (v *healthSample) hasUserVisibleChange(o *healthSample) bool {
	return v.state != o.state || v.removed != o.removed
}

// collectInputs gathers the values that determine the health state. Times are read from the boot clock. An applied
// renewal or command proves that the lease was valid at the time it was first sent.
func (m *HealthMonitor) collectInputs(now time.Duration) healthInputs {
	r := m.renewer
	f := r.readLease()
	oldest, pending := m.renewer.stream.OldestSendTime()
	_, _, known := m.view.Leader()
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, at := range r.sentAt {
		if !pending || at < oldest {
			oldest, pending = at, true
		}
	}
	e := healthInputs{
		started:     r.incarnation != 0 && (r.confirmedAt != 0 || r.live),
		removed:     f.removed,
		live:        r.live && f.live && f.newest == r.incarnation,
		leaderKnown: known, maxUnanswered: m.renewer.timing.AdjustTimeout(waitingAfter), age: now - r.confirmedAt, ttl: f.ttl, lease: f.lease, grace: f.grace,
	}
	if pending {
		e.unanswered = now - oldest
	}
	return e
}

// healthInputs holds the values that determine a node's health state.
type healthInputs struct {
	started       bool          // an incarnation of this process was registered
	removed       bool          // the node is no longer a member
	live          bool          // the incarnation is live in this node's state
	leaderKnown   bool          // a leader is known
	age           time.Duration // time since the latest applied renewal or command was first sent
	unanswered    time.Duration // time since the oldest unapplied renewal or command was first sent
	maxUnanswered time.Duration // how long a command may go unanswered before the node enters the Waiting state
	ttl           time.Duration // current value of the lease.ttl setting
	lease         time.Duration // lease duration granted by the latest renewal that this node has applied; zero if no incarnation is live
	grace         time.Duration
}

// after returns the inputs as they are at worst once d has passed without an answer.
func (h healthInputs) after(d time.Duration) healthInputs {
	h.age += d
	h.unanswered += d
	return h
}

func (h healthInputs) healthState() HealthState {
	lease := h.ttl
	if h.lease > 0 {
		lease = min(lease, h.lease) // a longer ttl applies only from the next renewal on
	}
	lease -= lease/clockDriftDivisor + leaseMargin
	switch {
	case h.removed:
		return Lost
	case !h.started:
		return Starting
	case h.age > lease+h.grace-h.grace/clockDriftDivisor:
		return Lost
	case h.age > lease || !h.live:
		return ReadOnly
	case !h.leaderKnown || h.unanswered > h.maxUnanswered:
		return Waiting
	}
	return Serving
}

// Health returns the node's health, based on a sample that is at most healthCheckInterval old.
func (m *HealthMonitor) Health() Health {
	v := m.currentSample(false)
	now := m.env.Clock.Boot()
	h := Health{State: v.state, For: now - v.since, Removed: v.removed, Leader: v.leader, DiskStalled: v.diskStall > 0}
	if v.state != Serving {
		h.Away = now - v.lastServing
	}
	return h
}

// LastHealthState returns the health state from the latest sample. Unlike Health, it never waits for the state
// machine's lock.
func (m *HealthMonitor) LastHealthState() HealthState { return m.newest.Load().state }

// HealthState is a node's health state, which determines whether it may act for its users. Each node computes its own
// state locally.
type HealthState byte

// The health states of a node. Serving, Waiting, ReadOnly and Lost are ordered from best to worst.
const (
	Starting HealthState = iota // the node's incarnation is not registered yet
	Serving                     // connected to a leader, with a valid lease
	Waiting                     // no leader is known or an answer has taken over 2 s, so user input is queued
	ReadOnly                    // the node's lease may have expired, so the node must not act for its users
	Lost                        // both the lease and the grace period may have expired, or the node was removed; other users may have claimed its nicknames
)

// String returns the name of the health state, as used in log messages.
func (s HealthState) String() string {
	return [...]string{"starting", "serving", "waiting", "read-only", "lost"}[s]
}

// Health is a node's health state and how long the node has been in it.
type Health struct {
	State   HealthState
	For     time.Duration // time since the node entered the current state
	Away    time.Duration // time since the node last served users, or since the process started; zero while it is serving
	Removed bool          // the node is no longer a member, so it is in the Lost state, its sessions have ended, and their nicknames are in the grace period
	Leader  string        // name of the leader; empty if none is known

	DiskStalled bool // the node does not serve because it waits for its disk
}

// logPauseAfter is how long an iteration of Run may take before it is logged as a process pause. The time
// excludes stableCheckInterval, so the pause may have been that much longer.
const logPauseAfter = 2 * time.Second

// logProcessPause warns that the process was paused if an iteration of Run took at least logPauseAfter. Without this
// warning, the log would show only the symptoms of the pause, which look like faults of the leader and the clients.
func (m *HealthMonitor) logProcessPause(elapsed time.Duration) {
	if elapsed >= logPauseAfter {
		m.env.Log.Warn("this node did not run: its process or machine was paused, or is overloaded", "for", elapsed.Round(100*time.Millisecond))
	}
}

// loggedLeader is the leader that was last logged, with its term.
type loggedLeader struct {
	node id.Node
	term uint64
	lost time.Duration // since when no leader is known, on the boot clock; zero while one is known
}

// logLeaderlessAfter is how long a node must be without a leader before it logs a warning. It is longer than a normal
// handover. Package raftlog separately logs a leader that stops responding.
const logLeaderlessAfter = time.Second

// logLeaderChange logs the leader if it has changed since the last call. It returns the value to pass to the next
// call.
func (m *HealthMonitor) logLeaderChange(logged loggedLeader) loggedLeader {
	leader, _, ok := m.view.Leader()
	now, at := loggedLeader{node: leader, term: m.view.Term()}, m.env.Clock.Boot()
	if !ok && logged.lost == 0 {
		logged.lost = at
	}
	switch {
	case m.view.DiskStall() > 0: // logHealthChange names the cause
		return logged
	case !ok && (logged.node == "" || at-logged.lost < logLeaderlessAfter || m.env.Removed.IsSet()):
		return logged
	case !ok:
		m.env.Log.Warn("no leader is known", "before", m.view.NameOf(logged.node), "term", now.term)
	case m.view.NameOf(leader) == string(leader):
		return logged // a new node does not have the names of the others yet
	case now.node != logged.node || now.term != logged.term:
		m.leaders.Add(1)
		m.env.Log.Info(m.view.NameOf(leader)+" leads", "term", now.term)
	}
	return now
}

// logWaitingAfter is how long the node must be in the Waiting state before it logs a warning. It is longer than a
// normal election.
const logWaitingAfter = 1500 * time.Millisecond

// loggedHealth records what was last logged about the node's health.
type loggedHealth struct {
	last        HealthState   // health state at the previous call of logHealthChange
	logged      HealthState   // last health state that was logged
	lastServing time.Duration // when the node was last serving before the outage, on the boot clock
	diskStall   time.Duration // how long the disk had been stalled at the previous call of logHealthChange
}

// logHealthChange logs the node's health state if it has changed since the last call. It returns the value to pass to
// the next call.
func (m *HealthMonitor) logHealthChange(t loggedHealth, now healthSample) loggedHealth {
	leader := now.leader
	if leader == "" {
		leader = "unknown"
	}
	if now.state != t.last {
		m.env.Log.Debug("standing", "is", now.state.String(), "was", t.last.String(), "leader", leader)
		t.last = now.state
	}
	if now.state != Serving {
		t.lastServing = now.lastServing
	}
	switch {
	case now.diskStall > 0 && t.diskStall == 0:
		m.env.Log.Warn("the disk is stalled: this node does not lead or serve until it continues")
		t.logged = max(t.logged, Waiting) // the other nodes are not to blame
	case now.diskStall == 0 && t.diskStall > 0:
		m.env.Log.Info("the disk continues", "after", t.diskStall.Round(100*time.Millisecond))
	}
	t.diskStall = now.diskStall
	if now.state == t.logged || now.state == Starting || (now.state == Waiting && now.at-now.since < logWaitingAfter) {
		return t
	}
	switch now.state {
	case Waiting:
		m.env.Log.Warn("no answer from the other nodes: users' input is queued", "leader", leader)
	case ReadOnly:
		m.env.Log.Warn("read-only: the lease of this node may have ended, so it must not act for its users", "leader", leader)
	case Lost:
		if !now.removed { // membership.RemovalWatcher logs a removal
			m.env.Log.Warn("lost: the nicknames of its users may belong to others by now", "leader", leader)
		}
	case Serving:
		if t.logged != Starting {
			m.env.Log.Info("this node serves again", "after", (now.since - t.lastServing).Round(100*time.Millisecond), "leader", leader)
		}
	}
	t.logged = now.state
	return t
}
