package queue

import (
	"slices"
	"strings"

	"moniker/fsm/id"
	"moniker/sshfront/chat"
	"moniker/sshfront/slash"
	"moniker/sshfront/terminal/line"
)

// Prompt owns the line that is being typed. No other type replaces the editor's draft or history.
type Prompt struct {
	editor    *line.Editor
	line      Unsent   // the editor has the current text
	untouched bool     // the line has returned to the prompt, and no key has opened it
	selected  id.Event // the message that the user has selected; it overrides a selection that came with the text

	cutFrom      chat.Target // the target of the line from which text was cut last, for a yank
	erasedFrom   chat.Target // the target of the line that was changed last, for an undo
	droppedEntry uint32      // Editor.Replaced when the selection of a history entry was dropped
}

// Target returns what the line refers to, with the selected message.
func (p *Prompt) Target() chat.Target {
	t := p.line.Target
	if p.editor.ShowsHistory() || p.editor.Blank() {
		t = withSelection(t, p.recalledTarget())
	}
	if t.Prefilled && !strings.HasPrefix(p.editor.Draft(), strings.TrimSpace(slash.EditPrefix)) {
		t = withSelection(t, chat.Target{})
	}
	if !t.Prefilled && !p.selected.IsZero() {
		t.Pick = p.selected
	}
	return t
}

// Pick returns the selected message, or zero.
func (p *Prompt) Pick() id.Event {
	if p.editor.Blank() { // fast path for a session that only reads
		return p.selected
	}
	return p.Target().Pick
}

// recalledTarget returns the target of the history entry in the prompt, so that a repeated command acts on the same
// message. An edit keeps its target in every place, so that it is refused in the wrong one.
func (p *Prompt) recalledTarget() chat.Target {
	u, _ := p.editor.ShownEntry().Tag.(Unsent)
	dropped := p.editor.Blank() || p.droppedEntry == p.editor.Replaced()
	if dropped || (!u.Target.Prefilled && u.Audience.Place != p.line.Audience.Place) {
		return chat.Target{}
	}
	return u.Target
}

// value returns the line as it stands.
func (p *Prompt) value() Unsent {
	held := p.line.Held && !p.editor.ShowsHistory()
	return Unsent{Text: p.editor.Typed(), Audience: p.line.Audience, Target: p.Target(), Held: held}
}

// IsOpen reports whether the next key continues a line.
func (p *Prompt) IsOpen() bool { return !p.editor.Blank() && !p.untouched }

// begin gives the prompt the value of a new line.
func (p *Prompt) begin(u Unsent) {
	if p.editor.ShowsHistory() { // The Down key brings back the line that the history covers.
		u.Target = withSelection(u.Target, p.line.Target)
		u.Audience.unseen |= p.line.Audience.unseen
	}
	if p.editor.Blank() {
		p.droppedEntry = p.editor.Replaced()
	}
	p.line = u
	p.untouched = false
}

// beforeKey keeps the selection with its text when the editor removes that text or brings it back.
func (p *Prompt) beforeKey(key line.Key, r rune) {
	blank := p.editor.Blank()
	switch {
	case key == line.KeyEnter:
		p.line = p.value()
	case blank && key == line.KeyUndo:
		p.resumeEdit(p.erasedFrom)
	case blank && key == line.KeyYank && r == '/':
		p.resumeEdit(p.cutFrom)
	case !blank && key == line.KeyCut:
		p.cutFrom = p.Target()
		p.erasedFrom = p.cutFrom
	case !blank && key != line.KeyText:
		p.erasedFrom = p.Target()
	}
}

// resumeEdit gives an empty prompt the selection of an erased /edit line.
func (p *Prompt) resumeEdit(erased chat.Target) {
	if erased.Prefilled {
		p.editor.SetDraft("") // The line no longer stands for a history entry.
		p.line.Target = withSelection(p.line.Target, erased)
	}
}

// put returns a line to the prompt.
func (p *Prompt) put(u Unsent) {
	p.editor.SetDraft(u.Text)
	p.line = u
	p.untouched = true
}

// open lets keys change a returned line. The selection of a reply then outlasts its text, like one made with keys.
func (p *Prompt) open() {
	p.untouched = false
	if !isMessageCommand(p.line.Text) {
		p.selected = p.Target().Pick
	}
}

// take empties the prompt, and returns its line. An untouched line leaves as it came.
func (p *Prompt) take() Unsent {
	u := p.line
	if !p.untouched {
		u = p.value()
		p.selected = id.Event{}
	}
	p.erasedFrom = u.Target
	p.editor.SetDraft("")
	p.untouched = false
	return u
}

// Rewrite changes the text of the line, and leaves its audience and target.
func (p *Prompt) Rewrite(text string) {
	p.line = p.value()
	p.editor.SetDraft(text)
}

// Select selects a message.
func (p *Prompt) Select(at id.Event) { p.selected = at }

// Deselect clears the selection. An edit moves to the history, because it would otherwise change another message.
func (p *Prompt) Deselect() {
	if p.Target().Prefilled {
		p.remember(p.take())
	}
	p.selected = id.Event{}
	p.line.Target = withSelection(p.line.Target, chat.Target{})
	p.droppedEntry = p.editor.Replaced()
}

// UseSelection hands the selection over to an entered line, if the line acts on it.
func (p *Prompt) UseSelection(l Line) {
	if l.Target.Picked() && l.Points() {
		p.selected = id.Event{}
		if !l.Plain() {
			p.remember(l.held())
		}
	}
}

// remember moves lines to the end of the history. Recalling an entry begins a new line, so only a command with a
// selected message needs its value there.
func (p *Prompt) remember(lines ...Unsent) {
	p.line.Target = p.Target() // The editor is about to forget which entry it shows.
	entries := slices.DeleteFunc(p.editor.Entries(), func(e line.Entry) bool { return slices.Contains(Texts(lines), e.Text) })
	for _, u := range lines {
		entry := line.Entry{Text: u.Text}
		if u.Target.Picked() && isMessageCommand(u.Text) {
			entry.Tag = u
		}
		entries = append(entries, entry)
	}
	p.editor.SetEntries(entries)
}

// rewriteNewestEntry replaces the history entry of the line that was just entered.
func (p *Prompt) rewriteNewestEntry(text string) {
	if entries := p.editor.Entries(); len(entries) > 0 {
		entries[len(entries)-1].Text = text
		p.editor.SetEntries(entries)
	}
}
