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

// receiptWait is how long a first key waits for a receipt. A ping travels behind its output, so an answer to the output
// can overtake the receipt.
const receiptWait = 25 * time.Millisecond

// loginReceiptWait is the time after the first prompt during which keys wait for its receipt. An expect script answers
// that prompt at once, and a busy machine can delay the receipt by more than receiptWait.
const loginReceiptWait = 250 * time.Millisecond

// maxRoundTrip is the delay from which a missing receipt shows that the link has stalled.
const maxRoundTrip = time.Second

// sight tracks which changes the user cannot have seen.
type sight struct {
	fresh    change    // changes for which no receipt has been requested
	receipts []receipt // the receipts in flight, oldest first
	requests int       // number of receipts requested so far
	ofLogin  int       // number of the receipt that covers the first prompt, if the login has led to an unexpected place
	doubt    change    // why the place is in doubt; zero if it is not

	glance     time.Duration // time that a person needs at least to notice a line in the prompt
	enteredAt  time.Time     // when the last Enter arrived
	refilledAt time.Time     // when a line last returned to the prompt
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
	if q.screen.Kind.HasPrompt() {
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

// NeedsReceipt reports whether a change needs a receipt, and another one may be requested.
func (q *Queue) NeedsReceipt() bool { return q.sight.fresh != 0 && len(q.sight.receipts) < maxReceipts }

// RequestReceipt asks for a receipt. NeedsReceipt must be true. whenReceived must call its argument once the client
// has received the output so far.
func (q *Queue) RequestReceipt(whenReceived func(func())) {
	s := &q.sight
	s.requests++
	r := receipt{number: s.requests, covers: s.fresh, askedAt: time.Now()}
	s.receipts = append(s.receipts, r)
	s.fresh = 0
	whenReceived(func() {
		s.receipts = slices.DeleteFunc(s.receipts, func(other receipt) bool { return other.number <= r.number })
	})
}

// ReceiptWait returns how long input that has just arrived should wait for the receipts in flight.
func (q *Queue) ReceiptWait() time.Duration {
	switch s := &q.sight; {
	case len(s.receipts) == 0 || s.receipts[0].hasStalled() || q.Prompt.IsOpen():
		return 0
	case s.requests == s.ofLogin:
		return max(receiptWait, loginReceiptWait-time.Since(s.receipts[0].askedAt))
	}
	return receiptWait
}
