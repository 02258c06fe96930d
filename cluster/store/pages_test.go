package store

import (
	"bytes"
	"encoding/binary"
	"hash/fnv"
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/hashicorp/raft"
	"go.etcd.io/bbolt"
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
	for _, tree := range readTrees(bytes.NewReader(b), smallPage) { // Salvage must not panic or loop either
		log := newDamagedLog(tree, 0)
		for index := uint64(0); index < 256; index += 16 {
			_ = log.GetLog(index, new(raft.Log))
		}
	}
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

// bbolt finds a page in its parent by the page's first key. If the two keys differ, a later write panics.
func TestLeafWhoseFirstKeyIsNotInItsBranchIsRefused(t *testing.T) {
	intact := smallStore(t)
	tree := readTrees(bytes.NewReader(intact), smallPage)[0]
	if err := tree.checkSubtree(tree.root, nil, nil); err != nil {
		t.Fatal(err)
	}
	leaves := 0
	for id := range tree.seen {
		damaged := bytes.Clone(intact)
		page := damaged[id*smallPage:]
		if id == tree.root || binary.NativeEndian.Uint16(page[8:]) != leafPageFlag {
			continue
		}
		leaves++
		binary.NativeEndian.PutUint32(page[pageHeaderSize+8:], 9) // the key grows by a byte, and stays in order
		if checkPagesWithAllocLimit(t, damaged) == nil {
			t.Errorf("the damage in page %d is not found", id)
		}
	}
	if leaves == 0 {
		t.Error("the store has no leaf below a branch")
	}
}
