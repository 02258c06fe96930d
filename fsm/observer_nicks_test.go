package fsm

import (
	"slices"

	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/setting"
	"moniker/fsm/stream"
	"moniker/fsm/turn"
)

// isAccepted reports whether the entry's proposal at index i was executed and not refused.
func (e *observedEntry) isAccepted(i int) bool {
	return e.out.Answers[i].Code == OK && e.out.Answers[i].Verdict == stream.Next
}

// hasAccepted reports whether an entry has an accepted command of type C that matches.
func hasAccepted[C Command](t *observedEntry, matches func(C) bool) bool {
	for i, p := range t.entry.Proposals {
		if c, ok := p.Command.(C); ok && t.isAccepted(i) && matches(c) {
			return true
		}
	}
	return false
}

// findCause returns the accepted command of type C whose answer names an event of the entry.
func findCause[C Command](t *observedEntry, e turn.Event) (cause C, found bool) {
	for i, p := range t.entry.Proposals {
		if c, ok := p.Command.(C); ok && t.isAccepted(i) && t.out.Answers[i].Event == e.ID {
			return c, true
		}
	}
	return cause, false
}

// claimant returns the user for whom an Attach or Claim is made, and "" for other commands.
func (o *observer) claimant(c Command) id.Identity {
	switch c := c.(type) {
	case Attach:
		return c.Identity
	case Claim:
		return o.sessions[c.Session].who
	}
	return ""
}

func (o *observer) isLive(s id.Session) bool {
	inc := o.incs[s.Incarnation]
	return inc != nil && inc.live
}

func (o *observer) countLiveSessions(who id.Identity) (n int64) {
	for s, row := range o.sessions {
		if row.who == who && o.isLive(s) {
			n++
		}
	}
	return n
}

// nicksOf returns a user's nicknames that are held or registered, and the others, which are in their grace period.
func (o *observer) nicksOf(who id.Identity) (kept, inGrace []string) {
	held := map[string]bool{}
	for s, row := range o.sessions {
		held[row.key] = held[row.key] || o.isLive(s)
	}
	for key, n := range o.names {
		switch {
		case n.owner != who || n.vacated:
		case n.registered || held[key]:
			kept = append(kept, key)
		default:
			inGrace = append(inGrace, key)
		}
	}
	return kept, inGrace
}

// checkDetach checks that a session is evicted only at limit.sessions, and records that it has left its nickname.
func (o *observer) checkDetach(t *observedEntry, e turn.Event) {
	if e.Cause == turn.Evicted && o.countLiveSessions(e.Identity) < t.settingRanges[setting.LimitSessions][0] {
		o.recordViolation(neverEarly, "%v of %s is evicted below the limit", e.Session, e.Identity)
	}
	if n, owned := o.names[e.Key]; owned && e.Cause == turn.Moved {
		n.vacated = true
		o.names[e.Key] = n
	}
	delete(o.sessions, e.Session)
}

func (o *observer) recordRegistration(key string, on bool) {
	if n, owned := o.names[key]; owned {
		n.registered = on
		o.names[key] = n
	}
}

// checkRegistrations checks that registrations match the events, and that only JoinTeam makes a team nickname. It
// records the team nicknames for the next entry.
func (o *observer) checkRegistrations(t *observedEntry) {
	for key, n := range o.names {
		got := t.after.names[key]
		if got.Registered != n.registered {
			o.recordViolation(acked, "%q is registered: %v, by the events %v", key, got.Registered, n.registered)
		}
		if got.Team && !n.team && !hasAccepted(t, func(c JoinTeam) bool { return c.Nick.Key == key }) {
			o.recordViolation(neverLate, "%q becomes a team nickname without a command", key)
		}
		if n.team && !got.Team && !hasAccepted(t, func(c LeaveTeam) bool { return c.Who == n.owner }) {
			o.recordViolation(neverEarly, "%q is no longer a team nickname, and %s has not left", key, n.owner)
		}
		n.team = got.Team
		o.names[key] = n
	}
}

