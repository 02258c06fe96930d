package line

import "strings"

// Live is what an editor shows below the scrollback, and what was typed into it. With it,
// another editor in another process can continue at the same terminal.
type Live struct {
	Width   int      `json:"width"`
	Height  int      `json:"height"`
	Prompt  string   `json:"prompt"`
	Status  string   `json:"status,omitempty"`
	Latest  []string `json:"latest,omitempty"` // rows of SetLatest
	Pending []string `json:"pending,omitempty"`
	Older   int      `json:"older,omitempty"` // pending rows that are only counted
	Draft   string   `json:"draft"`
	Cursor  int      `json:"cursor"`         // as a byte offset in Draft
	Rows    bool     `json:"rows,omitempty"` // Draft has line breaks, and each begins a row; release 0.2.0 draws them in one run
	// What was typed last: a paste is open, it was CR, or the draft has a byte that is no UTF-8 or
	// begins with pasted text.
	Paste   bool `json:"paste,omitempty"`
	Head    bool `json:"head,omitempty"`
	CR      bool `json:"cr,omitempty"`
	Garbled bool `json:"garbled,omitempty"`
}

// Live returns what the editor shows. The line that a search has found counts as typed.
func (e *Editor) Live() Live {
	s := &e.screen
	l := Live{
		Width: s.width, Height: s.height, Prompt: string(s.prompt), Status: string(s.status), Older: s.pending.older,
		Draft: e.Draft(), Cursor: e.cursor, Paste: e.dec.paste, CR: e.dec.cr, Garbled: e.dec.invalid, Head: e.pastedHead,
	}
	l.Rows = !s.inline && strings.Contains(l.Draft, "\n")
	for _, row := range s.latest {
		l.Latest = append(l.Latest, string(row))
	}
	for _, row := range s.pending.rows {
		l.Pending = append(l.Pending, string(row))
	}
	return l
}

// AtRest reports whether the last byte ended a key or a character. Otherwise the next editor needs
// the bytes since then once more.
func (e *Editor) AtRest() bool { return e.dec.state == ground && e.dec.runeN == 0 }

// GoOn puts into a new editor what was typed into another one.
func (e *Editor) GoOn(l Live) {
	e.SetDraft(l.Draft)
	if l.Draft == e.Draft() {
		e.cursor = min(max(0, l.Cursor), len(e.draft))
	}
	e.dec.paste = l.Paste
	e.dec.cr = l.CR
	e.dec.invalid = l.Garbled
	e.pastedHead = l.Head
}

// Follow returns an editor for a terminal that shows l, which another editor has drawn.
func Follow(l Live) *Editor {
	e := New(l.Width, l.Height)
	e.GoOn(l)
	e.SetPrompt(l.Prompt)
	e.SetStatus(l.Status)
	s := &e.screen
	s.inline = !l.Rows && strings.Contains(l.Draft, "\n")
	for _, row := range l.Latest {
		s.latest = append(s.latest, []byte(row))
	}
	s.pending.older = l.Older
	for _, row := range l.Pending {
		s.pending.rows = append(s.pending.rows, []byte(row))
	}
	s.markDirty(changed)
	e.AppendRedraw(nil, nil) // the terminal has it already
	return e
}
