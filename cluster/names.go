package cluster

import (
	"context"
	"io"
	"time"

	"moniker/cluster/internal/archiver"
	"moniker/cluster/internal/base"
	"moniker/cluster/internal/incarnation"
	"moniker/cluster/internal/integrity"
	"moniker/cluster/internal/join"
	"moniker/cluster/internal/peer"
	"moniker/cluster/internal/raftguard"
	"moniker/cluster/internal/replica"
	"moniker/cluster/internal/secrets"
	"moniker/cluster/internal/survey"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/member"
	"moniker/transport"
)

// This file exports what the parts define. go doc shows the fields and methods of a type under the
// name on the right.

// Errors that callers branch on. A refusal by the state machine is an fsm.Answer, not an
// error.
var (
	// ErrUnsent means that the command has had no effect and never will.
	ErrUnsent = base.ErrUnsent
	// ErrUnknown means that the command may or may not have been applied. The caller
	// stopped waiting, the node stopped, or a snapshot replaced the entry with the answer.
	ErrUnknown = base.ErrUnknown
	// ErrNoLeader means that no leader answered. Nothing was changed.
	ErrNoLeader = base.ErrNoLeader
	// ErrBusy means that too many commands wait for the leader. Nothing was changed.
	ErrBusy = base.ErrBusy
	// ErrDiskFull means that a Seat has refused a message, because no majority of the voters has room for it.
	ErrDiskFull = base.ErrDiskFull
	// ErrNotVoter means that a node cannot lead, because it is no voter.
	ErrNotVoter = base.ErrNotVoter
	// ErrRemoved means that this node is no longer a member of its cluster, and cannot
	// become one again.
	ErrRemoved = base.ErrRemoved
	// ErrHeldBack means that a node does not know a feature level yet.
	ErrHeldBack = base.ErrHeldBack
	// ErrNotTaken means that a node is down, or did not take over leadership in time. The
	// old leader continues, or another node leads.
	ErrNotTaken = base.ErrNotTaken
)

// Errors with which Run ends.
type (
	// Diverged means that the state of this node differs from that of a majority.
	Diverged = integrity.Diverged
	// RolledBack means that the folder of this node was replaced by an older copy.
	RolledBack = integrity.RolledBack
	// TwinError means that another process runs with the key of this node.
	TwinError = base.TwinError
)

// What a front end uses.
type (
	// Seat is one user's connection in the cluster.
	Seat = incarnation.Seat
	// Holding is what a seat has.
	Holding = incarnation.Holding
	// Feed has the events that this node has applied.
	Feed = replica.Feed
	// Health is a node's standing and how long it has lasted.
	Health = incarnation.Health
	// Standing says how a node may act for its users.
	Standing = incarnation.Standing
)

// The archive.
type (
	// Archive is the archive of a running node.
	Archive = archiver.Archiver
	// ArchiveStore holds an archive. Package archive has one in an SQLite file.
	ArchiveStore = archiver.Store
	// ArchiveReport is the condition of a node's archive.
	ArchiveReport = peer.Archive
)

// Standings. The later ones are worse, except for Starting.
const (
	Starting = incarnation.Starting // its incarnation is not registered yet
	Serving  = incarnation.Serving  // connected to a leader, with a valid lease
	Waiting  = incarnation.Waiting  // no leader is known, or an answer is late
	ReadOnly = incarnation.ReadOnly // its lease may have ended
	Lost     = incarnation.Lost     // the grace period may have ended as well, or the node was removed
)

// What an operator sees.
type (
	// Status is the cluster as one node sees it.
	Status = survey.Status
	// NodeStatus is what is known of one node.
	NodeStatus = survey.NodeStatus
	// Slow is what makes a cluster slow.
	Slow = survey.Slow
	// OtherClusters is what a node has seen of clusters that share an address with its own.
	OtherClusters = survey.OtherClusters
	// TakenAddress is the address of a member at which another cluster answers.
	TakenAddress = survey.TakenAddress
	// Warning is a trouble and what the operator can do about it.
	Warning = survey.Warning
)

// StaleConfigurationAdvice is the way out for a node whose raft configuration was put back.
const StaleConfigurationAdvice = raftguard.StaleConfigurationAdvice

// What a node is made of.
type (
	// Clock is where a node reads the time.
	Clock = base.Clock
	// HostKeys are the SSH host keys of a cluster.
	HostKeys = secrets.HostKeys
	// Applicant is how a new node describes itself.
	Applicant = join.Applicant
	// Shared is the configuration that all nodes of a cluster share.
	Shared = join.Shared
	// Joined is everything a new node needs to be a member.
	Joined = join.Joined
)

// SystemClock returns the machine's clock. Only on Linux does Boot include the time that the machine
// sleeps.
func SystemClock() Clock { return base.SystemClock() }

// NewToken returns a new join token, and the command that registers it.
func NewToken(role member.Role, ttl time.Duration, by id.Identity) (transport.JoinToken, fsm.MakeToken, error) {
	return join.NewToken(role, ttl, by)
}

// Join asks the node at addr to admit this one. If that node cannot, Join follows its
// redirect. The same key may use the same token again.
func Join(ctx context.Context, network transport.Network, addr string, token transport.JoinToken, key transport.NodeKey, a Applicant) (Joined, error) {
	return join.Join(ctx, network, addr, token, key, a)
}

// WriteSnapshot writes a snapshot of a state.
func WriteSnapshot(w io.Writer, im *fsm.Image) error { return replica.WriteSnapshot(w, im) }

// ReadSnapshot reads a snapshot that WriteSnapshot wrote.
func ReadSnapshot(r io.Reader) (*fsm.State, error) { return replica.ReadSnapshot(r) }
