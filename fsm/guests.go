package fsm

import (
	"fmt"

	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/fsm/setting"
)

// A guest is a user without a key. Its identity belongs to the connection, so nothing is
// kept for it: its name is free with its last session (see package lease), and everything
// about it is removed, except its messages in rooms and the ownership log of the name.

// guestAllowed reports whether an identity may log in as far as guests are concerned, and
// the refusal if not.
func (t *tx) guestAllowed(who id.Identity) (Answer, bool) {
	if !who.Guest() {
		return Answer{}, true
	}
	if t.setting.Get(setting.Guests) == 0 {
		return refuse(NoGuests), false
	}
	if limit := t.setting.Get(setting.LimitGuests); int64(t.lease.Guests()) >= limit {
		return tooMany(limit), false
	}
	return Answer{}, true
}

// forgetGuest removes everything about a guest whose last name is gone: private messages,
// ignores and bans included. It does nothing for other identities.
func (t *tx) forgetGuest(who id.Identity) {
	if !who.Guest() || len(t.lease.Owned(who)) > 0 {
		return
	}
	for _, place := range t.rooms.Reads(who) {
		if _, _, private := room.Partners(place); private {
			t.history.Drop(t.Turn, place)
			t.endConversations([]string{place})
		}
	}
	p, _ := t.people.Get(who)
	t.forget(who, p.Nick)
	t.profiles.ForgetGuest(t.Turn, who)
	t.bans.Forget(t.Turn, string(who))
}

// checkGuests checks that every known guest has a name, and that no guest has what
// requires a key.
func (s *State) checkGuests() error {
	for _, p := range s.people.Guests() {
		if len(s.lease.Owned(p)) == 0 {
			return fmt.Errorf("fsm: %s is remembered and has no name", p)
		}
		if _, bound := s.keys.Key(p.First()); bound {
			return fmt.Errorf("fsm: %s has a key", p)
		}
	}
	for _, o := range s.members.Operators() {
		if o.ID.Guest() {
			return fmt.Errorf("fsm: %s is an operator", o.ID)
		}
	}
	for _, r := range s.profiles.Rows() {
		for _, who := range r.Ignores {
			if _, here := s.people.Get(who); who.Guest() && !here {
				return fmt.Errorf("fsm: %s ignores %s, who has gone", r.ID, who)
			}
		}
	}
	for _, place := range s.bans.Places() {
		for _, b := range s.bans.In(place) {
			who := id.Identity(b.ID.Subject)
			if _, here := s.people.Get(who); who.Guest() && !here {
				return fmt.Errorf("fsm: %s is kept from %q, and has gone", who, place)
			}
		}
	}
	for _, a := range s.bans.Allowances() {
		if a.Who.Guest() {
			return fmt.Errorf("fsm: %s is on the list of those who may come in", a.Who)
		}
	}
	return nil
}
