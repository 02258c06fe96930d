package line

import (
	"slices"
	"strings"
	"testing"
	"unsafe"
)

func benchmarkIncoming(b *testing.B, draft string) {
	e := New(80, 24)
	e.SetPrompt("#lobby alice> ")
	e.SetStatus(" #ops 3>  #dev 12  @carol 1")
	e.SetDraft(draft)
	above := []byte("10:33>     bob  @alice the disk on n3 is at 80 %\r\n")
	dst := make([]byte, 0, 4096)
	b.ReportAllocs()
	for b.Loop() {
		dst = e.AppendRedraw(dst[:0], above)
	}
}

func BenchmarkIncomingLine(b *testing.B)        { benchmarkIncoming(b, "and if not, shall I") }
func BenchmarkIncomingLineNoDraft(b *testing.B) { benchmarkIncoming(b, "") }
func BenchmarkIncomingLineWideDraft(b *testing.B) {
	benchmarkIncoming(b, "你好世界，今天天气很好")
}
func BenchmarkIncomingLineFullDraft(b *testing.B) {
	benchmarkIncoming(b, strings.Repeat("a b ", DefaultLimit/4))
}

func BenchmarkIncomingLinePending(b *testing.B) {
	e := New(80, 24)
	e.SetPrompt("#lobby alice> ")
	e.SetStatus(" 20 unsent | read-only: n1 has no majority for 12 s")
	e.SetPending(slices.Repeat([]string{" unsent  did the restore finish on n3"}, 20))
	above := []byte("10:33>     bob  @alice the disk on n3 is at 80 %\r\n")
	dst := make([]byte, 0, 4096)
	b.ReportAllocs()
	for b.Loop() {
		dst = e.AppendRedraw(dst[:0], above)
	}
}

func BenchmarkTypedCharacter(b *testing.B) {
	e := New(80, 24)
	e.SetPrompt("#lobby alice> ")
	dst := make([]byte, 0, 4096)
	b.ReportAllocs()
	for b.Loop() {
		if len(e.draft) > 40 {
			e.clearDraft()
		}
		e.Feed([]byte("a"), func(Action) {})
		dst = e.AppendRedraw(dst[:0], nil)
	}
}

func BenchmarkPaste16KiB(b *testing.B) {
	in := []byte("\x1b[200~" + strings.Repeat("世", DefaultLimit/3) + "\x1b[201~\x03")
	e := New(80, 24)
	b.ReportAllocs()
	for b.Loop() {
		e.Feed(in, func(Action) {})
	}
}

func TestIdleEditorUsesLittleMemory(t *testing.T) {
	e := New(80, 24)
	e.SetPrompt("#lobby alice> ")
	e.SetStatus(" #ops 3>  #dev 12  @carol 1")
	e.Feed([]byte("hello there"), func(Action) {})
	e.AppendRedraw(nil, nil)
	held := int(unsafe.Sizeof(*e)) + cap(e.draft) + cap(e.screen.prompt) + cap(e.screen.status) + cap(e.screen.added)
	t.Logf("%d bytes, of them %d the struct", held, unsafe.Sizeof(*e))
	if held > 1024 {
		t.Errorf("an idle editor holds %d bytes", held)
	}
}

// A key press must cause only a few allocations, regardless of the draft's contents.
func TestKeyPressesAllocateLittleWhenDraftIsFull(t *testing.T) {
	for _, fill := range []string{"a", "世", "क्", "e\u0301", "word "} {
		e := New(80, 24)
		e.SetDraft(strings.Repeat(fill, DefaultLimit/len(fill)))
		for _, k := range []string{"\x1b[D", "\x1b[C", "\x1bb", "\x1bf", "\x01", "\x05", "\t", "\x14"} {
			if n := testing.AllocsPerRun(10, func() { e.Feed([]byte(k), func(Action) {}) }); n > 4 {
				t.Errorf("%q on a draft of %q: %v allocations", k, fill, n)
			}
		}
	}
}

// A word-movement key must not scan the whole draft when the draft is one long word.
func TestMovingCursorByWordScansLimitedDistance(t *testing.T) {
	for _, fill := range []string{"a", "世", "！"} {
		e := New(80, 24)
		e.SetDraft(strings.Repeat(fill, DefaultLimit/len(fill)))
		for _, key := range []string{"\x1bb", "\x01\x1bf"} {
			e.Feed([]byte(key), func(Action) {})
			if c := e.Cursor(); min(c, len(e.Draft())-c) > maxWordSearch+len(fill) || c == 0 || c == len(e.Draft()) {
				t.Errorf("%q on a draft of %s leads to %d of %d", key, fill, c, len(e.Draft()))
			}
		}
	}
}
