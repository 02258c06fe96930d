package join

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"moniker/cluster/internal/base"
	"moniker/cluster/internal/replica"
	"moniker/cluster/internal/view"
	"moniker/fsm"
	"moniker/fsm/member"
	"moniker/transport"
)

const (
	lookEvery    = 50 * time.Millisecond // until the node admits users
	explainAfter = 3 * time.Second       // of that, so that an ordinary join logs nothing
	compareEvery = 2 * time.Second
)

// Shared is the configuration that all nodes of a cluster share. The zero value is none.
type Shared struct {
	Peers  []string            // the addresses of all voters
	Secret transport.JoinToken // see transport.SecretToken
}

// Entry decides when a node with a Shared configuration admits users, and compares that configuration
// with the cluster. Its methods are safe for concurrent use.
type Entry struct {
	env     *base.Env
	view    *view.View
	machine *replica.Machine
	cluster Cluster
	shared  Shared

	open, ready *base.Latch
	awaits      atomic.Value // a string
}

// NewEntry returns an Entry. Without peers, it is open.
func NewEntry(env *base.Env, v *view.View, m *replica.Machine, c Cluster, shared Shared) *Entry {
	e := &Entry{env: env, view: v, machine: m, cluster: c, shared: shared, open: base.NewLatch(), ready: base.NewLatch()}
	if len(shared.Peers) == 0 {
		e.open.Set()
		e.ready = env.Ready
	}
	return e
}

// Open is set when the node may admit users.
func (e *Entry) Open() *base.Latch { return e.open }

// Ready is set when the node may admit users and has served.
func (e *Entry) Ready() *base.Latch { return e.ready }

// Awaits returns why Open is not set, or nothing.
func (e *Entry) Awaits() string {
	why, _ := e.awaits.Load().(string)
	return why
}

// Run opens the entry as soon as it may. It returns then, or when ctx ends.
func (e *Entry) Run(ctx context.Context) {
	voted, began, logged := e.view.HasVote(e.env.Self), e.env.Clock.Boot(), ""
	for !e.open.IsSet() && ctx.Err() == nil {
		why := e.missing()
		if why == "" && (voted || !e.view.HasVote(e.env.Self) || e.cluster.Read(ctx) == nil) { // after Read, a new vote is committed
			e.awaits.Store("")
			e.open.Set()
			break
		}
		e.awaits.Store(why)
		if why != "" && why != logged && e.env.Clock.Boot()-began >= explainAfter {
			e.env.Log.Warn("this node admits no users yet: " + why)
			logged = why
		}
		base.Pause(ctx, lookEvery)
	}
	select {
	case <-e.env.Ready.Done():
		if e.open.IsSet() {
			e.ready.Set()
		}
	case <-ctx.Done():
	}
}

// missing returns why the node must not admit users yet, or nothing. A new node waits for its vote, so that
// an operator who replaces one node after the other never takes the majority away. A new cluster waits
// for all peers, so that no user's data is on one disk only.
func (e *Entry) missing() string {
	if m, _ := e.view.Member(e.env.Self); m.Role != member.NonVoter && !e.view.HasVote(e.env.Self) {
		return "it is catching up with the leader, and has no vote"
	}
	unused := false
	e.machine.View(func(s *fsm.State) { unused = s.Epoch() == 0 && s.Lease().Last() == 0 })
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
	case own == "" || secret.Fingerprint == own && !secret.Inherited:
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
