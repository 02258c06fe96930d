package fsm

import (
	"slices"
	"strings"

	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/keyring"
	"moniker/fsm/lease"
	"moniker/fsm/profile"
	"moniker/fsm/setting"
	"moniker/fsm/stream"
	"moniker/fsm/turn"
	"moniker/fsm/users"
)

// checkEvents checks an entry's events in order and updates the observer's records.
func (o *observer) checkEvents(t *observedEntry) {
	for i, e := range t.out.Events {
		if e.ID != (id.Event{Index: t.index, Sub: uint32(i + 1)}) || !e.ID.After(o.last) {
			o.recordViolation(oneOrder, "event %d of entry %d is %v, the one before %v", i+1, t.index, e.ID, o.last)
		}
		o.last = e.ID
		if e.At != o.now {
			o.recordViolation(timeFromLog, "event %v happened at %d; it is %d", e.ID, e.At, o.now)
		}
		switch e.Kind {
		case turn.NodeDown:
			o.checkIncarnationEnd(t, e)
		case turn.Granted, turn.Attached:
			o.checkAttach(t, e)
		case turn.Detached:
			o.checkDetach(t, e)
		case turn.Registered, turn.NotRegistered:
			o.recordRegistration(e.Key, e.Kind == turn.Registered)
		case turn.Reserved:
			o.checkNickExpiry(t, e)
			o.checkNickRelease(t, e)
			if e.Cause == turn.ByOperator {
				o.checkNickGrant(t, e)
				o.recordRegistration(e.Key, true)
			}
		case turn.Freed:
			o.checkNickExpiry(t, e)
			o.checkNickRelease(t, e)
			o.checkTeamNickRelease(t, e)
			delete(o.names, e.Key)
			o.removeDepartedGuest(t, e)
		case turn.Said:
			o.checkMessageEvent(t, e)
			if !o.rooms.keepsNothing[e.Place] {
				o.messages[e.Place] = append(o.messages[e.Place], messageRecord{at: e.ID, text: e.Text, by: e.Identity})
			}
		case turn.Expired, turn.Cleared, turn.RoomDeleted:
			o.recordMessageErasure(t, e)
		case turn.Amended:
			o.checkAmendEvent(e)
		case turn.Reacted, turn.Unreacted:
			o.checkFencing(e.Identity, e)
			if e.Kind == turn.Reacted {
				o.checkNotMuted(e.Identity, e)
			}
		case turn.ProfileChanged, turn.IgnoresChanged, turn.PresenceChanged:
			o.checkProfileEvent(e)
			o.recordPushTopic(t, e)
		case turn.KeyAdded, turn.KeyRemoved:
			print := id.Fingerprint(e.Key)
			o.keys[print] = keyring.Key{Print: print, Who: e.Identity, Removed: e.Kind == turn.KeyRemoved}
			if t.isDisowning(e) {
				delete(o.keys, print)
			}
		case turn.Forgotten:
			o.checkUserErasure(t, e)
		}
		o.checkRoomEvent(t, e)
	}
}

// checkIncarnationEnd checks that an incarnation expires only in a Tick, and not before its deadline.
func (o *observer) checkIncarnationEnd(t *observedEntry, e turn.Event) {
	p := o.incs[e.Session.Incarnation]
	if p == nil || !p.live {
		o.recordViolation(fenced, "incarnation %x ends a second time", e.Session.Incarnation)
		return
	}
	if e.Cause == turn.NodeExpired && !p.mayEnd {
		o.recordViolation(neverEarly, "incarnation %x expires at %d in entry %d, and was promised %d; a Tick: %v",
			e.Session.Incarnation, o.now, t.index, p.soonest, t.ticked)
	}
	p.live = false
}

// checkAttach checks the owner and fencing token when a session attaches to a nickname.
func (o *observer) checkAttach(t *observedEntry, e turn.Event) {
	t.touchedNicks[e.Key] = true
	had, owned := o.names[e.Key]
	switch {
	case owned && had.owner != e.Identity:
		o.recordViolation(oneOwner, "%q is %s's and %s sits down on it", e.Key, had.owner, e.Identity)
	case e.Kind == turn.Granted:
		o.checkNickGrant(t, e)
	case !owned || e.Token != had.token:
		o.recordViolation(fenced, "%s joins %q under token %d, which has %d", e.Identity, e.Key, e.Token, had.token)
	}
	o.sessions[e.Session] = sessionRecord{e.Identity, e.Key}
}

