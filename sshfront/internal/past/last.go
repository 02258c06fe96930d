package past

import (
	"context"
	"slices"

	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/history"
	"moniker/fsm/id"
)

const (
	maxRounds = 8    // in which Listing reads on for the rows that it has left out
	roundRows = 1000 // of each round but the first
)

// Thinner leaves out deleted messages, except one of each author, and one where several follow each other.
// So readers see that something is missing, and it does not fill their screen. Its zero value is ready.
type Thinner struct {
	authors map[id.Identity]bool
	deleted bool // the message before was
}

// Keeps reports whether the next message of a list is shown.
func (t *Thinner) Keeps(m *history.Message) bool {
	keeps := !m.Deleted() || (!t.deleted && !t.authors[m.From])
	t.deleted = m.Deleted()
	if t.deleted {
		if t.authors == nil {
			t.authors = map[id.Identity]bool{}
		}
		t.authors[m.From] = true
	}
	return keeps
}

// Thin returns a filter for one cursor, which leaves out the rows that a Thinner does not keep.
func Thin() func(*archival.Row) bool {
	var t Thinner
	return func(row *archival.Row) bool { return t.Keeps(&row.Message) }
}

// Listing is Collect for a screen. Its rows are the oldest first in either direction, and without those that
// a Thinner leaves out. Their texts have at most q.Bytes, unless that is zero.
func (r Reader) Listing(q archival.Query) (all Page) {
	var thinner Thinner
	limit, bytes := q.Limit, 0
	for round, full := 1, false; !full; round++ {
		p := r.Collect(q)
		all.join(p)
		for i, row := range p.Rows {
			if !thinner.Keeps(&row.Message) {
				continue
			}
			bytes += len(row.Text)
			if len(all.Rows) == limit || (q.Bytes > 0 && bytes > q.Bytes) {
				all.Next, full = q.Before, true
				if i > 0 {
					all.Next = p.Rows[i-1].ID
				} else if q.Forward {
					all.Next = q.After
				}
				break
			}
			all.Rows = append(all.Rows, row)
		}
		full = full || !p.More() || len(all.Rows) == limit || len(p.Rows) < q.Limit || round == maxRounds
		q = q.Continued(p.Page)
		q.Limit = roundRows
	}
	if !q.Forward {
		slices.Reverse(all.Rows)
	}
	return all
}

// Begins returns when the history of all places begins, and reports whether the cluster may have dropped
// messages up to there that came after an event and after a time. Only ID and Wall of the message are set. They
// are zero if no message is kept.
func (r Reader) Begins(after id.Event, since id.Wall) (oldest history.Message, cut bool) {
	archived := false
	r.View(func(st *fsm.State) {
		oldest, cut = st.HistoryBegins()
		archived = r.Archive != nil && st.HasArchive()
	})
	if oldest.ID != (id.Event{}) && (!oldest.ID.After(after) || oldest.Wall <= since) {
		return history.Message{}, false
	}
	if archived {
		ctx, cancel := context.WithTimeout(context.Background(), maxWait)
		defer cancel()
		q := archival.Query{Everywhere: true, After: after, Forward: true, Limit: 1}
		p, _ := r.Archive.Select(ctx, q) // the readers of places report a failure
		q.After, cut = (Page{Page: p}).Floor("")
		if cut && len(p.Rows) > 0 && !p.Rows[0].ID.After(q.After) {
			p, _ = r.Archive.Select(ctx, q) // a lost range has older messages before it
		}
		oldest = history.Message{}
		if len(p.Rows) > 0 {
			oldest = p.Rows[0].Message
		}
	}
	return history.Message{ID: oldest.ID, Wall: oldest.Wall}, cut && (since == 0 || oldest.Wall > since)
}
