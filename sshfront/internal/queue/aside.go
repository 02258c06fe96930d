package queue

import (
	"bytes"
	"slices"
	"strings"
	"time"

	"moniker/sshfront/chat"
	"moniker/sshfront/lang"
)

// InterruptionPause ends an interrupted line, so that what is typed after it is not joined to that line.
const InterruptionPause = 3 * time.Second

var keptForLater = lang.New("What you typed before the question was not taken as a name. It will be in your prompt.")

// interrupted is a line whose author was moved to another room, or asked a question, while typing
// it. What they type until its end belongs to it, and is neither said nor an answer.
type interrupted struct {
	begun string    // what was typed before; empty: there is no such line
	title string    // of the place that it was for; empty: its author had no name yet
	last  time.Time // when it was last typed at
}

// unaware is a place that the user has lost while their client had no node or was suspended. What
// they typed meanwhile arrives only after that, and is still for the place.
type unaware struct {
	title string    // of the place; empty: there is none
	until time.Time // zero while the client has not received the news
}

// lasts reports whether the user cannot have seen the news yet.
func (u unaware) lasts(now time.Time) bool {
	return u.title != "" && (u.until.IsZero() || now.Before(u.until))
}

// SetAside puts all that was typed for a place into the history of the prompt, because its author
// has to leave the place. Nothing of it may be said elsewhere.
func (q *Queue) SetAside(title string) {
	typed, ed := q.Drop(), q.screen.Editor
	q.wrongPlace = q.screen.Plain()
	if q.wrongPlace {
		for _, text := range typed {
			q.screen.Refuse(q.screen.Text("Not sent: %s", text))
		}
		return
	}
	if draft := ed.Typed(); draft != "" {
		if q.interrupted.title == title {
			draft = q.interrupted.begun + draft
		}
		typed = append(typed, draft)
		q.clearDraft()
		q.interrupted = interrupted{begun: draft, title: title, last: time.Now()}
		q.doubt.why, q.doubt.next = moved, true // the rest may come after any pause
	}
	q.Shelve(title, typed...)
}

// clearDraft empties the prompt, so that the next keys begin a line.
func (q *Queue) clearDraft() {
	q.screen.Editor.SetDraft("")
	for _, w := range q.windows() {
		w.followDraft("")
	}
}

// SetAsideUnaware is SetAside for a user whose client was away. It also holds for all that arrives
// until a moment after Informed.
func (q *Queue) SetAsideUnaware(title string) {
	q.SetAside(title)
	if !q.screen.Plain() {
		q.unaware = unaware{title: title}
		q.doubt.window.close() // what it would return is set aside
	}
}

// Informed records that the client has received all that was shown before SetAsideUnaware returned.
func (q *Queue) Informed(now time.Time) { q.unaware.until = now.Add(q.glance) }

// Shelve puts lines for a place into the history of the prompt, and says so.
func (q *Queue) Shelve(title string, lines ...string) {
	if ed := q.screen.Editor; len(lines) > 0 {
		ed.SetHistory(append(ed.History(), lines...))
		q.screen.Answer(q.screen.Text("What you typed for %s was not sent. To get it back, press Up.", title))
	}
}

// MissedPlace takes the lines that wait out of the queue, because the command before them was to go
// to another place and did not. The lines of a program are refused one by one, until ReachedPlace.
// title is the place where the user still is.
func (q *Queue) MissedPlace(command chat.Line, title string) {
	q.wrongPlace = q.screen.Plain()
	if q.wrongPlace {
		return
	}
	hasText := false // for the place
	for _, l := range q.waiting {
		if l.Says() && l.NeedsPlace() {
			hasText = true
		} else if l.Says() {
			q.screen.Refuse(q.screen.Text("Not sent: %s", l.Typed))
		}
	}
	knowsPlace := !q.doubt.window.isOpen()
	q.notDone(command)
	if command.Parts() && knowsPlace {
		q.doubt.why = parting
	}
	q.ReturnWaiting()
	if hasText {
		q.explainDoubt(title)
	}
}

// notDone records that a command was refused or dropped. If it was to go somewhere, the user types on for that place.
func (q *Queue) notDone(command chat.Line) {
	if command.Moves() && !q.screen.Plain() {
		q.missed = true
		q.Stayed()
	}
}

// TakeMissed reports, once, that a terminal's command to go to another place was refused or dropped.
// Until the user has seen that, they type for that place.
func (q *Queue) TakeMissed() bool {
	missed := q.missed
	q.missed = false
	return missed
}

// ReachedPlace records that the user has gone to the place that they asked for.
func (q *Queue) ReachedPlace() { q.wrongPlace, q.missed = false, false }

// WrongPlace reports whether a program is not in the place that its messages are for.
func (q *Queue) WrongPlace() bool { return q.wrongPlace }

// ClearForQuestion clears the prompt. What was typed before is in the prompt again once the user
// has a name.
func (q *Queue) ClearForQuestion() {
	kept, ed := len(q.returned), q.screen.Editor
	q.ReturnWaiting()
	if draft := ed.Typed(); draft != "" {
		q.clearDraft()
		q.interrupted = interrupted{begun: draft, last: time.Now()}
		q.Return(draft)
	}
	if len(q.returned) > kept {
		q.screen.Answer(keptForLater.In(q.screen.Prefs.Lang))
	}
}

// BeforeTyping looks at bytes that the editor is about to get. They end an interrupted line if they
// do not belong to it: after a pause, or if they are an editing key or a command.
func (q *Queue) BeforeTyping(p []byte, now time.Time) {
	q.withdraw(p, now)
	l := &q.interrupted
	p = bytes.TrimPrefix(p, []byte(pasteBegins))
	edits := len(p) > 0 && p[0] < ' ' && !bytes.ContainsRune([]byte("\r\n\t\b"), rune(p[0]))
	if now.Sub(l.last) >= InterruptionPause || edits || (q.screen.Editor.Typed() == "" && bytes.HasPrefix(p, []byte("/"))) {
		*l = interrupted{}
	}
	l.last = now
	up := string(p) == "\x1b[A" || string(p) == "\x1bOA" // other keys may have been typed before the news
	if up || string(p) == "\x03" {                       // the user knows that the line is gone
		q.doubt.next = false
	}
	if u := q.unaware; !u.lasts(now) || (up && !u.until.IsZero()) {
		q.unaware = unaware{}
	}
}

// AfterTyping sets aside what the editor has just got, if it was typed for a place that is lost.
func (q *Queue) AfterTyping() {
	if q.unaware.title != "" {
		here := q.TakeReturned() // the draft of the place that the user was taken to
		q.SetAside(q.unaware.title)
		q.returned = here
	}
	draft := q.screen.Editor.Typed()
	q.doubt.window.followDraft(draft)
	q.news.followDraft(draft)
	q.addressPastedDraft(draft)
}

// EndsInterrupted reports whether an entered text ends an interrupted line, and puts the whole line
// where its author finds it.
func (q *Queue) EndsInterrupted(text string) bool {
	l := q.interrupted
	q.interrupted = interrupted{}
	if l.begun == "" || strings.TrimSpace(text) == "" {
		return false
	}
	whole := l.begun + text
	q.doubt.next = false
	if l.title != "" {
		q.Shelve(l.title, whole)
		q.Surprised() // its writer has not looked up yet
		return true
	}
	if at := slices.Index(q.returned, l.begun); at >= 0 {
		q.returned[at] = whole
	}
	q.screen.Answer(keptForLater.In(q.screen.Prefs.Lang))
	return true
}
