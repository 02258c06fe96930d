package fsm

import (
	"cmp"
	"fmt"

	"moniker/fsm/id"
	"moniker/fsm/keyring"
	"moniker/fsm/lease"
	"moniker/fsm/setting"
	"moniker/fsm/stream"
	"moniker/fsm/users"
)

// These constants identify the invariants that can be checked from outside a replica. Each value is the title of the
// invariant in the documentation.
const (
	oneOwner        = "One owner"
	neverEarly      = "Never early"
	neverLate       = "Never late"
	ownerCanReclaim = "The owner returns at once"
	fenced          = "Fenced"
	timeFromLog     = "Time is the log's"
	oneState        = "One log, one state"
	acked           = "Acknowledged is kept"
	exactlyOnce     = "Exactly once"
	oneOrder        = "One order"
	bounded         = "Everything is bounded"
)

// violation describes a violated invariant.
type violation struct{ invariant, detail string }

func (v *violation) Error() string { return v.invariant + ": " + v.detail }

// observer checks a replica's invariants from outside, using only the replica's log entries, answers, events and
// query methods. The observer maintains its own records of the expected state and compares the replica with them.
// Tests use it on both correct and deliberately faulty replicas.
type observer struct {
	now              id.Time
	newestToken      id.Token
	last             id.Event
	nicks            map[string]lease.Nick // the nicknames as they appeared in proposals
	names            map[string]nickRecord
	sessions         map[id.Session]sessionRecord
	incs             map[id.Incarnation]*incarnationRecord
	messages         map[string][]messageRecord
	idempotencyKeys  map[id.Identity][]users.KeyedPost
	deletedUserPosts []users.KeyedPost        // the idempotency keys of users who were deleted in the current entry
	preferences      map[preferenceKey]string // the expected value of each preference
	ignores          map[id.Identity]map[id.Identity]bool
	loginKeys        map[id.Session]id.Fingerprint  // the key of each session
	keys             map[id.Fingerprint]keyring.Key // the owner of each key according to the events
	codes            map[keyring.Proof]id.Time      // the expiry time of each code for adding a key
	topics           map[id.Identity]string         // the push topics that are not exposed, at the current event
	taps             []tapRecord
	rooms            roomRecords
	allowlist        allowlistRecord
	previous         stateSummary // the state after the previous entry
	firstViolation   *violation
}

type nickRecord struct {
	owner      id.Identity
	token      id.Token
	registered bool
	team       bool // whether it was a team nickname before the current entry
	vacated    bool // whether an operator is moving its sessions to another nickname
}

type sessionRecord struct {
	who id.Identity
	key string
}

type preferenceKey struct {
	who  id.Identity
	name string
}

type messageRecord struct {
	at      id.Event
	text    string
	by      id.Identity
	amended bool
	evicted bool // whether a limit allows that the message is no longer in memory
}

// incarnationRecord holds the expected lease and stream state of an incarnation. The lease deadline is a range,
// because the TTL may change within an entry.
type incarnationRecord struct {
	live            bool
	soonest, latest id.Time
	counter         uint64
	extended        bool
	executed        uint64
	answers         map[uint64]Answer
	mayEnd, mustEnd bool // whether the lease may or must expire in the current entry's Tick
	wasLive         bool // whether the incarnation was live before the current entry
	registeredAt    id.Index
}

// stateSummary holds the nicknames, settings and table sizes after an entry.
type stateSummary struct {
	level  uint64
	names  map[string]lease.Status
	values map[setting.Name]int64
	usage  map[string]limitUsage
	topics map[id.Identity]string // the push topics
}

// observedEntry holds a log entry, its outcome and the state after it.
type observedEntry struct {
	index         id.Index
	entry         Entry
	out           Outcome
	s             *State
	after         stateSummary
	settingRanges map[setting.Name][2]int64 // the lowest and highest value of each setting in this entry
	touchedNicks  map[string]bool           // the nicknames that were claimed, reserved or released in this entry
	deletedUsers  map[id.Identity]id.Event  // the last event of this entry that deleted each user
	ticked        bool
}

