package scribe

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"

	"moniker/cluster"
	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/test/ledger"
	"moniker/test/sim"
)

// person is an identity with its name.
type person struct {
	who  id.Identity
	name string
}

// message is an acknowledged post.
type message struct {
	place, text string
	id          id.Event
	partner     person
}

// Writer is a user who talks in rooms and in private, and an operator who erases. One goroutine uses it.
//
// An erasure without an answer may take effect at any later time, so it would excuse the loss of all that
// follows. The writer then continues as another person, or in another room.
type Writer struct {
	book *Book
	rand *rand.Rand
	person
	node *cluster.Node
	seat *cluster.Seat // on node; may be nil
	said []message
	next []ledger.Kind // the rest of a shuffled deck, so that a short run has every kind
}

// NewWriter returns a writer with a new identity.
func (b *Book) NewWriter(r *rand.Rand) *Writer {
	w := &Writer{book: b, rand: r}
	w.becomeAnother()
	return w
}

func (w *Writer) becomeAnother() {
	w.Leave()
	w.name, w.said = w.book.unique(), nil
	w.who = id.Identity("SHA256:" + w.name)
}

// Leave ends the writer's session, if it has one.
func (w *Writer) Leave() {
	if w.seat != nil {
		ctx, cancel := context.WithTimeout(context.Background(), patience)
		defer cancel()
		_, _ = w.seat.Leave(ctx, fsm.GaveUp) // the node goes on trying
	}
	w.seat = nil
}

// Act does one random act. It mostly stays with the node of its session, and otherwise uses other.
func (w *Writer) Act(other *cluster.Node) {
	if !w.connect(other) {
		return
	}
	if len(w.next) == 0 {
		w.next = slices.Concat(ledger.Kinds(), slices.Repeat([]ledger.Kind{ledger.Post}, 24), slices.Repeat([]ledger.Kind{ledger.Edit, ledger.Delete}, 3))
		w.rand.Shuffle(len(w.next), func(i, j int) { w.next[i], w.next[j] = w.next[j], w.next[i] })
	}
	if len(w.said) == 0 {
		w.post()
		return
	}
	w.do(w.next[0])
	w.next = w.next[1:]
}

// Do does one act of a kind, as Act does. It posts first if the act needs a message.
func (w *Writer) Do(kind ledger.Kind, other *cluster.Node) {
	if w.connect(other) && len(w.said) == 0 {
		w.post()
	}
	if w.seat != nil && len(w.said) > 0 {
		w.do(kind)
	}
}

// connect reports whether the writer has a session.
func (w *Writer) connect(other *cluster.Node) bool {
	if w.seat != nil && w.seat.Holds().Attached && w.rand.IntN(10) > 0 {
		return true
	}
	w.Leave()
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	w.node, w.seat = other, other.Open(w.who, "", func() {})
	if a, err := w.seat.Take(ctx, sim.Name(w.name)); err != nil || a.Code != fsm.OK {
		w.Leave()
		return false
	}
	return true
}

func (w *Writer) do(kind ledger.Kind) {
	h, some, recent := w.seat.Holds(), w.said[w.rand.IntN(len(w.said))], w.said[len(w.said)-1-w.rand.IntN(min(len(w.said), 4))]
	act := ledger.Act{Kind: kind}
	switch kind {
	case ledger.Post:
		w.post()
	case ledger.Edit:
		act.Of, act.Text = recent.text, w.book.unique()
		w.propose(&act, fsm.Amend{Session: h.Session, Token: h.Token, Place: recent.place, Of: recent.id, Text: act.Text})
	case ledger.Delete: // the state may no longer have it
		act.Of = some.text
		w.propose(&act, fsm.DeleteMessage{
			Session: h.Session, Token: h.Token, Place: some.place, Of: some.id, From: w.who, Nick: w.name, To: some.partner.who, ToNick: some.partner.name,
		})
	case ledger.Expire:
		old := w.said[w.rand.IntN(1+len(w.said)/3)]
		act.Place, act.Through = old.place, int64(old.id.Index)
		expire := fsm.Expire{Floors: []fsm.Floor{{Place: old.place, Through: archival.End(old.id.Index)}}}
		w.node.View(func(s *fsm.State) { expire.Under = s.Retention() })
		w.propose(&act, expire)
	default:
		w.erase(&act)
	}
}

