package queue

import (
	"slices"

	"moniker/sshfront/chat"
)

// holdReason is the reason why a line is held back. The values are stored in resume.Ahead, so they must not change.
type holdReason byte

const (
	reasonUnexpectedMove holdReason = iota // the user did not expect to arrive in this place
	reasonMoveFailed                       // the user tried to switch places and is still here
	reasonPartFailed                       // the user's /part did not leave the room; the user may repeat /part to confirm it
	reasonRoomOpened                       // the room is no longer private
)

// placeGuard detects lines that the user may have typed without seeing which place they are in.
type placeGuard struct {
	window       typeAheadWindow
	reason       holdReason
	holdNextLine bool // the next line is held back, no matter when the user starts it
}

func (g *placeGuard) reset() {
	g.window.close()
	g.reason, g.holdNextLine = reasonUnexpectedMove, false
}

// finishLine is called when a line is entered, and reports whether the user may have typed it without seeing the
// current place.
func (g *placeGuard) finishLine() bool {
	inDoubt := g.window.finishLine() || g.holdNextLine
	g.holdNextLine = false
	return inDoubt
}

// isResetByCommand reports whether the line l is a command that makes clear which place the following lines are for.
// A /part normally does not qualify, because where it takes the user depends on the current place. A /part that
// repeats a failed /part does qualify.
func (g *placeGuard) isResetByCommand(l chat.Line) bool {
	if l.Parts() {
		return g.reason == reasonPartFailed
	}
	return l.Moves()
}

// actsOnPlace reports whether a line writes or changes something in the place where it is run.
func actsOnPlace(l chat.Line) bool { return l.NeedsPlace() && !l.Reads() }

// HoldAfterFailedMove holds back new lines until the user can have seen that their attempt to switch places failed.
func (q *Queue) HoldAfterFailedMove() {
	q.placeGuard.reason = reasonMoveFailed
	q.placeGuard.window.openUntilUserHasReadOutput()
	q.placeGuard.window.trackDraft(q.screen.Editor.Typed())
}

// HoldAfterUnexpectedMove holds back new lines until the user can have seen that they are in a place that they did
// not expect.
func (q *Queue) HoldAfterUnexpectedMove() {
	q.placeGuard.reason = reasonUnexpectedMove
	q.placeGuard.window.openUntilUserHasReadOutput()
}

// HoldAfterRoomOpened holds back new lines until the client has received the notice that the current room is no
// longer private.
func (q *Queue) HoldAfterRoomOpened() {
	if q.screen.IsPipe() {
		return
	}
	if !q.placeGuard.window.overlapsCurrentLine() {
		q.placeGuard.reason = reasonRoomOpened
	}
	q.pinRestoredLineIfSeen()
	q.HoldLinesUntilPromptAcked()
}

// HoldLinesUntilPromptAcked holds back new lines until the client has acknowledged the current prompt.
func (q *Queue) HoldLinesUntilPromptAcked() { q.placeGuard.window.openUntilOutputAcked() }

// ReturnTypeAheadToPrompt is called after the user has moved to a place that they could not predict. Lines that were
// already typed and would act on the new place go back into the prompt. ReturnTypeAheadToPrompt stops at the next
// queued command that switches places, and reports whether there is such a command.
func (q *Queue) ReturnTypeAheadToPrompt(title string) (hasNextMove bool) {
	q.placeGuard.reason = reasonUnexpectedMove
	all, before := q.waiting, len(q.returned)
	n := slices.IndexFunc(all, q.placeGuard.isResetByCommand)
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
	q.ReturnQueuedMessagesToPrompt()
	q.placeGuard.reason = reasonUnexpectedMove // ReturnQueuedMessagesToPrompt changes the reason if it drops a /part.
	q.waiting = append(harmless, all[n:]...)
	if len(q.returned) > before {
		q.showHoldReason(title)
	}
	if n < len(all) {
		q.placeGuard.reset()
		return true
	}
	if len(harmless) < n {
		q.HoldAfterUnexpectedMove()
	}
	q.placeGuard.window.draftStarted = q.screen.Editor.Typed() != ""
	return false
}

// showHoldReason shows the user why a line was returned to the prompt.
func (q *Queue) showHoldReason(title string) {
	s := q.screen
	switch q.placeGuard.reason {
	case reasonRoomOpened:
		s.ShowRefusal(s.Text("Not sent, because %s was opened to everybody while you typed.", title))
	case reasonMoveFailed, reasonPartFailed:
		s.ShowRefusal(s.Text("Not sent, because you are still in %s. Enter sends it here, Ctrl-C drops it.", title))
	default:
		s.ShowRefusal(s.Text("Not sent, because you typed it before you saw that you are in %s. Enter sends it here, Ctrl-C drops it.", title))
	}
}
