package store

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
	"iter"
	"math"
	"os"
	"syscall"
	"time"

	"go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"
)

// bbolt panics on a damaged page, without naming the file. The panic cannot be recovered, because bbolt reads all
// pages in its own goroutine when it opens a file for writing. validateBoltFile therefore checks all pages first. The
// format is described in https://pkg.go.dev/go.etcd.io/bbolt, internal/common/page.go. Numbers are in the machine's
// byte order.
const (
	pageHeaderSize = 16 // bytes: id 8, flags 2, count 2, overflow 4
	elementSize    = 16 // bytes: in a branch pos 4, ksize 4, page 8; in a leaf flags 4, pos 4, ksize 4, vsize 4
	branchPageFlag = 1
	leafPageFlag   = 2
	bucketLeafFlag = 1
	metaSize       = 64
	metaMagic      = 0xED0CDAED
)

// raft-boltdb chooses the names of the buckets.
const (
	stableBucket = "conf"
	logBucket    = "logs"
)

// validateBoltFile returns an error that names the file if bbolt would panic on one of its pages. Otherwise it returns
// the content of the stable store, which is empty if one of the two buckets is missing.
func validateBoltFile(path string) (stable map[string]string, err error) {
	db, err := bbolt.Open(path, 0o600, readOnlyOptions()) // acquires the file lock
	if errors.Is(err, bolterrors.ErrTimeout) || errors.As(err, new(syscall.Errno)) {
		return nil, explainError(path, err)
	} else if err != nil { // bbolt has no error value for a truncated file
		return nil, newDamagedError(path, err)
	}
	defer db.Close()
	f, err := os.Open(path)
	if err != nil {
		return nil, explainError(path, err)
	}
	defer f.Close()
	if err := checkPages(f, db.Info().PageSize); err != nil {
		return nil, newDamagedError(path, err)
	}
	stable = map[string]string{}
	return stable, db.View(func(tx *bbolt.Tx) error {
		bucket := tx.Bucket([]byte(stableBucket))
		if bucket == nil || tx.Bucket([]byte(logBucket)) == nil {
			return nil
		}
		return bucket.ForEach(func(key, value []byte) error {
			if string(key) == termKey && len(value) != 8 {
				return newDamagedError(path, termKey+" is not a number")
			}
			stable[string(key)] = string(value)
			return nil
		})
	})
}

// readOnlyOptions returns the options with which bbolt changes nothing, and at first reads only the meta pages.
func readOnlyOptions() *bbolt.Options { return &bbolt.Options{ReadOnly: true, Timeout: time.Second} }

// checkPages checks all pages that can be reached from the newest valid meta page.
func checkPages(r io.ReaderAt, pageSize int) error {
	tree := readNewestTree(r, pageSize)
	if tree == nil {
		return errors.New("neither of its first two pages is valid")
	}
	return tree.checkSubtree(tree.root, nil, nil)
}

// readNewestTree returns the tree of the newest valid meta page, or nil if there is none.
func readNewestTree(r io.ReaderAt, pageSize int) (newest *pageTree) {
	for i := range int64(2) {
		m := make([]byte, metaSize)
		if _, err := r.ReadAt(m, i*int64(pageSize)+pageHeaderSize); err != nil {
			continue
		}
		sum := fnv.New64a()
		sum.Write(m[:56])
		t := &pageTree{r: r, pageSize: uint64(pageSize), seen: map[uint64]bool{}}
		t.root = binary.NativeEndian.Uint64(m[16:])
		t.pages = binary.NativeEndian.Uint64(m[40:])
		t.txid = binary.NativeEndian.Uint64(m[48:])
		valid := binary.NativeEndian.Uint32(m) == metaMagic && sum.Sum64() == binary.NativeEndian.Uint64(m[56:]) && t.pages <= math.MaxInt64/t.pageSize
		if valid && (newest == nil || t.txid > newest.txid) {
			newest = t
		}
	}
	return newest
}