func (o *observer) checkNickGrant(t *observedEntry, e turn.Event) {
	t.touchedNicks[e.Key] = true
	if e.Token <= o.newestToken {
		o.recordViolation(fenced, "%q is granted under token %d, after %d", e.Key, e.Token, o.newestToken)
	}
	o.newestToken = max(o.newestToken, e.Token)
	if r := o.findConflictingNick(o.nicks[e.Key], e.Identity); r != "" {
		o.recordViolation(oneOwner, "%q is granted to %s, and %q is %s's", e.Key, e.Identity, r, o.names[r].owner)
	}
	n, owned := o.names[e.Key]
	if !owned {
		o.checkNickLimit(t, e)
	}
	n.owner, n.token = e.Identity, e.Token
	o.names[e.Key] = n
}

// checkNickExpiry checks that a grace period or reservation expires only in a Tick, and not before its deadline. The
// only exception is the limit on nicknames in their grace period.
func (o *observer) checkNickExpiry(t *observedEntry, e turn.Event) {
	if e.Cause != turn.GraceOver && e.Cause != turn.Unused {
		t.touchedNicks[e.Key] = true
		return
	}
	was := o.previous.names[e.Key]
	minGrace, _ := t.settingRange(setting.LeaseGrace)
	switch {
	case o.isExcessGracePeriod(t, e):
	case !t.ticked:
		o.recordViolation(neverEarly, "%q ends in entry %d, which has no Tick", e.Key, t.index)
	case t.touchedNicks[e.Key]:
	case was.State == lease.Held && minGrace > 0, was.State != lease.Held && was.Until > o.now:
		o.recordViolation(neverEarly, "%q ends at %d, and was promised until %d", e.Key, o.now, was.Until)
	}
}

// checkMessageEvent checks that the author of a message may post it. A message without a session must be a tap.
func (o *observer) checkMessageEvent(t *observedEntry, e turn.Event) {
	if e.Session == (id.Session{}) {
		o.checkTapEvent(t, e)
		return
	}
	o.checkAuthorFencing(e)
	o.checkPostAllowed(e)
}

// checkAuthorFencing checks that an event comes from a session of a live incarnation, and carries the current fencing
// token of the session's nickname.
func (o *observer) checkAuthorFencing(e turn.Event) { o.checkFencing(e.Identity, e) }

func (o *observer) checkFencing(who id.Identity, e turn.Event) {
	at, exists := o.sessions[e.Session]
	p := o.incs[e.Session.Incarnation]
	if !exists || at.who != who || p == nil || !p.live || o.names[at.key].token != e.Token {
		o.recordViolation(fenced, "%s speaks as %v under token %d; that session is %+v, the name's token %d", who, e.Session, e.Token, at, o.names[at.key].token)
	}
}

// checkProfileEvent checks the fencing token of a profile or presence change, and records the change. Events for idle
// status are exempt, because they carry no token.
// The revocation of a push topic has no session, and must repeat the preference that the user has set.
func (o *observer) checkProfileEvent(e turn.Event) {
	isRevocation := e.Kind == turn.ProfileChanged && e.Key == string(profile.Push) && e.Session == (id.Session{})
	if isRevocation && e.Text == o.preferences[preferenceKey{e.Identity, e.Key}] {
		return
	}
	if at := o.sessions[e.Session]; e.Kind == turn.PresenceChanged && e.Token == 0 {
		e.Token = o.names[at.key].token
	}
	o.checkAuthorFencing(e)
	switch {
	case e.Kind == turn.ProfileChanged && strings.HasPrefix(e.Key, "#"): // a room's notification level, which the observer does not track
	case e.Kind == turn.ProfileChanged:
		o.preferences[preferenceKey{e.Identity, e.Key}] = e.Text
	case e.Kind == turn.IgnoresChanged:
		if o.ignores[e.Identity] == nil {
			o.ignores[e.Identity] = map[id.Identity]bool{}
		}
		o.ignores[e.Identity][e.To] = !o.ignores[e.Identity][e.To]
	}
}

// checkProfiles checks that the stored preferences and ignore lists of known users match the emitted events.
func (o *observer) checkProfiles(t *observedEntry) {
	for at, text := range o.preferences {
		if _, known := t.s.Users().Get(at.who); !known {
			delete(o.preferences, at)
			continue
		}
		if got, _ := t.s.Profiles().OfUser(at.who).Own(profile.Name(at.name)); got != text {
			o.recordViolation(acked, "%s has %q for %s, and was told %q", at.who, got, at.name, text)
		}
	}
	for who, ignored := range o.ignores {
		if _, known := t.s.Users().Get(who); !known {
			delete(o.ignores, who)
			continue
		}
		for other, on := range ignored {
			if t.s.Profiles().OfUser(who).Ignoring(other) != on {
				o.recordViolation(acked, "%s ignores %s: %v, and was told %v", who, other, !on, on)
			}
		}
	}
}

