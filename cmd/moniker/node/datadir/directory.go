// Package datadir manages the data directory of a node or a demo. It reads and writes the options of the last start,
// the keys and the pid file, but not the Raft log or the snapshots. It also creates the keys of a new cluster.
//
// Only one process can have a data directory open, which flock enforces. Write replaces a file atomically, so after a
// crash the file has either the old or the new content. To do so, it writes a temporary file, syncs it, renames it
// and syncs the directory. Replace replaces several files in one atomic step. A damaged file is left untouched and
// causes an error that names it. Files have mode 0600, and the directory has mode 0700.
package datadir

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"moniker/cluster/store"
	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/node/atomicfile"
	"moniker/sshfront/text/plain"
)

// Files that other processes may read while the data directory is open.
const (
	lockFile = "lock"
	pidFile  = "pid"
	// SocketFile contains the path of the local socket.
	SocketFile = "socket"
	// SocketName is the file name of the local socket. The socket is created elsewhere if its path would exceed the
	// system's limit.
	SocketName = "admin.sock"
	// LogFile is the log file of the node.
	LogFile = "log"
	// RemovedFile exists if the node was removed from its cluster. Removal is permanent.
	RemovedFile = "removed"
	// InitRefusedFile exists if the node refused to bootstrap a cluster because an existing cluster dialed it first.
	// The file contains the reason.
	InitRefusedFile = "init-refused"
	// LastBackupFile contains the time of the latest successful backup known to the node.
	LastBackupFile = "last-backup"
	// DemoFile lists the nodes and ports of a demo.
	DemoFile = "demo.json"
)

// Kind says whether a data directory belongs to a node or a demo. It appears in error messages.
type Kind string

// The kinds of data directory.
const (
	Node Kind = "node"
	Demo Kind = "demo"
)

// Directory is an open data directory. Its methods may be called from any goroutine, but two writes of the same file
// must not overlap.
type Directory struct {
	dir  string
	lock *os.File
}

// Open creates dir if necessary, locks it and writes the pid of this process. It fails immediately if another process
// has the directory open, or if the directory belongs to another user.
func Open(dir string, kind Kind) (*Directory, error) {
	command := map[Kind]string{Node: "serve", Demo: "demo"}[kind]
	if err := CheckOwnedByCurrentUser(dir, command+" --dir "+cli.QuoteArg(dir), ""); err != nil {
		return nil, err
	}
	if err := cli.CheckPlaceholder("--dir", dir); err != nil {
		return nil, err
	}
	if err := createDir(dir); err != nil {
		return nil, cli.Failf(fsErrorHint(dir, err), "cannot create %s: %s.", cli.Path(dir), fsErrorText(err))
	}
	lock, err := os.OpenFile(filepath.Join(dir, lockFile), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, cli.Failf(fsErrorHint(dir, err), "%s cannot be used: %s.", cli.Path(dir), fsErrorText(err))
	}
	if alreadyLocked, err := tryLock(lock); err != nil {
		lock.Close()
		if !alreadyLocked {
			return nil, cli.Failf("", "cannot lock %s: %s.", cli.Path(dir), fsErrorText(err))
		}
		return nil, inUseError(dir, detectKind(dir, kind))
	}
	f := &Directory{dir: dir, lock: lock}
	err = f.installCommittedFiles()
	if err == nil {
		err = f.secureAndClean()
	}
	if err != nil {
		f.Close()
		return nil, f.unusableError(err)
	}
	if err := f.Write(pidFile, []byte(strconv.Itoa(os.Getpid())+"\n")); err != nil {
		f.Close()
		return nil, err
	}
	return f, nil
}

// secureAndClean restricts the directory and its files to their owner, because a user may have created or copied them
// with wider permissions. It also deletes leftover temporary files. It does not touch a directory that is shared with
// other content, such as /tmp.
func (f *Directory) secureAndClean() error {
	info, err := os.Stat(f.dir)
	if err != nil {
		return err
	}
	entries, err := os.ReadDir(f.dir)
	if err != nil {
		return err
	}
	if info.Mode().Perm()&0o002 != 0 || slices.ContainsFunc(entries, f.isUnrelatedSubdir) {
		return nil
	}
	if err := store.MakePrivate(f.dir, info); err != nil {
		return err
	}
	for _, e := range entries {
		path := f.Path(e.Name())
		if strings.HasPrefix(e.Name(), tempPrefix) {
			if err := os.RemoveAll(path); err != nil {
				return err
			}
			continue
		}
		info, err := e.Info()
		if err != nil {
			return err
		}
		if info.Mode().IsRegular() {
			if err := store.MakePrivate(path, info); err != nil {
				return err
			}
		}
	}
	return nil
}

// isUnrelatedSubdir reports whether e is a subdirectory that moniker did not create.
func (f *Directory) isUnrelatedSubdir(e fs.DirEntry) bool {
	if !e.IsDir() || slices.Contains([]string{"snapshots", "keys", "lost+found", stagingDir}, e.Name()) {
		return false
	}
	_, err := os.Lstat(filepath.Join(f.dir, e.Name(), lockFile)) // the data directories of a demo's nodes contain a lock file
	return err != nil
}

