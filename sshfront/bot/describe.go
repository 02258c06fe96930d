package bot

import (
	"moniker/fsm"
	"moniker/fsm/turn"
	"moniker/sshfront/internal/host"
	"moniker/sshfront/internal/online"
	"moniker/sshfront/internal/past"
	"moniker/sshfront/record"
)

// event is an event with what a client cannot find out by itself. The state is the newest one, and not that of
// the event's time.
type event struct {
	record.Event
	Micros   int64 `json:"time_us"`
	Mention  bool  `json:"mention,omitempty"`  // it is meant for the reader, as /mentions has it
	Bot      bool  `json:"bot,omitempty"`      // its user is a bot
	Verbatim bool  `json:"verbatim,omitempty"` // its text has no markup

	Online bool     `json:"online,omitempty"` // the user who came, left or was renamed is connected
	Rooms  []string `json:"rooms,omitempty"`  // of the reader, which show that the user came, left or was renamed
	Runs   []string `json:"runs,omitempty"`   // those of them that the user is an operator of
}

// describer describes the events or messages of one page for their reader.
type describer struct {
	client  *host.Client
	quoter  host.Quoter
	weigher host.Weigher
}

// describe returns a describer. page has messages that were just read, oldest first, and may be nil.
func describe(c *host.Client, page []past.Said) *describer {
	return &describer{c, host.Quoter{Client: c, Page: page}, host.Weigher{Client: c}}
}

// event reports false for an event that is not for readers.
func (d *describer) event(e *turn.Event) (event, bool) {
	r, is := record.OfEvent(e, d.client.Identity())
	if !is {
		return event{}, false
	}
	out := event{Event: d.quoter.Quoted(e.Place, r), Micros: int64(e.Wall)}
	if r.Event == record.Message || r.Event == record.Edited {
		out.Mention, out.Verbatim = d.weigher.IsMeant(e), e.Verbatim
	}
	d.client.Past().View(func(st *fsm.State) {
		_, out.Bot = st.Bots().Get(r.Owner)
		switch r.Event {
		case record.Joined, record.Left:
			out.Online = online.Connected(st, r.Owner)
			if host.Announces(st, r.Room, r.Owner) {
				out.Rooms = []string{r.Room}
			}
		case record.Connected, record.Disconnected, record.Renamed:
			out.Online = online.Connected(st, r.Owner)
			for _, room := range st.Rooms().Of(r.Owner) {
				if d.client.Reads(st, room) && host.Announces(st, room, r.Owner) {
					out.Rooms = append(out.Rooms, room)
				}
			}
		}
		for _, room := range out.Rooms {
			if st.Runs(room, r.Owner) {
				out.Runs = append(out.Runs, room)
			}
		}
	})
	return out, true
}

func (d *describer) message(m past.Said) event {
	out := event{
		Event: d.quoter.Quoted(m.Place, record.OfMessage(m.Place, m.Message)), Micros: int64(m.Wall),
		Mention: d.weigher.ForUser(m.Place, &m.Message), Verbatim: m.Verbatim,
	}
	d.client.Past().View(func(st *fsm.State) { _, out.Bot = st.Bots().Get(m.From) })
	return out
}

func (d *describer) messages(all []past.Said) (out []event) {
	for _, m := range all {
		out = append(out, d.message(m))
	}
	return out
}
