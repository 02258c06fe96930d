package export

import (
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/profile"
	"moniker/fsm/room"
	"moniker/sshfront/chat"
	"moniker/sshfront/chat/record"
)

// userRecord is the first line of a user's export.
type userRecord struct {
	Event       string                  `json:"event"` // always "person"
	Owner       id.Identity             `json:"owner"`
	Nick        string                  `json:"nick"` // most recent nickname
	Seen        record.Time             `json:"seen"`
	Bot         bool                    `json:"bot,omitempty"`
	Away        string                  `json:"away,omitempty"`
	Names       []nickRecord            `json:"names,omitempty"`
	Keys        []keyRecord             `json:"keys,omitempty"`
	Addresses   []string                `json:"addresses,omitempty"`
	Preferences map[profile.Name]string `json:"preferences,omitempty"`
	Ignores     []id.Identity           `json:"ignores,omitempty"`
	Rooms       []membershipRecord      `json:"rooms,omitempty"`
	Drafts      [][]string              `json:"drafts,omitempty"` // each draft as a list of lines
}

type nickRecord struct {
	Nick       string      `json:"nick"`
	State      string      `json:"state"`
	Registered bool        `json:"registered"`
	Since      record.Time `json:"since"`
}

type keyRecord struct {
	Key   id.Fingerprint `json:"key"`
	Added record.Time    `json:"added,omitzero"`
	Used  record.Time    `json:"used,omitzero"`
}

type membershipRecord struct {
	Room     string      `json:"room"`
	Since    record.Time `json:"since"`
	Operator bool        `json:"operator,omitempty"`
	Notify   string      `json:"notify"`
}

// newUserRecord copies the data that the state holds about a user. It returns false if the user is unknown.
func newUserRecord(s *fsm.State, who id.Identity) (userRecord, bool) {
	user, known := s.Users().Get(who)
	own := s.Profiles().OfUser(who)
	away, _ := s.Away(who)
	p := userRecord{
		Event: "person", Owner: who, Nick: user.Nick, Seen: record.Time(user.LastSeenWall), Away: away.Text,
		Addresses: s.Origins().OfUser(who).Addresses(), Preferences: map[profile.Name]string{}, Ignores: own.Ignores,
	}
	_, p.Bot = s.Bots().Get(who)
	for _, nick := range s.Lease().Owned(who) {
		n := s.Lease().Nick(nick)
		p.Names = append(p.Names, nickRecord{n.Display, record.StateName(n.State), n.Registered, record.Time(n.Wall)})
	}
	for _, k := range s.Keys().OfUser(who) {
		p.Keys = append(p.Keys, keyRecord{k.Print, record.Time(k.Wall), record.Time(k.Used)})
	}
	for _, v := range own.Values {
		p.Preferences[v.Name] = v.Text
	}
	for _, place := range s.Rooms().OfUser(who) {
		m, _ := s.Rooms().Member(room.Participant{Place: place, Who: who})
		p.Rooms = append(p.Rooms, membershipRecord{place, record.Time(m.Wall), m.Operator, own.Notify(place).String()})
	}
	for _, d := range s.Drafts().All(who) {
		var lines []string
		for _, stored := range d.Lines {
			lines = append(lines, chat.DecodeDraftLine(stored).Text)
		}
		p.Drafts = append(p.Drafts, lines)
	}
	return p, known
}
