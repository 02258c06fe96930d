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
	walHeader   = 32
	frameHeader = 24
	maxInPage   = pageSize - 35             // a longer record continues in overflow pages
	minInPage   = (pageSize-12)*32/255 - 23 // bytes of such a record
	maxRecord   = 1 << 20                   // far more than the archive writes
)

// rawFiles is the file, its WAL and the index of that. They stay open so that they can be read after another program has deleted
// them, and because closing them would release SQLite's locks. Each may be nil.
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

// pageReader reads records without SQLite, which reads nothing below a damaged page, and nothing at all without the first one.
type pageReader struct {
	rawFiles
	count int64
	inWAL map[int64]int64 // the offset of each page's last committed copy
}

func newPageReader(files rawFiles) (*pageReader, error) {
	info, err := files.db.Stat()
	if err != nil {
		return nil, err
	}
	p := &pageReader{rawFiles: files, count: (info.Size() + pageSize - 1) / pageSize, inWAL: map[int64]int64{}}
	p.readWAL()
	return p, nil
}

// readWAL finds the pages of the frames that SQLite counts as committed, as far as they are readable.
func (p *pageReader) readWAL() {
	var header [24]byte // see https://www.sqlite.org/walformat.html
	if _, err := p.walIndex.ReadAt(header[:], 0); err != nil {
		return
	}
	frames, pages := binary.NativeEndian.Uint32(header[16:]), binary.NativeEndian.Uint32(header[20:])
	for n := range int64(frames) {
		var number [4]byte
		at := walHeader + n*(frameHeader+pageSize)
		if _, err := p.wal.ReadAt(number[:], at); err != nil {
			return
		}
		p.inWAL[int64(binary.BigEndian.Uint32(number[:]))] = at + frameHeader
		p.count = int64(pages)
	}
}

// page returns a page. Bytes that cannot be read are zero.
func (p *pageReader) page(n int64) []byte {
	page := make([]byte, pageSize)
	if at, logged := p.inWAL[n]; logged {
		_, _ = p.wal.ReadAt(page, at)
		clear(unused(page)) // as the next checkpoint would
	} else {
		_, _ = p.db.ReadAt(page, (n-1)*pageSize)
	}
	return page
}

// rawRecord is a possible record whose last column is data. Only the checksum in data can confirm it.
type rawRecord struct {
	columns int
	data    []byte
}

// records returns the records of all pages. It tries each offset, so it needs neither the trees nor the headers of pages.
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

// recordAt reads a record whose first column is the rowid or an event. Both bring a zero byte, so the text of a message cannot
// pose as a record.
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
	if size > maxRecord {
		return r, false
	}
	whole := p.payload(b, size)
	if whole == nil {
		return r, false
	}
	return rawRecord{columns: len(sizes), data: whole[size-sizes[len(sizes)-1]:]}, true
}

// columnSizes returns the sizes that the serial types of a record's header stand for.
func columnSizes(types []byte) (sizes []int) {
	fixed := [...]int{0, 1, 2, 3, 4, 6, 8, 8, 0, 0, 0, 0}
	serial := 0
	for _, b := range types {
		serial = min(serial<<7|int(b&0x7f), 4*maxRecord)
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

// payload returns the bytes of the record that begins b, with those in overflow pages. It returns nil if they end early.
func (p *pageReader) payload(b []byte, size int) []byte {
	if size <= min(maxInPage, len(b)) {
		return b[:size]
	}
	local := minInPage + (size-minInPage)%(pageSize-4)
	if local > maxInPage {
		local = minInPage
	}
	if local+4 > len(b) {
		return nil
	}
	whole := bytes.Clone(b[:local])
	for link := b[local:]; len(whole) < size; {
		next := int64(binary.BigEndian.Uint32(link))
		if next == 0 || next > p.count {
			return nil
		}
		link = p.page(next)
		whole = append(whole, link[4:]...)
	}
	return whole[:size]
}
