package store

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	bolterrors "go.etcd.io/bbolt/errors"
)

// Error describes a problem with the store that prevents a node from starting or continuing.
type Error struct {
	What string // what is wrong; names the file
	Do   string // what the operator can do; may be empty
	Err  error  // the cause; may be nil
}

func (e *Error) Error() string { return e.What }

// Unwrap returns the cause, or nil.
func (e *Error) Unwrap() error { return e.Err }

// JoinAnew advises the operator to rejoin a node that has lost data. It warns against restoring an older copy of the
// data directory. A node restored from a copy would forget the votes and entries that it acknowledged after the copy
// was made, and the cluster could lose accepted messages.
const JoinAnew = `If the other nodes have a majority, let this node rejoin with an empty data directory.
With --peers it then replaces itself. Without, on another node:
  moniker admin node remove NAME
  moniker admin token create
Do not put back an older copy of the data directory: messages that were accepted since could be lost.
Without a majority, keep the directory, and create a new cluster from the node with the newest data:
  moniker recover --dir DIR
If none has its data, restore a backup: moniker restore`

// StartError returns an *Error that explains why raft failed to start. writeErr is the error of a failed write to the
// store, and restoreErr is the error of a failed snapshot restore. If both are nil, StartError returns err.
func (s Store) StartError(err, writeErr, restoreErr error) error {
	switch {
	case writeErr != nil:
		return explainError(s.path, writeErr)
	case restoreErr != nil:
		return &Error{What: fmt.Sprintf("the snapshots beside %s cannot be restored: %v", s.path, restoreErr), Err: restoreErr}
	}
	return err
}

func newDamagedError(path string, reason any) error {
	err, _ := reason.(error)
	return &Error{What: fmt.Sprintf("%s is damaged: %v", path, reason), Do: JoinAnew, Err: err}
}

func newDataLossError(path string) error {
	return &Error{What: path + " has lost its data: this node has been part of a cluster, and what it voted and stored is gone", Do: JoinAnew}
}

// explainError converts a file system or bbolt error into an *Error, with advice for the operator where possible.
func explainError(path string, err error) error {
	e := &Error{What: fmt.Sprintf("%s cannot be used: %v", path, err), Err: err}
	switch {
	case errors.Is(err, bolterrors.ErrTimeout):
		e.What = path + " is in use by another process"
	case errors.Is(err, fs.ErrPermission):
		e.What = fmt.Sprintf("%s belongs to another user: this process, of user %d, may not use it", path, os.Geteuid())
		e.Do = fmt.Sprintf("Start it as that user, or give the data directory to this user: sudo chown -R %d %s", os.Geteuid(), findDataDir(path))
	case errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT):
		e.Do = "Free some space on that disk and start the node again."
	case errors.Is(err, bolterrors.ErrInvalid), errors.Is(err, bolterrors.ErrChecksum), errors.Is(err, bolterrors.ErrVersionMismatch):
		return newDamagedError(path, err)
	}
	return e
}

// findDataDir returns the node's data directory that contains path.
func findDataDir(path string) string {
	for dir := path; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, err := os.Lstat(filepath.Join(dir, fileName)); err == nil {
			return dir
		}
	}
	return filepath.Dir(path)
}
