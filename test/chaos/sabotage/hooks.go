package sabotage

// hooks returns the two additions that every build of a chaos run has. They are no bugs.
//
// A node takes a snapshot when it gets SIGUSR1. It waits for a megabyte of log and for 20 s or more
// between two snapshots otherwise, so the cluster of a short run would have no past.
//
// A node also writes raft's applied index and last index to the file MONIKER_CHAOS_INDEXES, because no
// command shows the last one. It reads them in that order, so that a growing log never seems too short.
func hooks() []replacement {
	const file, begin = "cluster/node.go", "func (n *Node) loops(ctx context.Context) []func() {\n" // few packages import this one, so few are compiled again
	return []replacement{
		{file: file, old: "package cluster\n", new: `package cluster

import (
	chaosfmt "fmt"
	chaosos "os"
	chaossignal "os/signal"
	chaossyscall "syscall"
	chaostime "time"
)
`},
		{file: file, old: begin, new: begin + `	asked := make(chan chaosos.Signal, 1)
	chaossignal.Notify(asked, chaossyscall.SIGUSR1)
	go func() {
		for range asked {
			_ = n.snapshots.Take(ctx, 0)
		}
	}()
	go func() {
		for range chaostime.Tick(400 * chaostime.Millisecond) {
			r := n.view.Raft()
			_ = chaosos.WriteFile(chaosos.Getenv("MONIKER_CHAOS_INDEXES"), chaosfmt.Appendln(nil, r.AppliedIndex(), r.LastIndex()), 0o600)
		}
	}()
`},
	}
}
