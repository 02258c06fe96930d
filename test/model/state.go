package model

// Size limits of the model. Nodes are numbered from 0. Everything else is numbered from 1, and zero means none.
const (
	maxNodes       = 3
	maxIncs        = 6
	maxSess        = 6
	maxNames       = 2
	maxPosts       = 3
	maxSeats       = 3
	maxOut         = 3 // unapplied commands of a node's stream
	maxBatch       = 3 // commands that wait at the leader
	maxEntry       = 2 // commands in one entry
	maxPending     = 2 // entries submitted to Raft but not yet committed
	maxNet         = 4 // messages on the network
	maxUnconfirmed = 4 // renewals whose send time a node remembers
	none           = 255
)

// Status of an incarnation.
const (
	unknown uint8 = iota
	live
	ended
)

// StateMachine is the replicated state.
type StateMachine struct {
	Now             uint8 // cluster time
	Settings        uint8 // current index into Config.TTL and Config.Grace
	LastToken       uint8 // the most recently granted fencing token
	NodeIncarnation [maxNodes]uint8
	Inc             [maxIncs + 1]Incarnation
	SessionNick     [maxSess + 1]uint8 // the nickname that each session holds
	Name            [maxNames + 1]NickLease
}

// Incarnation is a node lease and its stream.
type Incarnation struct {
	Status            uint8
	Renewed, Deadline uint8
	Extended          bool
	Counter, Stream   uint8
}

// NickLease is the ownership record of a nickname. An owned nickname that no session holds is in its grace period.
type NickLease struct{ Owner, Token, Since, Until uint8 }

// CommandKind is the kind of a command.
type CommandKind uint8

// Kinds of commands.
const (
	nothing CommandKind = iota
	renew
	register
	attach
	claim
	post
	detach
	release
	set
	leaderStart
)

// Cmd is a command.
type Cmd struct {
	Kind  CommandKind
	Inc   uint8
	Num   uint8 // the counter of a Renew, or the sequence number of a stream command
	Sess  uint8
	Name  uint8 // the nickname to claim; for a Detach, the nickname that the session is expected to hold
	Post  uint8
	Token uint8 // for a Post, the fencing token; for a Register, the incarnation that it replaces
	At    uint8 // the real time at which the command was first sent
}

// Entry is a log entry.
type Entry struct {
	Term, Now      uint8 // the leader's timestamp
	At             uint8 // the leader's monotonic time when the entry was proposed
	QueuedRenewals uint8 // bitmask of the incarnations with a Renew queued at the leader at proposal time
	RenewTime      uint8 // State.RenewTime when the entry was timestamped
	ClockDrift     uint8
	Tick           bool
	N              uint8
	Cmds           [maxEntry]Cmd
}

// LeaderPhase is the stage that a leader has reached in starting its term.
type LeaderPhase uint8

// Phases of a leader.
const (
	gone     LeaderPhase = iota // the leader's process has exited
	elected                     // elected by Raft, but not yet past the barrier
	starting                    // its clock has started and LeaderStart is pending
	open
)

// Leadership is the state of the newest leader.
type Leadership struct {
	Node           uint8
	Phase          LeaderPhase
	StartMissing   bool  // the leader accepts commands before LeaderStart, because LeaderStartFirst is disabled
	Clock          uint8 // the leader's current cluster time
	ClockUpdatedAt uint8 // the leader's monotonic time when it last updated its cluster time
	BatchN         uint8
	Batch          [maxBatch]Cmd
	PendingN       uint8
	Pending        [maxPending]Entry
}

// Node is the local state of a node's process.
type Node struct {
	Alive, Suspended, Asleep, Partitioned bool

	Slept             uint8 // how far the node's monotonic clock is behind real time
	Wall              uint8 // how far the node's wall clock is ahead of real time
	Incarnation       uint8 // the current incarnation, which may not be registered yet
	Replaces          uint8
	Live              bool // the node has applied its own registration
	RegisterStartedAt uint8
	ConfirmedAt       uint8 // send time of the latest confirmed renewal
	Counter           uint8
	SentAt            [maxUnconfirmed]uint8 // send times of unconfirmed renewals, indexed by counter; other slots hold the sentinel 255
	LastSequence      uint8                 // number of the newest command
	OutN              uint8
	Out               [maxOut]Cmd
	OutAt             [maxOut]uint8 // when each queued command was first sent, by the node's clock
	Replica           StateMachine  // the node's copy of the replicated state
}

// Seat is a client's connection to a node.
type Seat struct {
	Who          uint8 // the user; zero if the seat is unused
	Node         uint8
	Sess         uint8
	WantedNick   uint8 // the most recently requested nickname
	HeldNick     uint8 // the nickname that the node last confirmed to the client
	Token        uint8
	ClaimPending bool
	Attached     bool
}

// PostStatus is the delivery status of a chat message.
type PostStatus uint8

// Delivery statuses.
const (
	unwritten PostStatus = iota
	pending
	unsent // reported as unsent to its author
	settled
)

// ChatMessage is a message that a client posts.
type ChatMessage struct {
	Status     PostStatus
	Who        uint8
	ApplyCount uint8 // how often the message was applied
}

// LeaseGuarantee records the bounds on when a node lease may expire. Only the invariant checks use it, not the
// modelled protocol.
type LeaseGuarantee struct {
	Sent              uint8 // real time when the last accepted renewal was sent
	TTL               uint8 // the TTL in effect when the renewal was accepted
	ClockDrift        uint8 // the value of State.ClockDrift when the renewal was timestamped
	WorkedTime        uint8 // the value of State.WorkedTime when the renewal was accepted
	RenewWindowStart  uint8 // the value of State.RenewTime at the renewal, or when the next leader began to accept commands
	RenewWindowLength uint8 // how far State.RenewTime must advance past RenewWindowStart before the lease may expire
	LeaderChanges     uint8 // leader changes since the renewal
	LatestExpiry      uint8 // cluster time by which the lease must have expired
	ExecutedMask      uint8 // bitmask of the executed commands of the incarnation's stream
}

// State is the complete state of the model. It is comparable and contains no pointers.
type State struct {
	Real           uint8
	Term           uint8
	RaftStalled    bool // Raft cannot commit, because of a stalled disk or a lost quorum
	Committed      StateMachine
	Leader         Leadership
	StaleEntry     Entry // an entry that was submitted to Raft in an earlier term and has not been appended yet
	StaleEntryNode uint8
	Nodes          [maxNodes]Node
	Net            [maxNet]Cmd
	Seats          [maxSeats]Seat
	Messages       [maxPosts + 1]ChatMessage

	Incs         uint8 // number of incarnations
	NodeOfInc    [maxIncs + 1]uint8
	SessionCount uint8
	SessionOwner [maxSess + 1]uint8 // identity of each session
	SessionInc   [maxSess + 1]uint8 // incarnation of each session

	MovesLeft [numMoves]uint8 // how often each move is still allowed

	WorkedTime uint8 // total time with a working leader
	RenewTime  uint8 // the clock that measures how long nodes have had to renew. It counts time with a working leader, plus an allowance for stalls and fast clocks.
	ClockDrift uint8 // total time by which leaders' clocks have run fast
	Stamped    uint8 // real time of the latest valid timestamp
	Guarantees [maxIncs + 1]LeaseGuarantee
	LastOwners [maxNames + 1]NickLease // the last owner of each nickname, and the end of that owner's grace period
}
