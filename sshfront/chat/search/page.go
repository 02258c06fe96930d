package search

import (
	"slices"
	"strings"
	"time"

	"moniker/fsm/id"
	"moniker/sshfront/chat/chathistory"
	"moniker/sshfront/text/fsmtime"
	"moniker/sshfront/text/lang"
	"moniker/sshfront/text/when"
)

const (
	// PageHits is how many messages a user is shown at once.
	PageHits = 50
	// PageBytes is the maximum total text size of the messages in a page.
	PageBytes = 256 << 10
	// MaxCursorHits is the maximum number of hits that a search cursor (a Recall) remembers.
	MaxCursorHits = 4 * PageHits

	maxListedPlaces = 5 // maximum number of places listed in one sentence
)

// Page is one page of search results.
type Page struct {
	Hits  []chathistory.Ref // newest first
	Next  id.Event          // the next page is older than this event; zero if this is the last page
	Reach id.Wall           // how far back the search went; zero if the places have no messages

	Missing chathistory.Missing // history that could not be searched; expired messages are reported only on the last page
}

// More reports whether there is a next page. That page may have no hits, because the work of a page is
// bounded.
func (p Page) More() bool { return !p.Next.IsZero() }

// User holds the settings that are needed to describe search results to a user.
type User struct {
	Lang  lang.Lang
	Now   time.Time            // current time in the user's time zone
	Clock func(id.Wall) string // formats a recent time
	Title func(place string) string
}

// formatPlaces formats the first few places as a comma-separated list.
func (u User) formatPlaces(places []string) string {
	var names []string
	for _, place := range places[:min(len(places), maxListedPlaces)] {
		names = append(names, u.Title(place))
	}
	if len(places) > maxListedPlaces {
		names = append(names, "...")
	}
	return strings.Join(names, u.Lang.Text(", "))
}

// DescribeSearchedRange returns a sentence that says which places were searched and how far back. It returns "" if
// there was nothing to search.
func (u User) DescribeSearchedRange(q Query, p Page) string {
	reach := u.Clock(p.Reach)
	if at := fsmtime.ToTime(p.Reach).In(u.Now.Location()); at.Before(u.Now.AddDate(0, -6, 0)) {
		reach = at.Format(time.DateOnly)
	}
	switch {
	case p.Reach == 0 || q.Period.Since > when.Bound(u.Now):
		return ""
	case q.Places == nil:
		return u.Lang.Text("Searched your rooms and DMs back to %s.", reach)
	}
	return u.Lang.Text("Searched %s back to %s.", u.formatPlaces(q.Places), reach)
}

// ExplainMissingMessages returns a sentence that describes the missing messages, or nil if none are missing.
func (u User) ExplainMissingMessages(m chathistory.Missing) *lang.Phrase {
	return m.Explain(u.formatPlaces)
}

// Recall is an immutable cursor into the results of a terminal's last search. It contains no message text and grants
// no access, so a client may safely carry it over from another node.
type Recall struct {
	Typed string  // the query as it was typed
	Place string  // place in which the query was typed
	At    id.Wall // when the query was typed
	Next  id.Event

	// Hits are numbered across all pages, starting with 1 for the newest.
	Hits      []id.Event // the most recently shown hits, newest first
	Forgotten int        // number of previously shown hits that were dropped from Hits
}

// With returns a copy of the search cursor that continues after page p and also remembers the shown messages as hits.
// The messages may be in any order.
func (r Recall) With(p Page, shown []chathistory.Said) *Recall {
	r.Next, r.Hits = p.Next, slices.Clone(r.Hits)
	for _, m := range shown {
		r.Hits = append(r.Hits, m.ID)
	}
	slices.SortFunc(r.Hits, func(a, b id.Event) int { return b.Compare(a) })
	over := max(0, len(r.Hits)-MaxCursorHits)
	r.Hits, r.Forgotten = r.Hits[over:], r.Forgotten+over
	return &r
}

// Number returns the number under which a message was shown, or 0 if it is not a remembered hit.
func (r *Recall) Number(at id.Event) int {
	if i := slices.Index(r.Hits, at); i >= 0 {
		return r.Forgotten + i + 1
	}
	return 0
}

// Hit returns the ID of the hit with the given number, and reports whether the cursor still remembers it.
func (r *Recall) Hit(number int64) (id.Event, bool) {
	if i := number - int64(r.Forgotten) - 1; i >= 0 && i < int64(len(r.Hits)) {
		return r.Hits[i], true
	}
	return id.Event{}, false
}
