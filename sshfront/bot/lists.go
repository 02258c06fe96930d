package bot

import (
	"slices"

	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/sshfront/chat"
	"moniker/sshfront/internal/mention"
	"moniker/sshfront/internal/online"
	"moniker/sshfront/internal/past"
	"moniker/sshfront/record"
)

// pageRows is how many rooms or users an answer has, and so how many are looked at under one lock.
const pageRows = 500

// place is a room or a conversation.
type place struct {
	*record.Room             // nil for a conversation
	To           string      `json:"to,omitempty"` // absent if that user has no name now
	ToOwner      id.Identity `json:"to_owner,omitempty"`

	Made       record.Time `json:"made,omitzero"`
	TopicNick  string      `json:"topic_nick,omitempty"`
	TopicTime  record.Time `json:"topic_time,omitzero"`
	Slow       int64       `json:"slow_ms,omitempty"`
	Registered bool        `json:"registered,omitempty"` // it is for registered users
	Invited    bool        `json:"invited,omitempty"`    // the reader is

	// These are only of the reader's own places.
	Read       record.ID `json:"read,omitzero"`
	LastMicros int64     `json:"last_us,omitempty"` // the time of the last message, if it is recent
	Unread     int       `json:"unread,omitempty"`
	Mentions   int       `json:"mentions,omitempty"`
	More       bool      `json:"more,omitempty"`
}

// placeOf returns a place without its counts. It reports false for a room that the user may not know of.
func placeOf(st *fsm.State, name string, who id.Identity, read *positions) (p place, sees bool) {
	seat := room.Participant{Place: name, Who: who}
	if other, private := chat.Partner(name, who); private {
		p.To, p.ToOwner = chat.With(st, name, who), other
	} else if listed, sees := record.OfRoom(st, name, who); sees {
		r, _ := st.Rooms().Room(name)
		p = place{
			Room: &listed, Made: record.Time(r.Wall), TopicNick: r.Topic.Nick, TopicTime: record.Time(r.Topic.Wall),
			Slow: r.Slow.Milliseconds(), Registered: st.Rooms().Registered(name),
		}
		_, p.Invited = st.Rooms().Invitation(seat)
		if !listed.Joined {
			return p, true
		}
	} else {
		return p, false
	}
	p.Read = record.ID(past.Later(st.Rooms().ReadAt(seat), read.of(name)))
	if last := st.History().Last(name, 1); len(last) > 0 {
		p.LastMicros = int64(last[0].Wall)
	}
	return p, true
}

// pageOf returns the rows of a sorted list that come after the key page, and the key for the next page.
func pageOf[T any](all []T, page string, key func(T) string) (some []T, next string) {
	some = slices.DeleteFunc(all, func(row T) bool { return key(row) <= page })
	if len(some) <= pageRows {
		return some, ""
	}
	return some[:pageRows], key(some[pageRows-1])
}

// listPlaces answers with a page of those places for which keep is true.
func (j *job) listPlaces(names []string, keep func(*fsm.State, string) bool) (s step) {
	client := j.user.Client()
	j.host.View(func(st *fsm.State) {
		names = slices.DeleteFunc(names, func(name string) bool { return !keep(st, name) })
	})
	slices.Sort(names)
	names, s.found.Next = pageOf(names, j.Page, func(name string) string { return name })
	if len(names) == 0 {
		return s
	}
	counts := mention.CountsIn(client.Past(), j.user.Name().Display, j.memory.positions.of, func(name string) bool {
		_, listed := slices.BinarySearch(names, name)
		return listed
	})
	connected := online.ByRoom(j.host.View)
	j.host.View(func(st *fsm.State) {
		for _, name := range names {
			p, sees := placeOf(st, name, client.Identity(), &j.memory.positions)
			if p.Room != nil {
				p.Connected = connected[name]
			}
			p.Unread = counts[name].Unread
			p.Mentions = counts[name].ForUser
			p.More = counts[name].Cut
			if sees {
				s.found.Places = append(s.found.Places, p)
			}
		}
	})
	return s
}

func (j *job) listRooms() (step, error) {
	var names []string
	if j.Room == "" {
		j.host.View(func(st *fsm.State) {
			for _, r := range st.Rooms().Rooms() {
				names = append(names, r.Name)
			}
		})
	} else if c, err := j.inRoom(); err == nil {
		names = []string{c.Place}
	} else {
		return step{}, err
	}
	who := j.user.Client().Identity()
	return j.listPlaces(names, func(st *fsm.State, name string) bool {
		return st.Sees(name, who) && (!j.Joined || st.Rooms().In(name, who))
	}), nil
}

func (j *job) listConversations() (step, error) {
	var names []string
	who := j.user.Client().Identity()
	j.host.View(func(st *fsm.State) { names = slices.Clone(st.Rooms().Reads(who)) })
	return j.listPlaces(names, func(st *fsm.State, name string) bool {
		other, private := chat.Partner(name, who)
		return private && !st.Profiles().Of(who).Ignoring(other)
	}), nil
}

// member is a name that is in use.
type member struct {
	record.User
	Operator bool `json:"operator,omitempty"` // of the room that is listed
}

// listNames answers with a page of names. in is their room, or "".
func (j *job) listNames(names []online.Name, in string) (s step) {
	names, s.found.Next = pageOf(names, j.Page, func(n online.Name) string { return n.Key })
	j.host.View(func(st *fsm.State) {
		for _, listed := range names {
			if n := st.Lease().Name(listed.Key); chat.InUse(st, n.Name) && n.Owner == listed.Owner {
				s.found.Users = append(s.found.Users, member{record.OfName(st, n), st.Runs(in, n.Owner)})
			}
		}
	})
	return s
}

func (j *job) listMembers() (step, error) {
	c, err := j.inRoom()
	if err != nil {
		return step{}, err
	} else if !j.reads(c.Place) {
		return step{}, notIn(c.Place)
	}
	return j.listNames(chat.ConnectedTo(c, c.Place), c.Place), nil
}

func (j *job) listWho() (step, error) { return j.listNames(online.Names(j.host.View, nil), ""), nil }

func (j *job) whois() (s step, err error) {
	c := j.user.Call("")
	n, err := chat.OwnerFor(c, j.Nick)
	if err != nil {
		return s, refusal{errorOf(fsm.NoSuchName), err.Error()}
	}
	c.View(func(st *fsm.State) { s.found.Users = []any{record.OfPerson(st, st.Lease().Name(n.Key), c.Who)} })
	return s, nil
}

// bar is a ban or a mute.
type bar struct {
	Nick       string      `json:"nick"` // at that time
	Owner      id.Identity `json:"owner"`
	Mute       bool        `json:"mute,omitempty"`
	Everywhere bool        `json:"everywhere,omitempty"` // it holds in all rooms
	ByNick     string      `json:"by_nick,omitempty"`
	Reason     string      `json:"reason,omitempty"`
	Time       record.Time `json:"time"`
	For        int64       `json:"for_ms,omitempty"` // how much longer; absent: without an end
}

func (j *job) listBans() (s step, err error) {
	c, err := j.inRoom()
	if err != nil {
		return s, err
	}
	all, now, allowed := chat.Bans(c)
	if !allowed {
		return s, notIn(c.Place)
	}
	for _, b := range all {
		one := bar{b.Nick, id.Identity(b.ID.Subject), b.ID.Kind == ban.Mute, b.ID.Place == "", b.ByNick, b.Reason, record.Time(b.Wall), 0}
		if b.Until != 0 {
			one.For = max(1, b.Until.Sub(now).Milliseconds())
		}
		s.found.Bans = append(s.found.Bans, one)
	}
	return s, nil
}
