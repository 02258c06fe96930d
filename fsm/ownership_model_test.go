package fsm

import (
	"cmp"
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"moniker/fsm/id"
	"moniker/fsm/keyring"
	"moniker/fsm/lease"
	"moniker/test/long"
)

// ownershipModel is a simple reference implementation of nickname ownership. It uses flat maps, with no indexes or
// deferred cleanup. Its settings are fixed, and its only limit is the number of nicknames per user.
type ownershipModel struct {
	now      id.Time
	last     id.Token
	nodes    map[id.Node]id.Incarnation // the newest incarnation of each node
	incs     map[id.Incarnation]*modelIncarnation
	sessions map[id.Session]modelSession
	names    map[string]*modelNick
	keys     map[id.Fingerprint]modelKey // keys that were added or removed
	codes    map[id.Identity]modelPairingCode
	banned   map[id.Identity]id.Time // the expiry time of each ban; zero means permanent
	people   map[id.Identity]bool    // the users who have had a session
}

type modelKey struct {
	who     id.Identity
	removed bool
}

type modelPairingCode struct {
	proof keyring.Proof
	until id.Time
}

type modelIncarnation struct {
	live     bool
	extended bool
	deadline id.Time
	counter  uint64
	executed uint64
}

type modelSession struct {
	who id.Identity
	key string
	by  id.Fingerprint
}

type modelNick struct {
	nick  lease.Nick
	owner id.Identity
	token id.Token
	until id.Time // the end of the grace period, if the nickname has no session

	registered bool
	reserved   bool // whether the nickname is reserved for its owner
}

