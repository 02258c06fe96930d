package line

import (
	"strings"
	"testing"
)

// newDumbTerminal returns a dumb editor with a terminal emulator.
func newDumbTerminal(t *testing.T, w int) *terminalFixture {
	d := newTerminal(t, w, 10, "")
	d.e = NewDumb()
	d.e.Resize(w, 10)
	d.e.SetPrompt("\x1b[1m> \x1b[0m")
	d.redraw("")
	return d
}

// typeOnDumbTerminal feeds s to the editor and redraws with finishedLines. It fails the test if the editor sends an
// escape sequence.
func (f *terminalFixture) typeOnDumbTerminal(s, finishedLines string) {
	f.t.Helper()
	f.e.Feed([]byte(s), func(a Action) { f.acts = append(f.acts, a) })
	out := f.e.AppendRedraw(nil, []byte(finishedLines))
	if strings.ContainsRune(string(out), esc) {
		f.t.Errorf("sent %q to a dumb terminal", out)
	}
	f.write(out)
}

func TestDumbTerminalEchoesDraft(t *testing.T) {
	d := newDumbTerminal(t, 30)
	defer d.close()
	d.typeOnDumbTerminal("hello 世x", "")
	d.expectScreen(0, 11, "> hello 世x")
	d.typeOnDumbTerminal("\x7f\x7f", "")
	d.expectScreen(0, 8, "> hello")
	d.typeOnDumbTerminal("there you\x17", "")
	d.expectScreen(0, 14, "> hello there")
	d.typeOnDumbTerminal("\x15", "")
	d.expectScreen(0, 2, ">")
	d.typeOnDumbTerminal("e\u0301\x7f", "")
	d.expectScreen(0, 2, ">")
	d.typeOnDumbTerminal("one\r", "")
	d.expectScreen(1, 2, "> one", ">")
	d.typeOnDumbTerminal("\x1b[Dtwo\x03", "")
	d.expectScreen(2, 2, "> one", "> two^C", ">")
	d.typeOnDumbTerminal("\x04", "")
	d.write(d.e.AppendClear(nil))
	d.expectScreen(2, 0, "> one", "> two^C")
	if got := len(d.acts); got != 3 || d.acts[0].Text != "one" || d.acts[1] != (Action{Kind: Interrupt, Text: "two"}) || d.acts[2].Kind != EOF {
		t.Errorf("actions %v", d.acts)
	}
}

func TestDumbTerminalRepeatsDraftBelowMessage(t *testing.T) {
	d := newDumbTerminal(t, 30)
	defer d.close()
	d.typeOnDumbTerminal("", "first\r\n")
	d.expectScreen(1, 2, "first", ">")
	d.typeOnDumbTerminal("half a", "")
	d.typeOnDumbTerminal("", "second\r\nthird\r\n")
	d.expectScreen(4, 8, "first", "> half a", "second", "third", "> half a")
	d.typeOnDumbTerminal(" line\r", "fourth\r\n")
	d.expectScreen(6, 2, "first", "> half a", "second", "third", "> half a line", "fourth", ">")
}

func TestDumbTerminalStartsNewLineWhenErasingIsImpossible(t *testing.T) {
	d := newDumbTerminal(t, 10)
	defer d.close()
	d.typeOnDumbTerminal("0123456789", "")
	d.expectScreen(1, 2, "> 01234567", "89")
	d.typeOnDumbTerminal("\x7f", "")
	d.expectScreen(1, 1, "> 01234567", "8")
	d.typeOnDumbTerminal("\x15abc", "")
	d.expectScreen(2, 5, "> 01234567", "8", "> abc")
	d.e.SetDraft("abd")
	d.typeOnDumbTerminal("", "")
	d.expectScreen(2, 5, "> 01234567", "8", "> abd")
	d.e.SetPrompt("#ops> ")
	d.typeOnDumbTerminal("", "")
	d.expectScreen(3, 9, "> 01234567", "8", "> abd", "#ops> abd")
}

func TestDumbTerminalSupportsCompletionAndInputHistory(t *testing.T) {
	e := NewDumb()
	e.SetPrompt("> ")
	var got []Action
	emit := func(a Action) {
		got = append(got, a)
		switch a.Kind {
		case Complete:
			e.SetCompletions([]string{"alice"}, ": ")
		case Recall:
			e.SetDraft("back")
		}
	}
	e.SetStatus(" #ops 3")
	e.SetPending([]string{"unsent"})
	e.Feed([]byte("al\thi\n\x1b[A"), emit)
	if out := string(e.AppendRedraw(nil, nil)); out != "> alice: hi\r\n> back" {
		t.Errorf("sent %q", out)
	}
	if len(got) != 3 || got[1] != (Action{Kind: Enter, Text: "alice: hi"}) {
		t.Errorf("the actions are %v, want three, with Enter for the completed line second", got)
	}
}
