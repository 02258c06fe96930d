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
	"moniker/test/sim"
	"moniker/test/support/ledger"
)

// user is an identity and its nickname.
type user struct {
	who  id.Identity
	name string
}

// message is an acknowledged post.
type message struct {
	place, text string
	id          id.Event
	partner     user
}

// Writer simulates both a user who posts to rooms and sends direct messages, and an operator who erases messages. It
// is not safe for concurrent use.
//
// An erasure that got no response may take effect at any later time. The checker would then have to accept the loss
// of any later message of the same user or room. After such an erasure, the writer therefore switches to a new
// identity or a new room.
type Writer struct {
	recorder *Recorder
	rand     *rand.Rand
	user
	node   *cluster.Node
	seat   *cluster.Seat // the writer's session on its current node; may be nil
	posted []message
	next   []ledger.Kind // upcoming kinds, shuffled in batches so that even a short run has every kind
}

// NewWriter returns a writer with a new identity.
func (b *Recorder) NewWriter(r *rand.Rand) *Writer {
	w := &Writer{recorder: b, rand: r}
	w.switchIdentity()
	return w
}

func (w *Writer) switchIdentity() {
	w.Leave()
	w.name, w.posted = w.recorder.uniqueName(), nil
	w.who = id.Identity("SHA256:" + w.name)
}

// Leave ends the writer's session, if it has one.
func (w *Writer) Leave() {
	if w.seat != nil {
		ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
		defer cancel()
		_, _ = w.seat.Leave(ctx, fsm.ReleasedNick) // on failure the node keeps retrying
	}
	w.seat = nil
}

// DoRandom performs one random operation. It usually reuses the writer's current session, and otherwise connects to
// the fallback node.
func (w *Writer) DoRandom(fallback *cluster.Node) {
	if !w.ensureSession(fallback) {
		return
	}
	if len(w.next) == 0 {
		w.next = slices.Concat(ledger.Kinds(), slices.Repeat([]ledger.Kind{ledger.Post}, 24), slices.Repeat([]ledger.Kind{ledger.Edit, ledger.Delete}, 3))
		w.rand.Shuffle(len(w.next), func(i, j int) { w.next[i], w.next[j] = w.next[j], w.next[i] })
	}
	if len(w.posted) == 0 {
		w.post()
		return
	}
	w.perform(w.next[0])
	w.next = w.next[1:]
}

// Do performs one operation of the given kind, and connects to the fallback node if it needs a new session. It first
// posts a message if the writer has not posted any.
func (w *Writer) Do(kind ledger.Kind, fallback *cluster.Node) {
	if w.ensureSession(fallback) && len(w.posted) == 0 {
		w.post()
	}
	if w.seat != nil && len(w.posted) > 0 {
		w.perform(kind)
	}
}

// ensureSession logs in on the fallback node if the writer has no session, and occasionally even if it has one. It
// reports whether the writer has a session afterwards.
func (w *Writer) ensureSession(fallback *cluster.Node) bool {
	if w.seat != nil && w.seat.Holds().Attached && w.rand.IntN(10) > 0 {
		return true
	}
	w.Leave()
	ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
	defer cancel()
	w.node, w.seat = fallback, fallback.Open(w.who, "", func() {})
	if a, err := w.seat.Claim(ctx, sim.Nick(w.name)); err != nil || a.Code != fsm.OK {
		w.Leave()
		return false
	}
	return true
}

func (w *Writer) perform(kind ledger.Kind) {
	h, some, recent := w.seat.Holds(), w.posted[w.rand.IntN(len(w.posted))], w.posted[len(w.posted)-1-w.rand.IntN(min(len(w.posted), 4))]
	op := ledger.Op{Kind: kind}
	switch kind {
	case ledger.Post:
		w.post()
	case ledger.Edit:
		op.Of, op.Text = recent.text, w.recorder.uniqueName()
		w.propose(&op, fsm.Amend{Session: h.Session, Token: h.Token, Place: recent.place, Of: recent.id, Text: op.Text})
	case ledger.Delete: // the message may no longer be in memory
		op.Of = some.text
		w.propose(&op, fsm.DeleteMessage{
			Session: h.Session, Token: h.Token, Place: some.place, Of: some.id, From: w.who, Nick: w.name, To: some.partner.who, ToNick: some.partner.name,
		})
	case ledger.Expire:
		old := w.posted[w.rand.IntN(1+len(w.posted)/3)]
		op.Place, op.Through = old.place, int64(old.id.Index)
		expire := fsm.Expire{Watermarks: []fsm.Watermark{{Place: old.place, Through: archival.End(old.id.Index)}}}
		w.node.View(func(s *fsm.State) { expire.Under = s.Retention() })
		w.propose(&op, expire)
	default:
		w.erase(&op)
	}
}

