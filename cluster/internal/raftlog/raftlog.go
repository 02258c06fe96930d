// Package raftlog decides which of raft's lines an operator sees.
//
// Raft logs each step of an election, and each message that a stopped node did not get as an error. The
// node has lines of its own for what matters of that: who leads, and who does not answer. So those
// of raft have level Debug. A warning or an error that the table does not know keeps its level.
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

// New returns the logger for a part of raft. It applies the table, and limits repeated lines.
func New(env *base.Env, name string) hclog.Logger {
	log := env.Log.Named(name)
	seen := newRepeats(env.Clock)
	cut := newCuts(env.Clock)
	return base.FilterLog(log, func(l *base.LogLine) bool {
		k, leaving := kindOf(l), env.IsEnding() || env.Removed.IsSet()
		judge(l, leaving)
		if k == link && !leaving && cut.lasts(l) {
			l.Level = hclog.Warn
		}
		outage := l.Level == hclog.Warn && (k == silence || k == quorum) // each one has its line
		return l.Level >= log.GetLevel() && (outage || seen.allow(l))
	})
}

// Plain returns a logger that only applies the table, for a part of raft that exists before the node.
func Plain(log hclog.Logger) hclog.Logger {
	return base.FilterLog(log, func(l *base.LogLine) bool {
		judge(l, false)
		return true
	})
}

// kind says what becomes of a line.
type kind byte

const (
	chatter kind = iota + 1 // level Debug
	news                    // level Info
	link                    // a message to or from another node failed: Debug if that node is away, else Warn; see also cuts
	silence                 // no leader has sent a heartbeat: Warn if there was one, else Debug
	quorum                  // this leader has no majority: Warn, unless it is leaving
)

// table has the beginnings of raft's messages. Those of level Info that it lacks are chatter.
var table = []struct {
	begins string
	kind   kind
}{
	{"snapshot complete up to", news},
	{"installing snapshot on", news},
	{"ignored a snapshot of the leader", news}, // of raftguard
	{"clearing log suffix", news},              // entries of an earlier leader that were never committed

	{"heartbeat timeout reached, starting election", silence},
	{"failed to contact quorum of nodes", quorum},

	{"failed to heartbeat to", link},
	{"failed to appendEntries to", link},
	{"failed to make requestVote RPC", link},
	{"failed to send snapshot to", link},
	{"failed to decode incoming command", link},
	{"failed to flush response", link},
	{"failed to accept connection", link},

	{"failed to contact", chatter}, // after the longer text above
	{"Election timeout reached", chatter},
	{"heartbeat timeout reached, not part of", chatter},
	{"no known peers", chatter},
	{"found temporary snapshot", chatter}, // one that is being written; the store deletes older ones
	{"not part of stable configuration", chatter},
	{"rejecting vote request", chatter},
	{"rejecting pre-vote request", chatter},
	{"duplicate requestVote", chatter},
	{"new leader elected, stepping down", chatter},
	{"peer has newer term", chatter},
	{"appendEntries rejected, sending older logs", chatter},
	{"previous log term mis-match", chatter},
	{"failed to get previous log", chatter}, // see kindOf
}

// kindOf returns the kind of a line, or zero if it keeps its level.
func kindOf(l *base.LogLine) kind {
	err, _ := valueOf(l, "error").(error)
	switch {
	case l.Text == "failed to get previous log" && !errors.Is(err, raft.ErrLogNotFound):
		return 0 // the disk has failed, and this is no follower that lags
	case errors.Is(err, raft.ErrNothingNewToSnapshot):
		return chatter // a snapshot of the leader is being installed
	case l.Text == "failed to install snapshot" && valueOf(l, "peer") != nil:
		return link // the same text without a peer is about this node
	}
	for _, row := range table {
		if strings.HasPrefix(l.Text, row.begins) {
			return row.kind
		}
	}
	if l.Level == hclog.Info {
		return chatter
	}
	return 0
}

// judge gives a line its level. leaving means that this node stops or was removed, so that it loses the
// other nodes on purpose.
func judge(l *base.LogLine, leaving bool) {
	k := kindOf(l)
	err, _ := valueOf(l, "error").(error)
	leader, _ := valueOf(l, "last-leader-id").(raft.ServerID)
	switch {
	case k == 0:
	case k == news:
		l.Level = hclog.Info
	case k == chatter, leaving, k == link && isAway(err), k == silence && leader == "":
		l.Level = hclog.Debug
	case k == silence:
		l.Level = hclog.Warn
		l.Text = "lost the leader, which sends no heartbeats"
		l.Args = []any{"leader", leader}
	case k == quorum:
		l.Level, l.Text = hclog.Warn, "lost the majority, so this node no longer leads"
	default:
		l.Level = hclog.Warn
	}
	if why := cause(err); k == link && (isCut(why) || errors.Is(why, os.ErrDeadlineExceeded)) {
		l.Args = slices.Clone(l.Args)
		l.Args[slices.Index(l.Args, any("error"))+1] = why // "msgpack decode error" would read like damage
	}
}

// isAway reports whether err says only that the other node has ended, does not run, was removed or does not know
// this one yet.
func isAway(err error) bool {
	err = cause(err)
	var op *net.OpError
	return (errors.As(err, &op) && op.Op == "dial") || isCut(err) || slices.ContainsFunc([]error{
		net.ErrClosed, context.Canceled, context.DeadlineExceeded,
		raft.ErrTransportShutdown, transport.ErrStranger, base.ErrNoAddress,
	}, func(away error) bool { return errors.Is(err, away) })
}

// cause returns the error inside one of msgpack, which has no Unwrap, or else err.
func cause(err error) error {
	if decoding, ok := err.(interface{ Cause() error }); ok {
		return decoding.Cause()
	}
	return err
}

// valueOf returns the value of a key in a line, or nil.
func valueOf(l *base.LogLine, key string) any {
	for i := 0; i+1 < len(l.Args); i += 2 {
		if l.Args[i] == key {
			return l.Args[i+1]
		}
	}
	return nil
}
