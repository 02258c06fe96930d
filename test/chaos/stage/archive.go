package stage

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"moniker/cluster/archive"
	"moniker/test/chaos/record"
)

// archiveFaults harm the archive and nothing else. The family "disk" makes its writes fail or slow.
func archiveFaults() []Kind {
	kind := func(name, summary string, begin, end func(*node, *random) (string, error)) Kind {
		return Kind{Name: name, Summary: summary, Shortest: 2 * time.Second, Longest: 6 * time.Second, unavailable: atLeast(3), inject: harmArchive(begin, end)}
	}
	return []Kind{
		kind("archive-deleted", "one node is killed and restarts without its archive", nil, deleteArchive),
		kind("archive-damaged", "one node is killed and restarts with an archive that is truncated or partly zeroed", nil, damageArchive),
		kind("archive-older", "one node is killed and restarts with an older copy of its archive", copyArchive, putArchiveBack),
		kind("archive-live", "the archive of one node is deleted or damaged while it runs, and later the node restarts", func(n *node, d *random) (string, error) {
			return []func(*node, *random) (string, error){deleteArchive, damageArchive}[d.IntN(2)](n, d)
		}, nil),
	}
}

// harmArchive calls begin while a node runs. The repair kills the node, calls end and starts it again. Either
// may be nil. Only one node at a time may have lost data, so that no message is lost for good.
func harmArchive(begin, end func(*node, *random) (string, error)) func(context.Context, *Stage, *random) (*ActiveFault, error) {
	return func(_ context.Context, s *Stage, d *random) (*ActiveFault, error) {
		if len(s.pendingRepairs()) > 0 || s.damagePending() {
			return nil, ErrBusy
		}
		nodes, err := s.lockNodes(d, damageLock, 1, nil)
		if err != nil {
			return nil, err
		}
		n := nodes[0]
		b := &ActiveFault{What: "the archive of " + n.name, Nodes: names(nodes), locked: nodes, effect: record.Confirmed}
		harm := func(do func(*node, *random) (string, error)) {
			if do == nil {
				return
			}
			did, err := do(n, d)
			b.What += ": " + did
			if err != nil {
				b.What, b.effect = fmt.Sprintf("%s: %v", b.What, err), record.NoEffect
			}
		}
		harm(begin)
		b.repair = func(context.Context) error {
			n.kill()
			harm(end)
			s.scheduleRepair(n, "archive", "the archive of "+n.name+" is filled", func(ctx context.Context) error {
				if err := n.start(); err != nil {
					return err
				}
				var last error
				complete := func(ctx context.Context) bool {
					_, last = n.admin(ctx, "archive", "check")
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

// archiveFiles returns the file of an archive in a folder, with those that SQLite keeps beside it.
func archiveFiles(dir string) []string {
	found, _ := filepath.Glob(filepath.Join(dir, archive.File+"*"))
	return found
}

func deleteArchive(n *node, _ *random) (did string, err error) {
	err = os.Remove(filepath.Join(n.dir, archive.File))
	for _, path := range archiveFiles(n.dir) {
		err = errors.Join(err, os.Remove(path))
	}
	return "it is deleted", err
}

// damageArchive writes into the file itself, so that a process that has it open meets the damage.
func damageArchive(n *node, d *random) (string, error) {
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

// copyArchive suspends the node meanwhile, so that the copy is what a crash would leave.
func copyArchive(n *node, _ *random) (string, error) {
	resume := suspend([]*node{n})
	err := errors.Join(os.RemoveAll(olderCopy(n)), os.Mkdir(olderCopy(n), 0o700), copyArchiveFiles(n.dir, olderCopy(n)))
	return "it is copied", errors.Join(err, resume(context.Background()))
}

func putArchiveBack(n *node, d *random) (string, error) {
	_, err := deleteArchive(n, d)
	return "the copy is put back", errors.Join(err, copyArchiveFiles(olderCopy(n), n.dir))
}

func olderCopy(n *node) string { return n.dir + ".archive" }

func copyArchiveFiles(from, to string) error {
	for _, path := range archiveFiles(from) {
		data, err := os.ReadFile(path)
		if err == nil {
			err = os.WriteFile(filepath.Join(to, filepath.Base(path)), data, 0o600)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