// checkNickLimit checks that a free nickname is granted only to a user who holds or has registered fewer than
// limit.names.
func (o *observer) checkNickLimit(t *observedEntry, e turn.Event) {
	// A guest's login to their own nickname may evict its only session, which frees the nickname for a moment.
	regained := slices.ContainsFunc(t.out.Events, func(f turn.Event) bool {
		return f.Kind == turn.Freed && f.Cause == turn.Evicted && f.Key == e.Key && f.Identity == e.Identity
	})
	kept, _ := o.nicksOf(e.Identity)
	if limit := t.settingRanges[setting.LimitNames][1]; int64(len(kept)) >= limit && !regained {
		o.recordViolation(bounded, "%s has %q and is granted %q; the limit is %d", e.Identity, kept, e.Key, limit)
	}
}

// checkGraceLimit checks that a claim leaves at most limit.names of its user's nicknames in their grace period. It
// checks only an entry's last command, because a later command may start more grace periods.
func (o *observer) checkGraceLimit(t *observedEntry) {
	last := len(t.entry.Proposals) - 1
	if t.after.level < 2 || last < 0 || !t.isAccepted(last) {
		return
	}
	who := o.claimant(t.entry.Proposals[last].Command)
	if _, inGrace := o.nicksOf(who); int64(len(inGrace)) > t.after.values[setting.LimitNames] {
		o.recordViolation(bounded, "after a claim %s has %q in grace", who, inGrace)
	}
}

// isExcessGracePeriod reports whether the limit on grace periods frees the event's nickname. That requires a claim by
// the owner, more than limit.names nicknames in their grace period, and that none of them expires earlier.
func (o *observer) isExcessGracePeriod(t *observedEntry, e turn.Event) bool {
	claimed := hasAccepted(t, func(c Command) bool { return o.claimant(c) == e.Identity })
	_, inGrace := o.nicksOf(e.Identity)
	if t.after.level < 2 || !claimed || !slices.Contains(inGrace, e.Key) || int64(len(inGrace)) <= t.settingRanges[setting.LimitNames][0] {
		return false
	}
	beganEarlier := func(key string) bool { return o.previous.names[key].State == lease.Grace && !t.touchedNicks[key] }
	minGrace, _ := t.settingRange(setting.LeaseGrace)
	until := o.now.Add(minGrace)
	if beganEarlier(e.Key) {
		until = o.previous.names[e.Key].Until
	}
	return !slices.ContainsFunc(inGrace, func(key string) bool { return beganEarlier(key) && o.previous.names[key].Until < until })
}

// checkNickRelease checks the reason for which a nickname is freed or reserved without a grace period.
func (o *observer) checkNickRelease(t *observedEntry, e turn.Event) {
	allowed := true
	switch e.Cause {
	case turn.Nick:
		allowed = o.previous.level < 2
	case turn.Evicted, turn.LinkEnded, turn.ForCommand, turn.KeyGone:
		allowed = false
	case turn.Quit:
		allowed = hasAccepted(t, func(c ReleaseUnusedNick) bool { return c.Key == e.Key }) || hasAccepted(t, func(c Release) bool {
			return slices.ContainsFunc(t.out.Events, func(d turn.Event) bool { return d.Session == c.Session && d.Key == e.Key })
		})
	case turn.Erased:
		allowed = slices.ContainsFunc(t.out.Events, func(f turn.Event) bool { return f.Kind == turn.Forgotten && f.Identity == e.Identity })
	}
	if !allowed && !e.Identity.Guest() {
		o.recordViolation(neverEarly, "%s loses %q without a grace period, for reason %d", e.Identity, e.Key, e.Cause)
	}
}

// checkTeamNickRelease checks that a team nickname is freed only if its owner is erased, has left the team, or gets
// another team nickname.
func (o *observer) checkTeamNickRelease(t *observedEntry, e turn.Event) {
	if !o.names[e.Key].team || e.Cause == turn.Erased {
		return
	}
	left := hasAccepted(t, func(c LeaveTeam) bool { return c.Who == e.Identity })
	renamed := hasAccepted(t, func(c JoinTeam) bool { return c.Nick.Key != e.Key && o.names[c.Nick.Key].owner == e.Identity })
	if !left && !renamed {
		o.recordViolation(neverEarly, "%s loses the team nickname %q for reason %d", e.Identity, e.Key, e.Cause)
	}
}
