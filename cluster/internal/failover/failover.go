package failover

import (
	"context"
	"encoding/binary"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"moniker/cluster/internal/base"
	"moniker/cluster/internal/peer"
	"moniker/cluster/internal/raftguard"
	"moniker/cluster/internal/timing"
	"moniker/cluster/internal/view"
	"moniker/fsm/id"
)

// askTimeout limits a check of the leader, and a round of questions.
const askTimeout = 100 * time.Millisecond

// Watcher watches the leader for one node. Its methods are safe for concurrent use.
type Watcher struct {
	env    *base.Env
	view   *view.View
	timing *timing.Timing
	peers  *peer.Peers
	trans  *raftguard.Transport

	stood        atomic.Int64
	stoodAgainst atomic.Uint64 // the term whose leader it has last stood against
}

// New returns a Watcher, which answers peer.MsgSuspect.
func New(env *base.Env, v *view.View, t *timing.Timing, peers *peer.Peers, trans *raftguard.Transport) *Watcher {
	w := &Watcher{env: env, view: v, timing: t, peers: peers, trans: trans}
	peers.Handle(peer.MsgSuspect, w.answer)
	return w
}

// answer answers peer.MsgSuspect.
func (w *Watcher) answer(ctx context.Context, _ id.Node, payload []byte) ([]byte, error) {
	term, _ := binary.Uvarint(payload) // zero if it is malformed, which counts as over
	// Raft shows a new term only when it is stored, so this node's own election is recorded before.
	movedOn := func() bool { return w.view.Term() > term || w.stoodAgainst.Load() == term }
	var own opinion
	if !movedOn() { // judge would wait for the disk, and the answer come too late
		own, _ = w.judge(ctx, term)
	}
	own.hasMovedOn = movedOn()
	return peer.Encode(&own), nil
}

// Stood returns how often this node has stood for election before raft's time-out.
func (w *Watcher) Stood() int64 { return w.stood.Load() }

// Run watches until ctx ends. Raft must have started.
func (w *Watcher) Run(ctx context.Context) {
	next := time.NewTimer(0)
	defer next.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-next.C:
		case <-w.trans.Disconnected():
		}
		next.Reset(w.check(ctx))
	}
}

// check stands for election if that is due, and returns when to check again. A suspicion is checked
// again and again, because the other voters share it a moment later. That ends when raft's own time-out
// makes this node a candidate.
func (w *Watcher) check(ctx context.Context) time.Duration {
	term := w.view.Term()
	leader, self, known := w.view.Leader()
	if !known || self || !w.view.HasVote(w.env.Self) {
		return w.patience()
	}
	heard := w.view.Raft().LastContact()
	own, why := w.judge(ctx, term)
	if !own.suspects {
		return max(w.patience()-time.Since(w.view.Raft().LastContact()), base.RetryInterval)
	}
	voters := w.view.Voters()
	if !shouldStand(own, w.ask(ctx, voters, leader, term), len(voters)) {
		return base.RetryInterval
	}
	name := w.view.NameOf(leader)
	due := func() bool {
		if !w.follows(term) || !w.view.Raft().LastContact().Equal(heard) {
			return false
		}
		w.stoodAgainst.Store(term)
		return true
	}
	if w.trans.Campaign(ctx, due) {
		w.stood.Add(1)
		w.env.Log.Warn("a majority has lost the leader, so this node stands for election", "leader", name, "why", why)
	}
	return base.RetryInterval
}

