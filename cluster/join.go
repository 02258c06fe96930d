package cluster

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/member"
	"moniker/fsm/wire"
	"moniker/transport"
)

// The versions of joining. A new node asks with the newest one first. Release 0.1.0 knows
// only version 1, in which the new node does not say which feature level it knows.
const (
	joinVersion1 byte = 1
	joinVersion2 byte = 2
)

const (
	admitTimeout = 25 * time.Second
	reachTimeout = 3 * time.Second
	maxSecret    = 64 << 10
)

// Joined is everything a new node needs to be a member. It is sent over the proven join
// connection only, never through the log.
type Joined struct {
	Cluster   string
	CA        []byte // the cluster's certificate
	Cert      []byte // the node's certificate
	Secrets   []byte // the SSH host key, which all nodes share
	Authority []byte // the CA with its key, for voters; empty for others
	Peers     []string
	Members   []id.Node // by which the node recognises the others if the CA changes before they contact it
}

// encode returns j in the version in which the new node has asked.
func (j Joined) encode(version byte) []byte {
	var e wire.Encoder
	e.Byte(version)
	e.String(j.Cluster)
	for _, b := range [][]byte{j.CA, j.Cert, j.Secrets, j.Authority} {
		e.Blob(b)
	}
	e.Uint(uint64(len(j.Peers)))
	for _, p := range j.Peers {
		e.String(p)
	}
	if version >= joinVersion2 {
		e.Uint(uint64(len(j.Members)))
		for _, m := range j.Members {
			e.String(string(m))
		}
	}
	return e.Bytes()
}

// decodeJoined decodes an answer. It ignores fields that a later release has added at the end.
func decodeJoined(b []byte) (Joined, error) {
	d := wire.NewDecoder(b)
	v := d.Byte()
	if v < joinVersion1 || v > joinVersion2 {
		return Joined{}, fmt.Errorf("the cluster speaks version %d of joining, this moniker up to version %d", v, joinVersion2)
	}
	j := Joined{Cluster: d.String(128)}
	for _, into := range []*[]byte{&j.CA, &j.Cert, &j.Secrets, &j.Authority} {
		*into = append([]byte(nil), d.Blob(maxSecret)...)
	}
	for range d.Count(1024, 1) {
		j.Peers = append(j.Peers, d.String(member.MaxAddr))
	}
	if v >= joinVersion2 {
		for range d.Count(1024, 1) {
			j.Members = append(j.Members, id.Node(d.String(maxFingerprint)))
		}
	}
	return j, d.Err()
}

// Applicant is how a new node describes itself.
type Applicant struct {
	Name, Peer, SSH string
	Release         string // the version of its program
	Level           uint64 // the newest feature level that it knows
	Answers         bool   // it answers at Peer while it joins, see transport.AnswerReaches
}

func (a Applicant) encode(version byte) []byte {
	var e wire.Encoder
	e.Byte(version)
	e.String(a.Name)
	e.String(a.Peer)
	e.String(a.SSH)
	if version >= joinVersion2 {
		e.String(a.Release[:min(len(a.Release), maxRelease)])
		e.Uint(a.Level)
		e.Bool(a.Answers)
	}
	return e.Bytes()
}

// decodeApplicant decodes a request to join. In version 1 a node knows feature level 1.
func decodeApplicant(b []byte) (a Applicant, version byte, err error) {
	d := wire.NewDecoder(b)
	version = d.Byte()
	if version < joinVersion1 || version > joinVersion2 {
		return a, version, fmt.Errorf("this node speaks up to version %d of joining, the new one version %d", joinVersion2, version)
	}
	a = Applicant{Name: d.String(member.MaxName), Peer: d.String(member.MaxAddr), SSH: d.String(member.MaxAddr), Level: 1}
	if version >= joinVersion2 {
		a.Release, a.Level = d.String(maxRelease), d.Uint()
	}
	if d.Left() > 0 {
		a.Answers = d.Bool()
	}
	if d.Err() != nil {
		return a, version, errors.New("the request to join is malformed")
	}
	return a, version, nil
}

// Join asks the node at addr to admit this one. If that node cannot, Join follows its
// redirect. The same key may use the same token again.
//
// A node of release 0.1.0 refuses version 2 before it spends the token. Join asks it with
// version 1 then.
func Join(ctx context.Context, network transport.Network, addr string, token transport.JoinToken, key transport.NodeKey, a Applicant) (Joined, error) {
	version := joinVersion2
	for redirects := 0; redirects < 3; {
		answer, _, err := transport.Join(ctx, network, addr, token, key, a.encode(version))
		var elsewhere *transport.RedirectError
		switch {
		case errors.As(err, &elsewhere):
			addr, version = elsewhere.Addr, joinVersion2
			redirects++
		case version > joinVersion1 && knowsOnlyVersion1(err):
			version = joinVersion1
		case err != nil:
			return Joined{}, joinError(err)
		default:
			return decodeJoined(answer)
		}
	}
	return Joined{}, fmt.Errorf("no node admitted this one: each redirected it to another")
}

// knowsOnlyVersion1 reports whether err is the refusal of version 2 by release 0.1.0,
// which has no code of its own.
func knowsOnlyVersion1(err error) bool {
	var refused *transport.RefusedError
	return errors.As(err, &refused) && refused.Text == "this node speaks version 1 of joining, the new one version 2"
}

// tokenSpent is the refusal of a token that was used or has expired since it was proven.
// The join protocol has no codes for refusals, so a new node recognises this
// one by its text.
const tokenSpent = "the join token is used or expired; make a new one with: moniker admin token create"

