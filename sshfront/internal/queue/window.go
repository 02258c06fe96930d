package queue

import (
	"time"

	"moniker/sshfront/resume"
)

// noticeableLag is the delay from which a user types on without seeing what their last key has done.
const noticeableLag = 100 * time.Millisecond

// window is the time in which a user types without having seen some output. It stays open until the client's
// receipt for that output has come. After a late receipt it stays open for a further glance.
//
// Input that depends on the receipt is not read until that has come or is late. So each line can be judged when it is entered.
type window struct {
	lag    time.Duration // after which a receipt is late
	glance time.Duration

	until time.Time // it is open at least until then
	begun bool      // the draft was begun in it

	awaited bool      // a receipt
	lateAt  time.Time // when that becomes late; zero once it is
	unasked bool      // no request for a receipt has followed the newest output
	asking  bool      // a request is in flight
}

func (w *window) isOpen() bool { return w.awaited || time.Now().Before(w.until) }

// openUntilReceived opens the window until the client confirms the present output.
func (w *window) openUntilReceived() {
	if !w.awaited {
		w.lateAt = time.Now().Add(w.lag)
	}
	w.awaited, w.unasked = true, true
}

// openUntilRead opens the window for output that the user needs a glance to notice.
func (w *window) openUntilRead() {
	w.openUntilReceived()
	w.until = time.Now().Add(w.glance)
}

func (w *window) close() { *w = window{lag: w.lag, glance: w.glance, asking: w.asking} }

// hasLine reports whether a part of the present line was typed in the window.
func (w *window) hasLine() bool { return w.begun || w.isOpen() }

// followDraft records whether the draft was begun in the window.
func (w *window) followDraft(draft string) { w.begun = draft != "" && w.hasLine() }

// takeLine reports whether the line that has just been entered was begun in the window.
func (w *window) takeLine() bool {
	inside := w.hasLine()
	w.begun = false
	return inside
}

// beginAsking reports whether the caller must request a receipt, and then call received.
func (w *window) beginAsking() bool {
	if !w.unasked || w.asking {
		return false
	}
	w.unasked, w.asking = false, true
	return true
}

func (w *window) received() {
	w.asking = false
	if !w.awaited || w.unasked { // the receipt is for older output
		return
	}
	if now := time.Now(); !now.Before(w.lateAt) {
		w.until = now.Add(w.glance)
	}
	w.awaited, w.lateAt = false, time.Time{}
}

// pausesInput reports whether a receipt that comes in time may still close the window.
func (w *window) pausesInput() bool { return w.until.Before(w.lateAt) && time.Now().Before(w.lateAt) }

func (w *window) tick(now time.Time) {
	if !now.Before(w.lateAt) {
		w.lateAt = time.Time{}
	}
}

func (w *window) state() resume.Window { return resume.Window{Open: w.isOpen(), Begun: w.begun} }

func (w *window) restore(was resume.Window) {
	w.begun = was.Begun
	if was.Open {
		w.openUntilRead()
	}
}
