package features

import (
	"maps"
	"slices"
	"strings"
	"time"

	"moniker/fsm/id"
)

// modelUser is the model's record of a user.
type modelUser struct {
	key      string // the name of the user's test key
	nick     string
	teamNick string // empty if the user is not on the team
	renamed  int    // the number of deeds before the last rename
	known    bool   // the user has logged in
	allowed  bool   // the user's key is on the allowlist
	operator bool
	bot      bool
	banned   bool
	ignores  map[*modelUser]bool

	asleep bool      // the user is logged out or idle, and only a job uses the account
	seen   time.Time // the last login, logout or key
	online bool      // the user has a session that is not idle
}

// modelRoom is the model's record of a room. A room that reopens under the same name is a new modelRoom.
type modelRoom struct {
	name         string
	private      bool
	readOnly     bool
	isDefault    bool
	keepsNothing bool
	members      map[*modelUser]bool
	moderators   map[*modelUser]bool
	muted        map[*modelUser]bool
	banned       map[*modelUser]bool
	invitedBy    map[*modelUser]*modelUser
	nextCall     map[bool]time.Time // when a public server allows the next call; the key is true for bots
}

type deedKind string

const (
	deedMessage  deedKind = "message"
	deedReaction deedKind = "reaction"
	deedJoin     deedKind = "join"
	deedAutoJoin deedKind = "automatic join"
	deedEdit     deedKind = "edit of an older message"
	deedLogin    deedKind = "login"
	deedRead     deedKind = "read"
	deedDM       deedKind = "DM"
)

// deed is one thing that a user did.
type deed struct {
	number   int // the position in rollModel.deeds
	kind     deedKind
	who      *modelUser
	room     *modelRoom // nil for a login or a DM
	undoneBy string     // what has undone the deed; empty while it stands

	target *deed // the message that a reaction or an edit is about
	emoji  string
	to     *modelUser // the recipient of a DM

	id         id.Event // this field and the following ones describe a message
	time       time.Time
	nick       string
	isCall     bool
	names      []string // the rooms that the current text names
	firstNames []string // the rooms that the original text named
}

func (d *deed) isJoin() bool { return d.kind == deedJoin || d.kind == deedAutoJoin }

// rollModel holds the records from which the expected roll is computed.
type rollModel struct {
	users       []*modelUser
	rooms       map[string]*modelRoom
	deeds       []*deed
	allowlist   bool
	hereMembers int
}

func (m *rollModel) mayLogIn(u *modelUser) bool {
	return !u.banned && (u.allowed || u.operator || !m.allowlist)
}

// whyNoCall returns the reason that a user may not call a room, or "". It ignores the interval between calls.
func (m *rollModel) whyNoCall(u *modelUser, r *modelRoom) string {
	switch {
	case !r.members[u] && r.private:
		return "not in the private room"
	case !r.members[u]:
		return "not in the open room"
	case r.muted[u]:
		return "muted"
	case u.operator || r.moderators[u]:
		return ""
	case r.readOnly:
		return "read-only"
	case !m.allowlist || len(r.members) > m.hereMembers:
		return "only moderators may call"
	}
	return ""
}

// findDeeds returns the deeds that match, oldest first.
func (m *rollModel) findDeeds(match func(*deed) bool) (found []*deed) {
	for _, d := range m.deeds {
		if match(d) {
			found = append(found, d)
		}
	}
	return found
}

// chooseCall returns the call that a request is about, or nil and the reason for the refusal. given is the message
// whose ID the request has, or nil. With a call, the second result names the rule that chose it.
func (m *rollModel) chooseCall(asker *modelUser, r *modelRoom, given *deed, now time.Time) (*deed, string) {
	if why := m.whyNoCall(asker, r); why != "" {
		return nil, why
	}
	all := m.findDeeds(func(d *deed) bool { return d.isCall && d.room == r })
	calls := slices.DeleteFunc(slices.Clone(all), func(d *deed) bool { return d.undoneBy != "" })
	switch {
	case r.keepsNothing:
		return nil, "room keeps nothing"
	case given != nil && given.room != r:
		return nil, "ID from another room"
	case given != nil && !given.isCall:
		return nil, "ID is no call"
	case given != nil && given.undoneBy != "":
		return nil, "ID of a deleted call"
	case len(calls) == 0:
		return nil, "no call"
	}
	newest := calls[len(calls)-1]
	own := slices.DeleteFunc(calls, func(d *deed) bool { return d.who != asker })
	switch {
	case given != nil && given != newest:
		return given, "older call by ID"
	case given != nil:
		return given, ""
	case len(own) > 0 && own[len(own)-1] != newest && now.Sub(own[len(own)-1].time) < time.Hour:
		return own[len(own)-1], "own call"
	case len(own) > 0 && own[len(own)-1] != newest:
		return newest, "own call is too old"
	case newest != all[len(all)-1]:
		return newest, "newest call is deleted"
	}
	return newest, ""
}

