package past

import (
	"cmp"
	"context"
	"slices"

	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/history"
	"moniker/fsm/id"
)

// Gap is a range of events in which messages of a place, or of all places, may have expired or be lost.
type Gap = archival.Floor

// gapFilter decides which floors of its pages a cursor reports.
type gapFilter struct {
	reader Reader
	seen   map[Gap]bool
}

// passed returns the floors that a cursor has newly come to, newest first, if they may hide messages of its period.
// rest has the range that the cursor has not looked at, unless it is done.
func (f *gapFilter) passed(rest Query, done bool, floors []archival.Floor) (gaps []Gap) {
	if f == nil {
		return nil
	}
	for _, g := range floors {
		ahead := rest.Before.After(g.Through)
		if rest.Forward {
			ahead = !rest.After.After(g.After)
		}
		if f.seen[g] || (ahead && !done) || (g.Place == "" && !g.Through.After(rest.CaughtUp)) {
			continue
		}
		if f.seen == nil {
			f.seen = map[Gap]bool{}
		}
		f.seen[g] = true
		if !covered(g, rest, floors) {
			gaps = append(gaps, g)
		}
	}
	slices.SortStableFunc(gaps, func(a, b Gap) int { return b.Through.Compare(a.Through) })
	// A gap has no time, but it is outside the period if a message lies between the two.
	if len(gaps) > 0 && rest.Since != 0 {
		earlier := f.nearest(rest, Query{Until: rest.Since})
		gaps = slices.DeleteFunc(gaps, func(g Gap) bool { return earlier.After(g.Through) })
	}
	if slices.ContainsFunc(gaps, Gap.Lost) && rest.Until != 0 {
		later := f.nearest(rest, Query{Since: rest.Until, Forward: true})
		gaps = slices.DeleteFunc(gaps, func(g Gap) bool { return !later.IsZero() && !later.After(g.After) })
	}
	return gaps
}

// covered reports whether all that a gap hides from a query has expired with another floor.
func covered(g Gap, q Query, floors []archival.Floor) bool {
	onePlace := len(q.Places) == 1 && !q.Conversations && !q.Everywhere
	if !onePlace && !g.Lost() {
		return false
	}
	return slices.ContainsFunc(floors, func(other Gap) bool {
		higher := cmp.Or(other.Through.Compare(g.Through), cmp.Compare(other.Place, g.Place)) > 0
		return higher && !other.Lost() && (onePlace || other.Place == "")
	})
}

// nearest returns the first message of a period in the places of a query, or zero.
func (f *gapFilter) nearest(places, period Query) id.Event {
	period.Places = places.Places
	period.Conversations = places.Conversations
	period.Everywhere = places.Everywhere
	r := f.reader
	r.Ignored = true
	row, _ := r.First(period)
	return row.ID
}

// FirstAfter returns the oldest message that is kept after a gap. Only its ID and Wall are set. They are zero if there
// is none.
func (r Reader) FirstAfter(g Gap) history.Message {
	if g.Place == "" && !g.Lost() {
		oldest, _ := r.begins(g.Through.Previous(), 0)
		return oldest
	}
	r.Ignored = true
	row, _ := r.First(Query{Places: In(g.Place), Everywhere: g.Place == "", After: g.Through, Forward: true})
	return history.Message{ID: row.ID, Wall: row.Wall}
}

// begins returns when the history of all places begins, and the gaps up to there that may have had messages after an
// event and after a time. Only ID and Wall of the message are set. They are zero if no message is kept.
func (r Reader) begins(after id.Event, since id.Wall) (oldest history.Message, gaps []Gap) {
	archived, cut := false, false
	r.View(func(st *fsm.State) {
		oldest, cut = st.HistoryBegins()
		archived = r.Archive != nil && st.HasArchive()
	})
	if !oldest.ID.IsZero() && (!oldest.ID.After(after) || oldest.Wall <= since) {
		return history.Message{}, nil
	}
	if cut {
		gaps = []Gap{{Through: oldest.ID.Previous()}}
	}
	if archived {
		ctx, cancel := context.WithTimeout(context.Background(), maxWait)
		defer cancel()
		q := archival.Query{Everywhere: true, After: after, Forward: true, Limit: 1}
		p, _ := r.Archive.Select(ctx, q) // the readers of places report a failure
		gaps = p.Floors
		for _, f := range p.Floors {
			q.After = q.After.Max(f.Through)
		}
		if len(p.Rows) > 0 && !p.Rows[0].ID.After(q.After) {
			p, _ = r.Archive.Select(ctx, q) // a lost range has older messages before it
		}
		oldest = history.Message{}
		if len(p.Rows) > 0 {
			oldest = p.Rows[0].Message
		}
	}
	if since != 0 && oldest.Wall <= since {
		gaps = nil
	}
	return history.Message{ID: oldest.ID, Wall: oldest.Wall}, gaps
}
