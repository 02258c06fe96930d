package queue

import (
	"bytes"
	"slices"
	"time"
)

// pasteBegins is what a terminal sends before pasted text.
const pasteBegins = "\x1b[200~"

// restored is a line that is back in the prompt, and when it was put there, if no key did it.
type restored struct {
	text string
	at   time.Time
}

// Returned returns the lines that wait for their author's decision. The caller does not change them.
func (q *Queue) Returned() []string { return q.returned }

// Return gives lines back to their author.
func (q *Queue) Return(lines ...string) { q.returned = append(q.returned, lines...) }

// ReturnOrRefuse gives a line back that has just been entered, and reports whether it has. It leaves room for
// one more line, so that the user can still enter a command. A line that does not fit is printed instead.
func (q *Queue) ReturnOrRefuse(text string) bool {
	if q.Room() <= 1 {
		q.screen.Refuse(q.screen.Text("Not sent: %s", text))
		return false
	}
	q.Return(text)
	return true
}

// ReturnWaiting takes all lines that wait out of the queue. Messages are returned, and commands are
// refused.
func (q *Queue) ReturnWaiting() {
	for _, l := range q.waiting {
		q.returnDraft(l)
		if l.Says() {
			q.Return(l.Typed)
		} else {
			q.screen.Refuse(q.screen.Text("Not done: %s", l.Typed))
			q.notDone(l)
		}
	}
	q.waiting = nil
}

// ReturnAfterOutage is ReturnWaiting for lines that have waited while a node was cut off. It says
// so. Commands are refused, because they were typed for another moment. What was typed after a key that goes to
// another place is shelved under the title elsewhere, so that it does not look like a line for this one.
func (q *Queue) ReturnAfterOutage(node, elsewhere string) {
	var later []string
	moved := false
	for _, l := range q.waiting {
		if moved && l.Says() {
			later = append(later, l.Typed)
			continue
		}
		if moved && l.Draft != "" {
			later, l.Draft = append(later, l.Draft), ""
		}
		moved = moved || l.Key != ""
		q.returnDraft(l)
		switch {
		case !l.Says() || q.screen.Plain():
			q.screen.Refuse(q.screen.Text("Not sent: %s", l.Typed))
			q.wrongPlace = q.wrongPlace || (q.screen.Plain() && l.Moves())
			q.notDone(l)
			continue
		case len(q.returned) > 0:
		case q.screen.Editor.Typed() == "":
			q.screen.Answer(q.screen.Text("Not sent while %s was cut off. Enter sends it, Ctrl-C drops it.", node))
		default: // it waits above the draft
			q.screen.Answer(q.screen.Text("Not sent while %s was cut off. It comes next in the prompt.", node))
		}
		q.Return(l.Typed)
	}
	q.waiting = nil
	q.Shelve(elsewhere, later...)
}

// Restore puts a line into the prompt that was typed and not sent.
func (q *Queue) Restore(text string) {
	q.screen.Editor.SetDraft(text)
	q.restored.text = q.screen.Editor.Draft()
}

// Offer puts the oldest returned line into the prompt, if that is empty, and the user does not
// still type for a place that they have lost.
func (q *Queue) Offer() {
	if len(q.returned) > 0 && q.unaware.title == "" && q.interrupted.title == "" && q.screen.Editor.Typed() == "" {
		q.Restore(q.returned[0])
		q.restored.at = time.Now()
		q.returned = q.returned[1:]
	}
}

// mayBeUnseen reports whether the user may not know yet that a line is back in the prompt.
func (q *Queue) mayBeUnseen(r restored, now time.Time) bool {
	return !r.at.IsZero() && (now.Sub(r.at) < q.glance || slices.ContainsFunc(q.windows(), (*window).isOpen))
}

// keepSeenLine is called before others cause a window to open, which must not withdraw a line that the user has seen.
func (q *Queue) keepSeenLine() {
	if !q.mayBeUnseen(q.restored, time.Now()) {
		q.restored.at = time.Time{}
	}
}

// withdraw takes the restored line out of the prompt if p would be typed after it by mistake:
// because it is text that was typed before the user can have seen the line, or because it begins a
// command. The line waits until the prompt is empty.
func (q *Queue) withdraw(p []byte, now time.Time) {
	r, ed := q.restored, q.screen.Editor
	q.restored = restored{}
	typed, pasted := bytes.CutPrefix(p, []byte(pasteBegins))
	text := pasted || (len(p) > 0 && p[0] >= ' ' && p[0] != 0x7f)
	unseen := text && q.mayBeUnseen(r, now)
	if r.text != "" && r.text == ed.Draft() && (unseen || bytes.HasPrefix(typed, []byte("/"))) {
		ed.SetDraft("")
		q.returned = slices.Insert(q.returned, 0, r.text)
	}
}

// Recall puts the newest line that is not sent into the prompt, which is empty.
func (q *Queue) Recall() {
	if n := len(q.waiting); n > 0 {
		l := q.waiting[n-1]
		if l.Key != "" {
			l.Typed = l.Draft
		}
		q.screen.Editor.SetDraft(l.Typed)
		q.waiting = q.waiting[:n-1]
	} else if n := len(q.returned); n > 0 {
		q.screen.Editor.SetDraft(q.returned[n-1])
		q.returned = q.returned[:n-1]
	}
}
