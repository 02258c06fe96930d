// Package folder reads and writes the files of a node or a demo, except the log and the
// snapshots: the options of the last start, the keys, and the pid of the process.
//
// Only one process can have a folder open (flock). Write replaces a file atomically: after a
// crash the file has either the old or the new content. It writes a temporary file, syncs
// it, renames it and syncs the folder. Replace does the same for many files at once. A
// damaged file is an error that names the file, and the file stays as it is. Files have mode
// 0600, and the folder 0700.
package folder

import (
	"bytes"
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
)

// Files that other processes may read while the folder is open.
const (
	lockFile = "lock"
	pidFile  = "pid"
	// SocketFile has the path of the local socket.
	SocketFile = "socket"
	// SocketName is the local socket, unless its path is too long for the system.
	SocketName = "admin.sock"
	// LogFile is the log file of the node.
	LogFile = "log"
	// RemovedFile exists if the node was removed from its cluster, which is final.
	RemovedFile = "removed"
	// InitRefusedFile exists if another cluster dialled the node before it could make its own. It has the reason.
	InitRefusedFile = "init-refused"
	// LastBackupFile has the time of the newest good backup that the node knows of.
	LastBackupFile = "last-backup"
	// DemoFile has the nodes and ports of a demo.
	DemoFile = "demo.json"
)

// Kind is what a folder is used for. Error messages contain it.
type Kind string

// Kinds.
const (
	Node Kind = "node"
	Demo Kind = "demo"
)

// Folder is an open folder. Its methods may be called from any goroutine, but two writes of
// the same file must not overlap.
type Folder struct {
	dir  string
	lock *os.File
}

// Open creates dir if necessary, locks it and writes the pid of this process. It fails at
// once if another process has the folder open, or if it belongs to another user.
func Open(dir string, kind Kind) (*Folder, error) {
	command := map[Kind]string{Node: "serve", Demo: "demo"}[kind]
	if err := CheckUser(dir, command+" --dir "+cli.QuoteArg(dir), ""); err != nil {
		return nil, err
	}
	if err := cli.CheckPlaceholder("--dir", dir); err != nil {
		return nil, err
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, cli.Failf(advice(dir, err), "cannot create %s: %s.", cli.Path(dir), reason(err))
	}
	lock, err := os.OpenFile(filepath.Join(dir, lockFile), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, cli.Failf(advice(dir, err), "%s cannot be used: %s.", cli.Path(dir), reason(err))
	}
	if taken, err := lockNow(lock); err != nil {
		lock.Close()
		if !taken {
			return nil, cli.Failf("", "cannot lock %s: %s.", cli.Path(dir), reason(err))
		}
		return nil, inUse(dir, kindOf(dir, kind))
	}
	f := &Folder{dir: dir, lock: lock}
	err = f.moveNewFiles()
	if err == nil {
		err = f.tidy()
	}
	if err != nil {
		f.Close()
		return nil, f.unusable(err)
	}
	if err := f.Write(pidFile, []byte(strconv.Itoa(os.Getpid())+"\n")); err != nil {
		f.Close()
		return nil, err
	}
	return f, nil
}

