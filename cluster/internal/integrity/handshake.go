package integrity

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"moniker/cluster/internal/base"
	"moniker/cluster/internal/peer"
	"moniker/cluster/internal/raftguard"
	"moniker/cluster/internal/view"
	"moniker/cluster/store"
	"moniker/fsm/id"
	"moniker/fsm/member"
	"moniker/fsm/wire"
	"moniker/transport"
)

const (
	handshakeTimeout  = 5 * time.Second
	maxHandshakeFrame = 1 << 10
)

// Frame types of the handshake. Existing values must never be renumbered.
const (
	frameHello      byte = iota + 1 // carries the highest index that the receiver is known to have applied, and the sender's name and configuration index
	frameUpToDate                   // reply from a node that still has the entry named in frameHello
	frameRolledBack                 // reply from a node that has lost the entry named in frameHello
)

// Handshaker performs the handshake that detects rollbacks on new raft connections.
type Handshaker struct {
	env           *base.Env
	view          *view.View
	peers         *peer.Peers
	witness       *Witness
	configuration *raftguard.ConfigurationGuard
}

// NewHandshaker returns a Handshaker.
func NewHandshaker(env *base.Env, v *view.View, peers *peer.Peers, w *Witness, c *raftguard.ConfigurationGuard) *Handshaker {
	return &Handshaker{env: env, view: v, peers: peers, witness: w, configuration: c}
}

// Handshake checks a new connection for a rolled-back node before raft may use the connection. Each node sends the
// highest index that it has seen its peer apply. The receiver stops if its own data ends before that index. The
// receiver makes this check because the sender cannot know where the receiver's data currently ends. The nodes also
// compare raft configurations, so that a stale configuration is detected before any vote.
func (h *Handshaker) Handshake(_ context.Context, conn *transport.Conn) error {
	other := id.Node(conn.PeerID)
	if err := conn.SetDeadline(time.Now().Add(handshakeTimeout)); err != nil {
		return err
	}
	var e wire.Encoder
	e.Uint(uint64(h.witness.appliedIndex(other)))
	e.String(h.env.Name) // included because a receiver that is still starting cannot look up the name in its state
	configuration, _ := h.configuration.Report()
	e.Uint(configuration)
	if err := transport.WriteFrame(conn, frameHello, e.Bytes()); err != nil {
		return err
	}
	kind, payload, err := transport.ReadFrame(conn, maxHandshakeFrame, nil)
	d := wire.NewDecoder(payload)
	had, name, theirConfiguration := id.Index(d.Uint()), d.String(member.MaxName), d.Uint()
	if err = errors.Join(err, d.Err()); err != nil {
		return fmt.Errorf("the greeting of %s: %w", other, err)
	}
	if kind != frameHello {
		return fmt.Errorf("the greeting of %s begins with kind %d", other, kind)
	}
	if h.view.Raft() == nil {
		return errors.New("this node is starting")
	}
	h.configuration.CompareWithPeer(theirConfiguration, 0)
	answer := frameUpToDate
	has := id.Index(h.view.LastIndex())
	if has < had {
		answer = frameRolledBack
	}
	if err := transport.WriteFrame(conn, answer, nil); err != nil {
		return err
	}
	if answer == frameRolledBack {
		lost := RolledBack{Has: has, Had: had, Witness: name}
		h.env.Halt(newRejoinRequiredError(h.env, lost, h.duplicateProcessAdvice()))
		return lost
	}
	kind, _, err = transport.ReadFrame(conn, maxHandshakeFrame, nil)
	switch {
	case err != nil:
		return err
	case kind == frameRolledBack:
		h.env.Log.Warn("a node stops because its data directory is an older copy: unless the original still runs, remove it and let it rejoin with an empty data directory", "node", name)
		return fmt.Errorf("the data directory of %s is an older copy of itself", name)
	}
	return conn.SetDeadline(time.Time{})
}

// RolledBack means that a node's data directory was replaced by an older copy. The node has lost votes and entries
// that it acknowledged, so it must not take part in raft again.
type RolledBack struct {
	Has, Had id.Index // the node's current last index, and a higher index that it had applied earlier
	Witness  string   // name of the peer that saw this node apply the higher index
}

func (r RolledBack) Error() string {
	return fmt.Sprintf("the data directory of this node is an older copy of itself: its data ends at entry %d, and %s knows that this node had entry %d",
		r.Has, r.Witness, r.Had)
}

// newRejoinRequiredError wraps cause in a store.Error that tells the operator to rejoin the node. The advice argument
// is prepended to those instructions.
func newRejoinRequiredError(env *base.Env, cause error, advice string) error {
	return &store.Error{What: cause.Error(), Do: advice + strings.Replace(store.JoinAnew, "NAME", env.Name, 1), Err: cause}
}

// duplicateProcessAdvice returns a hint for the operator if this rolled-back node was started at a different address
// than before, and "" otherwise. The hint says that this node may be a copy whose original is still running. The node
// has no time to look for the original, because it must stop at once.
func (h *Handshaker) duplicateProcessAdvice() string {
	was := h.peers.Addresses(h.env.Self)
	if len(was) == 0 || was[0] == "" || was[0] == h.env.Peer {
		return ""
	}
	return fmt.Sprintf("If %v, keep that one and delete this copy. Otherwise:\n", base.TwinError{Addr: was[0]})
}
