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

// version is the first byte of a join request and of its response.
const version byte = 2

const maxMembers = 1024 // max members listed in a join response

// Joined holds everything that a new node needs to be a member. It is sent only over the authenticated join
// connection, never through the log.
type Joined struct {
	Cluster   string
	CA        []byte // the cluster's certificate
	Cert      []byte // the node's certificate
	Secrets   []byte // the SSH host key, which all nodes share
	Authority []byte // the CA certificate and key; empty unless the new node is a voter
	Peers     []string
	Members   []id.Node // member ids, which let the new node recognize its peers if the CA changes before they contact it
}

// serializeFields encodes or decodes the fields that follow the version byte.
func (j *Joined) serializeFields(x *wire.Coder) {
	wire.String(x, &j.Cluster, peer.MaxFingerprint)
	peer.SerializeSecrets(x, &j.CA, &j.Cert, &j.Secrets, &j.Authority)
	wire.List(x, &j.Peers, maxMembers, func(x *wire.Coder, addr *string) { wire.String(x, addr, member.MaxAddr) })
	wire.List(x, &j.Members, maxMembers, func(x *wire.Coder, node *id.Node) { wire.String(x, node, peer.MaxFingerprint) })
}

func (j Joined) encode() []byte {
	e := wire.NewEncoder([]byte{version})
	j.serializeFields(e.Coder())
	return e.Bytes()
}

// decodeJoinResponse decodes a join response. It ignores trailing fields added by later releases.
func decodeJoinResponse(b []byte) (j Joined, err error) {
	d := wire.NewDecoder(b)
	if v := d.Byte(); v != version {
		return j, fmt.Errorf("the cluster speaks version %d of joining, this moniker version %d", v, version)
	}
	j.serializeFields(d.Coder())
	return j, d.Err()
}

// Applicant describes a new node that asks to join.
type Applicant struct {
	Name, Peer, SSH string
	Release         string // the node's software version
	Level           uint64 // the highest feature level that the node supports
	Answers         bool   // the node accepts a reachability check at its peer address while it joins; see transport.AnswerReaches
}

// serializeFields encodes or decodes the fields that follow the version byte.
func (a *Applicant) serializeFields(x *wire.Coder) {
	wire.String(x, &a.Name, member.MaxName)
	wire.String(x, &a.Peer, member.MaxAddr)
	wire.String(x, &a.SSH, member.MaxAddr)
	wire.String(x, &a.Release, peer.MaxRelease)
	wire.Uint(x, &a.Level)
	x.Bool(&a.Answers)
}

func (a Applicant) encode() []byte {
	e := wire.NewEncoder([]byte{version})
	a.Release = a.Release[:min(len(a.Release), peer.MaxRelease)]
	a.serializeFields(e.Coder())
	return e.Bytes()
}

// decodeJoinRequest decodes a join request. It ignores trailing fields added by later releases.
func decodeJoinRequest(b []byte) (a Applicant, err error) {
	d := wire.NewDecoder(b)
	if v := d.Byte(); v != version {
		return a, fmt.Errorf("this node speaks version %d of joining, the new one version %d", version, v)
	}
	a.serializeFields(d.Coder())
	if d.Err() != nil {
		return a, errors.New("the request to join is malformed")
	}
	return a, nil
}

// Join asks the node at addr to admit this node to the cluster. If the node at addr cannot admit nodes, Join follows
// its redirect. A retry with the same key may reuse the token.
func Join(ctx context.Context, network transport.Network, addr string, token transport.JoinToken, key transport.NodeKey, a Applicant) (Joined, error) {
	for range 3 {
		answer, _, err := transport.Join(ctx, network, addr, token, key, a.encode())
		var redirect *transport.RedirectError
		switch {
		case errors.As(err, &redirect):
			addr = redirect.Addr
		case err != nil:
			return Joined{}, translateJoinError(err)
		default:
			return decodeJoinResponse(answer)
		}
	}
	return Joined{}, fmt.Errorf("no node admitted this one: each redirected it to another")
}

// tokenSpentText is the error text for a token that was used or has expired since it was authenticated. The join
// protocol has no error codes, so a new node recognizes this refusal by its text.
const tokenSpentText = "the join token is used or expired; make a new one with: moniker admin token create"

// translateJoinError returns transport.ErrTokenRefused if the cluster refused a spent token, and
// err otherwise.
func translateJoinError(err error) error {
	var refused *transport.RefusedError
	if errors.As(err, &refused) && refused.Text == tokenSpentText {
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
		ID: t.ID, Key256: t.Key(), Role: role, TTL: base.ClusterDuration(ttl), By: by,
	}, nil
}
