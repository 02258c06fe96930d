package line

import (
	"strings"
	"unicode/utf8"

	"moniker/sshfront/safe"
)

// search is the search that Ctrl-R opens. The query starts with the draft, if a prompt has
// room for it, and typed characters extend it. The draft shows the newest line of history that
// contains the query, or nothing. The prompt shows the query.
type search struct {
	open   bool
	query  []byte
	draft  string // the draft from before the search; restored if nothing is found or the search is cancelled
	prompt []byte // the prompt from before the search
}

// openSearch starts the search.
func (e *Editor) openSearch() {
	was := e.Draft()
	e.endModes()
	e.history.reset()
	e.search = search{open: true, draft: was, prompt: e.screen.prompt}
	switch {
	case was == "":
		e.showQuery()
	case len(was) > maxWord || strings.Contains(was, "\n"): // does not fit into the prompt, so start with an empty query
		e.showMatch(0)
	default:
		e.search.query = []byte(was)
		e.showMatch(e.history.find(1, 1, was, was))
	}
}

// acceptMatch ends the search and keeps the found line as the draft. Without a match, it
// restores the earlier draft.
func (e *Editor) acceptMatch() {
	if !e.search.open {
		return
	}
	was := e.search.draft
	e.screen.prompt = e.search.prompt
	e.search = search{}
	e.screen.markDirty(changed)
	if len(e.draft) == 0 {
		e.replaceDraft(was)
	}
}

// cancelSearch ends the search and restores the earlier draft.
func (e *Editor) cancelSearch() {
	if e.search.open {
		e.cancel()
	}
}

// escape handles the key Esc.
func (e *Editor) escape(emit func(Action)) {
	e.dec.pressed = true
	if e.search.open {
		e.cancelSearch()
	} else {
		emit(Action{Kind: Escape})
	}
}

// showQuery updates the prompt.
func (e *Editor) showQuery() {
	prompt := e.screen.lang.Text("search [%s]: ", e.search.query)
	if len(e.search.query) > 0 && e.history.back == 0 {
		prompt = e.screen.lang.Text("not found [%s]: ", e.search.query)
	}
	e.screen.prompt = []byte(prompt)
	e.screen.markDirty(changed)
}

// searchKey handles a key that controls the search. For any other key it returns false: the
// match then becomes the draft, and the key acts on that.
func (e *Editor) searchKey(k key) bool {
	switch k {
	case keySearch, keySearchOlder:
		e.nextMatch(1)
	case keySearchNewer:
		e.nextMatch(-1)
	case keyBackspace:
		e.shortenQuery()
	case keyCancel:
		e.cancel()
	default:
		return false
	}
	return true
}

// extendQuery adds a character to the query. The search continues from the shown line.
func (e *Editor) extendQuery(r rune) {
	f := &e.search
	before, _ := utf8.DecodeLastRune(f.query)
	if !safe.Visible(r) || (safe.Joiner(r) && !safe.Joins(before, r)) || len(f.query)+utf8.RuneLen(r) > maxWord {
		return
	}
	f.query = utf8.AppendRune(f.query, r)
	e.showMatch(e.history.find(max(1, e.history.back), 1, string(f.query), ""))
}

// queryToDraft ends the search and makes the query the draft. This happens when a user pastes
// more than a query can hold, because that text is probably a message.
func (e *Editor) queryToDraft() {
	sought := string(e.search.query)
	e.acceptMatch()
	e.history.reset()
	e.replaceDraft(sought)
}

// shortenQuery removes from the query what Backspace removes from a draft. If the query is already
// empty, it cancels the search.
func (e *Editor) shortenQuery() {
	f := &e.search
	was, last := len(f.query), 0
	for at := 0; at < was; {
		last = at
		n, _ := cluster(f.query, at, false)
		at += n
	}
	f.query = f.query[:last+lastSign(f.query[last:])]
	switch {
	case was == 0:
		e.cancel()
	case len(f.query) == 0:
		e.showMatch(0)
	default:
		e.showMatch(e.history.find(1, 1, string(f.query), ""))
	}
}

// nextMatch shows the next older line that contains the query, or the next newer one if dir is
// -1. If there is none, nothing changes.
func (e *Editor) nextMatch(dir int) {
	if back := e.history.find(e.history.back+dir, dir, string(e.search.query), e.Draft()); back > 0 {
		e.showMatch(back)
	}
}

// showMatch shows the line that is back lines from the end of history. Zero means no match.
func (e *Editor) showMatch(back int) {
	line := ""
	e.history.saved = e.search.draft
	e.history.back = back
	if back > 0 {
		line = e.history.lines[len(e.history.lines)-back]
	}
	e.replaceDraft(line)
	e.showQuery()
}

// find searches in direction dir, starting back lines from the end, for a line that contains
// text and differs from shown. It returns how far back the line is, or zero if there is none.
func (h *history) find(from, dir int, text, shown string) int {
	for back := from; back > 0 && back <= len(h.lines); back += dir {
		if l := h.lines[len(h.lines)-back]; l != shown && strings.Contains(l, text) {
			return back
		}
	}
	return 0
}
