package archive

import (
	"bytes"
	"encoding/binary"
	"errors"
	"iter"
	"os"
)

// The numbers in this file are from https://www.sqlite.org/fileformat2.html.
const (
	walHeaderSize   = 32
	frameHeaderSize = 24
	maxLocalPayload = pageSize - 35             // a longer record continues in overflow pages
	minLocalPayload = (pageSize-12)*32/255 - 23 // min bytes of an overflowing record that stay in the leaf page
	maxRecordSize   = 1 << 20                   // far larger than any record that the archive writes
)

// rawFiles holds open handles to the database file, its WAL and the WAL index. They stay open so that they can be
// read after another program has deleted them, and because closing them would release SQLite's locks. Each may be
// nil.
type rawFiles struct{ db, wal, walIndex *os.File }

func (r *rawFiles) close() (err error) {
	for _, f := range []*os.File{r.db, r.wal, r.walIndex} {
		if f != nil {
			err = errors.Join(err, f.Close())
		}
	}
	*r = rawFiles{}
	return err
}

// pageReader reads records directly from the file's pages. It bypasses SQLite, because SQLite cannot read the subtree
// under a damaged page, and cannot read anything if the first page is damaged.
type pageReader struct {
	rawFiles
	count      int64
	walOffsets map[int64]int64 // the offset of each page's last committed copy
}

func newPageReader(files rawFiles) (*pageReader, error) {
	info, err := files.db.Stat()
	if err != nil {
		return nil, err
	}
	p := &pageReader{rawFiles: files, count: (info.Size() + pageSize - 1) / pageSize, walOffsets: map[int64]int64{}}
	p.readWAL()
	return p, nil
}

// readWAL records the offset of each page in the WAL's committed frames. It stops at the first unreadable frame.
func (p *pageReader) readWAL() {
	var header [24]byte // see https://www.sqlite.org/walformat.html
	if _, err := p.walIndex.ReadAt(header[:], 0); err != nil {
		return
	}
	frames, pages := binary.NativeEndian.Uint32(header[16:]), binary.NativeEndian.Uint32(header[20:])
	for n := range int64(frames) {
		var number [4]byte
		at := walHeaderSize + n*(frameHeaderSize+pageSize)
		if _, err := p.wal.ReadAt(number[:], at); err != nil {
			return
		}
		p.walOffsets[int64(binary.BigEndian.Uint32(number[:]))] = at + frameHeaderSize
		p.count = int64(pages)
	}
}

// page returns the content of page n. Unreadable bytes are returned as zeros.
func (p *pageReader) page(n int64) []byte {
	page := make([]byte, pageSize)
	if at, logged := p.walOffsets[n]; logged {
		_, _ = p.wal.ReadAt(page, at)
		clear(unusedPageSpace(page)) // the next checkpoint would wipe these bytes too
	} else {
		_, _ = p.db.ReadAt(page, (n-1)*pageSize)
	}
	return page
}

// rawRecord is a candidate record found by scanning a page. data is its last column. Only the checksum in data can
// confirm that the record is real.
type rawRecord struct {
	columns int
	data    []byte
}

// records iterates over the candidate records in all pages. It tries every byte offset, so it needs neither the
// B-trees nor the page headers.
func (p *pageReader) records() iter.Seq[rawRecord] {
	return func(yield func(rawRecord) bool) {
		for n := int64(1); n <= p.count; n++ {
			page := p.page(n)
			for at := range page {
				if r, found := p.recordAt(page[at:]); found && !yield(r) {
					return
				}
			}
		}
	}
}

// recordAt parses a SQLite record at the start of b. It accepts only a record whose first column is the rowid or an
// event id. Such a record always contains a zero byte and message text never does, so text cannot be mistaken for a
// record.
func (p *pageReader) recordAt(b []byte) (r rawRecord, found bool) {
	const minHeader, maxHeader = 3, 12
	const rowidType, eventType = 0, 36
	header := int(b[0])
	if header < minHeader || header > maxHeader || header >= len(b) {
		return r, false
	}
	if b[1] != rowidType && (b[1] != eventType || b[header] != 0) {
		return r, false
	}
	sizes := columnSizes(b[1:header])
	size := header
	for _, s := range sizes {
		size += s
	}
	if size > maxRecordSize {
		return r, false
	}
	payload := p.payload(b, size)
	if payload == nil {
		return r, false
	}
	return rawRecord{columns: len(sizes), data: payload[size-sizes[len(sizes)-1]:]}, true
}

// columnSizes converts the serial types in a record header to column sizes in bytes.
func columnSizes(types []byte) (sizes []int) {
	fixed := [...]int{0, 1, 2, 3, 4, 6, 8, 8, 0, 0, 0, 0}
	serial := 0
	for _, b := range types {
		serial = min(serial<<7|int(b&0x7f), 4*maxRecordSize)
		if b >= 0x80 {
			continue
		}
		if serial < len(fixed) {
			sizes = append(sizes, fixed[serial])
		} else {
			sizes = append(sizes, (serial-len(fixed))/2)
		}
		serial = 0
	}
	return sizes
}

// payload returns the bytes of the record at the start of b, including those in overflow pages. It returns nil if the
// record is truncated.
func (p *pageReader) payload(b []byte, size int) []byte {
	if size <= min(maxLocalPayload, len(b)) {
		return b[:size]
	}
	local := minLocalPayload + (size-minLocalPayload)%(pageSize-4)
	if local > maxLocalPayload {
		local = minLocalPayload
	}
	if local+4 > len(b) {
		return nil
	}
	payload := bytes.Clone(b[:local])
	for link := b[local:]; len(payload) < size; {
		next := int64(binary.BigEndian.Uint32(link))
		if next == 0 || next > p.count {
			return nil
		}
		link = p.page(next)
		payload = append(payload, link[4:]...)
	}
	return payload[:size]
}
