package stage

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"moniker/cluster/archive"
	"moniker/test/chaos/record"
)

// archiveFaults returns the faults that damage only a node's archive. Failing or slow archive writes are covered by
// the "disk" family.
func archiveFaults() []FaultKind {
	kind := func(name, summary string, begin, end func(*node, *faultRand) (string, error)) FaultKind {
		return FaultKind{Name: name, Summary: summary, MinDuration: 2 * time.Second, MaxDuration: 6 * time.Second,
			unavailable: requireNodes(3), inject: archiveFaultInjector(begin, end)}
	}
	return []FaultKind{
		kind("archive-deleted", "one node is killed and restarts without its archive", nil, deleteArchive),
		kind("archive-damaged", "one node is killed and restarts with an archive that is truncated or partly zeroed", nil, damageArchive),
		kind("archive-older", "one node is killed and restarts with an older copy of its archive", copyArchive, restoreArchiveCopy),
		kind("archive-live", "the archive of one node is deleted or damaged while it runs, and later the node restarts", func(n *node, d *faultRand) (string, error) {
			return []func(*node, *faultRand) (string, error){deleteArchive, damageArchive}[d.IntN(2)](n, d)
		}, nil),
	}
}

// archiveFaultInjector returns a function that injects an archive fault by calling begin on a running node. To repair
// the fault, the harness kills the node, calls end and restarts the node. Either callback may be nil. Only one node
// at a time is allowed to lose data, so that every message survives on another node.
func archiveFaultInjector(begin, end func(*node, *faultRand) (string, error)) func(context.Context, *Stage, *faultRand) (*ActiveFault, error) {
	return func(_ context.Context, s *Stage, d *faultRand) (*ActiveFault, error) {
		if len(s.pendingRepairs()) > 0 || s.hasDamagedNode() {
			return nil, ErrBusy
		}
		nodes, err := s.lockNodes(d, damageLock, 1, nil)
		if err != nil {
			return nil, err
		}
		n := nodes[0]
		b := &ActiveFault{Description: "the archive of " + n.name, Nodes: nodeNames(nodes), locked: nodes, effect: record.Confirmed}
		apply := func(do func(*node, *faultRand) (string, error)) {
			if do == nil {
				return
			}
			description, err := do(n, d)
			b.Description += ": " + description
			if err != nil {
				b.Description, b.effect = fmt.Sprintf("%s: %v", b.Description, err), record.NoEffect
			}
		}
		apply(begin)
		b.repair = func(context.Context) error {
			n.kill()
			apply(end)
			s.scheduleRepair(n, "archive", "the archive of "+n.name+" is filled", func(ctx context.Context) error {
				if err := n.start(); err != nil {
					return err
				}
				var last error
				complete := func(ctx context.Context) bool {
					_, last = n.runAdmin(ctx, "archive", "check")
					return last == nil
				}
				if poll(ctx, complete) != nil {
					return fmt.Errorf("the archive of %s is not complete: %w", n.name, last)
				}
				return nil
			})
			return n.start()
		}
		return b, nil
	}
}

// archiveFiles returns the names of the archive database in dir and of SQLite's auxiliary files.
func archiveFiles(dir string) []string {
	found, _ := fs.Glob(os.DirFS(dir), archive.File+"*")
	return found
}

func deleteArchive(n *node, _ *faultRand) (description string, err error) {
	err = os.Remove(filepath.Join(n.dir, archive.File))
	for _, name := range archiveFiles(n.dir) {
		err = errors.Join(err, os.Remove(filepath.Join(n.dir, name)))
	}
	return "it is deleted", err
}

// damageArchive truncates or partly zeroes the archive. It modifies the file in place, so that a process that has the
// file open sees the damage.
func damageArchive(n *node, d *faultRand) (string, error) {
	const page = 4096
	f, err := os.OpenFile(filepath.Join(n.dir, archive.File), os.O_WRONLY, 0)
	if err != nil {
		return "", err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return "", err
	}
	at := d.Int64N(max(info.Size()/page, 1)) * page
	if d.IntN(2) == 0 {
		return fmt.Sprintf("it is truncated to %d of %d bytes", at, info.Size()), f.Truncate(at)
	}
	zeros := make([]byte, min(int64(1+d.IntN(16))*page, info.Size()-at))
	_, err = f.WriteAt(zeros, at)
	return fmt.Sprintf("%d bytes are zeroed from byte %d on", len(zeros), at), err
}

// copyArchive saves a copy of the node's archive. It suspends the node while copying, so that the copy is
// crash-consistent.
func copyArchive(n *node, _ *faultRand) (string, error) {
	resume := suspend([]*node{n})
	err := errors.Join(os.RemoveAll(archiveCopyDir(n)), os.Mkdir(archiveCopyDir(n), 0o700), copyArchiveFiles(n.dir, archiveCopyDir(n)))
	return "it is copied", errors.Join(err, resume(context.Background()))
}

func restoreArchiveCopy(n *node, d *faultRand) (string, error) {
	_, err := deleteArchive(n, d)
	return "the copy is put back", errors.Join(err, copyArchiveFiles(archiveCopyDir(n), n.dir))
}

func archiveCopyDir(n *node) string { return n.dir + ".archive" }

func copyArchiveFiles(from, to string) error {
	for _, name := range archiveFiles(from) {
		data, err := os.ReadFile(filepath.Join(from, name))
		if err == nil {
			err = os.WriteFile(filepath.Join(to, name), data, 0o600)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
