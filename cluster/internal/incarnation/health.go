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
	waitingAfter = 2 * time.Second        // after this time without an answer, the node counts as Waiting
	clockDrift   = 50                     // two machines' clocks may differ by 1/50 = 2 %
	leaseMargin  = 250 * time.Millisecond // the part of a lease that a node does not use
	judgeEvery   = 100 * time.Millisecond // age limit of a verdict; less than leaseMargin
)

// Judge decides how the node may act for its users, and keeps the newest verdict. When
// the standing changes, it wakes every seat.
type Judge struct {
	env     *base.Env
	view    *view.View
	keeper  *Keeper
	changed base.Signal // the standing has changed, and the seats do not know yet

	judging sync.Mutex // held by the goroutine that judges, so that others wait and share its verdict
	newest  atomic.Pointer[verdict]

	leaders, waiting, readOnly atomic.Int64 // see Counts
}

// verdict is the health of a node at one moment. It never changes.
type verdict struct {
	standing    Standing
	since       time.Duration // boot clock when the current standing began
	lastServing time.Duration // boot clock when the node last was Serving, or when the process started
	at          time.Duration // boot clock when this verdict was made
	removed     bool
	leader      string
}

// NewJudge returns the Judge of a node that is Starting.
func NewJudge(k *Keeper, v *view.View) *Judge {
	j := &Judge{env: k.env, view: v, keeper: k, changed: base.NewSignal()}
	now := j.env.Clock.Boot()
	j.newest.Store(&verdict{at: -judgeEvery, since: now, lastServing: now})
	return j
}

// Counts returns how often the node has seen a new leader or term, has begun Waiting, and has become
// ReadOnly.
func (j *Judge) Counts() (leaders, waiting, readOnly int64) {
	return j.leaders.Load(), j.waiting.Load(), j.readOnly.Load()
}

// Run updates the verdict ten times a second and when the Keeper reports a change, until ctx ends. It logs
// changes and wakes the seats. It has a goroutine of its own, because the goroutine that
// renews the lease may wait for a dead leader, and that is when the verdict matters.
func (j *Judge) Run(ctx context.Context) {
	timer := time.NewTicker(judgeEvery)
	defer timer.Stop()
	announced := j.newest.Load()
	logged := loggedStanding{lastServing: announced.lastServing}
	var leader loggedLeader
	for removed := j.env.Removed.Done(); ; {
		idleFrom := j.env.Clock.Boot()
		select {
		case <-ctx.Done():
			return
		case <-removed:
			removed = nil
			j.judge(true)
		case <-j.keeper.changed:
			j.judge(true)
		case <-timer.C:
			j.judge(false)
		case <-j.changed: // a caller of Health has found a change
		}
		j.logPause(j.env.Clock.Boot() - idleFrom)
		v := j.newest.Load()
		if !j.env.IsEnding() { // while a node stops, it loses its lease and the other nodes on purpose
			leader = j.logLeader(leader)
			logged = j.logStanding(logged, *v)
		}
		if v.differs(announced) {
			announced = v
			for _, s := range j.keeper.seats.list() {
				s.wake()
			}
		}
	}
}

// judge returns a verdict that is at most judgeEvery old. If anew is set, it makes a new
// one.
func (j *Judge) judge(anew bool) *verdict {
	if v := j.newest.Load(); !anew && j.fresh(v) {
		return v
	}
	j.judging.Lock()
	defer j.judging.Unlock()
	was := j.newest.Load()
	if !anew && j.fresh(was) {
		return was // another goroutine has just made it
	}
	now := j.env.Clock.Boot()
	e := j.gather(now)
	v := &verdict{standing: e.judge(), since: was.since, lastServing: was.lastServing, at: now, removed: e.removed}
	if v.standing != was.standing {
		v.since = now
		switch v.standing {
		case Waiting:
			j.waiting.Add(1)
		case ReadOnly:
			j.readOnly.Add(1)
		}
	}
	if v.standing == Serving {
		v.lastServing = now
	}
	if leader, _, ok := j.view.Leader(); ok {
		v.leader = j.view.NameOf(leader)
	}
	j.newest.Store(v)
	if v.differs(was) {
		j.changed.Poke() // Run may not be the caller
	}
	return v
}

func (j *Judge) fresh(v *verdict) bool { return j.env.Clock.Boot()-v.at < judgeEvery }

// differs reports whether users must see a change.
func (v *verdict) differs(o *verdict) bool { return v.standing != o.standing || v.removed != o.removed }

// gather collects what the standing depends on. Times are read from the boot clock. A
// renewal or command that was applied proves that the lease was valid when it was first
// sent.
func (j *Judge) gather(now time.Duration) evidence {
	k := j.keeper
	f := k.readLease()
	oldest, pending := j.keeper.stream.Oldest()
	_, _, known := j.view.Leader()
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, at := range k.sentAt {
		if !pending || at < oldest {
			oldest, pending = at, true
		}
	}
	e := evidence{
		started: k.incarnation != 0 && (k.confirmed != 0 || k.live),
		removed: f.removed,
		live:    k.live && f.live && f.newest == k.incarnation,
		known:   known, late: j.keeper.timing.Stretch(waitingAfter), age: now - k.confirmed, ttl: f.ttl, lease: f.lease, grace: f.grace,
	}
	if pending {
		e.unanswered = now - oldest
	}
	return e
}

// evidence is what a standing depends on.
type evidence struct {
	started    bool          // an incarnation of this process was registered
	removed    bool          // the node is no longer a member
	live       bool          // the incarnation is live in this node's state
	known      bool          // a leader is known
	age        time.Duration // since the newest applied renewal or command was first sent
	unanswered time.Duration // since the oldest unapplied one was first sent
	late       time.Duration // how long that may be
	ttl        time.Duration // the current setting
	lease      time.Duration // length of the lease given by the newest renewal applied here; zero if no incarnation is live
	grace      time.Duration
}

