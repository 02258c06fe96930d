package queue

import (
	"slices"

	"moniker/sshfront/chat"
)

// reason says why a line is in doubt. The values are stored in resume.Ahead, so they must not change.
type reason byte

const (
	moved   reason = iota // the user could not foresee that they come here
	stayed                // the user has tried to go elsewhere, and is still here
	parting               // the same after /part, which they may repeat to confirm it
	opened                // the room is no longer private
)

// doubt selects the lines whose writer may not have seen which place they are in.
type doubt struct {
	window window
	why    reason
	next   bool // the next line is in doubt, however late it is begun
}

func (d *doubt) end() {
	d.window.close()
	d.why, d.next = moved, false
}

// takeLine reports whether the line that has just been entered is in doubt.
func (d *doubt) takeLine() bool {
	inDoubt := d.window.takeLine() || d.next
	d.next = false
	return inDoubt
}

// endsWith reports whether a line decides the place of the lines after it. Where /part leads depends on the place in doubt.
func (d *doubt) endsWith(l chat.Line) bool {
	if l.Parts() {
		return d.why == parting
	}
	return l.Moves()
}

// actsOnPlace reports whether a line writes or changes something in the place where it is run.
func actsOnPlace(l chat.Line) bool { return l.NeedsPlace() && !l.Reads() }

// Stayed records that the user has tried to go to another place, and may not see at once that they have not.
func (q *Queue) Stayed() {
	q.doubt.why = stayed
	q.doubt.window.openUntilRead()
	q.doubt.window.followDraft(q.screen.Editor.Typed())
}

// Surprised records that the user is in a place that they do not expect, and may not see that at once.
func (q *Queue) Surprised() {
	q.doubt.why = moved
	q.doubt.window.openUntilRead()
}

// Opened records that the user's room has been opened to everybody, which a slow connection shows late.
func (q *Queue) Opened() {
	if q.screen.Plain() {
		return
	}
	if !q.doubt.window.hasLine() {
		q.doubt.why = opened
	}
	q.keepSeenLine()
	q.AwaitReceipt()
}

// AwaitReceipt keeps new lines in doubt while a slow connection has not delivered the prompt.
func (q *Queue) AwaitReceipt() { q.doubt.window.openUntilReceived() }

// ReturnUnseen follows a move to a place that the user could not foresee. It takes back the lines for the place that were
// begun before, up to the next move. It reports whether there is such a move.
func (q *Queue) ReturnUnseen(title string) (movesOn bool) {
	q.doubt.why = moved
	all, before := q.waiting, len(q.returned)
	n := slices.IndexFunc(all, q.doubt.endsWith)
	if n < 0 {
		n = len(all)
	}
	var harmless []chat.Line
	q.waiting = nil
	for _, l := range all[:n] {
		if actsOnPlace(l) {
			q.Push(l)
		} else {
			harmless = append(harmless, l)
		}
	}
	q.ReturnWaiting()
	q.doubt.why = moved // also if a /part was among them
	q.waiting = append(harmless, all[n:]...)
	if len(q.returned) > before {
		q.explainDoubt(title)
	}
	if n < len(all) {
		q.doubt.end()
		return true
	}
	if len(harmless) < n {
		q.Surprised()
	}
	q.doubt.window.begun = q.screen.Editor.Typed() != ""
	return false
}

// explainDoubt says why a line has come back.
func (q *Queue) explainDoubt(title string) {
	s := q.screen
	switch q.doubt.why {
	case opened:
		s.Refuse(s.Text("Not sent, because %s was opened to everybody while you typed.", title))
	case stayed, parting:
		s.Refuse(s.Text("Not sent, because you are still in %s. Enter sends it here, Ctrl-C drops it.", title))
	default:
		s.Refuse(s.Text("Not sent, because you typed it before you saw that you are in %s. Enter sends it here, Ctrl-C drops it.", title))
	}
}
