package fsm

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"moniker/fsm/id"
	"moniker/fsm/keyring"
	"moniker/fsm/lease"
	"moniker/fsm/refused"
	"moniker/fsm/setting"
	"moniker/test/support/long"
)

// ownershipModel is a simple reference implementation of nickname ownership. It uses flat maps, with no indexes or
// deferred cleanup. Its settings are fixed, and its only limits are those on the nicknames and sessions of a user.
type ownershipModel struct {
	modelSettings
	now      id.Time
	last     id.Token
	nodes    map[id.Node]id.Incarnation // the newest incarnation of each node
	incs     map[id.Incarnation]*modelIncarnation
	sessions map[id.Session]modelSession
	names    map[string]*modelNick
	keys     map[id.Fingerprint]modelKey // keys that were added or removed
	codes    map[id.Identity]modelPairingCode
	banned   map[id.Identity]id.Time // the expiry time of each ban; zero means permanent
	people   map[id.Identity]bool    // the users who have had a nickname
	blocked  map[refused.ID]lease.Nick
	erasedAt map[id.Identity]id.Time // the last erasure of each user; the empty identity has the last ForgetSelf
	reached  map[modelRule]bool
}

type modelSettings struct {
	level                 uint64
	maxNames, maxSessions int
	grace, reservation    id.Duration
	autoRegister          bool
	selfErasure           bool
}

type modelKey struct {
	who     id.Identity
	removed bool
	retired bool // can still be revoked
}

type modelPairingCode struct {
	proof keyring.Proof
	until id.Time
}

type modelIncarnation struct {
	live     bool
	extended bool
	deadline id.Time
	renewed  id.Time
	counter  uint64
	executed uint64
}

type modelSession struct {
	who     id.Identity
	key     string
	by      id.Fingerprint
	purpose Purpose
	claimed id.Time // the time of the login or of the last rename
}

type modelNick struct {
	nick  lease.Nick
	owner id.Identity
	token id.Token
	until id.Time // the end of the grace period or reservation, if the nickname has no session

	registered bool
	reserved   bool // whether the nickname is reserved for its owner
	team       bool
}

// newOwnershipModel returns a model that matches a cluster from startRandomLog.
func newOwnershipModel(st *harness) *ownershipModel {
	get := st.s.Settings().Get
	return &ownershipModel{
		modelSettings: modelSettings{
			level: st.s.Level(), maxNames: int(get(setting.LimitNames)), maxSessions: int(get(setting.LimitSessions)),
			grace: id.Duration(get(setting.LeaseGrace)), reservation: id.Duration(get(setting.RegistrationTTL)),
			autoRegister: get(setting.RegistrationAuto) == 1, selfErasure: st.s.Level() < 4 || get(setting.Forget) == 1,
		},
		blocked: map[refused.ID]lease.Nick{}, erasedAt: map[id.Identity]id.Time{}, reached: map[modelRule]bool{},
		nodes: map[id.Node]id.Incarnation{nodeA: incA, nodeB: incB}, sessions: map[id.Session]modelSession{},
		keys: map[id.Fingerprint]modelKey{}, codes: map[id.Identity]modelPairingCode{}, names: map[string]*modelNick{},
		banned: map[id.Identity]id.Time{}, people: map[id.Identity]bool{}, incs: map[id.Incarnation]*modelIncarnation{
			incA: {live: true, deadline: id.Time(ttl), executed: st.next[incA]}, incB: {live: true, deadline: id.Time(ttl)},
		},
	}
}

func (o *ownershipModel) nickSessions(key string) (all []id.Session) {
	for s, row := range o.sessions {
		if row.key == key {
			all = append(all, s)
		}
	}
	slices.SortFunc(all, id.Session.Compare)
	return all
}

func (o *ownershipModel) hasConflict(n lease.Nick, who id.Identity) bool {
	for key, other := range o.names {
		if other.owner != who && (key == n.Key || shareSkeleton(n, other.nick)) {
			return true
		}
	}
	return false
}

func (o *ownershipModel) countOwnedNicks(who id.Identity) (n int) {
	for _, name := range o.names {
		if name.owner == who {
			n++
		}
	}
	return n
}

func (o *ownershipModel) countRegisteredNicks(who id.Identity) (n int) {
	for _, name := range o.names {
		if name.owner == who && name.registered {
			n++
		}
	}
	return n
}

// attachSession attaches a session to a nickname that is free or already owned by the same identity.
func (o *ownershipModel) attachSession(s id.Session, row modelSession, n lease.Nick) {
	o.people[row.who] = true
	switch had := o.names[n.Key]; {
	case had == nil:
		o.last++
		o.names[n.Key] = &modelNick{nick: n, owner: row.who, token: o.last}
	case had.reserved:
		o.last++
		had.token, had.reserved = o.last, false
	}
	row.key, row.claimed = n.Key, o.now
	o.sessions[s] = row
}

