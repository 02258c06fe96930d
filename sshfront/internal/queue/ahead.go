package queue

import (
	"slices"
	"time"

	"moniker/sshfront/chat"
	"moniker/sshfront/resume"
	"moniker/sshfront/safe"
)

// HoldsBack returns an entered line to its writer if it may not be meant for the place in the prompt, and reports
// whether it has. title is that place. A command to go elsewhere names the place of the lines after it.
func (q *Queue) HoldsBack(l chat.Line, title string) bool {
	inDoubt, beforeNews := q.doubt.takeLine(), q.news.takeLine()
	switch {
	case q.returnsPasted(l), beforeNews && q.returnsReply(l):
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

func (q *Queue) windows() []*window { return []*window{&q.doubt.window, &q.paste.window, &q.news} }

// AskForReceipts requests the receipts that are needed. whenReceived must call its argument once the client has
// received all that is shown.
func (q *Queue) AskForReceipts(whenReceived func(func())) {
	var asking []*window
	for _, w := range q.windows() {
		if w.beginAsking() {
			asking = append(asking, w)
		}
	}
	if len(asking) == 0 {
		return
	}
	whenReceived(func() { // one request for all, because a connection has only one in flight
		for _, w := range asking {
			w.received()
		}
	})
}

// PausesInput reports whether input must wait for a receipt. The pause ends at Due at the latest.
func (q *Queue) PausesInput() bool {
	return slices.ContainsFunc(q.windows(), (*window).pausesInput)
}

// Ahead returns which lines are held back, for the state of moniker chat.
func (q *Queue) Ahead() resume.Ahead {
	d, p := &q.doubt, &q.paste
	unseen := d.window.state()
	unseen.Open = unseen.Open || q.unaware.lasts(time.Now())
	return resume.Ahead{
		Doubt: unseen, Why: byte(d.why), Next: d.next,
		Paste: p.window.state(), Address: p.address, Surely: p.surely,
		News: q.news.state(), Reply: q.blindReply,
	}
}

// SetAhead continues from the state of another node.
func (q *Queue) SetAhead(was resume.Ahead) {
	d, p := &q.doubt, &q.paste
	d.window.restore(was.Doubt)
	d.why, d.next = reason(was.Why), was.Next
	p.window.restore(was.Paste)
	p.address, p.surely = safe.Line(was.Address), was.Surely
	q.news.restore(was.News)
	q.blindReply = was.Reply
}
