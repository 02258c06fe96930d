package base

import "time"

// Limits that more than one part uses. The two time-outs suit a fast cluster, and package timing
// stretches them for a slow one.
const (
	BundleBytes = 64 << 10 // of the commands in one message to the leader, and in one entry
	MaxInFlight = 8        // entries that the leader has given to raft and not yet applied
	MaxLag      = 256      // entries that a node may lack when it is promoted

	AskTimeout      = 800 * time.Millisecond // for a question that another node answers by itself
	ProgressTimeout = time.Second            // for anything that needs the leader and a majority

	RetryInterval  = 10 * time.Millisecond  // after a try that may fail again at once
	IdleInterval   = 250 * time.Millisecond // how often an idle leader reads its clock, and an idle sender its connection
	ResendInterval = 250 * time.Millisecond // between two tries of a command outside of streams
)
