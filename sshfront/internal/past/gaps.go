package past

import (
	"slices"

	"moniker/fsm/archival"
	"moniker/fsm/id"
)

// Gap is a range of events in which messages of a place, or of all places, may have expired or be lost.
type Gap = archival.Floor

// gapFilter decides which floors of its pages a cursor reports.
type gapFilter struct {
	reader Reader
	seen   map[Gap]bool
}

// passed returns the floors that a cursor has newly come to, if they may hide messages of its period. rest is what the
// cursor has not looked at, unless it is done.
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
		gaps = append(gaps, g)
	}
	// A gap has no time, but it is outside the period if a message lies between the two.
	if len(gaps) > 0 && rest.Since != 0 {
		earlier := f.nearest(rest, Query{Until: rest.Since})
		gaps = slices.DeleteFunc(gaps, func(g Gap) bool { return earlier.After(g.Through) })
	}
	if slices.ContainsFunc(gaps, Gap.Lost) && rest.Until != 0 {
		later := f.nearest(rest, Query{Since: rest.Until, Forward: true})
		gaps = slices.DeleteFunc(gaps, func(g Gap) bool { return later != id.Event{} && !later.After(g.After) })
	}
	return gaps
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