// erase erases a person, a room, or what a person has said in a room.
func (w *Writer) erase(act *ledger.Act) {
	slot := w.rand.IntN(2)
	switch act.Kind {
	case ledger.Clear:
		act.Who, act.Place = string(w.who), w.room(slot)
		w.propose(act, fsm.Clear{Room: act.Place, Who: w.who})
	case ledger.Forget:
		act.Who = string(w.who)
		w.propose(act, fsm.ForgetPerson{Who: w.who})
		w.Leave()
	case ledger.DeleteRoom: // the other room keeps old messages
		act.Place = w.room(1)
		w.propose(act, fsm.DeleteRoom{Room: act.Place})
	}
	switch {
	case act.Outcome == ledger.Unknown && act.Kind == ledger.DeleteRoom:
		name := "#" + w.book.unique()
		w.book.locked(func() { w.book.rooms[1] = name })
	case act.Outcome == ledger.Unknown, act.Kind == ledger.Forget && w.rand.IntN(2) == 0:
		w.becomeAnother()
	case act.Outcome == ledger.Done:
		w.said = slices.DeleteFunc(w.said, func(m message) bool { return act.Place == "" || act.Place == m.place })
	}
}

func (w *Writer) room(slot int) (name string) {
	w.book.locked(func() { name = w.book.rooms[slot] })
	return name
}

// post posts in a room, or to the writer that has posted last.
func (w *Writer) post() {
	h, m := w.seat.Holds(), message{place: w.room(w.rand.IntN(4) / 3), text: w.book.unique()}
	w.book.locked(func() { m.partner, w.book.last = w.book.last, w.person })
	post := fsm.Post{Session: h.Session, Token: h.Token, Text: m.text}
	if m.partner.who != "" && m.partner != w.person && w.rand.IntN(4) == 0 {
		m.place, post.To, post.Owner = room.Conversation(w.who, m.partner.who), m.partner.name, m.partner.who
	} else {
		m.partner, post.Room = person{}, m.place
		in := false
		w.node.View(func(s *fsm.State) { in = s.Rooms().In(m.place, w.who) })
		if !in {
			w.send(fsm.Join{Session: h.Session, Token: h.Token, Room: m.place, Skeletons: [2]string{m.place, m.place}})
		}
	}
	act := ledger.Act{Kind: ledger.Post, Who: string(w.who), Partner: string(m.partner.who), Place: m.place, Text: m.text}
	m.id = w.propose(&act, post)
	if act.Outcome == ledger.Done {
		w.said = append(w.said, m)
	}
}

// propose sends the command of an act, and records the act with its outcome.
func (w *Writer) propose(act *ledger.Act, cmd fsm.Command) id.Event {
	act.Span = ledger.Span{From: int64(w.book.newest()) + 1, To: ledger.Never}
	var i int
	w.book.locked(func() { i, w.book.ledger.Acts = len(w.book.ledger.Acts), append(w.book.ledger.Acts, *act) })
	at, outcome := w.send(cmd)
	act.Outcome = outcome
	switch {
	case outcome != ledger.Done:
		if w.node.Health().Standing != cluster.Serving || outcome == ledger.Unknown {
			defer w.Leave()
		}
	case !at.IsZero():
		act.Span = At(at.Index)
	default:
		act.To = int64(Applied(w.node))
	}
	if act.Kind == ledger.Clear {
		w.node.View(func(s *fsm.State) {
			act.After = int64(s.Applied())
			if r, exists := s.Rooms().Room(act.Place); exists {
				act.After = int64(r.Made.Index)
			}
		})
	}
	w.book.locked(func() { w.book.ledger.Acts[i] = *act })
	return at
}

func (w *Writer) send(cmd fsm.Command) (id.Event, ledger.Outcome) {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	a, err := w.node.Propose(ctx, cmd)
	switch {
	case errors.Is(err, cluster.ErrUnknown):
		return id.Event{}, ledger.Unknown
	case err != nil || a.Code != fsm.OK:
		return id.Event{}, ledger.Refused
	}
	return a.Event, ledger.Done
}
