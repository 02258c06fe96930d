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

	until time.Time // lines that are begun before this time are in doubt
	begun bool      // the draft is in doubt
	next  bool      // the next line is in doubt, however late it is begun

	surely   bool // the address was typed by hand, so the paste is no list of commands
	reported bool // the user knows that lines of the paste have come back

	receipt
}

// receipt is the client's confirmation that it has got the prompt. It is zero while none is awaited.
type receipt struct {
	lagsFrom time.Time // lines from this time on are in doubt until it comes
	asked    bool      // the client has been asked for it
	ofNotice bool      // it is for the notice that a line has come back, and not for a new place
}

// noticeableLag is the delay from which a user types on without seeing what their last key has done.
const noticeableLag = 100 * time.Millisecond

// covers reports whether a line that is begun at a time is in doubt.
func (a *ahead) covers(now time.Time) bool {
	return now.Before(a.until) || (!a.lagsFrom.IsZero() && !now.Before(a.lagsFrom))
}

// AwaitReceipt keeps new lines in doubt while a slow connection has not delivered the prompt.
func (q *Queue) AwaitReceipt() {
	q.ahead.why = cmp.Or(q.ahead.why, moved)
	q.ahead.receipt = receipt{lagsFrom: time.Now().Add(noticeableLag)}
}

// replaceAhead sets which new lines are in doubt. Lines that wait for a receipt keep waiting.
func (q *Queue) replaceAhead(a ahead) {
	if slices.ContainsFunc(q.waiting, q.WaitsForReceipt) {
		a.receipt = q.ahead.receipt
	}
	q.ahead = a
}

// WaitsForReceipt reports whether a line must wait until it is known how soon the client has got the prompt.
func (q *Queue) WaitsForReceipt(l chat.Line) bool {
	return !q.ahead.lagsFrom.IsZero() && changesPlace(l) && !l.Moves()
}

// TakeReceipt returns a function to call when the client has received all that is shown, once after each AwaitReceipt.
// Otherwise it returns nil. The function takes the title of the user's place.
func (q *Queue) TakeReceipt() func(title string) {
	a, from := &q.ahead, q.ahead.lagsFrom
	if from.IsZero() || a.asked {
		return nil
	}
	a.asked = true
	return func(title string) {
		if !a.lagsFrom.Equal(from) {
			return
		}
		ofNotice := a.ofNotice
		a.receipt = receipt{}
		if !time.Now().After(from) {
			return
		}
		if !ofNotice { // the user needs a moment to notice a late change of place
			a.until = time.Now().Add(q.glance)
		}
		draft := q.screen.Editor.Typed()
		a.begun = a.begun || (draft != "" && draft != q.restored.text)
		q.returnWaitingUnseen(title)
	}
}

// Stayed records that the user has tried to go to another place, and may not see at once that they have not.
func (q *Queue) Stayed() {
	q.ahead = ahead{why: stayed, until: time.Now().Add(q.glance), begun: q.screen.Editor.Typed() != ""}
	q.AwaitReceipt()
}

// Surprised records that the user has been moved without a key of theirs, and may not see that at once.
func (q *Queue) Surprised() {
	q.ahead.why, q.ahead.reported = moved, false
	q.ahead.until = time.Now().Add(q.glance)
	q.AwaitReceipt()
}

// FollowPaste is called for each entered line. more reports that further input came with its Enter. afterTyped reports that
// the end of the line came at once after a typed beginning. Either is a sign of a paste without brackets, whose next lines
// are private if this one is.
func (q *Queue) FollowPaste(l chat.Line, more, afterTyped bool) {
	switch inPaste := more || afterTyped; {
	case q.ahead.reported && q.ahead.covers(time.Now()): // the same paste continues
	case inPaste && l.Private():
		q.replaceAhead(ahead{why: pasted, address: l.Address(), surely: afterTyped, until: time.Now().Add(q.glance)})
	case !inPaste && q.ahead.why == pasted:
		q.replaceAhead(ahead{})
	}
}

// changesPlace reports whether a line writes or changes something in the place where it is run.
func changesPlace(l chat.Line) bool { return l.NeedsPlace() && !l.Reads() }

// HoldsBack returns an entered line to its writer if its place is in doubt, and reports whether it has. title is the
// user's place. Lines after another attempt to go somewhere depend on that attempt.
func (q *Queue) HoldsBack(l chat.Line, title string) bool {
	a := &q.ahead
	begun := a.begun
	inDoubt := begun || a.next || a.covers(time.Now())
	a.begun, a.next = false, false
	switch {
	case inDoubt && a.why == pasted && q.returnsPasted(l, begun):
		return true
	case l.Moves():
		q.replaceAhead(ahead{})
	case inDoubt && a.why != pasted && changesPlace(l):
		q.explain(a.why, title)
		q.Return(l.Typed)
		return true
	}
	return false
}