// tidy makes the folder and its files private, because a user may have created or copied
// them, and deletes files that were not finished. It does not touch a folder that also has
// other content, such as /tmp.
func (f *Folder) tidy() error {
	info, err := os.Stat(f.dir)
	if err != nil {
		return err
	}
	entries, err := os.ReadDir(f.dir)
	if err != nil {
		return err
	}
	if info.Mode().Perm()&0o002 != 0 || slices.ContainsFunc(entries, f.foreign) {
		return nil
	}
	if err := store.MakePrivate(f.dir, info); err != nil {
		return err
	}
	for _, e := range entries {
		path := f.Path(e.Name())
		if strings.HasPrefix(e.Name(), unfinished) {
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

// foreign reports whether e is a subfolder that moniker did not create.
func (f *Folder) foreign(e fs.DirEntry) bool {
	if !e.IsDir() || slices.Contains([]string{"snapshots", "keys", "lost+found", preparedDir}, e.Name()) {
		return false
	}
	_, err := os.Lstat(filepath.Join(f.dir, e.Name(), lockFile)) // the folders of a demo's nodes have one
	return err != nil
}

// kindOf returns the kind of a folder by its files, or wanted if they do not show the kind.
func kindOf(dir string, wanted Kind) Kind {
	for _, k := range []struct {
		file string
		kind Kind
	}{{RecordFile, Node}, {DemoFile, Demo}} {
		if _, err := os.Lstat(filepath.Join(dir, k.file)); err == nil {
			return k.kind
		}
	}
	return wanted
}

func inUse(dir string, kind Kind) error {
	pid := ""
	if n, ok := PID(dir); ok {
		pid = fmt.Sprintf(" (pid %d)", n)
	}
	do := "Stop it first, or use another folder: --dir OTHER"
	if kind == Demo {
		do = "Stop it with Ctrl-C there, or use another folder: --dir OTHER"
	}
	return cli.Failf(do, "%s is in use by a running %s%s.", cli.Path(dir), kind, pid)
}

// Dir returns the path that was given to Open.
func (f *Folder) Dir() string { return f.dir }

// Path returns the path of a file in the folder.
func (f *Folder) Path(name string) string { return filepath.Join(f.dir, name) }

// Read returns the content of a file. ok is false if the file does not exist.
func (f *Folder) Read(name string) (data []byte, ok bool, err error) { return read(f.Path(name)) }

// unfinished is the prefix of temporary files.
const unfinished = ".new-"

// maxFile limits what is read into memory. The files are much smaller.
const maxFile = 1 << 20

func read(path string) ([]byte, bool, error) {
	file, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, false, nil
	}
	if err != nil {
		return nil, false, cli.Failf(advice(filepath.Dir(path), err), "cannot read %s: %s.", cli.Path(path), reason(err))
	}
	defer file.Close()
	data, err := io.ReadAll(io.LimitReader(file, maxFile+1))
	if err != nil {
		return nil, false, cli.Failf(advice(filepath.Dir(path), err), "cannot read %s: %s.", cli.Path(path), reason(err))
	}
	if len(data) > maxFile {
		return nil, false, Damaged(path, "it is larger than 1 MiB")
	}
	return bytes.TrimPrefix(data, []byte("\ufeff")), true, nil // an editor may have added a byte-order mark
}

// Write replaces a file atomically.
func (f *Folder) Write(name string, data []byte) error {
	if err := replace(f.Path(name), data); err != nil {
		return cli.Failf(advice(f.dir, err), "cannot write %s: %s.", cli.Path(f.Path(name)), reason(err))
	}
	return nil
}

func replace(path string, data []byte) (err error) {
	dir := filepath.Dir(path)
	temp, err := os.CreateTemp(dir, unfinished+"*") // 0600
	if err != nil {
		return err
	}
	defer func() {
		if err != nil {
			temp.Close()
			os.Remove(temp.Name())
		}
	}()
	if _, err = temp.Write(data); err != nil {
		return err
	}
	if err = temp.Sync(); err != nil {
		return err
	}
	if err = temp.Close(); err != nil {
		return err
	}
	if err = os.Rename(temp.Name(), path); err != nil {
		return err
	}
	return syncDir(dir)
}

// Remove deletes a file if it exists.
func (f *Folder) Remove(name string) { os.Remove(f.Path(name)) }

// Close unlocks the folder and deletes the pid file. The lock file stays, because otherwise
// two processes could lock different files with the same name.
func (f *Folder) Close() error {
	f.Remove(pidFile)
	return f.lock.Close()
}

// PID returns the pid in a folder. It may be out of date, because a process that was killed
// does not delete it.
func PID(dir string) (int, bool) {
	data, ok, err := read(filepath.Join(dir, pidFile))
	if err != nil || !ok {
		return 0, false
	}
	n, err := strconv.Atoi(strings.TrimSpace(string(data)))
	return n, err == nil && n > 0
}

// Damaged returns the error for a file of a node with wrong content. The advice is the same as for a damaged
// log, because nothing shows what else the folder has lost.
func Damaged(path, why string) error {
	return cli.Failf(store.JoinAnew, "%s is damaged: %s.", cli.Path(path), why)
}

// DamagedDemo returns the error for a file of a demo with wrong content.
func DamagedDemo(path, why string) error {
	return cli.Failf("Nothing was changed. Delete the folder of the demo, or use another one: --dir OTHER", "%s is damaged: %s.", cli.Path(path), why)
}

// advice returns what the user can do about an error of the file system, or "".
func advice(dir string, err error) string {
	switch {
	case errors.Is(err, fs.ErrPermission):
		return fmt.Sprintf("Start moniker as the owner of the folder, or change the owner: sudo chown -R %d %s", os.Geteuid(), cli.QuoteArg(dir))
	case errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT):
		return "Free some space on this disk first."
	}
	return ""
}

// reason returns an error of the file system without the operation and the path.
func reason(err error) string {
	var p *fs.PathError
	if errors.As(err, &p) {
		return p.Err.Error()
	}
	var l *os.LinkError
	if errors.As(err, &l) {
		return l.Err.Error()
	}
	var s *os.SyscallError
	if errors.As(err, &s) {
		return s.Err.Error()
	}
	return err.Error()
}