// newObserver returns an observer whose records are initialised from an existing state.
func newObserver(s *State) *observer {
	o := &observer{
		now: s.Time(), newestToken: s.Lease().Last(), last: id.Event{Index: s.Applied(), Sub: ^uint32(0)},
		nicks: map[string]lease.Nick{}, names: map[string]nickRecord{}, sessions: map[id.Session]sessionRecord{},
		incs: map[id.Incarnation]*incarnationRecord{}, messages: map[string][]messageRecord{}, idempotencyKeys: map[id.Identity][]users.KeyedPost{},
		preferences: map[preferenceKey]string{}, ignores: map[id.Identity]map[id.Identity]bool{},
		loginKeys: map[id.Session]id.Fingerprint{}, keys: map[id.Fingerprint]keyring.Key{}, codes: map[keyring.Proof]id.Time{},
		previous: summarizeState(s), rooms: newRoomRecords(s), allowlist: readAllowlist(s), topics: secretPushTopics(s),
	}
	for key, n := range o.previous.names {
		o.nicks[key], o.names[key] = n.Nick, nickRecord{owner: n.Owner, token: n.Token, registered: n.Registered, team: n.Team}
	}
	for _, r := range s.Lease().Sessions() {
		o.sessions[r.ID], o.loginKeys[r.ID] = sessionRecord{r.Identity, r.Nick}, r.Print()
	}
	for _, i := range s.Lease().Incarnations() {
		last, _ := s.Streams().Last(i.ID)
		o.incs[i.ID] = &incarnationRecord{
			live: !i.Ended, soonest: i.Deadline, latest: i.Deadline, counter: i.Counter, extended: i.Extended,
			executed: last, answers: map[uint64]Answer{},
		}
	}
	return o
}

func summarizeState(s *State) stateSummary {
	v := stateSummary{level: s.Level(), names: map[string]lease.Status{}, values: map[setting.Name]int64{}, usage: measureLimitUsage(s)}
	for _, d := range setting.Definitions() {
		v.values[d.Name] = s.Settings().Get(d.Name)
	}
	for _, n := range s.Lease().Nicks() {
		v.names[n.Nick.Key] = n
	}
	v.topics = pushTopics(s)
	return v
}

type limitUsage struct {
	count int
	limit setting.Name
}

// measureLimitUsage returns the current size of everything that has a limit, along with the setting that limits it.
func measureLimitUsage(s *State) map[string]limitUsage {
	names, sessions := s.Lease().Counts()
	marks, idles := s.Presence().Counts()
	all := map[string]limitUsage{
		"names": {names, setting.LimitAllNames}, "sessions": {sessions, setting.LimitAllSessions},
		"people": {s.Users().Len(), setting.LimitPeople}, "rooms": {s.Rooms().Len(), setting.LimitAllRooms},
		"members": {s.Members().Len(), setting.LimitMembers}, "operators": {len(s.Members().Operators()), setting.LimitOperators},
		"bans": {s.Bans().Size(""), setting.LimitBans}, "allowed": {s.Bans().AllowedLen(), setting.LimitAllowed},
		"messages": {s.History().Len(), setting.LimitAllMessages}, "changes of ownership": {s.OwnerLog().Len(), setting.LimitTrail},
		"guests": {s.Lease().Guests(), setting.LimitGuests}, "keys and codes": {s.Keys().Len() + s.Keys().Codes(), setting.LimitAllKeys},
	}
	all["profiles"], all["people away"] = limitUsage{s.Profiles().Len(), setting.LimitPeople}, limitUsage{marks, setting.LimitPeople}
	all["idle sessions"] = limitUsage{idles, setting.LimitAllSessions}
	for _, r := range s.Profiles().Rows() {
		all["ignored by "+string(r.ID)] = limitUsage{len(r.Ignores), setting.LimitIgnored}
	}
	for _, n := range s.Lease().Nicks() {
		who := n.Owner
		if s.Level() < 2 { // checkNickLimit and checkGraceLimit have the rules of the later levels
			all["names of "+string(who)] = limitUsage{len(s.Lease().Owned(who)), setting.LimitNames}
		}
		all["sessions of "+string(who)] = limitUsage{len(s.Lease().SessionsOf(who)), setting.LimitSessions}
		all["changes of "+n.Nick.Key] = limitUsage{len(s.OwnerLog().OfNick(n.Nick.Key)), setting.LimitNameTrail}
	}
	for _, k := range s.Keys().Moved() { // includes users who own no nickname
		all["keys of "+string(k.Who)] = limitUsage{len(s.Keys().OfUser(k.Who)), setting.LimitKeys}
	}
	for _, r := range s.Rooms().Rooms() {
		for _, who := range s.Rooms().Members(r.Name) {
			all["rooms of "+string(who)] = limitUsage{len(s.Rooms().OfUser(who)), setting.LimitRooms}
		}
		all["bans of "+r.Name] = limitUsage{s.Bans().Size(r.Name), setting.LimitRoomBans}
		all["invitations to "+r.Name] = limitUsage{len(s.Rooms().Invited(r.Name)), setting.LimitInvitations}
		all["operators of "+r.Name] = limitUsage{len(s.Rooms().Operators(r.Name)), setting.LimitRoomOps}
		all["messages in "+r.Name] = limitUsage{len(s.History().Last(r.Name, 1<<20)), setting.LimitRoomMessages}
	}
	return all
}

