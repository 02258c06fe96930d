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
	"moniker/fsm/member"
	"moniker/transport"
)

const (
	lookEvery    = 50 * time.Millisecond // until the node may be ready
	explainAfter = 3 * time.Second       // of that, so that an ordinary join logs nothing
	compareEvery = 2 * time.Second
)

// Shared is the configuration that all nodes of a cluster share. The zero value is none.
type Shared struct {
	Peers  []string            // the addresses of all voters
	Secret transport.JoinToken // see transport.SecretToken
}

// newKey is 1 in the store of a node that has joined and has not been ready yet.
const newKey = "moniker.new"

// Entry decides when a node admits users and is ready, and compares its Shared configuration with the
// cluster. Its methods are safe for concurrent use.
type Entry struct {
	env     *base.Env
	view    *view.View
	machine *replica.Machine
	cluster Cluster
	shared  Shared
	store   *store.Store
	isNew   bool // see newKey

	open, ready *base.Latch
	awaits      atomic.Value // a string
}

// NewEntry returns an Entry. Without peers, it is open. Raft must not have started on the store.
func NewEntry(env *base.Env, v *view.View, m *replica.Machine, c Cluster, shared Shared, s *store.Store) (*Entry, error) {
	e := &Entry{env: env, view: v, machine: m, cluster: c, shared: shared, store: s, open: base.NewLatch(), ready: base.NewLatch()}
	used, err := raft.HasExistingState(s.Log, s.Stable, s.Snapshots)
	if err == nil && !used && !env.Found {
		err = s.Stable.SetUint64([]byte(newKey), 1)
	}
	if err != nil {
		return nil, fmt.Errorf("record whether the node is new: %w", err)
	}
	mark, _ := s.Stable.GetUint64([]byte(newKey)) // most stores do not have it
	e.isNew = mark == 1
	if len(shared.Peers) == 0 {
		e.open.Set()
		if !e.isNew {
			e.ready = env.Ready
		}
	}
	return e, nil
}

// Open is set when the node may admit users.
func (e *Entry) Open() *base.Latch { return e.open }

// Ready is set when the node may admit users and has served.
func (e *Entry) Ready() *base.Latch { return e.ready }

// Awaits returns why Ready is not set, or nothing if the node only has to serve for that.
func (e *Entry) Awaits() string {
	why, _ := e.awaits.Load().(string)
	return why
}

// Copies reports whether the node is new, knows a leader, and is not ready yet.
func (e *Entry) Copies() bool {
	_, _, known := e.view.Leader()
	return e.isNew && known && !e.ready.IsSet()
}

// Run opens the entry and makes it ready as soon as it may. It returns then, or when ctx ends.
func (e *Entry) Run(ctx context.Context) {
	voted := e.view.HasVote(e.env.Self)
	began := e.env.Clock.Boot()
	logged := ""
	for ; ctx.Err() == nil; base.Pause(ctx, lookEvery) {
		why := e.missing()
		e.awaits.Store(why)
		if why == "" && (e.open.IsSet() || voted || !e.view.HasVote(e.env.Self) || e.cluster.Read(ctx) == nil) { // after Read, a new vote is committed
			break
		}
		if why != "" && why != logged && e.env.Clock.Boot()-began >= explainAfter {
			logged = why
			if e.open.IsSet() {
				e.env.Log.Warn("this node is not ready yet: " + why)
			} else {
				e.env.Log.Warn("this node admits no users yet: " + why)
			}
		}
	}
	if ctx.Err() != nil || (e.isNew && e.store.Write("record that the node is ready", func() error { return e.store.Stable.SetUint64([]byte(newKey), 0) }) != nil) {
		return
	}
	e.open.Set()
	select {
	case <-e.env.Ready.Done():
		e.ready.Set()
	case <-ctx.Done():
	}
}

