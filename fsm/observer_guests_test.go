package fsm

import (
	"maps"

	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/room"
	"moniker/fsm/turn"
)

// removeDepartedGuest deletes the observer's records and mutes of a guest whose last nickname was released.
func (o *observer) removeDepartedGuest(t *observedEntry, e turn.Event) {
	if !e.Identity.Guest() || e.Cause == turn.Nick || e.Cause == turn.Moved {
		return
	}
	for _, n := range o.names {
		if n.owner == e.Identity {
			return
		}
	}
	o.deleteUserRecords(t, e)
	maps.DeleteFunc(o.rooms.bans, func(k ban.Key, _ id.Time) bool { return k.Subject == string(e.Identity) })
	for place := range o.messages {
		if a, b, private := room.Partners(place); private && (a == e.Identity || b == e.Identity) {
			delete(o.messages, place)
		}
	}
}

// checkGuestCleanup checks that the state has no nickname, user record or profile of a guest who has left.
func (o *observer) checkGuestCleanup(t *observedEntry) {
	for key, n := range t.after.names {
		if n.Owner.Guest() && n.State != lease.Held {
			o.recordViolation(neverLate, "%q is kept for %s, a guest, with %d sessions", key, n.Owner, len(n.Live))
		}
	}
	for _, who := range t.s.Users().Guests() {
		if len(t.s.Lease().SessionsOf(who)) == 0 {
			o.recordViolation(neverLate, "%s, a guest, is remembered", who)
		}
	}
	for _, r := range t.s.Profiles().Rows() {
		if r.ID.Guest() && len(t.s.Lease().SessionsOf(r.ID)) == 0 {
			o.recordViolation(neverLate, "%s, a guest, is gone and has set %v", r.ID, r.Values)
		}
	}
}
