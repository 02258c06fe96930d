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
	"slices"

	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/sshfront/internal/past"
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
	done, err := x.write(ctx, "", nil, past.Query{Places: past.In(name)}, func(row *archival.Row) message {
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
	q := past.Query{Everywhere: true}
	q.Match = func(row *archival.Row) bool { return slices.Contains(q.Authors, row.From) }
	x.View(func(s *fsm.State) {
		q.Authors = authors(s, who)
		if p, known := personOf(s, who); known {
			head = p
		}
	})
	done, err := x.write(ctx, who, head, q, func(row *archival.Row) message {
		e := record.OfMessage(row.Place, row.Message)
		e.Reactions = nil
		return message{Event: e}
	})
	done.Known = head != nil
	return done, err
}

// write writes head, unless it is nil, and the messages of a query. The archive charges its search to who.
// If the archive refuses the first page, nothing is written.
func (x Export) write(ctx context.Context, who id.Identity, head any, q past.Query, line func(*archival.Row) message) (done Result, err error) {
	match := q.Match
	q.Match = func(r *archival.Row) bool { return !r.Deleted() && (match == nil || match(r)) }
	q.Since = x.Since
	q.Until = x.Until
	q.Forward = true
	cursor := past.Reader{View: x.View, Archive: x.Archive, Who: who}.OpenUnchecked(ctx, q)
	var out bytes.Buffer
	lines := json.NewEncoder(&out)
	if head != nil {
		if err := lines.Encode(head); err != nil {
			return done, err
		}
	}
	for !cursor.Done() {
		if err := errors.Join(ctx.Err(), x.Continue()); err != nil {
			return done, err
		}
		rows, missing := cursor.Next(past.Budget{Rows: pageRows, Bytes: pageBytes, Pages: 1})
		done.StateOnly = done.StateOnly || missing.NoArchive
		err = missing.Unavailable
		for i := 0; i < len(rows) && err == nil; i++ {
			err = lines.Encode(line(&rows[i]))
		}
		if err == nil && out.Len() > 0 {
			done.Begun = true
			_, err = out.WriteTo(x.Out)
		}
		if err != nil {
			return done, err
		}
		done.Messages += len(rows)
	}
	return done, nil
}
