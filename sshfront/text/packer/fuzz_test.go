package packer

import (
	"runtime"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"
)

// FuzzPipedText checks that any input yields messages within the limits, and that the buffer stays bounded. The
// fuzzer generates short inputs, so the target repeats the second byte slice to make them long.
func FuzzPipedText(f *testing.F) {
	f.Add([]byte{}, []byte("y\n"), uint32(600_000), uint16(MaxChunk-1), uint8(0))
	f.Add([]byte("\xff\xfe"), []byte("\x00\x4e\r\x00\n\x00"), uint32(1000), uint16(2), uint8(59))
	f.Add([]byte("e"), []byte("\u0301"), uint32(40_000), uint16(999), uint8(3))
	f.Add([]byte("one\r\n\r"), []byte("word \t\x1b[m🎉"), uint32(9000), uint16(6), uint8(3))
	f.Fuzz(func(t *testing.T, head, piece []byte, times uint32, readSize uint16, rows uint8) {
		text := slices.Concat(head, slices.Repeat(piece, int(times)%(2*maxReadAhead/max(len(piece), 1)+1)))
		p := Packer{MaxChars: 100, MaxLines: 1 + int(rows)%60}
		take := func() bool {
			m, ok := p.Next(false)
			if ok && (!utf8.ValidString(m) || utf8.RuneCountInString(m) > p.MaxChars || strings.Count(m, "\n") >= p.MaxLines || strings.TrimSpace(m) == "") {
				t.Fatalf("a message is %.300q", m)
			}
			return ok
		}
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		for b := range slices.Chunk(text, 1+int(readSize)%MaxChunk) {
			if p.Full() {
				for take() {
				}
			}
			if p.ended {
				break
			}
			p.Add(b)
			if cap(p.buf) > maxReadAhead+2*maxLine {
				t.Fatalf("the buffer has %d bytes", cap(p.buf))
			}
		}
		for p.End(); take(); {
		}
		runtime.ReadMemStats(&after)
		if spent := after.TotalAlloc - before.TotalAlloc; spent > uint64(1<<20+100*len(text)) {
			t.Fatalf("%d bytes of input took %d of memory", len(text), spent)
		}
	})
}
