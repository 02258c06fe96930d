package secrets

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"moniker/cluster/internal/base"
	"moniker/cluster/internal/peer"
	"moniker/cluster/internal/survey"
	"moniker/cluster/internal/timing"
	"moniker/cluster/internal/view"
	"moniker/fsm/id"
	"moniker/fsm/member"
	"moniker/fsm/wire"
	"moniker/transport"
)

const (
	fetchEvery  = 10 * time.Second       // between two questions whether others have newer secrets
	fetchPause  = 100 * time.Millisecond // at least, because two nodes that cannot give their secrets may wake each other
	spreadEvery = 20 * time.Millisecond  // between two looks whether all nodes have new secrets
)

// HostKeys are the SSH host keys of a cluster, as PEM. All nodes have the same.
type HostKeys struct {
	Version uint64 // rises with each change; zero for the key that the cluster began with
	Now     []byte // the key that nodes show to clients
	Next    []byte // the key that nodes will show; clients learn it meanwhile. Empty if there is none
}

// Hooks connect a Keeper with the disk and with other parts. See cluster.Config for the first two,
// which may be nil.
type Hooks struct {
	KeepHostKeys func(HostKeys) error
	KeepCA       func(transport.Credentials, *transport.Authority) error

	Read      func(context.Context) error         // see leader.Reader
	Status    func(context.Context) survey.Status // see survey.Survey
	CAChanged func()                              // is called when the port uses a new CA
}

// Keeper has the secrets of this node. Its methods are safe for concurrent use.
type Keeper struct {
	env    *base.Env
	view   *view.View
	timing *timing.Timing
	port   *transport.Port
	peers  *peer.Peers
	hooks  Hooks
	wake   base.Signal

	changing sync.Mutex // held while secrets are stored, which is rare and delays no reader

	mu        sync.Mutex
	authority *transport.Authority
	host      HostKeys
}

// New returns a Keeper with the secrets from the node's folder. It answers peer.MsgSecrets.
func New(env *base.Env, v *view.View, t *timing.Timing, port *transport.Port, peers *peer.Peers, a *transport.Authority, host HostKeys, hooks Hooks) *Keeper {
	k := &Keeper{env: env, view: v, timing: t, port: port, peers: peers, wake: base.NewSignal(), hooks: hooks, authority: a, host: host}
	peers.Handle(peer.MsgSecrets, k.serve)
	return k
}

// Get returns the CA with its key, which is nil if this node cannot admit others, and the host keys.
func (k *Keeper) Get() (*transport.Authority, HostKeys) {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.authority, k.host
}

// HostKeys returns the SSH host keys that this node has.
func (k *Keeper) HostKeys() HostKeys {
	_, host := k.Get()
	return host
}

// Wake makes Run fetch at once. It does not block.
func (k *Keeper) Wake() { k.wake.Poke() }

// request is the payload of peer.MsgSecrets: what the caller has.
type request struct {
	hostKeys uint64 // their version
	wantsKey bool   // it is a voter without the key of the CA
	ca       transport.CAVersion
	pub      []byte // its public key, for a new certificate
}

// Code implements wire.Coded.
func (r *request) Code(x *wire.Coder) {
	wire.Uint(x, &r.hostKeys)
	x.Bool(&r.wantsKey)
	peer.CodeCA(x, &r.ca)
	peer.CodeSecrets(x, &r.pub)
}

// answer has the secrets that are newer than those of a request. The others are zero.
type answer struct {
	host  HostKeys
	grant Grant
}

// Code implements wire.Coded.
func (a *answer) Code(x *wire.Coder) {
	wire.Uint(x, &a.host.Version)
	peer.CodeSecrets(x, &a.host.Now, &a.host.Next, &a.grant.Authority, &a.grant.CA, &a.grant.Cert)
}

// Run asks the other members for newer secrets until ctx ends: every 10 s, when this
// node has started, and after Wake.
func (k *Keeper) Run(ctx context.Context) {
	look := time.NewTicker(fetchEvery)
	defer look.Stop()
	for ready := k.env.Ready.Done(); ; {
		select {
		case <-ctx.Done():
			return
		case <-ready:
			ready = nil
		case <-k.wake:
		case <-look.C:
		}
		if err := k.fetch(ctx); err != nil {
			k.env.Log.Error("cannot take over the cluster's secrets", "why", err)
		}
		base.Pause(ctx, fetchPause)
	}
}

// fetch asks all other members at the same time.
func (k *Keeper) fetch(ctx context.Context) error {
	within, cancel := k.timing.Within(ctx, base.ProgressTimeout)
	defer cancel()
	authority, host := k.Get()
	self, _ := k.view.Member(k.env.Self)
	credentials, ca := k.port.Credentials()
	ask := peer.Encode(&request{host.Version, self.Role == member.Voter && authority == nil, ca, credentials.Key.Public()})
	return errors.Join(base.Each(k.view.Members(), func(m member.Member) error {
		if m.ID == k.env.Self || m.Role == member.Removed {
			return nil
		}
		payload, err := k.peers.Call(within, m.ID, peer.MsgSecrets, ask)
		if err != nil {
			return nil // it is asked again later, and release 0.1.0 does not know the question
		}
		return k.take(ctx, m.ID, payload)
	})...)
}