// joinError returns transport.ErrTokenRefused if the cluster refused a spent token, and
// err otherwise.
func joinError(err error) error {
	var refused *transport.RefusedError
	if errors.As(err, &refused) && refused.Text == tokenSpent {
		return transport.ErrTokenRefused
	}
	return err
}

// NewToken returns a new join token, and the command that registers it.
func NewToken(role member.Role, ttl time.Duration, by id.Identity) (transport.JoinToken, fsm.MakeToken, error) {
	t, err := transport.NewJoinToken(rand.Reader)
	if err != nil {
		return t, fsm.MakeToken{}, err
	}
	return t, fsm.MakeToken{
		ID: t.ID, Key256: t.Key(), Role: role, TTL: id.Duration(ttl / time.Microsecond), By: by,
	}, nil
}

// serveJoins admits new nodes.
func (n *Node) serveJoins() {
	n.port.HandleJoin(n.lookupToken, n.admit)
}

// lookupToken reads only this node's state, because unauthenticated nodes can cause the
// call.
func (n *Node) lookupToken(_ context.Context, tokenID string) (key [32]byte, ok bool) {
	n.View(func(s *fsm.State) {
		t, known := s.Members().Token(tokenID)
		key, ok = t.Key256, known && t.Expires > s.Time()
	})
	return key, ok
}

// admit makes a node with a proven token a member. One command spends the token and adds
// the member, so the state machine refuses a second node with the same token.
func (n *Node) admit(ctx context.Context, r transport.JoinRequest) ([]byte, error) {
	a, version, err := decodeApplicant(r.Payload)
	if err != nil {
		return nil, err
	}
	if authority, _ := n.secrets.get(); authority == nil {
		return nil, n.redirectToLeader()
	}
	ctx, cancel := context.WithTimeout(ctx, admitTimeout)
	defer cancel()
	if err := n.Read(ctx); err != nil { // the level may have been raised, and this node may lag
		return nil, fmt.Errorf("%w; try again", err)
	}
	if level := n.machine.level.Load(); a.Level < level {
		return nil, n.outdated(a, level)
	}
	if err := n.checkReach(ctx, r.PeerID, a); err != nil {
		return nil, err
	}
	answer, err := n.Propose(ctx, fsm.AddMember{
		Token: r.TokenID, Node: id.Node(r.PeerID), Name: a.Name, Peer: a.Peer, SSH: a.SSH,
	})
	if err != nil {
		return nil, fmt.Errorf("%w; try again", err)
	}
	if err := admissionError(answer, a.Name); err != nil {
		return nil, err
	}
	n.log.Info("node joined", "node", a.Name, "id", r.PeerID, "version", a.Release)
	return n.joinAnswer(r, version)
}

// checkReach returns an error if this node cannot connect to a new one. As a member, the new
// node would wait for the others in vain, and its token would be spent.
func (n *Node) checkReach(ctx context.Context, node string, a Applicant) error {
	if !a.Answers {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, reachTimeout)
	defer cancel()
	err := n.port.Reaches(ctx, a.Peer, node)
	if err == nil {
		return nil
	}
	n.log.Warn("a new node cannot be reached", "node", a.Name, "at", a.Peer, "why", err)
	what := "cannot reach"
	if errors.Is(err, transport.ErrWrongPeer) {
		what = "finds another node instead of"
	}
	return fmt.Errorf("%s %s %s at %s; correct --peer, --advertise-peer or the firewall, and use the same token", n.config.Name, what, a.Name, a.Peer)
}

// outdated returns the refusal of a new node whose release does not know the cluster's
// feature level. Its replica would stop.
func (n *Node) outdated(a Applicant, level uint64) error {
	return fmt.Errorf("the cluster is at feature level %d, and the moniker of %s knows only up to %d: install the release of %s there, %s, and start it again with the same token",
		level, a.Name, a.Level, n.config.Name, cmp.Or(n.config.Release, "of unknown version"))
}

func admissionError(a fsm.Answer, name string) error {
	switch a.Code {
	case fsm.OK:
		return nil
	case fsm.NoSuchToken:
		return errors.New(tokenSpent)
	case fsm.Exists:
		return fmt.Errorf("the cluster has a node called %s already: choose another --name", name)
	case fsm.Denied:
		return errors.New("this node was removed from the cluster, for good: start with an empty folder")
	case fsm.TooMany:
		return fmt.Errorf("the cluster has %d nodes, its limit", a.Refusal.Limit)
	}
	return errors.New("the name or the address is not valid")
}

// joinAnswer returns what the new node needs.
func (n *Node) joinAnswer(r transport.JoinRequest, version byte) ([]byte, error) {
	authority, host := n.secrets.get()
	if authority == nil { // this node was demoted, and the CA has changed meanwhile
		return nil, n.redirectToLeader()
	}
	m, _ := n.member(id.Node(r.PeerID))
	g, err := newGrant(authority, m, r.PeerPub)
	if err != nil {
		return nil, fmt.Errorf("sign the certificate: %w", err)
	}
	j := Joined{Cluster: n.config.Cluster, CA: g.ca, Cert: g.cert, Authority: g.authority, Secrets: host.Now}
	n.View(func(s *fsm.State) {
		for _, m := range s.Members().Members() {
			if m.Role != member.Removed {
				j.Peers, j.Members = append(j.Peers, m.Peer), append(j.Members, m.ID)
			}
		}
	})
	return j.encode(version), nil
}

// redirectToLeader returns an error that redirects to the leader. The leader is a voter,
// so it can admit nodes.
func (n *Node) redirectToLeader() error {
	node, self, ok := n.leader()
	if addr := n.address(node); ok && !self && addr != "" {
		return &transport.RedirectError{Addr: addr}
	}
	return ErrNoLeader
}
