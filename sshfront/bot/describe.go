package bot

import (
	"moniker/fsm"
	"moniker/fsm/turn"
	"moniker/sshfront/chat/chathistory"
	"moniker/sshfront/chat/delivery"
	"moniker/sshfront/chat/fanout"
	"moniker/sshfront/chat/host"
	"moniker/sshfront/chat/lookup"
	"moniker/sshfront/chat/record"
)

// event is a record.Event annotated with details that a client cannot derive itself. The details reflect the current
// state, not the state at the time of the event.
type event struct {
	record.Event
	Micros   int64 `json:"time_us"`
	Mention  bool  `json:"mention,omitempty"`  // the message is addressed to the reader, as defined by /mentions
	Bot      bool  `json:"bot,omitempty"`      // the event's user is a bot
	Verbatim bool  `json:"verbatim,omitempty"` // the text has no markup

	Online     bool     `json:"online,omitempty"` // the user who arrived, left or was renamed is connected
	Rooms      []string `json:"rooms,omitempty"`  // the reader's rooms that announce the arrival, departure or rename
	OperatorOf []string `json:"runs,omitempty"`   // the rooms in the Rooms field of which the user is an operator
}

// annotator adds reader-specific details to the events or messages of one page.
type annotator struct {
	client     *host.Client
	quoter     delivery.Quoter
	classifier delivery.MentionClassifier
}

// newAnnotator returns an annotator for the client. page holds the messages that were just read, oldest first, and
// may be nil.
func newAnnotator(c *host.Client, page []chathistory.Said) *annotator {
	to := c.Recipient()
	return &annotator{c, delivery.Quoter{To: to, Page: page}, delivery.MentionClassifier{To: to}}
}

// annotateEvent converts e to its protocol form. It returns false if e is not shown to readers.
func (a *annotator) annotateEvent(e *turn.Event) (event, bool) {
	r, ok := record.OfEvent(e, a.client.Identity())
	if !ok {
		return event{}, false
	}
	out := event{Event: a.quoter.AttachQuote(e.Place, r), Micros: int64(e.Wall)}
	if r.Event == record.Message || r.Event == record.Edited {
		out.Mention, out.Verbatim = a.classifier.IsEventForUser(e), e.Verbatim
	}
	a.client.HistoryReader().View(func(st *fsm.State) {
		_, out.Bot = st.Bots().Get(r.Owner)
		switch r.Event {
		case record.Joined, record.Left:
			out.Online = lookup.Connected(st, r.Owner)
			if fanout.ShouldAnnounce(st, r.Room, r.Owner) {
				out.Rooms = []string{r.Room}
			}
		case record.Connected, record.Disconnected, record.Renamed:
			out.Online = lookup.Connected(st, r.Owner)
			for _, room := range st.Rooms().OfUser(r.Owner) {
				if a.client.Reads(st, room) && fanout.ShouldAnnounce(st, room, r.Owner) {
					out.Rooms = append(out.Rooms, room)
				}
			}
		}
		for _, room := range out.Rooms {
			if st.IsRoomOperator(room, r.Owner) {
				out.OperatorOf = append(out.OperatorOf, room)
			}
		}
	})
	return out, true
}

func (a *annotator) annotateMessage(m chathistory.Said) event {
	out := event{
		Event: a.quoter.AttachQuote(m.Place, record.OfMessage(m.Place, m.Message)), Micros: int64(m.Wall),
		Mention: a.classifier.IsForUser(m.Place, &m.Message), Verbatim: m.Verbatim,
	}
	a.client.HistoryReader().View(func(st *fsm.State) { _, out.Bot = st.Bots().Get(m.From) })
	return out
}

func (a *annotator) annotateMessages(all []chathistory.Said) (out []event) {
	for _, m := range all {
		out = append(out, a.annotateMessage(m))
	}
	return out
}
