package queue

import (
	"time"

	"moniker/sshfront/chat"
)

// contextChangeLag is the longest time for which input is paused after output that changes the meaning of a command,
// such as a direct message that changes who receives /reply. The pause ends earlier if the client acknowledges the
// output. A user cannot react to the output in less than contextChangeLag.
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
	q.contextChange.openUntilOutputAcked()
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

// holdReplyIfRecipientUnseen puts an entered /reply back into the prompt, unsent, if the user cannot have seen who
// would receive it. It reports whether the line was held back.
func (q *Queue) holdReplyIfRecipientUnseen(l chat.Line) bool {
	_, bare := chat.CutReply(l.Typed)
	addressed := q.blindReply && l.Private()
	if !bare && !addressed {
		return false
	}
	if s := q.screen; q.TryReturnToPrompt(l.Typed) {
		s.ShowRefusal(s.Text("Not sent, because you may not have seen who wrote to you last. Check the nickname. Enter sends it, Ctrl-C drops it."))
	}
	q.contextChange.openUntilOutputAcked()
	return true
}
