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
	fetchEvery              = 10 * time.Second       // how often a node polls the others for newer secrets
	minFetchInterval        = 100 * time.Millisecond // min time between fetches; without it, two nodes that fail to exchange secrets would wake each other in a busy loop
	propagationPollInterval = 20 * time.Millisecond  // how often a node checks whether its new secrets have reached all nodes
)

// HostKeys holds a cluster's SSH host keys in PEM format. All nodes use the same keys.
type HostKeys struct {
	Version uint64 // increases with each change; zero for the cluster's initial key
	Now     []byte // the key that nodes currently present to clients
	Next    []byte // the upcoming key, which is announced to clients in advance; empty if there is none
}

// Hooks connect a Syncer to storage and to other components. SaveHostKeys and SaveCA come from cluster.Config and may
// be nil.
type Hooks struct {
	SaveHostKeys func(HostKeys) error
	SaveCA       func(transport.Credentials, *transport.Authority) error

	Read      func(context.Context) error         // see leader.Reader
	Status    func(context.Context) survey.Status // see survey.Survey
	CAChanged func()                              // called after the port has switched to a new CA
}

// Syncer holds this node's secrets and keeps them in sync with the other members. Its methods are safe for concurrent
// use.
type Syncer struct {
	env    *base.Env
	view   *view.View
	timing *timing.Timing
	port   *transport.Port
	peers  *peer.Peers
	hooks  Hooks
	wake   base.Signal

	installMu sync.Mutex // held while secrets are persisted; separate from mu so that readers do not wait for the disk

	mu        sync.Mutex
	authority *transport.Authority
	host      HostKeys
}

// New returns a Syncer that starts with the given secrets from the node's data directory, and registers it as the
// handler of peer.MsgSecrets.
func New(env *base.Env, v *view.View, t *timing.Timing, port *transport.Port, peers *peer.Peers, a *transport.Authority, host HostKeys, hooks Hooks) *Syncer {
	sy := &Syncer{env: env, view: v, timing: t, port: port, peers: peers, wake: base.NewSignal(), hooks: hooks, authority: a, host: host}
	peers.Handle(peer.MsgSecrets, sy.serveSecrets)
	return sy
}

// Get returns the CA with its key, and the host keys. The CA is nil if this node cannot admit other nodes.
func (sy *Syncer) Get() (*transport.Authority, HostKeys) {
	sy.mu.Lock()
	defer sy.mu.Unlock()
	return sy.authority, sy.host
}

// HostKeys returns the SSH host keys that this node has.
func (sy *Syncer) HostKeys() HostKeys {
	_, host := sy.Get()
	return host
}

// Wake triggers an immediate fetch of newer secrets. It does not block.
func (sy *Syncer) Wake() { sy.wake.Notify() }

// request is the payload of peer.MsgSecrets. It describes the secrets that the caller already has.
type request struct {
	hostKeys uint64 // version of the caller's host keys
	wantsKey bool   // the caller is a voter that lacks the CA key
	ca       transport.CAVersion
	pub      []byte // the caller's public key, for issuing a new certificate
}

// Serialize implements wire.Serializable.
func (r *request) Serialize(x *wire.Coder) {
	wire.Uint(x, &r.hostKeys)
	x.Bool(&r.wantsKey)
	peer.SerializeCAVersion(x, &r.ca)
	peer.SerializeSecrets(x, &r.pub)
}

// response carries the secrets that are newer than the caller's. A field is zero if the caller is up to date.
type response struct {
	host  HostKeys
	grant IssuedCredentials
}

// Serialize implements wire.Serializable.
func (r *response) Serialize(x *wire.Coder) {
	wire.Uint(x, &r.host.Version)
	peer.SerializeSecrets(x, &r.host.Now, &r.host.Next, &r.grant.Authority, &r.grant.CA, &r.grant.Cert)
}

// Run asks the other members for newer secrets until ctx ends: every 10 s, when this
// node has started, and after Wake.
func (sy *Syncer) Run(ctx context.Context) {
	ticker := time.NewTicker(fetchEvery)
	defer ticker.Stop()
	for ready := sy.env.Ready.Done(); ; {
		select {
		case <-ctx.Done():
			return
		case <-ready:
			ready = nil
		case <-sy.wake:
		case <-ticker.C:
		}
		if err := sy.fetchFromMembers(ctx); err != nil {
			sy.env.Log.Error("cannot take over the cluster's secrets", "why", err)
		}
		base.Sleep(ctx, minFetchInterval)
	}
}

// fetchFromMembers asks all other members concurrently for newer secrets, and installs any that it receives.
func (sy *Syncer) fetchFromMembers(ctx context.Context) error {
	callCtx, cancel := sy.timing.WithTimeout(ctx, base.ProgressTimeout)
	defer cancel()
	authority, host := sy.Get()
	self, _ := sy.view.Member(sy.env.Self)
	credentials, ca := sy.port.Credentials()
	req := peer.Encode(&request{host.Version, self.Role == member.Voter && authority == nil, ca, credentials.Key.Public()})
	return errors.Join(base.ParallelMap(sy.view.Members(), func(m member.Member) error {
		if m.ID == sy.env.Self || m.Role == member.Removed {
			return nil
		}
		payload, err := sy.peers.Call(callCtx, m.ID, peer.MsgSecrets, req)
		if err != nil {
			return nil // a later fetch retries
		}
		return sy.installResponse(ctx, m.ID, payload)
	})...)
}

