package line

import "slices"

const (
	maxHistoryLines = 100
	maxHistoryBytes = 32 << 10
)

// Entry is a line of the history.
type Entry struct {
	Text string
	Tag  any // the caller's data about the line; nil for a line that the editor has added
}

// history holds the submitted lines, oldest first, and the current position when browsing them with Up and Down.
type history struct {
	lines []Entry
	bytes int
	back  int    // position of the displayed line: 1 is the newest history line, and 0 is the unfinished draft
	saved string // the unfinished draft, saved while the user browses the history

	searching bool // the last key was Page Up, and its search found a matching history line
	query     string
}

// History returns a copy of the input history, oldest line first.
func (e *Editor) History() (lines []string) {
	for _, l := range e.history.lines {
		lines = append(lines, l.Text)
	}
	return lines
}

// Entries returns a copy of the input history with its tags, oldest line first.
func (e *Editor) Entries() []Entry { return slices.Clone(e.history.lines) }

// ShownEntry returns the entry that the user has recalled into the draft, or zero.
func (e *Editor) ShownEntry() Entry {
	if e.history.back == 0 {
		return Entry{}
	}
	return e.history.lines[len(e.history.lines)-e.history.back]
}

// ShowsHistory reports whether the user is browsing or searching the history.
func (e *Editor) ShowsHistory() bool { return e.history.back > 0 || e.search.open }

// SetEntries replaces the history with tagged lines. It keeps the newest 100 lines, up to 32 KiB.
func (e *Editor) SetEntries(entries []Entry) {
	e.history = history{}
	for _, l := range entries {
		l.Text = truncateUTF8(Sanitize(l.Text), e.limit)
		e.history.add(l)
	}
}

// add appends l as the newest line. It skips empty lines. A repetition of the newest line replaces that line.
func (h *history) add(l Entry) {
	if l.Text == "" || len(l.Text) > maxHistoryBytes {
		return
	}
	if n := len(h.lines); n > 0 && h.lines[n-1].Text == l.Text {
		h.lines[n-1] = l
		return
	}
	h.lines = append(h.lines, l)
	h.bytes += len(l.Text)
	for len(h.lines) > maxHistoryLines || h.bytes > maxHistoryBytes {
		h.bytes -= len(h.lines[0].Text)
		h.lines[0] = Entry{}
		h.lines = h.lines[1:]
	}
}

// reset stops history browsing, so that the Up key next shows the newest line.
func (h *history) reset() {
	h.back, h.saved = 0, ""
	h.searching, h.query = false, ""
}

// endCompletionAndSearch ends any active completion or history search. The completed word or the matched line stays
// in the draft.
func (e *Editor) endCompletionAndSearch() {
	e.acceptMatch()
	e.completion.words, e.completion.spaceAdded = nil, false
	e.history.searching, e.history.query = false, ""
}

// searchHistory shows the next older history line that contains the draft, or the next newer one if dir is -1. Moving
// past the newest match restores the draft. A later Down key continues from the shown line.
func (e *Editor) searchHistory(dir int) {
	e.completion.words, e.completion.spaceAdded = nil, false
	h := &e.history
	back := h.back
	switch {
	case h.searching:
	case dir < 0:
		return
	default:
		h.query, back = e.Draft(), 0
	}
	at := h.find(back+dir, dir, h.query, e.Draft())
	switch {
	case at == 0 && dir < 0:
		e.cancelAndRestoreDraft()
	case at > 0:
		if !h.searching {
			h.searching, h.saved = true, h.query
		}
		h.back = at
		e.replaceDraft(e.ShownEntry().Text)
	}
}

// cancelAndRestoreDraft cancels any completion, search or history browsing, and restores the draft that the user had
// before.
func (e *Editor) cancelAndRestoreDraft() {
	if c := e.completion; c.words != nil {
		typed := c.words[len(c.words)-1]
		e.replace(c.from, e.cursor, typed)
		e.cursor = c.from + len(typed)
	}
	switch saved := e.history.saved; {
	case e.search.open:
		e.history.reset()
		e.replaceDraft(e.search.draft)
	case e.history.back > 0:
		e.history.reset()
		e.replaceDraft(saved)
	}
	e.endCompletionAndSearch()
}

func (e *Editor) showOlderHistory(emit func(Action)) {
	if len(e.draft) == 0 {
		e.draftSet = false
		emit(Action{Kind: Recall})
		if e.draftSet {
			return
		}
	}
	if e.history.back == len(e.history.lines) {
		return
	}
	if e.history.back == 0 {
		e.history.saved = e.Draft()
	}
	e.history.back++
	e.replaceDraft(e.ShownEntry().Text)
}

func (e *Editor) showNewerHistory() {
	if e.history.back == 0 {
		return
	}
	e.history.back--
	if e.history.back > 0 {
		e.replaceDraft(e.ShownEntry().Text)
		return
	}
	saved := e.history.saved
	e.history.reset()
	e.replaceDraft(saved)
}
