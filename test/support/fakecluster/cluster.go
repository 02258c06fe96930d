package fakecluster

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/member"
	"moniker/fsm/setting"
	"moniker/fsm/turn"
	"moniker/test/support/fake"
	"moniker/test/support/memlog"
)

// Cluster is a fake cluster whose nodes n1 and n2 share one replica of a real state machine. The nodes implement
// host.Cluster. The replica applies every command immediately, unless it has fallen behind.
type Cluster struct {
	t                testing.TB
	N1               *Node
	N2               *Node
	Mu               sync.RWMutex // guards the log and the list of seats
	Log              *memlog.Log  // also holds the replica's state and archive
	pendingProposals []func()     // proposals queued while commits are paused
	pause            bool
	Events           fake.Feed
	seats            []*Seat

	clockMu sync.Mutex // Log.Now is written while holding both this lock and Mu, so either lock is enough to read it

	// SeatsFollowState makes each seat sync with the state after each batch, so that the seat detaches when its node
	// loses its lease. If SeatsFollowState is false, a test detaches the seat by calling Seat.ForceDetach.
	SeatsFollowState bool

	LoseAnswer atomic.Bool // if set, the next seat command is committed but reported as having an unknown result

	DeclinePosts atomic.Pointer[error] // the error with which seats decline messages; nil if seats accept messages

	BeforeSelect func()          // runs before a node reads a page of the archive; may be nil
	Lost         archival.Ranges // archive ranges whose loss an operator has accepted

	Leader  *fsm.State // the state with all entries applied; nil unless the replica can fall behind
	Behind  bool
	missed  []logEntry                     // entries that the replica has not applied yet
	Observe func(*fsm.State, []turn.Event) // called under Mu with each state that becomes visible; may be nil
}

// logEntry is an entry of the log, with one command.
type logEntry struct {
	memlog.Entry
	command fsm.Command
	seat    *Seat            // the seat that proposed the entry; may be nil
	done    func(fsm.Answer) // called when the replica has applied the entry; may be nil
	outcome fsm.Outcome      // the result of applying the entry on the replica
}

func (e logEntry) deliverResult() {
	if e.done != nil {
		e.done(e.outcome.Answers[0])
	}
}

// CatchUpMode selects how a lagging replica gets the entries that it has missed.
type CatchUpMode byte

const (
	CatchUpWithAllEvents    CatchUpMode = iota // all missed events appear in the feed
	CatchUpWithHalfOfEvents                    // the first half of the missed events has been overwritten in the feed's ring buffer
	CatchUpFromSnapshot                        // none of the missed events appear in the feed
)

// New returns a cluster with high rate limits, whose replica applies every command immediately.
func New(t testing.TB) *Cluster { return newWithHighRates(t, nil) }

// NewLagging returns a cluster whose replica can fall behind.
func NewLagging(t testing.TB) *Cluster { return newWithHighRates(t, fsm.New()) }

// The first incarnations of n1 and n2.
const (
	Incarnation1 id.Incarnation = 0xa100000000000001
	Incarnation2 id.Incarnation = 0xb200000000000002
)

func newWithHighRates(t testing.TB, leader *fsm.State) *Cluster {
	w := Bootstrap(t, leader)
	w.Set(setting.RateBurst, 10_000) // tests type faster than real users
	w.Set(setting.RateLines, 600_000)
	return w
}

// Bootstrap returns a new cluster that admits any key, and otherwise has the default settings. leader is an empty state
// if the replica must be able to fall behind, and nil otherwise.
func Bootstrap(t testing.TB, leader *fsm.State) *Cluster {
	w := NewClosed(t, leader)
	w.Set(setting.Allowlist, 0)
	return w
}

// NewClosed returns a new cluster with the default settings, so it admits nobody. leader is as for Bootstrap.
func NewClosed(t testing.TB, leader *fsm.State) *Cluster {
	w := &Cluster{t: t, Log: memlog.New(fake.Born()), Leader: leader}
	w.Log.Archive.PageWork = 50
	w.N1 = &Node{Cluster: w, ID: "SHA256:n1", Inc: Incarnation1}
	w.N2 = &Node{Cluster: w, ID: "SHA256:n2", Inc: Incarnation2}
	w.MustApply(0, fsm.Bootstrap{Cluster: "c", Node: w.N1.ID, Name: "n1", Peer: "a:1", SSH: "127.0.0.1:2201", Level: fsm.Newest})
	w.MustApply(0, fsm.Register{Node: w.N1.ID, Incarnation: w.N1.Inc, SSH: "127.0.0.1:2201", Version: fsm.Newest})
	w.MustApply(w.N1.Inc, fsm.MakeToken{ID: "t", Role: member.Voter, TTL: id.Hour})
	w.MustApply(w.N1.Inc, fsm.AddMember{Token: "t", Node: w.N2.ID, Name: "n2", Peer: "b:1", SSH: "127.0.0.1:2202"})
	w.MustApply(0, fsm.Register{Node: w.N2.ID, Incarnation: w.N2.Inc, SSH: "127.0.0.1:2202", Version: fsm.Newest})
	return w
}