// erase erases a user, a room, or a user's messages in a room.
func (w *Writer) erase(op *ledger.Op) {
	slot := w.rand.IntN(2)
	switch op.Kind {
	case ledger.Clear:
		op.Who, op.Place = string(w.who), w.room(slot)
		w.propose(op, fsm.Clear{Room: op.Place, Who: w.who})
	case ledger.Forget:
		op.Who = string(w.who)
		w.propose(op, fsm.ForgetUser{Who: w.who})
		w.Leave()
	case ledger.DeleteRoom: // only room 1 is deleted, so that room 0 accumulates old messages
		op.Place = w.room(1)
		w.propose(op, fsm.DeleteRoom{Room: op.Place})
	}
	switch {
	case op.Outcome == ledger.Unknown && op.Kind == ledger.DeleteRoom:
		name := "#" + w.recorder.uniqueName()
		w.recorder.withLock(func() { w.recorder.rooms[1] = name })
	case op.Outcome == ledger.Unknown, op.Kind == ledger.Forget && w.rand.IntN(2) == 0:
		w.switchIdentity()
	case op.Outcome == ledger.Done:
		w.posted = slices.DeleteFunc(w.posted, func(m message) bool { return op.Place == "" || op.Place == m.place })
	}
}

func (w *Writer) room(slot int) (name string) {
	w.recorder.withLock(func() { name = w.recorder.rooms[slot] })
	return name
}

// post sends a message to a room, or a direct message to the writer that posted last.
func (w *Writer) post() {
	h, m := w.seat.Holds(), message{place: w.room(w.rand.IntN(4) / 3), text: w.recorder.uniqueName()}
	w.recorder.withLock(func() { m.partner, w.recorder.lastPoster = w.recorder.lastPoster, w.user })
	post := fsm.Post{Session: h.Session, Token: h.Token, Text: m.text}
	if m.partner.who != "" && m.partner != w.user && w.rand.IntN(4) == 0 {
		m.place, post.To, post.Owner = room.Conversation(w.who, m.partner.who), m.partner.name, m.partner.who
	} else {
		m.partner, post.Room = user{}, m.place
		in := false
		w.node.View(func(s *fsm.State) { in = s.Rooms().In(m.place, w.who) })
		if !in {
			w.send(fsm.Join{Session: h.Session, Token: h.Token, Room: m.place, Skeletons: [2]string{m.place, m.place}})
		}
	}
	op := ledger.Op{Kind: ledger.Post, Who: string(w.who), Partner: string(m.partner.who), Place: m.place, Text: m.text}
	m.id = w.propose(&op, post)
	if op.Outcome == ledger.Done {
		w.posted = append(w.posted, m)
	}
}

// propose proposes cmd, and records op and its outcome in the ledger.
func (w *Writer) propose(op *ledger.Op, cmd fsm.Command) id.Event {
	op.Span = ledger.Span{From: int64(w.recorder.newest()) + 1, To: ledger.Never}
	var i int
	w.recorder.withLock(func() { i, w.recorder.ledger.Ops = len(w.recorder.ledger.Ops), append(w.recorder.ledger.Ops, *op) })
	at, outcome := w.send(cmd)
	op.Outcome = outcome
	switch {
	case outcome != ledger.Done:
		if w.node.Health().State != cluster.Serving || outcome == ledger.Unknown {
			defer w.Leave()
		}
	case !at.IsZero():
		op.Span = SingleIndexSpan(at.Index)
	default:
		op.To = int64(AppliedIndex(w.node))
	}
	if op.Kind == ledger.Clear {
		w.node.View(func(s *fsm.State) {
			op.After = int64(s.Applied())
			if r, exists := s.Rooms().Room(op.Place); exists {
				op.After = int64(r.Made.Index)
			}
		})
	}
	w.recorder.withLock(func() { w.recorder.ledger.Ops[i] = *op })
	return at
}

func (w *Writer) send(cmd fsm.Command) (id.Event, ledger.Outcome) {
	ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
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
