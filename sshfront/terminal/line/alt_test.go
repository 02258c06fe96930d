package line

import (
	"strings"
	"testing"
)

func TestAltNavigationKeysInsertNoText(t *testing.T) {
	for keys, want := range map[string]string{
		"\x1ba": "a", "\x1bA": "a", "\x1b1\x1b9": "19", "\x1b[97;3u": "a", "\x1b[27;3;50~": "2",
		"\x1b[122;3u": "", "\x1b\x00": "",
	} {
		for _, e := range []*Editor{New(80, 24), NewDumb()} {
			got := ""
			for _, b := range []byte("x" + keys + "é") {
				e.Feed([]byte{b}, func(a Action) {
					if a.Kind == Go {
						got += a.Text
					}
				})
			}
			if got != want || e.Draft() != "xé" {
				t.Errorf("%q goes to %q and leaves the draft %q", keys, got, e.Draft())
			}
		}
	}
}

func TestKeyArrivingTogetherWithEscIsNotLost(t *testing.T) {
	for _, text := range []string{"/msg", "／msg", "hello", "(so)", "0", " ", "世界"} {
		e, escapes := New(80, 24), 0
		e.Feed([]byte("\x1b"+text), func(a Action) {
			if a.Kind == Escape && e.Draft() == "" {
				escapes++
			}
		})
		if escapes != 1 || e.Draft() != text {
			t.Errorf("%q: Esc counts %d times, and the draft is %q", text, escapes, e.Draft())
		}
	}
}

func TestPasteEndsEvenIfNULByteInterruptsItsEndSequence(t *testing.T) {
	e := New(80, 24)
	e.Feed([]byte("\x1b[200~pasted\x1b\x00[201~"), func(Action) {})
	if e.Pasting() || e.Draft() != "pasted" {
		t.Errorf("the draft is %q, and the paste is open: %v", e.Draft(), e.Pasting())
	}
}

func TestAltShortcutsAreIgnoredInPastedOrPipedText(t *testing.T) {
	for keys, e := range map[string]*Editor{"\x1b[200~\x1ba\x1b1": New(80, 24), "\x1ba\x1b1": NewPlain()} {
		got := ""
		e.Feed([]byte(keys+"\x1b[201~\r\n"), func(a Action) { got += a.Text + "." })
		if got != "a1." {
			t.Errorf("%q does %q", keys, got)
		}
	}
}

func TestStatusHintIsShownOnlyIfItFits(t *testing.T) {
	e := New(80, 24)
	e.SetStatusHinted([]string{"#ops 2"}, -1, "提示")
	for width, gap := range map[int]int{40: 28, 15: 3, 14: 0} {
		want := " #ops 2"
		if gap > 0 {
			want += strings.Repeat(" ", gap) + "提示"
		}
		e.Resize(width, 24)
		if e.Live().Status != want {
			t.Errorf("at %d columns the row is %q", width, e.Live().Status)
		}
	}
}
