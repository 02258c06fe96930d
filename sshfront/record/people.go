package record

import (
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/profile"
	"moniker/fsm/room"
	"moniker/fsm/setting"
	"moniker/sshfront/internal/lookup"
	"moniker/sshfront/internal/online"
)

// User is a name and its owner.
type User struct {
	Nick     string      `json:"nick"`
	Owner    id.Identity `json:"owner"`
	Sessions []Session   `json:"sessions"`
	Bot      bool        `json:"bot,omitempty"`
	Away     *int64      `json:"away_ms"` // how long its owner has been away; null: they are not
}

// Session is a session of a user, other than a command.
type Session struct {
	Node  string `json:"node"`
	Since Time   `json:"since"`
}

// OfName returns the owner of a name. It copies what it needs of the state.
func OfName(st *fsm.State, n lease.Status) User {
	u := User{Nick: n.Display, Owner: n.Owner, Sessions: []Session{}}
	_, u.Bot = st.Bots().Get(n.Owner)
	if a, is := st.Away(n.Owner); is {
		u.Away = new(st.Time().Sub(a.At).Milliseconds())
	}
	for _, sid := range st.Lease().Connections(n.Live) {
		row, _ := st.Lease().Session(sid)
		u.Sessions = append(u.Sessions, Session{Node: st.NodeName(sid.Incarnation), Since: Time(row.Wall)})
	}
	return u
}

// Person is a name with what others may know of its owner.
type Person struct {
	User
	State      string   `json:"state"` // "held", "grace" or "reserved"
	Registered bool     `json:"registered"`
	Token      string   `json:"token"` // the fencing token of the name
	Expires    int64    `json:"expires_in_ms"`
	AwayText   string   `json:"away,omitempty"`
	Pronouns   string   `json:"pronouns,omitempty"`
	Bio        string   `json:"bio,omitempty"`
	Zone       string   `json:"tz,omitempty"`
	Rooms      []string `json:"rooms"` // that the reader may know of

	Key      id.Fingerprint `json:"key,omitempty"`       // one that the owner has now; empty for a guest
	Team     bool           `json:"team,omitempty"`      // the name belongs to the team, and does not expire
	NoAccess bool           `json:"no_access,omitempty"` // the allowlist keeps the owner out
}

// ExpiresInMS returns for how many milliseconds a name stays in its state at least. The reservation of a name of the
// team begins to run only when the name leaves the team.
func ExpiresInMS(st *fsm.State, n lease.Status) int64 {
	if n.Team && n.State == lease.Reserved {
		return st.Settings().Span(setting.RegistrationTTL).Milliseconds()
	}
	return max(0, n.Until.Sub(st.Time()).Milliseconds())
}

// OfPerson returns a name that has an owner, as reader may see it.
func OfPerson(st *fsm.State, n lease.Status, reader id.Identity) Person {
	p := Person{
		User: OfName(st, n), State: StateName(n.State), Registered: n.Registered, Token: n.Token.String(),
		Expires: ExpiresInMS(st, n), Rooms: []string{}, Team: n.Team, NoAccess: online.NoAccess(st, n.Owner),
	}
	if !n.Owner.Guest() {
		p.Key = lookup.Key(st, n.Owner)
	}
	own := st.Profiles().Of(n.Owner)
	if !st.Hushed("", n.Owner, reader) {
		away, _ := st.Away(n.Owner)
		p.AwayText = away.Text
		p.Pronouns = own.Get(profile.Pronouns)
		p.Bio = own.Get(profile.Bio)
	}
	p.Zone, _ = own.Own(profile.Zone)
	for _, room := range st.Rooms().Of(n.Owner) {
		if st.Sees(room, reader) {
			p.Rooms = append(p.Rooms, room)
		}
	}
	return p
}

// StateName returns the state of a name. Programs compare these texts.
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

// Room is a room that the reader may know of.
type Room struct {
	Room      string `json:"room"`
	Topic     string `json:"topic,omitempty"`
	Members   int    `json:"members"`
	Connected int    `json:"connected"` // members who are connected; the caller counts them
	Private   bool   `json:"private,omitempty"`
	ReadOnly  bool   `json:"read_only,omitempty"` // only its operators write
	Keeps     *int64 `json:"keeps_ms,omitempty"`  // see KeepsOf
	Joined    bool   `json:"joined"`              // the reader is a member
	Unread    int    `json:"unread,omitempty"`    // messages that the reader has not read; the caller counts them
	Mentions  int    `json:"mentions,omitempty"`  // how many of those are meant for the reader
	More      bool   `json:"more,omitempty"`      // there are unread messages, or may be, that are not counted
}

// OfRoom returns a room. It reports false if there is none that reader may know of. Connected is
// zero, because rooms may be large, and the state should not be locked for long.
func OfRoom(st *fsm.State, name string, reader id.Identity) (Room, bool) {
	r, _ := st.Rooms().Room(name)
	if !st.Sees(name, reader) {
		return Room{}, false
	}
	return Room{
		Room: name, Topic: r.Topic.Text, Members: st.Rooms().Size(name), Private: r.Private, ReadOnly: r.ReadOnly,
		Keeps: KeepsOf(r), Joined: st.Rooms().In(name, reader),
	}, true
}

// KeepsOf returns how many milliseconds a room keeps its messages. It is 0 if it keeps nothing, and nil if it
// has no age of its own.
func KeepsOf(r room.Room) *int64 {
	if r.Keeps == 0 {
		return nil
	}
	return new(r.Keeps.Milliseconds())
}
