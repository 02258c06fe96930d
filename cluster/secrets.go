package cluster

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/member"
	"moniker/fsm/wire"
	"moniker/transport"
)

const (
	secretsEvery = 10 * time.Second       // between two questions whether others have newer secrets
	secretsPause = 100 * time.Millisecond // at least, because two nodes that cannot give their secrets may wake each other
)

// HostKeys are the SSH host keys of a cluster, as PEM. All nodes have the same.
type HostKeys struct {
	Version uint64 // rises with each change; zero for the key that the cluster began with
	Now     []byte // the key that nodes show to clients
	Next    []byte // the key that nodes will show; clients learn it meanwhile. Empty if there is none
}

// secrets is what members give each other and never put into the log: the SSH host keys, and
// for voters the CA with its key.
type secrets struct {
	wake     chan struct{} // others may have something that this node needs
	changing sync.Mutex    // held while secrets are stored, which is rare and nobody else waits for

	mu        sync.Mutex
	authority *transport.Authority // nil if this node cannot admit others
	host      HostKeys
}

func (s *secrets) get() (*transport.Authority, HostKeys) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.authority, s.host
}

// HostKeys returns the SSH host keys that this node has.
func (n *Node) HostKeys() HostKeys {
	_, host := n.secrets.get()
	return host
}

// keepSecrets asks the other members for newer secrets until ctx ends: every 10 s, and when
// this node has become a voter or has started.
func (n *Node) keepSecrets(ctx context.Context) {
	look := time.NewTicker(secretsEvery)
	defer look.Stop()
	for ready := n.Ready(); ; {
		select {
		case <-ctx.Done():
			return
		case <-ready:
			ready = nil
		case <-n.secrets.wake:
		case <-look.C:
		}
		if err := n.fetchSecrets(ctx); err != nil {
			n.log.Error("cannot take over the cluster's secrets", "why", err)
		}
		pause(ctx, secretsPause)
	}
}

// fetchSecrets asks all other members at the same time.
func (n *Node) fetchSecrets(ctx context.Context) error {
	within, cancel := context.WithTimeout(ctx, n.pace.stretch(progressTimeout))
	defer cancel()
	authority, host := n.secrets.get()
	var others []id.Node
	voter := false
	n.View(func(s *fsm.State) {
		for _, m := range s.Members().Members() {
			switch {
			case m.ID == n.config.Self:
				voter = m.Role == member.Voter
			case m.Role != member.Removed:
				others = append(others, m.ID)
			}
		}
	})
	var e wire.Encoder
	e.Uint(host.Version)
	e.Bool(voter && authority == nil)
	credentials, ca := n.port.Credentials()
	e.Uint(ca.Generation)
	e.String(ca.Fingerprint)
	e.Blob(credentials.Key.Public())
	errs := make([]error, len(others))
	var asking sync.WaitGroup
	for i, node := range others {
		asking.Go(func() {
			addr := n.address(node)
			if addr == "" {
				return
			}
			answer, err := n.peers.get(node, addr, false).Call(within, msgSecrets, e.Bytes())
			if err == nil { // others are asked again later, and release 0.1.0 does not know the question
				errs[i] = n.takeSecrets(ctx, node, answer)
			}
		})
	}
	asking.Wait()
	return errors.Join(errs...)
}

// takeSecrets stores what a node's answer to msgSecrets has. It first makes sure that the node
// was not removed, because this one would pass its secrets on to all others.
func (n *Node) takeSecrets(ctx context.Context, from id.Node, answer []byte) error {
	d := wire.NewDecoder(answer)
	blob := func() []byte { return slices.Clone(d.Blob(maxSecret)) }
	host := HostKeys{Version: d.Uint(), Now: blob(), Next: blob()}
	g := grant{authority: blob(), ca: blob(), cert: blob()}
	if d.Err() != nil || host.Version == 0 && len(g.ca) == 0 {
		return d.Err()
	}
	if _, err := n.readMember(ctx, from); err != nil {
		return nil // members are asked again later
	}
	if err := n.takeHostKeys(host); err != nil || len(g.ca) == 0 {
		return err
	}
	return n.takeGrant(g)
}

