package search

import (
	"slices"
	"strings"
	"time"

	"moniker/fsm/id"
	"moniker/sshfront/fsmtime"
	"moniker/sshfront/internal/past"
	"moniker/sshfront/lang"
	"moniker/sshfront/when"
)

const (
	// PageHits is how many messages a user is shown at once.
	PageHits = 50
	// PageBytes is the most text that the messages of a page have.
	PageBytes = 256 << 10
	// MaxRecalled is how many hits a Recall keeps.
	MaxRecalled = 4 * PageHits

	maxNamed = 5 // places in a sentence
)

// Page is a part of what a search finds.
type Page struct {
	Hits  []past.Ref // newest first
	Next  id.Event   // the next page is older than this event; zero if this is the last page
	Reach id.Wall    // how far back the search has looked; zero if the places have no messages

	Missing past.Missing // only the last page has the gaps of expired messages
}

// More reports whether there is a next page. That page may have no hits, because the work of a page is
// bounded.
func (p Page) More() bool { return !p.Next.IsZero() }

// Reader is the user for whom a page is described.
type Reader struct {
	Lang  lang.Lang
	Now   time.Time            // in the user's time zone
	Clock func(id.Wall) string // formats a recent time
	Title func(place string) string
}

// names returns the first few places as a list.
func (r Reader) names(places []string) string {
	var names []string
	for _, place := range places[:min(len(places), maxNamed)] {
		names = append(names, r.Title(place))
	}
	if len(places) > maxNamed {
		names = append(names, "...")
	}
	return strings.Join(names, r.Lang.Text(", "))
}

// Searched returns a sentence about how far back a page of a query has looked, or "" if there was nothing to search.
func (r Reader) Searched(q Query, p Page) string {
	reach := r.Clock(p.Reach)
	if at := fsmtime.ToTime(p.Reach).In(r.Now.Location()); at.Before(r.Now.AddDate(0, -6, 0)) {
		reach = at.Format(time.DateOnly)
	}
	switch {
	case p.Reach == 0 || q.Period.Since > when.Bound(r.Now):
		return ""
	case q.Places == nil:
		return r.Lang.Text("Searched your rooms and conversations back to %s.", reach)
	}
	return r.Lang.Text("Searched %s back to %s.", r.names(q.Places), reach)
}

// Explain returns a sentence about what is missing, or nil if nothing is.
func (r Reader) Explain(m past.Missing) *lang.Phrase { return m.Explain(r.names) }

// Recall records a terminal's last search. It has no text of a message, and it grants
// nothing, so a client may bring it from another node. It never changes.
type Recall struct {
	Typed string  // the query
	Place string  // where it was typed
	At    id.Wall // when it was typed
	Next  id.Event

	// Hits are numbered from 1 for the newest, through all pages.
	Hits      []id.Event // the last ones that were shown, newest first
	Forgotten int        // how many were shown before them
}

// With returns the recall after a page, of which some messages were shown. They are in any order.
func (r Recall) With(p Page, shown []past.Said) *Recall {
	r.Next, r.Hits = p.Next, slices.Clone(r.Hits)
	for _, m := range shown {
		r.Hits = append(r.Hits, m.ID)
	}
	slices.SortFunc(r.Hits, func(a, b id.Event) int { return b.Compare(a) })
	over := max(0, len(r.Hits)-MaxRecalled)
	r.Hits, r.Forgotten = r.Hits[over:], r.Forgotten+over
	return &r
}

// Number returns the number of a hit, or 0 if the message is none.
func (r *Recall) Number(at id.Event) int {
	if i := slices.Index(r.Hits, at); i >= 0 {
		return r.Forgotten + i + 1
	}
	return 0
}

// Hit returns the hit with a number, and reports whether it is remembered.
func (r *Recall) Hit(number int64) (id.Event, bool) {
	if i := number - int64(r.Forgotten) - 1; i >= 0 && i < int64(len(r.Hits)) {
		return r.Hits[i], true
	}
	return id.Event{}, false
}
