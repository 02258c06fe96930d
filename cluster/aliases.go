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

// This file re-exports definitions from the internal packages. To see the fields and methods of an alias, run go doc
// on the internal type.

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
	// ErrBusy means that too many commands are waiting for the leader. Nothing was changed.
	ErrBusy = base.ErrBusy
	// ErrDiskFull means that a Seat refused a message because fewer than a majority of the voters have disk space for
	// it.
	ErrDiskFull = base.ErrDiskFull
	// ErrNotVoter means that a node cannot lead because it is not a voter.
	ErrNotVoter = base.ErrNotVoter
	// ErrRemoved means that this node is no longer a member of its cluster, and cannot
	// become one again.
	ErrRemoved = base.ErrRemoved
	// ErrHeldBack means that some node does not support the requested feature level yet.
	ErrHeldBack = base.ErrHeldBack
	// ErrTransferFailed means that a leadership transfer failed because the target is down or did not take over in time.
	// Either the old leader continues or another node leads.
	ErrTransferFailed = base.ErrTransferFailed
)

// Errors that Run can return.
type (
	// Diverged means that the state of this node differs from that of a majority.
	Diverged = integrity.Diverged
	// RolledBack means that this node's data directory was replaced by an older copy.
	RolledBack = integrity.RolledBack
	// TwinError means that another process runs with the key of this node.
	TwinError = base.TwinError
)

// Types used by front ends.
type (
	// Seat represents one user connection in the cluster.
	Seat = incarnation.Seat
	// Holding describes a seat's current session, nickname and fencing token.
	Holding = incarnation.Holding
	// Feed holds the events that this node has applied.
	Feed = replica.Feed
	// Health is a node's health state and how long the node has been in it.
	Health = incarnation.Health
	// HealthState is a node's health state, which determines whether it may act for its users.
	HealthState = incarnation.HealthState
)

// Archive types.
type (
	// Archive is the archive of a running node.
	Archive = archiver.Archiver
	// ArchiveStore is the storage behind an archive. Package archive implements it with an SQLite file.
	ArchiveStore = archiver.Store
	// ArchiveReport describes the status of a node's archive.
	ArchiveReport = peer.Archive
)

// The health states of a node. Serving, Waiting, ReadOnly and Lost are ordered from best to worst.
const (
	Starting = incarnation.Starting // the node's incarnation is not registered yet
	Serving  = incarnation.Serving  // connected to a leader, with a valid lease
	Waiting  = incarnation.Waiting  // no leader is known, or an answer is late
	ReadOnly = incarnation.ReadOnly // the node's lease may have expired
	Lost     = incarnation.Lost     // both the lease and the grace period may have expired, or the node was removed
)

// Types used in status reports for operators.
type (
	// Status is the cluster as one node sees it.
	Status = survey.Status
	// NodeStatus is the status of one node.
	NodeStatus = survey.NodeStatus
	// BackupFailure describes why a node's scheduled backups fail.
	BackupFailure = peer.BackupFailure
	// PushReport describes whether a node's front end can push to phones.
	PushReport = peer.PushReport
	// Slow describes the disk or network latency that is slowing a cluster down.
	Slow = survey.Slow
	// OtherClusters describes the foreign clusters that this node has detected. Each of them uses an address that
	// belongs to this node's cluster.
	OtherClusters = survey.OtherClusters
	// TakenAddress is the address of a member at which another cluster answers.
	TakenAddress = survey.TakenAddress
	// Warning describes a problem and what the operator can do about it.
	Warning = survey.Warning
)

// StaleConfigurationAdvice tells the operator how to recover a node whose raft configuration has reverted to an older
// one.
const StaleConfigurationAdvice = raftguard.StaleConfigurationAdvice

// Types used to configure a node and to join a cluster.
type (
	// Clock is a node's source of time.
	Clock = base.Clock
	// HostKeys are the SSH host keys of a cluster.
	HostKeys = secrets.HostKeys
	// Applicant describes a new node that asks to join.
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

// Join asks the node at addr to admit this node to the cluster. If the node at addr cannot admit nodes, Join follows
// its redirect. A retry with the same key may reuse the token.
func Join(ctx context.Context, network transport.Network, addr string, token transport.JoinToken, key transport.NodeKey, a Applicant) (Joined, error) {
	return join.Join(ctx, network, addr, token, key, a)
}

// WriteSnapshot writes a snapshot of a state.
func WriteSnapshot(w io.Writer, im *fsm.Image) error { return replica.WriteSnapshot(w, im) }

// ReadSnapshot reads a snapshot that WriteSnapshot wrote.
func ReadSnapshot(r io.Reader) (*fsm.State, error) { return replica.ReadSnapshot(r) }
