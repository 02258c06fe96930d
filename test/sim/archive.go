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
	"moniker/test/memarchive"
)

// ArchiveFile is the file of a node's archive, with the faults of its disk. It outlives a process.
type ArchiveFile struct {
	node  *Node
	owner string // the mark of the file, which a recovered node keeps

	mu      sync.Mutex
	slow    time.Duration
	failure error
	damaged bool
	has     archival.Ranges
}

// Slow makes each write take this long.
func (f *ArchiveFile) Slow(d time.Duration) { f.change(func() { f.slow = d }) }

// Fail makes each write return err, until it is called with nil.
func (f *ArchiveFile) Fail(err error) { f.change(func() { f.failure = err }) }

// Damage makes each read and write return archival.ErrDamaged, until a process rebuilds the store.
func (f *ArchiveFile) Damage() { f.change(func() { f.damaged = true }) }

// Has returns the entries that another node can get from the file.
func (f *ArchiveFile) Has() archival.Ranges {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.damaged {
		return nil
	}
	return f.has
}

func (f *ArchiveFile) change(do func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	do()
}

// Delete deletes the file of a node that does not run.
func (f *ArchiveFile) Delete() {
	f.node.Archived = new(memarchive.Archive)
	if f.node.c.archiveDir != "" {
		f.node.c.must(os.RemoveAll(f.Dir()))
	}
	f.change(func() { f.damaged, f.has = false, nil })
}

// ArchiveCopy is the content of an archive.
type ArchiveCopy struct {
	Batch    archival.Batch
	Coverage archival.Coverage
}

// Copy returns the content of the file. If the archives are files, the node must run.
func (f *ArchiveFile) Copy() (c ArchiveCopy, err error) {
	c.Coverage = f.node.Archived.Coverage() // first, so that the batch has all that it claims
	c.Batch, _, err = f.node.Archived.Changes(context.Background(), id.Event{}, archival.End(math.MaxInt64), math.MaxInt)
	return c, err
}

// Put replaces the file of a node that does not run by a copy.
func (f *ArchiveFile) Put(c ArchiveCopy) {
	f.Delete()
	s, err := f.open()
	f.node.c.must(err)
	f.node.c.must(s.Write(c.Batch, c.Coverage))
	f.node.c.must(s.Close())
	f.change(func() { f.has = c.Coverage.Has() })
}

// extend adds a sequel to the file of a node that does not run, as the first start in a new epoch does.
func (f *ArchiveFile) extend(q cluster.Sequel) {
	s, err := f.open()
	f.node.c.must(err)
	err = s.Write(q.Batch, q.Coverage(s.Coverage()))
	if errors.Is(err, archival.ErrDamaged) {
		f.node.c.must(s.Rebuild(context.Background()))
		err = s.Write(q.Batch, q.Coverage(s.Coverage()))
	}
	f.change(func() { f.has = s.Coverage().Has() })
	f.node.c.must(errors.Join(err, s.Close()))
}

// Dir returns the folder that Options.OpenArchive is given.
func (f *ArchiveFile) Dir() string { return filepath.Join(f.node.c.archiveDir, f.node.Name) }

// Owner returns the owner that Options.OpenArchive is given.
func (f *ArchiveFile) Owner() string { return f.owner }

// open returns the store without faults.
func (f *ArchiveFile) open() (cluster.ArchiveStore, error) {
	if c := f.node.c; c.openArchive != nil {
		c.must(os.MkdirAll(f.Dir(), 0o700))
		f.owner = cmp.Or(f.owner, f.node.owner())
		s, err := c.openArchive(f.Dir(), f.owner)
		if err != nil {
			return nil, err
		}
		f.node.Archived = s
	}
	return f.node.Archived, nil
}

// openFor returns the store for the process that has a disk.
func (f *ArchiveFile) openFor(d *disk) (cluster.ArchiveStore, error) {
	s, err := f.open()
	if s == nil {
		return nil, err
	}
	if plant := f.node.c.PlantInArchive; plant != nil {
		s = plant(s)
	}
	return openArchive{s, f, d}, nil
}

// openArchive is the store of one process. After a crash no write succeeds.
type openArchive struct {
	cluster.ArchiveStore
	file *ArchiveFile
	disk *disk
}

func (a openArchive) readable() (err error) {
	a.file.change(func() {
		if a.file.damaged {
			err = archival.ErrDamaged
		}
	})
	return err
}

// write does a write, unless a fault prevents it.
func (a openArchive) write(do func() error) error {
	var slow time.Duration
	var failure error
	a.file.change(func() { slow, failure = a.file.slow, a.file.failure })
	time.Sleep(slow) // virtual time
	if err := cmp.Or(a.disk.writable(), failure); err != nil {
		return err
	}
	err := do()
	has := a.Coverage().Has()
	a.file.change(func() { a.file.has = has })
	return err
}

// Write implements cluster.ArchiveStore.
func (a openArchive) Write(b archival.Batch, c archival.Coverage) error {
	if err := a.readable(); err != nil {
		return err
	}
	return a.write(func() error { return a.ArchiveStore.Write(b, c) })
}

// Rebuild implements cluster.ArchiveStore.
func (a openArchive) Rebuild(ctx context.Context) error {
	err := a.write(func() error { return a.ArchiveStore.Rebuild(ctx) })
	a.file.change(func() { a.file.damaged = a.file.damaged && err != nil })
	return err
}

// Check reads the whole store, if that has such a method.
func (a openArchive) Check(ctx context.Context) error {
	if err := a.readable(); err != nil {
		return err
	}
	if s, ok := a.ArchiveStore.(interface{ Check(context.Context) error }); ok {
		return s.Check(ctx)
	}
	return nil
}

// Select implements cluster.ArchiveStore.
func (a openArchive) Select(ctx context.Context, q archival.Query) (archival.Page, error) {
	if err := a.readable(); err != nil {
		return archival.Page{}, err
	}
	return a.ArchiveStore.Select(ctx, q)
}

// Changes implements cluster.ArchiveStore.
func (a openArchive) Changes(ctx context.Context, after, through id.Event, bytes int) (archival.Batch, id.Event, error) {
	if err := a.readable(); err != nil {
		return archival.Batch{}, id.Event{}, err
	}
	return a.ArchiveStore.Changes(ctx, after, through, bytes)
}

// CopyDisk copies the folder and the archive of a node of NewOnDisk. putBack replaces them by the copy,
// while the node does not run.
func (n *Node) CopyDisk() (putBack func()) {
	dir := n.c.T.TempDir()
	n.c.must(os.CopyFS(dir, os.DirFS(n.Dir())))
	archive, err := n.ArchiveFile.Copy()
	n.c.must(err)
	return func() {
		n.c.must(os.RemoveAll(n.Dir()))
		n.c.must(os.CopyFS(n.Dir(), os.DirFS(dir)))
		n.ArchiveFile.Put(archive)
	}
}
