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

// Error says why a node cannot start or continue with its store.
type Error struct {
	What string // what is wrong; names the file
	Do   string // what the operator can do; may be empty
	Err  error  // the cause; may be nil
}

func (e *Error) Error() string { return e.What }

// Unwrap returns the cause, or nil.
func (e *Error) Unwrap() error { return e.Err }

// JoinAnew is the advice for a node that has lost data. The node would start with an older
// copy of its folder, but without the votes and entries that it has acknowledged since, and
// the cluster could lose accepted messages.
const JoinAnew = `Let the node join anew with an empty folder. With --peers it then replaces itself. Without, on another node:
  moniker admin node remove NAME
  moniker admin token create
Do not put back an older copy of the folder: messages that were accepted since could be lost.
If too few other nodes are left for a majority, make the one with the newest data a new cluster:
  moniker recover --dir DIR
If none has its data, restore a backup: moniker restore`

// StartError returns an *Error for a failed start of raft. failed is why a write to the
// store failed, and unrestored why a snapshot could not be restored. If both are nil,
// StartError returns err.
func (s Store) StartError(err, failed, unrestored error) error {
	switch {
	case failed != nil:
		return explain(s.path, failed)
	case unrestored != nil:
		return &Error{What: fmt.Sprintf("the snapshots beside %s cannot be restored: %v", s.path, unrestored), Err: unrestored}
	}
	return err
}

func damaged(path string, why any) error {
	err, _ := why.(error)
	return &Error{What: fmt.Sprintf("%s is damaged: %v", path, why), Do: JoinAnew, Err: err}
}

func lostData(path string) error {
	return &Error{What: path + " has lost its data: this node has been part of a cluster, and what it voted and stored is gone", Do: JoinAnew}
}

// explain returns an *Error for an error of the file system or of bbolt.
func explain(path string, err error) error {
	e := &Error{What: fmt.Sprintf("%s cannot be used: %v", path, err), Err: err}
	switch {
	case errors.Is(err, bolterrors.ErrTimeout):
		e.What = path + " is in use by another process"
	case errors.Is(err, fs.ErrPermission):
		e.What = fmt.Sprintf("%s belongs to another user: this process, of user %d, may not use it", path, os.Geteuid())
		e.Do = fmt.Sprintf("Start it as that user, or give the folder to this one: sudo chown -R %d %s", os.Geteuid(), folderOf(path))
	case errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT):
		e.Do = "Free some space on that disk and start the node again."
	case errors.Is(err, bolterrors.ErrInvalid), errors.Is(err, bolterrors.ErrChecksum), errors.Is(err, bolterrors.ErrVersionMismatch):
		return damaged(path, err)
	}
	return e
}

// folderOf returns the node's folder, which contains path.
func folderOf(path string) string {
	for dir := path; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, err := os.Lstat(filepath.Join(dir, "raft.db")); err == nil {
			return dir
		}
	}
	return filepath.Dir(path)
}
