package queue

import (
	"time"

	"moniker/sshfront/chat"
)

// contextChangeLag is how long input waits for the client to acknowledge output that changes the meaning of a
// command. A user cannot react to such output any sooner.
const contextChangeLag = 250 * time.Millisecond

// RecordContextChange records output that changes the meaning of a command. Such output is a question, or a direct
// message from a different sender than the previous one.
func (q *Queue) RecordContextChange() {
	if q.screen.IsPipe() {
		return
	}
	if !q.TypedBeforeContextChange() {
		q.blindReply = false
	}
	q.pinRestoredLineIfSeen()
	q.contextChange.openUntilReceived()
}

// TypedBeforeContextChange reports whether the current line was started before the client received the latest output
// that changes the meaning of a command.
func (q *Queue) TypedBeforeContextChange() bool { return q.contextChange.overlapsCurrentLine() }

// RecordReplyExpansion records that /reply was expanded to a prefix such as "/msg bob ".
func (q *Queue) RecordReplyExpansion() {
	if q.TypedBeforeContextChange() {
		q.blindReply = true
	}
}

// holdBackReply returns an entered /reply to the prompt because the user cannot have seen who would receive it. It
// reports whether l was such a reply.
func (q *Queue) holdBackReply(l chat.Line) bool {
	_, bare := chat.CutReply(l.Typed)
	addressed := q.blindReply && l.Private()
	if !bare && !addressed {
		return false
	}
	if s := q.screen; q.ReturnOrRefuse(l.Typed) {
		s.ShowRefusal(s.Text("Not sent, because you may not have seen who wrote to you last. Check the name. Enter sends it, Ctrl-C drops it."))
	}
	q.contextChange.openUntilReceived()
	return true
}
