package model

import "slices"

// transition is the context for applying one move to a State.
type transition struct {
	*State
	cfg      *Config
	entry    Entry     // the entry that is being applied
	executed uint8     // number of the entry's commands executed so far
	violated string    // the first invariant that the move violated
	trace    *[]string // description of the effects; may be nil
}

func (w *transition) isEnabled(r Rule) bool { return w.cfg.isEnabled(r) }

// reportViolation records that an invariant was violated. Only the first violation is retained.
func (w *transition) reportViolation(invariant string) {
	if w.violated == "" && (w.cfg.OnlyInvariant == "" || w.cfg.OnlyInvariant == invariant) {
		w.violated = invariant
	}
}

func (w *transition) ttl(m *StateMachine) uint8         { return w.cfg.TTL[m.Settings] }
func (w *transition) gracePeriod(m *StateMachine) uint8 { return w.cfg.Grace[m.Settings] }

// leaseDeadline returns the cluster time at which the lease of incarnation i expires.
func (w *transition) leaseDeadline(m *StateMachine, i uint8) uint8 {
	inc := m.Inc[i]
	if !w.isEnabled(TTLInForceThen) && !inc.Extended {
		return inc.Renewed + w.ttl(m)
	}
	return inc.Deadline
}

// graceDeadline returns the cluster time at which the grace period of nickname k expires.
func (w *transition) graceDeadline(m *StateMachine, k uint8) uint8 {
	if !w.isEnabled(GraceFixed) {
		return m.Name[k].Since + w.gracePeriod(m)
	}
	return m.Name[k].Until
}

// isHeld reports whether any session holds nickname k.
func (m *StateMachine) isHeld(k uint8) bool {
	return slices.Contains(m.SessionNick[1:], k)
}

// hasDueExpiry reports whether a Tick at the given time would expire a lease or a grace period.
func (w *transition) hasDueExpiry(m *StateMachine, now uint8) bool {
	for i := uint8(1); i <= w.Incs; i++ {
		if m.Inc[i].Status == live && w.leaseDeadline(m, i) <= now {
			return true
		}
	}
	for k := uint8(1); k <= w.cfg.Names; k++ {
		if m.Name[k].Owner != 0 && w.graceDeadline(m, k) <= now && !m.isHeld(k) {
			return true
		}
	}
	return false
}

// needsTimestamp reports whether an idle leader must commit its time to the log.
func (w *transition) needsTimestamp(m *StateMachine) bool {
	for i := uint8(1); i <= w.Incs; i++ {
		inc := m.Inc[i]
		if inc.Status == live && (inc.Extended || m.Now-inc.Renewed > (inc.Deadline-inc.Renewed)/2) {
			return true
		}
	}
	return false
}
