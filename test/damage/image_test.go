package damage

import (
	"bytes"
	"cmp"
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

// sqliteImage holds the bytes of a SQLite file. Its methods tolerate arbitrary corruption.
type sqliteImage []byte

// readBigEndian reads a big-endian number from b. It returns zero if the number extends past the end of b.
func readBigEndian(b []byte, at, size int) (n int) {
	if at+size > len(b) {
		return 0
	}
	for _, digit := range b[at : at+size] {
		n = n<<8 | int(digit)
	}
	return n
}

func readVarint(b []byte, at int) (n, next int) {
	for range 8 {
		digit := readBigEndian(b, at, 1)
		n = n<<7 | digit&0x7f
		at++
		if digit < 0x80 {
			break
		}
	}
	return n, at
}

func pageOffset(page int) int { return (page - 1) * pageSize }

func (s sqliteImage) pageCount() int { return len(s) / pageSize }

// page returns page n, or nil if it does not exist. Pages are numbered from 1.
func (s sqliteImage) page(n int) []byte {
	if n < 1 || n > s.pageCount() {
		return nil
	}
	return s[pageOffset(n):pageOffset(n+1)]
}

// withWAL returns a copy of the file with the committed frames of wal applied.
func (s sqliteImage) withWAL(wal []byte) sqliteImage {
	const walHeader, frameHeader, frameSize = 32, 24, 24 + pageSize
	s = slices.Clone(s)
	pending := map[int][]byte{}
	for at := walHeader; at+frameSize <= len(wal) && bytes.Equal(wal[at+8:at+16], wal[16:24]); at += frameSize {
		pending[readBigEndian(wal, at, 4)] = wal[at+frameHeader : at+frameSize]
		size := readBigEndian(wal, at+4, 4) * pageSize
		if size == 0 {
			continue
		}
		s = append(s, make([]byte, max(0, size-len(s)))...)[:size]
		for n, page := range pending {
			copy(s.page(n), page)
		}
		clear(pending)
	}
	return s
}

// parseBTreePage returns the kind of a page, the offsets of its cells, and its children.
func (s sqliteImage) parseBTreePage(n int) (kind int, cells, children []int) {
	page, header := s.page(n), 0
	if n == 1 {
		header = fileHeader
	}
	kind = readBigEndian(page, header, 1)
	interior := kind == indexInterior || kind == tableInterior
	pointers := header + 8
	if interior {
		children = append(children, readBigEndian(page, pointers, 4))
		pointers += 4
	}
	for i := range min(readBigEndian(page, header+3, 2), pageSize/2) {
		cells = append(cells, readBigEndian(page, pointers+2*i, 2))
		if interior {
			children = append(children, readBigEndian(page, cells[i], 4))
		}
	}
	return kind, cells, children
}

// record is a table row parsed from a leaf page.
type record struct {
	keyType  int // SQLite's serial type of the first column
	columns  [][]byte
	from, to int   // file offsets of the last column, excluding the part in overflow pages
	overflow []int // numbers of the overflow pages
}

// records returns the records of page n, or nil if the page is not a table leaf.
func (s sqliteImage) records(n int) (all []record) {
	kind, cells, _ := s.parseBTreePage(n)
	if kind != tableLeaf {
		return nil
	}
	for _, at := range cells {
		if r := s.parseRecord(n, at); len(r.columns) > 0 {
			all = append(all, r)
		}
	}
	return all
}

func (s sqliteImage) parseRecord(n, at int) (r record) {
	const maxLocal, minLocal = pageSize - 35, (pageSize-12)*32/255 - 23
	page := s.page(n)
	size, at := readVarint(page, at)
	_, at = readVarint(page, at)
	local := size
	if local > maxLocal {
		local = minLocal + (size-minLocal)%(pageSize-4)
	}
	if local > maxLocal {
		local = minLocal
	}
	if at+local > pageSize || size > len(s) {
		return record{}
	}
	payload := slices.Clip(page[at : at+local])
	for next := readBigEndian(page, at+local, 4); len(payload) < size; next = readBigEndian(s.page(next), 0, 4) {
		if s.page(next) == nil {
			return record{}
		}
		r.overflow = append(r.overflow, next)
		payload = append(payload, s.page(next)[4:]...)
	}
	r.keyType = readBigEndian(payload, 1, 1)
	r.columns = splitColumns(payload[:size])
	if len(r.columns) > 0 {
		r.from = pageOffset(n) + at + size - len(r.columns[len(r.columns)-1])
		r.to = pageOffset(n) + at + local
	}
	return r
}

func splitColumns(payload []byte) (columns [][]byte) {
	header, at := readVarint(payload, 0)
	body := header
	for at < header {
		var kind int
		kind, at = readVarint(payload, at)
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

// hasKey reports whether the record still begins with a rowid or an event id. Otherwise the damage has hit the bytes
// that tell a record from the text of a message, and the record is destroyed.
func (r record) hasKey() bool {
	const rowid, blobOf12Bytes = 0, 36
	return r.keyType == rowid || (r.keyType == blobOf12Bytes && bytes.HasPrefix(r.columns[0], []byte{0}))
}

// decode decodes the last column into v, and reports whether its checksum and encoding are valid.
func (r record) decode(owner string, v wire.Serializable) bool {
	data := r.columns[len(r.columns)-1]
	end := len(data) - 4
	table := crc32.MakeTable(crc32.Castagnoli)
	if end < 0 || binary.BigEndian.Uint32(data[end:]) != crc32.Update(crc32.Checksum([]byte(owner), table), table, data[:end]) {
		return false
	}
	x := wire.NewDecoder(data[:end]).Coder()
	v.Serialize(x)
	return x.Done() == nil
}

// readableRecords returns the intact rows and erasures of all leaf pages, including pages that are unreachable from
// any B-tree. A page of the search index holds no copy, even if a lost write has left rows in it, because the repair of
// a single row does not search other pages.
func (s sqliteImage) readableRecords(owner string) (b archival.Batch) {
	const rowColumns, erasureColumns = 7, 8
	owners := s.pageOwners()
	for n := 1; n <= s.pageCount(); n++ {
		for _, r := range s.records(n) {
			var row archival.Row
			var e archival.Erasure
			switch {
			case owners[n] == "postings" || !r.hasKey():
			case len(r.columns) == rowColumns && r.decode(owner, &row):
				b.Rows = append(b.Rows, row)
			case len(r.columns) == erasureColumns && r.decode(owner, &e):
				b.Erasures = append(b.Erasures, e)
			}
		}
	}
	return b
}

// pageOwners maps each page that is reachable from the schema to the name of its table or index.
func (s sqliteImage) pageOwners() map[int]string {
	names := map[int]string{}
	var walk func(n int, name string)
	walk = func(n int, name string) {
		if s.page(n) == nil || names[n] != "" {
			return
		}
		names[n] = name
		_, _, children := s.parseBTreePage(n)
		for _, child := range children {
			walk(child, name)
		}
		for _, r := range s.records(n) {
			for _, more := range r.overflow {
				names[more] = cmp.Or(names[more], name)
			}
			if name == "schema" && len(r.columns) == 5 {
				walk(readBigEndian(r.columns[3], 0, len(r.columns[3])), string(r.columns[1]))
			}
		}
	}
	walk(1, "schema")
	return names
}
