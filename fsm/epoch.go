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

// NextEpoch turns the state of a lost cluster into the state of a new cluster with the given member as its only node.
// The old cluster may have advanced beyond this state, so the new epoch's fencing tokens and event IDs start above
// any that the old cluster could have issued. Users retain their data. The expiry timers of nicknames without a
// session restart, because their owners may have been online since this state was saved.
//
// NextEpoch is not a command. The new cluster's log begins after it. If it returns an error, the state must not be
// used.
//
// The returned batch holds the changes to apply to the archive, such as the erasure of all guests' conversations.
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
	s.meta.applied = id.Index(epochCounterStart(uint64(s.meta.applied), self.Wall, entriesPerSecond))
	token := id.Token(epochCounterStart(uint64(s.lease.Last()), self.Wall, tokensPerSecond))
	b.Add(s.applySyntheticEntry(func(t *tx) { t.lease.EndAll(t.Turn, t.gracePeriod(), token) }))
	for more := true; more; {
		b.Add(s.applySyntheticEntry(func(t *tx) { more = t.lease.Sweep(t.Turn, TickBudget) }))
	}
	for names := range slices.Chunk(s.lease.Nicks(), TickBudget) {
		b.Add(s.applySyntheticEntry(func(t *tx) { t.lease.Regrant(t.Turn, names, t.nickExpiryPeriods()) }))
	}
	self.Role = member.Voter
	self.Version = s.meta.level
	self.Incarnation = 0
	b.Add(s.applySyntheticEntry(func(t *tx) { t.members.Replace(t.Turn, self) }))
	return b, s.Invariants()
}

// RecordAuditEntry adds an audit entry for the admin action that began an epoch, if the feature level has an audit log.
// It is not a command, and is called directly after NextEpoch.
func (s *State) RecordAuditEntry(a audit.Entry) {
	if s.Level() < KindBeginAuditEntry.Level() {
		return
	}
	s.applySyntheticEntry(func(t *tx) {
		a.ID = t.Emit(turn.Event{Kind: turn.AuditEntryBegun})
		t.auditLog.Begin(t.Turn, a)
	})
}

// ClearAges disables the retention.age setting and the retention periods of rooms, so that the messages of a restored
// backup do not expire. Rooms that are set to retain no messages are unchanged. ClearAges is not a command, and is
// called directly after NextEpoch.
func (s *State) ClearAges() {
	s.applySyntheticEntry(func(t *tx) {
		if t.Retention().Age > 0 {
			SetSetting{Name: setting.RetentionAge}.run(t)
		}
		for _, r := range t.rooms.Rooms() {
			if r.Retention > 0 {
				Retain{Room: r.Name}.run(t)
			}
		}
	})
}

// suspendedBy marks the row of the allowlist setting while logins are suspended. It is no key's identity.
const suspendedBy id.Identity = "restore"

// SuspendLogins makes LoginsSuspended true if the allowlist is on, because a key may have been removed since this
// state was saved. It is not a command, and is called directly after NextEpoch.
func (s *State) SuspendLogins() {
	if s.setting.Get(setting.Allowlist) == 1 {
		s.applySyntheticEntry(func(t *tx) { SetSetting{Name: setting.Allowlist, Value: 1, By: suspendedBy}.run(t) })
	}
}

// LoginsSuspended reports whether nodes must refuse every login, even an operator's. A SetSetting for the allowlist
// ends that. Only Tap depends on the result, so users keep their keys, rights and push topics, and the mark works at
// every feature level.
func (s *State) LoginsSuspended() bool {
	row, _ := s.setting.Row(setting.Allowlist)
	return row.By == suspendedBy
}

// RepeatErasures applies the deletions and erasures from a newer archive to the in-memory history. It is not a
// command, and is called directly after NextEpoch.
func (s *State) RepeatErasures(b archival.Batch) {
	s.applySyntheticEntry(func(t *tx) {
		for _, r := range b.Rows {
			emptied, _ := t.history.Replace(t.Turn, r.Place, r.Message, t.historyLimits())
			t.handleEvictedConversations(emptied)
		}
		for _, e := range b.Erasures {
			t.reapplyErasure(e)
		}
		t.markTextErased()
	})
}

func (t *tx) reapplyErasure(e archival.Erasure) {
	if e.OfUser() {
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

// applySyntheticEntry runs a function as if it were a separate log entry, and returns the changes for the archive.
// Splitting work into such entries avoids holding all events of a large state in memory at once.
func (s *State) applySyntheticEntry(do func(*tx)) archival.Batch {
	s.meta.applied++
	s.turn.Begin(s.meta.applied, s.meta.now, s.meta.wall)
	t := &tx{State: s, Turn: &s.turn}
	do(t)
	t.propagateEvents(0)
	s.updateRollingHash([]byte(s.meta.cluster), Outcome{Events: t.Events})
	return t.changes.Batch
}

// These constants are upper bounds on the fencing tokens and log indexes that a cluster uses per second. Indexes stay
// below 2^53, so that every JSON decoder can represent them exactly.
const (
	tokensPerSecond  = 1 << 32
	entriesPerSecond = 1 << 20
)

// epochCounterStart returns the first fencing token or log index of a new epoch. The value must exceed all values
// that earlier clusters issued. last, the newest value in the state, is not a safe bound: the old cluster may have
// advanced further, and a backup can be restored twice. The result is therefore derived from the wall clock. If the
// clock-based value is not safely above last, the result is last plus a large margin.
func epochCounterStart(last uint64, now id.Wall, perSecond uint64) uint64 {
	const second = 1_000_000
	if n := uint64(max(now, 0)/second) * perSecond; n >= last+perSecond {
		return n
	}
	return last + 1<<32
}
