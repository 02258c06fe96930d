package membership

import (
	"context"
	"slices"
	"time"

	"github.com/hashicorp/raft"
	"golang.org/x/time/rate"

	"moniker/cluster/internal/base"
	"moniker/cluster/internal/peer"
	"moniker/cluster/internal/replica"
	"moniker/cluster/internal/timing"
	"moniker/cluster/internal/view"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/member"
)

const (
	reconcileEvery = time.Second
	changeTimeout  = 5 * time.Second
	warnEvery      = 30 * time.Second
)

// Hooks connect a Reconciler with other parts.
type Hooks struct {
	OpenTerm      func() (term uint64, ok bool)                          // see leader.Leadership
	HandOver      func(context.Context) error                            // see leader.Handover.ToAny
	Propose       func(context.Context, fsm.Command) (fsm.Answer, error) // see incarnation.Keeper
	LostElsewhere func() bool                                            // see raftguard.Configuration
	BeginMove     func(context.Context, id.Node, string) (end func())    // see raftguard.Transport
}

// Reconciler changes raft's configuration.
type Reconciler struct {
	env     *base.Env
	view    *view.View
	machine *replica.Machine
	timing  *timing.Timing
	peers   *peer.Peers
	hooks   Hooks
	wake    base.Signal

	warnRemoval  rate.Sometimes // that a voter cannot be removed yet
	warnHandover rate.Sometimes // that this node cannot hand over yet
}

// NewReconciler returns a Reconciler.
func NewReconciler(env *base.Env, v *view.View, m *replica.Machine, t *timing.Timing, peers *peer.Peers, hooks Hooks) *Reconciler {
	return &Reconciler{
		env: env, view: v, machine: m, timing: t, peers: peers, hooks: hooks, wake: base.NewSignal(),
		warnRemoval: rate.Sometimes{Interval: warnEvery}, warnHandover: rate.Sometimes{Interval: warnEvery},
	}
}

// Wake makes Run look at once. It does not block.
func (r *Reconciler) Wake() { r.wake.Poke() }

// Run brings raft's configuration in line with the members in the state while this node leads, until
// ctx ends. It waits until the leadership is open, because the state of a new leader may be older than
// raft's configuration, and would undo its changes.
func (r *Reconciler) Run(ctx context.Context) {
	look := time.NewTicker(reconcileEvery)
	defer look.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-r.wake:
		case <-look.C:
		}
		for r.step(ctx) {
		}
	}
}

// step takes one step, and reports whether another may follow at once.
func (r *Reconciler) step(ctx context.Context) bool {
	term, open := r.hooks.OpenTerm()
	if !open {
		return false
	}
	// A leader never takes its own vote away, because it could be deposed with the only copy of that entry.
	// If the handover fails, the other steps continue, because a successor may have to be promoted first.
	if (r.view.IsOutgoing(r.env.Self) || !r.view.HasVote(r.env.Self)) && r.handOver(ctx) {
		return false
	}
	members, servers := r.view.Members(), r.view.Servers()
	c := plan(members, servers,
		func(node id.Node) bool { return r.caughtUp(ctx, node) },
		func(node id.Node) bool { return node != r.env.Self && r.canSpare(ctx, node, servers) })
	if addr, ok := r.view.VoterAt(r.env.Self); c.kind == noChange && ok && r.hooks.LostElsewhere() {
		c = change{repeat, r.env.Self, string(addr)}
	}
	if c.kind == noChange {
		return r.forgetOne(ctx, members)
	}
	if c.kind == readdress {
		if r.view.Raft().Barrier(changeTimeout).Error() != nil { // raft waits for earlier changes to be committed, which may need this follower
			return false
		}
		defer r.hooks.BeginMove(ctx, c.id, c.addr)()
	}
	if now, open := r.hooks.OpenTerm(); !open || now != term { // the plan took time, and another node may have led meanwhile
		return false
	}
	err := r.changeServers(c).Error() // not bounded by ctx, see batcher.start in package leader
	if err != nil {
		r.env.Log.Warn("changing raft's members failed", "node", r.view.NameOf(c.id), "why", err)
		return false
	}
	r.env.Log.Info("changed raft's members", "node", r.view.NameOf(c.id), "change", c.kind.String())
	return true
}

