package sim

import (
	"cmp"
	"context"
	"errors"
	"math"
	"os"
	"path/filepath"
	"sync"
	"time"

	"moniker/cluster"
	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/test/support/memarchive"
)

// ArchiveFile simulates the file of a node's archive and injects disk faults into it. It survives restarts of the
// node.
type ArchiveFile struct {
	node  *Node
	owner string // owner ID stored in the file; unchanged when the node is recovered

	mu           sync.Mutex
	writeLatency time.Duration
	failure      error
	damaged      bool
	ranges       archival.Ranges
}

// SetWriteLatency makes each write take d.
func (f *ArchiveFile) SetWriteLatency(d time.Duration) { f.withLock(func() { f.writeLatency = d }) }

// FailWrites makes every write to the archive return err. FailWrites(nil) makes writes succeed again.
func (f *ArchiveFile) FailWrites(err error) { f.withLock(func() { f.failure = err }) }

// Damage makes each read and write return archival.ErrDamaged, until a process rebuilds the store.
func (f *ArchiveFile) Damage() { f.withLock(func() { f.damaged = true }) }

// AvailableRanges returns the ranges of log entries that another node can backfill from the file.
func (f *ArchiveFile) AvailableRanges() archival.Ranges {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.damaged {
		return nil
	}
	return f.ranges
}

func (f *ArchiveFile) withLock(do func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	do()
}

// Delete deletes the file. The node must be stopped.
func (f *ArchiveFile) Delete() {
	f.node.ArchiveStore = new(memarchive.Archive)
	if f.node.c.archiveDir != "" {
		f.node.c.must(os.RemoveAll(f.Dir()))
	}
	f.withLock(func() { f.damaged, f.ranges = false, nil })
}

// ArchiveCopy is the content of an archive.
type ArchiveCopy struct {
	Batch    archival.Batch
	Coverage archival.Coverage
}

// Copy returns the content of the file. If the cluster uses Options.OpenArchive, the node must be running.
func (f *ArchiveFile) Copy() (c ArchiveCopy, err error) {
	c.Coverage = f.node.ArchiveStore.Coverage() // Read the coverage before the rows, so that the copy contains every row that its coverage lists.
	c.Batch, _, err = f.node.ArchiveStore.Changes(context.Background(), id.Event{}, archival.End(math.MaxInt64), math.MaxInt)
	return c, err
}

// Restore replaces the content of the file with c. The node must be stopped.
func (f *ArchiveFile) Restore(c ArchiveCopy) {
	f.Delete()
	s, err := f.open()
	f.node.c.must(err)
	f.node.c.must(s.Write(c.Batch, c.Coverage))
	f.node.c.must(s.Close())
	f.withLock(func() { f.ranges = c.Coverage.Has() })
}

// importPreviousEpochHistory writes the chat history inherited from the previous epoch to the archive file. A real
// node does this when it first starts in a new epoch. The node must be stopped.
func (f *ArchiveFile) importPreviousEpochHistory(q cluster.Sequel) {
	s, err := f.open()
	f.node.c.must(err)
	err = s.Write(q.Batch, q.Coverage(s.Coverage()))
	if errors.Is(err, archival.ErrDamaged) {
		f.node.c.must(s.Rebuild(context.Background()))
		err = s.Write(q.Batch, q.Coverage(s.Coverage()))
	}
	f.withLock(func() { f.ranges = s.Coverage().Has() })
	f.node.c.must(errors.Join(err, s.Close()))
}

// Dir returns the directory that is passed to Options.OpenArchive.
func (f *ArchiveFile) Dir() string { return filepath.Join(f.node.c.archiveDir, f.node.Name) }

// Owner returns the owner ID that is passed to Options.OpenArchive.
func (f *ArchiveFile) Owner() string { return f.owner }

