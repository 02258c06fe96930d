package queue

import (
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
	begun    bool      // so is the draft
	next     bool      // so is the next line, however late it is begun
	reported bool      // the user knows that lines of the paste have come back
}

// Stayed records that the user has tried to go to another place, and may not see at once that they have not.
func (q *Queue) Stayed() {
	q.ahead = ahead{why: stayed, until: time.Now().Add(q.glance), begun: q.screen.Editor.Typed() != ""}
}

// Surprised records that the user has been moved without a key of theirs, and may not see that at once.
func (q *Queue) Surprised() {
	q.ahead.why = moved
	q.ahead.until = time.Now().Add(q.glance)
}

// DraftIsUnseen records that the text in the prompt was begun before the user could see their place.
func (q *Queue) DraftIsUnseen() {
	if q.screen.Editor.Typed() != "" && q.ahead.why != pasted {
		q.ahead.why = moved
		q.ahead.begun = true
	}
}

// PastedBehind records that an entered line has come in a paste without brackets. If the line has private text, the next
// lines of the paste belong to it.
func (q *Queue) PastedBehind(l chat.Line) {
	if l.Private() {
		q.ahead = ahead{why: pasted, address: l.Address(), until: time.Now().Add(q.glance)}
	}
}

// changesPlace reports whether a line writes or changes something in the place where it is run.
func changesPlace(l chat.Line) bool { return l.NeedsPlace() && !l.Reads() }

// HoldsBack returns an entered line to its writer if its place is in doubt, and reports whether it has. title is the
// user's place. Lines after another attempt to go somewhere depend on that attempt.
func (q *Queue) HoldsBack(l chat.Line, title string) bool {
	a := &q.ahead
	inDoubt := a.begun || a.next || time.Now().Before(a.until)
	a.begun, a.next = false, false
	switch {
	case l.Moves():
		*a = ahead{}
		return false
	case !inDoubt || !changesPlace(l):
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
// begun before, up to the next move.
func (q *Queue) ReturnUnseen(title string) {
	all, before := q.waiting, len(q.returned)
	n := slices.IndexFunc(all, func(l chat.Line) bool { return l.Moves() && !l.Parts() })
	if n < 0 {
		n = len(all)
		q.DraftIsUnseen()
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
}

// Ahead returns the lines in doubt, for the state of moniker chat.
func (q *Queue) Ahead() resume.Ahead {
	a := q.ahead
	soon := time.Now().Before(a.until)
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
