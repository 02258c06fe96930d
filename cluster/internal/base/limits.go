package base

import "time"

// Limits shared by several components. The two timeouts suit a fast cluster, and package timing scales them up for a
// slow one.
const (
	MaxBundleBytes = 64 << 10 // max total size of the commands in one message to the leader, and in one entry
	MaxInFlight    = 8        // max entries that the leader has submitted to raft but not yet applied
	MaxLag         = 256      // max number of entries by which a node may lag and still be promoted to voter

	RPCTimeout      = 800 * time.Millisecond // timeout of a request that the peer can answer locally
	ProgressTimeout = time.Second            // timeout of an operation that needs the leader and a majority

	RetryInterval  = 10 * time.Millisecond  // delay before retrying an operation that may fail again immediately
	IdleInterval   = 250 * time.Millisecond // how often an idle leader reads its clock and a waiting sender checks its connection
	ResendInterval = 250 * time.Millisecond // delay before resending a command that is not part of a stream
)