// installResponse installs the secrets in a peer's response. It first checks that the peer has not been removed,
// because this node would pass the secrets on to all other nodes.
func (sy *Syncer) installResponse(ctx context.Context, from id.Node, payload []byte) error {
	var a response
	if err := peer.Decode(payload, &a); err != nil || (a.host.Version == 0 && len(a.grant.CA) == 0) {
		return err
	}
	if _, err := sy.readMember(ctx, from); err != nil {
		return nil // a later fetch retries if the peer is a member
	}
	if err := sy.installHostKeys(a.host); err != nil || len(a.grant.CA) == 0 {
		return err
	}
	return sy.installCredentials(a.grant)
}

// installHostKeys stores host keys if they are newer than this node's.
func (sy *Syncer) installHostKeys(host HostKeys) error {
	sy.installMu.Lock()
	defer sy.installMu.Unlock()
	if host.Version <= sy.HostKeys().Version {
		return nil
	}
	if sy.hooks.SaveHostKeys != nil {
		if err := sy.hooks.SaveHostKeys(host); err != nil {
			return err
		}
	}
	sy.mu.Lock()
	sy.host = host
	sy.mu.Unlock()
	return nil
}

// readMember looks up a member after a linearizable read. It returns ErrRemoved if the node is not a current member.
func (sy *Syncer) readMember(ctx context.Context, node id.Node) (member.Member, error) {
	ctx, cancel := sy.timing.WithTimeout(ctx, base.ProgressTimeout)
	defer cancel()
	if err := sy.hooks.Read(ctx); err != nil {
		return member.Member{}, err
	}
	m, known := sy.view.Member(node)
	if !known || m.Role == member.Removed {
		return m, base.ErrRemoved
	}
	return m, nil
}

// serveSecrets handles peer.MsgSecrets. Before sending any secret, it confirms with a linearizable read that the
// caller is still a member.
func (sy *Syncer) serveSecrets(ctx context.Context, node id.Node, payload []byte) ([]byte, error) {
	var theirs request
	if err := peer.Decode(payload, &theirs); err != nil {
		return nil, err
	}
	_, ca := sy.port.Credentials()
	authority, host := sy.Get()
	if host.Version < theirs.hostKeys || theirs.ca.After(ca) {
		sy.Wake()
	}
	var a response
	if host.Version > theirs.hostKeys {
		a.host = host
	}
	grants := authority != nil && (ca.After(theirs.ca) || (ca == theirs.ca && theirs.wantsKey))
	if a.host.Version > 0 || grants {
		m, err := sy.readMember(ctx, node)
		if err == nil && grants {
			a.grant, err = IssueCredentials(authority, m, theirs.pub)
		}
		if err != nil {
			return nil, err
		}
	}
	return peer.Encode(&a), nil
}

// SetHostKeys stores new host keys and distributes them to the other nodes. See cluster.Node.SetHostKeys.
func (sy *Syncer) SetHostKeys(ctx context.Context, keys HostKeys) (missing []string, err error) {
	keys.Version = max(sy.HostKeys().Version+1, uint64(sy.env.Clock.Now().UnixMicro())) // a timestamp, so that concurrent changes get different versions
	if err := sy.installHostKeys(keys); err != nil {
		return nil, err
	}
	return sy.propagateSecrets(ctx, func(s survey.NodeStatus) bool { return s.HostKeys >= keys.Version }), nil
}

// propagateSecrets repeatedly prompts the other nodes to fetch this node's secrets. It stops when isUpToDate is true
// for every node or when ctx ends, and ignores nodes that are leaving the cluster. It returns the names of the nodes
// that are still out of date.
func (sy *Syncer) propagateSecrets(ctx context.Context, isUpToDate func(survey.NodeStatus) bool) (missing []string) {
	ticker := time.NewTicker(propagationPollInterval)
	defer ticker.Stop()
	for {
		var without []string
		for _, s := range sy.hooks.Status(ctx).Nodes {
			if !isUpToDate(s) && !s.Leaving {
				without = append(without, s.Name)
			}
		}
		if len(without) == 0 {
			return nil
		}
		if ctx.Err() == nil || missing == nil { // ignore a round that ctx may have cut short before the nodes could respond
			missing = without
		}
		_ = sy.fetchFromMembers(ctx) // the request shows the other nodes that this node has newer secrets
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return missing
		}
	}
}

// FetchHostKeys fetches SSH host keys from the other nodes until no responding node has a newer version. See
// cluster.Node.FetchHostKeys.
func (sy *Syncer) FetchHostKeys(ctx context.Context) error {
	for ctx.Err() == nil {
		status, have := sy.hooks.Status(ctx), sy.HostKeys().Version
		if slices.ContainsFunc(status.Nodes, func(s survey.NodeStatus) bool { return s.HostKeys > have && !s.Leaving }) {
			if err := sy.fetchFromMembers(ctx); err != nil {
				return err
			}
		} else if status.Quorum {
			return nil
		}
		base.Sleep(ctx, minFetchInterval)
	}
	return base.ErrNoLeader
}
