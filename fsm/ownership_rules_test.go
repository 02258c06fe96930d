package fsm

import (
	"cmp"
	"maps"
	"slices"

	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/refused"
)

// This file holds the rules of ownershipModel for claims, limits, team nicknames and erasure.

// modelRule names a rule that applies only after several suitable commands.
type modelRule string

const (
	ruleGraceAfterRename modelRule = "a rename starts a grace period"
	ruleGraceLimit       modelRule = "a claim ends the oldest grace period"
	ruleNickLimit        modelRule = "a user has too many nicknames"
	ruleBlocked          modelRule = "a nickname is blocked"
	ruleAutoRegister     modelRule = "a claim registers a nickname"
	ruleTerminalEvicts   modelRule = "a terminal evicts a session"
	ruleProgramEvicts    modelRule = "a bot or pipe evicts a session"
	ruleNoEviction       modelRule = "a login may evict no session"
	ruleErasure          modelRule = "an erasure frees a nickname"
	ruleReservationEnds  modelRule = "a reservation expires"
	ruleTeamKept         modelRule = "a team nickname cannot be released"
	ruleTeamOutlasts     modelRule = "a team nickname outlasts its reservation"
	ruleTeamRenamed      modelRule = "a team member gets another nickname"
	ruleTeamLeft         modelRule = "a user leaves the team"
)

func rareRules() []modelRule {
	return []modelRule{
		ruleGraceAfterRename, ruleGraceLimit, ruleNickLimit, ruleBlocked, ruleAutoRegister, ruleTerminalEvicts, ruleProgramEvicts,
		ruleNoEviction, ruleErasure, ruleReservationEnds, ruleTeamKept, ruleTeamOutlasts, ruleTeamRenamed, ruleTeamLeft,
	}
}

func shareSkeleton(a, b lease.Nick) bool {
	return slices.Contains(b.Skeletons[:], a.Skeletons[0]) || slices.Contains(b.Skeletons[:], a.Skeletons[1])
}

func (o *ownershipModel) logIn(c Attach) {
	_, exists := o.sessions[c.Session]
	_, banned := o.banned[c.Identity]
	row := modelSession{who: c.Identity, by: cmp.Or(c.By, c.Identity.First())}
	if o.level >= 3 {
		row.purpose = c.For
	}
	owner, admitted := o.keyOwner(row.by)
	if exists || banned || !admitted || owner != row.who || o.isBlocked(c.Nick, row.who) || !o.mayOwn(c.Nick, row.who, false) {
		return
	}
	if !o.evictFor(row) {
		return
	}
	o.attachSession(c.Session, row, c.Nick)
	o.finishClaim(c.Session)
}

func (o *ownershipModel) claim(c Claim) {
	row := o.sessions[c.Session]
	vacates := len(o.nickSessions(row.key)) == 1 && !o.names[row.key].registered
	if o.isBlocked(c.Nick, row.who) || !o.mayOwn(c.Nick, row.who, vacates) {
		return
	}
	if row.key != c.Nick.Key {
		o.detachSession(c.Session, o.level < 2)
		o.attachSession(c.Session, row, c.Nick)
	}
	if slices.Contains(o.nicksInGrace(row.who), row.key) {
		o.reached[ruleGraceAfterRename] = true
	}
	o.finishClaim(c.Session)
}

// finishClaim applies registration.auto and the limit on nicknames in their grace period.
func (o *ownershipModel) finishClaim(s id.Session) {
	row := o.sessions[s]
	registered := o.countRegisteredNicks(row.who)
	if o.autoRegister && !row.who.Guest() && row.purpose != ForCommand && (registered == 0 || registered+1 < o.maxNames) {
		o.reached[ruleAutoRegister] = true
		o.names[row.key].registered = true
	}
	for keys := o.nicksInGrace(row.who); o.level >= 2 && len(keys) > o.maxNames; keys = keys[1:] {
		o.reached[ruleGraceLimit] = true
		delete(o.names, keys[0])
	}
}

// nicksInGrace returns a user's unregistered nicknames that have no session, earliest expiry first.
func (o *ownershipModel) nicksInGrace(who id.Identity) (keys []string) {
	for key, n := range o.names {
		if n.owner == who && !n.registered && len(o.nickSessions(key)) == 0 {
			keys = append(keys, key)
		}
	}
	slices.SortFunc(keys, func(a, b string) int {
		return cmp.Or(cmp.Compare(o.names[a].until, o.names[b].until), cmp.Compare(a, b))
	})
	return keys
}

