package chathistory

import (
	"cmp"
	"context"
	"slices"

	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/history"
	"moniker/fsm/id"
)

// Gap is a range of events in which messages may have expired or been lost. It applies to one place or to all places.
type Gap = archival.Watermark

// gapFilter decides which gaps in the history a cursor reports to its caller.
type gapFilter struct {
	reader Reader
	seen   map[Gap]bool
}

// newGaps returns the gaps that a cursor has reached for the first time, newest first. It omits gaps outside the
// query's time range. The remaining parameter is the part of the query that an unfinished cursor has yet to scan.
func (f *gapFilter) newGaps(remaining Query, done bool, watermarks []archival.Watermark) (gaps []Gap) {
	if f == nil {
		return nil
	}
	for _, g := range watermarks {
		ahead := remaining.Before.After(g.Through)
		if remaining.Forward {
			ahead = !remaining.After.After(g.After)
		}
		if f.seen[g] || (ahead && !done) || (g.Place == "" && !g.Through.After(remaining.CaughtUp)) {
			continue
		}
		if f.seen == nil {
			f.seen = map[Gap]bool{}
		}
		f.seen[g] = true
		if !isCoveredByExpiry(g, remaining, watermarks) {
			gaps = append(gaps, g)
		}
	}
	slices.SortStableFunc(gaps, func(a, b Gap) int { return b.Through.Compare(a.Through) })
	// A gap has no timestamps. It is known to be outside the time range if a message lies between the gap and the
	// range.
	if len(gaps) > 0 && remaining.Since != 0 {
		earlier := f.firstMessageInPeriod(remaining, Query{Until: remaining.Since})
		gaps = slices.DeleteFunc(gaps, func(g Gap) bool { return earlier.After(g.Through) })
	}
	if slices.ContainsFunc(gaps, Gap.Lost) && remaining.Until != 0 {
		later := f.firstMessageInPeriod(remaining, Query{Since: remaining.Until, Forward: true})
		gaps = slices.DeleteFunc(gaps, func(g Gap) bool { return !later.IsZero() && !later.After(g.After) })
	}
	return gaps
}

// isCoveredByExpiry reports whether the messages that q would select from gap g have expired anyway, because watermarks
// contains a later low watermark that applies to them.
func isCoveredByExpiry(g Gap, q Query, watermarks []archival.Watermark) bool {
	onePlace := len(q.Places) == 1 && !q.Conversations && !q.Everywhere
	if !onePlace && !g.Lost() {
		return false
	}
	return slices.ContainsFunc(watermarks, func(other Gap) bool {
		higher := cmp.Or(other.Through.Compare(g.Through), cmp.Compare(other.Place, g.Place)) > 0
		return higher && !other.Lost() && (onePlace || other.Place == "")
	})
}

// firstMessageInPeriod returns the ID of the first matching message, or zero. It takes the places from the first
// query, and the time range and direction from the second.
func (f *gapFilter) firstMessageInPeriod(places, period Query) id.Event {
	period.Places = places.Places
	period.Conversations = places.Conversations
	period.Everywhere = places.Everywhere
	r := f.reader
	r.Ignored = true
	row, _ := r.First(period)
	return row.ID
}

// FirstMessageAfterGap returns the oldest retained message after a gap. Only ID and Wall are set, and both are zero
// if there is no such message.
func (r Reader) FirstMessageAfterGap(g Gap) history.Message {
	if g.Place == "" && !g.Lost() {
		oldest, _ := r.historyStart(g.Through.Previous(), 0)
		return oldest
	}
	r.Ignored = true
	row, _ := r.First(Query{Places: FullHistorySpans(g.Place), Everywhere: g.Place == "", After: g.Through, Forward: true})
	return history.Message{ID: row.ID, Wall: row.Wall}
}

// historyStart returns the first message of the cluster's retained history, and the gaps before that message. It
// omits gaps that end before the given event or time. Only ID and Wall of the message are set, and both are zero if
// no message is retained.
func (r Reader) historyStart(after id.Event, since id.Wall) (oldest history.Message, gaps []Gap) {
	cut := false
	r.View(func(st *fsm.State) { oldest, cut = st.OldestMessage() })
	if !oldest.ID.IsZero() && (!oldest.ID.After(after) || oldest.Wall <= since) {
		return history.Message{}, nil
	}
	if cut {
		gaps = []Gap{{Through: oldest.ID.Previous()}}
	}
	if r.Archive != nil {
		ctx, cancel := context.WithTimeout(context.Background(), archiveTimeout)
		defer cancel()
		q := archival.Query{Everywhere: true, After: after, Forward: true, Limit: 1}
		p, _ := r.Archive.Select(ctx, q) // errors are reported when the individual places are read
		gaps = p.Watermarks
		for _, f := range p.Watermarks {
			q.After = q.After.Max(f.Through)
		}
		if len(p.Rows) > 0 && !p.Rows[0].ID.After(q.After) {
			p, _ = r.Archive.Select(ctx, q) // skip the older messages that precede a lost range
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