// open returns the underlying store, without fault injection.
func (f *ArchiveFile) open() (cluster.ArchiveStore, error) {
	if c := f.node.c; c.openArchive != nil {
		c.must(os.MkdirAll(f.Dir(), 0o700))
		f.owner = cmp.Or(f.owner, f.node.storeOwner())
		s, err := c.openArchive(f.Dir(), f.owner)
		if err != nil {
			return nil, err
		}
		f.node.ArchiveStore = s
	}
	return f.node.ArchiveStore, nil
}

// openWithFaults opens the archive store for a new process. Faults injected into either the archive file or the
// process's disk affect the returned store.
func (f *ArchiveFile) openWithFaults(d *disk) (cluster.ArchiveStore, error) {
	s, err := f.open()
	if s == nil {
		return nil, err
	}
	if wrap := f.node.c.WrapArchive; wrap != nil {
		s = wrap(s)
	}
	return faultInjectingArchive{s, f, d}, nil
}

// faultInjectingArchive is the archive store of one process. All writes fail once the process has crashed.
type faultInjectingArchive struct {
	cluster.ArchiveStore
	file *ArchiveFile
	disk *disk
}

func (a faultInjectingArchive) checkReadable() (err error) {
	a.file.withLock(func() {
		if a.file.damaged {
			err = archival.ErrDamaged
		}
	})
	return err
}

// write sleeps for the injected write latency and then calls the given function. If a write fault is active, it
// returns the fault's error instead of calling the function.
func (a faultInjectingArchive) write(do func() error) error {
	var slow time.Duration
	var failure error
	a.file.withLock(func() { slow, failure = a.file.writeLatency, a.file.failure })
	time.Sleep(slow) // virtual time
	if err := cmp.Or(a.disk.checkWritable(), failure); err != nil {
		return err
	}
	err := do()
	has := a.Coverage().Has()
	a.file.withLock(func() { a.file.ranges = has })
	return err
}

// Write implements cluster.ArchiveStore.
func (a faultInjectingArchive) Write(b archival.Batch, c archival.Coverage) error {
	if err := a.checkReadable(); err != nil {
		return err
	}
	return a.write(func() error { return a.ArchiveStore.Write(b, c) })
}

// Rebuild implements cluster.ArchiveStore.
func (a faultInjectingArchive) Rebuild(ctx context.Context) error {
	err := a.write(func() error { return a.ArchiveStore.Rebuild(ctx) })
	a.file.withLock(func() { a.file.damaged = a.file.damaged && err != nil })
	return err
}

// Check runs the underlying store's integrity check, if the store has one.
func (a faultInjectingArchive) Check(ctx context.Context) error {
	if err := a.checkReadable(); err != nil {
		return err
	}
	if s, ok := a.ArchiveStore.(interface{ Check(context.Context) error }); ok {
		return s.Check(ctx)
	}
	return nil
}

// Select implements cluster.ArchiveStore.
func (a faultInjectingArchive) Select(ctx context.Context, q archival.Query) (archival.Page, error) {
	if err := a.checkReadable(); err != nil {
		return archival.Page{}, err
	}
	return a.ArchiveStore.Select(ctx, q)
}

// Changes implements cluster.ArchiveStore.
func (a faultInjectingArchive) Changes(ctx context.Context, after, through id.Event, bytes int) (archival.Batch, id.Event, error) {
	if err := a.checkReadable(); err != nil {
		return archival.Batch{}, id.Event{}, err
	}
	return a.ArchiveStore.Changes(ctx, after, through, bytes)
}

// BackUpDisk copies the data directory and the archive of a node created by NewOnDisk. The returned function restores
// the copy and must be called while the node is stopped.
func (n *Node) BackUpDisk() (restore func()) {
	dir := n.c.T.TempDir()
	n.c.must(os.CopyFS(dir, os.DirFS(n.Dir())))
	archive, err := n.ArchiveFile.Copy()
	n.c.must(err)
	return func() {
		n.c.must(os.RemoveAll(n.Dir()))
		n.c.must(os.CopyFS(n.Dir(), os.DirFS(dir)))
		n.ArchiveFile.Restore(archive)
	}
}
