package sabotage

// hooks returns the source changes that add two test hooks to every build of a chaos run. The hooks are not bugs.
//
// The first hook makes a node take a snapshot on SIGUSR1. A node normally waits for a megabyte of log and at least 20
// s between snapshots, so a short run would never compact its log.
//
// The second hook writes raft's applied index and last index to the file named by MONIKER_CHAOS_INDEXES, because no
// command shows the last index. The hook reads the applied index first. In the opposite order, new entries could make
// the applied index appear to exceed the last index.
func hooks() []replacement {
	// few packages import package cluster, so few need recompiling
	const file, begin = "cluster/node.go", "func (n *Node) backgroundLoops(ctx context.Context) []func() {\n"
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
