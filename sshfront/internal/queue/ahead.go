package queue

import (
	"time"

	"moniker/sshfront/chat"
	"moniker/sshfront/resume"
	"moniker/sshfront/safe"
)

// HoldsBack returns an entered line to its writer if it may not be meant for the place in the prompt, and reports
// whether it has. title is that place. A command to go elsewhere names the place of the lines after it.
func (q *Queue) HoldsBack(l chat.Line, title string) bool {
	inDoubt := q.doubt.takeLine()
	switch {
	case q.returnsPasted(l):
		return true
	case q.doubt.endsWith(l):
		q.goesElsewhere()
	case inDoubt && actsOnPlace(l):
		if q.ReturnOrRefuse(l.Typed) {
			q.explainDoubt(title)
		}
		q.doubt.window.openUntilRead()
		return true
	}
	return false
}

// goesElsewhere records that the next lines are for a place that the user has asked for.
func (q *Queue) goesElsewhere() {
	q.doubt.end()
	q.paste.end()
}

// AskForReceipts requests the receipts that are needed. whenReceived must call its argument once the client has
// received all that is shown.
func (q *Queue) AskForReceipts(whenReceived func(func())) {
	q.doubt.window.askForReceipt(whenReceived)
	q.paste.window.askForReceipt(whenReceived)
}

// PausesInput reports whether input must wait for a receipt. The pause ends at Due at the latest.
func (q *Queue) PausesInput() bool {
	return q.doubt.window.pausesInput() || q.paste.window.pausesInput()
}

// Ahead returns which lines are held back, for the state of moniker chat.
func (q *Queue) Ahead() resume.Ahead {
	d, p := &q.doubt, &q.paste
	unseen := d.window.state()
	unseen.Open = unseen.Open || q.unaware.lasts(time.Now())
	return resume.Ahead{
		Doubt: unseen, Stayed: d.stayed, Next: d.next,
		Paste: p.window.state(), Address: p.address, Surely: p.surely,
	}
}

// SetAhead continues from the state of another node.
func (q *Queue) SetAhead(was resume.Ahead) {
	d, p := &q.doubt, &q.paste
	d.window.restore(was.Doubt)
	d.stayed, d.next = was.Stayed, was.Next
	p.window.restore(was.Paste)
	p.address, p.surely = safe.Line(was.Address), was.Surely
}