// isOnRoll reports whether the roll of a call covers a user, and names the rule that decides it.
func (m *rollModel) isOnRoll(u *modelUser, call *deed) (bool, string) {
	r := call.room
	invited := r.invitedBy[u] != nil
	onTeam := u.teamNick != ""
	switch {
	case u == call.who:
		return false, "caller"
	case !r.members[u] && r.private && !invited && onTeam:
		return false, "team member outside the private room"
	case !r.members[u] && !r.private && !onTeam && invited:
		return false, "invited to an open room"
	case !r.members[u] && !invited && !onTeam:
		return false, "stranger"
	case !r.members[u] && !r.private && !r.isPermanent() && m.hasOtherPerson(call):
		return false, "team member outside the open room"
	case u.bot:
		return false, "bot"
	case u.banned:
		return false, "banned"
	case !m.mayLogIn(u):
		return false, "leaver"
	case !u.known:
		return true, "never logged in"
	case !r.members[u] && r.private:
		return true, "invited"
	case !r.members[u] && r.isPermanent():
		return true, "team member outside a room for all"
	case !r.members[u]:
		return true, "team member outside a room without people"
	case !onTeam:
		return true, "member outside the team"
	}
	return true, "member"
}

// hasOtherPerson reports whether the room of a call has a person who can log in, besides the caller.
func (m *rollModel) hasOtherPerson(call *deed) bool {
	return slices.ContainsFunc(m.users, func(u *modelUser) bool {
		return call.room.members[u] && u != call.who && !u.bot && m.mayLogIn(u)
	})
}

// isAnswer reports whether a deed answers a call, and names the rule that decides it.
func (m *rollModel) isAnswer(d, call *deed, asker *modelUser) (bool, string) {
	counts, rule := classifyDeed(d, call, asker)
	switch {
	case !counts:
		return false, rule
	case d.number < call.number:
		return false, "acted before the call"
	case d.undoneBy != "":
		return false, "undone by " + d.undoneBy
	case !d.who.online && d.who.seen.Before(call.time):
		return false, "only a job has acted"
	case d.kind == deedDM:
	case !d.room.members[asker] && d.room.private:
		return false, "asker is not in the private room"
	case d.room.bans(asker):
		return false, "asker is banned from the room"
	case d.kind == deedMessage && d.room.keepsNothing:
		return false, "room keeps nothing"
	case d.kind == deedJoin && d.room.isPermanent() && !m.wasMemberBefore(d, call.room):
		return false, "join that may have been automatic"
	}
	return true, rule
}

// isPermanent reports whether the cluster puts users into the room by itself.
func (r *modelRoom) isPermanent() bool { return r.name == lobbyName || r.isDefault }

func (r *modelRoom) bans(u *modelUser) bool { return r.banned[u] && !u.operator }

// wasMemberBefore reports whether the user of a deed is in a room, and has been since before the deed.
func (m *rollModel) wasMemberBefore(d *deed, r *modelRoom) bool {
	return slices.ContainsFunc(m.deeds, func(join *deed) bool {
		return join.isJoin() && join.who == d.who && join.room == r && join.undoneBy == "" && join.number < d.number
	})
}

