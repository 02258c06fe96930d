package fsm

import (
	"fmt"

	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/fsm/setting"
)

// A guest is a user without an SSH key. A guest's identity lasts only as long as the connection. When the last
// session ends, the nickname is released (see package lease) and the guest's data is removed. Only the guest's
// messages in rooms and the nickname's ownership log remain.

// checkGuestLogin refuses the login of a guest if guests are disabled or the guest limit is reached. It returns true
// for all other logins.
func (t *tx) checkGuestLogin(who id.Identity) (Answer, bool) {
	if !who.Guest() {
		return Answer{}, true
	}
	if t.setting.Get(setting.Guests) == 0 {
		return refuse(NoGuests), false
	}
	if limit := t.setting.Get(setting.LimitGuests); int64(t.lease.Guests()) >= limit {
		return refuseTooMany(limit), false
	}
	return Answer{}, true
}

// deleteDepartedGuest removes all data of a guest who no longer owns a nickname, including direct messages, ignore
// list entries and bans. It does nothing for other identities.
func (t *tx) deleteDepartedGuest(who id.Identity) {
	if !who.Guest() || len(t.lease.Owned(who)) > 0 {
		return
	}
	for _, place := range t.rooms.Reads(who) {
		if _, _, direct := room.Partners(place); direct {
			t.history.Drop(t.Turn, place)
			t.endConversations([]string{place})
		}
	}
	p, _ := t.users.Get(who)
	t.deleteUserRecords(who, p.Nick)
	t.profiles.ForgetGuest(t.Turn, who)
	t.bans.Forget(t.Turn, string(who))
}

// checkGuests verifies that every known guest owns a nickname, and that no guest has a key, operator rights or an
// allowlist entry. It also verifies that no ban or ignore list refers to a guest who has left.
func (s *State) checkGuests() error {
	for _, p := range s.users.Guests() {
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
			if _, known := s.users.Get(who); who.Guest() && !known {
				return fmt.Errorf("fsm: %s ignores %s, who has gone", r.ID, who)
			}
		}
	}
	for _, place := range s.bans.Places() {
		for _, b := range s.bans.In(place) {
			who := id.Identity(b.ID.Subject)
			if _, known := s.users.Get(who); who.Guest() && !known {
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
