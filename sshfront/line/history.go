package line

const (
	historyLines = 100
	historyBytes = 32 << 10
)

// history holds the entered lines, oldest first, and the position of Up and Down.
type history struct {
	lines []string
	bytes int
	back  int    // how many lines back the shown line is; 0 is the unfinished draft
	saved string // the unfinished draft while back > 0

	searching bool // the last key was Page Up, and it found a line
	query     string
}

// History returns a copy of the lines that Up shows, oldest first.
func (e *Editor) History() []string { return append([]string(nil), e.history.lines...) }

// SetHistory replaces the history. It keeps the newest 100 lines, up to 32 KiB.
func (e *Editor) SetHistory(lines []string) {
	e.history = history{}
	for _, l := range lines {
		e.history.add(cut(Sanitize(l), e.limit))
	}
}

// add appends s as the newest line. It skips empty lines and repetitions of the newest line.
func (h *history) add(s string) {
	if s == "" || len(s) > historyBytes || (len(h.lines) > 0 && h.lines[len(h.lines)-1] == s) {
		return
	}
	h.lines = append(h.lines, s)
	h.bytes += len(s)
	for len(h.lines) > historyLines || h.bytes > historyBytes {
		h.bytes -= len(h.lines[0])
		h.lines[0] = ""
		h.lines = h.lines[1:]
	}
}

// reset ends the movement through the history, so that the next Up shows the newest line.
func (h *history) reset() {
	h.back, h.saved = 0, ""
	h.searching, h.query = false, ""
}

// endModes ends completion and searches, because another key was pressed. The completed word
// or the found line stays in the draft.
func (e *Editor) endModes() {
	e.acceptMatch()
	e.completion.words, e.completion.blankAdded = nil, false
	e.history.searching, e.history.query = false, ""
}

// searchHistory shows the next older line that contains the draft, or the next newer one if
// dir is -1. After the newest match it shows the draft again. Down moves line by line from the
// shown line.
func (e *Editor) searchHistory(dir int) {
	e.completion.words, e.completion.blankAdded = nil, false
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
		e.cancel()
	case at > 0:
		if !h.searching {
			h.searching, h.saved = true, h.query
		}
		h.back = at
		e.replaceDraft(h.lines[len(h.lines)-at])
	}
}

// cancel restores the draft from before completion, search or movement through the history.
func (e *Editor) cancel() {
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
	e.endModes()
}

func (e *Editor) up(emit func(Action)) {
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

func (e *Editor) down() {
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
