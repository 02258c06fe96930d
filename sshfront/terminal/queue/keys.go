package queue

import (
	"slices"
	"time"

	"moniker/fsm/id"
	"moniker/sshfront/chat"
	"moniker/sshfront/slash"
	"moniker/sshfront/terminal/line"
)

// beforeKey decides which line a key belongs to. The editor calls it before it applies the key.
func (q *Queue) beforeKey(key line.Key, r rune) {
	p := &q.Prompt
	switch {
	case p.editor.Blank():
		p.begin(q.newLine())
	case !p.untouched:
	case key == line.KeyHistory || p.editor.ShowsHistory():
		if key == line.KeyEnter { // The history entry replaces the returned line.
			p.begin(q.newLine())
		}
	case (key == line.KeyText || key == line.KeyYank) && !q.continuesReturnedLine(r):
		q.beginLineBelowReturnedLine(r)
	default:
		q.openReturnedLine(key)
	}
	if p.line.Target.Shown.IsZero() { // The line was begun during the login.
		p.line.Target = withSelection(q.view.Target(), p.line.Target)
	}
	if key == line.KeyEnter {
		q.sight.enteredAt = time.Now()
	}
	p.beforeKey(key, r)
}

// newLine returns the value of a line whose first key has just arrived.
func (q *Queue) newLine() Unsent {
	a := q.destination()
	a.unseen = (q.sight.unreceived() | q.sight.doubt) &^ (refilled | pasted) // Rules 3 and 4. A refill changes no audience.
	if a.behind != 0 {
		a.unseen &^= ofPlace // Rule 2: the switch decides the place.
	}
	if q.isInPaste() {
		a.unseen |= pasted // See paste.go.
	}
	return Unsent{Audience: a, Target: q.view.Target()}
}

// continuesReturnedLine reports whether a character is appended to the line that has returned to the prompt. Only a
// draft is continued, and only by a user who can know that it is there. A draft from an earlier login takes a glance,
// so that an expect script with the same key does not send it.
func (q *Queue) continuesReturnedLine(r rune) bool {
	blind := q.newLine().Audience.unseen&ofPlace != 0 || q.sight.unreceived()&refilled != 0
	hasty := q.Prompt.line.wasSaved && time.Since(q.sight.refilledAt) < q.sight.glance
	return !q.Prompt.line.Held && !blind && !hasty && !isSlash(r)
}

func isSlash(r rune) bool { return slash.StartsWithSlash([]byte(string(r))) }

// beginLineBelowReturnedLine makes the returned line wait above the prompt, and begins a line with r.
func (q *Queue) beginLineBelowReturnedLine(r rune) {
	returned, next := q.Prompt.take(), q.newLine()
	if returned.Held && !isSlash(r) && slash.Parse(returned.Text).Private() {
		next.Audience.unseen |= stayed // The user may believe that they continue the direct message.
	}
	if q.FreeSlots() < 0 {
		q.showNotSent(returned.Text)
	} else {
		q.kept = slices.Insert(q.kept, 0, returned)
	}
	q.Prompt.begin(next)
}

// openReturnedLine applies the first key to a returned line. An Enter leaves a held line untouched if it precedes the
// receipt, or if it may be an empty row of a paste or a script.
func (q *Queue) openReturnedLine(key line.Key) {
	p, unseen := &q.Prompt, q.newLine().Audience.unseen
	if p.line.Held {
		mayBeEmptyLine := p.line.Audience.Astray && time.Since(q.sight.enteredAt) < q.sight.glance
		if key == line.KeyEnter && (mayBeEmptyLine || q.sight.unreceived()&refilled != 0 || q.isInPaste()) {
			return
		}
		unseen = q.sight.unreceived()
	}
	p.line.Audience.unseen |= unseen & (ofPlace | question)
	p.open()
}

// Enter returns the value of the text that the editor has submitted. It returns false if the line stays in the prompt.
func (q *Queue) Enter(text string) (Unsent, bool) {
	u := q.Prompt.line
	u.Text = text
	q.mayRefill = true
	if q.Prompt.untouched {
		q.Prompt.put(u)
		return u, false
	}
	if u.Held && u.Audience.unseen&ofPlace == 0 && actsOnPlace(slash.Parse(text)) {
		q.sight.doubt = 0
	}
	// The rows of a pasted direct message stay together. After /quit, the session reports a held line as not sent.
	if u.Audience.unseen&pasted == 0 && !slash.Parse(text).Quits() {
		q.moveKeptToHistory(q.isAstray)
	}
	u.Audience.Astray = false
	return u, true
}

// Interrupt handles Ctrl-C, for which the editor has dropped the text.
func (q *Queue) Interrupt() {
	if q.isAstray(q.Prompt.line) {
		q.withdrawReturnedLine()
	}
	q.moveKeptToHistory(q.isAstray)
	q.Prompt.untouched = false
	q.Prompt.selected = id.Event{}
	q.mayRefill = true
	if q.screen.Kind.HasPrompt() {
		q.sight.doubt = 0
	}
}

// LeaveInPrompt puts back an entered line that cannot be queued. If more is true, the line is part of a paste, whose
// next row follows.
func (q *Queue) LeaveInPrompt(l Line, more bool) {
	if l.Moves() {
		q.RefuseSwitch()
	}
	q.Prompt.put(l.held())
	if more {
		q.Prompt.Rewrite(l.Typed + "\n")
		q.Prompt.open()
	}
}

// BeginEdit puts an /edit line for a message into the prompt. Unless replace is true, the line waits while the prompt
// or the queue is in use.
func (q *Queue) BeginEdit(text string, of id.Event, replace bool) {
	u := Unsent{Text: line.Sanitize(text), Audience: Audience{Place: q.here}}
	u.Target = withSelection(q.view.Target(), chat.Target{Pick: of, Prefilled: true})
	if replace || (q.Prompt.editor.Blank() && q.Idle()) {
		q.Prompt.selected = id.Event{}
		q.Prompt.put(u)
		q.Prompt.open()
	} else {
		q.keep(u)
	}
}

// EditNewest moves the newest unsent line into the prompt, which must be empty.
func (q *Queue) EditNewest() {
	if n := len(q.waiting); n > 0 {
		l := q.waiting[n-1]
		q.waiting = q.waiting[:n-1]
		if l.number != 0 {
			q.follow(l.number, Audience{Place: UnknownPlace})
			q.pendingSwitch = l.Audience.behind
		}
		if l.Key != "" {
			q.Prompt.Rewrite("")
			q.restore(slices.All(q.kept), func(u Unsent) bool { return u.Audience.behind == l.Audience.behind && q.isNear(u) })
			return
		}
		q.kept = append(q.kept, l.held())
	}
	if q.restore(slices.Backward(q.kept), q.isNear) {
		q.Prompt.open()
	}
}
