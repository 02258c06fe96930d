package bot

import (
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/sshfront/chat"
	"moniker/sshfront/chat/chathistory"
	"moniker/sshfront/chat/host"
	"moniker/sshfront/chat/record"
)

// positionPollInterval is how often a connection polls for new read positions. Polling is needed because a position
// change produces no event and wakes only terminal sessions.
const positionPollInterval = 2 * time.Second

// readPositions holds the user's read position in each place, as known to the bot. Positions set by the bot reach the
// state machine only with the next lease renewal.
type readPositions struct {
	known    map[string]id.Event // position by place; nil until the bot's first "read" request, so that other bots cause no polling
	nextPoll time.Time           // when to poll the state again; zero until the first "read" request
}

// get returns the position that the bot has reported for a place, or zero.
func (p *readPositions) get(place string) id.Event { return p.known[place] }

// latest returns the bot's or the state machine's read position for a place, whichever is later.
func (p *readPositions) latest(c *host.Client, place string) id.Event {
	at := fsm.Query(c.HistoryReader().View, func(st *fsm.State) id.Event {
		return st.Rooms().ReadAt(room.Participant{Place: place, Who: c.Identity()})
	})
	return at.Max(p.get(place))
}

// update merges the state machine's read positions into p and returns the places whose position advanced.
func (p *readPositions) update(c *host.Client, now time.Time) (later []string) {
	p.nextPoll = now.Add(positionPollInterval)
	c.HistoryReader().View(func(st *fsm.State) {
		for _, place := range st.Rooms().Reads(c.Identity()) {
			if at := st.Rooms().ReadAt(room.Participant{Place: place, Who: c.Identity()}); at.After(p.known[place]) {
				p.known[place], later = at, append(later, place)
			}
		}
	})
	return later
}

// pollReadEvent returns a "read" event if a poll is due and the user has read further in another session.
func (p *readPositions) pollReadEvent(c *host.Client, now time.Time) []any {
	if p.known == nil || now.Before(p.nextPoll) {
		return nil
	}
	var found listing
	for _, name := range p.update(c, now) {
		found.Positions = append(found.Positions, newReadPosition(c, name, p.known[name]))
	}
	if found.Positions == nil {
		return nil
	}
	return []any{response{Event: eventRead, listing: found}}
}

// readPosition is the protocol form of the read position in a room or conversation.
type readPosition struct {
	Room    string      `json:"room,omitempty"`
	To      string      `json:"to,omitempty"`
	ToOwner id.Identity `json:"to_owner,omitempty"`
	Read    record.ID   `json:"read,omitzero"`
	Micros  int64       `json:"time_us,omitempty"` // time of the last message read
}

func newReadPosition(c *host.Client, place string, at id.Event) readPosition {
	p := readPosition{Room: place, Read: record.ID(at)}
	if other, private := chat.Partner(place, c.Identity()); private {
		c.HistoryReader().View(func(st *fsm.State) {
			p.Room = ""
			p.To = chat.PartnerNick(st, place, c.Identity())
			p.ToOwner = other
		})
	}
	if last, found := c.HistoryReader().First(chathistory.Query{Places: chathistory.FullHistorySpans(place), Before: at.Next()}); found {
		p.Micros = int64(last.Wall)
	}
	return p
}

// markRead advances the read position of a place if the request specifies a position. It responds with the current
// position.
func (j *requestJob) markRead() (s requestPlan, err error) {
	c, err := j.resolveReadablePlace()
	if err != nil {
		return s, err
	}
	p := &j.state.positions
	client := j.user.Client()
	at := id.Event(j.Of)
	if p.known == nil {
		p.known = map[string]id.Event{}
		p.update(client, time.Now())
	}
	var advances, happened bool
	c.View(func(st *fsm.State) {
		advances, happened = st.Advances(c.Who, fsm.Position{Place: c.Place, At: at}), at.Index <= st.Applied()
	})
	if !happened {
		return s, badRequestf("There is no event %s yet.", record.ID(at))
	}
	if advances {
		j.user.Seat().Read(c.Place, at)
		p.known[c.Place] = p.known[c.Place].Max(at)
	}
	s.results.Positions = []readPosition{newReadPosition(client, c.Place, p.latest(client, c.Place))}
	return s, nil
}
