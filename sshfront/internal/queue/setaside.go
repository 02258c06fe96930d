package queue

import (
	"bytes"
	"slices"
	"strings"
	"time"

	"moniker/sshfront/chat"
	"moniker/sshfront/lang"
)

// InterruptionPause is the pause in typing that ends an interrupted line. Text typed after such a pause starts a new
// line.
const InterruptionPause = 3 * time.Second

var keptForLater = lang.New("What you typed before the question was not taken as a nickname. It will be in your prompt.")

// interruptedLine is a line that the user was typing when they were moved to another room or asked a question. The
// rest of the line is joined to its beginning, and is neither posted nor treated as an answer.
type interruptedLine struct {
	prefix    string    // text typed before the interruption; empty if no line was interrupted
	title     string    // title of the line's place; empty if the user had no nickname yet
	lastTyped time.Time // time of the last keystroke
}

// lostPlaceAccess is a place that the user lost access to while their client was disconnected or suspended. Input typed
// during that time arrives late, and is still intended for the lost place.
type lostPlaceAccess struct {
	title string    // title of the place; empty if no place was lost
	until time.Time // when the user is assumed to have seen the notice; zero until the client has received it
}

// isUnnoticed reports whether a place was lost and the user cannot have seen the notice yet.
func (p lostPlaceAccess) isUnnoticed(now time.Time) bool {
	return p.title != "" && (p.until.IsZero() || now.Before(p.until))
}

// MoveUnsentToHistory moves all unsent input into the prompt history when the user is forced to leave a place. None
// of that input may be posted in another place.
func (q *Queue) MoveUnsentToHistory(title string) {
	typed, ed := q.Drain(), q.screen.Editor
	q.wrongPlace = q.screen.IsPipe()
	if q.wrongPlace {
		for _, text := range typed {
			q.screen.ShowRefusal(q.screen.Text("Not sent: %s", text))
		}
		return
	}
	if draft := ed.Typed(); draft != "" {
		if q.interrupted.title == title {
			draft = q.interrupted.prefix + draft
		}
		typed = append(typed, draft)
		q.clearDraft()
		q.interrupted = interruptedLine{prefix: draft, title: title, lastTyped: time.Now()}
		q.placeGuard.reason, q.placeGuard.holdNextLine = reasonUnexpectedMove, true // The rest of the line may arrive after a pause of any length.
	}
	q.SaveToHistory(title, typed...)
}

// clearDraft empties the prompt, so that the next keys begin a line.
func (q *Queue) clearDraft() {
	q.screen.Editor.SetDraft("")
	for _, w := range q.typeAheadWindows() {
		w.trackDraft("")
	}
}

// MoveUnsentToHistoryAfterResume moves all unsent input into the prompt history when the user lost a place while
// their client was disconnected or suspended. Further input also goes into the history, until shortly after
// MarkLossNoticeReceived is called.
func (q *Queue) MoveUnsentToHistoryAfterResume(title string) {
	q.MoveUnsentToHistory(title)
	if !q.screen.IsPipe() {
		q.lostPlace = lostPlaceAccess{title: title}
		q.placeGuard.window.close() // Close the type-ahead window, because lines typed ahead go into the prompt history instead of being held back.
	}
}

// MarkLossNoticeReceived records that the client has received the notice that the user lost access to a place. The
// client must have received all output up to the end of the call to MoveUnsentToHistoryAfterResume.
func (q *Queue) MarkLossNoticeReceived(now time.Time) { q.lostPlace.until = now.Add(q.reactionTime) }

// SaveToHistory appends the unsent lines of a place to the prompt history and notifies the user.
func (q *Queue) SaveToHistory(title string, lines ...string) {
	if ed := q.screen.Editor; len(lines) > 0 {
		ed.SetHistory(append(ed.History(), lines...))
		q.screen.ShowResponse(q.screen.Text("What you typed for %s was not sent. To get it back, press Up.", title))
	}
}

// HandleFailedPlaceSwitch removes the waiting lines from the queue after a command to switch places has failed. If
// the client is a program, its lines are instead refused one by one until MarkPlaceSwitchSucceeded is called. title
// is the title of the place where the user still is.
func (q *Queue) HandleFailedPlaceSwitch(command chat.Line, title string) {
	q.wrongPlace = q.screen.IsPipe()
	if q.wrongPlace {
		return
	}
	hasText := false // whether a waiting message was intended for the new place
	for _, l := range q.waiting {
		if l.Says() && l.NeedsPlace() {
			hasText = true
		} else if l.Says() {
			q.screen.ShowRefusal(q.screen.Text("Not sent: %s", l.Typed))
		}
	}
	knowsPlace := !q.placeGuard.window.isOpen()
	q.recordDroppedCommand(command)
	if command.Parts() && knowsPlace {
		q.placeGuard.reason = reasonPartFailed
	}
	q.ReturnQueuedMessagesToPrompt()
	if hasText {
		q.showHoldReason(title)
	}
}

