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
		return refuseTooMany(t.setting.Get(setting.LimitAllSessions)), false
	}
	evicted, ok := t.selectSessionsToEvict(who, purpose)
	if !ok {
		return refuseTooManySessions(t.setting.Get(setting.LimitSessions)), false
	}
	if refusal, ok := t.evictForNewUser(who); !ok {
		return refusal, false
	}
	for _, s := range evicted {
		t.lease.Detach(t.Turn, s, t.nickExpiryPeriods(), turn.Evicted)
	}
	return Answer{}, true
}

// selectSessionsToEvict returns the sessions that must end so that a new session of an identity fits within
// limit.sessions. It returns false if the new session is not allowed to evict enough of them.
//
// Below level 3, sessions are evicted in the order of WeakestFirst. From level 3, sessions whose node has missed a
// lease renewal are evicted first, and non-terminal sessions are evicted before terminals. A new exec session evicts
// no session. A new pipe or bot session may evict non-terminal sessions whose node has missed a renewal. A new bot
// session may also evict other bot sessions.
func (t *tx) selectSessionsToEvict(who id.Identity, purpose lease.Purpose) ([]lease.Session, bool) {
	excess := len(t.lease.SessionsOf(who)) + 1 - int(t.setting.Get(setting.LimitSessions))
	if excess <= 0 {
		return nil, true
	}
	all := t.lease.WeakestFirst(who)
	switch purpose {
	case lease.ForUnknown:
		return all[:excess], true
	case lease.ForCommand:
		return nil, false
	case lease.ForBot, lease.ForPipe:
		all = slices.DeleteFunc(all, func(s lease.Session) bool {
			return !s.For.Program() || (!t.hasMissedRenewal(s) && (purpose != lease.ForBot || s.For != lease.ForBot))
		})
	}
	rank := func(s lease.Session) (n int) {
		if !t.hasMissedRenewal(s) {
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

// hasMissedRenewal reports whether a session's node has missed a lease renewal. The threshold is half a lease TTL,
// which tolerates a slightly late renewal. The threshold is not derived from RenewalsPerTTL, because changing it
// would change the results of stored log entries.
func (t *tx) hasMissedRenewal(s lease.Session) bool {
	inc, _ := t.lease.Incarnation(s.ID.Incarnation)
	return t.Now.Sub(inc.Renewed) > t.leaseTTL()/2
}

// evictForNewUser evicts the users who have been offline longest, if a new user would exceed the limit on the number
// of users. It returns false and a refusal if the new user cannot be added.
func (t *tx) evictForNewUser(who id.Identity) (Answer, bool) {
	limit := int(t.setting.Get(setting.LimitPeople))
	_, known := t.users.Get(who)
	switch {
	case known:
		return Answer{}, true
	case t.isUserDataFull():
		return refuse(Full), false
	case t.users.Len() < limit:
		return Answer{}, true
	}
	n := limit/16 + 1
	if t.meta.level >= 2 {
		n = maxEvictedUsers
	}
	if !t.evictOldestUsers(n) {
		return refuseTooMany(int64(limit)), false
	}
	return Answer{}, true
}

// evictOldestUsers evicts up to n users who own no nickname, least recently seen first. It reports whether it found
// any such user. From level 2, a user with very many conversations is evicted in several steps.
func (t *tx) evictOldestUsers(n int) bool {
	found := false
	for ; n > 0; n-- {
		who, ok := t.users.LongestGone()
		if !ok {
			break
		}
		found = true
		if t.meta.level >= 2 && t.trimReadPositions(who) {
			continue
		}
		t.deleteUserRecords(who, "")
		for _, k := range t.keys.OfUser(who) {
			t.learned.Forget(t.Turn, k.Print)
		}
		if !t.isClusterOperator(who) {
			t.keys.Forget(t.Turn, who)
		}
	}
	return found
}

// trimReadPositions removes one batch of a user's read positions if there are too many to remove in a single step. It
// reports whether it removed any.
func (t *tx) trimReadPositions(who id.Identity) bool {
	reads := t.rooms.Reads(who)
	if len(reads) <= maxEvictedRows {
		return false
	}
	for _, place := range reads[:maxEvictedRows] {
		t.rooms.Forget(t.Turn, room.Participant{Place: place, Who: who})
	}
	return true
}

// deleteUserRecords removes the records of a user who owns no nickname: room memberships, invitations, read
// positions, drafts, profile, bot mark, login addresses, blocked nicknames and the user record itself. nick is the
// nickname to show when the user leaves their rooms.
func (t *tx) deleteUserRecords(who id.Identity, nick string) {
	for _, name := range t.rooms.OfUser(who) {
		t.leaveRoom(room.Departure{Participant: room.Participant{Place: name, Who: who}, Nick: nick})
	}
	for _, name := range t.rooms.InvitedTo(who) {
		t.rooms.Uninvite(t.Turn, room.Participant{Place: name, Who: who})
	}
	for _, place := range t.rooms.Reads(who) {
		t.rooms.Forget(t.Turn, room.Participant{Place: place, Who: who})
	}
	t.drafts.Drop(t.Turn, who)
	if _, known := t.users.Get(who); known {
		t.profiles.Forget(t.Turn, who)
		t.bots.Drop(t.Turn, who)
		t.origins.Forget(t.Turn, who)
		t.refused.Forget(t.Turn, who)
		t.users.Forget(t.Turn, who)
	}
}
