// Package export writes the data of a room or a user as JSON lines. Operators use it, and so do users who export
// their own data.
//
//   - Messages are written oldest first, with the fields that package record defines. Deleted messages and quotes are
//     omitted.
//   - A user's export contains no text from another user, not even a reaction.
//   - A direct conversation cannot be exported as a room, so no export contains both sides of a conversation.
//   - An export holds one page of messages in memory at a time. It ends with the last message that was posted before
//     the export began.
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
	"moniker/sshfront/chat/chathistory"
	"moniker/sshfront/chat/record"
)

// These constants limit the size of one page of messages.
const (
	pageRows  = 500
	pageBytes = 64 << 10
)

// Archive is the interface through which an export queries the node's message archive.
type Archive interface {
	Select(context.Context, archival.Query) (archival.Page, error)
}

// Export specifies where an export reads its messages and where it writes them.
type Export struct {
	View    func(func(*fsm.State))
	Archive Archive
	Out     io.Writer

	Since, Until id.Wall // time range to export, see archival.Query

	// Continue is called before each page. If it returns an error, the export stops.
	Continue func() error
}

// Result describes what an export has written. It is valid even if the export failed.
type Result struct {
	Messages int
	Begun    bool // some output may have been written
	Known    bool // the room or user exists in the state
}

// messageRecord is the JSON line for one message.
type messageRecord struct {
	record.Event
	Closed bool `json:"closed,omitempty"` // the message belongs to an earlier room with the same name
}

// Room writes the messages of all current and former rooms with the given name. It writes nothing for a direct
// conversation.
func (x Export) Room(ctx context.Context, name string) (Result, error) {
	if !room.Valid(name) {
		return Result{}, nil
	}
	var r room.Room
	var known bool
	x.View(func(s *fsm.State) { r, known = s.Rooms().Room(name) })
	result, err := x.writeMessages(ctx, "", nil, chathistory.Query{Places: chathistory.FullHistorySpans(name)}, func(row *archival.Row) messageRecord {
		return messageRecord{record.OfMessage(name, row.Message), !known || !row.ID.After(r.Made)}
	})
	result.Known = known
	return result, err
}

// Authors returns the identities under which a user has posted. These are the user's own identity and the former
// identity of each key that the user added later. An erasure of the user covers the same identities, see
// fsm.State.MayForget.
func Authors(s *fsm.State, who id.Identity) []id.Identity {
	all := []id.Identity{who}
	for _, k := range s.Keys().OfUser(who) {
		if !k.First() {
			all = append(all, k.Print.Own())
		}
	}
	return all
}

// User writes one line with the data that the state holds about a user, followed by the user's messages in all
// places.
func (x Export) User(ctx context.Context, who id.Identity) (Result, error) {
	return x.writeUser(ctx, who, Authors)
}

// Own writes the export that a user gets of their own data. If the user has added a key, the messages that the key
// posted before it was added are omitted. Those messages may belong to another user, who typed the code that added
// the key.
func (x Export) Own(ctx context.Context, who id.Identity) (Result, error) {
	return x.writeUser(ctx, who, func(*fsm.State, id.Identity) []id.Identity { return []id.Identity{who} })
}

func (x Export) writeUser(ctx context.Context, who id.Identity, authors func(*fsm.State, id.Identity) []id.Identity) (Result, error) {
	if who == "" {
		return Result{}, nil
	}
	var header any
	q := chathistory.Query{Everywhere: true}
	q.Match = func(row *archival.Row) bool { return slices.Contains(q.Authors, row.From) }
	x.View(func(s *fsm.State) {
		q.Authors = authors(s, who)
		if p, known := newUserRecord(s, who); known {
			header = p
		}
	})
	result, err := x.writeMessages(ctx, who, header, q, func(row *archival.Row) messageRecord {
		e := record.OfMessage(row.Place, row.Message)
		e.Reactions = nil
		return messageRecord{Event: e}
	})
	result.Known = header != nil
	return result, err
}

// writeMessages writes the header, unless it is nil, followed by the messages that match q. The archive charges the
// search to the given identity. If the archive refuses the first page, nothing is written.
func (x Export) writeMessages(ctx context.Context, who id.Identity, header any, q chathistory.Query, line func(*archival.Row) messageRecord) (result Result, err error) {
	match := q.Match
	q.Match = func(r *archival.Row) bool { return !r.Deleted() && (match == nil || match(r)) }
	q.Since = x.Since
	q.Until = x.Until
	q.Forward = true
	cursor := chathistory.Reader{View: x.View, Archive: x.Archive, Who: who}.OpenUnchecked(ctx, q)
	var out bytes.Buffer
	lines := json.NewEncoder(&out)
	if header != nil {
		if err := lines.Encode(header); err != nil {
			return result, err
		}
	}
	for !cursor.Done() {
		if err := errors.Join(ctx.Err(), x.Continue()); err != nil {
			return result, err
		}
		rows, missing := cursor.Next(chathistory.Budget{Rows: pageRows, Bytes: pageBytes, Pages: 1})
		err = missing.Unavailable
		for i := 0; i < len(rows) && err == nil; i++ {
			err = lines.Encode(line(&rows[i]))
		}
		if err == nil && out.Len() > 0 {
			result.Begun = true
			_, err = out.WriteTo(x.Out)
		}
		if err != nil {
			return result, err
		}
		result.Messages += len(rows)
	}
	return result, nil
}