// missing returns why the node must not be ready yet, or nothing. A new node waits for its archive, so that an
// operator who replaces one node after the other never takes the last copy of a message away.
func (e *Entry) missing() string {
	if len(e.shared.Peers) > 0 {
		if why := e.missingVote(); why != "" {
			return why
		}
	}
	if !e.isNew {
		return ""
	}
	if !e.env.Ready.IsSet() { // so it does not know its gaps
		return "it is catching up with the leader"
	}
	if e.cluster.Archive().Filling() {
		return "it is copying the archive from the other nodes"
	}
	return ""
}

// missingVote returns why a node with peers must not admit users yet, or nothing. A new node waits for its vote,
// so that an operator who replaces one node after the other never takes the majority away. A new cluster
// waits for all peers, so that no user's data is on one disk only.
func (e *Entry) missingVote() string {
	if m, _ := e.view.Member(e.env.Self); m.Role != member.NonVoter && !e.view.HasVote(e.env.Self) {
		return "it is catching up with the leader, and has no vote"
	}
	unused := fsm.Query(e.machine.View, func(s *fsm.State) bool { return s.Epoch() == 0 && s.Lease().Last() == 0 })
	// A peer that an operator has demoted or removed is not awaited.
	arrived := map[string]bool{}
	for _, m := range e.view.Members() {
		if _, known := arrived[m.Name]; !known || m.Role != member.Removed {
			arrived[m.Name] = m.Role != member.Voter || e.view.HasVote(m.ID)
		}
	}
	maps.DeleteFunc(arrived, func(_ string, has bool) bool { return !has })
	if all := len(e.shared.Peers); unused && max(len(arrived), len(e.view.Voters())) < all {
		if !e.env.Ready.IsSet() { // so the state may lack its newest entries
			return "it is not in touch with a majority of the nodes"
		}
		return fmt.Sprintf("a new cluster needs all %d peers as voters, and has %d", all, len(e.view.Voters()))
	}
	return ""
}

// Compare registers the secret if this cluster has never had one, and warns when the configuration does not
// fit the cluster, until ctx ends.
func (e *Entry) Compare(ctx context.Context) {
	if e.shared.Secret.ID == "" && len(e.shared.Peers) == 0 {
		return
	}
	select {
	case <-e.env.Ready.Done():
	case <-ctx.Done():
	}
	for logged := [2]string{}; ctx.Err() == nil; base.Pause(ctx, compareEvery) {
		for i, warning := range [...]string{e.compareSecret(ctx), e.comparePeers()} {
			if warning != "" && warning != logged[i] {
				e.env.Log.Warn(warning)
			}
			logged[i] = warning
		}
	}
}

func (e *Entry) compareSecret(ctx context.Context) (warning string) {
	var secret member.Secret
	var had bool
	e.machine.View(func(s *fsm.State) { secret, had = s.Members().Secret() })
	own := e.shared.Secret.Fingerprint()
	switch {
	case own == "" || (secret.Fingerprint == own && !secret.Inherited):
	case e.view.Level() < fsm.KindSetSecret.Level():
		return "no node can join by the secret before 'moniker admin upgrade'"
	case had && !secret.Inherited:
		return "no node can join by this node's secret, because the cluster has revoked or replaced it: see 'moniker admin token secret show'"
	default:
		_, _ = e.cluster.Propose(ctx, fsm.SetSecret{Fingerprint: own, First: true}) // Compare tries again if this fails
	}
	return ""
}

func (e *Entry) comparePeers() (warning string) {
	var missing []string
	for _, m := range e.view.Members() {
		if m.Role == member.Voter && !slices.ContainsFunc(e.shared.Peers, func(addr string) bool { return strings.EqualFold(addr, m.Peer) }) {
			missing = append(missing, m.Name+" at "+m.Peer)
		}
	}
	if len(missing) == 0 || len(e.shared.Peers) == 0 {
		return ""
	}
	return "--peers must name all voters, so that lost disks cannot cause a second cluster. It lacks " + strings.Join(missing, ", ")
}
