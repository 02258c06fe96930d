package line

import (
	"strings"
	"unicode/utf8"

	"moniker/sshfront/text/safe"
)

// historySearch holds the state of a Ctrl-R search. The query starts as the current draft, if that fits in the
// prompt, and typed characters extend it. The prompt shows the query. The draft shows the newest matching history
// line, or is empty if there is no match.
type historySearch struct {
	open   bool
	query  []byte
	draft  string // the draft from before the search; restored if nothing is found or the search is cancelled
	prompt []byte // the prompt from before the search
}

// openSearch starts a Ctrl-R history search.
func (e *Editor) openSearch() {
	was := e.Draft()
	e.endCompletionAndSearch()
	e.history.reset()
	e.search = historySearch{open: true, draft: was, prompt: e.screen.prompt}
	switch {
	case was == "":
		e.updateSearchPrompt()
	case len(was) > maxWord || strings.Contains(was, "\n"): // the draft does not fit into the search prompt, so start with an empty query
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
	e.search = historySearch{}
	e.screen.markDirty(changed)
	if len(e.draft) == 0 {
		e.replaceDraft(was)
	}
}

// cancelSearch ends the search and restores the earlier draft.
func (e *Editor) cancelSearch() {
	if e.search.open {
		e.cancelAndRestoreDraft()
	}
}

// handleEscKey cancels the search if one is open, and otherwise emits an Escape action.
func (e *Editor) handleEscKey(emit func(Action)) {
	e.dec.pressed = true
	if e.search.open {
		e.cancelSearch()
	} else {
		emit(Action{Kind: Escape})
	}
}

// updateSearchPrompt sets the prompt to show the query and whether it has a match.
func (e *Editor) updateSearchPrompt() {
	prompt := e.screen.lang.Text("search [%s]: ", e.search.query)
	if len(e.search.query) > 0 && e.history.back == 0 {
		prompt = e.screen.lang.Text("not found [%s]: ", e.search.query)
	}
	e.screen.prompt = []byte(prompt)
	e.screen.markDirty(changed)
}

// handleSearchKey handles the keys that control an open history search, and reports whether it handled k. If it
// returns false, the caller accepts the match as the draft and handles the key normally.
func (e *Editor) handleSearchKey(k key) bool {
	switch k {
	case keySearch, keySearchOlder:
		e.showNextMatch(1)
	case keySearchNewer:
		e.showNextMatch(-1)
	case keyBackspace:
		e.shortenQuery()
	case keyCancel:
		e.cancelAndRestoreDraft()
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

// convertQueryToDraft ends the search and makes the query the draft. This happens when a user pastes
// more than a query can hold, because that text is probably a message.
func (e *Editor) convertQueryToDraft() {
	query := string(e.search.query)
	e.acceptMatch()
	e.history.reset()
	e.replaceDraft(query)
}

// shortenQuery handles Backspace by deleting the last character of the query. If the query is already empty, it
// cancels the search.
func (e *Editor) shortenQuery() {
	f := &e.search
	was, last := len(f.query), 0
	for at := 0; at < was; {
		last = at
		n, _ := graphemeAt(f.query, at, false)
		at += n
	}
	f.query = f.query[:last+backspaceOffset(f.query[last:])]
	switch {
	case was == 0:
		e.cancelAndRestoreDraft()
	case len(f.query) == 0:
		e.showMatch(0)
	default:
		e.showMatch(e.history.find(1, 1, string(f.query), ""))
	}
}

// showNextMatch shows the next older line that contains the query, or the next newer one if dir is
// -1. If there is none, nothing changes.
func (e *Editor) showNextMatch(dir int) {
	if back := e.history.find(e.history.back+dir, dir, string(e.search.query), e.Draft()); back > 0 {
		e.showMatch(back)
	}
}

// showMatch displays the history line at the given position as the current match. Position 1 is the newest line, and
// 0 means no match.
func (e *Editor) showMatch(back int) {
	e.history.saved = e.search.draft
	e.history.back = back
	e.replaceDraft(e.ShownEntry().Text)
	e.updateSearchPrompt()
}

// find returns the position of the first history line that contains text and is not the line already shown, or 0 if
// there is none. Position 1 is the newest line. The search starts at the given position and advances by dir.
func (h *history) find(from, dir int, text, shown string) int {
	for back := from; back > 0 && back <= len(h.lines); back += dir {
		if l := h.lines[len(h.lines)-back].Text; l != shown && strings.Contains(l, text) {
			return back
		}
	}
	return 0
}
