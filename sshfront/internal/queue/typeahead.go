package queue

import (
	"slices"
	"time"

	"moniker/sshfront/chat"
	"moniker/sshfront/resume"
	"moniker/sshfront/safe"
)

// HoldBackIfAmbiguous returns an entered line to the prompt if the user may have intended it for a different
// recipient, and reports whether it did so. title is the title of the current place. Lines that follow a command to
// switch places are not ambiguous, because the command names their place.
func (q *Queue) HoldBackIfAmbiguous(l chat.Line, title string) bool {
	inDoubt, beforeChange := q.placeGuard.finishLine(), q.contextChange.finishLine()
	switch {
	case q.holdBackPastedLine(l), beforeChange && q.holdReplyIfRecipientUnseen(l):
		return true
	case q.placeGuard.isResetByCommand(l):
		q.recordRequestedPlaceSwitch()
	case inDoubt && actsOnPlace(l):
		if q.TryReturnToPrompt(l.Typed) {
			q.showHoldReason(title)
		}
		q.placeGuard.window.openUntilUserHasReadOutput()
		return true
	}
	return false
}

// recordRequestedPlaceSwitch records that the user has asked to switch places, so that the following lines are not
// held back.
func (q *Queue) recordRequestedPlaceSwitch() {
	q.placeGuard.reset()
	q.paste.reset()
}

func (q *Queue) typeAheadWindows() []*typeAheadWindow {
	return []*typeAheadWindow{&q.placeGuard.window, &q.paste.window, &q.contextChange}
}

// RequestOutputAcks asks the client to acknowledge the output so far, if any type-ahead window is waiting for a
// receipt. whenReceived must call its argument once the client has received that output.
func (q *Queue) RequestOutputAcks(whenReceived func(func())) {
	var asking []*typeAheadWindow
	for _, w := range q.typeAheadWindows() {
		if w.beginOutputAckRequest() {
			asking = append(asking, w)
		}
	}
	if len(asking) == 0 {
		return
	}
	whenReceived(func() { // The type-ahead windows share one receipt request, because a connection allows only one such request in flight.
		for _, w := range asking {
			w.onOutputAck()
		}
	})
}

// IsInputPaused reports whether reading input must wait until the client has acknowledged its output. The pause ends
// by NextDeadline at the latest.
func (q *Queue) IsInputPaused() bool {
	return slices.ContainsFunc(q.typeAheadWindows(), (*typeAheadWindow).pausesInput)
}

// TypeAheadState returns the state that decides which lines are held back, so that the "moniker chat" client can
// carry it to another node.
func (q *Queue) TypeAheadState() resume.Ahead {
	d, p := &q.placeGuard, &q.paste
	unseen := d.window.state()
	unseen.Open = unseen.Open || q.lostPlace.isUnnoticed(time.Now())
	return resume.Ahead{
		Doubt: unseen, Why: byte(d.reason), Next: d.holdNextLine,
		Paste: p.window.state(), Address: p.address, Surely: p.isText,
		News: q.contextChange.state(), Reply: q.blindReply,
	}
}

// RestoreTypeAheadState restores the state that TypeAheadState returned on another node.
func (q *Queue) RestoreTypeAheadState(saved resume.Ahead) {
	d, p := &q.placeGuard, &q.paste
	d.window.restore(saved.Doubt)
	d.reason, d.holdNextLine = holdReason(saved.Why), saved.Next
	p.window.restore(saved.Paste)
	p.address, p.isText = safe.Line(saved.Address), saved.Surely
	q.contextChange.restore(saved.News)
	q.blindReply = saved.Reply
}