// take stores what a node's answer has. It first makes sure that the node was not removed, because
// this one would pass its secrets on to all others.
func (k *Keeper) take(ctx context.Context, from id.Node, payload []byte) error {
	var a answer
	if err := peer.Decode(payload, &a); err != nil || (a.host.Version == 0 && len(a.grant.CA) == 0) {
		return err
	}
	if _, err := k.readMember(ctx, from); err != nil {
		return nil // members are asked again later
	}
	if err := k.takeHostKeys(a.host); err != nil || len(a.grant.CA) == 0 {
		return err
	}
	return k.takeGrant(a.grant)
}

// takeHostKeys stores host keys if they are newer than this node's.
func (k *Keeper) takeHostKeys(host HostKeys) error {
	k.changing.Lock()
	defer k.changing.Unlock()
	if host.Version <= k.HostKeys().Version {
		return nil
	}
	if k.hooks.KeepHostKeys != nil {
		if err := k.hooks.KeepHostKeys(host); err != nil {
			return err
		}
	}
	k.mu.Lock()
	k.host = host
	k.mu.Unlock()
	return nil
}

// readMember returns a member from the newest state, or ErrRemoved if the node is none.
func (k *Keeper) readMember(ctx context.Context, node id.Node) (member.Member, error) {
	ctx, cancel := k.timing.Within(ctx, base.ProgressTimeout)
	defer cancel()
	if err := k.hooks.Read(ctx); err != nil {
		return member.Member{}, err
	}
	m, known := k.view.Member(node)
	if !known || m.Role == member.Removed {
		return m, base.ErrRemoved
	}
	return m, nil
}

// serve answers peer.MsgSecrets. Before it gives anything away it makes sure that this node
// knows all removals.
func (k *Keeper) serve(ctx context.Context, node id.Node, payload []byte) ([]byte, error) {
	var theirs request
	if err := peer.Decode(payload, &theirs); err != nil {
		return nil, err
	}
	_, ca := k.port.Credentials()
	authority, host := k.Get()
	if host.Version < theirs.hostKeys || theirs.ca.After(ca) {
		k.Wake()
	}
	var a answer
	if host.Version > theirs.hostKeys {
		a.host = host
	}
	grants := authority != nil && (ca.After(theirs.ca) || (ca == theirs.ca && theirs.wantsKey))
	if a.host.Version > 0 || grants {
		m, err := k.readMember(ctx, node)
		if err == nil && grants {
			a.grant, err = NewGrant(authority, m, theirs.pub)
		}
		if err != nil {
			return nil, err
		}
	}
	return peer.Encode(&a), nil
}

// SetHostKeys stores new host keys and spreads them. See cluster.Node.SetHostKeys.
func (k *Keeper) SetHostKeys(ctx context.Context, keys HostKeys) (missing []string, err error) {
	keys.Version = max(k.HostKeys().Version+1, uint64(k.env.Clock.Now().UnixMicro())) // so that two operators do not choose the same
	if err := k.takeHostKeys(keys); err != nil {
		return nil, err
	}
	return k.spread(ctx, func(s survey.NodeStatus) bool { return s.HostKeys >= keys.Version }), nil
}

// spread makes the other nodes fetch this node's secrets, until has is true of all nodes
// or ctx ends. It returns the names of those of which it is not.
func (k *Keeper) spread(ctx context.Context, has func(survey.NodeStatus) bool) (missing []string) {
	look := time.NewTicker(spreadEvery)
	defer look.Stop()
	for {
		var without []string
		for _, s := range k.hooks.Status(ctx).Nodes {
			if !has(s) && !s.Leaving {
				without = append(without, s.Name)
			}
		}
		if len(without) == 0 {
			return nil
		}
		if ctx.Err() == nil || missing == nil { // else ctx may have ended before they could answer
			missing = without
		}
		_ = k.fetch(ctx) // shows the others that there is something newer here
		select {
		case <-look.C:
		case <-ctx.Done():
			return missing
		}
	}
}

// FetchHostKeys fetches until no node that answers has newer keys. See cluster.Node.FetchHostKeys.
func (k *Keeper) FetchHostKeys(ctx context.Context) error {
	for ctx.Err() == nil {
		status, have := k.hooks.Status(ctx), k.HostKeys().Version
		if slices.ContainsFunc(status.Nodes, func(s survey.NodeStatus) bool { return s.HostKeys > have && !s.Leaving }) {
			if err := k.fetch(ctx); err != nil {
				return err
			}
		} else if status.Quorum {
			return nil
		}
		base.Pause(ctx, fetchPause)
	}
	return base.ErrNoLeader
}
