// Package queue keeps what a user has typed and the cluster has not accepted yet, so that none of it
// is lost or said in another place. It knows nothing of the cluster.
//
// A line waits in the queue, is in flight, and is done. One line is in flight at a time, so that
// each finds what the one before has changed: the name, or the room. A message that could not be
// sent is returned: it comes back to the prompt, one at a time. When the user goes elsewhere, the
// returned lines are parked as the draft of their place. What was typed for a place that the user has
// lost is set aside: it goes into the history of the prompt. A program has no prompt, so its lines
// are refused instead.
//
//	queue.go   lines that wait, and the one in flight
//	return.go  lines that come back to their author
//	drafts.go  lines that wait in other places, and the keys that go there
//	ahead.go   lines that are held back when they are entered, for one of the next three reasons
//	doubt.go   their writer may not have seen the place
//	paste.go   they follow private text in a paste without brackets
//	news.go    their writer may not have seen who gets a /reply
//	window.go  for how long each reason holds
//	aside.go   lines for a place that the user has lost, or from before a question
package queue

import (
	"slices"
	"time"

	"moniker/sshfront/chat"
	"moniker/sshfront/internal/screen"
)

const (
	// MaxLines is how many lines wait. Then Enter leaves the draft in the prompt.
	MaxLines = 20

	slowAfter = time.Second // then the status row shows the line in flight
)

// Queue belongs to the goroutine that runs its session.
type Queue struct {
	Note string // why the last Enter did nothing, for the status row

	screen *screen.Screen
	glance time.Duration // text typed so soon after a change of the screen was typed without seeing it

	waiting []chat.Line
	flight  flight

	returned []string // lines that were not sent, and wait for their author's decision
	restored restored // the one of them that is in the prompt
	parked   []Draft  // of other places, the oldest first

	interrupted interrupted
	unaware     unaware
	doubt       doubt
	paste       privatePaste
	news        window // see ShowedNews
	blindReply  bool   // a /reply has become a /msg in that window
	wrongPlace  bool   // a program did not get to the place that its next lines are for
	missed      bool   // the same for a terminal, whose user may not know it yet
}

// flight is the request that the cluster has not answered yet.
type flight struct {
	active  bool
	line    chat.Line // that it was made for; zero if it was made for none
	message bool      // the line is a message
	since   time.Time
	slow    bool // it takes so long that the status row shows it
}

// New returns an empty queue. glance is how long a user needs to see a change of the screen.
func New(s *screen.Screen, glance time.Duration) *Queue {
	closed := window{lag: noticeableLag, glance: glance}
	return &Queue{screen: s, glance: glance, doubt: doubt{window: closed}, paste: privatePaste{window: closed}, news: window{lag: newsLag}}
}

// Push adds a line that was entered.
func (q *Queue) Push(l chat.Line) { q.waiting = append(q.waiting, l) }

// PushFront puts back a line that was in flight.
func (q *Queue) PushFront(l chat.Line) { q.waiting = slices.Insert(q.waiting, 0, l) }

// Waiting returns the lines that wait, the oldest first. The caller does not change them.
func (q *Queue) Waiting() []chat.Line { return q.waiting }

// Pop removes the oldest line that waits. If that is a key, its draft is a returned line again.
func (q *Queue) Pop() {
	q.returnDraft(q.waiting[0])
	q.waiting[0] = chat.Line{}
	q.waiting = q.waiting[1:]
	if len(q.waiting) == 0 {
		q.waiting = nil
	}
}

// Room returns how many more lines may be entered.
func (q *Queue) Room() int { return MaxLines - len(q.waiting) - len(q.returned) }

// Full reports whether no more lines may be entered.
func (q *Queue) Full() bool { return q.Room() <= 0 }

// Takes reports whether a line may be entered. Returned lines alone never keep a user from going elsewhere.
func (q *Queue) Takes(l chat.Line) bool { return !q.Full() || (l.Moves() && q.Idle()) }

// Idle reports whether no line waits or is in flight.
func (q *Queue) Idle() bool { return !q.flight.active && len(q.waiting) == 0 }

// Start records that a request is in flight. l is the line that it was made for, and may be zero.
func (q *Queue) Start(l chat.Line, message bool) {
	q.flight = flight{active: true, line: l, message: message, since: time.Now()}
}

// Done records that the request in flight is answered.
func (q *Queue) Done() { q.flight = flight{} }

// Busy reports whether a request is in flight.
func (q *Queue) Busy() bool { return q.flight.active }

// InFlight returns the line in flight, or zero.
func (q *Queue) InFlight() chat.Line { return q.flight.line }

// Sending returns the message in flight as it was typed, or "" if there is none.
func (q *Queue) Sending() string {
	if !q.flight.message {
		return ""
	}
	return q.flight.line.Typed
}

// Slow reports whether the request in flight takes long.
func (q *Queue) Slow() bool { return q.flight.slow }

// Due returns when Tick has something to do, or zero.
func (q *Queue) Due() (at time.Time) {
	at = q.slowAt()
	for _, w := range q.windows() {
		if t := w.lateAt; !t.IsZero() && (at.IsZero() || t.Before(at)) {
			at = t
		}
	}
	return at
}

// slowAt returns when the request in flight becomes slow, or zero if it is or there is none.
func (q *Queue) slowAt() time.Time {
	if !q.flight.active || q.flight.slow {
		return time.Time{}
	}
	return q.flight.since.Add(slowAfter)
}

// Tick does what is due.
func (q *Queue) Tick(now time.Time) {
	for _, w := range q.windows() {
		w.tick(now)
	}
	if at := q.slowAt(); !at.IsZero() && !now.Before(at) {
		q.flight.slow = true
	}
}

// Drop empties the queue, and returns the lines that were returned or waited, as they were typed.
// The drafts of other places stay.
func (q *Queue) Drop() []string {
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
