package line

const (
	maxHistoryLines = 100
	maxHistoryBytes = 32 << 10
)

// history holds the submitted lines, oldest first, and the current position when browsing them with Up and Down.
type history struct {
	lines []string
	bytes int
	back  int    // position of the displayed line: 1 is the newest history line, and 0 is the unfinished draft
	saved string // the unfinished draft, saved while the user browses the history

	searching bool // the last key was Page Up, and its search found a matching history line
	query     string
}

// History returns a copy of the input history, oldest line first.
func (e *Editor) History() []string { return append([]string(nil), e.history.lines...) }

// ShowsHistory reports whether the user is browsing or searching the history.
func (e *Editor) ShowsHistory() bool { return e.history.back > 0 || e.search.open }

// SetHistory replaces the history. It keeps the newest 100 lines, up to 32 KiB.
func (e *Editor) SetHistory(lines []string) {
	e.history = history{}
	for _, l := range lines {
		e.history.add(truncateUTF8(Sanitize(l), e.limit))
	}
}

// add appends s as the newest line. It skips empty lines and repetitions of the newest line.
func (h *history) add(s string) {
	if s == "" || len(s) > maxHistoryBytes || (len(h.lines) > 0 && h.lines[len(h.lines)-1] == s) {
		return
	}
	h.lines = append(h.lines, s)
	h.bytes += len(s)
	for len(h.lines) > maxHistoryLines || h.bytes > maxHistoryBytes {
		h.bytes -= len(h.lines[0])
		h.lines[0] = ""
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
		e.replaceDraft(h.lines[len(h.lines)-at])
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
	e.replaceDraft(e.history.lines[len(e.history.lines)-e.history.back])
}

func (e *Editor) showNewerHistory() {
	if e.history.back == 0 {
		return
	}
	e.history.back--
	if e.history.back > 0 {
		e.replaceDraft(e.history.lines[len(e.history.lines)-e.history.back])
		return
	}
	saved := e.history.saved
	e.history.reset()
	e.replaceDraft(saved)
}