// detachSession removes a session from its nickname. If the nickname has no other session and the free argument is
// true, the nickname is released without a grace period.
func (o *ownershipModel) detachSession(s id.Session, free bool) {
	key := o.sessions[s].key
	delete(o.sessions, s)
	if len(o.nickSessions(key)) > 0 {
		return
	}
	switch n := o.names[key]; {
	case n.owner.Guest():
		delete(o.names, key)
	case free && n.registered:
		o.reserve(n)
	case free:
		delete(o.names, key)
	default:
		n.until = o.now.Add(o.grace)
	}
}

func (o *ownershipModel) endIncarnation(inc id.Incarnation) {
	i := o.incs[inc]
	if i == nil || !i.live {
		return
	}
	i.live = false
	for s := range o.sessions {
		if s.Incarnation == inc {
			o.detachSession(s, false)
		}
	}
}

func (o *ownershipModel) setRegistered(key string, on bool) {
	n := o.names[key]
	switch {
	case n == nil, !on && o.isKeptForTeam(key):
	case n.reserved && !on:
		delete(o.names, key)
	default:
		n.registered = on
	}
}

func (o *ownershipModel) apply(term uint64, stamp Stamp, ps []Proposal) {
	if stamp.Term == term {
		o.now = max(o.now, stamp.Now)
	}
	for _, p := range ps {
		i := o.incs[p.From]
		if !p.Command.Kind().isUnsequenced() {
			if i == nil || !i.live || p.Number != i.executed+1 {
				continue
			}
			i.executed++
			i.renewed = o.now
			i.deadline, i.extended = max(i.deadline, o.now.Add(ttl)), false
		}
		o.run(p.From, p.Command)
	}
}

func (o *ownershipModel) run(from id.Incarnation, c Command) {
	isOwnSession := func(s id.Session) bool { _, ok := o.sessions[s]; return ok && s.Incarnation == from }
	switch c := c.(type) {
	case Attach:
		if c.Session.Incarnation == from {
			o.logIn(c)
		}
	case Claim:
		if isOwnSession(c.Session) {
			o.claim(c)
		}
	case Release:
		if isOwnSession(c.Session) {
			o.release(c.Session)
		}
	case Detach:
		if isOwnSession(c.Session) {
			o.detachSession(c.Session, false)
		}
	case Kick:
		if _, exists := o.sessions[c.Session]; exists {
			o.detachSession(c.Session, false)
		}
	case Ban:
		o.ban(c)
	case Unban:
		who := id.Identity(c.Subject)
		if _, banned := o.banned[who]; !banned {
			who = o.resolveUser(who)
		}
		delete(o.banned, who)
	case RenameNick:
		o.rename(c)
	case FreeNick:
		o.free(c.Key)
	case RefuseNick:
		o.blocked[refused.ID{Key: c.Nick.Key}] = c.Nick
	case PermitNick:
		maps.DeleteFunc(o.blocked, func(b refused.ID, _ lease.Nick) bool { return b.Key == c.Key })
	case KeepNick:
		if row := o.sessions[c.Session]; isOwnSession(c.Session) && o.names[row.key].token == c.Token && !row.who.Guest() {
			o.setRegistered(row.key, c.Keep)
		}
	case SetKept:
		if n := o.names[c.Key]; n != nil && !(c.Keep && n.owner.Guest()) {
			o.setRegistered(c.Key, c.Keep)
		}
	case ReserveNick:
		o.reserveFor(c.Owner, c.Nick)
	case JoinTeam:
		o.joinTeam(c)
	case LeaveTeam:
		o.leaveTeam(c.Who)
	case ForgetUser:
		o.erase(c.Who)
	case ForgetSelf:
		if row := o.sessions[c.Session]; isOwnSession(c.Session) && o.names[row.key].token == c.Token {
			o.eraseSelf(row.who)
		}
	case ReleaseUnusedNick:
		row, n := o.sessions[c.Session], o.names[c.Key]
		if isOwnSession(c.Session) && o.names[row.key].token == c.Token && n != nil && n.owner == row.who && len(o.nickSessions(c.Key)) == 0 {
			o.free(c.Key)
		}
	case OpenCode:
		if row := o.sessions[c.Session]; isOwnSession(c.Session) && o.names[row.key].token == c.Token && o.pairingCodeOwner(c.Proof) == "" && !row.who.Guest() {
			o.codes[row.who] = modelPairingCode{c.Proof, o.now.Add(10 * id.Minute)}
		}
	case AddKey:
		if who := o.pairingCodeOwner(c.Proof); o.addKey(who, c.Key) {
			delete(o.codes, who)
		}
	case AssignKey:
		if !c.Who.Guest() && o.people[c.Who] && (c.Key.Own() == c.Who || o.countRegisteredNicks(c.Key.Own()) == 0) {
			o.addKey(c.Who, c.Key)
		}
	case RevokeKey:
		o.revokeKey(c.Who, c.Key)
	case RetireKey:
		if o.canRemoveKey(c.Who, c.Key) {
			o.removeKey(c.Who, c.Key, true)
		}
	case DisownKey:
		o.disownKey(c.Who, c.Key)
	case RemoveKey:
		if row := o.sessions[c.Session]; isOwnSession(c.Session) && o.names[row.key].token == c.Token {
			o.revokeKey(row.who, c.Key)
		}
	case Register:
		if m, ok := o.nodes[c.Node]; ok && m == c.Replaces && c.Incarnation != 0 && o.incs[c.Incarnation] == nil {
			o.endIncarnation(m)
			o.nodes[c.Node] = c.Incarnation
			o.incs[c.Incarnation] = &modelIncarnation{live: true, renewed: o.now, deadline: o.now.Add(ttl)}
		}
	case Exit:
		o.endIncarnation(c.Incarnation)
	case Renew:
		if i := o.incs[c.Incarnation]; i != nil && i.live && c.Counter > i.counter {
			i.renewed = o.now
			i.counter, i.deadline, i.extended = c.Counter, max(i.deadline, o.now.Add(ttl)), false
		}
	case LeaderStart:
		for _, i := range o.incs {
			if i.live && !i.extended {
				i.deadline, i.extended = o.now.Add(ttl), true
			}
		}
	case Tick:
		for inc, i := range o.incs {
			if i.deadline <= o.now {
				o.endIncarnation(inc)
			}
		}
		for who, until := range o.banned {
			if until > 0 && until <= o.now {
				delete(o.banned, who)
			}
		}
		o.expireNicks()
	}
}

