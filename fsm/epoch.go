package fsm

import (
	"errors"
	"math"
	"slices"

	"moniker/fsm/archival"
	"moniker/fsm/audit"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/member"
	"moniker/fsm/setting"
	"moniker/fsm/turn"
)

// NextEpoch turns the state of a cluster that is lost into that of a new cluster, whose only
// node is self. The old one may have gone on after this state. So nothing that it may have
// given out is given out again: every token and every event is newer. People keep what
// they have, and names without a session keep their full time, because their owners may
// have been there since.
//
// It is not a command: the new cluster's log begins after it. If it returns an error, the
// state must not be used.
//
// The result has the changes for the archive. For example, the conversations of all guests are erased.
func (s *State) NextEpoch(cluster string, self member.Member) (b archival.Batch, err error) {
	switch {
	case s.meta.cluster == "":
		return b, errors.New("fsm: this state belongs to no cluster")
	case cluster == "" || cluster == s.meta.cluster || self.ID == "" || self.Name == "":
		return b, errors.New("fsm: a new epoch needs a new cluster with a node")
	case s.meta.epoch == math.MaxUint16:
		return b, errors.New("fsm: there is no epoch after this one")
	}
	s.meta.cluster = cluster
	s.meta.epoch++
	s.meta.applied = id.Index(above(uint64(s.meta.applied), self.Wall, entriesPerSecond))
	token := id.Token(above(uint64(s.lease.Last()), self.Wall, tokensPerSecond))
	b.Add(s.step(func(t *tx) { t.lease.EndAll(t.Turn, t.grace(), token) }))
	for more := true; more; {
		b.Add(s.step(func(t *tx) { more = t.lease.Sweep(t.Turn, TickBudget) }))
	}
	for names := range slices.Chunk(s.lease.Names(), TickBudget) {
		b.Add(s.step(func(t *tx) { t.lease.Regrant(t.Turn, names, t.keep()) }))
	}
	self.Role = member.Voter
	self.Version = s.meta.level
	self.Incarnation = 0
	b.Add(s.step(func(t *tx) { t.members.Replace(t.Turn, self) }))
	return b, s.Invariants()
}

// RecordAct adds the act that has begun an epoch to the record of operators' acts, if the feature level has
// that record. Like NextEpoch, which it follows, it is not a command.
func (s *State) RecordAct(a audit.Act) {
	if s.Level() < KindBeginAct.Level() {
		return
	}
	s.step(func(t *tx) {
		a.ID = t.Emit(turn.Event{Kind: turn.ActBegun})
		t.acts.Begin(t.Turn, a)
	})
}

// ClearAges ends retention.age and the ages of rooms, so that an old state loses no messages when it runs again.
// Rooms that keep nothing stay so. Like NextEpoch, which it follows, it is not a command.
func (s *State) ClearAges() {
	s.step(func(t *tx) {
		if t.Retention().Age > 0 {
			SetSetting{Name: setting.RetentionAge}.run(t)
		}
		for _, r := range t.rooms.Rooms() {
			if r.Keeps > 0 {
				Retain{Room: r.Name}.run(t)
			}
		}
	})
}

// RepeatErasures removes from the history what a newer archive knows to be deleted or erased. Like NextEpoch, which it
// follows, it is not a command.
func (s *State) RepeatErasures(b archival.Batch) {
	s.step(func(t *tx) {
		for _, r := range b.Rows {
			emptied, _ := t.history.Replace(t.Turn, r.Place, r.Message, t.historyLimits())
			t.outgrown(emptied)
		}
		for _, e := range b.Erasures {
			t.repeatErasure(e)
		}
		t.textErased()
	})
}

func (t *tx) repeatErasure(e archival.Erasure) {
	if e.OfPerson() {
		t.endConversations(t.history.Forget(t.Turn, []id.Identity{e.Who}))
		return
	}
	places := []string{e.Place}
	if e.Place == "" {
		places = t.history.Keys()
	}
	for _, place := range places {
		t.history.Remove(t.Turn, place, func(m *history.Message) bool { return e.Covers(&archival.Row{Place: place, Message: *m}) })
	}
}

// step changes the state as an entry of its own does, so that the events of a large state are
// not all in memory at once.
func (s *State) step(do func(*tx)) archival.Batch {
	s.meta.applied++
	s.turn.Begin(s.meta.applied, s.meta.now, s.meta.wall)
	t := &tx{State: s, Turn: &s.turn}
	do(t)
	t.followUp(0)
	s.roll([]byte(s.meta.cluster), Outcome{Events: t.Events})
	return t.changes.Batch
}

// More of them than a cluster uses in a second. Indexes stay below 2^53, the largest number
// that every reader of JSON can count to.
const (
	tokensPerSecond  = 1 << 32
	entriesPerSecond = 1 << 20
)

// above returns a number that no cluster before this one has given out. last is the newest one
// in the state, but its cluster may have gone on. Others may have begun with this state as well,
// or with a later one, because a backup can be restored twice. So each epoch begins at the time
// of day. If the clock does not fit to last, the epoch begins far above last.
func above(last uint64, now id.Wall, perSecond uint64) uint64 {
	const second = 1_000_000
	if n := uint64(max(now, 0)/second) * perSecond; n >= last+perSecond {
		return n
	}
	return last + 1<<32
}