// newOwnershipModel returns a model that matches the initial state of newHarnessAllowingGuests.
func newOwnershipModel() *ownershipModel {
	return &ownershipModel{
		nodes: map[id.Node]id.Incarnation{nodeA: incA, nodeB: incB}, sessions: map[id.Session]modelSession{},
		keys: map[id.Fingerprint]modelKey{}, codes: map[id.Identity]modelPairingCode{}, names: map[string]*modelNick{},
		banned: map[id.Identity]id.Time{}, people: map[id.Identity]bool{}, incs: map[id.Incarnation]*modelIncarnation{
			incA: {live: true, deadline: id.Time(ttl), executed: 3}, incB: {live: true, deadline: id.Time(ttl)},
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
		for _, a := range n.Skeletons {
			for _, b := range other.nick.Skeletons {
				if other.owner != who && (key == n.Key || a == b) {
					return true
				}
			}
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

func (o *ownershipModel) hasRegisteredNick(who id.Identity) bool {
	for _, name := range o.names {
		if name.owner == who && name.registered {
			return true
		}
	}
	return false
}

// attachSession attaches a session to a nickname that is free or already owned by the same identity.
func (o *ownershipModel) attachSession(s id.Session, who id.Identity, by id.Fingerprint, n lease.Nick) {
	o.people[who] = true
	if had := o.names[n.Key]; had == nil || had.reserved {
		o.last++
		o.names[n.Key] = &modelNick{nick: n, owner: who, token: o.last, registered: had != nil}
		if had != nil {
			o.names[n.Key].nick = had.nick
		}
	}
	o.sessions[s] = modelSession{who, n.Key, by}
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
		n.reserved = true
	case free:
		delete(o.names, key)
	default:
		n.until = o.now.Add(grace)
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
	case n == nil:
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
			i.deadline, i.extended = max(i.deadline, o.now.Add(ttl)), false
		}
		o.run(p.From, p.Command)
	}
}

func (o *ownershipModel) run(from id.Incarnation, c Command) {
	isOwnSession := func(s id.Session) bool { _, ok := o.sessions[s]; return ok && s.Incarnation == from }
	switch c := c.(type) {
	case Attach:
		_, exists := o.sessions[c.Session]
		_, banned := o.banned[c.Identity]
		full := o.names[c.Nick.Key] == nil && o.countOwnedNicks(c.Identity) >= 5
		by := cmp.Or(c.By, c.Identity.First())
		owner, admitted := o.keyOwner(by)
		if !banned && c.Session.Incarnation == from && !exists && !full && !o.hasConflict(c.Nick, c.Identity) && admitted && owner == c.Identity {
			o.attachSession(c.Session, c.Identity, by, c.Nick)
		}
	case Claim:
		row := o.sessions[c.Session]
		if !isOwnSession(c.Session) || row.key == c.Nick.Key || o.hasConflict(c.Nick, row.who) {
			return
		}
		stays := len(o.nickSessions(row.key)) > 1 || o.names[row.key].registered
		if owned := o.countOwnedNicks(row.who); o.names[c.Nick.Key] == nil && (owned > 5 || owned == 5 && stays) {
			return
		}
		o.detachSession(c.Session, true)
		o.attachSession(c.Session, row.who, row.by, c.Nick)
	case Release:
		if isOwnSession(c.Session) {
			o.detachSession(c.Session, true)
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
	case RenameName:
		o.rename(c)
	case FreeName:
		for _, s := range o.nickSessions(c.Key) {
			delete(o.sessions, s)
		}
		delete(o.names, c.Key)
	case KeepName:
		if row := o.sessions[c.Session]; isOwnSession(c.Session) && o.names[row.key].token == c.Token && !row.who.Guest() {
			o.names[row.key].registered = c.Keep
		}
	case SetKept:
		if n := o.names[c.Key]; n != nil && !(c.Keep && n.owner.Guest()) {
			o.setRegistered(c.Key, c.Keep)
		}
	case ReserveName:
		c.Owner = o.resolveUser(c.Owner)
		if c.Owner == "" {
			return
		}
		switch {
		case o.hasConflict(c.Nick, c.Owner):
		case o.names[c.Nick.Key] != nil:
			o.setRegistered(c.Nick.Key, true)
		case o.countOwnedNicks(c.Owner) < 5:
			o.last++
			o.names[c.Nick.Key] = &modelNick{nick: c.Nick, owner: c.Owner, token: o.last, registered: true, reserved: true}
		}
	case GiveUp:
		row, n := o.sessions[c.Session], o.names[c.Key]
		if isOwnSession(c.Session) && o.names[row.key].token == c.Token && n != nil && n.owner == row.who && len(o.nickSessions(c.Key)) == 0 {
			delete(o.names, c.Key)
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
		if !c.Who.Guest() && o.people[c.Who] && (c.Key.Own() == c.Who || !o.hasRegisteredNick(c.Key.Own())) {
			o.addKey(c.Who, c.Key)
		}
	case RevokeKey:
		o.removeKey(c.Who, c.Key)
	case RemoveKey:
		if row := o.sessions[c.Session]; isOwnSession(c.Session) && o.names[row.key].token == c.Token {
			o.removeKey(row.who, c.Key)
		}
	case Register:
		if m, ok := o.nodes[c.Node]; ok && m == c.Replaces && c.Incarnation != 0 && o.incs[c.Incarnation] == nil {
			o.endIncarnation(m)
			o.nodes[c.Node] = c.Incarnation
			o.incs[c.Incarnation] = &modelIncarnation{live: true, deadline: o.now.Add(ttl)}
		}
	case Exit:
		o.endIncarnation(c.Incarnation)
	case Renew:
		if i := o.incs[c.Incarnation]; i != nil && i.live && c.Counter > i.counter {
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
		for key, n := range o.names {
			switch expired := len(o.nickSessions(key)) == 0 && n.until <= o.now; {
			case expired && n.registered:
				n.reserved = true // reservations never expire here, because no test log spans 90 days
			case expired:
				delete(o.names, key)
			}
		}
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
		for s, row := range o.sessions {
			if row.who == own {
				delete(o.sessions, s)
			}
		}
		for key, n := range o.names {
			if n.owner == own {
				delete(o.names, key)
			}
		}
		delete(o.codes, own)
		delete(o.people, own)
	}
	if o.countValidKeys(who) == 0 {
		o.keys[who.First()] = modelKey{who: who}
	}
	o.keys[key] = modelKey{who: who}
	return true
}

// removeKey removes a key from an identity, unless it is the last key.
func (o *ownershipModel) removeKey(who id.Identity, key id.Fingerprint) {
	if owner, admitted := o.keyOwner(key); !admitted || owner != who || o.countValidKeys(who) < 2 {
		return
	}
	o.keys[key] = modelKey{who, true}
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

func (o *ownershipModel) rename(c RenameName) {
	n, on := o.names[c.Key], o.nickSessions(c.Key)
	if len(on) == 0 || c.To.Key == c.Key || o.hasConflict(c.To, n.owner) || o.names[c.To.Key] == nil && o.countOwnedNicks(n.owner) > 5 {
		return
	}
	registered := n.registered
	n.registered = false
	for _, s := range on {
		row := o.sessions[s]
		o.detachSession(s, true)
		o.attachSession(s, row.who, row.by, c.To)
	}
	o.names[c.To.Key].registered = registered || o.names[c.To.Key].registered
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
	if names := s.Lease().Names(); len(names) != len(o.names) {
		return fmt.Sprintf("%d names, the twin has %d", len(names), len(o.names))
	}
	for key, n := range o.names {
		got, on := s.Lease().Name(key), o.nickSessions(key)
		state := lease.Held
		switch {
		case n.reserved:
			state = lease.Reserved
		case len(on) == 0:
			state = lease.Grace
		}
		if got.State != state || got.Registered != n.registered || got.Owner != n.owner || got.Token != n.token || !slices.Equal(got.Live, on) {
			return fmt.Sprintf("%s is %+v, the twin's %+v with %v", key, got, n, on)
		}
		if state == lease.Grace && got.Until != n.until {
			return fmt.Sprintf("%s is in grace until %d, the twin's until %d", key, got.Until, n.until)
		}
	}
	return ""
}

func TestOwnershipAgreesWithModel(t *testing.T) {
	long.ReduceRandomCases()
	t.Parallel()
	rapid.Check(t, func(rt *rapid.T) {
		begin := newHarnessAllowingGuests(t)
		c := newLogGenerator(rapidSource(rt), begin)
		c.mix = mixOwnership
		if c.oneIn(2) {
			c.mix = mixKeys
		}
		w := newOwnershipModel()
		for index := begin.index + 1; index < begin.index+80; index++ {
			term, data, ps, stamp := c.randomEntry()
			if _, err := c.s.Apply(index, term, data); err != nil {
				rt.Fatalf("entry %d: %v", index, err)
			}
			w.apply(term, stamp, ps)
			if d := w.diff(c.s); d != "" {
				rt.Fatalf("entry %d: %s", index, d)
			}
			if c.oneIn(20) {
				c.s = cloneViaSnapshot(rt, c.s)
			}
		}
	})
}
