package sim

import (
	"encoding/binary"
	"os"
)

// Sizes in bbolt's file format, in bytes.
const (
	boltPageHeader   = 16
	boltElement      = 16
	boltBucketHeader = 16
)

// span is a range of bytes in a file.
type span struct{ from, to int }

// boltRecord locates a key and its value in a bbolt file.
type boltRecord struct {
	header, element, key, value span // header is that of the leaf page
}

// boltImage holds the bytes of an intact bbolt file. It shares no code with package store.
type boltImage []byte

func (f boltImage) bytes(s span) []byte { return f[s.from:s.to] }
func (f boltImage) uint16(at int) int   { return int(binary.NativeEndian.Uint16(f[at:])) }
func (f boltImage) uint32(at int) int   { return int(binary.NativeEndian.Uint32(f[at:])) }
func (f boltImage) uint64(at int) int   { return int(binary.NativeEndian.Uint64(f[at:])) }

// page returns the offset of the page whose number is stored at an offset.
func (f boltImage) page(at int) int { return f.uint64(at) * os.Getpagesize() }

// bucket returns the records of a bucket in the order of their keys, or nil if there is no such bucket.
func (f boltImage) bucket(name string) []boltRecord {
	const root, transaction = 32, 64 // offsets in a meta page
	meta := 0
	if second := os.Getpagesize(); f.uint64(second+transaction) > f.uint64(transaction) {
		meta = second
	}
	for _, r := range f.records(f.page(meta + root)) {
		if string(f.bytes(r.key)) != name {
			continue
		}
		if page := f.page(r.value.from); page != 0 {
			return f.records(page)
		}
		return f.records(r.value.from + boltBucketHeader) // a small bucket is inline
	}
	return nil
}

// records returns the records of the page at an offset, or those of its descendants.
func (f boltImage) records(page int) (all []boltRecord) {
	const branch = 1
	for i := range f.uint16(page + 10) {
		element := page + boltPageHeader + i*boltElement
		if f.uint16(page+8) == branch {
			all = append(all, f.records(f.page(element+8))...)
			continue
		}
		key := element + f.uint32(element+4)
		value := key + f.uint32(element+8)
		all = append(all, boltRecord{
			header: span{page, page + boltPageHeader}, element: span{element, element + boltElement},
			key: span{key, value}, value: span{value, value + f.uint32(element+12)},
		})
	}
	return all
}
