// Package export writes a room or a person as JSON lines, for operators and for the person themselves.
//
//   - Messages have the fields of package record, oldest first. Deleted ones are left out, and so are quotes.
//   - A person's export has no text of another user, not even a reaction.
//   - A conversation is no room, so no export has both sides of it.
//   - It holds one page of messages at a time, and ends with the last message from before it began.
//
// The caller decides who may export.
package export

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"math"
	"slices"

	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/sshfront/record"
)

// Bounds of a page.
const (
	pageRows  = 500
	pageBytes = 64 << 10
)

// Archive is the node's archive.
type Archive interface {
	Select(context.Context, archival.Query) (archival.Page, error)
}

// Export is a source of messages, and where they go.
type Export struct {
	View    func(func(*fsm.State))
	Archive Archive // nil: there is none
	Out     io.Writer

	Since, Until id.Wall // as in archival.Query

	// Continue is called before each page. Its error ends the export.
	Continue func() error
}

// Result says what an export has written, also if it has failed.
type Result struct {
	Messages  int
	Begun     bool // something may have been written
	Known     bool // the state has the room or the person
	StateOnly bool // there is no archive, so older messages may be missing
}

// message is a line with a message.
type message struct {
	record.Event
	Closed bool `json:"closed,omitempty"` // it is of an earlier room of that name
}

// Room writes the messages of all rooms that have had a name. It writes nothing for a conversation.
func (x Export) Room(ctx context.Context, name string) (Result, error) {
	if !room.Valid(name) {
		return Result{}, nil
	}
	var r room.Room
	var known bool
	x.View(func(s *fsm.State) { r, known = s.Rooms().Room(name) })
	done, err := x.write(ctx, nil, archival.Query{Spans: []archival.Span{{Place: name}}}, func(row *archival.Row) message {
		return message{record.OfMessage(name, row.Message), !known || !row.ID.After(r.Made)}
	})
	done.Known = known
	return done, err
}

// Authors returns the identities under which a person has written: their own, and those that their further keys had
// before they were added. An erasure of the person takes the same, see fsm.State.MayForget.
func Authors(s *fsm.State, who id.Identity) []id.Identity {
	all := []id.Identity{who}
	for _, k := range s.Keys().Of(who) {
		if !k.First() {
			all = append(all, k.Print.Own())
		}
	}
	return all
}

// Person writes a line with what the state has about a person, and then their messages in all places.
func (x Export) Person(ctx context.Context, who id.Identity) (Result, error) {
	return x.person(ctx, who, Authors)
}

// Own writes the export that users get about themselves. It leaves out what their further keys wrote before they were
// added, because another person may have typed the code that added them.
func (x Export) Own(ctx context.Context, who id.Identity) (Result, error) {
	return x.person(ctx, who, func(*fsm.State, id.Identity) []id.Identity { return []id.Identity{who} })
}

func (x Export) person(ctx context.Context, who id.Identity, authors func(*fsm.State, id.Identity) []id.Identity) (Result, error) {
	if who == "" {
		return Result{}, nil
	}
	var head any
	q := archival.Query{Everywhere: true, For: who}
	x.View(func(s *fsm.State) {
		q = q.From(authors(s, who)...)
		if p, known := personOf(s, who); known {
			head = p
		}
	})
	done, err := x.write(ctx, head, q, func(row *archival.Row) message {
		e := record.OfMessage(row.Place, row.Message)
		e.Reactions = nil
		return message{Event: e}
	})
	done.Known = head != nil
	return done, err
}

// write writes head, unless it is nil, and the messages of a query.
// If the archive refuses the first page, nothing is written.
func (x Export) write(ctx context.Context, head any, q archival.Query, line func(*archival.Row) message) (done Result, err error) {
	match := q.Match
	q.Match = func(r *archival.Row) bool { return !r.Deleted() && (match == nil || match(r)) }
	q.Since = x.Since
	q.Until = x.Until
	q.Forward = true
	q.Limit = pageRows
	q.Bytes = pageBytes
	x.View(func(s *fsm.State) { q.Before = id.Event{Index: s.Applied() + 1} })
	var out bytes.Buffer
	lines := json.NewEncoder(&out)
	if head != nil {
		if err := lines.Encode(head); err != nil {
			return done, err
		}
	}
	for from, first := x.Archive, true; ; first = false {
		if err := errors.Join(ctx.Err(), x.Continue()); err != nil {
			return done, err
		}
		var p archival.Page
		err = archival.ErrNone
		if from != nil {
			p, err = from.Select(ctx, q)
		}
		if first && errors.Is(err, archival.ErrNone) {
			from, done.StateOnly = inState(x.View, q), true
			p, err = from.Select(ctx, q)
		}
		for i := 0; i < len(p.Rows) && err == nil; i++ {
			err = lines.Encode(line(&p.Rows[i]))
		}
		if err == nil && out.Len() > 0 {
			done.Begun = true
			_, err = out.WriteTo(x.Out)
		}
		if err != nil {
			return done, err
		}
		done.Messages += len(p.Rows)
		if p.Next == (id.Event{}) {
			return done, nil
		}
		q = q.Continued(p)
	}
}

// kept stands in for the archive, for the pages of one query in their order. It has no texts, so that
// a message that is deleted meanwhile is left out.
type kept struct {
	view func(func(*fsm.State))
	rest []position
}

type position struct {
	place string
	at    id.Event
}

func inState(view func(func(*fsm.State)), q archival.Query) *kept {
	var logs []archival.Log
	view(func(s *fsm.State) {
		if q.Everywhere {
			logs = s.Logs()
		}
		for _, span := range q.Spans {
			logs = append(logs, archival.Log{Place: span.Place, Messages: s.History().Last(span.Place, math.MaxInt)})
		}
	})
	k, row := &kept{view: view}, new(archival.Row)
	for _, l := range logs {
		for _, m := range l.Messages {
			row.Place, row.Message = l.Place, m
			if q.Selects(row) {
				k.rest = append(k.rest, position{l.Place, m.ID})
			}
		}
	}
	slices.SortFunc(k.rest, func(a, b position) int { return a.at.Compare(b.at) })
	return k
}

// Select implements Archive.
func (k *kept) Select(_ context.Context, q archival.Query) (p archival.Page, err error) {
	k.view(func(s *fsm.State) {
		for n, size := 0, 0; len(k.rest) > 0 && n < q.Limit && size < q.Bytes; n++ {
			if m, _ := s.History().Find(k.rest[0].place, k.rest[0].at); !m.Deleted() {
				p.Rows, size = append(p.Rows, archival.Row{Place: k.rest[0].place, Message: m}), size+len(m.Text)
			}
			p.Next, k.rest = k.rest[0].at, k.rest[1:]
		}
	})
	if len(k.rest) == 0 {
		p.Next = id.Event{}
	}
	return p, nil
}
