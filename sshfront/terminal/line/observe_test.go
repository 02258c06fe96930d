package line

import (
	"slices"
	"testing"
)

func TestObserverGetsDecodedKeys(t *testing.T) {
	for input, want := range map[string][]Key{
		"é\n\x1b[97u":            {KeyText, KeyText, KeyText},
		"\x1b[200~a\r\x1b[201~":  {KeyText, KeyText},
		"\x1b[D\x7f\x15\t\x1b[Z": {KeyEdit, KeyEdit, KeyCut, KeyText, KeyText},
		"\x19\x1f\x1bOA\x12":     {KeyYank, KeyUndo, KeyHistory, KeyHistory},
		"\r\n\x1b[13u":           {KeyEnter, KeyEnter},
		"\x1b[1;3R\x0f\x1ba\x0c": nil,
	} {
		var got []Key
		e := New(80, 24)
		e.Observe(func(k Key, _ rune) { got = append(got, k) })
		for _, b := range []byte(input) {
			e.Feed([]byte{b}, func(Action) {})
		}
		if !slices.Equal(got, want) {
			t.Errorf("%q gives %v, want %v", input, got, want)
		}
	}
}

func TestTagStaysWithItsHistoryEntry(t *testing.T) {
	for input, want := range map[string]any{
		"":             nil,
		"\x1b[A":       3,
		"\x1b[A!":      3,
		"\x12o":        2,
		"\x10\x10\x10": 1,
		"\x1b[A\x1b[B": nil,
		"yes\r\x1b[A":  nil,
	} {
		e := New(80, 24)
		e.SetEntries([]Entry{{"yes", 1}, {"no", 2}, {"yes", 3}})
		e.Feed([]byte(input), func(Action) {})
		if got := e.ShownEntry().Tag; got != want {
			t.Errorf("after %q the tag is %v, want %v", input, got, want)
		}
	}
}
