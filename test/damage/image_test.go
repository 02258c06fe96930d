package damage

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"slices"

	"moniker/fsm/archival"
	"moniker/fsm/wire"
)

// Constants of SQLite's file format.
const (
	pageSize      = 4096
	fileHeader    = 100
	indexInterior = 2
	tableInterior = 5
	tableLeaf     = 13
)

// image is the bytes of a SQLite file. Its methods accept any damage.
type image []byte

// number reads a big-endian number, or returns zero if that is outside b.
func number(b []byte, at, size int) (n int) {
	if at+size > len(b) {
		return 0
	}
	for _, digit := range b[at : at+size] {
		n = n<<8 | int(digit)
	}
	return n
}

func varint(b []byte, at int) (n, next int) {
	for range 8 {
		digit := number(b, at, 1)
		n = n<<7 | digit&0x7f
		at++
		if digit < 0x80 {
			break
		}
	}
	return n, at
}

func offsetOf(page int) int { return (page - 1) * pageSize }

func (f image) pages() int { return len(f) / pageSize }

// page returns a page, or nil. The first has the number 1.
func (f image) page(n int) []byte {
	if n < 1 || n > f.pages() {
		return nil
	}
	return f[offsetOf(n):offsetOf(n+1)]
}

// with returns the file after the committed frames of its write-ahead log.
func (f image) with(wal []byte) image {
	const walHeader, frameHeader, frameSize = 32, 24, 24 + pageSize
	f = slices.Clone(f)
	pending := map[int][]byte{}
	for at := walHeader; at+frameSize <= len(wal) && bytes.Equal(wal[at+8:at+16], wal[16:24]); at += frameSize {
		pending[number(wal, at, 4)] = wal[at+frameHeader : at+frameSize]
		size := number(wal, at+4, 4) * pageSize
		if size == 0 {
			continue
		}
		f = append(f, make([]byte, max(0, size-len(f)))...)[:size]
		for n, page := range pending {
			copy(f.page(n), page)
		}
		clear(pending)
	}
	return f
}

// tree returns the kind of a page, the offsets of its cells, and its children.
func (f image) tree(n int) (kind int, cells, children []int) {
	page, header := f.page(n), 0
	if n == 1 {
		header = fileHeader
	}
	kind = number(page, header, 1)
	interior := kind == indexInterior || kind == tableInterior
	pointers := header + 8
	if interior {
		children = append(children, number(page, pointers, 4))
		pointers += 4
	}
	for i := range min(number(page, header+3, 2), pageSize/2) {
		cells = append(cells, number(page, pointers+2*i, 2))
		if interior {
			children = append(children, number(page, cells[i], 4))
		}
	}
	return kind, cells, children
}

// record is a record of a table.
type record struct {
	columns  [][]byte
	from, to int   // the bytes of the file that have its last column, without those in overflow pages
	overflow []int // pages
}

// records returns the records of a page, if that is a leaf of a table.
func (f image) records(n int) (all []record) {
	kind, cells, _ := f.tree(n)
	if kind != tableLeaf {
		return nil
	}
	for _, at := range cells {
		if r := f.record(n, at); len(r.columns) > 0 {
			all = append(all, r)
		}
	}
	return all
}

func (f image) record(n, at int) (r record) {
	const maxLocal, minLocal = pageSize - 35, (pageSize-12)*32/255 - 23
	page := f.page(n)
	size, at := varint(page, at)
	_, at = varint(page, at)
	local := size
	if local > maxLocal {
		local = minLocal + (size-minLocal)%(pageSize-4)
	}
	if local > maxLocal {
		local = minLocal
	}
	if at+local > pageSize || size > len(f) {
		return record{}
	}
	payload := slices.Clip(page[at : at+local])
	for next := number(page, at+local, 4); len(payload) < size; next = number(f.page(next), 0, 4) {
		if f.page(next) == nil {
			return record{}
		}
		r.overflow = append(r.overflow, next)
		payload = append(payload, f.page(next)[4:]...)
	}
	r.columns = columnsOf(payload[:size])
	if len(r.columns) > 0 {
		r.from = offsetOf(n) + at + size - len(r.columns[len(r.columns)-1])
		r.to = offsetOf(n) + at + local
	}
	return r
}

func columnsOf(payload []byte) (columns [][]byte) {
	header, at := varint(payload, 0)
	body := header
	for at < header {
		var kind int
		kind, at = varint(payload, at)
		size := (kind - 12) / 2
		if kind < 12 {
			size = [12]int{0, 1, 2, 3, 4, 6, 8, 8}[kind]
		}
		if body+size > len(payload) {
			return nil
		}
		columns = append(columns, payload[body:body+size])
		body += size
	}
	if body != len(payload) {
		return nil
	}
	return columns
}

// decode decodes the last column, and reports whether it is an undamaged value of that type.
func (r record) decode(owner string, v wire.Coded) bool {
	data := r.columns[len(r.columns)-1]
	end := len(data) - 4
	table := crc32.MakeTable(crc32.Castagnoli)
	if end < 0 || binary.BigEndian.Uint32(data[end:]) != crc32.Update(crc32.Checksum([]byte(owner), table), table, data[:end]) {
		return false
	}
	x := wire.NewDecoder(data[:end]).Coder()
	v.Code(x)
	return x.Done() == nil
}

// readable returns the undamaged rows and erasures of all leaves, also of those to which no tree leads.
func (f image) readable(owner string) (b archival.Batch) {
	const rowColumns, erasureColumns = 7, 8
	for n := 1; n <= f.pages(); n++ {
		for _, r := range f.records(n) {
			var row archival.Row
			var e archival.Erasure
			switch {
			case len(r.columns) == rowColumns && r.decode(owner, &row):
				b.Rows = append(b.Rows, row)
			case len(r.columns) == erasureColumns && r.decode(owner, &e):
				b.Erasures = append(b.Erasures, e)
			}
		}
	}
	return b
}

// names returns the table or index of each page to which the schema leads.
func (f image) names() map[int]string {
	names := map[int]string{}
	var walk func(n int, name string)
	walk = func(n int, name string) {
		if f.page(n) == nil || names[n] != "" {
			return
		}
		names[n] = name
		_, _, children := f.tree(n)
		for _, child := range children {
			walk(child, name)
		}
		for _, r := range f.records(n) {
			for _, more := range r.overflow {
				names[more] = name
			}
			if name == "schema" && len(r.columns) == 5 {
				walk(number(r.columns[3], 0, len(r.columns[3])), string(r.columns[1]))
			}
		}
	}
	walk(1, "schema")
	return names
}
