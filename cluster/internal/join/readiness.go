package join

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"moniker/cluster/internal/base"
	"moniker/cluster/internal/replica"
	"moniker/cluster/internal/view"
	"moniker/cluster/store"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/member"
	"moniker/transport"
)

const (
	readinessPollInterval = 50 * time.Millisecond // how often Run checks whether the node can become ready
	logWaitReasonAfter    = 3 * time.Second       // long enough that an ordinary join logs no warning
	configCheckInterval   = 2 * time.Second
)

// Shared is the configuration that all nodes of a cluster share. The zero value means that there is no shared
// configuration.
type Shared struct {
	Peers  []string            // the addresses of all voters
	Secret transport.JoinToken // the join token derived from the shared secret; see transport.SecretToken

	Guessable bool // others may be able to guess the secret, so only an operator can register it
}

// newNodeKey is the stable store key whose value is 1 from the time a node joins until it first becomes ready.
const newNodeKey = "moniker.new"

// Readiness decides when a node admits users and when it is ready. It also checks the node's Shared configuration
// against the cluster. Its methods are safe for concurrent use.
type Readiness struct {
	env     *base.Env
	view    *view.View
	machine *replica.Machine
	cluster Cluster
	shared  Shared
	store   *store.Store
	isNew   bool // the node has joined but had never been ready when this process started

	levelUnknown bool // see NewReadiness

	admitsUsers, ready *base.Latch
	waitReason         atomic.Value // holds the string that WaitReason returns
}

// NewReadiness returns a Readiness. It must be called before raft is started on the store.
//
// If levelUnknown is set, the cluster may be below fsm.Oldest, and the node admits no users until its state has that
// level. The state alone cannot decide this, because it is at level 1 after each start without a snapshot.
func NewReadiness(env *base.Env, v *view.View, m *replica.Machine, c Cluster, shared Shared, s *store.Store, levelUnknown bool) (*Readiness, error) {
	r := &Readiness{
		env: env, view: v, machine: m, cluster: c, shared: shared, store: s, levelUnknown: levelUnknown,
		admitsUsers: base.NewLatch(), ready: base.NewLatch(),
	}
	used, err := raft.HasExistingState(s.Log, s.Stable, s.Snapshots)
	if err == nil && !used && !env.Bootstrap {
		err = s.Stable.SetUint64([]byte(newNodeKey), 1)
	}
	if err != nil {
		return nil, fmt.Errorf("record whether the node is new: %w", err)
	}
	mark, _ := s.Stable.GetUint64([]byte(newNodeKey)) // ignore the error, because most stores do not have the key
	r.isNew = mark == 1
	if r.admitsBeforeReady() {
		r.admitsUsers.Set()
		if !r.isNew {
			r.ready = env.Ready
		}
	}
	return r, nil
}

// admitsBeforeReady reports whether the node may admit users although it is not ready. A node without Shared.Peers may
// do so once the feature level is known.
func (r *Readiness) admitsBeforeReady() bool { return len(r.shared.Peers) == 0 && !r.AwaitsLevel() }

// AdmitsUsers returns a latch that is set when the node may admit users.
func (r *Readiness) AdmitsUsers() *base.Latch { return r.admitsUsers }

// Ready returns a latch that is set when the node may admit users and has started serving.
func (r *Readiness) Ready() *base.Latch { return r.ready }

// WaitReason returns the reason that the node is not ready. It returns "" if the node is ready, or if reaching the
// Serving state is the only remaining step.
func (r *Readiness) WaitReason() string {
	reason, _ := r.waitReason.Load().(string)
	return reason
}

// IsCopyingData reports whether the node is new, knows a leader, and is not ready yet.
func (r *Readiness) IsCopyingData() bool {
	_, _, known := r.view.Leader()
	return r.isNew && known && !r.ready.IsSet()
}

// Run sets the AdmitsUsers and Ready latches as soon as their conditions hold. It returns when both are set or ctx
// ends.
func (r *Readiness) Run(ctx context.Context) {
	wasVoter := r.view.HasVote(r.env.Self)
	began := r.env.Clock.Boot()
	logged := ""
	for ; ctx.Err() == nil; base.Sleep(ctx, readinessPollInterval) {
		reason := r.notReadyReason()
		r.waitReason.Store(reason)
		if r.admitsBeforeReady() {
			r.admitsUsers.Set()
		}
		// a successful linearizable read proves that a recent promotion is committed
		if reason == "" && (r.admitsUsers.IsSet() || wasVoter || !r.view.HasVote(r.env.Self) || r.cluster.Read(ctx) == nil) {
			break
		}
		if reason != "" && reason != logged && r.env.Clock.Boot()-began >= logWaitReasonAfter {
			logged = reason
			if r.admitsUsers.IsSet() {
				r.env.Log.Warn("this node is not ready yet: " + reason)
			} else {
				r.env.Log.Warn("this node admits no users yet: " + reason)
			}
		}
	}
	if ctx.Err() != nil || (r.isNew && r.store.Write("record that the node is ready", func() error { return r.store.Stable.SetUint64([]byte(newNodeKey), 0) }) != nil) {
		return
	}
	r.admitsUsers.Set()
	select {
	case <-r.env.Ready.Done():
		r.ready.Set()
	case <-ctx.Done():
	}
}