// recordDroppedCommand records that a command was refused or dropped. If the command would have switched places, the
// next lines are held back, because the user is still typing for the new place.
func (q *Queue) recordDroppedCommand(command chat.Line) {
	if command.Moves() && !q.screen.IsPipe() {
		q.moveFailed = true
		q.HoldAfterFailedMove()
	}
}

// TakePlaceSwitchFailure reports whether a terminal user's command to switch places was refused or dropped, and
// clears the flag. Until the user has seen the failure, their input is intended for the new place.
func (q *Queue) TakePlaceSwitchFailure() bool {
	missed := q.moveFailed
	q.moveFailed = false
	return missed
}

// MarkPlaceSwitchSucceeded records that the user has switched to the place that they asked for.
func (q *Queue) MarkPlaceSwitchSucceeded() { q.wrongPlace, q.moveFailed = false, false }

// IsInWrongPlace reports whether the client is a program and is not in the place that its messages are intended for.
func (q *Queue) IsInWrongPlace() bool { return q.wrongPlace }

// ClearForNickPrompt clears the prompt before the user is asked for a nickname. The cleared text returns to the prompt
// once the user has a nickname.
func (q *Queue) ClearForNickPrompt() {
	kept, ed := len(q.returned), q.screen.Editor
	q.ReturnQueuedMessagesToPrompt()
	if draft := ed.Typed(); draft != "" {
		q.clearDraft()
		q.interrupted = interruptedLine{prefix: draft, lastTyped: time.Now()}
		q.ReturnToPrompt(draft)
	}
	if len(q.returned) > kept {
		q.screen.ShowResponse(keptForLater.In(q.screen.Prefs.Lang))
	}
}

// BeforeTyping inspects input before the editor receives it. The input ends an interrupted line if it follows a
// pause, is an editing key, or starts with an ASCII slash. An input method's slash does not count, because 、 is also
// a comma, and the rest of the line must not reach another place.
func (q *Queue) BeforeTyping(p []byte, now time.Time) {
	q.WithdrawRestoredLine(p, now)
	l := &q.interrupted
	p = bytes.TrimPrefix(p, []byte(bracketedPasteStart))
	edits := len(p) > 0 && p[0] < ' ' && !bytes.ContainsRune([]byte("\r\n\t\b"), rune(p[0]))
	if now.Sub(l.lastTyped) >= InterruptionPause || edits || (q.screen.Editor.Typed() == "" && bytes.HasPrefix(p, []byte("/"))) {
		*l = interruptedLine{}
	}
	l.lastTyped = now
	// The Up key suggests that the user has read the notice. Ordinary keys may have been typed before the notice
	// appeared.
	up := string(p) == "\x1b[A" || string(p) == "\x1bOA"
	if up || string(p) == "\x03" { // the user knows that the line is gone
		q.placeGuard.holdNextLine = false
	}
	if u := q.lostPlace; !u.isUnnoticed(now) || (up && !u.until.IsZero()) {
		q.lostPlace = lostPlaceAccess{}
	}
}

// AfterTyping is called after the editor has received input. It moves the input into the prompt history if it was
// typed for a place that the user has lost.
func (q *Queue) AfterTyping() {
	if q.lostPlace.title != "" {
		here := q.TakeLinesToRestore() // the draft of the place that the user was moved to
		q.MoveUnsentToHistory(q.lostPlace.title)
		q.returned = here
	}
	draft := q.screen.Editor.Typed()
	q.placeGuard.window.trackDraft(draft)
	q.contextChange.trackDraft(draft)
	q.prefixPastedDraft(draft)
}

// CompleteInterruptedLine reports whether the entered text is the rest of an interrupted line. If it is, the joined
// line is saved in the prompt history or among the returned lines.
func (q *Queue) CompleteInterruptedLine(text string) bool {
	l := q.interrupted
	q.interrupted = interruptedLine{}
	if l.prefix == "" || strings.TrimSpace(text) == "" {
		return false
	}
	fullLine := l.prefix + text
	q.placeGuard.holdNextLine = false
	if l.title != "" {
		q.SaveToHistory(l.title, fullLine)
		q.HoldAfterUnexpectedMove() // The user has not noticed the move yet.
		return true
	}
	if at := slices.Index(q.returned, l.prefix); at >= 0 {
		q.returned[at] = fullLine
	}
	q.screen.ShowResponse(keptForLater.In(q.screen.Prefs.Lang))
	return true
}