// mayOwn reports whether other owners and limit.names let a user have a nickname. If vacates is true, the user gives
// up another nickname in exchange.
func (o *ownershipModel) mayOwn(n lease.Nick, who id.Identity, vacates bool) bool {
	if o.hasConflict(n, who) {
		return false
	}
	counted := o.countOwnedNicks(who)
	if o.level >= 2 {
		counted -= len(o.nicksInGrace(who))
	}
	if vacates {
		counted--
	}
	if o.names[n.Key] == nil && counted >= o.maxNames {
		o.reached[ruleNickLimit] = true
		return false
	}
	return true
}

// isBlocked reports whether an operator has blocked a free nickname for a user.
func (o *ownershipModel) isBlocked(n lease.Nick, who id.Identity) bool {
	for b, other := range o.blocked {
		if o.names[n.Key] == nil && (b.Who == "" || b.Who == who) && shareSkeleton(n, other) {
			o.reached[ruleBlocked] = true
			return true
		}
	}
	return false
}

// evictFor ends one session if a login would exceed limit.sessions. It reports whether the login fits.
func (o *ownershipModel) evictFor(login modelSession) bool {
	all := slices.DeleteFunc(slices.Collect(maps.Keys(o.sessions)), func(s id.Session) bool { return o.sessions[s].who != login.who })
	if len(all) < o.maxSessions {
		return true
	}
	all = slices.DeleteFunc(all, func(s id.Session) bool { return !o.mayEvict(login.purpose, s) })
	switch {
	case len(all) == 0:
		o.reached[ruleNoEviction] = true
		return false
	case login.purpose == ForUser:
		o.reached[ruleTerminalEvicts] = true
	default:
		o.reached[ruleProgramEvicts] = true
	}
	o.detachSession(slices.MinFunc(all, o.compareForEviction), false)
	return true
}

func (o *ownershipModel) mayEvict(login Purpose, s id.Session) bool {
	victim := o.sessions[s].purpose
	switch {
	case login == ForUser:
		return true
	case login == ForCommand, victim == ForUser:
		return false
	}
	return o.hasMissedRenewal(s) || login == ForBot && victim == ForBot
}

func (o *ownershipModel) hasMissedRenewal(s id.Session) bool {
	return o.now.Sub(o.incs[s.Incarnation].renewed) > ttl/2
}

// compareForEviction orders sessions so that the first is evicted.
func (o *ownershipModel) compareForEviction(a, b id.Session) int {
	firstIf := func(condition bool) int {
		if condition {
			return 0
		}
		return 1
	}
	return cmp.Or(
		firstIf(o.hasMissedRenewal(a))-firstIf(o.hasMissedRenewal(b)),
		firstIf(o.sessions[a].purpose != ForUser)-firstIf(o.sessions[b].purpose != ForUser),
		cmp.Compare(o.incs[a.Incarnation].renewed, o.incs[b.Incarnation].renewed),
		cmp.Compare(o.sessions[a].claimed, o.sessions[b].claimed),
		a.Compare(b),
	)
}

func (o *ownershipModel) release(s id.Session) {
	if key := o.sessions[s].key; o.autoRegister && len(o.nickSessions(key)) == 1 {
		o.setRegistered(key, false)
	}
	o.detachSession(s, true)
}

// free releases a nickname and ends its sessions, unless it is a team nickname.
func (o *ownershipModel) free(key string) {
	if o.isKeptForTeam(key) {
		return
	}
	for _, s := range o.nickSessions(key) {
		delete(o.sessions, s)
	}
	delete(o.names, key)
}

func (o *ownershipModel) rename(c RenameNick) {
	n := o.names[c.Key]
	if len(o.nickSessions(c.Key)) == 0 || c.To.Key != c.Key && o.isKeptForTeam(c.Key) || !o.mayOwn(c.To, n.owner, true) {
		return
	}
	delete(o.blocked, refused.ID{Key: c.To.Key, Who: n.owner})
	if c.To.Key == c.Key {
		return
	}
	o.replaceNick(n, c.To)
	if o.level >= 2 && !n.owner.Guest() {
		o.blocked[refused.ID{Key: c.Key, Who: n.owner}] = n.nick
	}
}