// followDraft records whether the draft is in doubt. The unfinished last line of a private paste gets its address at once,
// because it may wait as a draft.
func (q *Queue) followDraft() {
	a, ed := &q.ahead, q.screen.Editor
	was, draft := a.begun, ed.Typed()
	a.begun = (was || a.covers(time.Now())) && draft != ""
	if a.why == pasted && a.begun && !was && !chat.Parse(draft).Command {
		ed.SetDraft(a.address + draft)
	}
}

// explain says why a line has come back. Further lines for the place come back until the user can have read that.
func (q *Queue) explain(why doubt, title string) {
	q.ahead.until = time.Now().Add(q.glance)
	if q.ahead.lagsFrom.IsZero() {
		q.AwaitReceipt()
		q.ahead.ofNotice = true
	}
	s := q.screen
	if why == stayed {
		s.Refuse(s.Text("Not sent, because you are still in %s. Enter sends it here, Ctrl-C drops it.", title))
	} else {
		s.Refuse(s.Text("Not sent, because you typed it before you saw that you are in %s. Enter sends it here, Ctrl-C drops it.", title))
	}
}

// returnsPasted returns a line that follows private text in a paste, and reports whether it has. Text comes back as one
// private message, so that a further Enter does no harm. A paste that has only commands so far is left to run. addressed
// reports that followDraft may have put the address before the line.
func (q *Queue) returnsPasted(l chat.Line, addressed bool) bool {
	a, s := &q.ahead, q.screen
	text, isText := l.Typed, l.Plain() || (!l.BuiltIn() && l.NeedsPlace())
	if rest, has := strings.CutPrefix(text, a.address); has && addressed {
		text, isText = rest, true
	}
	switch last := len(q.returned) - 1; {
	case !isText && !a.surely && !a.reported:
		return false
	case isText && a.reported && last >= 0 && strings.HasPrefix(q.returned[last], a.address) && len(q.returned[last])+len(text) < line.DefaultLimit:
		q.returned[last] += "\n" + text
	case q.Full():
		s.Refuse(s.Text("Not sent: %s", text))
	case isText:
		q.Return(a.address + text)
	default:
		q.Return(text)
	}
	if history := s.Editor.History(); isText && len(history) > 0 {
		history[len(history)-1] = a.address + text // Up must not bring it back as text for the room
		s.Editor.SetHistory(history)
	}
	a.until = time.Now().Add(q.glance)
	if !a.reported {
		a.reported = true
		s.Refuse(s.Text("The lines after your private message were not sent, because they came with it. Enter sends them in private, Ctrl-C drops them."))
	}
	return true
}

// ReturnUnseen follows a move to a place that the user could not foresee. It takes back the lines for the place that were
// begun before, up to the next move. It reports whether there is such a move.
func (q *Queue) ReturnUnseen(title string) (movesOn bool) {
	movesOn = q.returnWaitingUnseen(title)
	if !movesOn {
		q.ahead.why = cmp.Or(q.ahead.why, moved)
		q.ahead.begun = q.screen.Editor.Typed() != ""
	}
	return movesOn
}

func (q *Queue) returnWaitingUnseen(title string) (movesOn bool) {
	all, before := q.waiting, len(q.returned)
	n := slices.IndexFunc(all, func(l chat.Line) bool { return l.Moves() && !l.Parts() })
	if n < 0 {
		n = len(all)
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
	if !soon && !a.begun && !a.next && a.lagsFrom.IsZero() {
		return resume.Ahead{}
	}
	return resume.Ahead{
		Why: byte(a.why), Address: a.address, Soon: soon, Begun: a.begun, Next: a.next,
		Surely: a.surely || a.reported, Unconfirmed: !a.lagsFrom.IsZero(),
	}
}

// SetAhead continues from the state of another node.
func (q *Queue) SetAhead(was resume.Ahead) {
	q.ahead = ahead{why: doubt(was.Why), address: safe.Line(was.Address), begun: was.Begun, next: was.Next, surely: was.Surely}
	if was.Unconfirmed {
		q.ahead.lagsFrom = time.Now()
	}
	if was.Soon {
		q.ahead.until = time.Now().Add(q.glance)
	}
}
