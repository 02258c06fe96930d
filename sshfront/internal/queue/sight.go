package queue

import (
	"slices"
	"time"
)

// change is a set of kinds of output that alter what a line would do.
type change uint16

const (
	moved     change = 1 << iota // the user is in a place that they did not name
	stayed                       // a switch has failed
	lost                         // the user was put out of their place
	opened                       // the room is no longer private
	newSender                    // /reply has another recipient
	recipient                    // /reply was expanded to that other recipient
	question                     // the next line may answer a question
	refilled                     // a line has returned to the prompt
	pasted                       // a direct message was cut from a paste

	ofPlace = moved | stayed | lost | opened
)

// A ping travels behind its output, so an answer to the output can overtake the receipt. A first key waits this long
// for the receipt. A script needs more than a person, because it answers at once.
const (
	personReceiptWait = 25 * time.Millisecond
	scriptReceiptWait = 250 * time.Millisecond
)

// maxRoundTrip is the delay from which a receipt shows that the link has stalled. The keys that arrive with such a
// receipt were typed during the stall.
const maxRoundTrip = time.Second

// sight tracks which changes the user cannot have seen.
type sight struct {
	fresh    change    // changes for which no receipt has been requested
	receipts []receipt // the receipts in flight, oldest first
	requests int       // number of receipts requested so far
	doubt    change    // why the place is in doubt; zero if it is not

	// A script does not read the screen, and shows by a pause that it has moved on.
	scriptPause time.Duration
	doubtSince  time.Time
	refilledAt  time.Time
}

// maxReceipts bounds the receipts in flight. Further changes share the next one.
const maxReceipts = 4

// receipt is a receipt that has been requested.
type receipt struct {
	number  int
	covers  change
	askedAt time.Time
}

func (r receipt) hasStalled() bool { return time.Since(r.askedAt) >= maxRoundTrip }

func (s *sight) unreceived() change {
	all := s.fresh
	for _, r := range s.receipts {
		all |= r.covers
	}
	return all
}

func (s *sight) endDoubtAfterPause() {
	if s.unreceived()&ofPlace == 0 && time.Since(s.doubtSince) >= s.scriptPause {
		s.doubt = 0
	}
}

// settlePlace records that the user knows where they are.
func (s *sight) settlePlace() {
	s.fresh &^= ofPlace
	for i := range s.receipts {
		s.receipts[i].covers &^= ofPlace
	}
	s.doubt = 0
}

// record records a change that the next output shows. A pipe has no screen, and gives no receipts.
func (q *Queue) record(c change) {
	if !q.screen.IsPipe() {
		q.sight.fresh |= c
	}
}

// doubtPlace puts the current place in doubt.
func (q *Queue) doubtPlace(why change) {
	q.record(why)
	q.sight.doubt = why
}

// RoomOpened records that another user has opened the current room to everybody.
func (q *Queue) RoomOpened() { q.record(opened) }

// SenderChanged records that /reply has another recipient.
func (q *Queue) SenderChanged() { q.record(newSender) }

// Asked records a question, which only a line that is begun later can answer.
func (q *Queue) Asked() {
	q.record(question)
	q.Prompt.line.Audience.unseen |= question
	for i := range q.waiting {
		q.waiting[i].Audience.unseen |= question
	}
}

// MayBeScript reports whether the client has a pty and has not been recognized as a person's.
func (q *Queue) MayBeScript() bool { return !q.screen.IsPipe() && !q.screen.IsPerson }

// NeedsReceipt reports whether a change needs a receipt, and another one may be requested.
func (q *Queue) NeedsReceipt() bool { return q.sight.fresh != 0 && len(q.sight.receipts) < maxReceipts }

// RequestReceipt asks for a receipt. NeedsReceipt must be true. whenReceived must call its argument once the client
// has received the output so far.
func (q *Queue) RequestReceipt(whenReceived func(func())) {
	s := &q.sight
	if s.fresh&ofPlace != 0 {
		s.doubtSince = time.Now()
	}
	s.requests++
	r := receipt{number: s.requests, covers: s.fresh, askedAt: time.Now()}
	s.receipts = append(s.receipts, r)
	s.fresh = 0
	whenReceived(func() {
		if r.hasStalled() {
			s.doubtSince = time.Now()
		}
		s.receipts = slices.DeleteFunc(s.receipts, func(other receipt) bool { return other.number <= r.number })
	})
}

// ReceiptWait returns how long input that has just arrived should wait for the receipts in flight.
func (q *Queue) ReceiptWait() time.Duration {
	switch {
	case len(q.sight.receipts) == 0 || q.sight.receipts[0].hasStalled() || q.Prompt.IsOpen():
		return 0
	case q.MayBeScript():
		return scriptReceiptWait
	}
	return personReceiptWait
}
