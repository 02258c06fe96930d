package bot

import (
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/sshfront/internal/host"
	"moniker/sshfront/internal/ops"
	"moniker/sshfront/internal/past"
	"moniker/sshfront/record"
)

// positionsEvery is how often a connection looks for new read positions. They cause no event, and the state machine
// has only terminals woken for them.
const positionsEvery = 2 * time.Second

// positions is how far the user has read each place, as far as the bot knows. The state learns of the bot's own
// positions only with the next renewal.
type positions struct {
	known map[string]id.Event // nil until the bot's first read request, so that other bots pay nothing
	next  time.Time           // when to look at the state again; zero while known is nil
}

// of returns the position that the bot has reported for a place, or zero.
func (p *positions) of(place string) id.Event { return p.known[place] }

// latest returns the later of the positions that the bot and the state have for a place.
func (p *positions) latest(c *host.Client, place string) id.Event {
	at := fsm.Query(c.Past().View, func(st *fsm.State) id.Event {
		return st.Rooms().ReadAt(room.Participant{Place: place, Who: c.Identity()})
	})
	return at.Max(p.of(place))
}

// update takes the positions of the state, and returns the places in which they are later.
func (p *positions) update(c *host.Client, now time.Time) (later []string) {
	p.next = now.Add(positionsEvery)
	c.Past().View(func(st *fsm.State) {
		for _, place := range st.Rooms().Reads(c.Identity()) {
			if at := st.Rooms().ReadAt(room.Participant{Place: place, Who: c.Identity()}); at.After(p.known[place]) {
				p.known[place], later = at, append(later, place)
			}
		}
	})
	return later
}

// news returns the event read, if the user has read further elsewhere.
func (p *positions) news(c *host.Client, now time.Time) []any {
	if p.known == nil || now.Before(p.next) {
		return nil
	}
	var found listing
	for _, name := range p.update(c, now) {
		found.Positions = append(found.Positions, positionOf(c, name, p.known[name]))
	}
	if found.Positions == nil {
		return nil
	}
	return []any{answer{Event: read, listing: found}}
}

// position is how far a room or a conversation is read.
type position struct {
	Room    string      `json:"room,omitempty"`
	To      string      `json:"to,omitempty"`
	ToOwner id.Identity `json:"to_owner,omitempty"`
	Read    record.ID   `json:"read,omitzero"`
	Micros  int64       `json:"time_us,omitempty"` // of the last message that is read
}

func positionOf(c *host.Client, place string, at id.Event) position {
	p := position{Room: place, Read: record.ID(at)}
	if other, private := ops.Partner(place, c.Identity()); private {
		c.Past().View(func(st *fsm.State) {
			p.Room = ""
			p.To = ops.With(st, place, c.Identity())
			p.ToOwner = other
		})
	}
	if last, found := c.Past().First(past.Query{Places: past.In(place), Before: at.Next()}); found {
		p.Micros = int64(last.Wall)
	}
	return p
}

// markRead moves the position of a place forward, if the request has one, and answers with it.
func (j *job) markRead() (s step, err error) {
	c, err := j.inReadable()
	if err != nil {
		return s, err
	}
	p := &j.memory.positions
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
		return s, bad("There is no event %s yet.", record.ID(at))
	}
	if advances {
		j.user.Seat().Read(c.Place, at)
		p.known[c.Place] = p.known[c.Place].Max(at)
	}
	s.found.Positions = []position{positionOf(client, c.Place, p.latest(client, c.Place))}
	return s, nil
}