// Select returns a page from the nodes' shared archive. It runs the BeforeSelect hook first.
func (w *Cluster) Select(ctx context.Context, q archival.Query) (archival.Page, error) {
	if w.BeforeSelect != nil {
		w.BeforeSelect()
	}
	p, err := w.Log.Archive.Select(ctx, q)
	p.Watermarks = append(p.Watermarks, q.Losses(w.Lost)...)
	return p, err
}

// WallTime returns the cluster's fake wall clock time. Like a real clock, it may be read inside View.
func (w *Cluster) WallTime() time.Time {
	w.clockMu.Lock()
	defer w.clockMu.Unlock()
	return w.Log.Wall()
}

// MustApply commits a command, and fails the test if it is refused.
func (w *Cluster) MustApply(from id.Incarnation, c fsm.Command) fsm.Answer {
	w.t.Helper()
	a := w.Apply(from, c)
	if a.Code != fsm.OK {
		w.t.Fatalf("%T was refused with %d", c, a.Code)
	}
	return a
}

// Apply commits a command and returns the leader's answer.
func (w *Cluster) Apply(from id.Incarnation, c fsm.Command) fsm.Answer {
	return w.commit(from, logEntry{command: c})
}

// commit appends an entry to the log and returns the leader's answer.
func (w *Cluster) commit(from id.Incarnation, e logEntry) (a fsm.Answer) {
	w.Mu.Lock()
	e.Entry = w.Log.Append(from, e.command)
	w.missed = append(w.missed, e)
	if w.Leader != nil {
		a = e.ApplyTo(w.Leader).Answers[0]
	}
	if w.Behind {
		w.Mu.Unlock()
		return a
	}
	applied, seats := w.applyMissedLocked(CatchUpWithAllEvents), slices.Clone(w.seats)
	w.Mu.Unlock()
	w.notifyApplied(applied, seats)
	return applied[0].outcome.Answers[0]
}

// FallBehind stops the replica from applying entries until CatchUp, while the leader continues to commit. The cluster
// must have a Leader state (see NewLagging).
func (w *Cluster) FallBehind() {
	w.Mu.Lock()
	defer w.Mu.Unlock()
	w.Behind = true
}

// CatchUp applies all missed entries under one lock, as a node does with a batch.
func (w *Cluster) CatchUp(how CatchUpMode) {
	w.Mu.Lock()
	w.Behind = false
	applied, seats := w.applyMissedLocked(how), slices.Clone(w.seats)
	w.Mu.Unlock()
	w.notifyApplied(applied, seats)
}

func (w *Cluster) applyMissedLocked(how CatchUpMode) (applied []logEntry) {
	applied, w.missed = w.missed, nil
	var events []turn.Event
	for i, e := range applied {
		applied[i].outcome = w.Log.Apply(e.Entry)
		events = append(events, applied[i].outcome.Events...)
		if how == CatchUpFromSnapshot {
			applied[i].outcome.Answers[0].Refusal = nil // a snapshot does not preserve refusal details
		}
	}
	switch how {
	case CatchUpWithAllEvents:
		w.Events.Publish(events)
	case CatchUpWithHalfOfEvents:
		w.Events.Skip(uint64(len(events) / 2))
		w.Events.Publish(events[len(events)/2:])
	case CatchUpFromSnapshot:
		w.Events.Skip(uint64(len(events) + 1))
	}
	if w.Observe != nil {
		w.Observe(w.Log.State, events)
	}
	return applied
}

