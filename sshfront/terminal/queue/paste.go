package queue

import (
	"strings"
	"time"

	"moniker/sshfront/slash"
	"moniker/sshfront/terminal/line"
)

// pasteGap is the pause that ends an unbracketed paste.
const pasteGap = 500 * time.Millisecond

// pasteGuard detects lines that follow a direct message in an unbracketed paste, so that they are not posted to the
// room. The first line is sent, and the remaining text returns to the prompt as one direct message.
//
// Input counts as a paste if it arrives together, with no pause of pasteGap. Typing on a stalled connection can
// therefore look like a paste.
type pasteGuard struct {
	address  string    // prefix of the direct message, such as "/msg bob "; empty outside a paste
	until    time.Time // the paste ends then, or with the receipt if that comes later
	isText   bool      // the paste is known to be text rather than a list of commands
	prefixed bool      // the line in the prompt has been given the prefix
	reported bool      // the user has been notified that lines were held
}

func (q *Queue) isInPaste() bool {
	return q.paste.address != "" && (q.sight.unreceived()&pasted != 0 || time.Now().Before(q.paste.until))
}

func (q *Queue) extendPaste() {
	q.paste.until = time.Now().Add(pasteGap)
	q.record(pasted)
}

// DetectPaste checks each entered line for signs of an unbracketed paste. more is true if further input arrived
// together with the Enter key. afterTyped is true if the end of the line arrived in one burst after a typed
// beginning. If either is true and l is a direct message, the following lines are treated as private too.
func (q *Queue) DetectPaste(l slash.Line, more, afterTyped bool) {
	switch {
	case q.paste.reported && q.isInPaste(): // the same paste continues
	case !more && !afterTyped:
		q.paste = pasteGuard{}
	case l.Private():
		q.paste = pasteGuard{address: l.Address(), isText: afterTyped}
		q.extendPaste()
	}
}

// PrefixPastedDraft prepends a prefix such as "/msg bob " to the unfinished last line of a pasted direct message,
// because that line may remain as a draft.
func (q *Queue) PrefixPastedDraft() {
	p := &q.Prompt
	if !p.IsOpen() || p.line.Audience.unseen&pasted == 0 {
		q.paste.prefixed = false
	} else if draft := p.editor.Typed(); !q.paste.prefixed && !slash.Parse(draft).Command {
		p.Rewrite(q.paste.address + draft)
		q.paste.prefixed = true
	}
}

// holdPastedLine holds an entered line that continues a pasted direct message, and reports whether it did so. The
// rows of the paste are joined into one direct message, so that another Enter cannot post them to the room. Lines are
// not held as long as the paste has contained only commands.
func (q *Queue) holdPastedLine(l Line) bool {
	p, s := &q.paste, q.screen
	if l.Audience.unseen&pasted == 0 || p.address == "" {
		return false
	}
	l.Audience.unseen &^= pasted
	isText := l.Plain() || (!l.BuiltIn() && l.NeedsPlace())
	if rest, has := strings.CutPrefix(l.Typed, p.address); has && p.prefixed {
		l.Typed, isText = rest, true
	}
	p.prefixed = false
	switch {
	case isText:
		q.holdPastedText(l)
	case p.isText:
		q.HoldIfRoom(l)
	default:
		return false
	}
	if afterPause := time.Now().After(p.until); afterPause || !p.reported {
		s.ShowUnsent(s.Text("The lines after your direct message were not sent, because they came with it. Enter sends them as a " +
			"direct message, Ctrl-C drops them."))
	}
	p.isText, p.reported = true, true
	q.extendPaste()
	return true
}

// holdPastedText appends a pasted row to the direct message that is held, or holds a new one.
func (q *Queue) holdPastedText(l Line) {
	p, row := &q.paste, l.Typed
	l.Typed = p.address + row
	q.Prompt.rewriteNewestEntry(l.Typed) // The Up key must not recall the row as a message for the room.
	lines := q.takeKept(q.isNear)
	q.kept = append(q.kept, lines...)
	if len(lines) > 0 && p.reported {
		last := &q.kept[len(q.kept)-1]
		if strings.HasPrefix(last.Text, p.address) && len(last.Text)+len(row) < line.DefaultLimit {
			last.Text += "\n" + row
			return
		}
	}
	q.HoldIfRoom(l)
}
