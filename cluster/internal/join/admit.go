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
	admitTimeout       = 25 * time.Second
	secretAdmitTimeout = 10 * time.Second // shorter than admitTimeout, because a node that joins with the shared secret retries and shows what it is waiting for
	reachTimeout       = 3 * time.Second
)

// Cluster holds the functions that this package uses to read and change the replicated state and to get the status of
// the nodes.
type Cluster struct {
	Read    func(context.Context) error
	Propose func(context.Context, fsm.Command) (fsm.Answer, error)
	Status  func(context.Context) survey.Status
	Archive func() peer.Archive // returns the status of this node's archive
}

// admitter admits new nodes.
type admitter struct {
	env     *base.Env
	view    *view.View
	machine *replica.Machine
	port    *transport.Port
	peers   *peer.Peers
	secrets *secrets.Syncer
	cluster Cluster
	secret  transport.JoinToken // the shared join secret; zero if none is configured
}

// Serve registers the handler for join requests on the port.
func Serve(env *base.Env, v *view.View, m *replica.Machine, port *transport.Port, peers *peer.Peers, s *secrets.Syncer, c Cluster, secret transport.JoinToken) {
	ad := &admitter{env: env, view: v, machine: m, port: port, peers: peers, secrets: s, cluster: c, secret: secret}
	port.HandleJoin(ad.lookupToken, ad.admit)
}

// lookupToken returns the key of an unexpired join token or of the shared secret. It reads only local state, because
// unauthenticated nodes can trigger it.
func (ad *admitter) lookupToken(_ context.Context, tokenID string) (key [32]byte, ok bool) {
	if tokenID == ad.secret.ID { // an unset secret never matches, because no request has an empty ID
		return ad.secret.Key(), true
	}
	ad.machine.View(func(s *fsm.State) {
		t, known := s.Members().Token(tokenID)
		key, ok = t.Key256, known && t.Expires > s.Time()
	})
	return key, ok
}

// admit adds a new node to the cluster. The node's join token has already been authenticated. A single command
// consumes the token and adds the member, so the state machine refuses a second node with the same token.
func (ad *admitter) admit(ctx context.Context, r transport.JoinRequest) ([]byte, error) {
	a, err := decodeJoinRequest(r.Payload)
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
	timeout := admitTimeout
	if bySecret {
		timeout = secretAdmitTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if err := ad.cluster.Read(ctx); err != nil { // the level may have been raised, and this node may lag
		return nil, fmt.Errorf("%w; try again", err)
	}
	if level := ad.view.Level(); a.Level < level {
		return nil, ad.outdatedReleaseError(a, level)
	}
	var command fsm.Command = fsm.AddMember{Token: r.TokenID, Node: id.Node(r.PeerID), Name: a.Name, Peer: a.Peer, SSH: a.SSH}
	if bySecret {
		if command, err = ad.buildSharedSecretJoinCommand(ctx, id.Node(r.PeerID), a); err != nil {
			return nil, err
		}
	}
	if err := ad.checkReachable(ctx, r.PeerID, a); err != nil && bySecret {
		return nil, err
	} else if err != nil {
		return nil, fmt.Errorf("%w, and use the same join token", err)
	}
	answer, err := ad.cluster.Propose(ctx, command)
	if err != nil {
		return nil, fmt.Errorf("%w; try again", err)
	}
	if err := admissionError(answer, a.Name); err != nil {
		return nil, err
	}
	ad.env.Log.Info("node joined", "node", a.Name, "id", r.PeerID, "version", a.Release)
	return ad.buildJoinResponse(r)
}

// checkReachable returns an error if this node cannot connect to the new node. If an unreachable node were admitted,
// it would use up its token and then wait forever to be contacted.
func (ad *admitter) checkReachable(ctx context.Context, node string, a Applicant) error {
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

// outdatedReleaseError returns the error for a new node whose release does not support the cluster's feature level.
// Such a node would halt while applying the log.
func (ad *admitter) outdatedReleaseError(a Applicant, level uint64) error {
	return fmt.Errorf("the cluster is at feature level %d, and the moniker of %s knows only up to %d: install the release of %s there, %s, and start it again with the same join token",
		level, a.Name, a.Level, ad.env.Name, cmp.Or(ad.env.Release, "of unknown version"))
}

func admissionError(a fsm.Answer, name string) error {
	switch a.Code {
	case fsm.OK:
		return nil
	case fsm.NoSuchToken:
		return errors.New(tokenSpentText)
	case fsm.Exists:
		return fmt.Errorf("the cluster has a node called %s already: choose another --name, or if that node is lost: moniker admin node remove %[1]s", name)
	case fsm.Denied:
		return errors.New("this node was removed from the cluster permanently: start with an empty data directory")
	case fsm.InUse, fsm.Unwanted, fsm.LastVoter:
		return fmt.Errorf("%s cannot be replaced now", name)
	case fsm.TooMany:
		return fmt.Errorf("the cluster has %d nodes, its limit, which counts removed ones too: moniker admin setting set limit.members N", a.Refusal.Limit)
	}
	return errors.New("the name or the address is not valid")
}

// buildJoinResponse signs the new node's certificate and returns the encoded Joined response.
func (ad *admitter) buildJoinResponse(r transport.JoinRequest) ([]byte, error) {
	authority, host := ad.secrets.Get()
	if authority == nil { // this node was demoted, and the CA has changed meanwhile
		return nil, ad.redirectToLeader()
	}
	m, _ := ad.view.Member(id.Node(r.PeerID))
	g, err := secrets.IssueCredentials(authority, m, r.PeerPub)
	if err != nil {
		return nil, fmt.Errorf("sign the certificate: %w", err)
	}
	j := Joined{Cluster: ad.env.Cluster, CA: g.CA, Cert: g.Cert, Authority: g.Authority, Secrets: host.Now}
	for _, m := range ad.view.Members() {
		if m.Role != member.Removed {
			j.Peers, j.Members = append(j.Peers, m.Peer), append(j.Members, m.ID)
		}
	}
	return j.encode(), nil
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