func (o *observer) recordViolation(invariant, format string, args ...any) {
	if o.firstViolation == nil {
		o.firstViolation = &violation{invariant, fmt.Sprintf(format, args...)}
	}
}

// checkEntry checks one applied entry, given the Raft term in which it was appended. It returns the first violation
// found in this or any earlier entry, or nil.
func (o *observer) checkEntry(index id.Index, term uint64, e Entry, out Outcome, s *State) *violation {
	t := &observedEntry{index: index, entry: e, out: out, s: s, after: summarizeState(s),
		settingRanges: map[setting.Name][2]int64{}, touchedNicks: map[string]bool{}, deletedUsers: map[id.Identity]id.Event{}}
	o.beginEntry(t, term)
	o.checkOwnerCanReclaim(t)
	o.checkPairingCodes(t)
	o.trackRenewals(t)
	o.checkEvents(t)
	o.checkGuestCleanup(t)
	o.checkDeadlines(t)
	o.checkSessionKeys(t)
	o.checkStreams(t)
	o.checkPosts(t)
	o.checkAmendAnswers(t)
	o.checkProfiles(t)
	o.checkPushTopics(t)
	o.checkLimits(t)
	o.checkGraceLimit(t)
	o.checkRegistrations(t)
	o.checkBanExpiry(t)
	o.previous = t.after
	o.allowlist = readAllowlist(t.s)
	o.topics = secretPushTopics(t.s)
	return o.firstViolation
}

// beginEntry advances the observer's clock and compares it with cluster time. It also records the setting values and
// nicknames that the entry uses.
func (o *observer) beginEntry(t *observedEntry, term uint64) {
	if st := t.entry.Stamp; st.Term == term && st.Now >= o.now {
		o.now = st.Now
	}
	if got := t.s.Time(); got != o.now {
		o.recordViolation(timeFromLog, "after entry %d it is %d, by the log %d", t.index, got, o.now)
	}
	for name, v := range t.after.values {
		t.settingRanges[name] = [2]int64{min(v, o.previous.values[name]), max(v, o.previous.values[name])}
	}
	for i, p := range t.entry.Proposals {
		switch c := p.Command.(type) {
		case SetSetting:
			if a := t.out.Answers[i]; a.Code == OK && a.Verdict == stream.Next {
				span := t.settingRanges[c.Name]
				t.settingRanges[c.Name] = [2]int64{min(c.Value, span[0]), max(c.Value, span[1])}
			}
		case Attach:
			o.nicks[c.Nick.Key] = c.Nick
		case Claim:
			o.nicks[c.Nick.Key] = c.Nick
		case ReserveNick:
			o.nicks[c.Nick.Key] = c.Nick
		case JoinTeam:
			o.nicks[c.Nick.Key] = c.Nick
		case RenameNick:
			o.nicks[c.To.Key] = c.To
		}
	}
	for _, p := range o.incs {
		p.wasLive, p.mayEnd, p.mustEnd = p.live, false, false
	}
}

func (e *observedEntry) settingRange(n setting.Name) (shortest, longest id.Duration) {
	s := e.settingRanges[n]
	return id.Duration(s[0]), id.Duration(s[1])
}

