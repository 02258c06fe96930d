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

// Hooks connect a Reconciler to other components.
type Hooks struct {
	EstablishedTerm    func() (term uint64, ok bool)                          // see leader.Leadership
	HandOver           func(context.Context) error                            // see leader.Handover.TransferToAnyVoter
	Propose            func(context.Context, fsm.Command) (fsm.Answer, error) // see incarnation.Renewer
	PeerLostConfig     func() bool                                            // see raftguard.ConfigurationGuard
	BeginAddressChange func(context.Context, id.Node, string) (end func())    // see raftguard.Transport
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

	warnRemoval  rate.Sometimes // rate-limits the warning that a voter cannot be removed yet
	warnHandover rate.Sometimes // rate-limits the warning that this node cannot hand over yet
}

// NewReconciler returns a Reconciler.
func NewReconciler(env *base.Env, v *view.View, m *replica.Machine, t *timing.Timing, peers *peer.Peers, hooks Hooks) *Reconciler {
	return &Reconciler{
		env: env, view: v, machine: m, timing: t, peers: peers, hooks: hooks, wake: base.NewSignal(),
		warnRemoval: rate.Sometimes{Interval: warnEvery}, warnHandover: rate.Sometimes{Interval: warnEvery},
	}
}

// Wake makes Run reconcile immediately. It does not block.
func (r *Reconciler) Wake() { r.wake.Notify() }

// Run keeps raft's configuration in line with the members in the state while this node is the leader, until ctx ends.
// A new leader first waits until it has applied all entries of earlier terms. Before that, its state may be older
// than raft's configuration, and reconciling would undo recent changes.
func (r *Reconciler) Run(ctx context.Context) {
	ticker := time.NewTicker(reconcileEvery)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-r.wake:
		case <-ticker.C:
		}
		for r.reconcileOnce(ctx) {
		}
	}
}

// reconcileOnce makes at most one change, and reports whether it should be called again immediately.
func (r *Reconciler) reconcileOnce(ctx context.Context) bool {
	term, established := r.hooks.EstablishedTerm()
	if !established {
		return false
	}
	// A leader hands leadership over instead of demoting or removing itself. Otherwise it could be deposed while
	// holding the only copy of the configuration entry. If the handover fails, continue with the other changes,
	// because a successor may have to be promoted first.
	if (r.view.IsNonVoterOrRemoved(r.env.Self) || !r.view.HasVote(r.env.Self)) && r.tryHandOver(ctx) {
		return false
	}
	members, servers := r.view.Members(), r.view.Servers()
	c := planNextChange(members, servers,
		func(node id.Node) bool { return r.isReadyForPromotion(ctx, node) },
		func(node id.Node) bool { return node != r.env.Self && r.canRemoveVoter(ctx, node, servers) })
	if addr, ok := r.view.VoterAddress(r.env.Self); c.kind == noChange && ok && r.hooks.PeerLostConfig() {
		c = configChange{resendConfig, r.env.Self, string(addr)}
	}
	if c.kind == noChange {
		return r.purgeOneRemovedMember(ctx, members)
	}
	if c.kind == updateAddress {
		if r.view.Raft().Barrier(changeTimeout).Error() != nil { // raft waits for earlier changes to be committed, which may need this follower
			return false
		}
		defer r.hooks.BeginAddressChange(ctx, c.id, c.addr)()
	}
	if now, established := r.hooks.EstablishedTerm(); !established || now != term { // the plan took time, and another node may have led meanwhile
		return false
	}
	err := r.applyChange(c).Error() // ignores ctx, because raft completes the future at the latest when leadership is lost; see batcher.start in package leader
	if err != nil {
		r.env.Log.Warn("changing raft's configuration failed", "node", r.view.NameOf(c.id), "why", err)
		return false
	}
	r.env.Log.Info("changed raft's configuration", "node", r.view.NameOf(c.id), "change", c.kind.String())
	return true
}

// tryHandOver tries to hand leadership over, and reports whether it succeeded.
func (r *Reconciler) tryHandOver(ctx context.Context) bool {
	err := r.hooks.HandOver(ctx)
	if err != nil && r.view.IsLeader() && !r.env.IsStopping() {
		r.warnHandover.Do(func() {
			r.env.Log.Warn("this node cannot hand leadership over yet: it needs another voter that is up to date and can dial a majority")
		})
	}
	return err == nil
}

func (r *Reconciler) applyChange(c configChange) raft.Future {
	server, addr := raft.ServerID(c.id), raft.ServerAddress(c.addr)
	switch c.kind {
	case addNonVoter:
		return r.view.Raft().AddNonvoter(server, addr, 0, changeTimeout)
	case promote, resendConfig:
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

// isReadyForPromotion reports whether a node lags by at most base.MaxLag entries and still has the voter role. The
// role is checked again because an operator may have removed or demoted the node in the meantime and shut it down.
func (r *Reconciler) isReadyForPromotion(ctx context.Context, node id.Node) bool {
	ctx, cancel := r.timing.WithTimeout(ctx, base.RPCTimeout)
	defer cancel()
	report, err := r.peers.Report(ctx, node)
	if err != nil || report.Applied+base.MaxLag < r.view.Applied() {
		return false
	}
	if own, _ := r.peers.Report(ctx, r.env.Self); own.HasCAKey && !report.HasCAKey {
		return false // the node must fetch the CA key first, so that the key survives the loss of the original voters
	}
	m, ok := r.view.Member(node)
	return ok && m.Role == member.Voter
}

// canRemoveVoter reports whether a majority of the other voters has applied everything that this node has, so that
// they can commit without the given voter. Being reachable is not enough, because raft may have backed off from a
// voter that was down and may not replicate to it for many seconds.
func (r *Reconciler) canRemoveVoter(ctx context.Context, voter id.Node, servers []raft.Server) bool {
	ctx, cancel := r.timing.WithTimeout(ctx, base.RPCTimeout)
	defer cancel()
	var voters []id.Node
	for _, s := range servers {
		if s.Suffrage == raft.Voter && id.Node(s.ID) != voter {
			voters = append(voters, id.Node(s.ID))
		}
	}
	applied, up := r.view.Applied(), 0
	for _, has := range base.ParallelMap(voters, func(v id.Node) bool { return r.peers.AwaitApplied(ctx, v, applied) }) {
		if has {
			up++
		}
	}
	if up > len(voters)/2 {
		return true
	}
	r.warnRemoval.Do(func() {
		r.env.Log.Warn("a voter cannot be removed yet, because too few of the others are up to date",
			"node", r.view.NameOf(voter), "up_to_date", up, "of", len(voters))
	})
	return false
}

// purgeOneRemovedMember deletes the record of one member that was removed long ago and has left raft's configuration.
// It reports whether it deleted a record.
func (r *Reconciler) purgeOneRemovedMember(ctx context.Context, members []member.Member) bool {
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
