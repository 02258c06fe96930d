package year

import (
	"fmt"

	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/turn"
)

const (
	gracePeriod        = 10 * id.Minute
	registrationPeriod = 90 * id.Day
	maxExpiryDelay     = 2 * id.Second // how late a grace period or a registration may expire
)

// nickState is the state of a nickname according to the events so far.
type nickState struct {
	owner          id.Identity
	token          id.Token
	registered     bool
	reserved       bool
	sessions       map[id.Session]bool
	lastSessionEnd id.Time // when the nickname's last session ended
	reservedAt     id.Time // when the nickname was reserved
}

// ownershipPeriod records the owner of a nickname from a log index onward. The owner is empty while the nickname is
// free.
type ownershipPeriod struct {
	from  id.Index
	owner id.Identity
}

// ownershipModel tracks nickname ownership from events and checks its invariants. It is independent of the state
// machine's implementation.
type ownershipModel struct {
	all        map[string]*nickState
	down       map[id.Incarnation]id.Time // the time at which each ended incarnation went down
	last       id.Token
	periods    map[string][]ownershipPeriod
	violations []string
}

// replayOwnership builds an ownership model from events in log order, and applies each epoch at its starting index.
func replayOwnership(events []turn.Event, epochs ...epoch) *ownershipModel {
	n := &ownershipModel{all: map[string]*nickState{}, down: map[id.Incarnation]id.Time{}, periods: map[string][]ownershipPeriod{}}
	for _, e := range events {
		for len(epochs) > 0 && epochs[0].first <= e.ID.Index {
			n.beginEpoch(epochs[0])
			epochs = epochs[1:]
		}
		switch {
		case e.Kind == turn.NodeDown:
			n.down[e.Session.Incarnation] = e.At
		case e.OfOwnership():
			n.apply(e)
		}
	}
	for _, e := range epochs {
		n.beginEpoch(e)
	}
	return n
}

// beginEpoch checks the nicknames that a new epoch starts with, and copies them into the model. Each nickname must
// keep its owner, and loses its sessions. A nickname that was not reserved must have a new fencing token. Grace
// periods and registration periods restart.
func (m *ownershipModel) beginEpoch(e epoch) {
	last := max(m.last, e.last)
	granted := map[id.Token]bool{}
	for _, s := range e.names {
		nick := m.all[s.Nick.Key]
		if nick == nil || nick.owner != s.Owner || nick.registered != s.Registered || nick.reserved != (s.State == lease.Reserved) {
			m.violations = append(m.violations, fmt.Sprintf("a new epoch has %+v, and it was %+v", s, nick))
			continue
		}
		clear(nick.sessions)
		full := gracePeriod
		if nick.reserved {
			full = registrationPeriod
		}
		nick.lastSessionEnd = s.Until.Add(-full)
		nick.reservedAt = nick.lastSessionEnd
		if !nick.reserved {
			nick.token = s.Token
		}
		if nick.lastSessionEnd < e.at || (!nick.reserved && (s.Token <= last || granted[s.Token])) || nick.token != s.Token {
			m.violations = append(m.violations, fmt.Sprintf("a new epoch has %+v, its time was %v, and the last token %d", s, e.at, last))
		}
		granted[s.Token] = true
		m.last = max(m.last, s.Token)
	}
	if len(e.names) != len(m.all) {
		m.violations = append(m.violations, fmt.Sprintf("a new epoch has %d names of %d", len(e.names), len(m.all)))
	}
}

