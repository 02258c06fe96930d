package bot

import (
	"cmp"
	"slices"
	"unicode"

	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/sshfront/chat"
	"moniker/sshfront/chat/lookup"
	"moniker/sshfront/chat/record"
)

// pageItems is the maximum number of rooms or users in a response. It also bounds how many rooms or users are read
// while the state's lock is held.
const pageItems = 500

// placeInfo describes a room or a conversation in a response.
type placeInfo struct {
	name string // name of the place in the state machine

	*record.Room             // nil for a conversation
	To           string      `json:"to,omitempty"` // absent if the other user currently has no nickname
	ToOwner      id.Identity `json:"to_owner,omitempty"`

	Made       record.Time `json:"made,omitzero"`
	TopicNick  string      `json:"topic_nick,omitempty"`
	TopicTime  record.Time `json:"topic_time,omitzero"`
	Slow       int64       `json:"slow_ms,omitempty"`
	Registered bool        `json:"registered,omitempty"` // the room is restricted to registered users
	Invited    bool        `json:"invited,omitempty"`    // the reader is invited

	// The following fields are set only for the reader's own places.
	Read       record.ID `json:"read,omitzero"`
	LastMicros int64     `json:"last_us,omitempty"` // the time of the last message, if it is recent
	Unread     int       `json:"unread,omitempty"`
	Mentions   int       `json:"mentions,omitempty"`
	More       bool      `json:"more,omitempty"`
}

// paginate returns one page of a sorted list, and the key of the next page. It starts after the key given in the page
// argument.
func paginate[T any](all []T, page string, key func(T) string) (items []T, next string) {
	items = slices.DeleteFunc(all, func(item T) bool { return key(item) <= page })
	if len(items) <= pageItems {
		return items, ""
	}
	return items[:pageItems], key(items[pageItems-1])
}

// listPlaces responds with one page of the sorted places, including the user's read positions and unread counts.
func (j *requestJob) listPlaces(all []placeInfo) (s requestPlan) {
	s.results.Places, s.results.Next = paginate(all, j.Page, func(p placeInfo) string { return p.name })
	own := map[string]*placeInfo{}
	for i, p := range s.results.Places {
		if p.Room == nil || p.Joined {
			own[p.name] = &s.results.Places[i]
		}
	}
	actor, read := j.actor(), &j.state.positions
	counts := actor.CountUnread(read.get, func(name string) bool { return own[name] != nil })
	j.host.View(func(st *fsm.State) {
		for name, p := range own {
			p.Unread = counts[name].Unread
			p.Mentions = counts[name].ForUser
			p.More = counts[name].IsLowerBound
			p.To = chat.PartnerNick(st, name, actor.Who)
			p.Read = record.ID(st.Rooms().ReadAt(room.Participant{Place: name, Who: actor.Who}).Max(read.get(name)))
			if last := st.History().Last(name, 1); len(last) > 0 {
				p.LastMicros = int64(last[0].Wall)
			}
		}
	})
	return s
}

func (j *requestJob) listRooms() (requestPlan, error) {
	var listed []chat.ListedRoom
	switch actor := j.actor(); {
	case j.Room != "":
		if _, err := j.resolveRoom(); err != nil {
			return requestPlan{}, err
		}
		listed = actor.RoomsByName([]string{j.place})
	case j.Joined:
		own := fsm.Query(actor.View, func(st *fsm.State) []string { return slices.Sorted(slices.Values(st.Rooms().OfUser(actor.Who))) })
		listed = actor.RoomsByName(own)
	default:
		listed = actor.Rooms()
	}
	var all []placeInfo
	for _, r := range listed {
		if j.Joined && !r.Joined {
			continue
		}
		all = append(all, placeInfo{
			name: r.Properties.Name, Room: &r.Room, Made: record.Time(r.Properties.Wall), TopicNick: r.Properties.Topic.Nick, TopicTime: record.Time(r.Properties.Topic.Wall),
			Slow: r.Properties.Slow.Milliseconds(), Registered: r.Registered, Invited: r.Invited,
		})
	}
	return j.listPlaces(all), nil
}

