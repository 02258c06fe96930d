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

// The bounds of the bridge's memory. A message for the user that it forgets stays unread.
const (
	keptDeliveries = 5000   // of each place
	maxUnconfirmed = 20_000 // functions that wait for a PONG
)

// place is a room, or the conversation with an owner.
type place struct{ room, partner string }

func (p place) request(do string) client.Request {
	return client.Request{Do: do, Room: p.room, ToOwner: p.partner}
}

// placeOfMessage returns the place of a message, or of an event about one.
func (s *session) placeOfMessage(e client.Event) place {
	if !e.Private {
		return place{room: e.Room}
	}
	_, owner := s.partnerIn(e)
	return place{partner: owner}
}

// delivery is a message that was sent to a client.
type delivery struct {
	id           id.Event
	text         digest // of the text that was sent last, which is "" after a deletion
	forUser, own bool
	ping         int // the number of the PING that follows it
}

type digest [sha256.Size]byte

func digestOf(text string) digest { return sha256.Sum256([]byte(text)) }

// deliveries has the messages that were sent of each place, oldest first.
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

// last returns the newest message of a place, or zero.
func (all deliveries) last(p place) id.Event {
	if len(all[p]) == 0 {
		return id.Event{}
	}
	return all[p][len(all[p])-1].id
}

// add records a delivery. A full place keeps its last page, and the newer ones of the messages for the user.
func (all deliveries) add(p place, d delivery) {
	if i, found := all.search(p, d.id); !found {
		all[p] = slices.Insert(all[p], i, d)
	} else if old := &all[p][i]; old.text != d.text {
		*old = d
	}
	if list := all[p]; len(list) > keptDeliveries+pageSize {
		recent := list[len(list)-pageSize].id
		list = slices.DeleteFunc(list, func(d delivery) bool { return !d.forUser && recent.After(d.id) })
		all[p] = list[max(0, len(list)-keptDeliveries):]
	}
}

// ledger has the deliveries to all connections of a bridge. Its methods are safe for concurrent use.
type ledger struct {
	mu  sync.Mutex
	all deliveries
}

func (l *ledger) add(p place, d delivery) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.all == nil {
		l.all = deliveries{}
	}
	l.all.add(p, d)
}

func (l *ledger) snapshot() deliveries {
	l.mu.Lock()
	defer l.mu.Unlock()
	all := deliveries{}
	for p, list := range l.all {
		all[p] = slices.Clone(list)
	}
	return all
}

// recordDelivery records that a message, its edit or its deletion was sent to the client.
func (s *session) recordDelivery(e client.Event) {
	p := s.placeOfMessage(e)
	d := delivery{id: eventID(cmp.Or(e.Of, e.ID)), text: digestOf(e.Text), forUser: e.Mention, own: e.Owner == s.owner}
	d.ping = s.receipts.request(e.Mention && !s.bot)
	s.shown.add(p, d)
	s.receipts.then(func() { s.server.delivered.add(p, d) })
}

// askForReceipt sends a PING if one is due. It waits while a labeled response holds back lines.
func (s *session) askForReceipt() {
	if len(s.out.lines) > 0 {
		return
	}
	if token := s.receipts.next(); token != "" {
		s.wire.write(from("", "PING", token))
	}
}

const receiptPrefix = "received-"

// receipts finds out by numbered PINGs which lines a client has received, because a write also succeeds if the client is
// gone. A line that follows a PONG was sent by a client that had all lines before that PING.
type receipts struct {
	needed, sent, answered int // numbers of PINGs
	urgent                 bool
	waiting                []afterPong
}

type afterPong struct {
	ping int
	run  func()
}

// request asks for a PING, and returns its number. Only an urgent PING is sent while another has no answer.
func (r *receipts) request(urgent bool) int {
	r.needed = r.sent + 1
	r.urgent = r.urgent || urgent
	return r.needed
}

// next returns the token of a PING that is to be sent now, or "".
func (r *receipts) next() string {
	if r.needed == r.sent || (r.answered < r.sent && !r.urgent) {
		return ""
	}
	r.sent, r.urgent = r.needed, false
	return receiptPrefix + number(r.sent)
}

// settled reports whether the client has confirmed all messages that were sent so far.
func (r *receipts) settled() bool { return r.answered == r.needed }

// then calls f when the client has confirmed all messages that were sent so far, or at flush.
func (r *receipts) then(f func()) {
	if r.settled() {
		f()
	} else if len(r.waiting) < maxUnconfirmed {
		r.waiting = append(r.waiting, afterPong{r.needed, f})
	}
}

// confirm takes the parameters of a PONG.
func (r *receipts) confirm(params []string) {
	for _, token := range params {
		digits, ours := strings.CutPrefix(token, receiptPrefix)
		if n, err := strconv.Atoi(digits); ours && err == nil && n <= r.sent {
			r.answered = max(r.answered, n)
		}
	}
	r.runUpTo(r.answered)
}

// flush calls all waiting functions, and confirms nothing.
func (r *receipts) flush() { r.runUpTo(r.needed) }

func (r *receipts) runUpTo(ping int) {
	for len(r.waiting) > 0 && r.waiting[0].ping <= ping {
		first := r.waiting[0]
		r.waiting = r.waiting[1:]
		first.run()
	}
}

func (r *receipts) confirmed(d delivery) bool { return d.ping <= r.answered }
