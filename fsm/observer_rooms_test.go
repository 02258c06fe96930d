package fsm

import (
	"cmp"
	"slices"

	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/fsm/setting"
	"moniker/fsm/stream"
	"moniker/fsm/turn"
)

// roomRecords are the observer's records about rooms: bans, mutes, private and slow rooms,
// operators and invitations.
type roomRecords struct {
	bans          map[ban.Key]id.Time // the expiry time of each ban; zero means permanent
	operators     map[id.Identity]bool
	private       map[string]bool
	readOnly      map[string]bool
	slow          map[string]id.Duration
	roomOperators map[room.Participant]bool
	invited       map[room.Participant]bool
	memberCount   map[string]int
	lastPost      map[room.Participant]id.Time

	permanent    map[string]bool // the lobby and the default rooms
	keepsNothing map[string]bool
	members      map[room.Participant]bool
}

func newRoomRecords(s *State) roomRecords {
	r := roomRecords{
		bans: map[ban.Key]id.Time{}, operators: map[id.Identity]bool{}, private: map[string]bool{}, readOnly: map[string]bool{},
		slow: map[string]id.Duration{}, keepsNothing: map[string]bool{}, members: map[room.Participant]bool{}, permanent: map[string]bool{},
		roomOperators: map[room.Participant]bool{}, invited: map[room.Participant]bool{}, memberCount: map[string]int{}, lastPost: map[room.Participant]id.Time{},
	}
	for _, o := range s.Members().Operators() {
		r.operators[o.ID] = true
	}
	for _, x := range s.Rooms().Rooms() {
		r.private[x.Name], r.slow[x.Name], r.memberCount[x.Name] = x.Private, x.Slow, s.Rooms().Size(x.Name)
		r.readOnly[x.Name], r.keepsNothing[x.Name] = x.ReadOnly, x.Retention == room.RetainNothing
		r.permanent[x.Name] = x.Name == room.Lobby || x.Default
		for _, who := range s.Rooms().Members(x.Name) {
			r.members[participant(x.Name, who)] = true
		}
		for _, who := range s.Rooms().Operators(x.Name) {
			r.roomOperators[room.Participant{Place: x.Name, Who: who}] = true
		}
	}
	return r
}

// isBannedOrMuted reports whether an identity is banned or muted according to the events.
func (r *roomRecords) isBannedOrMuted(place string, kind ban.Kind, who id.Identity) bool {
	if r.operators[who] {
		return false
	}
	_, everywhere := r.bans[ban.Key{Kind: kind, Subject: string(who)}]
	_, inRoom := r.bans[ban.Key{Place: place, Kind: kind, Subject: string(who)}]
	return everywhere || inRoom
}

