// Package queue holds input that a user has typed and the cluster has not accepted yet, so that none of it is lost or
// posted in the wrong place. The package does not depend on the cluster.
//
// A line first waits in the queue and is then sent. Only one line is in flight at a time, so that each line sees the
// effect of the previous one, such as a new nickname or room. Messages that could not be sent are "returned", which
// means that they go back into the prompt one at a time. When the user switches places, the returned lines are
// "parked" as the draft of the old place. Input for a place that the user has lost access to goes into the prompt
// history. A program has no prompt, so its lines are refused instead.
//
//	queue.go          waiting lines and the line in flight
//	return.go         lines that go back into the prompt
//	drafts.go         drafts of other places, and shortcuts that switch places
//	typeahead.go      holding back entered lines, for one of the next three reasons
//	placeguard.go     the user may not have seen which place they are in
//	paste.go          the line follows a direct message in an unbracketed paste
//	contextchange.go  the user may not have seen who receives a /reply
//	window.go         how long each reason applies
//	setaside.go       input for a lost place, or input interrupted by a question
package queue

import (
	"slices"
	"time"

	"moniker/sshfront/chat"
	"moniker/sshfront/internal/screen"
)

const (
	// MaxLines is the capacity of the queue. When the queue is full, Enter leaves the draft in the prompt.
	MaxLines = 20

	slowAfter = time.Second // delay before the status row shows the line in flight
)

// Queue holds the unsent input of a session. Only the goroutine that runs the session may use it.
type Queue struct {
	StatusHint string // why the last Enter did nothing, for the status row

	screen       *screen.Screen
	reactionTime time.Duration // how long a user needs to notice a change on the screen

	waiting []chat.Line
	request inFlightRequest

	returned []string     // unsent lines that the user has yet to resend or discard
	restored restoredLine // the returned line that is currently in the prompt
	parked   []Draft      // drafts of other places, oldest first

	interrupted   interruptedLine
	lostPlace     lostPlaceAccess
	placeGuard    placeGuard
	paste         pasteGuard
	contextChange typeAheadWindow // open until the client has received output that changes the meaning of a command
	blindReply    bool            // a /reply was expanded to /msg before the user could see its recipient
	wrongPlace    bool            // a program failed to switch to the place that its next lines are for
	moveFailed    bool            // a terminal user failed to switch places and may not know it yet
}

// inFlightRequest is the request that the cluster has not answered yet.
type inFlightRequest struct {
	active    bool
	line      chat.Line // the line that caused the request, or zero
	isMessage bool      // the line is a message
	since     time.Time
	slow      bool // the request has taken long enough to appear in the status row
}

// New returns an empty queue. reactionTime is how long a user needs to notice a change on the screen.
func New(s *screen.Screen, reactionTime time.Duration) *Queue {
	closed := typeAheadWindow{lag: noticeableLag, reactionTime: reactionTime}
	return &Queue{screen: s, reactionTime: reactionTime, placeGuard: placeGuard{window: closed},
		paste: pasteGuard{window: closed}, contextChange: typeAheadWindow{lag: contextChangeLag}}
}

// Push adds a line that was entered.
func (q *Queue) Push(l chat.Line) { q.waiting = append(q.waiting, l) }

// PushFront puts a line that was in flight back at the front of the queue.
func (q *Queue) PushFront(l chat.Line) { q.waiting = slices.Insert(q.waiting, 0, l) }

// Waiting returns the waiting lines, oldest first. The caller must not modify them.
func (q *Queue) Waiting() []chat.Line { return q.waiting }

// Pop removes the oldest waiting line. If the line is a shortcut that switches places, the draft saved with it
// becomes a returned line.
func (q *Queue) Pop() {
	q.returnDraftToPrompt(q.waiting[0])
	q.waiting[0] = chat.Line{}
	q.waiting = q.waiting[1:]
	if len(q.waiting) == 0 {
		q.waiting = nil
	}
}

// FreeSlots returns how many more lines may be entered.
func (q *Queue) FreeSlots() int { return MaxLines - len(q.waiting) - len(q.returned) }

// Full reports whether no more lines may be entered.
func (q *Queue) Full() bool { return q.FreeSlots() <= 0 }

// CanAccept reports whether l may be entered. A command to switch places is accepted even if returned lines fill the
// whole queue.
func (q *Queue) CanAccept(l chat.Line) bool { return !q.Full() || (l.Moves() && q.Idle()) }

// Idle reports whether no line waits or is in flight.
func (q *Queue) Idle() bool { return !q.request.active && len(q.waiting) == 0 }

// StartRequest records that a request is in flight. l is the line that caused the request, and may be zero.
func (q *Queue) StartRequest(l chat.Line, message bool) {
	q.request = inFlightRequest{active: true, line: l, isMessage: message, since: time.Now()}
}

// FinishRequest records that the request in flight is answered.
func (q *Queue) FinishRequest() { q.request = inFlightRequest{} }

// Busy reports whether a request is in flight.
func (q *Queue) Busy() bool { return q.request.active }

// InFlight returns the line in flight, or zero.
func (q *Queue) InFlight() chat.Line { return q.request.line }

// InFlightMessage returns the message in flight as it was typed, or "" if there is none.
func (q *Queue) InFlightMessage() string {
	if !q.request.isMessage {
		return ""
	}
	return q.request.line.Typed
}

// IsRequestSlow reports whether the request in flight has taken longer than slowAfter.
func (q *Queue) IsRequestSlow() bool { return q.request.slow }

// NextDeadline returns when Tick must be called next, or the zero time if nothing is scheduled.
func (q *Queue) NextDeadline() (at time.Time) {
	at = q.slowRequestDeadline()
	for _, w := range q.typeAheadWindows() {
		if t := w.lateAt; !t.IsZero() && (at.IsZero() || t.Before(at)) {
			at = t
		}
	}
	return at
}

// slowRequestDeadline returns when the request in flight will count as slow. It returns the zero time if the request
// is already slow or no request is in flight.
func (q *Queue) slowRequestDeadline() time.Time {
	if !q.request.active || q.request.slow {
		return time.Time{}
	}
	return q.request.since.Add(slowAfter)
}

// Tick marks overdue receipts as late and a long-running request as slow.
func (q *Queue) Tick(now time.Time) {
	for _, w := range q.typeAheadWindows() {
		w.tick(now)
	}
	if at := q.slowRequestDeadline(); !at.IsZero() && !now.Before(at) {
		q.request.slow = true
	}
}

// Drain empties the queue and returns the text of all returned and waiting lines. The drafts of other places are not
// affected.
func (q *Queue) Drain() []string {
	all := q.returned
	for _, l := range q.waiting {
		if l.Key == "" {
			all = append(all, l.Typed)
		} else if l.Draft != "" {
			all = append(all, l.Draft)
		}
	}
	q.returned, q.waiting = nil, nil
	return all
}
