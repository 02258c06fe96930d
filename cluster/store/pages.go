package store

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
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

// validateBoltFile returns an error that names the file if bbolt would panic on one of its pages. Otherwise it adds
// the keys of the stable store to keys.
func validateBoltFile(path string, keys map[string]bool) (err error) {
	db, err := bbolt.Open(path, 0o600, &bbolt.Options{ReadOnly: true, Timeout: time.Second}) // acquires the file lock
	if errors.Is(err, bolterrors.ErrTimeout) || errors.As(err, new(syscall.Errno)) {
		return explainError(path, err)
	} else if err != nil { // bbolt has no error value for a truncated file
		return newDamagedError(path, err)
	}
	defer db.Close()
	f, err := os.Open(path)
	if err != nil {
		return explainError(path, err)
	}
	defer f.Close()
	if err := checkPages(f, db.Info().PageSize); err != nil {
		return newDamagedError(path, err)
	}
	return db.View(func(tx *bbolt.Tx) error {
		stable := tx.Bucket([]byte("conf")) // raft-boltdb chooses this name
		if stable == nil {
			return nil
		}
		return stable.ForEach(func(key, _ []byte) error {
			keys[string(key)] = true
			return nil
		})
	})
}

// checkPages checks all pages that can be reached from the newest valid meta page.
func checkPages(r io.ReaderAt, pageSize int) error {
	w := &pageChecker{r: r, pageSize: uint64(pageSize), seen: map[uint64]bool{}}
	var root, newest uint64
	for i := range int64(2) {
		m := make([]byte, metaSize)
		if _, err := r.ReadAt(m, i*int64(pageSize)+pageHeaderSize); err != nil {
			continue
		}
		sum := fnv.New64a()
		sum.Write(m[:56])
		txid := binary.NativeEndian.Uint64(m[48:])
		pages := binary.NativeEndian.Uint64(m[40:])
		if binary.NativeEndian.Uint32(m) != metaMagic || sum.Sum64() != binary.NativeEndian.Uint64(m[56:]) ||
			(w.pages > 0 && txid < newest) || pages > math.MaxInt64/w.pageSize {
			continue
		}
		root = binary.NativeEndian.Uint64(m[16:])
		w.pages = pages
		newest = txid
	}
	if w.pages == 0 {
		return errors.New("neither of its first two pages is valid")
	}
	return w.checkSubtree(root, nil, nil)
}

// pageChecker is the state of checkPages.
type pageChecker struct {
	r        io.ReaderAt
	pageSize uint64          // in bytes
	pages    uint64          // number of pages in the file
	seen     map[uint64]bool // pages that were already visited
}

// checkSubtree checks a page and all its descendants. The page's keys must be in [low, high).
func (c *pageChecker) checkSubtree(id uint64, low, high []byte) error {
	p, err := c.readPage(id)
	if err != nil {
		return err
	}
	keys, err := pageKeys(p)
	if err != nil {
		return fmt.Errorf("page %d: %w", id, err)
	}
	for i, k := range keys {
		switch {
		case i > 0 && bytes.Compare(keys[i-1], k) >= 0,
			low != nil && bytes.Compare(k, low) < 0, high != nil && bytes.Compare(k, high) >= 0:
			return fmt.Errorf("page %d: its keys are not in order", id)
		}
	}
	for i, k := range keys {
		at := p[pageHeaderSize+i*elementSize:]
		var err error
		switch {
		case binary.NativeEndian.Uint16(p[8:]) == leafPageFlag:
			err = c.checkBucket(at)
		case i+1 < len(keys):
			err = c.checkSubtree(binary.NativeEndian.Uint64(at[8:]), k, keys[i+1])
		default:
			err = c.checkSubtree(binary.NativeEndian.Uint64(at[8:]), k, high)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// readPage reads a page with its overflow pages.
func (c *pageChecker) readPage(id uint64) ([]byte, error) {
	head := make([]byte, pageHeaderSize)
	if id < 2 || id >= c.pages {
		return nil, fmt.Errorf("page %d: there are %d", id, c.pages)
	}
	if _, err := c.r.ReadAt(head, int64(id*c.pageSize)); err != nil {
		return nil, fmt.Errorf("page %d: %w", id, err)
	}
	overflow := uint64(binary.NativeEndian.Uint32(head[12:]))
	if binary.NativeEndian.Uint64(head) != id || overflow >= c.pages-id {
		return nil, fmt.Errorf("page %d: its header is wrong", id)
	}
	if _, err := c.r.ReadAt(head[:1], int64((id+overflow+1)*c.pageSize)-1); err != nil { // check that the last byte exists before allocating the buffer
		return nil, fmt.Errorf("page %d: %w", id, err)
	}
	for n := id; n <= id+overflow; n++ {
		if c.seen[n] {
			return nil, fmt.Errorf("page %d: used twice", n)
		}
		c.seen[n] = true
	}
	p := make([]byte, (1+overflow)*c.pageSize)
	if n, err := c.r.ReadAt(p, int64(id*c.pageSize)); n < len(p) {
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

// checkBucket checks the bucket in the leaf element e, if e holds a bucket. A large bucket has its own pages, and a
// small bucket is stored inline in the value.
func (c *pageChecker) checkBucket(e []byte) error {
	if binary.NativeEndian.Uint32(e)&bucketLeafFlag == 0 {
		return nil
	}
	pos := binary.NativeEndian.Uint32(e[4:])
	key := binary.NativeEndian.Uint32(e[8:])
	size := binary.NativeEndian.Uint32(e[12:])
	value := e[pos+key:][:size]
	if len(value) < 16 {
		return errors.New("a bucket without a root")
	}
	if root := binary.NativeEndian.Uint64(value); root != 0 {
		return c.checkSubtree(root, nil, nil)
	}
	if len(value) < 16+pageHeaderSize {
		return errors.New("a bucket cut short")
	}
	_, err := pageKeys(value[16:])
	return err
}
