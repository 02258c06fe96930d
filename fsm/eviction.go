package fsm

import (
	"slices"

	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/room"
	"moniker/fsm/setting"
	"moniker/fsm/turn"
)

// evictForSession evicts older sessions and users as needed, so that one more session of an identity fits within the
// limits. If the session cannot fit, it returns the refusal and evicts no session.
func (t *tx) evictForSession(who id.Identity, purpose lease.Purpose) (Answer, bool) {
	if _, sessions := t.lease.Counts(); int64(sessions) >= t.setting.Get(setting.LimitAllSessions) {
		return tooMany(t.setting.Get(setting.LimitAllSessions)), false
	}
	evicted, ok := t.displaced(who, purpose)
	if !ok {
		return TooManySessions(t.setting.Get(setting.LimitSessions)), false
	}
	if refusal, ok := t.makeRoomForPerson(who); !ok {
		return refusal, false
	}
	for _, s := range evicted {
		t.lease.Detach(t.Turn, s, t.keep(), turn.GaveWay)
	}
	return Answer{}, true
}

// displaced returns the sessions that must end so that an identity may have one more within
// limit.sessions. It reports false if the new session may not end enough of them.
//
// Below level 3 the weakest sessions end. From level 3 on, sessions on a silent node end first,
// and programs end before terminals. A command ends no session. A pipe ends only programs on a
// silent node, and a bot also other bots.
func (t *tx) displaced(who id.Identity, by lease.Purpose) ([]lease.Session, bool) {
	excess := len(t.lease.Of(who)) + 1 - int(t.setting.Get(setting.LimitSessions))
	if excess <= 0 {
		return nil, true
	}
	all := t.lease.WeakestFirst(who)
	switch by {
	case lease.ForUnknown:
		return all[:excess], true
	case lease.ForCommand:
		return nil, false
	case lease.ForBot, lease.ForPipe:
		all = slices.DeleteFunc(all, func(s lease.Session) bool {
			return !s.For.Program() || (!t.silent(s) && (by != lease.ForBot || s.For != lease.ForBot))
		})
	}
	rank := func(s lease.Session) (n int) {
		if !t.silent(s) {
			n += 2
		}
		if !s.For.Program() {
			n++
		}
		return n
	}
	slices.SortStableFunc(all, func(a, b lease.Session) int { return rank(a) - rank(b) })
	return all[:min(excess, len(all))], excess <= len(all)
}

// silent reports whether the node of a session has missed a renewal. Half a TTL allows for a renewal that is a little
// late. Stored entries depend on this threshold, so it is not derived from RenewalsPerTTL.
func (t *tx) silent(s lease.Session) bool {
	inc, _ := t.lease.Incarnation(s.ID.Incarnation)
	return t.Now.Sub(inc.Renewed) > t.ttl()/2
}

// makeRoomForPerson forgets the people who have been gone longest, if there are too many.
func (t *tx) makeRoomForPerson(who id.Identity) (Answer, bool) {
	limit := int(t.setting.Get(setting.LimitPeople))
	_, known := t.people.Get(who)
	switch {
	case known:
		return Answer{}, true
	case t.full():
		return refuse(Full), false
	case t.people.Len() < limit:
		return Answer{}, true
	}
	n := limit/16 + 1
	if t.meta.level >= 2 {
		n = forgottenAtOnce
	}
	if !t.forgetLongestGone(n) {
		return tooMany(int64(limit)), false
	}
	return Answer{}, true
}

// forgetLongestGone forgets up to n people who have no name, those seen longest ago first.
// It reports whether there was one. From level 2 on, somebody with very many conversations is
// forgotten in several steps.
func (t *tx) forgetLongestGone(n int) bool {
	some := false
	for ; n > 0; n-- {
		who, ok := t.people.LongestGone()
		if !ok {
			break
		}
		some = true
		if t.meta.level >= 2 && t.forgetReads(who) {
			continue
		}
		t.forget(who, "")
		for _, k := range t.keys.Of(who) {
			t.learned.Forget(t.Turn, k.Print)
		}
		if !t.operator(who) {
			t.keys.Forget(t.Turn, who)
		}
	}
	return some
}

// forgetReads removes some read positions of an identity that has too many to be forgotten at
// once. It reports whether it had.
func (t *tx) forgetReads(who id.Identity) bool {
	reads := t.rooms.Reads(who)
	if len(reads) <= drops {
		return false
	}
	for _, place := range reads[:drops] {
		t.rooms.Forget(t.Turn, room.Participant{Place: place, Who: who})
	}
	return true
}

// forget removes what is known about an identity without a name: its rooms, read
// positions, draft, profile, mark as a bot, address, refused names and entry among the people.
// nick is shown to the members of its rooms.
func (t *tx) forget(who id.Identity, nick string) {
	for _, name := range t.rooms.Of(who) {
		t.leaveRoom(room.Departure{Participant: room.Participant{Place: name, Who: who}, Nick: nick})
	}
	for _, name := range t.rooms.InvitedTo(who) {
		t.rooms.Uninvite(t.Turn, room.Participant{Place: name, Who: who})
	}
	for _, place := range t.rooms.Reads(who) {
		t.rooms.Forget(t.Turn, room.Participant{Place: place, Who: who})
	}
	t.drafts.Drop(t.Turn, who)
	if _, known := t.people.Get(who); known {
		t.profiles.Forget(t.Turn, who)
		t.bots.Drop(t.Turn, who)
		t.origins.Forget(t.Turn, who)
		t.refused.Forget(t.Turn, who)
		t.people.Forget(t.Turn, who)
	}
}
