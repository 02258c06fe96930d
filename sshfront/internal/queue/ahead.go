package queue

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"moniker/sshfront/chat"
	"moniker/sshfront/line"
	"moniker/sshfront/resume"
	"moniker/sshfront/safe"
)

// doubt is why a line may not be meant for the place in the prompt.
type doubt byte

// The doubts. moniker chat carries these numbers to its next node.
const (
	stayed doubt = iota + 1 // the user has tried to go elsewhere, and is still here
	moved                   // the user could not foresee that they come here
	pasted                  // the line follows private text in a paste without brackets
)

// ahead selects the lines that are in doubt, because their writer has not seen the prompt yet.
type ahead struct {
	why     doubt
	address string // of the private text, such as "/msg bob "

	until    time.Time // lines that are begun before this time are in doubt
	lagsFrom time.Time // so are those from this time on, until the client has received the prompt; may be zero
	asked    bool      // the client, whether it has
	begun    bool      // so is the draft
	next     bool      // so is the next line, however late it is begun
	reported bool      // the user knows that lines of the paste have come back
}

// noticeableLag is the delay from which a user types on without seeing what their last key has done.
const noticeableLag = 100 * time.Millisecond

// covers reports whether a line that is begun at a time is in doubt.
func (a *ahead) covers(now time.Time) bool {
	return now.Before(a.until) || (!a.lagsFrom.IsZero() && now.After(a.lagsFrom))
}

// AwaitReceipt keeps new lines in doubt while a slow connection has not delivered the prompt.
func (q *Queue) AwaitReceipt() {
	q.ahead.why = cmp.Or(q.ahead.why, moved)
	q.ahead.lagsFrom = time.Now().Add(noticeableLag)
	q.ahead.asked = false
}

// TakeReceipt returns a function to call when the client has received all that is shown, once after each AwaitReceipt.
// Otherwise it returns nil.
func (q *Queue) TakeReceipt() func() {
	a, from := &q.ahead, q.ahead.lagsFrom
	if from.IsZero() || a.asked {
		return nil
	}
	a.asked = true
	return func() {
		if !a.lagsFrom.Equal(from) {
			return
		}
		a.lagsFrom = time.Time{}
		if time.Now().After(from) { // the user needs a moment to notice a late change
			a.until = time.Now().Add(q.glance)
		}
	}
}

// Stayed records that the user has tried to go to another place, and may not see at once that they have not.
func (q *Queue) Stayed() {
	q.ahead = ahead{why: stayed, until: time.Now().Add(q.glance), begun: q.screen.Editor.Typed() != ""}
	q.AwaitReceipt()
}

// Surprised records that the user has been moved without a key of theirs, and may not see that at once.
func (q *Queue) Surprised() {
	q.ahead.why = moved
	q.ahead.until = time.Now().Add(q.glance)
	q.AwaitReceipt()
}

// FollowPaste is called for each entered line. inPaste reports that it has come in a paste without
// brackets, which may continue. After private text, the next lines of the paste are private, too.
func (q *Queue) FollowPaste(l chat.Line, inPaste bool) {
	switch {
	case inPaste && l.Private():
		q.ahead = ahead{why: pasted, address: l.Address(), until: time.Now().Add(q.glance)}
	case !inPaste && q.ahead.why == pasted && !q.ahead.reported:
		q.ahead = ahead{}
	}
}

// changesPlace reports whether a line writes or changes something in the place where it is run.
func changesPlace(l chat.Line) bool { return l.NeedsPlace() && !l.Reads() }

// HoldsBack returns an entered line to its writer if its place is in doubt, and reports whether it has. title is the
// user's place. Lines after another attempt to go somewhere depend on that attempt.
func (q *Queue) HoldsBack(l chat.Line, title string) bool {
	a := &q.ahead
	inDoubt := a.begun || a.next || a.covers(time.Now())
	a.begun, a.next = false, false
	switch {
	case l.Moves():
		*a = ahead{}
		return false
	case !inDoubt || !changesPlace(l):
		return false
	case a.why == pasted && l.Points() && !l.Plain(): // /edit and the like check their target themselves
		return false
	case a.why == pasted:
		q.returnPasted(l.Typed)
	default:
		q.explain(a.why, title)
		q.Return(l.Typed)
	}
	return true
}

func (q *Queue) explain(why doubt, title string) {
	s := q.screen
	if why == stayed {
		s.Refuse(s.Text("Not sent, because you are still in %s. Enter sends it here, Ctrl-C drops it.", title))
	} else {
		s.Refuse(s.Text("Not sent, because you typed it before you saw that you are in %s. Enter sends it here, Ctrl-C drops it.", title))
	}
}

// returnPasted returns the lines of a paste as one private message, so that a further Enter in the paste does no harm.
func (q *Queue) returnPasted(text string) {
	a, s := &q.ahead, q.screen
	a.until = time.Now().Add(q.glance)
	switch last := len(q.returned) - 1; {
	case a.reported && last >= 0 && strings.HasPrefix(q.returned[last], a.address) && len(q.returned[last])+len(text) < line.DefaultLimit:
		q.returned[last] += "\n" + text
	case q.Full():
		s.Refuse(s.Text("Not sent: %s", text))
	default:
		q.Return(a.address + text)
	}
	if !a.reported {
		a.reported = true
		s.Refuse(s.Text("The lines after your private message were not sent, because they came with it. Enter sends them in private, Ctrl-C drops them."))
	}
}

// ReturnUnseen follows a move to a place that the user could not foresee. It takes back the lines for the place that were
// begun before, up to the next move. It reports whether there is such a move.
func (q *Queue) ReturnUnseen(title string) (movesOn bool) {
	all, before := q.waiting, len(q.returned)
	n := slices.IndexFunc(all, func(l chat.Line) bool { return l.Moves() && !l.Parts() })
	if n < 0 {
		n = len(all)
		q.ahead.why = cmp.Or(q.ahead.why, moved)
		q.ahead.begun = q.screen.Editor.Typed() != ""
	}
	var harmless []chat.Line
	q.waiting = nil
	for _, l := range all[:n] {
		if changesPlace(l) {
			q.Push(l)
		} else {
			harmless = append(harmless, l)
		}
	}
	q.ReturnWaiting()
	q.waiting = append(harmless, all[n:]...)
	if len(q.returned) > before {
		q.explain(moved, title)
	}
	return n < len(all)
}

// Ahead returns the lines in doubt, for the state of moniker chat.
func (q *Queue) Ahead() resume.Ahead {
	a := q.ahead
	soon := a.covers(time.Now())
	if !soon && !a.begun && !a.next {
		return resume.Ahead{}
	}
	return resume.Ahead{Why: byte(a.why), Address: a.address, Soon: soon, Begun: a.begun, Next: a.next}
}

// SetAhead continues from the state of another node.
func (q *Queue) SetAhead(was resume.Ahead) {
	q.ahead = ahead{why: doubt(was.Why), address: safe.Line(was.Address), begun: was.Begun, next: was.Next}
	if was.Soon {
		q.ahead.until = time.Now().Add(q.glance)
	}
}
