package queue

import (
	"slices"
	"time"

	"moniker/sshfront/chat"
	"moniker/sshfront/slash"
	"moniker/sshfront/terminal/screen"
)

const (
	// MaxLines is the capacity of the queue. When the queue is full, Enter leaves the draft in the prompt.
	MaxLines = 20

	maxReturnedLines = 2 * MaxLines // also bounds each list of lines in a resume state

	slowAfter = time.Second // delay before the status row shows the line in flight
)

// View describes the screen.
type View interface {
	Title() string       // the title of the current place
	Target() chat.Target // what a line that is begun now refers to, without a selection
}

// Queue holds the unsent input of a session. Only the goroutine that runs the session may use it.
type Queue struct {
	Prompt     Prompt
	StatusHint string // why the last Enter did nothing, for the status row
	HasDropped bool   // a line was printed as not sent

	screen *screen.Screen
	view   View
	sight  sight
	paste  pasteGuard

	running   Line // the line that Pop took last, until it is done
	isRunning bool
	waiting   []Line
	request   inFlightRequest

	kept      []Unsent // held lines, and the drafts of all places
	mayRefill bool     // a kept line may return to the prompt

	here          string // the place that the prompt shows
	lastSwitch    int    // number of the newest line that may switch places
	pendingSwitch int    // number of the switch that decides the place of new lines, or zero
}

// inFlightRequest is the request that the cluster has not answered yet.
type inFlightRequest struct {
	slow      bool       // the request has taken long enough to appear in the status row
	since     time.Time  // zero if no request is in flight
	line      slash.Line // the line that caused the request, or zero
	isMessage bool       // the line is a message
}

// New returns an empty queue, which takes over the screen's editor. glance is the time that a person needs at least to
// notice a line in the prompt.
func New(s *screen.Screen, view View, glance time.Duration) *Queue {
	q := &Queue{Prompt: Prompt{editor: s.Editor}, screen: s, view: view, lastSwitch: loginSwitch, pendingSwitch: loginSwitch}
	q.sight.glance = glance
	s.Editor.Observe(q.beforeKey)
	return q
}

// Push adds a line that was entered.
func (q *Queue) Push(l Line) {
	if l.Moves() {
		q.lastSwitch++
		l.number = q.lastSwitch
		q.pendingSwitch = l.number
		q.paste = pasteGuard{}
	}
	q.waiting = append(q.waiting, l)
	q.mayRefill = true
}

// PushAnswer adds a line that answers the question for a nickname or a code. No doubt holds such a line.
func (q *Queue) PushAnswer(l slash.Line) { q.Push(Line{Line: l, Audience: q.destination()}) }

// Waiting returns the waiting lines, oldest first. The caller must not modify them.
func (q *Queue) Waiting() []Line { return q.waiting }

// Next returns the line to run next, which is valid until the queue changes. It returns nil if no line waits, or if a
// request is in flight.
func (q *Queue) Next() *Line {
	if q.isRunning && !q.Busy() { // A switch that has reported no result has left the user where they were.
		q.running.Audience.unseen |= q.sight.doubt
		q.follow(q.running.number, q.running.Audience)
		q.running, q.isRunning = Line{}, false
	}
	q.HoldUncertainLines()
	if q.Busy() || len(q.waiting) == 0 {
		return nil
	}
	return &q.waiting[0]
}

// Pop makes the oldest waiting line the running line.
func (q *Queue) Pop() {
	q.running, q.isRunning = q.shift(), true
	if q.running.PostsOrEdits() {
		q.closeDrafts()
	}
}

func (q *Queue) shift() Line {
	l := q.waiting[0]
	q.waiting = slices.Delete(q.waiting, 0, 1)
	if len(q.waiting) == 0 {
		q.waiting = nil
	}
	return l
}

// Requeue puts the running line back at the front of the queue.
func (q *Queue) Requeue() {
	q.waiting = slices.Insert(q.waiting, 0, q.running)
	q.running, q.isRunning = Line{}, false
}

// FreeSlots returns how many more lines may be entered.
func (q *Queue) FreeSlots() int { return MaxLines - len(q.waiting) - len(q.Returned()) }

// Full reports whether no more lines may be entered.
func (q *Queue) Full() bool { return q.FreeSlots() <= 0 }

// CanAccept reports whether l may be entered. If returned lines fill the whole queue, lines are accepted one at a
// time, so that the user can empty it.
func (q *Queue) CanAccept(l slash.Line) bool {
	return !q.Full() || (q.Idle() && (l.Moves() || len(q.Returned()) < maxReturnedLines))
}

// Idle reports whether no line waits or is in flight.
func (q *Queue) Idle() bool { return !q.Busy() && len(q.waiting) == 0 }

// StartRequest records that a request is in flight. l is the line that caused the request, and may be zero.
func (q *Queue) StartRequest(l slash.Line, message bool) {
	q.request = inFlightRequest{line: l, isMessage: message, since: time.Now()}
}

// FinishRequest records that the request in flight is answered.
func (q *Queue) FinishRequest() { q.request = inFlightRequest{} }

// Busy reports whether a request is in flight.
func (q *Queue) Busy() bool { return !q.request.since.IsZero() }

// InFlightMessage returns the message in flight as it was typed, or "" if there is none.
func (q *Queue) InFlightMessage() string {
	if !q.request.isMessage {
		return ""
	}
	return q.request.line.Typed
}

// IsRequestSlow reports whether the request in flight has taken longer than slowAfter.
func (q *Queue) IsRequestSlow() bool { return q.request.slow }

// NextDeadline returns when the request in flight will count as slow. It returns the zero time if the request is
// already slow or no request is in flight.
func (q *Queue) NextDeadline() time.Time {
	if !q.Busy() || q.request.slow {
		return time.Time{}
	}
	return q.request.since.Add(slowAfter)
}

// Tick marks a long-running request as slow.
func (q *Queue) Tick(now time.Time) {
	if at := q.NextDeadline(); !at.IsZero() && !now.Before(at) {
		q.request.slow = true
	}
}

// Drain removes the returned and the waiting lines, and returns their texts.
func (q *Queue) Drain() []string {
	all := Texts(q.takeKept(q.isNear))
	for _, l := range q.waiting {
		if l.Key == "" {
			all = append(all, l.Typed)
		}
	}
	q.waiting = nil
	return all
}
