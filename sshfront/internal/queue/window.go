package queue

import (
	"time"

	"moniker/sshfront/resume"
)

// noticeableLag is the latency above which a user keeps typing without seeing the effect of their last keystroke.
const noticeableLag = 100 * time.Millisecond

// typeAheadWindow is the period during which a user types without having seen some output. It stays open until the
// client acknowledges that output with a receipt. If the receipt is late, the window stays open for a further
// reactionTime.
//
// While a receipt from the client could still close the window, reading of input is paused until the receipt arrives
// or becomes late. The queue can therefore decide whether to hold back a line as soon as the line is entered.
type typeAheadWindow struct {
	lag          time.Duration // delay after which a receipt counts as late
	reactionTime time.Duration

	until        time.Time // the window stays open at least until this time
	draftStarted bool      // the draft was started while the window was open

	awaitingReceipt bool      // the client has not acknowledged the output yet
	lateAt          time.Time // when the receipt becomes late; zero once it is late
	needsRequest    bool      // no receipt has been requested since the newest output
	requestInFlight bool      // a receipt has been requested and has not arrived
}

func (w *typeAheadWindow) isOpen() bool { return w.awaitingReceipt || time.Now().Before(w.until) }

// openUntilOutputAcked opens the window until the client has acknowledged all output so far.
func (w *typeAheadWindow) openUntilOutputAcked() {
	if !w.awaitingReceipt {
		w.lateAt = time.Now().Add(w.lag)
	}
	w.awaitingReceipt, w.needsRequest = true, true
}

// openUntilUserHasReadOutput opens the window until the client has acknowledged all output so far and the user has
// had time to notice it.
func (w *typeAheadWindow) openUntilUserHasReadOutput() {
	w.openUntilOutputAcked()
	w.until = time.Now().Add(w.reactionTime)
}

func (w *typeAheadWindow) close() {
	*w = typeAheadWindow{lag: w.lag, reactionTime: w.reactionTime, requestInFlight: w.requestInFlight}
}

// overlapsCurrentLine reports whether part of the current line was typed while the window was open.
func (w *typeAheadWindow) overlapsCurrentLine() bool { return w.draftStarted || w.isOpen() }

// trackDraft records whether the draft was started while the window was open.
func (w *typeAheadWindow) trackDraft(draft string) {
	w.draftStarted = draft != "" && w.overlapsCurrentLine()
}

// finishLine is called when a line is entered, and reports whether part of it was typed while the window was open.
func (w *typeAheadWindow) finishLine() bool {
	inside := w.overlapsCurrentLine()
	w.draftStarted = false
	return inside
}

// beginOutputAckRequest reports whether the caller must request a receipt. If it returns true, the caller must call
// onOutputAck when the receipt arrives.
func (w *typeAheadWindow) beginOutputAckRequest() bool {
	if !w.needsRequest || w.requestInFlight {
		return false
	}
	w.needsRequest, w.requestInFlight = false, true
	return true
}

func (w *typeAheadWindow) onOutputAck() {
	w.requestInFlight = false
	if !w.awaitingReceipt || w.needsRequest { // the receipt is for older output
		return
	}
	if now := time.Now(); !now.Before(w.lateAt) {
		w.until = now.Add(w.reactionTime)
	}
	w.awaitingReceipt, w.lateAt = false, time.Time{}
}

// pausesInput reports whether reading input must pause, which is the case while a timely acknowledgement from the
// client could still close the type-ahead window.
func (w *typeAheadWindow) pausesInput() bool {
	return w.until.Before(w.lateAt) && time.Now().Before(w.lateAt)
}

func (w *typeAheadWindow) tick(now time.Time) {
	if !now.Before(w.lateAt) {
		w.lateAt = time.Time{}
	}
}

func (w *typeAheadWindow) state() resume.Window {
	return resume.Window{Open: w.isOpen(), Begun: w.draftStarted}
}

func (w *typeAheadWindow) restore(saved resume.Window) {
	w.draftStarted = saved.Begun
	if saved.Open {
		w.openUntilUserHasReadOutput()
	}
}
