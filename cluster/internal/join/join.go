package join

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"time"

	"moniker/cluster/internal/base"
	"moniker/cluster/internal/peer"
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

const maxMembers = 1024 // in an answer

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

// code codes what follows the version.
func (j *Joined) code(x *wire.Coder, version byte) {
	wire.String(x, &j.Cluster, peer.MaxFingerprint)
	peer.CodeSecrets(x, &j.CA, &j.Cert, &j.Secrets, &j.Authority)
	wire.List(x, &j.Peers, maxMembers, func(x *wire.Coder, addr *string) { wire.String(x, addr, member.MaxAddr) })
	if version >= joinVersion2 {
		wire.List(x, &j.Members, maxMembers, func(x *wire.Coder, node *id.Node) { wire.String(x, node, peer.MaxFingerprint) })
	}
}

// encode returns j in the version in which the new node has asked.
func (j Joined) encode(version byte) []byte {
	e := wire.NewEncoder([]byte{version})
	j.code(e.Coder(), version)
	return e.Bytes()
}

// decodeJoined decodes an answer. It ignores fields that a later release has added at the end.
func decodeJoined(b []byte) (j Joined, err error) {
	d := wire.NewDecoder(b)
	v := d.Byte()
	if v < joinVersion1 || v > joinVersion2 {
		return j, fmt.Errorf("the cluster speaks version %d of joining, this moniker up to version %d", v, joinVersion2)
	}
	j.code(d.Coder(), v)
	return j, d.Err()
}

// Applicant is how a new node describes itself.
type Applicant struct {
	Name, Peer, SSH string
	Release         string // the version of its program
	Level           uint64 // the newest feature level that it knows
	Answers         bool   // it answers at Peer while it joins, see transport.AnswerReaches
}

// code codes what follows the version. more reports whether Answers follows.
func (a *Applicant) code(x *wire.Coder, version byte, more func() bool) {
	wire.String(x, &a.Name, member.MaxName)
	wire.String(x, &a.Peer, member.MaxAddr)
	wire.String(x, &a.SSH, member.MaxAddr)
	if version >= joinVersion2 {
		wire.String(x, &a.Release, peer.MaxRelease)
		wire.Uint(x, &a.Level)
	}
	if more() {
		x.Bool(&a.Answers)
	}
}

func (a Applicant) encode(version byte) []byte {
	e := wire.NewEncoder([]byte{version})
	a.Release = a.Release[:min(len(a.Release), peer.MaxRelease)]
	a.code(e.Coder(), version, func() bool { return version >= joinVersion2 })
	return e.Bytes()
}

// decodeApplicant decodes a request to join. In version 1 a node knows feature level 1.
func decodeApplicant(b []byte) (a Applicant, version byte, err error) {
	d := wire.NewDecoder(b)
	version = d.Byte()
	if version < joinVersion1 || version > joinVersion2 {
		return a, version, fmt.Errorf("this node speaks up to version %d of joining, the new one version %d", joinVersion2, version)
	}
	a.Level = 1
	a.code(d.Coder(), version, func() bool { return d.Left() > 0 })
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
		ID: t.ID, Key256: t.Key(), Role: role, TTL: base.Span(ttl), By: by,
	}, nil
}