// detectKind infers the kind of a data directory from its files. It returns fallback if the files are inconclusive.
func detectKind(dir string, fallback Kind) Kind {
	for _, k := range []struct {
		file string
		kind Kind
	}{{RecordFile, Node}, {DemoFile, Demo}} {
		if _, err := os.Lstat(filepath.Join(dir, k.file)); err == nil {
			return k.kind
		}
	}
	return fallback
}

func inUseError(dir string, kind Kind) error {
	pid := ""
	if n, ok := PID(dir); ok {
		pid = fmt.Sprintf(" (pid %d)", n)
	}
	hint := "Stop it first, or use another data directory: --dir OTHER"
	if kind == Demo {
		hint = "Stop it with Ctrl-C there, or use another directory: --dir OTHER"
	}
	return cli.Failf(hint, "%s is in use by a running %s%s.", cli.Path(dir), kind, pid)
}

// Dir returns the path that was given to Open.
func (f *Directory) Dir() string { return f.dir }

// Path returns the path of a file in the data directory.
func (f *Directory) Path(name string) string { return filepath.Join(f.dir, name) }

// Read returns the content of a text file. ok is false if the file does not exist.
func (f *Directory) Read(name string) (data []byte, ok bool, err error) {
	return readFile(f.Path(name))
}

// tempPrefix is the prefix of temporary files.
const tempPrefix = atomicfile.TempMark

// maxFileBytes limits how much of a file is read into memory. Valid files are much smaller.
const maxFileBytes = 1 << 20

func readFile(path string) ([]byte, bool, error) {
	file, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, false, nil
	}
	if err != nil {
		return nil, false, cli.Failf(fsErrorHint(filepath.Dir(path), err), "cannot read %s: %s.", cli.Path(path), fsErrorText(err))
	}
	defer file.Close()
	data, err := io.ReadAll(io.LimitReader(plain.NewReader(file), maxFileBytes+1))
	if err != nil {
		return nil, false, cli.Failf(fsErrorHint(filepath.Dir(path), err), "cannot read %s: %s.", cli.Path(path), fsErrorText(err))
	}
	if len(data) > maxFileBytes {
		return nil, false, Damaged(path, "it is larger than 1 MiB")
	}
	return data, true, nil
}

// Write replaces a file atomically.
func (f *Directory) Write(name string, data []byte) error {
	if err := atomicfile.WriteFile(f.Path(name), data); err != nil {
		return cli.Failf(fsErrorHint(f.dir, err), "cannot write %s: %s.", cli.Path(f.Path(name)), fsErrorText(err))
	}
	return nil
}

// Remove deletes a file if it exists.
func (f *Directory) Remove(name string) { os.Remove(f.Path(name)) }

// Close unlocks the data directory and deletes the pid file. It does not delete the lock file. Otherwise one process
// could lock the deleted file while another process locks a new file with the same name.
func (f *Directory) Close() error {
	f.Remove(pidFile)
	return f.lock.Close()
}

// PID returns the pid recorded in a data directory. The pid may be stale, because a killed process does not delete
// its pid file.
func PID(dir string) (int, bool) {
	data, ok, err := readFile(filepath.Join(dir, pidFile))
	if err != nil || !ok {
		return 0, false
	}
	n, err := strconv.Atoi(strings.TrimSpace(string(data)))
	return n, err == nil && n > 0
}

// Damaged returns the error for a corrupt file in a node's data directory. The error gives the same advice as for a
// corrupt Raft log, because other data in the directory may be lost too.
func Damaged(path, reason string) error {
	return cli.Failf(store.JoinAnew, "%s is damaged: %s.", cli.Path(path), reason)
}

// DamagedDemo returns the error for a corrupt file in a demo's data directory.
func DamagedDemo(path, reason string) error {
	return cli.Failf("Nothing was changed. Delete the directory of the demo, or use another one: --dir OTHER", "%s is damaged: %s.", cli.Path(path), reason)
}

// fsErrorHint returns advice on how to fix a file system error, or "" if there is none.
func fsErrorHint(dir string, err error) string {
	switch {
	case errors.Is(err, fs.ErrPermission):
		return fmt.Sprintf("Start moniker as the owner of the data directory, or change the owner: sudo chown -R %d %s", os.Geteuid(), cli.QuoteArg(dir))
	case errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT):
		return "Free some space on this disk first."
	}
	return ""
}

// fsErrorText returns the text of a file system error without the operation and the path.
func fsErrorText(err error) string {
	if p, ok := errors.AsType[*fs.PathError](err); ok {
		return p.Err.Error()
	}
	if l, ok := errors.AsType[*os.LinkError](err); ok {
		return l.Err.Error()
	}
	if s, ok := errors.AsType[*os.SyscallError](err); ok {
		return s.Err.Error()
	}
	return err.Error()
}

// createDir creates a directory and its missing parents, and syncs their names so that they survive a power cut.
func createDir(dir string) error {
	var parents []string
	for path := filepath.Clean(dir); path != filepath.Dir(path); path = filepath.Dir(path) {
		if _, err := os.Lstat(path); err == nil {
			break
		}
		parents = append(parents, filepath.Dir(path))
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	for _, parent := range parents {
		_ = atomicfile.SyncDir(parent) // this user may be allowed to write to the parent but not to open it
	}
	return nil
}