// notReadyReason returns the reason that the node must not become ready yet, or "" if there is none. A new node waits
// until its archive is backfilled, so that an operator who replaces nodes one by one never removes the last copy of a
// message.
func (r *Readiness) notReadyReason() string {
	if r.AwaitsLevel() && (!r.isNew || r.env.Ready.IsSet()) { // a new node has no data of its own
		return r.levelWaitReason()
	}
	if len(r.shared.Peers) > 0 {
		if reason := r.voterWaitReason(); reason != "" {
			return reason
		}
	}
	if !r.isNew {
		return ""
	}
	if !r.env.Ready.IsSet() { // the node does not know its archive's gaps until it has caught up
		return "it is catching up with the leader"
	}
	if r.cluster.Archive().Backfilling() {
		return "it is copying the archive from the other nodes"
	}
	return ""
}

// AwaitsLevel reports whether the cluster may still be below fsm.Oldest.
func (r *Readiness) AwaitsLevel() bool { return r.levelUnknown && r.view.Level() < fsm.Oldest }

// levelWaitReason says why the state has not reached fsm.Oldest, and names the nodes that hold it back.
func (r *Readiness) levelWaitReason() string {
	var names []string
	for _, node := range r.view.Nodes() {
		if m, _ := r.view.Member(node); node != r.env.Self && m.Version < fsm.Oldest {
			names = append(names, r.nameOrAddress(node))
		}
	}
	if len(names) == 0 {
		return "it is waiting for the cluster's feature level"
	}
	slices.Sort(names)
	others := strings.Join(names, ", ")
	if _, _, hasLeader := r.view.Leader(); !hasLeader { // the others may have raised the level already
		return "it is not in touch with a majority of the nodes, and its data may be from an older release. Start this release on " + others
	}
	return "the data is from an older release, and is converted when this release also runs on " + others +
		". A node of an older release may show as unreachable although it runs. If a node is lost for good: moniker admin node remove NAME"
}

// nameOrAddress returns a node's name, or its address if the state is empty and the data directory has stored no names.
func (r *Readiness) nameOrAddress(node id.Node) string {
	name := r.view.NameOf(node)
	if server, ok := r.view.Server(node); ok && name == string(node) {
		return string(server.Address)
	}
	return name
}

// voterWaitReason returns the reason that a node configured with Shared.Peers must not admit users yet, or "" if
// there is none. A new node waits until it is a voter, so that an operator who replaces nodes one by one never loses
// the quorum. A new cluster waits for all peers, so that user data is never stored on only one disk.
func (r *Readiness) voterWaitReason() string {
	if m, _ := r.view.Member(r.env.Self); m.Role != member.NonVoter && !r.view.HasVote(r.env.Self) {
		return "it is catching up with the leader, and has no vote"
	}
	unused := fsm.Query(r.machine.View, func(s *fsm.State) bool { return s.Epoch() == 0 && s.Lease().Last() == 0 })
	// Do not wait for a peer that an operator has demoted or removed.
	arrived := map[string]bool{}
	for _, m := range r.view.Members() {
		if _, known := arrived[m.Name]; !known || m.Role != member.Removed {
			arrived[m.Name] = m.Role != member.Voter || r.view.HasVote(m.ID)
		}
	}
	maps.DeleteFunc(arrived, func(_ string, has bool) bool { return !has })
	if all := len(r.shared.Peers); unused && max(len(arrived), len(r.view.Voters())) < all {
		if !r.env.Ready.IsSet() { // the local state may be missing the latest entries
			return "it is not in touch with a majority of the nodes"
		}
		return fmt.Sprintf("a new cluster needs all %d peers as voters, and has %d", all, len(r.view.Voters()))
	}
	return ""
}

// WatchSharedConfig logs a warning whenever the Shared configuration stops matching the cluster, until ctx ends. It
// also registers the shared secret if the cluster has never had one.
func (r *Readiness) WatchSharedConfig(ctx context.Context) {
	if r.shared.Secret.ID == "" && len(r.shared.Peers) == 0 {
		return
	}
	select {
	case <-r.env.Ready.Done():
	case <-ctx.Done():
	}
	for logged := [2]string{}; ctx.Err() == nil; base.Sleep(ctx, configCheckInterval) {
		for i, warning := range [...]string{r.checkOrRegisterSecret(ctx), r.checkPeerList()} {
			if warning != "" && warning != logged[i] {
				r.env.Log.Warn(warning)
			}
			logged[i] = warning
		}
	}
}

func (r *Readiness) checkOrRegisterSecret(ctx context.Context) (warning string) {
	var secret member.Secret
	var had bool
	r.machine.View(func(s *fsm.State) { secret, had = s.Members().Secret() })
	own := r.shared.Secret.Fingerprint()
	switch {
	case own == "" || (secret.Fingerprint == own && !secret.Inherited):
	case had && !secret.Inherited:
		return "no node can join by this node's secret, because the cluster has revoked or replaced it: see 'moniker admin token secret show'"
	case r.shared.Guessable && secret.Fingerprint != own:
		return "no node can join by this node's secret, because it may be a placeholder. Start the nodes with a random secret. " +
			"To use this one anyway: moniker admin token secret set"
	default:
		_, _ = r.cluster.Propose(ctx, fsm.SetSecret{Fingerprint: own, First: true}) // WatchSharedConfig retries on failure
	}
	return ""
}

func (r *Readiness) checkPeerList() (warning string) {
	var missing []string
	for _, m := range r.view.Members() {
		if m.Role == member.Voter && !slices.ContainsFunc(r.shared.Peers, func(addr string) bool { return strings.EqualFold(addr, m.Peer) }) {
			missing = append(missing, m.Name+" at "+m.Peer)
		}
	}
	if len(missing) == 0 || len(r.shared.Peers) == 0 {
		return ""
	}
	return "--peers must name all voters, so that lost disks cannot cause a second cluster. It lacks " + strings.Join(missing, ", ")
}
