package fsm

import (
	"maps"
	"slices"

	"moniker/fsm/id"
	"moniker/fsm/keyring"
	"moniker/fsm/room"
	"moniker/fsm/setting"
	"moniker/fsm/turn"
)

// recordMessageErasure applies an Expired, Cleared or RoomDeleted event to the observer's records.
func (o *observer) recordMessageErasure(t *observedEntry, e turn.Event) {
	if e.Kind == turn.Cleared && t.after.level < 3 { // the messages stay, without their text
		for i := range o.messages[e.Place] {
			if m := &o.messages[e.Place][i]; m.by == e.Identity {
				m.text, m.amended = "", true
			}
		}
		return
	}
	o.eraseMessages(t, func(place string, m messageRecord) bool {
		switch e.Kind {
		case turn.Expired:
			return (e.Place == "" || e.Place == place) && !m.at.After(e.Of)
		case turn.Cleared:
			return e.Place == place && m.by == e.Identity
		}
		return e.Place == place
	})
}

// eraseMessages removes messages from the records. It retains emptied places, so that checkHistory notices an erased
// message that is still there.
func (o *observer) eraseMessages(t *observedEntry, isErased func(place string, m messageRecord) bool) {
	limit := int(t.settingRanges[setting.LimitRoomMessages][0])
	for place, all := range o.messages {
		for i := range len(all) - limit { // an erasure does not bring back what the limit evicted earlier in this entry
			all[i].evicted = true
		}
		o.messages[place] = slices.DeleteFunc(all, func(m messageRecord) bool { return isErased(place, m) })
	}
}

// checkUserErasure checks that an erased user owns no nickname, and deletes the user's records. A banned or muted
// user retains their keys.
func (o *observer) checkUserErasure(t *observedEntry, e turn.Event) {
	who := e.Identity
	for key, n := range o.names {
		if n.owner == who {
			o.recordViolation(neverLate, "%s is erased and still owns %q", who, key)
		}
	}
	o.deleteUserRecords(t, e)
	o.eraseMessages(t, func(place string, m messageRecord) bool {
		a, b, direct := room.Partners(place)
		return m.by == who || direct && (a == who || b == who)
	})
	for k := range o.rooms.bans {
		if k.Subject == string(who) {
			return
		}
	}
	maps.DeleteFunc(o.keys, func(_ id.Fingerprint, k keyring.Key) bool { return k.Who == who })
}

// deleteUserRecords deletes the invitations, preferences, push topic, idempotency keys and ignore list entries of an
// event's user.
func (o *observer) deleteUserRecords(t *observedEntry, e turn.Event) {
	t.deletedUsers[e.Identity] = e.ID
	maps.DeleteFunc(o.rooms.invited, func(p room.Participant, _ bool) bool { return p.Who == e.Identity })
	for at := range o.preferences {
		if at.who == e.Identity {
			delete(o.preferences, at)
		}
	}
	o.deletedUserPosts = append(o.deletedUserPosts, o.idempotencyKeys[e.Identity]...)
	delete(o.idempotencyKeys, e.Identity)
	delete(o.topics, e.Identity)
	delete(o.ignores, e.Identity)
	for _, ignored := range o.ignores {
		delete(ignored, e.Identity)
	}
}
