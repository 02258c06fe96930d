package line

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// feedWithCompletions feeds keys to e and responds to each Complete action with the given candidate words.
func feedWithCompletions(e *Editor, words []string, after, keys string) (acts []Action) {
	e.Feed([]byte(keys), func(a Action) {
		acts = append(acts, a)
		if a.Kind == Complete {
			e.SetCompletions(words, after)
		}
	})
	return acts
}

func TestTabCyclesThroughCandidates(t *testing.T) {
	words := []string{"alice", "albert", "älbe"}
	for keys, want := range map[string]string{
		"\t": "alice |", "\t\t": "albert |", "\t\t\t": "älbe |", "\t\t\t\t": "al|", "\t\t\t\t\t": "alice |",
		"\x1b[Z": "älbe |", "\x1b[Z\x1b[Z": "albert |", "\t\x1b[Z": "al|", "\t\t\x1b[Z": "alice |", "\t\x1b[Z\x1b[Z": "älbe |",
		"\thi": "alice hi|", "\t\x7f": "alice|", "\t\x1b[D": "alice| ", "\t\x05\x15": "|", "\t\t\x07": "al|",
		"\t, hi": "alice, hi|", "\t\t?": "albert?|", "\t\t\t\t?": "al?|", "\t ,": "alice  ,|", "\t\x06,": "alice ,|",
	} {
		e := New(80, 24)
		acts := feedWithCompletions(e, words, " ", "al"+keys)
		d, c := e.Draft(), e.Cursor()
		if got := d[:c] + "|" + d[c:]; got != want {
			t.Errorf("%q: %q, want %q", keys, got, want)
		}
		if len(acts) != 1 {
			t.Errorf("%q: %v, want one action", keys, acts)
		}
	}
}

func TestCompletionInsertsSoleCandidateAndAppendsSuffix(t *testing.T) {
	e := New(80, 24)
	acts := feedWithCompletions(e, []string{"alice"}, ": ", "al\t")
	if got := e.Draft(); got != "alice: " {
		t.Errorf("draft %q", got)
	}
	acts = append(acts, feedWithCompletions(e, []string{"bob"}, " ", "\x15/msg b there\x1bb\x02\t")...)
	if got, c := e.Draft(), e.Cursor(); got != "/msg bob there" || c != len("/msg bob ") {
		t.Errorf("draft %q, cursor %d", got, c)
	}
	want := []Action{{Kind: Complete, Text: "al", Dir: 1}, {Kind: Complete, Text: "b", Before: "/msg ", Dir: 1}}
	if !slices.Equal(acts, want) {
		t.Errorf("%v, want %v", acts, want)
	}
	feedWithCompletions(e, nil, " ", "\x15zz\t\t")
	if e.Draft() != "zzthere" {
		t.Errorf("draft %q after no candidates", e.Draft())
	}
}

func TestCompletionDoesNotDuplicateSpace(t *testing.T) {
	for _, c := range []struct{ typed, after, want string }{
		{"hello ma| what", " ", "hello mallory |what"},
		{"ma| what", ": ", "mallory: |what"},
		{"ma|", " ", "mallory |"},
		{"ma|?", " ", "mallory |?"},
		{"ma| what", "", "mallory| what"},
		{"ma|\nwhat", " ", "mallory|\nwhat"},
		{"hello ma|. what", " ", "hello mallory |. what"},
	} {
		e := New(80, 24)
		before, afterCursor, _ := strings.Cut(c.typed, "|")
		e.SetDraft(before + afterCursor)
		feedWithCompletions(e, []string{"mallory"}, c.after, strings.Repeat("\x1b[D", len(afterCursor))+"\t")
		d, at := e.Draft(), e.Cursor()
		if got := d[:at] + "|" + d[at:]; got != c.want {
			t.Errorf("%q: %q, want %q", c.typed, got, c.want)
		}
	}
	e := New(80, 24)
	e.SetLimit(7)
	e.SetDraft("ma what")
	feedWithCompletions(e, []string{"mallory"}, " ", "\x01\x06\x06\t")
	if e.Draft() != "ma what" || e.Cursor() != 2 {
		t.Errorf("no room: %q, cursor %d", e.Draft(), e.Cursor())
	}
}

