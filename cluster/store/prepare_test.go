package store

import (
	"cmp"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"moniker/fsm"
	"moniker/test/long"
)

// folder is a node's folder that tests fill with snapshots and entries.
type folder struct {
	t   *testing.T
	dir string
	Store
}

func newFolder(t *testing.T, snapshots ...uint64) *folder {
	f := &folder{t: t, dir: t.TempDir()}
	f.must(f.open(true))
	f.Guard(func(err error) { t.Error(err) }, func(time.Duration) {})
	for _, index := range snapshots {
		f.snapshot(index, 1)
	}
	return f
}

func (f *folder) open(fresh bool) (err error) {
	f.Store, err = openStore(f.t, f.dir, "c/me", fresh)
	return err
}

func (f *folder) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

// snapshot takes a snapshot whose last entry has this index and term.
func (f *folder) snapshot(index, term uint64) *folder {
	f.t.Helper()
	_, trans := raft.NewInmemTransport("me")
	sink, err := f.Snapshots.Create(1, index, term, raft.Configuration{}, 1, trans)
	f.must(err)
	_, err = sink.Write([]byte(strings.Repeat("state ", 100)))
	f.must(err)
	f.must(sink.Close())
	return f
}

// log appends entries of a term. The store accepts them even if they leave a hole.
func (f *folder) log(from, to, term uint64) *folder {
	f.t.Helper()
	for index := from; index <= to; index++ {
		f.must(f.Log.StoreLog(&raft.Log{Index: index, Term: term, Data: fsm.EncodeEntry(nil, fsm.Stamp{Term: term}, 0, nil)}))
	}
	return f
}

// paths returns the folders of the snapshots, the newest last.
func (f *folder) paths() []string {
	f.t.Helper()
	all, err := filepath.Glob(filepath.Join(f.dir, snapshotsDir, "*"))
	f.must(err)
	slices.SortFunc(all, func(a, b string) int { // TERM-INDEX-TIME
		return cmp.Or(cmp.Compare(len(a), len(b)), cmp.Compare(a, b))
	})
	return all
}

// cut truncates a file of a snapshot to half its size.
func (f *folder) cut(snapshot, file string) {
	f.t.Helper()
	path := filepath.Join(snapshot, file)
	info, err := os.Stat(path)
	f.must(err)
	f.must(os.Truncate(path, info.Size()/2))
}

func newest(file string) func(*folder) {
	return func(f *folder) { f.cut(f.paths()[len(f.paths())-1], file) }
}

func oldest(file string) func(*folder) {
	return func(f *folder) { f.cut(f.paths()[0], file) }
}