// replaceNick moves the sessions and the registration of a nickname to another nickname, and frees the old nickname.
func (o *ownershipModel) replaceNick(old *modelNick, to lease.Nick) {
	for _, s := range o.nickSessions(old.nick.Key) {
		o.attachSession(s, o.sessions[s], to)
	}
	delete(o.names, old.nick.Key)
	if old.registered {
		o.names[to.Key].registered = true
	}
}

func (o *ownershipModel) reserve(n *modelNick) {
	n.reserved, n.until = true, o.now.Add(o.reservation)
}

// reserveFor registers a nickname for the owner of a key. It returns nil if the reservation is refused.
func (o *ownershipModel) reserveFor(named id.Identity, n lease.Nick) *modelNick {
	who := o.resolveUser(named)
	if who == "" || !o.mayOwn(n, who, false) {
		return nil
	}
	if o.names[n.Key] == nil {
		o.last++
		o.names[n.Key] = &modelNick{nick: n, owner: who, token: o.last}
		o.reserve(o.names[n.Key])
		o.people[who] = true
		delete(o.blocked, refused.ID{Key: n.Key, Who: who})
	}
	o.names[n.Key].registered = true
	return o.names[n.Key]
}

func (o *ownershipModel) expireNicks() {
	for key, n := range o.names {
		switch {
		case n.until > o.now || len(o.nickSessions(key)) > 0:
		case !n.registered:
			delete(o.names, key)
		case !n.reserved:
			o.reserve(n)
		case n.team:
			o.reached[ruleTeamOutlasts] = true
		default:
			o.reached[ruleReservationEnds] = true
			delete(o.names, key)
		}
	}
}

// teamNick returns a user's team nickname, or nil.
func (o *ownershipModel) teamNick(who id.Identity) *modelNick {
	for _, n := range o.names {
		if n.owner == who && n.team {
			return n
		}
	}
	return nil
}

// isKeptForTeam reports whether a command that would release or unregister a nickname is refused.
func (o *ownershipModel) isKeptForTeam(key string) bool {
	if n := o.names[key]; n == nil || !n.team {
		return false
	}
	o.reached[ruleTeamKept] = true
	return true
}

// setTeam sets or clears the team flag, which restarts a reservation.
func (o *ownershipModel) setTeam(n *modelNick, on bool) {
	n.team = on
	if n.reserved {
		o.reserve(n)
	}
}

func (o *ownershipModel) joinTeam(c JoinTeam) {
	n := o.reserveFor(c.Owner, c.Nick)
	if n == nil || n.team {
		return
	}
	if old := o.teamNick(n.owner); old != nil {
		o.reached[ruleTeamRenamed] = true
		o.replaceNick(old, n.nick)
	}
	o.setTeam(n, true)
}

func (o *ownershipModel) leaveTeam(who id.Identity) {
	if n := o.teamNick(who); n != nil {
		o.reached[ruleTeamLeft] = true
		o.setTeam(n, false)
		delete(o.codes, who)
	}
}

// erase erases a guest or the owner of a key. A banned user retains their keys.
func (o *ownershipModel) erase(named id.Identity) {
	who, admitted := o.keyOwner(named.First())
	if !admitted && who != named {
		return
	}
	if o.countOwnedNicks(who) > 0 {
		o.reached[ruleErasure] = true
	}
	o.deleteUser(who)
	o.erasedAt[who] = o.now
	for key, k := range o.keys {
		if k.who == who && !k.removed {
			o.erasedAt[key.Own()] = o.now
		}
	}
	if _, banned := o.banned[who]; !banned {
		maps.DeleteFunc(o.keys, func(_ id.Fingerprint, k modelKey) bool { return k.who == who })
	}
}

func (o *ownershipModel) eraseSelf(who id.Identity) {
	erasedWithin := func(who id.Identity, d id.Duration) bool {
		at, erased := o.erasedAt[who]
		return erased && o.now < at.Add(d)
	}
	if o.selfErasure && !erasedWithin(who, id.Hour) && !erasedWithin("", 10*id.Second) {
		o.erase(who)
		o.erasedAt[""] = o.now
	}
}

// deleteUser removes all records of a user except their keys and their ban.
func (o *ownershipModel) deleteUser(who id.Identity) {
	maps.DeleteFunc(o.sessions, func(_ id.Session, row modelSession) bool { return row.who == who })
	maps.DeleteFunc(o.names, func(_ string, n *modelNick) bool { return n.owner == who })
	maps.DeleteFunc(o.blocked, func(b refused.ID, _ lease.Nick) bool { return b.Who == who })
	delete(o.codes, who)
	delete(o.people, who)
}
