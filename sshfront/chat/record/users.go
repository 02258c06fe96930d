package record

import (
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/profile"
	"moniker/fsm/room"
	"moniker/fsm/setting"
	"moniker/sshfront/chat/lookup"
)

// User is the JSON form of a nickname and its owner.
type User struct {
	Nick     string      `json:"nick"`
	Owner    id.Identity `json:"owner"`
	Sessions []Session   `json:"sessions"`
	Bot      bool        `json:"bot,omitempty"`
	Away     *int64      `json:"away_ms"` // how long the owner has been away; null if not away
}

// Session describes one of a user's sessions. Sessions of exec commands are not listed.
type Session struct {
	Node  string `json:"node"`
	Since Time   `json:"since"`
}

// OfNick returns the User record for a nickname. The result does not reference the state.
func OfNick(st *fsm.State, n lease.Status) User {
	u := User{Nick: n.Display, Owner: n.Owner, Sessions: []Session{}}
	_, u.Bot = st.Bots().Get(n.Owner)
	if a, is := st.Away(n.Owner); is {
		u.Away = new(st.Time().Sub(a.At).Milliseconds())
	}
	for _, sid := range st.Lease().Connections(n.Live) {
		session, _ := st.Lease().Session(sid)
		u.Sessions = append(u.Sessions, Session{Node: st.NodeName(sid.Incarnation), Since: Time(session.Wall)})
	}
	return u
}

// CountsAsBot reports whether a user is left out where the people of a team are counted, as in a roll. A mark that the
// user has set does not count while they have a push address, even that of an earlier push server, because a person
// may have run a bot with their own key.
func CountsAsBot(st *fsm.State, who id.Identity) bool {
	b, isBot := st.Bots().Get(who)
	return isBot && (b.Marked || st.Profiles().OfUser(who).PushTopic == "")
}

// Whois is the whois record of a nickname, with the details that other users may see about its owner.
type Whois struct {
	User
	State      string   `json:"state"` // "held", "grace" or "reserved"
	Registered bool     `json:"registered"`
	Token      string   `json:"token"` // the nickname's fencing token
	Expires    int64    `json:"expires_in_ms"`
	AwayText   string   `json:"away,omitempty"`
	Pronouns   string   `json:"pronouns,omitempty"`
	Bio        string   `json:"bio,omitempty"`
	Zone       string   `json:"tz,omitempty"`
	Rooms      []string `json:"rooms"` // the owner's rooms that the reader can see

	Key      id.Fingerprint `json:"key,omitempty"`       // one of the owner's current keys; empty for a guest
	Team     bool           `json:"team,omitempty"`      // a team nickname, which does not expire
	NoAccess bool           `json:"no_access,omitempty"` // the allowlist locks the owner out
}

// ExpiresInMS returns a lower bound on the milliseconds until a nickname's current state (held, grace or reserved)
// expires. The reservation of a team nickname starts counting down only when the nickname is removed from the team.
func ExpiresInMS(st *fsm.State, n lease.Status) int64 {
	if n.Team && n.State == lease.Reserved {
		return st.Settings().Span(setting.RegistrationTTL).Milliseconds()
	}
	return max(0, n.Until.Sub(st.Time()).Milliseconds())
}

// WhoisOf returns the whois record of an owned nickname, limited to what the reader may see.
func WhoisOf(st *fsm.State, n lease.Status, reader id.Identity) Whois {
	p := Whois{
		User: OfNick(st, n), State: StateName(n.State), Registered: n.Registered, Token: n.Token.String(),
		Expires: ExpiresInMS(st, n), Rooms: []string{}, Team: n.Team, NoAccess: lookup.IsLockedOut(st, n.Owner),
	}
	if !n.Owner.Guest() {
		p.Key = lookup.DisplayKey(st, n.Owner)
	}
	own := st.Profiles().OfUser(n.Owner)
	if !st.HidesStatusTexts("", n.Owner, reader) {
		away, _ := st.Away(n.Owner)
		p.AwayText = away.Text
		p.Pronouns = own.Get(profile.Pronouns)
		p.Bio = own.Get(profile.Bio)
	}
	p.Zone, _ = own.Own(profile.Zone)
	for _, room := range st.Rooms().OfUser(n.Owner) {
		if st.CanSee(room, reader) {
			p.Rooms = append(p.Rooms, room)
		}
	}
	return p
}

// StateName returns the text for the lease state of a nickname. The texts must not change, because programs compare
// them.
func StateName(s lease.State) string {
	switch s {
	case lease.Held:
		return "held"
	case lease.Grace:
		return "grace"
	case lease.Reserved:
		return "reserved"
	}
	return "free"
}

// Room is the JSON form of a room that the reader can see.
type Room struct {
	Room      string `json:"room"`
	Topic     string `json:"topic,omitempty"`
	Members   int    `json:"members"`
	Connected int    `json:"connected"` // number of connected members; set by the caller
	Private   bool   `json:"private,omitempty"`
	ReadOnly  bool   `json:"read_only,omitempty"` // only room operators may post
	Default   bool   `json:"default,omitempty"`   // new users join the room
	Retention *int64 `json:"keeps_ms,omitempty"`  // retention period, see KeepsOf
	Joined    bool   `json:"joined"`              // the reader is a member
	Unread    int    `json:"unread,omitempty"`    // number of unread messages; set by the caller
	Mentions  int    `json:"mentions,omitempty"`  // number of unread messages that mention the reader
	More      bool   `json:"more,omitempty"`      // there may be more unread messages than were counted
}

// OfRoom returns the record of a room. It returns false if the room does not exist or the reader cannot see it. The
// Connected field is left zero, because counting in a large room would hold the state's lock for too long.
func OfRoom(st *fsm.State, name string, reader id.Identity) (Room, bool) {
	r, _ := st.Rooms().Room(name)
	if !st.CanSee(name, reader) {
		return Room{}, false
	}
	return Room{
		Room: name, Topic: r.Topic.Text, Members: st.Rooms().Size(name), Private: r.Private, ReadOnly: r.ReadOnly,
		Default: r.Default, Retention: KeepsOf(r), Joined: st.Rooms().In(name, reader),
	}, true
}

// KeepsOf returns a room's retention period in milliseconds. It is 0 if the room retains nothing, and nil if the room
// uses the cluster default.
func KeepsOf(r room.Room) *int64 {
	if r.Retention == 0 {
		return nil
	}
	return new(r.Retention.Milliseconds())
}