// notifyApplied notifies seats, feed readers and proposers of the entries that the replica has applied.
func (w *Cluster) notifyApplied(applied []logEntry, seats []*Seat) {
	if w.SeatsFollowState {
		for _, entry := range applied {
			entry.deliverResult()
		}
		for _, s := range seats {
			s.syncWithState()
		}
		w.Events.Wake()
		return
	}
	for _, entry := range applied {
		for _, e := range entry.outcome.Events {
			if e.Kind == turn.Detached || e.Kind == turn.Renamed {
				for _, s := range seats {
					s.handleEvent(e)
				}
			}
		}
		for _, s := range seats {
			if slices.Contains(entry.outcome.Overtaken, s.Holds().Session) {
				s.Wake()
			}
		}
		w.Events.Wake()
		entry.deliverResult()
	}
	if len(applied) == 0 {
		w.Events.Wake()
	}
}

// AdvanceAndRenew advances cluster time and renews the leases of both nodes.
func (w *Cluster) AdvanceAndRenew(d id.Duration) {
	w.Advance(d)
	w.Apply(0, fsm.Renew{Incarnation: w.N1.Inc, Counter: uint64(w.Log.Now)})
	w.Apply(0, fsm.Renew{Incarnation: w.N2.Inc, Counter: uint64(w.Log.Now)})
	w.Apply(0, fsm.Tick{})
}

// PauseCommits queues the nodes' proposals instead of committing them, until ResumeCommits.
func (w *Cluster) PauseCommits() {
	w.Mu.Lock()
	w.pause = true
	w.Mu.Unlock()
}

// ResumeCommits commits the queued proposals in order and ends the pause.
func (w *Cluster) ResumeCommits() {
	for {
		w.Mu.Lock()
		held := w.pendingProposals
		w.pendingProposals = nil
		if len(held) == 0 {
			w.pause = false
			w.Mu.Unlock()
			return
		}
		w.Mu.Unlock()
		for _, f := range held {
			f()
		}
	}
}

// PendingProposals returns the number of proposals queued since PauseCommits.
func (w *Cluster) PendingProposals() int {
	w.Mu.RLock()
	defer w.Mu.RUnlock()
	return len(w.pendingProposals)
}

func (w *Cluster) propose(f func()) {
	w.Mu.Lock()
	if w.pause {
		w.pendingProposals = append(w.pendingProposals, f)
		w.Mu.Unlock()
		return
	}
	w.Mu.Unlock()
	f()
}

// Set changes a setting.
func (w *Cluster) Set(name setting.Name, value int64) {
	w.t.Helper()
	w.MustApply(w.N1.Inc, fsm.SetSetting{Name: name, Value: value})
}

// SuspendLogins marks the state as a restore does. The allowlist must be on, and the replica must not be behind.
func (w *Cluster) SuspendLogins() {
	w.Mu.Lock()
	defer w.Mu.Unlock()
	w.Log.State.SuspendLogins()
	if w.Leader != nil {
		w.Leader.SuspendLogins()
	}
	w.Log.Index++ // the mark takes the index of an entry
}

// ExpireEvicted expires the messages of a place that are older than those in memory, as retention does. An empty place
// means all places.
func (w *Cluster) ExpireEvicted(place string) {
	w.t.Helper()
	var oldest id.Event
	w.N1.View(func(st *fsm.State) { oldest, _ = st.History().First(place) })
	under := fsm.Query(w.N1.View, (*fsm.State).Retention)
	w.MustApply(w.N1.Inc, fsm.Expire{Under: under, Watermarks: []fsm.Watermark{{Place: place, Through: oldest.Previous()}}})
}

// NickStatus returns the current lease status of a nickname.
func (w *Cluster) NickStatus(key string) lease.Status {
	return fsm.Query(w.N1.View, func(st *fsm.State) lease.Status { return st.Lease().Nick(key) })
}

// Seats returns the seats of both nodes, oldest first.
func (w *Cluster) Seats() []*Seat {
	w.Mu.RLock()
	defer w.Mu.RUnlock()
	return slices.Clone(w.seats)
}

// ForgetSeats makes the cluster stop updating its existing seats, so that a benchmark does not measure the updates.
func (w *Cluster) ForgetSeats() { w.WithLock(func() { w.seats = nil }) }

// Advance advances cluster time without renewing any lease.
func (w *Cluster) Advance(d id.Duration) {
	w.Mu.Lock()
	defer w.Mu.Unlock()
	w.clockMu.Lock()
	defer w.clockMu.Unlock()
	w.Log.Now = w.Log.Now.Add(d)
}

// WithLock runs f while holding Mu, so that no entry is applied concurrently.
func (w *Cluster) WithLock(f func()) {
	w.Mu.Lock()
	defer w.Mu.Unlock()
	f()
}