// ask returns the opinions of the other voters about the leader of a term. A voter that does not answer
// in time, or does not know the question, suspects nothing. Once a majority has answered, the rest get as
// long again, so that a voter that is down delays little.
func (w *Watcher) ask(ctx context.Context, voters []id.Node, leader id.Node, term uint64) []opinion {
	ctx, cancel := w.timing.Within(ctx, askTimeout)
	defer cancel()
	others := slices.DeleteFunc(slices.Clone(voters), func(v id.Node) bool { return v == leader || v == w.env.Self })
	began := time.Now()
	var answers atomic.Int64
	return base.Each(others, func(voter id.Node) opinion {
		o := opinion{voter: voter}
		answer, err := w.peers.Call(ctx, voter, peer.MsgSuspect, binary.AppendUvarint(nil, term))
		if err != nil || peer.Decode(answer, &o) != nil {
			return opinion{}
		}
		if answers.Add(1) == int64(len(voters)/2) {
			time.AfterFunc(time.Since(began)+base.RetryInterval, cancel)
		}
		return o
	})
}

// judge returns this node's opinion about the leader of a term, and the reason for a suspicion.
func (w *Watcher) judge(ctx context.Context, term uint64) (own opinion, why string) {
	r := w.view.Raft()
	if r == nil || term == 0 || w.view.Term() != term || w.view.Leads() {
		return opinion{}, ""
	}
	switch {
	case w.isSilent(ctx):
		why = "it is silent"
	case w.hasEnded(ctx):
		why = "it takes no connections"
	default:
		return opinion{}, ""
	}
	own = opinion{suspects: true, voter: w.env.Self, fitness: w.fitness(term)}
	own.logTerm, own.logIndex = lastEntry(r)
	return own, why
}

// isSilent reports whether raft has heard nothing of a leader for one time-out. Raft records a contact
// only after it has stored the entries, so the time in which its own disk is busy must not count.
func (w *Watcher) isSilent(ctx context.Context) bool {
	silent := func() bool { return time.Since(w.view.Raft().LastContact()) >= w.patience() }
	if !silent() {
		return false
	}
	ctx, cancel := w.timing.Within(ctx, askTimeout)
	defer cancel()
	return w.trans.Settle(ctx) && silent()
}

// hasEnded reports whether the leader has no connection to this node, and its address refuses one. Any
// quick failure counts, because a proxy in front of a dead process accepts the connection and closes it.
func (w *Watcher) hasEnded(ctx context.Context) bool {
	leader, _, known := w.view.Leader()
	if !known || w.trans.IsConnected(leader) {
		return false
	}
	ctx, cancel := w.timing.Within(ctx, askTimeout)
	defer cancel()
	conn, err := w.peers.DialAt(ctx, peer.Proto, w.peers.Address(leader), leader)
	if err == nil {
		_ = conn.Close()
		return false
	}
	deadline, _ := ctx.Deadline() // a dial can time out a moment before ctx does
	return ctx.Err() == nil && time.Now().Before(deadline) && w.trans.Settle(ctx)
}

func (w *Watcher) fitness(term uint64) fitness {
	switch _, votes := w.view.VoterAt(w.env.Self); {
	case !votes || !w.follows(term) || !w.trans.MayLead() || w.env.IsEnding():
		return unfit
	case w.timing.Write() >= timing.SlowStep:
		return slow
	}
	return fit
}

// follows reports whether raft is a follower in this term. A candidate must not be told to stand: it
// would neither begin anew nor give way to the winner of its term.
func (w *Watcher) follows(term uint64) bool {
	return w.view.Raft().State() == raft.Follower && w.view.Term() == term
}

// patience returns raft's heartbeat time-out, which is longer in a slow cluster.
func (w *Watcher) patience() time.Duration { return w.view.Raft().ReloadableConfig().HeartbeatTimeout }

// lastEntry returns where raft's log or snapshot ends. Only Stats has the term without a read of the disk.
func lastEntry(r *raft.Raft) (term, index uint64) {
	stats := r.Stats()
	number := func(key string) uint64 {
		n, _ := strconv.ParseUint(stats[key], 10, 64)
		return n
	}
	if number("last_log_index") >= number("last_snapshot_index") {
		return number("last_log_term"), number("last_log_index")
	}
	return number("last_snapshot_term"), number("last_snapshot_index")
}
