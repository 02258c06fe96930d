package queue

import (
	"time"

	"moniker/sshfront/chat"
)

// newsLag is how late a receipt for news may be. A user does not react to news any sooner.
const newsLag = 250 * time.Millisecond

// ShowedNews records output that changes what a command means: a question, or a private message from another user than
// the last one.
func (q *Queue) ShowedNews() {
	if q.screen.Plain() {
		return
	}
	if !q.BeforeNews() {
		q.blindReply = false
	}
	q.keepSeenLine()
	q.news.openUntilReceived()
}

// BeforeNews reports whether the present line was typed before the client had the last news.
func (q *Queue) BeforeNews() bool { return q.news.hasLine() }

// AddressedReply records that /reply has become an address such as "/msg bob ".
func (q *Queue) AddressedReply() {
	if q.BeforeNews() {
		q.blindReply = true
	}
}

// returnsReply returns an entered /reply whose writer cannot have seen who gets it, and reports whether it has.
func (q *Queue) returnsReply(l chat.Line) bool {
	_, bare := chat.CutReply(l.Typed)
	addressed := q.blindReply && l.Private()
	if !bare && !addressed {
		return false
	}
	if s := q.screen; q.ReturnOrRefuse(l.Typed) {
		s.Refuse(s.Text("Not sent, because you may not have seen who wrote to you last. Check the name. Enter sends it, Ctrl-C drops it."))
	}
	q.news.openUntilReceived()
	return true
}
