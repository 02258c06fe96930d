// Package raftlog filters raft's log output for operators.
//
// Raft logs every step of an election, and logs an error for every RPC to a stopped node. The node itself already
// logs the important facts, namely who leads and which nodes do not respond. This package therefore lowers those raft
// messages to Debug. Warnings and errors that it does not recognize keep their level.
package raftlog

import (
	"context"
	"errors"
	"net"
	"os"
	"slices"
	"strings"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"moniker/cluster/internal/base"
	"moniker/transport"
)

// New returns the logger for a raft component. It adjusts the levels of known messages and rate-limits repeated
// lines.
func New(env *base.Env, name string) hclog.Logger {
	log := env.Log.Named(name)
	seen := newRepeatLimiter(env.Clock)
	flaps := newFlapDetector(env.Clock)
	return base.FilterLog(log, func(l *base.LogLine) bool {
		k, leaving := classifyLine(l), env.IsStopping() || env.Removed.IsSet()
		rewriteLine(l, leaving)
		if k == classRPCFailure && !leaving && flaps.isFlapping(l) {
			l.Level = hclog.Warn
		}
		outage := l.Level == hclog.Warn && (k == classHeartbeatTimeout || k == classQuorumLost) // outages are never rate-limited
		return l.Level >= log.GetLevel() && (outage || seen.allow(l))
	})
}

// NewStateless returns a logger that adjusts the levels of known messages but does not rate-limit. It is for raft
// components that are created before the node.
func NewStateless(log hclog.Logger) hclog.Logger {
	return base.FilterLog(log, func(l *base.LogLine) bool {
		rewriteLine(l, false)
		return true
	})
}

// messageClass determines the level at which a raft message is logged.
type messageClass byte

const (
	classNoise            messageClass = iota + 1 // logged at Debug
	classNotable                                  // logged at Info
	classRPCFailure                               // an RPC to or from a peer failed: Debug if the peer is unavailable, else Warn; see also flapDetector
	classHeartbeatTimeout                         // the heartbeat timeout fired: Warn if there was a leader, else Debug
	classQuorumLost                               // this leader lost its quorum: Warn, unless the node is stopping or was removed
)

// classByPrefix classifies raft's messages by prefix. Info messages that are not listed count as classNoise.
var classByPrefix = []struct {
	begins string
	kind   messageClass
}{
	{"snapshot complete up to", classNotable},
	{"installing snapshot on", classNotable},
	{"ignored a snapshot of the leader", classNotable}, // logged by package raftguard
	{"clearing log suffix", classNotable},              // entries of an earlier leader that were never committed

	{"heartbeat timeout reached, starting election", classHeartbeatTimeout},
	{"failed to contact quorum of nodes", classQuorumLost},

	{"failed to heartbeat to", classRPCFailure},
	{"failed to appendEntries to", classRPCFailure},
	{"failed to make requestVote RPC", classRPCFailure},
	{"failed to send snapshot to", classRPCFailure},
	{"failed to decode incoming command", classRPCFailure},
	{"failed to flush response", classRPCFailure},
	{"failed to accept connection", classRPCFailure},

	{"failed to contact", classNoise}, // must come after the longer prefix "failed to contact quorum of nodes"
	{"Election timeout reached", classNoise},
	{"heartbeat timeout reached, not part of", classNoise},
	{"no known peers", classNoise},
	{"found temporary snapshot", classNoise}, // a snapshot that is still being written; the store deletes leftovers
	{"not part of stable configuration", classNoise},
	{"rejecting vote request", classNoise},
	{"rejecting pre-vote request", classNoise},
	{"duplicate requestVote", classNoise},
	{"new leader elected, stepping down", classNoise},
	{"peer has newer term", classNoise},
	{"appendEntries rejected, sending older logs", classNoise},
	{"previous log term mis-match", classNoise},
	{"failed to get previous log", classNoise}, // classifyLine makes an exception for disk errors
}

// classifyLine returns the class of a log line, or zero if the line keeps its level.
func classifyLine(l *base.LogLine) messageClass {
	err, _ := argValue(l, "error").(error)
	switch {
	case l.Text == "failed to get previous log" && !errors.Is(err, raft.ErrLogNotFound):
		return 0 // a disk error, not just a lagging follower
	case errors.Is(err, raft.ErrNothingNewToSnapshot):
		return classNoise // a snapshot of the leader is being installed
	case l.Text == "failed to install snapshot" && argValue(l, "peer") != nil:
		return classRPCFailure // the same message without a peer argument reports a local failure
	}
	for _, row := range classByPrefix {
		if strings.HasPrefix(l.Text, row.begins) {
			return row.kind
		}
	}
	if l.Level == hclog.Info {
		return classNoise
	}
	return 0
}

// rewriteLine sets a log line's level according to its class, and rewords some lines. leaving means that this node is
// stopping or was removed, so losing contact with peers is expected.
func rewriteLine(l *base.LogLine, leaving bool) {
	k := classifyLine(l)
	err, _ := argValue(l, "error").(error)
	leader, _ := argValue(l, "last-leader-id").(raft.ServerID)
	switch {
	case k == 0:
	case k == classNotable:
		l.Level = hclog.Info
	case k == classNoise, leaving, k == classRPCFailure && isPeerUnavailable(err), k == classHeartbeatTimeout && leader == "":
		l.Level = hclog.Debug
	case k == classHeartbeatTimeout:
		l.Level = hclog.Warn
		l.Text = "lost the leader, which sends no heartbeats"
		l.Args = []any{"leader", leader}
	case k == classQuorumLost:
		l.Level, l.Text = hclog.Warn, "lost the majority, so this node no longer leads"
	default:
		l.Level = hclog.Warn
	}
	if inner := unwrapMsgpackError(err); k == classRPCFailure && (isBrokenConnection(inner) || errors.Is(inner, os.ErrDeadlineExceeded)) {
		l.Args = slices.Clone(l.Args)
		l.Args[slices.Index(l.Args, any("error"))+1] = inner // "msgpack decode error" would suggest data corruption
	}
}

// isPeerUnavailable reports whether err only means that the peer has stopped, is unreachable, was removed, or does
// not know this node yet.
func isPeerUnavailable(err error) bool {
	err = unwrapMsgpackError(err)
	var op *net.OpError
	return (errors.As(err, &op) && op.Op == "dial") || isBrokenConnection(err) || slices.ContainsFunc([]error{
		net.ErrClosed, context.Canceled, context.DeadlineExceeded,
		raft.ErrTransportShutdown, transport.ErrUnknownPeer, base.ErrNoAddress,
	}, func(away error) bool { return errors.Is(err, away) })
}

// unwrapMsgpackError returns the cause of a msgpack error, which has no Unwrap method. It returns other errors
// unchanged.
func unwrapMsgpackError(err error) error {
	if decoding, ok := err.(interface{ Cause() error }); ok {
		return decoding.Cause()
	}
	return err
}

// argValue returns the value of a key in a line, or nil.
func argValue(l *base.LogLine, key string) any {
	for i := 0; i+1 < len(l.Args); i += 2 {
		if l.Args[i] == key {
			return l.Args[i+1]
		}
	}
	return nil
}
