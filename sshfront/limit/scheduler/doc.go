// Package scheduler decides when the goroutines of sessions and handshakes run, so that a burst of work from many
// clients delays neither Raft nor the users in other rooms.
//
// Goroutines have no priorities. If a thousand sessions become runnable at once, Raft's goroutines wait behind them,
// and a leader that stalls for 300 ms is replaced. Work that many clients can trigger at once therefore waits in this
// scheduler instead of in Go's run queues. The scheduler releases the work in rounds of a few milliseconds. While
// work remains, the next round begins when a core's run queue is empty, or after 10 to 20 ms. On a node with spare
// CPU time, it begins immediately.
//
// # Guarantees
//
//   - A goroutine that was woken does not have to report back to the scheduler. It may block indefinitely.
//   - Each Class has its own quota in every round, so none starves.
//   - The queues of a class are served round-robin. Each large room therefore delays a small room by only one round.
//     Each queue is FIFO.
//
// The scheduler is called only at the points where work enters the node. Keepalive replies bypass it, because a burst
// of work must not make other clients look unresponsive. Snapshots and archive searches limit their own share of the
// CPU.
//
//	scheduler.go  the classes and the rounds
//	queues.go     the pending work of one class
//	poll_unix.go  lets the Go runtime poll the network between rounds
//	scans.go      rate-limits work that takes longer than a round
package scheduler