// takeHostKeys stores host keys if they are newer than this node's.
func (n *Node) takeHostKeys(host HostKeys) error {
	n.secrets.changing.Lock()
	defer n.secrets.changing.Unlock()
	if host.Version <= n.HostKeys().Version {
		return nil
	}
	if n.config.KeepHostKeys != nil {
		if err := n.config.KeepHostKeys(host); err != nil {
			return err
		}
	}
	n.secrets.mu.Lock()
	n.secrets.host = host
	n.secrets.mu.Unlock()
	n.log.Info("the SSH host keys have changed")
	return nil
}

// readMember returns a member from the newest state, or ErrRemoved if the node is none.
func (n *Node) readMember(ctx context.Context, node id.Node) (member.Member, error) {
	ctx, cancel := context.WithTimeout(ctx, n.pace.stretch(progressTimeout))
	defer cancel()
	if err := n.Read(ctx); err != nil {
		return member.Member{}, err
	}
	m, known := n.member(node)
	if !known || m.Role == member.Removed {
		return m, ErrRemoved
	}
	return m, nil
}

// serveSecrets answers msgSecrets. Before it gives anything away it makes sure that this node
// knows all removals.
func (n *Node) serveSecrets(ctx context.Context, node id.Node, payload []byte) ([]byte, error) {
	d := wire.NewDecoder(payload)
	version, wantsKey := d.Uint(), d.Bool()
	theirs := transport.CAVersion{Generation: d.Uint(), Fingerprint: d.String(maxFingerprint)}
	pub := d.Blob(maxSecret)
	if d.Err() != nil {
		return nil, d.Err()
	}
	_, ours := n.port.Credentials()
	authority, host := n.secrets.get()
	if host.Version < version || theirs.After(ours) {
		poke(n.secrets.wake)
	}
	if host.Version <= version {
		host = HostKeys{}
	}
	var g grant
	grants := authority != nil && (ours.After(theirs) || ours == theirs && wantsKey)
	if host.Version > 0 || grants {
		m, err := n.readMember(ctx, node)
		if err == nil && grants {
			g, err = newGrant(authority, m, pub)
		}
		if err != nil {
			return nil, err
		}
	}
	var e wire.Encoder
	e.Uint(host.Version)
	for _, b := range [][]byte{host.Now, host.Next, g.authority, g.ca, g.cert} {
		e.Blob(b)
	}
	return e.Bytes(), nil
}

// SetHostKeys changes the SSH host keys of all nodes, and returns the names of those that do
// not have them when ctx ends. They get them when they can be reached again. The version of
// keys is ignored.
func (n *Node) SetHostKeys(ctx context.Context, keys HostKeys) (missing []string, err error) {
	keys.Version = max(n.HostKeys().Version+1, uint64(n.config.Clock.Now().UnixMicro())) // so that two operators do not choose the same
	if err := n.takeHostKeys(keys); err != nil {
		return nil, err
	}
	return n.spreadSecrets(ctx, func(s NodeStatus) bool { return s.HostKeys >= keys.Version }), nil
}

// spreadSecrets makes the other nodes fetch this node's secrets, until has is true of all nodes
// or ctx ends. It returns the names of those of which it is not.
func (n *Node) spreadSecrets(ctx context.Context, has func(NodeStatus) bool) (missing []string) {
	look := time.NewTicker(voteCheckEvery)
	defer look.Stop()
	for {
		var without []string
		for _, s := range n.Status(ctx).Nodes {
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
		_ = n.fetchSecrets(ctx) // tells the others that there is something newer here
		select {
		case <-look.C:
		case <-ctx.Done():
			return missing
		}
	}
}
