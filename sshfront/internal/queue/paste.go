package queue

import (
	"strings"
	"time"

	"moniker/sshfront/chat"
	"moniker/sshfront/line"
)

// pasteGuard detects lines that follow a direct message in an unbracketed paste, so that they are not posted to the
// room.
type pasteGuard struct {
	window   typeAheadWindow
	address  string // prefix of the direct message, such as "/msg bob "
	isText   bool   // the paste is known to be text rather than a list of commands
	reported bool   // the user has been notified that lines were held back
}

func (p *pasteGuard) reset() {
	p.window.close()
	*p = pasteGuard{window: p.window}
}

// DetectPaste checks each entered line for signs of an unbracketed paste. more is true if further input arrived
// together with the Enter key. afterTyped is true if the end of the line arrived in one burst after a typed
// beginning. If either is true and l is a direct message, the following lines are treated as private too.
func (q *Queue) DetectPaste(l chat.Line, more, afterTyped bool) {
	switch p := &q.paste; {
	case p.reported && p.window.isOpen(): // the same paste continues
	case !more && !afterTyped:
		p.reset()
	case l.Private():
		p.address = l.Address()
		p.isText, p.reported = afterTyped, false
		p.window.openUntilUserHasReadOutput()
	}
}

// prefixPastedDraft prepends a prefix such as "/msg bob " to the unfinished last line of a pasted direct message,
// because that line may remain as a draft.
func (q *Queue) prefixPastedDraft(draft string) {
	w := &q.paste.window
	was := w.draftStarted
	w.trackDraft(draft)
	if w.draftStarted && !was && !chat.Parse(draft).Command {
		q.screen.Editor.SetDraft(q.paste.address + draft)
	}
}

// holdBackPastedLine puts an entered line back into the prompt if the line continues a pasted direct message. It
// reports whether the line was held back. Held-back lines are joined into one direct message, so that another Enter
// cannot post them to the room. Lines are not held back as long as the paste has contained only commands.
func (q *Queue) holdBackPastedLine(l chat.Line) bool {
	p, s := &q.paste, q.screen
	text, isText := l.Typed, l.Plain() || (!l.BuiltIn() && l.NeedsPlace())
	if rest, has := strings.CutPrefix(text, p.address); has && p.window.draftStarted { // remove the prefix that prefixPastedDraft added
		text, isText = rest, true
	}
	if !p.window.finishLine() || (!isText && !p.isText) {
		return false
	}
	if isText {
		q.returnPastedTextToPrompt(text)
	} else {
		q.TryReturnToPrompt(text)
	}
	if afterPause := time.Now().After(p.window.until); afterPause || !p.reported {
		s.ShowRefusal(s.Text("The lines after your direct message were not sent, because they came with it. Enter sends them as a " +
			"direct message, Ctrl-C drops them."))
	}
	p.isText, p.reported = true, true
	p.window.openUntilUserHasReadOutput()
	return true
}

// returnPastedTextToPrompt appends a pasted line to the direct message that is being returned to the prompt, or
// starts a new such message.
func (q *Queue) returnPastedTextToPrompt(text string) {
	p, ed := &q.paste, q.screen.Editor
	last := len(q.returned) - 1
	continues := p.reported && last >= 0 && strings.HasPrefix(q.returned[last], p.address)
	if continues && len(q.returned[last])+len(text) < line.DefaultLimit {
		q.returned[last] += "\n" + text
	} else {
		q.TryReturnToPrompt(p.address + text)
	}
	if history := ed.History(); len(history) > 0 {
		history[len(history)-1] = p.address + text // The Up key must not recall the line as a message for the room.
		ed.SetHistory(history)
	}
}
