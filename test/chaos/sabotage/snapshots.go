package sabotage

// snapshotsOnSignal makes a node take a snapshot when it gets SIGUSR1. It is no bug, and every
// build of a chaos run has it. A node waits for a megabyte of log and for 20 s or more between two
// snapshots, so the cluster of a short run would have no past otherwise.
func snapshotsOnSignal() []replacement {
	const file, begin = "cluster/node.go", "func (n *Node) loops(ctx context.Context) []func() {\n" // few packages import this one, so few are compiled again
	return []replacement{
		{file: file, old: "package cluster\n", new: "package cluster\n\nimport (chaosos \"os\"; chaossignal \"os/signal\"; chaossyscall \"syscall\")\n"},
		{file: file, old: begin, new: begin + `	asked := make(chan chaosos.Signal, 1)
	chaossignal.Notify(asked, chaossyscall.SIGUSR1)
	go func() {
		for range asked {
			_ = n.view.Raft().Snapshot().Error()
		}
	}()
`},
	}
}
