package queue

import (
	"strings"
	"time"

	"moniker/sshfront/chat"
	"moniker/sshfront/line"
)

// privatePaste selects the lines that follow private text in a paste without brackets.
type privatePaste struct {
	window   window
	address  string // of the private text, such as "/msg bob "
	surely   bool   // it is text, and no list of commands
	reported bool   // the user knows that lines of it have come back
}

func (p *privatePaste) end() {
	p.window.close()
	*p = privatePaste{window: p.window}
}

// FollowPaste is called for each entered line. more reports that further input came with its Enter. afterTyped reports that
// the end of the line came at once after a typed beginning. Either is a sign of a paste without brackets, whose next lines
// are private if this one is.
func (q *Queue) FollowPaste(l chat.Line, more, afterTyped bool) {
	switch p := &q.paste; {
	case p.reported && p.window.isOpen(): // the same paste continues
	case !more && !afterTyped:
		p.end()
	case l.Private():
		p.address = l.Address()
		p.surely, p.reported = afterTyped, false
		p.window.openUntilRead()
	}
}

// addressPastedDraft puts the address before the unfinished last line of a private paste, because that may wait as a draft.
func (q *Queue) addressPastedDraft(draft string) {
	w := &q.paste.window
	was := w.begun
	w.followDraft(draft)
	if w.begun && !was && !chat.Parse(draft).Command {
		q.screen.Editor.SetDraft(q.paste.address + draft)
	}
}

// returnsPasted returns an entered line if it belongs to a private paste, and reports whether it has. Text comes back as
// one private message, so that a further Enter does no harm. A paste that has only commands so far is left to run.
func (q *Queue) returnsPasted(l chat.Line) bool {
	p, s := &q.paste, q.screen
	text, isText := l.Typed, l.Plain() || (!l.BuiltIn() && l.NeedsPlace())
	if rest, has := strings.CutPrefix(text, p.address); has && p.window.begun { // see addressPastedDraft
		text, isText = rest, true
	}
	if !p.window.takeLine() || (!isText && !p.surely) {
		return false
	}
	if isText {
		q.returnPastedText(text)
	} else {
		q.ReturnOrRefuse(text)
	}
	if afterPause := time.Now().After(p.window.until); afterPause || !p.reported {
		s.Refuse(s.Text("The lines after your private message were not sent, because they came with it. Enter sends them in private, Ctrl-C drops them."))
	}
	p.surely, p.reported = true, true
	p.window.openUntilRead()
	return true
}

// returnPastedText adds a line to the private message that comes back, or begins such a message.
func (q *Queue) returnPastedText(text string) {
	p, ed := &q.paste, q.screen.Editor
	last := len(q.returned) - 1
	continues := p.reported && last >= 0 && strings.HasPrefix(q.returned[last], p.address)
	if continues && len(q.returned[last])+len(text) < line.DefaultLimit {
		q.returned[last] += "\n" + text
	} else {
		q.ReturnOrRefuse(p.address + text)
	}
	if history := ed.History(); len(history) > 0 {
		history[len(history)-1] = p.address + text // Up must not bring it back as text for the room
		ed.SetHistory(history)
	}
}