func TestNonTabKeysAcceptCompletionCandidate(t *testing.T) {
	for _, k := range []string{"x", "\x05", "\x1b[C", "\x12", "\x1bf", "\x0b", "\n", "\x04"} {
		e := New(80, 24)
		if acts := feedWithCompletions(e, []string{"alice", "albert"}, " ", "al\t"+k+"\t"); len(acts) < 2 || acts[1].Kind != Complete {
			t.Errorf("%q: %v, want a second Complete", k, acts)
		}
	}
	e := New(80, 24)
	if acts := feedWithCompletions(e, []string{"alice", "albert"}, " ", "al\t\r"); acts[1] != (Action{Kind: Enter, Text: "alice "}) {
		t.Errorf("the actions are %v, want Enter with the completed alice second", acts)
	}
	feedWithCompletions(e, []string{"alice", "albert"}, " ", "al\t")
	e.AppendRedraw(nil, []byte("a line comes\r\n"))
	feedWithCompletions(e, nil, "", "\t")
	if e.Draft() != "albert " {
		t.Errorf("draft %q: an incoming line ended the completion", e.Draft())
	}
	e.SetDraft("al")
	if acts := feedWithCompletions(e, nil, "", "\t"); len(acts) != 1 {
		t.Errorf("SetDraft did not end the completion: %v", acts)
	}
}

func TestCompletionCandidatesAreSanitizedAndBounded(t *testing.T) {
	e := New(80, 24)
	e.SetLimit(8)
	feedWithCompletions(e, []string{"too long for it", "a\x1b[1m\u202eb", "al"}, "", "al\t")
	if got := e.Draft(); got != "a[1mb" {
		t.Errorf("draft %q", got)
	}
	var many []string
	for i := range 2000 {
		many = append(many, fmt.Sprint(strings.Repeat("x", i), i))
	}
	feedWithCompletions(e, many, "", "\x15\t")
	if n := len(e.completion.words); n > maxCandidates+1 {
		t.Errorf("%d candidates kept", n)
	}
}

func TestUpArrowOnEmptyDraftLetsCallerRestoreText(t *testing.T) {
	e := New(80, 24)
	recalls, set := 0, false
	feed := func(keys string) (last Action) {
		e.Feed([]byte(keys), func(a Action) {
			last = a
			if a.Kind == Recall {
				recalls++
				if set {
					e.SetDraft("taken back")
				}
			}
		})
		return last
	}
	feed("one\rtwo\r\x1b[A")
	if got := e.Draft(); got != "two" || recalls != 1 {
		t.Errorf("%q, %d recalls, want history after 1", got, recalls)
	}
	set = true
	feed("\x15\x1b[A")
	if got := e.Draft(); got != "taken back" || recalls != 2 {
		t.Errorf("%q after %d recalls, from within history", got, recalls)
	}
	if a := feed("\x03"); a != (Action{Kind: Interrupt, Text: "taken back"}) {
		t.Errorf("Ctrl-C: %v", a)
	}
	feed("\x10\x15\x1bOA\x15\x1b[A")
	if recalls != 5 || e.Draft() != "taken back" {
		t.Errorf("%d recalls, draft %q", recalls, e.Draft())
	}
	feed("\x1b[A")
	if got := e.Draft(); got != "two" || recalls != 5 {
		t.Errorf("Up on a draft that was set: %q, %d recalls", got, recalls)
	}
	feed("\x1b[B")
	if got := e.Draft(); got != "taken back" {
		t.Errorf("Down again: %q", got)
	}
}

