package fsm

import (
	"bytes"
	"runtime"
	"testing"

	"moniker/fsm/boundedlog"
	"moniker/fsm/id"
	"moniker/fsm/ownerlog"
	"moniker/fsm/table/tabletest"
	"moniker/fsm/turn"
	"moniker/fsm/wire"
)

// checkAllocationBound fails the test if f allocates far more memory than the size of its input.
func checkAllocationBound(t *testing.T, input int, f func()) {
	t.Helper()
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	if spent := after.TotalAlloc - before.TotalAlloc; spent > uint64(400*input+1<<20) {
		t.Fatalf("%d bytes of input took %d of memory", input, spent)
	}
}

// Decoding a snapshot section must not panic, must allocate in proportion to its input, and must accept only the
// canonical encoding.
func FuzzDecodeSection(f *testing.F) {
	for i, body := range encodeSections(sampleState(f, Newest)) {
		f.Add(byte(i), body)
	}
	f.Fuzz(func(t *testing.T, which byte, data []byte) {
		s := New()
		s.meta.level = Newest
		parts := s.snapshotParts()
		part := parts[int(which)%len(parts)]
		var err error
		checkAllocationBound(t, len(data), func() { err = readSection(part, data) })
		if err != nil {
			return
		}
		var again wire.Encoder
		part.Code(again.Coder())
		if !bytes.Equal(again.Bytes(), data) {
			t.Fatalf("section %d was taken as %x and is written as %x", part.Section, data, again.Bytes())
		}
	})
}

// An entry with a valid checksum can still contain bogus element counts, which must not cause large allocations.
func FuzzEntryMemoryIsBounded(f *testing.F) {
	f.Add(sampleEntry()[:len(sampleEntry())-4])
	f.Add(EncodeEntry(nil, Stamp{}, MaxBatch, nil))
	f.Fuzz(func(t *testing.T, body []byte) {
		data := appendChecksum(body)
		checkAllocationBound(t, len(data), func() { _, _ = DecodeEntry(data) })
	})
}

// All fields of the ownership log survive a snapshot, and a restored log evicts the same entries as the original.
func FuzzRestoredOwnerLogBehavesTheSame(f *testing.F) {
	f.Add([]byte{1, 2, 3, 1, 2, 3, 255, 0, 7}, byte(2), byte(5))
	f.Fuzz(func(t *testing.T, script []byte, perName, all byte) {
		kept, other := ownerlog.New(), ownerlog.New()
		for i, b := range script {
			en := ownerlog.Entry{
				ID: id.Event{Index: id.Index(i + 1), Sub: uint32(b)}, Kind: turn.Kind(b), Cause: turn.Cause(b >> 4), At: id.Time(i) << (b % 40),
				Wall: -id.Wall(b), Token: id.Token(b) << 40, Identity: id.Identity(script[:i%90]), Session: id.Session{Incarnation: id.Incarnation(b), Number: uint64(i)},
				Node: string(script[:i%60]), By: "x", Nick: string(rune(b)),
			}
			key := string('a' + rune(b%5))
			for _, tab := range []*ownerlog.Table{kept, other} {
				tab.Add(&turn.Turn{}, key, en, boundedlog.Limits{PerKey: 1 + int(perName), All: 1 + int(all)})
			}
			was := tabletest.Bytes(kept.Parts())
			if b%7 == 0 {
				other = ownerlog.New()
				tabletest.Read(t, was, other.Parts())
			}
			if is := tabletest.Bytes(other.Parts()); !bytes.Equal(was, is) {
				t.Fatalf("after %d changes one has\n%x\nthe other\n%x", i+1, was, is)
			}
			if err := kept.Check(id.Index(i + 1)); err != nil {
				t.Fatal(err)
			}
			if n := kept.Len(); n > 1+int(all) || len(kept.OfNick(key)) > 1+int(perName) {
				t.Fatalf("%d are kept, %d of %s", n, len(kept.OfNick(key)), key)
			}
		}
	})
}