// checkRoomEvent checks an event about rooms and records it.
func (o *observer) checkRoomEvent(t *observedEntry, e turn.Event) {
	r, seat := &o.rooms, room.Participant{Place: e.Place, Who: e.Identity}
	switch e.Kind {
	case turn.OperatorAdded, turn.OperatorRemoved:
		r.operators[e.Identity] = e.Kind == turn.OperatorAdded
		if !r.operators[e.Identity] {
			delete(r.operators, e.Identity)
		}
	case turn.Granted, turn.Attached:
		if e.Cause != turn.Nick && e.Cause != turn.Moved && e.Session != (id.Session{}) && r.isBannedOrMuted("", ban.Out, e.Identity) {
			o.recordViolation(fenced, "%s, who is banned, is on %q", e.Identity, e.Key)
		}
	case turn.Allowed, turn.NotAllowed:
		o.allowlist.keys[cmp.Or(id.Fingerprint(e.Key), e.Identity.First())] = e.Kind == turn.Allowed
	case turn.SettingSet:
		if e.Key == string(setting.Allowlist) {
			o.allowlist.enabled = e.Text == "1"
		}
	case turn.RoomJoined:
		o.checkRoomJoin(seat)
	case turn.RoomParted:
		delete(r.roomOperators, seat)
		delete(r.lastPost, seat)
		delete(r.members, seat)
		r.memberCount[e.Place]--
		o.deleteAbandonedRoom(e.Place)
	case turn.DefaultSet, turn.DefaultCleared:
		r.permanent[e.Place] = e.Kind == turn.DefaultSet
		o.deleteAbandonedRoom(e.Place)
	case turn.RoomHidden, turn.RoomOpened:
		r.private[e.Place] = e.Kind == turn.RoomHidden
		o.checkActorIsRoomOperator(e)
	case turn.RoomReadOnly, turn.RoomWritable:
		r.readOnly[e.Place] = e.Kind == turn.RoomReadOnly
		o.checkActorIsRoomOperator(e)
	case turn.RoomRetained:
		r.keepsNothing[e.Place] = e.For == room.RetainNothing
	case turn.RoomSlowed:
		r.slow[e.Place] = e.For
		o.checkActorIsRoomOperator(e)
	case turn.TopicSet:
		o.checkActorIsRoomOperator(e)
		o.checkNotMuted(e.Identity, e)
	case turn.RoomOperatorAdded, turn.RoomOperatorRemoved:
		rejoined := slices.ContainsFunc(t.out.Events, func(j turn.Event) bool {
			return j.Kind == turn.RoomJoined && j.Place == e.Place && j.Identity == e.Identity
		})
		if e.Kind == turn.RoomOperatorAdded && e.By == "" && t.s.Level() >= 3 && r.isBannedOrMuted(e.Place, ban.Mute, e.Identity) && !raisesFeatureLevel(t) && !rejoined {
			o.recordViolation(fenced, "%s, who is muted, inherits %s", e.Identity, e.Place)
		}
		if e.By == "" && r.permanent[e.Place] && !rejoined {
			o.recordViolation(fenced, "%s inherits the default room %s", e.Identity, e.Place)
		}
		r.roomOperators[seat] = e.Kind == turn.RoomOperatorAdded
		if !r.roomOperators[seat] {
			delete(r.roomOperators, seat)
		}
	case turn.Invited:
		r.invited[room.Participant{Place: e.Place, Who: e.To}] = true
	case turn.Uninvited:
		o.checkActorIsRoomOperator(e)
		o.checkNotMuted(e.Identity, e)
		seat.Who = e.To
		if !r.invited[seat] {
			o.recordViolation(fenced, "%s loses an invitation to %s and had none", e.To, e.Place)
		}
		delete(r.invited, seat)
	case turn.Banned, turn.Muted, turn.Unbanned, turn.Unmuted:
		o.checkBanEvent(t, e)
	}
}

// raisesFeatureLevel reports whether an entry raises the feature level. If so, some of its commands may have run at
// the lower level.
func raisesFeatureLevel(t *observedEntry) bool {
	return slices.ContainsFunc(t.out.Events, func(e turn.Event) bool { return e.Kind == turn.LevelRaised })
}

// allowlistRecord holds the allowlist at the current event. It is read from the state between entries, because an
// upgrade converts the list without events. accessModel checks the list itself.
type allowlistRecord struct {
	enabled bool
	keys    map[id.Fingerprint]bool
}

func readAllowlist(s *State) allowlistRecord {
	a := allowlistRecord{enabled: s.Settings().Get(setting.Allowlist) == 1, keys: map[id.Fingerprint]bool{}}
	for _, row := range s.Bans().Allowances() {
		a.keys[row.Who.First()] = true
	}
	return a
}

// isLockedOut reports whether the allowlist rejects all keys of a user.
func (o *observer) isLockedOut(who id.Identity) bool {
	for key, listed := range o.allowlist.keys {
		if k := o.keys[key]; listed && !k.Removed && cmp.Or(k.Who, key.Own()) == who {
			return false
		}
	}
	return o.allowlist.enabled && !o.rooms.operators[who]
}

// runsRoom reports whether a user may act as an operator of a room. From KeyListLevel, that includes an allowlisted
// member while all of the room's operators are locked out. The observer does not check which of several such members
// is selected.
func (o *observer) runsRoom(place string, who id.Identity) bool {
	r, seat := &o.rooms, participant(place, who)
	if r.operators[who] || r.roomOperators[seat] {
		return true
	}
	if o.previous.level < KeyListLevel || r.permanent[place] || !r.members[seat] || o.isLockedOut(who) || r.isBannedOrMuted(place, ban.Mute, who) {
		return false
	}
	hasOperator := false
	for op := range r.roomOperators {
		if op.Place != place {
			continue
		}
		if !o.isLockedOut(op.Who) {
			return false
		}
		hasOperator = true
	}
	return hasOperator
}

// checkActorIsRoomOperator checks that a room was changed by one of its operators.
func (o *observer) checkActorIsRoomOperator(e turn.Event) {
	if !o.runsRoom(e.Place, e.Identity) {
		o.recordViolation(fenced, "%s changes %s and does not run it", e.Identity, e.Place)
	}
}

