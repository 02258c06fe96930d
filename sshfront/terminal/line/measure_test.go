package line

import (
	"slices"
	"strings"
	"testing"
)

func TestProbeReplyDeterminesCharWidthAndCharset(t *testing.T) {
	for answer, want := range map[string]struct{ wide, notUTF8 bool }{"3": {}, "4": {wide: true}, "5": {notUTF8: true}, "1": {}, "40": {}} {
		e := New(40, 5)
		if got := string(e.AppendMeasure(nil)); got != charWidthProbe {
			t.Errorf("AppendMeasure = %q, want %q", got, charWidthProbe)
		}
		var acts []Action
		e.Feed([]byte("a\x1b[7;"+answer+"Rb"), func(a Action) { acts = append(acts, a) })
		if e.Draft() != "ab" || e.Wide() != want.wide || e.NotUTF8() != want.notUTF8 {
			t.Errorf("column %s: draft %q, wide %v, not UTF-8 %v", answer, e.Draft(), e.Wide(), e.NotUTF8())
		}
		if reported := slices.Contains(acts, Action{Kind: Measured}); reported != (len(answer) == 1 && answer > "1") {
			t.Errorf("column %s: %v", answer, acts)
		}
	}
	for _, e := range []*Editor{NewPlain(), NewDumb()} {
		if got := e.AppendMeasure(nil); len(got) > 0 {
			t.Errorf("AppendMeasure = %q, want nothing", got)
		}
	}
}

// The test inspects the raw output, because the emulator always draws ambiguous-width characters in one cell.
func TestWrappingUsesMeasuredWidthOfAmbiguousCharacters(t *testing.T) {
	e := New(12, 5)
	e.SetPrompt("> ")
	e.AppendMeasure(nil)
	e.Feed([]byte("\x1b[1;4R“““““““"), func(Action) {})
	if got := string(e.AppendRedraw(nil, nil)); !strings.Contains(got, "> “““““ \r““") {
		t.Errorf("AppendRedraw = %q, want the row wrapped after five quotation marks", got)
	}
}

func TestNonASCIIInputOnNonUTF8TerminalIsReportedAsGarbled(t *testing.T) {
	e := New(40, 5)
	e.AppendMeasure(nil)
	var last Action
	emit := func(a Action) { last = a }
	e.Feed([]byte("\x1b[1;5R/nick \xd0\xa1\r"), emit) // the last two bytes of the nickname mean 小 in GB18030, but are also valid UTF-8 for the Cyrillic letter С
	if want := (Action{Kind: Garbled, Text: "/nick "}); last != want {
		t.Errorf("%+v, want %+v", last, want)
	}
	e.Feed([]byte("/nick xiao\r"), emit)
	if last.Kind != Enter || last.Text != "/nick xiao" {
		t.Errorf("the last action is %+v, want Enter with /nick xiao", last)
	}
}

func TestCharWidthProbeLeavesNothingOnScreen(t *testing.T) {
	d := newTerminal(t, 40, 5, "> ")
	defer d.close()
	d.redraw("hello\r\n" + string(d.e.AppendMeasure(nil)))
	d.expectScreen(1, 2, "hello", ">")
}