// On these folders raft would panic with "log not found", or start as a new node that has
// forgotten its votes.
func TestStoreWithMissingDataIsRefused(t *testing.T) {
	long.SkipIfShort(t, "it damages many files")
	gone := func(f *folder) { f.must(os.RemoveAll(filepath.Join(f.dir, snapshotsDir))) }
	nothing := func(*folder) {}
	type made func(t *testing.T) *folder
	for _, c := range []struct {
		what   string
		folder made
		harm   func(*folder)
		say    string // part of the error; empty if the node may start
	}{
		{"a new node", func(t *testing.T) *folder { return newFolder(t) }, nothing, ""},
		{"a log alone", func(t *testing.T) *folder { return newFolder(t).log(1, 10, 1) }, nothing, ""},
		{"snapshot and log", func(t *testing.T) *folder { return newFolder(t, 100).log(101, 110, 1) }, nothing, ""},
		{"a snapshot alone", func(t *testing.T) *folder { return newFolder(t, 100) }, nothing, ""},
		{"the newest is damaged, and the log reaches back", func(t *testing.T) *folder { return newFolder(t, 50, 100).log(20, 110, 1) }, newest("state.bin"), ""},
		{"the newest is not listed, and the log reaches back", func(t *testing.T) *folder { return newFolder(t, 50, 100).log(51, 100, 1) }, newest("meta.json"), ""},
		{"the older is damaged", func(t *testing.T) *folder { return newFolder(t, 50, 100).log(101, 110, 1) }, oldest("state.bin"), ""},
		{"the first is damaged, and the log has everything", func(t *testing.T) *folder { return newFolder(t, 100).log(1, 110, 1) }, newest("state.bin"), ""},
		{"the only one is damaged", func(t *testing.T) *folder { return newFolder(t, 100).log(101, 110, 1) }, newest("state.bin"), "entries 1 to 100 are in neither"},
		{"the only one is not listed", func(t *testing.T) *folder { return newFolder(t, 100).log(101, 110, 1) }, newest("meta.json"), "entries 1 to 100 are in neither"},
		{"the newest is damaged, and the log begins behind it", func(t *testing.T) *folder { return newFolder(t, 50, 100).log(101, 110, 1) }, newest("state.bin"), "entries 51 to 100 are in neither"},
		{"the newest is damaged, and the log has a hole below it", func(t *testing.T) *folder { return newFolder(t, 50, 100).log(20, 60, 1).log(101, 110, 1) }, newest("state.bin"), "entries 51 to 100 are in neither"},
		{"all are gone", func(t *testing.T) *folder { return newFolder(t, 50, 100).log(90, 110, 1) }, gone, "entries 1 to 89 are in neither"},
		{"all there was is gone", func(t *testing.T) *folder { return newFolder(t, 100) }, gone, "entries 1 to 100 are in neither"},
		{"the newest is gone, and the log with it", func(t *testing.T) *folder { return newFolder(t, 50, 100) }, newest("meta.json"), "entries 51 to 100 are in neither"},
	} {
		t.Run(c.what, func(t *testing.T) {
			f := c.folder(t)
			f.must(f.Close())
			c.harm(f)
			before := len(f.paths())
			err := f.open(false)
			if c.say == "" {
				f.must(err)
				if kept, err := f.Snapshots.List(); err != nil || len(f.paths()) != len(kept) {
					t.Errorf("%d folders hold %d snapshots, %v", len(f.paths()), len(kept), err)
				}
				return
			}
			var e *Error
			if !errors.As(err, &e) || !strings.Contains(e.What, " is damaged: ") || !strings.Contains(e.What, c.say) || e.Do != JoinAnew {
				t.Errorf("%v, want %q", err, c.say)
			}
			if after := len(f.paths()); after != before {
				t.Errorf("a folder that was refused has %d snapshots now, had %d", after, before)
			}
		})
	}
}

// The log may still have entries that a snapshot of the leader has replaced, because the
// process died before it deleted them, or an earlier release left them there. Entries
// after the snapshot stay.
func TestReplacedEntriesAreDeletedAtStart(t *testing.T) {
	for _, c := range []struct {
		what        string
		folder      func(t *testing.T) *folder
		first, last uint64
	}{
		{"the log ends before the snapshot", func(t *testing.T) *folder { return newFolder(t).log(1, 40, 1).interrupted(100, 2) }, 0, 0},
		{"the log ends where the snapshot does, in another term", func(t *testing.T) *folder { return newFolder(t).log(1, 100, 1).interrupted(100, 2) }, 0, 0},
		{"the log ends behind the snapshot, in another term", func(t *testing.T) *folder { return newFolder(t).log(1, 103, 1).interrupted(100, 2) }, 0, 0},
		{"there is a hole", func(t *testing.T) *folder { return newFolder(t).log(1, 40, 1).interrupted(100, 2).log(101, 110, 2) }, 101, 110},
		{"there is a hole, and a snapshot since", func(t *testing.T) *folder {
			return newFolder(t).log(1, 40, 1).interrupted(100, 2).log(101, 110, 2).snapshot(105, 2)
		}, 101, 110},
		{"the snapshot is the node's own", func(t *testing.T) *folder { return newFolder(t).log(1, 110, 1).snapshot(100, 1) }, 1, 110},
	} {
		t.Run(c.what, func(t *testing.T) {
			f := c.folder(t)
			f.must(f.Close())
			for range 2 {
				f.must(f.open(false))
				if first, last, err := ends(f.Log); err != nil || first != c.first || last != c.last {
					t.Errorf("the log goes from %d to %d, %v; want %d to %d", first, last, err, c.first, c.last)
				}
				f.must(f.Close())
			}
		})
	}
}

// interrupted stores a snapshot as a process does that dies before it has discarded its log.
func (f *folder) interrupted(index, term uint64) *folder {
	f.t.Helper()
	bare := *f
	bare.Snapshots = f.guarded.SnapshotStore
	bare.snapshot(index, term)
	return f
}