func (o *ownershipModel) keyOwner(by id.Fingerprint) (owner id.Identity, admitted bool) {
	k, ok := o.keys[by]
	if !ok {
		return by.Own(), true
	}
	return k.who, !k.removed
}

// resolveUser returns the user who owns the key with the given fingerprint, or "" if the fingerprint identifies no
// user.
func (o *ownershipModel) resolveUser(named id.Identity) id.Identity {
	owner, admitted := o.keyOwner(named.First())
	if named.Guest() || !admitted && owner != named {
		return ""
	}
	return owner
}

// countValidKeys returns the number of valid keys of an identity, or zero if it has never added a key.
func (o *ownershipModel) countValidKeys(who id.Identity) (n int) {
	for _, k := range o.keys {
		if k.who == who && !k.removed {
			n++
		}
	}
	return n
}

// pairingCodeOwner returns the identity that created the pending code with this proof, or "" if there is none.
func (o *ownershipModel) pairingCodeOwner(p keyring.Proof) id.Identity {
	for who, c := range o.codes {
		if c.proof == p && o.now < c.until {
			return who
		}
	}
	return ""
}

func (o *ownershipModel) addKey(who id.Identity, key id.Fingerprint) (added bool) {
	own := key.Own()
	owner, admitted := o.keyOwner(key)
	_, banned := o.banned[own]
	if _, bound := o.keys[key]; own.Guest() || banned || who == "" || owner == who && admitted || bound && owner != who {
		return false
	}
	if own != who {
		if o.teamNick(own) != nil {
			return false
		}
		o.deleteUser(own)
	}
	if _, bound := o.keys[who.First()]; !bound {
		o.keys[who.First()] = modelKey{who: who}
	}
	o.keys[key] = modelKey{who: who}
	return true
}

// canRemoveKey reports whether an identity has the key and another key.
func (o *ownershipModel) canRemoveKey(who id.Identity, key id.Fingerprint) bool {
	owner, admitted := o.keyOwner(key)
	return admitted && owner == who && o.countValidKeys(who) >= 2
}

func (o *ownershipModel) revokeKey(who id.Identity, key id.Fingerprint) {
	if k := o.keys[key]; (k.retired && k.who == who) || o.canRemoveKey(who, key) {
		o.removeKey(who, key, false)
	}
}

func (o *ownershipModel) disownKey(who id.Identity, key id.Fingerprint) {
	k, bound := o.keys[key]
	if !bound || k.who != who || key == who.First() {
		return
	}
	if !k.removed {
		o.removeKey(who, key, false)
	}
	delete(o.keys, key)
}

