package bot

import (
	"slices"

	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/sshfront/internal/online"
	"moniker/sshfront/internal/ops"
	"moniker/sshfront/record"
)

// pageRows is how many rooms or users an answer has, and so how many are looked at under one lock.
const pageRows = 500

// place is a room or a conversation.
type place struct {
	name string // as the state has it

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
	Read       record.ID   `json:"read,omitzero"`
	LastMicros int64       `json:"last_us,omitempty"` // the time of the last message, if it is recent
	Unread     int         `json:"unread,omitempty"`
	Mentions   int         `json:"mentions,omitempty"`
	More       bool        `json:"more,omitempty"`
	Heir       id.Identity `json:"heir,omitempty"` // see ops.Heir
}

// pageOf returns the rows of a sorted list that come after the key page, and the key for the next page.
func pageOf[T any](all []T, page string, key func(T) string) (some []T, next string) {
	some = slices.DeleteFunc(all, func(row T) bool { return key(row) <= page })
	if len(some) <= pageRows {
		return some, ""
	}
	return some[:pageRows], key(some[pageRows-1])
}

// listPlaces answers with a page of sorted places, and adds how far the user has read them.
func (j *job) listPlaces(all []place) (s step) {
	s.found.Places, s.found.Next = pageOf(all, j.Page, func(p place) string { return p.name })
	own := map[string]*place{}
	for i, p := range s.found.Places {
		if p.Room == nil || p.Joined {
			own[p.name] = &s.found.Places[i]
		}
	}
	actor, read := j.actor(), &j.memory.positions
	counts := actor.Unread(read.of, func(name string) bool { return own[name] != nil })
	j.host.View(func(st *fsm.State) {
		for name, p := range own {
			p.Unread = counts[name].Unread
			p.Mentions = counts[name].ForUser
			p.More = counts[name].Cut
			p.Heir = ops.Heir(st, name, actor.Who)
			p.To = ops.With(st, name, actor.Who)
			p.Read = record.ID(st.Rooms().ReadAt(room.Participant{Place: name, Who: actor.Who}).Max(read.of(name)))
			if last := st.History().Last(name, 1); len(last) > 0 {
				p.LastMicros = int64(last[0].Wall)
			}
		}
	})
	return s
}

func (j *job) listRooms() (step, error) {
	var listed []ops.ListedRoom
	switch actor := j.actor(); {
	case j.Room != "":
		if _, err := j.inRoom(); err != nil {
			return step{}, err
		}
		listed = actor.RoomsNamed([]string{j.place})
	case j.Joined:
		own := fsm.Query(actor.View, func(st *fsm.State) []string { return slices.Sorted(slices.Values(st.Rooms().Of(actor.Who))) })
		listed = actor.RoomsNamed(own)
	default:
		listed = actor.Rooms()
	}
	var all []place
	for _, r := range listed {
		if j.Joined && !r.Joined {
			continue
		}
		all = append(all, place{
			name: r.Row.Name, Room: &r.Room, Made: record.Time(r.Row.Wall), TopicNick: r.Row.Topic.Nick, TopicTime: record.Time(r.Row.Topic.Wall),
			Slow: r.Row.Slow.Milliseconds(), Registered: r.Registered, Invited: r.Invited,
		})
	}
	return j.listPlaces(all), nil
}

func (j *job) listConversations() (step, error) {
	actor := j.actor()
	names := fsm.Query(j.host.View, func(st *fsm.State) []string { return slices.Clone(st.Rooms().Reads(actor.Who)) })
	slices.Sort(names)
	own := actor.Profile()
	var all []place
	for _, name := range names {
		if other, private := ops.Partner(name, actor.Who); private && !own.Ignoring(other) {
			all = append(all, place{name: name, ToOwner: other})
		}
	}
	return j.listPlaces(all), nil
}

// listNames answers with a page of names. in is their room, or "".
func (j *job) listNames(names []online.Name, in string) (s step) {
	names, s.found.Next = pageOf(names, j.Page, func(n online.Name) string { return n.Key })
	for _, u := range j.actor().In(in).Users(names) {
		s.found.Users = append(s.found.Users, u)
	}
	return s
}

func (j *job) listMembers() (step, error) {
	c, err := j.inRoom()
	if err != nil {
		return step{}, err
	} else if !j.reads(c.Place) {
		return step{}, notIn(c.Place)
	}
	return j.listNames(c.ConnectedTo(c.Place), c.Place), nil
}

func (j *job) listWho() (step, error) { return j.listNames(online.Names(j.host.View, nil), ""), nil }

// self is the answer of whois about a name of the reader.
type self struct {
	record.Person
	SpareNames int `json:"spare_names"`
}

func (j *job) whois() (s step, err error) {
	actor := j.actor()
	var p record.Person
	switch {
	case j.Owner == "":
		p, err = actor.Whois(j.Nick)
	case j.Nick == "":
		p, err = actor.WhoisOwner(id.Identity(j.Owner))
	default: // no refusal, because nodes of release 0.3.0 answer this request
		j.ignore("owner")
		p, err = actor.Whois(j.Nick)
	}
	if err != nil {
		return s, noSuchName(err)
	}
	s.found.Users = []any{p}
	if p.Owner == actor.Who {
		s.found.Users[0] = self{p, actor.SpareNames()}
	}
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
	all, now, allowed := c.Bans()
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
