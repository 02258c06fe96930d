package host

import (
	"slices"
	"strings"

	"moniker/fsm"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/sshfront/internal/past"
	"moniker/sshfront/record"
)

// maxQuote is how many bytes of a message its replies quote.
const maxQuote = 300

// Quoter finds the quotes for one page of messages or events. It asks the newest state and then the archive, so
// a quote never has text that was deleted or replaced, or that is of another place or of a former room.
type Quoter struct {
	Client *Client
	Page   []past.Said // that has just been read, oldest first; it spares questions to the archive

	// StateOnly keeps it from asking the archive. It sets that itself when the archive has failed.
	StateOnly bool
}

// Quote returns what the client may see of the message that a reply in a place answers. It returns zero
// if of is.
func (f *Quoter) Quote(place string, of id.Event) (q record.Quote) {
	if of.IsZero() {
		return q
	}
	var m history.Message
	c := f.Client
	kept := false
	may := false
	c.host.View(func(st *fsm.State) { m, kept = st.History().Find(place, of) })
	if !kept {
		m, kept = f.older(place, of)
	}
	ignored := false
	c.host.View(func(st *fsm.State) { may, ignored = c.Reads(st, place), st.Profiles().Of(c.who).Ignoring(m.From) })
	switch {
	case !kept || !may:
		q.Missing = record.NotKept
	case ignored:
		q.Missing = record.Ignored
	case m.Deleted():
		q.Missing = record.Deleted
	default:
		q = record.Quote{Nick: m.Nick, Text: m.Text, Emote: m.Emote}
	}
	if len(q.Text) > maxQuote {
		q.Text, q.Cut = strings.ToValidUTF8(q.Text[:maxQuote], ""), true
	}
	return q
}

// older returns a message that the state does not have.
func (f *Quoter) older(place string, of id.Event) (m history.Message, kept bool) {
	if i, has := slices.BinarySearchFunc(f.Page, of, func(m past.Said, at id.Event) int { return m.ID.Compare(at) }); has {
		return f.Page[i].Message, f.Page[i].Place == place
	}
	if f.StateOnly {
		return m, false
	}
	reader := f.Client.Past()
	reader.Ignored = true
	rows, missing := reader.Get(past.Ref{Place: place, ID: of})
	f.StateOnly = missing.Unavailable != nil
	if len(rows) == 0 {
		return m, false
	}
	return rows[0].Message, true
}

// Quoted returns an event of a place with its quote, if it is a reply.
func (f *Quoter) Quoted(place string, e record.Event) record.Event {
	e.Quote = f.Quote(place, id.Event(e.ReplyTo))
	return e
}

// Quoted is Quoter.Quoted for one event.
func (c *Client) Quoted(place string, e record.Event) record.Event {
	return (&Quoter{Client: c}).Quoted(place, e)
}