func (e evidence) judge() Standing {
	lease := e.ttl
	if e.lease > 0 {
		lease = min(lease, e.lease) // a longer ttl applies only from the next renewal on
	}
	lease -= lease/clockDrift + leaseMargin
	switch {
	case e.removed:
		return Lost
	case !e.started:
		return Starting
	case e.age > lease+e.grace-e.grace/clockDrift:
		return Lost
	case e.age > lease || !e.live:
		return ReadOnly
	case !e.known || e.unanswered > e.late:
		return Waiting
	}
	return Serving
}

// Health returns the newest verdict, which is at most judgeEvery old.
func (j *Judge) Health() Health {
	v := j.judge(false)
	now := j.env.Clock.Boot()
	h := Health{Standing: v.standing, For: now - v.since, Removed: v.removed, Leader: v.leader}
	if v.standing != Serving {
		h.Away = now - v.lastServing
	}
	return h
}

// LastStanding returns the standing of the last verdict. Unlike Health, it never waits for the state's lock.
func (j *Judge) LastStanding() Standing { return j.newest.Load().standing }

// Standing says how a node may act for its users. The node decides that itself.
type Standing byte

// Standings. The later ones are worse, except for Starting.
const (
	Starting Standing = iota // its incarnation is not registered yet
	Serving                  // connected to a leader, with a valid lease
	Waiting                  // no leader is known, or an answer is over 2 s late, so users' input waits
	ReadOnly                 // its lease may have ended, so it must not act for its users
	Lost                     // the grace period may have ended as well, or the node was removed, so other users may own the names
)

// String returns the standing as the log shows it.
func (s Standing) String() string {
	return [...]string{"starting", "serving", "waiting", "read-only", "lost"}[s]
}

// Health is a node's standing and how long it has lasted.
type Health struct {
	Standing Standing
	For      time.Duration // since the current standing began
	Away     time.Duration // since the node last was Serving, or since the process started; zero while it is Serving
	Removed  bool          // it is no longer a member: it is Lost, its names are in grace, and its sessions have ended
	Leader   string        // name of the leader; empty if none is known
}

// logPauseAfter is how long a round of Run may take before that is logged.
const logPauseAfter = 2 * time.Second

// logPause logs that the process has stood still, if a round of Run has taken so long. The other lines of that
// moment blame the leader and the clients.
func (j *Judge) logPause(round time.Duration) {
	if round >= logPauseAfter {
		j.env.Log.Warn("this node did not run: its process or machine was paused, or is overloaded", "for", round.Round(100*time.Millisecond))
	}
}

// loggedLeader is the leader that was last logged, with its term.
type loggedLeader struct {
	node id.Node
	term uint64
	seen time.Duration // boot clock when a leader was last known
}

// logLeaderlessAfter is how long a node is without a leader before it logs that. A handover takes less. A
// leader that falls silent has a line of package raftlog.
const logLeaderlessAfter = time.Second

// logLeader logs the leader if it has changed since the last call, and returns what is
// logged by now.
func (j *Judge) logLeader(logged loggedLeader) loggedLeader {
	leader, _, ok := j.view.Leader()
	now := loggedLeader{leader, j.view.Term(), j.env.Clock.Boot()}
	switch {
	case !ok && (logged.node == "" || now.seen-logged.seen < logLeaderlessAfter || j.env.Removed.IsSet()):
		return logged
	case !ok:
		j.env.Log.Warn("no leader is known", "before", j.view.NameOf(logged.node), "term", now.term)
	case j.view.NameOf(leader) == string(leader):
		return logged // a new node does not have the names of the others yet
	case now.node != logged.node || now.term != logged.term:
		j.leaders.Add(1)
		j.env.Log.Info(j.view.NameOf(leader)+" leads", "term", now.term)
	}
	return now
}

// logWaitingAfter is how long users' input may wait before that is logged. An election
// takes less.
const logWaitingAfter = 1500 * time.Millisecond

// loggedStanding is what was last logged about the node's standing.
type loggedStanding struct {
	last        Standing      // standing at the last call
	logged      Standing      // last standing that was logged
	lastServing time.Duration // boot clock when the node was Serving before the trouble began
}

// logStanding logs the node's standing if it has changed since the last call, and returns
// what is logged by now.
func (j *Judge) logStanding(t loggedStanding, now verdict) loggedStanding {
	leader := now.leader
	if leader == "" {
		leader = "unknown"
	}
	if now.standing != t.last {
		j.env.Log.Debug("standing", "is", now.standing.String(), "was", t.last.String(), "leader", leader)
		t.last = now.standing
	}
	if now.standing != Serving {
		t.lastServing = now.lastServing
	}
	if now.standing == t.logged || now.standing == Starting || (now.standing == Waiting && now.at-now.since < logWaitingAfter) {
		return t
	}
	switch now.standing {
	case Waiting:
		j.env.Log.Warn("no answer from the other nodes: what users type waits", "leader", leader)
	case ReadOnly:
		j.env.Log.Warn("read-only: the lease of this node may have ended, so it must not act for its users", "leader", leader)
	case Lost:
		if !now.removed { // membership.Removal logs a removal
			j.env.Log.Warn("lost: the names of its users may belong to others by now", "leader", leader)
		}
	case Serving:
		if t.logged != Starting {
			j.env.Log.Info("connected to the other nodes again", "after", (now.since - t.lastServing).Round(100*time.Millisecond), "leader", leader)
		}
	}
	t.logged = now.standing
	return t
}
