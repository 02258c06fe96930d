package store

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/fnv"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"

	"moniker/test/support/long"
)

const smallPage = 1024

// smallStore returns a bbolt file of small pages. It has branches, a page that overflows,
// a small bucket within a page, and free pages.
func smallStore(t testing.TB) []byte {
	t.Helper()
	path := filepath.Join(t.TempDir(), "raft.db")
	db, err := bbolt.Open(path, 0o600, &bbolt.Options{PageSize: smallPage})
	if err != nil {
		t.Fatal(err)
	}
	for _, n := range []int{30, 10} {
		err = db.Update(func(tx *bbolt.Tx) error {
			logs, err := tx.CreateBucketIfNotExists([]byte("logs"))
			if err != nil {
				return err
			}
			conf, err := tx.CreateBucketIfNotExists([]byte("conf"))
			if err != nil {
				return err
			}
			for i := range n {
				if err := logs.Put(binary.BigEndian.AppendUint64(nil, uint64(i)), make([]byte, 90*(1+i%20))); err != nil {
					return err
				}
			}
			return conf.Put([]byte("term"), []byte("7"))
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := db.Close(); err != nil {
		t.Fatal(err)
	}
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// fixMetaChecksums recomputes the checksums of both meta pages, so that their modified contents are accepted.
func fixMetaChecksums(b []byte) {
	for _, at := range []int{pageHeaderSize, smallPage + pageHeaderSize} {
		if len(b) < at+metaSize {
			return
		}
		binary.NativeEndian.PutUint32(b[at:], metaMagic)
		sum := fnv.New64a()
		sum.Write(b[at : at+56])
		binary.NativeEndian.PutUint64(b[at+56:], sum.Sum64())
	}
}

// checkPagesWithAllocLimit runs checkPages and fails the test if it allocates far more memory than the size of the
// file.
func checkPagesWithAllocLimit(t *testing.T, b []byte) error {
	t.Helper()
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	err := checkPages(bytes.NewReader(b), smallPage)
	runtime.ReadMemStats(&after)
	if spent := after.TotalAlloc - before.TotalAlloc; spent > uint64(64*len(b)+1<<20) {
		t.Fatalf("a store of %d bytes took %d to walk", len(b), spent)
	}
	file := io.NewSectionReader(bytes.NewReader(b), 0, int64(len(b)))
	forEachValue(file, smallPage, func(key, value []byte) { decodeEntry(key, value) }) // Salvage must not panic or loop either
	return err
}

func TestCorruptPageCountsCauseNoLargeAllocations(t *testing.T) {
	good := smallStore(t)
	if err := checkPagesWithAllocLimit(t, good); err != nil {
		t.Fatal(err)
	}
	for name, corrupt := range map[string]func(b []byte){
		"pages":              func(b []byte) { binary.NativeEndian.PutUint64(b[pageHeaderSize+40:], 1<<40) },
		"pages and overflow": func(b []byte) { binary.NativeEndian.PutUint64(b[pageHeaderSize+40:], 1<<40); setMaxOverflow(b) },
		"all there can be":   func(b []byte) { binary.NativeEndian.PutUint64(b[pageHeaderSize+40:], 1<<64-1); setMaxOverflow(b) },
	} {
		b := bytes.Clone(good)
		binary.NativeEndian.PutUint64(b[pageHeaderSize+48:], 1<<62) // a high txid, because the newer meta page wins
		corrupt(b)
		copy(b[smallPage+pageHeaderSize:], b[pageHeaderSize:pageHeaderSize+metaSize])
		fixMetaChecksums(b)
		if err := checkPagesWithAllocLimit(t, b); err == nil && name != "pages" {
			t.Errorf("%s: it was believed", name)
		}
	}
}

// setMaxOverflow gives every page the largest possible number of overflow pages.
func setMaxOverflow(b []byte) {
	for at := 2 * smallPage; at+pageHeaderSize <= len(b); at += smallPage {
		binary.NativeEndian.PutUint32(b[at+12:], 1<<32-1)
	}
}

// FuzzCheckPages checks that checkPages terminates without panicking on any input.
func FuzzCheckPages(f *testing.F) {
	good := smallStore(f)
	f.Add(good, true)
	f.Add(good, false)
	f.Add(good[:len(good)/2], true)
	f.Fuzz(func(t *testing.T, b []byte, seal bool) {
		if len(b) > 1<<20 {
			return
		}
		b = bytes.Clone(b)
		if seal {
			fixMetaChecksums(b)
		}
		_ = checkPagesWithAllocLimit(t, b)
	})
}

// FuzzFlippedPages runs checkPages on a valid file with a few bytes changed. bbolt would panic on most of these
// files.
func FuzzFlippedPages(f *testing.F) {
	good := smallStore(f)
	f.Add(uint32(2*smallPage+10), uint64(0xFFFF), uint32(3*smallPage), uint64(1))
	f.Add(uint32(pageHeaderSize+40), uint64(1<<40), uint32(5*smallPage+12), uint64(1<<31))
	f.Fuzz(func(t *testing.T, at uint32, x uint64, at2 uint32, y uint64) {
		b := bytes.Clone(good)
		for _, c := range []struct {
			at uint32
			x  uint64
		}{{at, x}, {at2, y}} {
			binary.NativeEndian.PutUint64(b[int(c.at)%(len(b)-8):], c.x)
		}
		fixMetaChecksums(b)
		_ = checkPagesWithAllocLimit(t, b)
	})
}

// The three logs are inline in the root page, in a leaf of their own, and below a branch.
func TestLowerCountInPageHeaderIsRefused(t *testing.T) {
	const countOffset = 10
	for _, entries := range []uint64{4, 16, 100} {
		f := newTestStore(t).addEntries(1, entries, 1)
		f.must(f.Close())
		intact, pageSize := f.readFile(), os.Getpagesize()
		tree := readNewestTree(bytes.NewReader(intact), pageSize)
		f.must(tree.checkSubtree(tree.root, nil, nil))
		var headers []int
		for id := range tree.seen {
			headers = append(headers, int(id)*pageSize)
		}
		if len(headers) == 1 {
			root := int(tree.root) * pageSize
			headers = append(headers, root+bytes.Index(intact[root:], []byte(logBucket))+len(logBucket)+16)
		}
		for _, at := range headers {
			for count := range binary.NativeEndian.Uint16(intact[at+countOffset:]) {
				damaged := bytes.Clone(intact)
				binary.NativeEndian.PutUint16(damaged[at+countOffset:], count)
				if checkPages(bytes.NewReader(damaged), pageSize) == nil {
					t.Errorf("with %d entries, the page at %d may have the count %d", entries, at, count)
				}
			}
		}
	}
}

// A byte of damage must either stop the node at its start, with advice, or never make bbolt panic.
func TestStoreWithDamagedByteIsRefusedOrUsable(t *testing.T) {
	long.Only(t, "it opens hundreds of damaged files")
	s := newTestStore(t, 60).addEntries(1, 70, 1)
	s.must(errors.Join(
		s.Stable.SetUint64([]byte(termKey), 1), s.Stable.SetUint64([]byte(voteTermKey), 1), s.Stable.Set([]byte(voteCandidateKey), []byte("me")),
		s.Close()))
	path := filepath.Join(s.dir, "raft.db")
	intact, err := os.ReadFile(path)
	s.must(err)
	for _, at := range structuralOffsets(t, intact) {
		for _, value := range []byte{0, intact[at] + 1} {
			damaged := bytes.Clone(intact)
			damaged[at] = value
			s.must(os.Remove(path)) // a panic leaves the file locked
			s.must(os.WriteFile(path, damaged, 0o600))
			if p := panicOfUse(s.dir); p != nil {
				t.Errorf("with %d at offset %d: %v", value, at, p)
			} else if isLocked(path) {
				t.Errorf("with %d at offset %d, the file stays locked, so Salvage cannot read it", value, at)
			}
		}
	}
}

// structuralOffsets returns the offsets of the bytes that are not zero in the header and first elements of each used
// page, and in the whole root page, which holds the stable store.
func structuralOffsets(t *testing.T, file []byte) (offsets []int) {
	pageSize := os.Getpagesize()
	tree := readNewestTree(bytes.NewReader(file), pageSize)
	if err := tree.checkSubtree(tree.root, nil, nil); err != nil {
		t.Fatal(err)
	}
	for at, b := range file {
		id := uint64(at / pageSize)
		if b != 0 && tree.seen[id] && (id == tree.root || at%pageSize < pageHeaderSize+3*elementSize) {
			offsets = append(offsets, at)
		}
	}
	return offsets
}

// panicOfUse opens a store and uses it as raft would. It returns the panic, or nil if there is none.
func panicOfUse(dir string) (p any) {
	s, err := Open(dir, "c/me", false, hclog.NewNullLogger())
	if err != nil {
		return nil
	}
	defer func() { p = recover() }()
	_, _ = s.Stable.GetUint64([]byte(termKey))
	_ = s.Stable.SetUint64([]byte(termKey), 2)
	for index := uint64(10); index <= 60; index += 10 {
		_ = s.Log.StoreLog(&raft.Log{Index: 70 + index/10, Term: 2})
		_ = s.Log.DeleteRange(1, index)
	}
	_ = s.Close()
	return nil
}

func isLocked(path string) bool {
	db, err := bbolt.Open(path, 0o600, &bbolt.Options{ReadOnly: true, Timeout: time.Second})
	if err == nil {
		_ = db.Close()
	}
	return errors.Is(err, bolterrors.ErrTimeout)
}