// checkOwnerCanReclaim checks that an owner's claim of their own nickname succeeds immediately and returns the same
// fencing token.
func (o *observer) checkOwnerCanReclaim(t *observedEntry) {
	for i, p := range t.entry.Proposals {
		c, ok := p.Command.(Attach)
		a := t.out.Answers[i]
		if !ok || a.Verdict != stream.Next {
			continue
		}
		if a.Code == Taken && a.Refusal != nil && a.Refusal.Conflict.Owner == c.Identity {
			o.recordViolation(ownerCanReclaim, "%s is refused %q because of her own %q", c.Identity, c.Nick.Key, a.Refusal.Conflict.Nick.Key)
		}
		if c.Identity.Guest() {
			continue // guests have no grace period
		}
		mine, owned := o.names[c.Nick.Key]
		_, exists := o.sessions[c.Session]
		if k, known := o.keys[cmp.Or(c.By, c.Identity.First())]; known && (k.Removed || k.Who != c.Identity) || !known && c.By != "" && c.By.Own() != c.Identity {
			continue // the key does not authenticate this identity
		}
		if i > 0 || !owned || mine.owner != c.Identity || exists || c.Session.Incarnation != p.From || o.findConflictingNick(c.Nick, c.Identity) != "" {
			continue // check only an entry's first command, because the observer does not know the state between commands
		}
		if a.Code == Banned || a.Code == NotAllowed {
			continue // a ban or the allowlist may lock out even the nickname's owner
		}
		atLimit := o.countLiveSessions(c.Identity) >= o.previous.values[setting.LimitSessions]
		if a.Code == TooMany && atLimit && o.previous.level >= 3 && c.For != ForUser {
			continue // only a terminal can always evict a session; ownershipModel checks which programs can
		}
		full := a.Code == TooMany && a.Refusal != nil &&
			(a.Refusal.Limit == o.previous.values[setting.LimitAllSessions] || a.Refusal.Limit == o.previous.values[setting.LimitPeople])
		switch {
		case a.Code != OK && !full:
			o.recordViolation(ownerCanReclaim, "%s asks for her %q and is answered %q", c.Identity, c.Nick.Key, a.Code)
		case a.Code == OK && a.Token != mine.token && o.previous.names[c.Nick.Key].State != lease.Reserved:
			o.recordViolation(ownerCanReclaim, "%s is back on %q under token %d, had %d", c.Identity, c.Nick.Key, a.Token, mine.token)
		}
	}
}

// findConflictingNick returns a nickname of another identity that equals or looks like n, or "" if there is none.
func (o *observer) findConflictingNick(n lease.Nick, who id.Identity) string {
	for key, h := range o.names {
		if h.owner == who {
			continue
		}
		if key == n.Key || shareSkeleton(n, o.nicks[key]) {
			return key
		}
	}
	return ""
}

// trackRenewals updates the deadlines of incarnations, command by command.
func (o *observer) trackRenewals(t *observedEntry) {
	shortest, longest := t.settingRange(setting.LeaseTTL)
	renew := func(p *incarnationRecord) {
		p.soonest, p.latest = max(p.soonest, o.now.Add(shortest)), max(p.latest, o.now.Add(longest))
	}
	for i, prop := range t.entry.Proposals {
		a := t.out.Answers[i]
		if prop.Number > 0 {
			if p := o.incs[prop.From]; p != nil && a.Verdict == stream.Next {
				renew(p)
				p.extended = false
			}
			continue
		}
		switch c := prop.Command.(type) {
		case Register:
			if a.Code == OK && a.Event.Index == t.index {
				o.incs[c.Incarnation] = &incarnationRecord{live: true, answers: map[uint64]Answer{}, registeredAt: t.index}
				renew(o.incs[c.Incarnation])
			}
		case Renew:
			if p := o.incs[c.Incarnation]; p != nil && a.Code == OK && c.Counter > p.counter {
				p.counter, p.extended = c.Counter, false
				renew(p)
			}
		case LeaderStart:
			for _, p := range o.incs {
				if p.live && !p.extended {
					p.extended = true
					renew(p)
				}
			}
		case Tick:
			t.ticked = true
			for _, p := range o.incs {
				p.mayEnd, p.mustEnd = p.mayEnd || p.soonest <= o.now, p.mustEnd || p.latest <= o.now
			}
		}
	}
}