func (m *ownershipModel) apply(e turn.Event) {
	nick := m.all[e.Key]
	if e.Kind == turn.Granted {
		m.applyGrant(e, nick)
		return
	}
	if nick == nil {
		m.addViolation(e, "the name is free")
		return
	}
	if nick.owner != e.Identity || nick.token != e.Token {
		m.addViolation(e, "it is %s's under token %d", nick.owner, nick.token)
	}
	switch e.Kind {
	case turn.Attached:
		if nick.reserved {
			m.addViolation(e, "it was reserved, and has no new token")
		}
		nick.sessions[e.Session] = true
	case turn.Detached:
		if !nick.sessions[e.Session] {
			m.addViolation(e, "the session is not on it")
		}
		delete(nick.sessions, e.Session)
		end, down := m.down[e.Session.Incarnation]
		if !down {
			end = e.At
		}
		nick.lastSessionEnd = max(nick.lastSessionEnd, end)
	case turn.Registered, turn.NotRegistered:
		nick.registered = e.Kind == turn.Registered
	case turn.Graced, turn.Reserved, turn.Freed:
		m.applyRelease(e, nick)
	}
}

// applyGrant checks and records that a nickname was granted under a new token.
func (m *ownershipModel) applyGrant(e turn.Event, nick *nickState) {
	if nick != nil && (nick.owner != e.Identity || !nick.reserved) {
		m.addViolation(e, "it is %s's", nick.owner)
	}
	if e.Token <= m.last {
		m.addViolation(e, "token %d was granted before", m.last)
	}
	m.last = max(m.last, e.Token)
	m.all[e.Key] = &nickState{
		owner: e.Identity, token: e.Token, registered: nick != nil && nick.registered,
		sessions: map[id.Session]bool{e.Session: true},
	}
	m.periods[e.Key] = append(m.periods[e.Key], ownershipPeriod{e.ID.Index, e.Identity})
}

// applyRelease checks and records that a nickname without sessions entered its grace period, was reserved, or was
// freed.
func (m *ownershipModel) applyRelease(e turn.Event, nick *nickState) {
	if len(nick.sessions) > 0 {
		m.addViolation(e, "it has %d sessions", len(nick.sessions))
	}
	switch e.Cause {
	case turn.GraceOver:
		m.checkOnTime(e, nick.lastSessionEnd.Add(gracePeriod))
		if nick.registered != (e.Kind == turn.Reserved) {
			m.addViolation(e, "registered: %v", nick.registered)
		}
	case turn.Unused:
		m.checkOnTime(e, nick.reservedAt.Add(registrationPeriod))
	}
	switch e.Kind {
	case turn.Reserved:
		nick.reserved, nick.reservedAt = true, e.At
	case turn.Freed:
		delete(m.all, e.Key)
		m.periods[e.Key] = append(m.periods[e.Key], ownershipPeriod{e.ID.Index, ""})
	}
}

// checkOnTime records a violation if e occurred before it was due, or more than maxExpiryDelay later.
func (m *ownershipModel) checkOnTime(e turn.Event, due id.Time) {
	if e.At < due || e.At > due.Add(maxExpiryDelay) {
		m.addViolation(e, "it was due at %v", due)
	}
}

func (m *ownershipModel) addViolation(e turn.Event, format string, args ...any) {
	m.violations = append(m.violations, fmt.Sprintf("%+v: %s", e, fmt.Sprintf(format, args...)))
}

// wasOwnedByOther reports whether a different user owned the nickname at any log index in [from, to].
func (m *ownershipModel) wasOwnedByOther(key string, who id.Identity, from, to id.Index) bool {
	var owner id.Identity
	for _, p := range m.periods[key] {
		if p.from > from && owner != "" && owner != who {
			return true
		}
		if p.from > to {
			return false
		}
		owner = p.owner
	}
	return owner != "" && owner != who
}

// compareWithState returns the differences between the nicknames in a node's state and those in the model.
func (m *ownershipModel) compareWithState(state []lease.Status) (violations []string) {
	for _, s := range state {
		nick := m.all[s.Nick.Key]
		if nick == nil || nick.owner != s.Owner || nick.token != s.Token || nick.registered != s.Registered ||
			nick.reserved != (s.State == lease.Reserved) {
			violations = append(violations, fmt.Sprintf("the state has %+v, and the events say %+v", s, nick))
		}
	}
	if len(state) != len(m.all) {
		violations = append(violations, fmt.Sprintf("the state has %d names, and the events %d", len(state), len(m.all)))
	}
	return violations
}