// pageTree reads the pages of one transaction without trusting them.
type pageTree struct {
	r        io.ReaderAt
	pageSize uint64 // in bytes
	pages    uint64 // number of pages in the file
	root     uint64 // the page that lists the buckets
	txid     uint64
	seen     map[uint64]bool // pages that were already visited
}

// checkSubtree checks a page and all its descendants. The page's keys must begin with low and stay below high.
func (t *pageTree) checkSubtree(id uint64, low, high []byte) error {
	p, err := t.readPage(id)
	if err != nil {
		return err
	}
	keys, err := checkPage(p, low, high)
	if err != nil {
		return fmt.Errorf("page %d: %w", id, err)
	}
	for i, k := range keys {
		at := p[pageHeaderSize+i*elementSize:]
		var err error
		switch {
		case binary.NativeEndian.Uint16(p[8:]) == leafPageFlag:
			err = t.checkBucket(at)
		case i+1 < len(keys):
			err = t.checkSubtree(binary.NativeEndian.Uint64(at[8:]), k, keys[i+1])
		default:
			err = t.checkSubtree(binary.NativeEndian.Uint64(at[8:]), k, high)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// checkPage returns the keys of a page, which must begin with low and stay below high.
func checkPage(p, low, high []byte) ([][]byte, error) {
	keys, err := pageKeys(p)
	if err != nil {
		return nil, err
	}
	if hidesElements(p, len(keys)) {
		return nil, fmt.Errorf("it has more entries than the %d in its header", len(keys))
	}
	return keys, checkOrder(keys, low, high)
}

// hidesElements reports whether a page has more than count elements. A lower count in the header would silently cut off
// the newest log entries. bbolt puts the first key right after the last element, and fills an empty page with zeros.
func hidesElements(p []byte, count int) bool {
	first := p[pageHeaderSize:]
	if len(first) < elementSize {
		return false
	}
	if binary.NativeEndian.Uint16(p[8:]) == leafPageFlag {
		first = first[4:] // skips the element's flags
	}
	return uint64(binary.NativeEndian.Uint32(first)) > uint64(count*elementSize)
}

// checkOrder checks that the keys of a page begin with low, ascend, and stay below high. A nil bound is open. bbolt
// finds a page in its parent by the page's first key, so a write to a page with another first key damages the tree.
func checkOrder(keys [][]byte, low, high []byte) error {
	if low != nil && (len(keys) == 0 || !bytes.Equal(keys[0], low)) {
		return errors.New("it does not begin with the key that its parent lists")
	}
	var previous []byte // an empty key is invalid too
	for _, k := range keys {
		if bytes.Compare(previous, k) >= 0 || (high != nil && bytes.Compare(k, high) >= 0) {
			return errors.New("its keys are not in order")
		}
		previous = k
	}
	return nil
}

// readPage reads a page with its overflow pages.
func (t *pageTree) readPage(id uint64) ([]byte, error) {
	head := make([]byte, pageHeaderSize)
	if id < 2 || id >= t.pages {
		return nil, fmt.Errorf("page %d: there are %d", id, t.pages)
	}
	if _, err := t.r.ReadAt(head, int64(id*t.pageSize)); err != nil {
		return nil, fmt.Errorf("page %d: %w", id, err)
	}
	overflow := uint64(binary.NativeEndian.Uint32(head[12:]))
	if binary.NativeEndian.Uint64(head) != id || overflow >= t.pages-id {
		return nil, fmt.Errorf("page %d: its header is wrong", id)
	}
	if _, err := t.r.ReadAt(head[:1], int64((id+overflow+1)*t.pageSize)-1); err != nil { // check that the last byte exists before allocating the buffer
		return nil, fmt.Errorf("page %d: %w", id, err)
	}
	for n := id; n <= id+overflow; n++ {
		if t.seen[n] {
			return nil, fmt.Errorf("page %d: used twice", n)
		}
		t.seen[n] = true
	}
	p := make([]byte, (1+overflow)*t.pageSize)
	if n, err := t.r.ReadAt(p, int64(id*t.pageSize)); n < len(p) {
		return nil, fmt.Errorf("page %d: %w", id, err)
	}
	return p, nil
}

// pageKeys returns the keys of a page. It returns an error if a key or value is not within the page.
func pageKeys(p []byte) (keys [][]byte, err error) {
	flags, count := binary.NativeEndian.Uint16(p[8:]), int(binary.NativeEndian.Uint16(p[10:]))
	if (flags != branchPageFlag && flags != leafPageFlag) || (flags == branchPageFlag && count == 0) {
		return nil, fmt.Errorf("it has kind %d and %d entries", flags, count)
	}
	for i := range count {
		off := pageHeaderSize + i*elementSize
		if off+elementSize > len(p) {
			return nil, fmt.Errorf("%d entries are too many for it", count)
		}
		e := p[off:]
		pos := uint64(binary.NativeEndian.Uint32(e))
		key := uint64(binary.NativeEndian.Uint32(e[4:]))
		value := uint64(0)
		if flags == leafPageFlag {
			pos = uint64(binary.NativeEndian.Uint32(e[4:]))
			key = uint64(binary.NativeEndian.Uint32(e[8:]))
			value = uint64(binary.NativeEndian.Uint32(e[12:]))
		}
		if pos < elementSize || pos+key+value > uint64(len(e)) {
			return nil, fmt.Errorf("entry %d is not within the page", i)
		}
		keys = append(keys, e[pos:pos+key])
	}
	return keys, nil
}

// checkBucket checks the bucket in the leaf element e, if e holds a bucket.
func (t *pageTree) checkBucket(e []byte) error {
	if binary.NativeEndian.Uint32(e)&bucketLeafFlag == 0 {
		return nil
	}
	root, inline, err := parseBucket(leafValue(e))
	if err != nil {
		return err
	}
	if root != 0 {
		return t.checkSubtree(root, nil, nil)
	}
	_, err = checkPage(inline, nil, nil)
	return err
}

// leafValue returns the value of the leaf element e, which pageKeys must have checked.
func leafValue(e []byte) []byte {
	pos := binary.NativeEndian.Uint32(e[4:])
	key := binary.NativeEndian.Uint32(e[8:])
	size := binary.NativeEndian.Uint32(e[12:])
	return e[pos+key:][:size]
}

// parseBucket returns the root page of a large bucket. A small bucket has the root 0, and its only page is inline.
func parseBucket(value []byte) (root uint64, inline []byte, err error) {
	if len(value) < 16 {
		return 0, nil, errors.New("a bucket without a root")
	}
	root, inline = binary.NativeEndian.Uint64(value), value[16:]
	if root == 0 && len(inline) < pageHeaderSize {
		return 0, nil, errors.New("a bucket cut short")
	}
	return root, inline, nil
}

// forEachValue visits the keys and values in all intact leaves of a file, and in their inline buckets. It ignores the
// tree, so it also visits freed leaves and those below a damaged branch.
func forEachValue(file *io.SectionReader, pageSize int, visit func(key, value []byte)) {
	t := &pageTree{r: file, pageSize: uint64(pageSize), pages: uint64(file.Size()) / uint64(pageSize), seen: map[uint64]bool{}}
	for id := range t.pages {
		clear(t.seen)
		p, err := t.readPage(id)
		if err != nil {
			continue
		}
		for key, e := range leafElements(p) {
			if binary.NativeEndian.Uint32(e)&bucketLeafFlag == 0 {
				visit(key, leafValue(e))
			} else if root, inline, err := parseBucket(leafValue(e)); err == nil && root == 0 {
				for key, e := range leafElements(inline) {
					visit(key, leafValue(e))
				}
			}
		}
	}
}

// leafElements iterates over the keys and elements of a page. It yields nothing unless the page is an intact leaf.
func leafElements(p []byte) iter.Seq2[[]byte, []byte] {
	return func(yield func(key, element []byte) bool) {
		if binary.NativeEndian.Uint16(p[8:]) != leafPageFlag {
			return
		}
		keys, _ := pageKeys(p) // a damaged page has none
		for i, key := range keys {
			if !yield(key, p[pageHeaderSize+i*elementSize:]) {
				return
			}
		}
	}
}