func (j *requestJob) listConversations() (requestPlan, error) {
	actor := j.actor()
	names := fsm.Query(j.host.View, func(st *fsm.State) []string { return slices.Clone(st.Rooms().Reads(actor.Who)) })
	slices.Sort(names)
	own := actor.Profile()
	var all []placeInfo
	for _, name := range names {
		if other, private := chat.Partner(name, actor.Who); private && !own.Ignoring(other) {
			all = append(all, placeInfo{name: name, ToOwner: other})
		}
	}
	return j.listPlaces(all), nil
}

// listNames responds with one page of the given nicknames. roomName is the room being listed, or "".
func (j *requestJob) listNames(names []lookup.Nick, roomName string) (s requestPlan) {
	names, s.results.Next = paginate(names, j.Page, func(n lookup.Nick) string { return n.Key })
	for _, u := range j.actor().WithPlace(roomName).Users(names) {
		s.results.Users = append(s.results.Users, u)
	}
	return s
}

func (j *requestJob) listMembers() (requestPlan, error) {
	c, err := j.resolveRoom()
	if err != nil {
		return requestPlan{}, err
	} else if !j.canRead(c.Place) {
		return requestPlan{}, notInRoomError(c.Place)
	}
	s := j.listNames(c.ConnectedMembers(c.Place), c.Place)
	if s.results.Next == "" {
		readers := c.PrivateRoomReaders(c.Place)
		slices.SortFunc(readers, func(a, b record.Reader) int { return cmp.Compare(a.Owner, b.Owner) })
		s.results.Readers, s.results.Next = paginate(readers, j.Page, readerPageKey)
	}
	return s, nil
}

// readerPageKey returns a key that sorts after every nickname, because the pages of readers follow the pages of users.
func readerPageKey(r record.Reader) string { return string(unicode.MaxRune) + string(r.Owner) }

func (j *requestJob) listOnlineUsers() (requestPlan, error) {
	return j.listNames(lookup.OnlineNicks(j.host.View, nil), ""), nil
}

// selfWhois is the whois response for one of the reader's own nicknames.
type selfWhois struct {
	record.Whois
	SpareNames int `json:"spare_names"`
}

func (j *requestJob) whois() (s requestPlan, err error) {
	actor := j.actor()
	var p record.Whois
	switch {
	case j.Owner == "":
		p, err = actor.Whois(j.Nick)
	case j.Nick == "":
		p, err = actor.WhoisByIdentity(id.Identity(j.Owner))
	default: // schema.json allows both fields, and lets nick take precedence
		j.recordIgnoredField("owner")
		p, err = actor.Whois(j.Nick)
	}
	if err != nil {
		return s, noSuchNameError(err)
	}
	s.results.Users = []any{p}
	if p.Owner == actor.Who {
		s.results.Users[0] = selfWhois{p, actor.RemainingNickQuota()}
	}
	return s, nil
}

// banInfo describes a ban or a mute in a response.
type banInfo struct {
	Nick       string      `json:"nick"` // nickname at the time of the ban
	Owner      id.Identity `json:"owner"`
	Mute       bool        `json:"mute,omitempty"`
	Everywhere bool        `json:"everywhere,omitempty"` // applies to all rooms
	ByNick     string      `json:"by_nick,omitempty"`
	Reason     string      `json:"reason,omitempty"`
	Time       record.Time `json:"time"`
	For        int64       `json:"for_ms,omitempty"` // remaining duration; absent if permanent
}

func (j *requestJob) listBans() (s requestPlan, err error) {
	c, err := j.resolveRoom()
	if err != nil {
		return s, err
	}
	all, now, allowed := c.Bans()
	if !allowed {
		return s, notInRoomError(c.Place)
	}
	for _, b := range all {
		one := banInfo{b.Nick, id.Identity(b.ID.Subject), b.ID.Kind == ban.Mute, b.ID.Place == "", b.ByNick, b.Reason, record.Time(b.Wall), 0}
		if b.Until != 0 {
			one.For = max(1, b.Until.Sub(now).Milliseconds())
		}
		s.results.Bans = append(s.results.Bans, one)
	}
	return s, nil
}