func TestPageUpSearchesHistoryForDraft(t *testing.T) {
	e := New(80, 24)
	setHistory(e, "the disk on n3", "lunch", "the disk on n1", "the disk on n1 ", "bye")
	for _, step := range [][2]string{
		{"disk", "disk"}, {"\x1b[5~", "the disk on n1 "}, {"\x1b[5~", "the disk on n1"}, {"\x1b[5~", "the disk on n3"}, {"\x1b[5~", "the disk on n3"},
		{"\x1b[B", "lunch"}, {"\x1b[B\x1b[B\x1b[B\x1b[B", "disk"}, {"\x1b[5~ and", "the disk on n1  and"}, {"\x1b[5~", "the disk on n1  and"},
		{"\x15lun\x1b[5~", "lunch"}, {"\x1b[5~", "lunch"}, {"\x03", ""}, {"\x1b[5~", "bye"}, {"\x12", "the disk on n1 "}, // Ctrl-R continues a Page Up search
		{"\x13", "bye"}, {"\x13", ""}, {"\x13", ""}, {"disk\x1b[5~", "the disk on n1 "}, {"\x1b[5~\x1b[5~", "the disk on n3"},
		{"\x1b[6~", "the disk on n1"}, {"\x07", "disk"}, {"\x07\x1b[6~", "disk"}, {"\x1b[A\x1b[A", "the disk on n1 "}, {"\x07", "disk"},
	} {
		e.Feed([]byte(step[0]), func(Action) {})
		if got := e.Draft(); got != step[1] {
			t.Errorf("after %q: %q, want %q", step[0], got, step[1])
		}
	}
}

func TestCyclingThroughCompletionsDoesNotDuplicateSpace(t *testing.T) {
	for _, c := range []struct{ typed, after, keys, want string }{
		{"al| what", " ", "\t", "alice| what"},
		{"al| what", ": ", "\t\t", "albert:| what"},
		{"al|", ": ", "\t\tok", "albert: ok|"},
		{"al|", ": ", "\t,", "alice: ,|"},
	} {
		e := New(80, 24)
		before, afterCursor, _ := strings.Cut(c.typed, "|")
		e.SetDraft(before + afterCursor)
		feedWithCompletions(e, []string{"alice", "albert"}, c.after, strings.Repeat("\x1b[D", len(afterCursor))+c.keys)
		d, at := e.Draft(), e.Cursor()
		if got := d[:at] + "|" + d[at:]; got != c.want {
			t.Errorf("%q: %q, want %q", c.typed, got, c.want)
		}
	}
}

func TestPunctuationReplacesSpaceAddedByCompletion(t *testing.T) {
	for keys, want := range map[string]string{"\t.": "so alice.", "\t!": "so alice!", "\t)": "so alice)",
		"\tx.": "so alice x.", "\t\x1b[D\x1b[C.": "so alice .", "\t-": "so alice -"} {
		e := New(80, 24)
		feedWithCompletions(e, []string{"alice"}, " ", "so al"+keys)
		if e.Draft() != want {
			t.Errorf("%q: %q, want %q", keys, e.Draft(), want)
		}
	}
}

func TestCompletionFindsWordStartInCJKText(t *testing.T) {
	for draft, want := range map[string]string{
		"/help\u3000ni": "ni", "你好，@小": "@小", "你好@小": "@小", "请＠小": "＠小", "见＃运": "＃运", "你好，小": "小", "注意：小": "小", "“小": "小",
		"、he": "、he", "／he": "／he", "：tad": "：tad", "好 ：tad": "：tad", "好、小": "小", "(@al": "@al", "a@b": "a@b", "x#y": "x#y", "so @al": "@al",
		"l’al": "al", "你好": "你好", "#a@": "#a@", strings.Repeat("小", 100): "",
	} {
		e := New(80, 24)
		acts := feedWithCompletions(e, nil, " ", draft+"\t")
		if a := acts[0]; a.Kind != Complete || a.Text != want || a.Before+a.Text != draft {
			t.Errorf("%q: %+v, want %q", draft, a, want)
		}
	}
	e := New(80, 24)
	feedWithCompletions(e, []string{"@小红"}, " ", "你好，@小\t，")
	if e.Draft() != "你好，@小红，" {
		t.Errorf("the draft is %q, want the completed nickname directly before the comma", e.Draft())
	}
}
