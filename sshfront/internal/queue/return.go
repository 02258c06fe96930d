package queue

import (
	"bytes"
	"slices"
	"time"

	"moniker/sshfront/chat"
)

// bracketedPasteStart is what a terminal sends before pasted text.
const bracketedPasteStart = "\x1b[200~"

// restoredLine is an unsent line that was put back into the prompt. Its timestamp is zero unless the line was put
// back automatically.
type restoredLine struct {
	text string
	at   time.Time
}

// LinesReturnedToPrompt returns the unsent lines that the user has yet to resend or discard. The caller must not
// modify them.
func (q *Queue) LinesReturnedToPrompt() []string { return q.returned }

// ReturnToPrompt queues unsent lines to go back into the prompt, one at a time.
func (q *Queue) ReturnToPrompt(lines ...string) { q.returned = append(q.returned, lines...) }

// TryReturnToPrompt queues a line that was just entered to go back into the prompt, and reports whether the line fit.
// One slot stays free, so that the user can still enter a command. A line that does not fit is printed as "Not sent".
func (q *Queue) TryReturnToPrompt(text string) bool {
	if q.FreeSlots() <= 1 {
		q.screen.ShowRefusal(q.screen.Text("Not sent: %s", text))
		return false
	}
	q.ReturnToPrompt(text)
	return true
}

// ReturnQueuedMessagesToPrompt removes all waiting lines from the queue. Messages go back to the prompt, and commands
// are refused.
func (q *Queue) ReturnQueuedMessagesToPrompt() {
	for _, l := range q.waiting {
		q.returnDraftToPrompt(l)
		if l.Says() {
			q.ReturnToPrompt(l.Typed)
		} else {
			q.screen.ShowRefusal(q.screen.Text("Not done: %s", l.Typed))
			q.recordDroppedCommand(l)
		}
	}
	q.waiting = nil
}

// ReturnToPromptAfterOutage removes the lines that were queued while the node was cut off, and notifies the user.
// Messages go back to the prompt. Commands are refused, because they may be out of date. Text typed after a shortcut
// that switches places is saved in the prompt history under otherTitle, so that it is not mistaken for text for the
// current place.
func (q *Queue) ReturnToPromptAfterOutage(node, otherTitle string) {
	var later []string
	moved := false
	for _, l := range q.waiting {
		if moved && l.Says() {
			later = append(later, l.Typed)
			continue
		}
		if moved && l.Draft != "" {
			later, l.Draft = append(later, l.Draft), ""
		}
		moved = moved || l.Key != ""
		q.returnDraftToPrompt(l)
		switch {
		case !l.Says() || q.screen.IsPipe():
			q.screen.ShowRefusal(q.screen.Text("Not sent: %s", l.Typed))
			q.wrongPlace = q.wrongPlace || (q.screen.IsPipe() && l.Moves())
			q.recordDroppedCommand(l)
			continue
		case len(q.returned) > 0:
		case q.screen.Editor.Typed() == "":
			q.screen.ShowResponse(q.screen.Text("Not sent while %s was cut off. Enter sends it, Ctrl-C drops it.", node))
		default: // The line is shown above the draft until the prompt is empty.
			q.screen.ShowResponse(q.screen.Text("Not sent while %s was cut off. It comes next in the prompt.", node))
		}
		q.ReturnToPrompt(l.Typed)
	}
	q.waiting = nil
	q.SaveToHistory(otherTitle, later...)
}

// RestoreDraft puts unsent text back into the prompt.
func (q *Queue) RestoreDraft(text string) {
	q.screen.Editor.SetDraft(text)
	q.restored = restoredLine{text: q.screen.Editor.Draft()}
}

// RestoreNextUnsentLine puts the oldest returned line into the prompt. It does nothing if the prompt is not empty, or
// if the user may still be typing for a place that they have lost.
func (q *Queue) RestoreNextUnsentLine() {
	if len(q.returned) > 0 && q.lostPlace.title == "" && q.interrupted.title == "" && q.screen.Editor.Typed() == "" {
		q.RestoreDraft(q.returned[0])
		q.restored.at = time.Now()
		q.returned = q.returned[1:]
	}
}

// isRestoredLinePossiblyUnseen reports whether the user may not know yet that a line is back in the prompt.
func (q *Queue) isRestoredLinePossiblyUnseen(r restoredLine, now time.Time) bool {
	return !r.at.IsZero() && (now.Sub(r.at) < q.reactionTime || slices.ContainsFunc(q.typeAheadWindows(), (*typeAheadWindow).isOpen))
}

// pinRestoredLineIfSeen prevents a line that was put back into the prompt from being withdrawn again, provided that
// the user has already seen the line. It is called before another user's action opens a type-ahead window, because a
// restored line counts as unseen while such a window is open.
func (q *Queue) pinRestoredLineIfSeen() {
	if !q.isRestoredLinePossiblyUnseen(q.restored, time.Now()) {
		q.restored.at = time.Time{}
	}
}

// HasUneditedRestoredLine reports whether the prompt holds a restored line in which the user has neither changed the
// text nor placed the cursor. A line from the history may cover it.
func (q *Queue) HasUneditedRestoredLine() bool {
	ed := q.screen.Editor
	return q.restored.text != "" && !ed.CursorKeyUsed() && (q.restored.text == ed.Draft() || ed.ShowsHistory())
}

// WithdrawRestoredLine temporarily removes an unedited restored line from the prompt, so that the new input p is not
// appended to it by mistake. The line is removed if p starts a command, or if p is text typed before the user could
// have seen the line. The line is restored again once the prompt is empty.
func (q *Queue) WithdrawRestoredLine(p []byte, now time.Time) {
	if !q.HasUneditedRestoredLine() {
		q.restored = restoredLine{}
		return
	}
	r, ed := q.restored, q.screen.Editor
	typed, pasted := bytes.CutPrefix(p, []byte(bracketedPasteStart))
	text := pasted || (len(p) > 0 && p[0] >= ' ' && p[0] != 0x7f)
	unseen := text && q.isRestoredLinePossiblyUnseen(r, now)
	if ed.AtRest() && !ed.ShowsHistory() && (unseen || chat.StartsWithSlash(typed)) {
		q.restored = restoredLine{}
		ed.SetDraft("")
		q.returned = slices.Insert(q.returned, 0, r.text)
	}
}

// EditNewestUnsent moves the newest unsent line into the prompt, which must be empty.
func (q *Queue) EditNewestUnsent() {
	if n := len(q.waiting); n > 0 {
		l := q.waiting[n-1]
		if l.Key != "" {
			l.Typed = l.Draft
		}
		q.screen.Editor.SetDraft(l.Typed)
		q.waiting = q.waiting[:n-1]
	} else if n := len(q.returned); n > 0 {
		q.screen.Editor.SetDraft(q.returned[n-1])
		q.returned = q.returned[:n-1]
	}
}