func (o *observer) checkRoomJoin(seat room.Participant) {
	r := &o.rooms
	switch {
	case r.isBannedOrMuted(seat.Place, ban.Out, seat.Who):
		o.recordViolation(fenced, "%s, who is banned from %s, comes in", seat.Who, seat.Place)
	case r.private[seat.Place] && !r.invited[seat] && !r.operators[seat.Who]:
		o.recordViolation(fenced, "%s, who is not invited to %s, comes in", seat.Who, seat.Place)
	}
	for other, people := range r.memberCount {
		a, b := roomSkeletons(other), roomSkeletons(seat.Place)
		if other != seat.Place && (people > 0 || r.permanent[other]) && (a[0] == b[0] || a[1] == b[1]) {
			o.recordViolation(oneOwner, "%s is made while %s, which looks like it, is there", seat.Place, other)
		}
	}
	delete(r.invited, seat)
	r.members[seat] = true
	r.memberCount[seat.Place]++
	if r.memberCount[seat.Place] == 1 && !r.permanent[seat.Place] {
		r.roomOperators[seat] = true
	}
	if r.slow[seat.Place] > 0 {
		r.lastPost[seat] = o.now
	}
}

func (o *observer) deleteAbandonedRoom(name string) {
	r := &o.rooms
	if r.memberCount[name] > 0 || r.permanent[name] {
		return
	}
	delete(o.messages, name) // a new room of this name has no messages
	delete(r.private, name)
	delete(r.readOnly, name)
	delete(r.slow, name)
	delete(r.keepsNothing, name)
	for seat := range r.invited {
		if seat.Place == name {
			delete(r.invited, seat)
		}
	}
	for k := range r.bans {
		if k.Place == name {
			delete(r.bans, k)
		}
	}
}

// checkBanEvent records bans and mutes, and checks that none ends early.
func (o *observer) checkBanEvent(t *observedEntry, e turn.Event) {
	k := ban.Key{Place: e.Place, Kind: ban.Out, Subject: e.Key}
	if e.Kind == turn.Muted || e.Kind == turn.Unmuted {
		k.Kind = ban.Mute
	}
	until, existed := o.rooms.bans[k]
	switch {
	case e.Kind == turn.Banned || e.Kind == turn.Muted:
		o.rooms.bans[k] = 0
		if e.For > 0 {
			o.rooms.bans[k] = o.now.Add(e.For)
		}
		if k.Kind == ban.Out {
			delete(o.rooms.invited, room.Participant{Place: e.Place, Who: e.Identity})
		}
		return
	case !existed || e.Cause == turn.Over && (!t.ticked || until == 0 || until > o.now):
		o.recordViolation(neverEarly, "what keeps %s from %s ends at %d, and was to last until %d", e.Key, e.Place, o.now, until)
	}
	delete(o.rooms.bans, k)
}

// checkNotMuted checks that the author of a message or edit is not muted.
func (o *observer) checkNotMuted(who id.Identity, e turn.Event) {
	if o.rooms.isBannedOrMuted(e.Place, ban.Mute, who) {
		o.recordViolation(fenced, "%s, who is muted, is heard in %s", who, e.Place)
	}
	if o.rooms.readOnly[e.Place] && !o.runsRoom(e.Place, who) {
		o.recordViolation(fenced, "%s is heard in %s, which is read-only", who, e.Place)
	}
}

// checkPostAllowed checks that the author of a post is not muted and obeys slow mode.
func (o *observer) checkPostAllowed(e turn.Event) {
	r, seat := &o.rooms, room.Participant{Place: e.Place, Who: e.Identity}
	o.checkNotMuted(e.Identity, e)
	if slow := r.slow[e.Place]; slow > 0 && !o.runsRoom(e.Place, e.Identity) {
		if last := r.lastPost[seat]; last > 0 && o.now < last.Add(slow) {
			o.recordViolation(fenced, "%s speaks in %s at %d, having spoken at %d", e.Identity, e.Place, o.now, last)
		}
		r.lastPost[seat] = o.now
	}
}

// checkBanExpiry checks that expired bans end with the next Tick.
func (o *observer) checkBanExpiry(t *observedEntry) {
	for i, p := range t.entry.Proposals {
		if _, ticks := p.Command.(Tick); !ticks || t.out.Answers[i].Verdict != stream.Next || i < len(t.entry.Proposals)-1 {
			continue
		}
		for _, place := range t.s.Bans().Places() {
			for _, b := range t.s.Bans().In(place) {
				if b.Until > 0 && b.Until <= o.now {
					o.recordViolation(neverLate, "what keeps %s from %s was to end at %d, and it is %d", b.ID.Subject, place, b.Until, o.now)
				}
			}
		}
	}
}
