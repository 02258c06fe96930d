package line

import (
	"slices"
	"testing"
)

func TestMessageSelectionKeysEmitActionsAndPreserveDraft(t *testing.T) {
	older, newer, escape := Action{Kind: Pick, Dir: -1}, Action{Kind: Pick, Dir: 1}, Action{Kind: Escape}
	for want, all := range map[Action][]string{
		older:  {"\x1b[1;3A", "\x1b[1;9A", "\x1b[3A", "\x1bO3A", "\x1bO1;3A", "\x1b\x1b[A", "\x1b\x1bOA", "\x1bp", "\x0f", "\x1b[112;3u", "\x1b[27;5;111~"},
		newer:  {"\x1b[1;3B", "\x1b[1;9B", "\x1b[3B", "\x1bO3B", "\x1bO1;3B", "\x1b\x1b[B", "\x1b\x1bOB", "\x1bn", "\x1b[110;3u"},
		escape: {"\x1b", "\x1b\x1b", "\x1b[27u", "\x12\x1b[27u\x1b"},
	} {
		for _, keys := range all {
			for _, e := range []*Editor{New(80, 24), NewDumb()} {
				if e.dumb != nil && keys[0] == 0x12 {
					continue // dumb terminals do not support Ctrl-R
				}
				var got []Action
				emit := func(a Action) { got = append(got, a) }
				e.Feed([]byte("draft"+keys), emit)
				e.FeedPause(emit)
				if !slices.Equal(got, []Action{want}) || e.Draft() != "draft" {
					t.Errorf("%q: %+v, and the draft is %q", keys, got, e.Draft())
				}
			}
		}
	}
}

func TestSelectionKeysAreIgnoredInPastedOrPipedInput(t *testing.T) {
	const keys = "\x1b[1;3A\x0f\x1bp\x1bx"
	emit := func(a Action) { t.Errorf("the editor emitted %+v, want no action", a) }
	New(80, 24).Feed([]byte("\x1b[200~"+keys+"\x1b[201~"), emit)
	NewPlain().Feed([]byte(keys), emit)
}
