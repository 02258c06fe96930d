package app

import (
	"sync"

	"moniker/transport"
	"moniker/transport/switchboard"
)

// newPartitionableNetwork returns a network whose links the demo cuts and heals by writing commands to the pipe fd.
// It blocks until the first command is applied, so that no connection uses a link that should already be cut. The
// stop function closes the pipe and heals all links.
func newPartitionableNetwork(fd int) (network transport.Network, stop func()) {
	board := switchboard.New(transport.TCP{})
	pipe := openInheritedPipe(fd, "switch-fd")
	first, done := make(chan struct{}), make(chan struct{})
	applied := sync.OnceFunc(func() { close(first) })
	go func() {
		defer close(done)
		defer applied()
		board.Follow(pipe, applied)
	}()
	<-first
	return board, func() {
		pipe.Close()
		<-done
		board.Cut() // heal all links to release the goroutines that are blocked on a cut link
	}
}
