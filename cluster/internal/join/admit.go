package join

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"moniker/cluster/internal/base"
	"moniker/cluster/internal/peer"
	"moniker/cluster/internal/replica"
	"moniker/cluster/internal/secrets"
	"moniker/cluster/internal/survey"
	"moniker/cluster/internal/view"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/member"
	"moniker/transport"
)

const (
	admitTimeout  = 25 * time.Second
	secretTimeout = 10 * time.Second // such a node asks again, and shows meanwhile what it waits for
	reachTimeout  = 3 * time.Second
)

// Cluster reads and changes the replicated state, and knows the condition of the nodes.
type Cluster struct {
	Read    func(context.Context) error
	Propose func(context.Context, fsm.Command) (fsm.Answer, error)
	Status  func(context.Context) survey.Status
	Archive func() peer.Archive // of this node
}

// admitter admits new nodes.
type admitter struct {
	env     *base.Env
	view    *view.View
	machine *replica.Machine
	port    *transport.Port
	peers   *peer.Peers
	secrets *secrets.Keeper
	cluster Cluster
	secret  transport.JoinToken // zero if this node has none
}

// Serve makes a port admit new nodes.
func Serve(env *base.Env, v *view.View, m *replica.Machine, port *transport.Port, peers *peer.Peers, s *secrets.Keeper, c Cluster, secret transport.JoinToken) {
	ad := &admitter{env: env, view: v, machine: m, port: port, peers: peers, secrets: s, cluster: c, secret: secret}
	port.HandleJoin(ad.lookupToken, ad.admit)
}

// lookupToken reads only this node's state, because unauthenticated nodes can cause the
// call.
func (ad *admitter) lookupToken(_ context.Context, tokenID string) (key [32]byte, ok bool) {
	if tokenID == ad.secret.ID { // no request has an empty ID
		return ad.secret.Key(), true
	}
	ad.machine.View(func(s *fsm.State) {
		t, known := s.Members().Token(tokenID)
		key, ok = t.Key256, known && t.Expires > s.Time()
	})
	return key, ok
}

// admit makes a node with a proven token a member. One command spends the token and adds
// the member, so the state machine refuses a second node with the same token.
func (ad *admitter) admit(ctx context.Context, r transport.JoinRequest) ([]byte, error) {
	a, version, err := decodeApplicant(r.Payload)
	if err != nil {
		return nil, err
	}
	bySecret := r.TokenID == ad.secret.ID
	if err := ad.checkLeader(); err != nil && bySecret {
		return nil, err
	}
	if authority, _ := ad.secrets.Get(); authority == nil {
		return nil, ad.redirectToLeader()
	}
	within := admitTimeout
	if bySecret {
		within = secretTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	if err := ad.cluster.Read(ctx); err != nil { // the level may have been raised, and this node may lag
		return nil, fmt.Errorf("%w; try again", err)
	}
	if level := ad.view.Level(); a.Level < level {
		return nil, ad.outdated(a, level)
	}
	var command fsm.Command = fsm.AddMember{Token: r.TokenID, Node: id.Node(r.PeerID), Name: a.Name, Peer: a.Peer, SSH: a.SSH}
	if bySecret {
		if command, err = ad.bySecret(ctx, id.Node(r.PeerID), a); err != nil {
			return nil, err
		}
	}
	if err := ad.checkReach(ctx, r.PeerID, a); err != nil && bySecret {
		return nil, err
	} else if err != nil {
		return nil, fmt.Errorf("%w, and use the same token", err)
	}
	answer, err := ad.cluster.Propose(ctx, command)
	if err != nil {
		return nil, fmt.Errorf("%w; try again", err)
	}
	if err := admissionError(answer, a.Name); err != nil {
		return nil, err
	}
	ad.env.Log.Info("node joined", "node", a.Name, "id", r.PeerID, "version", a.Release)
	return ad.joinAnswer(r, version)
}

// checkReach returns an error if this node cannot connect to a new one. As a member, the new
// node would wait for the others in vain, and its token would be spent.
func (ad *admitter) checkReach(ctx context.Context, node string, a Applicant) error {
	if !a.Answers {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, reachTimeout)
	defer cancel()
	err := ad.port.Reaches(ctx, a.Peer, node)
	if err == nil {
		return nil
	}
	ad.env.Log.Warn("a new node cannot be reached", "node", a.Name, "at", a.Peer, "why", err)
	what := "cannot reach"
	if errors.Is(err, transport.ErrWrongPeer) {
		what = "finds another node instead of"
	}
	return fmt.Errorf("%s %s %s at %s; correct --peer, --advertise-peer or the firewall", ad.env.Name, what, a.Name, a.Peer)
}

// outdated returns the refusal of a new node whose release does not know the cluster's
// feature level. Its replica would stop.
func (ad *admitter) outdated(a Applicant, level uint64) error {
	return fmt.Errorf("the cluster is at feature level %d, and the moniker of %s knows only up to %d: install the release of %s there, %s, and start it again with the same token",
		level, a.Name, a.Level, ad.env.Name, cmp.Or(ad.env.Release, "of unknown version"))
}

func admissionError(a fsm.Answer, name string) error {
	switch a.Code {
	case fsm.OK:
		return nil
	case fsm.NoSuchToken:
		return errors.New(tokenSpent)
	case fsm.Exists:
		return fmt.Errorf("the cluster has a node called %s already: choose another --name, or if that node is lost: moniker admin node remove %[1]s", name)
	case fsm.Denied:
		return errors.New("this node was removed from the cluster, for good: start with an empty folder")
	case fsm.InUse, fsm.Unwanted, fsm.LastVoter:
		return fmt.Errorf("%s cannot be replaced now", name)
	case fsm.TooMany:
		return fmt.Errorf("the cluster has %d nodes, its limit, which counts removed ones too: moniker admin setting set limit.members N", a.Refusal.Limit)
	}
	return errors.New("the name or the address is not valid")
}

// joinAnswer returns what the new node needs.
func (ad *admitter) joinAnswer(r transport.JoinRequest, version byte) ([]byte, error) {
	authority, host := ad.secrets.Get()
	if authority == nil { // this node was demoted, and the CA has changed meanwhile
		return nil, ad.redirectToLeader()
	}
	m, _ := ad.view.Member(id.Node(r.PeerID))
	g, err := secrets.NewGrant(authority, m, r.PeerPub)
	if err != nil {
		return nil, fmt.Errorf("sign the certificate: %w", err)
	}
	j := Joined{Cluster: ad.env.Cluster, CA: g.CA, Cert: g.Cert, Authority: g.Authority, Secrets: host.Now}
	for _, m := range ad.view.Members() {
		if m.Role != member.Removed {
			j.Peers, j.Members = append(j.Peers, m.Peer), append(j.Members, m.ID)
		}
	}
	return j.encode(version), nil
}

// redirectToLeader returns an error that redirects to the leader. The leader is a voter,
// so it can admit nodes.
func (ad *admitter) redirectToLeader() error {
	node, self, ok := ad.view.Leader()
	if addr := ad.peers.Address(node); ok && !self && addr != "" {
		return &transport.RedirectError{Addr: addr}
	}
	return base.ErrNoLeader
}