func (o *ownershipModel) removeKey(who id.Identity, key id.Fingerprint, retired bool) {
	o.keys[key] = modelKey{who, true, retired}
	if o.level >= 3 {
		delete(o.codes, who)
	}
	for s, other := range o.sessions {
		if other.by == key {
			o.detachSession(s, false)
		}
	}
}

func (o *ownershipModel) ban(c Ban) {
	who := o.resolveUser(id.Identity(c.Subject))
	if who == "" {
		return
	}
	o.banned[who] = 0
	if c.For > 0 {
		o.banned[who] = o.now.Add(c.For)
	}
	for s, row := range o.sessions {
		if row.who == who {
			o.detachSession(s, false)
		}
	}
}

// diff describes the first difference between the real state and the model, or returns "" if they match.
func (o *ownershipModel) diff(s *State) string {
	if s.Time() != o.now || s.Lease().Last() != o.last {
		return fmt.Sprintf("time %d, newest token %d; the twin's %d, %d", s.Time(), s.Lease().Last(), o.now, o.last)
	}
	for inc, i := range o.incs {
		got, _ := s.Lease().Incarnation(inc)
		if s.Lease().Live(inc) != i.live || i.live && got.Deadline != i.deadline {
			return fmt.Sprintf("incarnation %x is %+v, the twin's %+v", inc, got, i)
		}
	}
	for by, k := range o.keys {
		if owner, admitted := s.Keys().Who(by); owner != k.who || admitted == k.removed {
			return fmt.Sprintf("%s is a key of %s: %v; the twin's %+v", by, owner, admitted, k)
		}
	}
	if names := s.Lease().Nicks(); len(names) != len(o.names) {
		return fmt.Sprintf("%d names, the twin has %d", len(names), len(o.names))
	}
	for key, n := range o.names {
		got, on := s.Lease().Nick(key), o.nickSessions(key)
		state := lease.Held
		switch {
		case n.reserved:
			state = lease.Reserved
		case len(on) == 0:
			state = lease.Grace
		}
		if got.State != state || got.Registered != n.registered || got.Team != n.team ||
			got.Owner != n.owner || got.Token != n.token || !slices.Equal(got.Live, on) {
			return fmt.Sprintf("%s is %+v, the twin's %+v with %v", key, got, n, on)
		}
		if state != lease.Held && got.Until != n.until {
			return fmt.Sprintf("%s is kept until %d, the twin's until %d", key, got.Until, n.until)
		}
	}
	return ""
}

// compareWithModel applies a random log to a cluster and to the model, and fails at the first difference. It returns
// the rules that the log reached.
func compareWithModel(t rapid.TB, begin *harness, c *logGenerator) map[modelRule]bool {
	w := newOwnershipModel(begin)
	for index := begin.index + 1; index < begin.index+80; index++ {
		term, data, ps, stamp := c.randomEntry()
		if _, err := c.s.Apply(index, term, data); err != nil {
			t.Fatalf("entry %d: %v", index, err)
		}
		w.apply(term, stamp, ps)
		if d := w.diff(c.s); d != "" {
			t.Fatalf("entry %d: %s\nits proposals: %#v", index, d, ps)
		}
		if c.oneIn(20) {
			c.s = cloneViaSnapshot(t, c.s)
		}
	}
	return w.reached
}

func TestOwnershipAgreesWithModel(t *testing.T) {
	long.ReduceRandomCases()
	t.Parallel()
	checkAtLevels(t, func(t *testing.T, rt *rapid.T, level uint64) {
		mix := rapid.SampledFrom([]commandMix{mixLimits, mixOwnership, mixKeys}).Draw(rt, "mix")
		begin, c := startRandomLog(t, rapidSource(rt), level, mix)
		compareWithModel(rt, begin, c)
	})
}

// Agreement with the model proves nothing about a rule that no log reaches. The seeds are fixed.
func TestRandomLogsReachRareOwnershipRules(t *testing.T) {
	long.Only(t, "it replays many logs")
	t.Parallel()
	const logs = 100
	missing := rareRules()
	for seed := uint64(0); seed < logs && len(missing) > 0; seed++ {
		t.Log("seed", seed)
		begin, c := startRandomLog(t, seededSource(seed), Newest, mixLimits)
		reached := compareWithModel(t, begin, c)
		missing = slices.DeleteFunc(missing, func(r modelRule) bool { return reached[r] })
	}
	if len(missing) > 0 {
		t.Errorf("%d logs do not reach %q", logs, missing)
	}
}
