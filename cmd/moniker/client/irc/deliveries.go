package irc

import (
	"cmp"
	"crypto/sha256"
	"slices"
	"strconv"
	"strings"
	"sync"

	"moniker/fsm/id"
	"moniker/sshfront/bot/client"
)

// These limits bound the bridge's memory use. A mention or direct message whose delivery record is evicted stays
// unread.
const (
	maxDeliveries    = 5000   // max number of delivery records retained per place
	maxPongCallbacks = 20_000 // max number of callbacks waiting for a PONG
)

// place identifies a room by its name, or a direct conversation by the partner's identity.
type place struct{ room, partner string }

func (p place) newRequest(do string) client.Request {
	return client.Request{Do: do, Room: p.room, ToOwner: p.partner}
}

// placeOfMessage returns the room or conversation that a message, or an event about a message, belongs to.
func (s *session) placeOfMessage(e client.Event) place {
	if !e.Private {
		return place{room: e.Room}
	}
	_, owner := s.conversationPartner(e)
	return place{partner: owner}
}

// delivery records that a message was sent to a client.
type delivery struct {
	id           id.Event
	text         digest // hash of the message text that was last sent; a deleted message counts as empty text
	forUser, own bool
	ping         int // sequence number of the PING that follows the message
}

type digest [sha256.Size]byte

func digestOf(text string) digest { return sha256.Sum256([]byte(text)) }

// deliveries maps each place to the messages that were sent to the client, oldest first.
type deliveries map[place][]delivery

func (all deliveries) search(p place, at id.Event) (int, bool) {
	return slices.BinarySearchFunc(all[p], at, func(d delivery, at id.Event) int { return d.id.Compare(at) })
}

func (all deliveries) find(p place, at id.Event) (delivery, bool) {
	if i, found := all.search(p, at); found {
		return all[p][i], true
	}
	return delivery{}, false
}

// lastID returns the ID of the newest delivered message in a place, or the zero ID.
func (all deliveries) lastID(p place) id.Event {
	if len(all[p]) == 0 {
		return id.Event{}
	}
	return all[p][len(all[p])-1].id
}

// add records a delivery. When a place exceeds its limit, add retains only the last page of messages and the most
// recent messages addressed to the user.
func (all deliveries) add(p place, d delivery) {
	if i, found := all.search(p, d.id); !found {
		all[p] = slices.Insert(all[p], i, d)
	} else if old := &all[p][i]; old.text != d.text {
		*old = d
	}
	if list := all[p]; len(list) > maxDeliveries+pageSize {
		recent := list[len(list)-pageSize].id
		list = slices.DeleteFunc(list, func(d delivery) bool { return !d.forUser && recent.After(d.id) })
		all[p] = list[max(0, len(list)-maxDeliveries):]
	}
}

// sharedDeliveries records the deliveries to all connections of a bridge. Its methods are safe for concurrent use.
type sharedDeliveries struct {
	mu  sync.Mutex
	all deliveries
}

func (s *sharedDeliveries) add(p place, d delivery) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.all == nil {
		s.all = deliveries{}
	}
	s.all.add(p, d)
}

func (s *sharedDeliveries) snapshot() deliveries {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := deliveries{}
	for p, list := range s.all {
		all[p] = slices.Clone(list)
	}
	return all
}

// recordDelivery records that a message, its edit or its deletion was sent to the client.
func (s *session) recordDelivery(e client.Event) {
	p := s.placeOfMessage(e)
	d := delivery{id: parseEventID(cmp.Or(e.Of, e.ID)), text: digestOf(e.Text), forUser: e.Mention, own: e.Owner == s.owner}
	d.ping = s.receipts.schedulePing(e.Mention && !s.bot)
	s.shown.add(p, d)
	s.receipts.runAfterAck(func() { s.server.delivered.add(p, d) })
}

// sendReceiptPing sends a PING if one is needed to confirm delivery. It does nothing while lines are buffered for a
// labeled response.
func (s *session) sendReceiptPing() {
	if len(s.out.lines) > 0 {
		return
	}
	if token := s.receipts.nextPingToken(); token != "" {
		s.wire.write(makeLine("", "PING", token))
	}
}

const receiptPrefix = "received-"

// receiptTracker uses numbered PINGs to determine which lines a client has received, because a write can succeed even
// if the client is gone. A PONG proves that the client has received every line before the matching PING.
type receiptTracker struct {
	needed, sent, answered int // sequence numbers of the latest PING that was scheduled, sent and answered
	urgent                 bool
	waiting                []pongCallback
}

type pongCallback struct {
	ping int
	run  func()
}

// schedulePing schedules a PING and returns its sequence number. Unless urgent is true, the PING is not sent until
// the client has answered the earlier PINGs.
func (r *receiptTracker) schedulePing(urgent bool) int {
	r.needed = r.sent + 1
	r.urgent = r.urgent || urgent
	return r.needed
}

// nextPingToken returns the token of the PING that is due and marks that PING as sent. It returns "" if none is due.
func (r *receiptTracker) nextPingToken() string {
	if r.needed == r.sent || (r.answered < r.sent && !r.urgent) {
		return ""
	}
	r.sent, r.urgent = r.needed, false
	return receiptPrefix + formatInt(r.sent)
}

// isAllAcked reports whether the client has acknowledged all messages sent so far.
func (r *receiptTracker) isAllAcked() bool { return r.answered == r.needed }

// runAfterAck calls f once the client has acknowledged all messages sent so far, or when flush is called. It drops f
// if maxPongCallbacks callbacks are already waiting.
func (r *receiptTracker) runAfterAck(f func()) {
	if r.isAllAcked() {
		f()
	} else if len(r.waiting) < maxPongCallbacks {
		r.waiting = append(r.waiting, pongCallback{r.needed, f})
	}
}

// recordPong records the acknowledgement in the parameters of a PONG and runs the callbacks that were waiting for it.
func (r *receiptTracker) recordPong(params []string) {
	for _, token := range params {
		digits, ours := strings.CutPrefix(token, receiptPrefix)
		if n, err := strconv.Atoi(digits); ours && err == nil && n <= r.sent {
			r.answered = max(r.answered, n)
		}
	}
	r.runCallbacks(r.answered)
}

// flush runs all waiting callbacks without marking any message as acknowledged.
func (r *receiptTracker) flush() { r.runCallbacks(r.needed) }

func (r *receiptTracker) runCallbacks(ping int) {
	for len(r.waiting) > 0 && r.waiting[0].ping <= ping {
		first := r.waiting[0]
		r.waiting = r.waiting[1:]
		first.run()
	}
}

func (r *receiptTracker) isAcked(d delivery) bool { return d.ping <= r.answered }
