package line

import (
	"reflect"
	"strings"
	"testing"
)

// An editor restored from a snapshot must produce the same screen updates as the original editor.
func TestRestoredEditorDrawsSameOutputAsOriginal(t *testing.T) {
	for _, typed := range []string{
		"", "half a li", strings.Repeat("a draft of several rows ", 9), "你好世界" + strings.Repeat("界", 40) + "\x1b[D\x1b[D",
		"\x1b[200~a paste\rthat is", "\x1b[200~one of rows\r", strings.Repeat("taller than the terminal\n", 12),
	} {
		e := New(40, 10)
		e.SetPrompt("#lobby alice> ")
		e.SetStatusItems([]string{"1 unsent"}, 0)
		e.SetPending([]string{" unsent  before"})
		e.SetLatest([]byte("10:31  --  bob joined\r\n"))
		e.AppendRedraw(nil, nil)
		e.Feed([]byte(typed), func(Action) {})
		e.AppendRedraw(nil, nil)
		if !e.AtRest() {
			t.Errorf("%q is not at rest", typed)
		}
		next := Follow(e.Live())
		if !reflect.DeepEqual(next.Live(), e.Live()) {
			t.Errorf("%q became\n%+v, not\n%+v", typed, next.Live(), e.Live())
		}
		for _, more := range []string{"x", "\r\n", "\x1b[201~", "\r"} {
			var drawn [2]string
			for i, ed := range []*Editor{e, next} {
				ed.Feed([]byte(more), func(Action) {})
				drawn[i] = string(ed.AppendRedraw(nil, []byte("a line\r\n")))
			}
			if drawn[0] != drawn[1] {
				t.Errorf("%q: after %q, one draws\n%q, and the other one\n%q", typed, more, drawn[0], drawn[1])
			}
		}
	}
}

func TestEditorReportsIncompleteInputAfterPartialSequence(t *testing.T) {
	for _, typed := range []string{"\x1b", "\x1b[", "\x1b[1;5", "\xe4\xbd", "\x1b]11;rgb"} {
		e := New(0, 0)
		e.Feed([]byte(typed), func(Action) {})
		if e.AtRest() {
			t.Errorf("%q is at rest", typed)
		}
	}
}

func TestLiveKeepsColoursApartFromPrompt(t *testing.T) {
	const colored = "\x1b[7m@bob>\x1b[m "
	e := New(80, 24)
	e.SetPrompt(colored)
	if l := Follow(e.Live()).Live(); l.Prompt != "@bob> " || l.Colored != colored {
		t.Errorf("the follower's live state is %+v, want the prompt and its colours kept", l)
	}
}