// handOver reports whether this node has handed its leadership over.
func (r *Reconciler) handOver(ctx context.Context) bool {
	err := r.hooks.HandOver(ctx)
	if err != nil && r.view.Leads() && !r.env.IsEnding() {
		r.warnHandover.Do(func() {
			r.env.Log.Warn("this node cannot hand leadership over yet: it needs another voter that is up to date and can dial a majority")
		})
	}
	return err == nil
}

func (r *Reconciler) changeServers(c change) raft.Future {
	server, addr := raft.ServerID(c.id), raft.ServerAddress(c.addr)
	switch c.kind {
	case addNonVoter:
		return r.view.Raft().AddNonvoter(server, addr, 0, changeTimeout)
	case promote, repeat:
		return r.view.Raft().AddVoter(server, addr, 0, changeTimeout)
	case demote:
		return r.view.Raft().DemoteVoter(server, 0, changeTimeout)
	case remove:
		return r.view.Raft().RemoveServer(server, 0, changeTimeout)
	}
	if r.view.HasVote(c.id) {
		return r.view.Raft().AddVoter(server, addr, 0, changeTimeout)
	}
	return r.view.Raft().AddNonvoter(server, addr, 0, changeTimeout)
}

// caughtUp reports whether a node lacks at most base.MaxLag entries and shall still be a voter. The
// node may have been removed or demoted meanwhile, and its operator may have switched it off.
func (r *Reconciler) caughtUp(ctx context.Context, node id.Node) bool {
	ctx, cancel := r.timing.Within(ctx, base.AskTimeout)
	defer cancel()
	report, err := r.peers.Report(ctx, node)
	if err != nil || report.Applied+base.MaxLag < r.view.Applied() {
		return false
	}
	if own, _ := r.peers.Report(ctx, r.env.Self); own.Admits && report.Process != 0 && !report.Admits {
		return false // it fetches the CA's key first, so that this is not lost with the first voters
	}
	m, ok := r.view.Member(node)
	return ok && m.Role == member.Voter
}

// canSpare reports whether the other voters could decide without one: a majority of them
// has applied everything that this node has. An answer alone is not enough, because raft
// may have backed off from a voter that was away, and does not replicate to it for many
// seconds.
func (r *Reconciler) canSpare(ctx context.Context, without id.Node, servers []raft.Server) bool {
	ctx, cancel := r.timing.Within(ctx, base.AskTimeout)
	defer cancel()
	var voters []id.Node
	for _, s := range servers {
		if s.Suffrage == raft.Voter && id.Node(s.ID) != without {
			voters = append(voters, id.Node(s.ID))
		}
	}
	applied, up := r.view.Applied(), 0
	for _, has := range base.Each(voters, func(v id.Node) bool { return r.peers.AwaitApplied(ctx, v, applied) }) {
		if has {
			up++
		}
	}
	if up > len(voters)/2 {
		return true
	}
	r.warnRemoval.Do(func() {
		r.env.Log.Warn("a voter cannot be removed yet, because too few of the others are up to date", "node", r.view.NameOf(without), "up_to_date", up, "of", len(voters))
	})
	return false
}

// forgetOne deletes a node from the state that was removed long ago and has left raft's
// configuration. It reports whether it did.
func (r *Reconciler) forgetOne(ctx context.Context, members []member.Member) bool {
	i := slices.IndexFunc(members, func(m member.Member) bool {
		due := fsm.Query(r.machine.View, func(s *fsm.State) bool { return s.Members().MayForget(m.ID, s.Time()) })
		return due && !r.view.IsServer(m.ID)
	})
	if i < 0 {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, changeTimeout)
	defer cancel()
	if a, err := r.hooks.Propose(ctx, fsm.ForgetMember{Node: members[i].ID}); err != nil || a.Code != fsm.OK {
		return false
	}
	r.env.Log.Info("forgot a node that was removed long ago", "node", members[i].Name, "id", members[i].ID)
	return true
}