// checkDeadlines checks that node leases and nicknames expire neither early nor late, and that their state matches
// the emitted events.
func (o *observer) checkDeadlines(t *observedEntry) {
	for inc, p := range o.incs {
		if p.live && p.mustEnd {
			o.recordViolation(neverLate, "incarnation %x lives at %d after a Tick; its deadline was %d", inc, o.now, p.latest)
		}
		if live := t.s.Lease().Live(inc); p.live != live {
			o.recordViolation(neverEarly, "incarnation %x: live %v, as was told %v", inc, live, p.live)
		}
	}
	minGrace, _ := t.settingRange(setting.LeaseGrace)
	for key, n := range t.after.names {
		was := o.previous.names[key]
		if h := o.names[key]; h.owner != n.Owner || h.token != n.Token {
			o.recordViolation(oneOwner, "%q is %s's under %d, as was told %s's under %d", key, n.Owner, n.Token, h.owner, h.token)
		}
		switch {
		case n.Team && n.State == lease.Reserved: // team nicknames do not expire
		case t.ticked && n.State != lease.Held && n.Until < o.now && !t.touchedNicks[key]:
			o.recordViolation(neverLate, "%q is kept at %d after a Tick; its time was over at %d", key, o.now, n.Until)
		case n.State != lease.Grace || t.touchedNicks[key]:
		case was.State == lease.Held && n.Until < o.now.Add(minGrace):
			o.recordViolation(neverEarly, "%q is in grace from %d to %d", key, o.now, n.Until)
		case was.State == lease.Grace && n.Until < was.Until:
			o.recordViolation(neverEarly, "the grace of %q was until %d and is until %d", key, was.Until, n.Until)
		case was.State == lease.Grace && n.Until > was.Until:
			o.recordViolation(neverLate, "the grace of %q was until %d and is until %d", key, was.Until, n.Until)
		}
	}
	for key := range o.names {
		if _, exists := t.after.names[key]; !exists {
			o.recordViolation(neverEarly, "%q is gone, and nobody was told", key)
		}
	}
}

// checkStreams checks that commands are executed exactly once and in order, and that duplicates get the original
// answer.
func (o *observer) checkStreams(t *observedEntry) {
	for i, prop := range t.entry.Proposals {
		a, p := t.out.Answers[i], o.incs[prop.From]
		if prop.Number == 0 {
			continue
		}
		if p == nil || !p.live && !p.wasLive && p.registeredAt != t.index { // an incarnation may begin and end within one entry
			if a.Verdict != stream.Ended {
				o.recordViolation(fenced, "%x, which has ended, is answered %+v", prop.From, a)
			}
			continue
		}
		known, remembered := p.answers[prop.Number]
		switch {
		case a.Verdict == stream.Next && prop.Number != p.executed+1:
			o.recordViolation(exactlyOnce, "command %d of %x is executed after %d", prop.Number, prop.From, p.executed)
		case a.Verdict == stream.Next:
			p.executed++
			p.answers[prop.Number] = a
		case !p.live || !p.wasLive: // the incarnation began or ended in this entry
		case a.Verdict == stream.Gap && prop.Number <= p.executed+1, a.Verdict == stream.Ended:
			o.recordViolation(exactlyOnce, "command %d of %x after %d is answered %+v", prop.Number, prop.From, p.executed, a)
		case a.Verdict == stream.Repeat && remembered && prop.Number+stream.Window > p.executed &&
			(a.Code != known.Code || a.Event != known.Event || a.Token != known.Token):
			o.recordViolation(exactlyOnce, "the repeat of command %d of %x is answered %+v, it was %+v", prop.Number, prop.From, a, known)
		}
	}
}

// checkPosts checks that the answer to each post matches the emitted event, and that the message is in the history.
func (o *observer) checkPosts(t *observedEntry) {
	for i, prop := range t.entry.Proposals {
		a := t.out.Answers[i]
		if a.Code != OK || a.Verdict != stream.Next {
			continue
		}
		switch c := prop.Command.(type) {
		case Attach:
			if _, exists := t.s.Lease().Session(c.Session); !exists && i == len(t.out.Answers)-1 {
				o.recordViolation(acked, "%s was told that she is on %q, and is not", c.Identity, c.Nick.Key)
			}
		case Post:
			o.checkPostAnswer(t, c, a)
		case Tap:
			o.checkTapAnswer(t, c, a)
		}
	}
	for place, all := range o.messages {
		o.checkHistory(t, place, all)
	}
	for who := range o.idempotencyKeys {
		if _, known := t.s.Users().Get(who); !known {
			delete(o.idempotencyKeys, who)
		}
	}
	o.deletedUserPosts = nil
}

