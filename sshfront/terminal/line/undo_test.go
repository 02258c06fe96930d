package line

import (
	"strings"
	"testing"

	"pgregory.net/rapid"
)

func TestUndoRevertsOneChangeAtATime(t *testing.T) {
	e := New(80, 24)
	setHistory(e, "from long ago")
	for _, step := range [][2]string{
		{"one two", "one two|"}, {"\x17", "one |"}, {"\x1f", "one two|"}, {"\x1f", "|"}, {"\x1f", "|"},
		{"abc", "abc|"}, {"\x02x", "abx|c"}, {"\x1f", "ab|c"}, {"\x15", "|c"}, {"\x1b[47;5u", "ab|c"},
		{"\x1b[A", "from long ago|"}, {"\x1f", "ab|c"}, {"\x15\x0b", "|"}, {"\x1f\x1f", "ab|c"}, {"\x14\x1f", "ab|c"},
		{"\x1b[200~" + strings.Repeat("long ", 40) + "\x1b[201~\x1f", "ab|c"},
		{"\x05" + strings.Repeat("0123456789", 5), "abc" + strings.Repeat("0123456789", 5) + "|"},
		{"\x1f", "abc" + strings.Repeat("0123456789", 4) + "|"}, {"\x1f\x1f", "abc|"}, {"\r\x1f", "|"},
	} {
		e.Feed([]byte(step[0]), func(Action) {})
		d, c := e.Draft(), e.Cursor()
		if got := d[:c] + "|" + d[c:]; got != step[1] {
			t.Errorf("after %q: %q, want %q", step[0], got, step[1])
		}
	}
}

func TestUndoIsBounded(t *testing.T) {
	e := New(80, 24)
	e.SetLimit(64 << 10)
	for range 200 {
		e.Feed([]byte("word \x17"), func(Action) {})
	}
	if n := len(e.undoLog.changes); n > maxUndo {
		t.Errorf("%d changes are kept", n)
	}
	for _, size := range []int{10 << 10, 60 << 10} {
		e.SetDraft(strings.Repeat("a ", size/2))
		for range 20 {
			e.Feed([]byte("\x02x"), func(Action) {})
		}
		held := 0
		for _, m := range e.undoLog.changes {
			held += len(m.old)
		}
		if held != e.undoLog.bytes || held > maxUndoBytes {
			t.Errorf("%d bytes are kept of a draft of %d, counted as %d", held, size, e.undoLog.bytes)
		}
	}
}

// If the undo log copied the whole draft for each change, every typed byte could cost a 16 KiB copy.
func TestUndoStoresOnlyReplacedText(t *testing.T) {
	e := New(80, 24)
	e.SetDraft(strings.Repeat("a ", DefaultLimit/2-100))
	before := e.undoLog.bytes
	for _, keys := range []string{"\x01x", "\x05y", "\x7f", "\x01\x1b[3~"} {
		e.Feed([]byte(keys), func(Action) {})
	}
	if got := e.undoLog.bytes - before; got != 2 { // only the two deleted letters are stored
		t.Errorf("4 small changes keep %d bytes", got)
	}
}

// Undoing random changes one by one must lead back through the same drafts.
func TestUndoRestoresEveryEarlierDraft(t *testing.T) {
	keys := rapid.SampledFrom([]string{"a", "bc ", "世", "\x7f", "\x01", "\x05", "\x02", "\x0b", "\x15", "\x17", "\x19", "\x14", "\x1bd", "\x1b[3~", "\x1b[A", "\x1b[B", "\x1b[200~x\ny\x1b[201~", "\x12a", "\x07"})
	rapid.Check(t, func(t *rapid.T) {
		e := New(40, 10)
		setHistory(e, "one a", "two")
		drafts := map[int]string{0: ""}
		for _, k := range rapid.SliceOfN(keys, 1, 15).Draw(t, "keys") {
			for _, b := range []byte(k) {
				was := len(e.undoLog.changes)
				e.Feed([]byte{b}, func(Action) {})
				for n := was + 1; n < len(e.undoLog.changes); n++ { // one key may make two changes; the draft between them was never observed, so it is not checked
					delete(drafts, n)
				}
				drafts[len(e.undoLog.changes)] = e.Draft()
			}
		}
		e.acceptMatch()
		for n := len(e.undoLog.changes); n > 0; n-- {
			e.undo()
			if want, known := drafts[n-1]; known && e.Draft() != want {
				t.Fatalf("%d changes back: %q, want %q", n-1, e.Draft(), want)
			}
		}
	})
}