// classifyDeed reports whether a deed is of a kind and in a room that can answer a call, and names the rule.
func classifyDeed(d, call *deed, asker *modelUser) (bool, string) {
	switch d.kind {
	case deedLogin:
		return false, string(d.kind)
	case deedDM:
		if d.to == asker && d.who != asker {
			return true, "DM to the asker"
		}
		return false, "DM to another user"
	case deedReaction:
		if d.target == call {
			return true, "reaction"
		}
	}
	// The cluster does not record that a room was a default room, so an automatic join of it then passes for a join.
	isJoin := d.kind == deedJoin || d.kind == deedAutoJoin && !d.room.isPermanent()
	here := d.room == call.room
	named := slices.Contains(call.names, d.room.name)
	isSimilar := func(name string) bool {
		return strings.HasPrefix(name, d.room.name) || strings.HasPrefix(d.room.name, name)
	}
	switch {
	case !here && !named && d.kind != deedMessage && d.kind != deedJoin:
		return false, "unrelated"
	case !here && !named && slices.Contains(call.firstNames, d.room.name):
		return false, "room was named before an edit"
	case !here && !named && slices.ContainsFunc(call.names, isSimilar):
		return false, "room's name is similar"
	case !here && !named:
		return false, "room is not named"
	case d.kind == deedMessage && here:
		return true, "message in the call's room"
	case d.kind == deedMessage:
		return true, "message in a named room"
	case isJoin && here && d.room.private:
		return true, "join of the call's private room"
	case isJoin && !named:
		return false, "join of the call's open room"
	case isJoin && d.room.name == lobbyName:
		return true, "join of a named lobby"
	case isJoin && d.room.isDefault:
		return true, "join of a named default room"
	case isJoin:
		return true, "join of a named room"
	case d.kind == deedAutoJoin && !named:
		return false, "unrelated"
	case d.kind == deedAutoJoin && d.room.name == lobbyName:
		return false, "automatic join of the lobby"
	case d.kind == deedAutoJoin:
		return false, "automatic join of a default room"
	case d.kind == deedReaction:
		return false, "reaction to another message"
	}
	return false, string(d.kind)
}

// roll returns the keys of the users who have answered a call, and of those who are missing.
func (m *rollModel) roll(call *deed, asker *modelUser) (answered, missing []string) {
	for _, u := range m.users {
		if listed, _ := m.isOnRoll(u, call); !listed {
			continue
		}
		if len(m.answersOf(u, call, asker)) > 0 {
			answered = append(answered, u.key)
		} else {
			missing = append(missing, u.key)
		}
	}
	return answered, missing
}

func (m *rollModel) answersOf(u *modelUser, call *deed, asker *modelUser) []*deed {
	return m.findDeeds(func(d *deed) bool {
		if d.who != u {
			return false
		}
		counts, _ := m.isAnswer(d, call, asker)
		return counts
	})
}

// isIncomplete reports whether a roll may say that it could not read all messages, and whether it must. It may if the
// call names a room that keeps nothing, and it must if that room has had a message since the call.
func (m *rollModel) isIncomplete(call *deed) (may, must bool) {
	for _, name := range call.names {
		if r := m.rooms[name]; r != nil && r.keepsNothing {
			may = true
			must = slices.ContainsFunc(m.deeds, func(d *deed) bool {
				return d.room == r && d.kind == deedMessage && d.number > call.number
			})
		}
	}
	return may, must
}

// visibleTo returns a copy of the model without the private rooms that a user is not in, without the rooms that ban
// them, without the deeds in those rooms, and without the DMs to others.
func (m *rollModel) visibleTo(u *modelUser) *rollModel {
	isHidden := func(r *modelRoom) bool { return r.private && !r.members[u] || r.bans(u) }
	visible := *m
	visible.rooms = maps.Clone(m.rooms)
	maps.DeleteFunc(visible.rooms, func(_ string, r *modelRoom) bool { return isHidden(r) })
	visible.deeds = m.findDeeds(func(d *deed) bool { return d.to == u || d.room != nil && !isHidden(d.room) })
	return &visible
}

// keysOf returns the keys of the users who have the given nicknames, in the order of rollModel.users. A team member
// may be listed under their team nickname. A nickname that is not current is returned unchanged, after the keys.
func (m *rollModel) keysOf(nicks []string) (keys []string) {
	rest := slices.Clone(nicks)
	for _, u := range m.users {
		if i := slices.IndexFunc(rest, func(nick string) bool { return nick == u.nick || nick == u.teamNick }); i >= 0 {
			keys = append(keys, u.key)
			rest = slices.Delete(rest, i, i+1)
		}
	}
	for _, nick := range rest {
		keys = append(keys, "?"+nick)
	}
	return keys
}
