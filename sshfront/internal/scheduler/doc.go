// Package scheduler decides when the goroutines of sessions and handshakes run, so that a crowd delays neither
// raft nor the users in other rooms.
//
// Go has no priorities. If a thousand sessions become runnable at once, raft's goroutines wait behind them,
// and a leader that waits for 300 ms is replaced. So work that a crowd can cause waits here and not in
// Go's run queues. The scheduler wakes it in rounds of a few milliseconds. While work is left, the next round begins
// when a core's run queue is empty, or after 10 to 20 ms. On a node with processor time to spare, that is at once.
//
// # What it guarantees
//
//   - A goroutine that was woken owes the scheduler no call. It may block for any time.
//   - Each Class has its own quota in every round, so none starves.
//   - The queues of a class take turns, so a small room waits one round for each large one. Each keeps its order.
//
// Only the place where work enters the node calls the scheduler. Answers to keepalives do not wait here,
// because a crowd must not make other clients seem silent.
//
//	scheduler.go  the classes and the rounds
//	queues.go     the waiting work of one class
//	poll_unix.go  lets Go read the network between two rounds
//	scans.go      spaces out work that is too long for a round
package scheduler
