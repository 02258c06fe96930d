package base

import (
	"errors"
	"fmt"
)

// Errors that callers branch on. Package cluster re-exports and documents them.
var (
	ErrUnsent         = errors.New("it was not done: this node was replaced, stopped, or its lease ended first")
	ErrUnknown        = errors.New("it is not known whether it was done")
	ErrNoLeader       = errors.New("no leader")
	ErrBusy           = errors.New("too much is waiting for the leader")
	ErrDiskFull       = errors.New("the disks have no room for new messages")
	ErrNotVoter       = errors.New("it does not count for the majority")
	ErrRemoved        = errors.New("this node was removed from the cluster; its data directory cannot be used again")
	ErrHeldBack       = errors.New("a node does not know this feature level")
	ErrTransferFailed = errors.New("it is not up, or did not take over in time")
)

// TwinError means that another process is running with this node's key. The two processes would compete for the
// node's connections and nicknames.
type TwinError struct{ Addr string } // Addr is the address of the other process

func (e TwinError) Error() string {
	return fmt.Sprintf("another process runs with the key of this node, at %s", e.Addr)
}

// ErrNoAddress means that a node cannot be dialled, for example because it was removed.
var ErrNoAddress = errors.New("no address is known for this server")