func (o *observer) checkPostAnswer(t *observedEntry, c Post, a Answer) {
	before := users.KeyedPost{ID: c.IdempotencyKey, At: a.Event}
	for _, lines := range o.idempotencyKeys {
		if c.IdempotencyKey != "" && slices.Contains(lines, before) {
			return // a retry with the same idempotency key
		}
	}
	if slices.Contains(o.deletedUserPosts, before) {
		return // a retry by a user who was deleted later in this entry
	}
	if a.Event.Index != t.index {
		o.recordViolation(acked, "the author of %q was told %v", c.Text, a.Event)
		return
	}
	if a.Event.Sub == 0 || int(a.Event.Sub) > len(t.out.Events) {
		o.recordViolation(oneOrder, "the author of %q was told %v, everybody %d events", c.Text, a.Event, len(t.out.Events))
		return
	}
	e := t.out.Events[a.Event.Sub-1]
	if e.ID != a.Event || e.Kind != turn.Said || e.Text != c.Text {
		o.recordViolation(oneOrder, "the author of %q was told %v, everybody %+v", c.Text, a.Event, e)
	}
	if e.Token != c.Token || e.Session != c.Session {
		o.recordViolation(fenced, "%v says something under token %d, and it is told as %v's under %d", c.Session, c.Token, e.Session, e.Token)
	}
	if c.IdempotencyKey != "" {
		o.recordIdempotencyKey(t, e, c.IdempotencyKey)
	}
}

// recordIdempotencyKey records the key of a message, and checks that its author has not used the key recently.
func (o *observer) recordIdempotencyKey(t *observedEntry, e turn.Event, key string) {
	post := users.KeyedPost{ID: key, At: e.ID}
	if t.deletedUsers[e.Identity].After(e.ID) {
		o.deletedUserPosts = append(o.deletedUserPosts, post)
		return
	}
	mine := o.idempotencyKeys[e.Identity]
	for _, l := range mine {
		if l.ID == key {
			o.recordViolation(exactlyOnce, "%s says line %s at %v and said it at %v", e.Identity, key, e.ID, l.At)
		}
	}
	mine = append(mine, post)
	o.idempotencyKeys[e.Identity] = mine[max(0, len(mine)-users.MaxKeyedPosts):]
}

// checkHistory checks that a place has all its newest messages, in order.
func (o *observer) checkHistory(t *observedEntry, place string, all []messageRecord) {
	got := t.s.History().Last(place, 1<<20)
	full := int64(t.s.History().Len()) >= t.settingRanges[setting.LimitAllMessages][0]
	if len(got) > len(all) {
		o.recordViolation(acked, "%s has %d messages, of %d that were said", place, len(got), len(all))
		return
	}
	for i, m := range got {
		if want := all[len(all)-len(got)+i]; m.ID != want.at || m.Text != want.text || m.Edited != want.amended {
			o.recordViolation(acked, "%s has %v %q where %v %q was said", place, m.ID, m.Text, want.at, want.text)
			return
		}
	}
	o.checkHistoryEviction(t, place, got, all, full)
	for i := range all {
		all[i].evicted = i < len(all)-len(got)
	}
}

// checkHistoryEviction checks that no message was evicted before a limit was reached.
func (o *observer) checkHistoryEviction(t *observedEntry, place string, got []history.Message, all []messageRecord, full bool) {
	size := 0
	for _, m := range got {
		size += m.Cost()
	}
	had, has := 0, len(got)
	for _, m := range all {
		if !m.evicted {
			had++
		}
	}
	if has < had && !full && int64(has) < t.settingRanges[setting.LimitRoomMessages][0] && int64(size) < t.settingRanges[setting.LimitRoomBytes][0]/2 {
		o.recordViolation(acked, "%s had %d messages and has %d of %d, at no limit", place, had, has, len(all))
	}
}

// checkLimits checks that every limit holds.
func (o *observer) checkLimits(t *observedEntry) {
	for what, l := range t.after.usage {
		if limit := t.settingRanges[l.limit][1]; int64(l.count) > limit && l.count > o.previous.usage[what].count {
			o.recordViolation(bounded, "%s: %d, were %d; the limit is %d", what, l.count, o.previous.usage[what].count, limit)
		}
	}
}
