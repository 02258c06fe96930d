package line

import (
	"fmt"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

func forEachTerminalKind(f func(terminalKind)) {
	for i := range 16 {
		f(terminalKind{reflows: i&1 > 0, defersWrap: i&2 > 0, trimsSpaces: i&4 > 0, pullsScrollback: i&8 > 0})
	}
}

func TestWideningTerminalPreservesPrintedOutput(t *testing.T) {
	forEachTerminalKind(func(k terminalKind) {
		s := newResizeFixture(40, 12, k)
		for range 20 {
			s.printLine()
		}
		s.pressKeys(strings.Repeat("a", 100))
		for _, w := range []int{41, 60, 80, 200} {
			s.resize(w, 12)
			s.redraw()
			s.checkScreen(t)
		}
		if !s.strict {
			t.Errorf("%+v: old rows remain after the terminal became wider", k)
		}
	})
}

func TestNarrowingTerminalPreservesPrintedOutputAndErasesStaleRows(t *testing.T) {
	forEachTerminalKind(func(k terminalKind) {
		for _, draft := range []int{3, 50, 57, 58, 70, 130} {
			s := newResizeFixture(60, 12, k)
			for range 20 {
				s.printLine()
			}
			s.e.SetStatus("#ops 3 and more than fits into a narrow row")
			s.pressKeys(strings.Repeat("a", draft))
			for _, w := range []int{55, 43, 37, 80, 29} {
				s.resize(w, 12)
				s.redraw()
				s.checkScreen(t)
				s.printLine()
				s.checkScreen(t)
			}
		}
	})
}

// Until the terminal reports the cursor position, the editor erases only rows that certainly belong to the live area.
func TestStaleRowsAreErasedOnlyAfterPositionReply(t *testing.T) {
	s := newResizeFixture(60, 12, terminalKind{reflows: true})
	s.silent = true
	s.printLine()
	s.pressKeys(strings.Repeat("a", 50))
	s.resize(30, 12)
	s.redraw()
	s.checkScreen(t)
	if got := len(s.f.rows); got != 4 {
		t.Errorf("%d rows before the answer, want 4: the line, one old row and two\n%s", got, s.dumpScreen())
	}
	s.silent, s.strict = false, true
	s.deliverReplies()
	s.checkScreen(t)
	s.resize(20, 12)
	s.redraw()
	s.checkScreen(t)
}

func TestLateOrUnsolicitedPositionReplyErasesNothing(t *testing.T) {
	for _, answer := range []string{
		"\x1b[1;23R", "\x1b[1;23R\x1b[1;30R", "\x1b[3;1R\x1b[3;30R", "\x1b[R", "\x1b[99;99R\x1b[99;99R",
		"\x1b[1;23R\x1b[1;25R", "\x1b[1;13R\x1b[1;29R", "\x1b[1;21R\x1b[1;31R",
	} {
		for _, between := range []func(*resizeFixture){
			func(*resizeFixture) {}, (*resizeFixture).printLine, func(s *resizeFixture) { s.resize(20, 12); s.redraw() }, func(s *resizeFixture) { s.f.write(s.e.AppendClear(nil)) },
		} {
			s := newResizeFixture(60, 12, terminalKind{})
			s.silent = true
			for range 5 {
				s.printLine()
			}
			s.pressKeys(strings.Repeat("a", 80)) // the cursor is in column 22
			s.pressKeys(answer)                  // an unsolicited reply
			s.resize(30, 12)
			s.redraw()
			between(s)
			s.pressKeys(answer)
			s.redraw()
			if s.e.Draft() != strings.Repeat("a", 80) {
				t.Errorf("%q changed the draft: %q", answer, s.e.Draft())
			}
			s.checkScreen(t)
			if !s.strict {
				t.Errorf("%q left old rows on the screen", answer)
			}
		}
	}
}

// TestPrintedOutputSurvivesAnyResize feeds random keys, messages, status rows and resizes to an
// editor with each kind of terminal.
func TestPrintedOutputSurvivesAnyResize(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		flag := func(name string) bool { return rapid.Bool().Draw(rt, name) }
		k := terminalKind{reflows: flag("wraps"), defersWrap: flag("edge"), trimsSpaces: flag("trim"), pullsScrollback: flag("pull")}
		s := newResizeFixture(rapid.IntRange(8, 30).Draw(rt, "width"), 40, k)
		s.silent = flag("silent")
		heights := flag("heights")
		for range rapid.IntRange(1, 40).Draw(rt, "steps") {
			switch rapid.IntRange(0, 6).Draw(rt, "what") {
			case 0:
				s.printLine()
			case 1:
				s.e.SetStatus(rapid.SampledFrom([]string{"", "#dev 12", "#a-long-room 999"}).Draw(rt, "status"))
				s.redraw()
			case 2:
				s.pending = nil
				for i := range rapid.IntRange(0, 5).Draw(rt, "pending") {
					s.pending = append(s.pending, fmt.Sprintf(" unsent  row %d", i))
				}
				s.e.SetPending(s.pending)
				s.latest = rapid.SampledFrom([][]string{nil, {"-- bob"}, {"10:30 --", "  bob"}}).Draw(rt, "latest")
				s.e.SetLatest([]byte(strings.Join(append(s.latest, ""), "\r\n")))
				s.redraw()
			case 3, 4:
				for range rapid.SampledFrom([]int{1, 1, 1, 2, 3}).Draw(rt, "resizes") {
					h := s.f.h
					if heights {
						h = rapid.IntRange(1, 12).Draw(rt, "height")
					}
					s.resize(rapid.IntRange(8, 30).Draw(rt, "new width"), h)
				}
				if flag("say at once") {
					s.strict = s.strict && !s.f.reflows && s.e.screen.probe.truncates
					s.printLine()
				}
				s.redraw()
			default:
				s.pressKeys(rapid.SampledFrom([]string{"a", "aaaaaaaaaaaaaaa", "a a     ", "\x01", "\x05", "\x02", "\x7f", "\r", "\n"}).Draw(rt, "key"))
			}
			s.checkScreen(rt)
		}
	})
}

// When the width is halved, truncating and reflowing terminals report the same cursor column, so the editor must rely
// on ExpectRewrap.
func TestHalvingWidthLeavesNoStaleStatusRow(t *testing.T) {
	forEachTerminalKind(func(k terminalKind) {
		s := newResizeFixture(80, 12, k)
		if k.reflows {
			s.e.ExpectRewrap()
		}
		s.printLine()
		s.e.SetStatus("replying to bob")
		s.redraw()
		s.resize(40, 12)
		s.redraw()
		s.strict = true
		s.checkScreen(t)
	})
}
