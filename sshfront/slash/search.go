package slash

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"moniker/sshfront/chat/search"
	"moniker/sshfront/text/amount"
	"moniker/sshfront/text/fsmtime"
	"moniker/sshfront/text/lang"
)

// contextLines is how many messages /context shows on each side of a search hit.
const contextLines = 5

// hitsShown is the value of Outcome.ConfirmationKey after a reply that shows numbered search hits.
const hitsShown = "/search"

func newFinder(c Call) search.Finder { return search.Finder{Reader: c.HistoryReader()} }

func newSearchUser(c Call) search.User {
	return search.User{Lang: c.Lang, Now: c.Now, Clock: c.formatTime, Title: func(place string) string {
		if place == c.Place {
			return c.PlaceTitle()
		}
		return newFinder(c).PlaceTitle(place)
	}}
}

// resolveReadablePlace resolves #ROOM or @NAME to a place that the user can read. The error text is user-facing.
func resolveReadablePlace(c Call, typed string) (string, error) {
	a, err := c.ResolveReadablePlace(typed)
	if err != nil {
		return "", errors.New(c.errorOutcome(err).Answer)
	}
	return a.Place, nil
}

// buildSearchQueries returns up to two queries for the text of a search. The first query interprets filters and
// phrases. The second treats all words literally, so that a message containing the text "from:bob" is also found. The
// error explains why the first query could not be built. The list is empty if neither query could be built.
func buildSearchQueries(c Call, r *search.Recall) (all []search.Query, err error) {
	places := []string{r.Place}
	typed, everywhere := search.CutAllKeyword(r.Typed)
	if everywhere {
		places = nil
	}
	now := fsmtime.ToTime(r.At).In(c.Now.Location())
	q, err := search.Parse(typed, now, func(typed string) (string, error) { return resolveReadablePlace(c, typed) })
	if err == nil {
		if q.Places == nil {
			q.Places = places
		}
		all = append(all, q)
	}
	if q, tooLong := search.ParseLiteral(typed); tooLong == nil {
		q.Places = places
		all = append(all, q)
	}
	return all, err
}

func runSearch(c Call) Outcome {
	r := &search.Recall{Typed: c.Args, Place: c.Place, At: fsmtime.FromTime(c.Now)}
	if isSearchContinuation(c) {
		r = c.Searched
		if r == nil {
			return refuseWithUsage(c)
		} else if r.Next.IsZero() {
			return refuse(c.Lang.Text("Your last search has no more pages.") + "\n" + commandHelp(c, c.command))
		}
	}
	var page search.Page
	queries, err := buildSearchQueries(c, r)
	if len(queries) > 0 {
		page = newFinder(c).Find(queries, r.Next, search.PageHits)
	}
	shown, unread := newFinder(c).Read(page.Hits)
	page.Missing.Add(unread)
	if err != nil && len(shown) == 0 {
		return refuse(c.Lang.Error(err))
	}
	slices.Reverse(shown)
	q, reader := queries[0], newSearchUser(c)
	out := Outcome{Shown: shown, Bold: q.Terms, Search: r.With(page, shown), ConfirmationKey: hitsShown}
	var lines []string
	add := func(sentences ...string) {
		if line := strings.Join(slices.DeleteFunc(sentences, func(s string) bool { return s == "" }), " "); line != "" {
			lines = append(lines, strings.ReplaceAll(line, "。 ", "。")) // the Chinese full stop includes its own spacing
		}
	}
	switch {
	case err != nil:
		add(c.Lang.Error(err), c.Lang.Text("All words were searched as text."))
	case q.Hint != nil:
		add(q.Hint.In(c.Lang))
	}
	var number, cut, next, context string
	if len(shown) == 0 {
		add(noHitsText(c, q, page)...)
	} else {
		number = c.Lang.Text("%s found.", lang.Count(len(shown), "message"))
		context = c.Lang.Text("/context %d shows the messages around the last one.", out.Search.Number(shown[len(shown)-1].ID))
	}
	if explanation := reader.ExplainMissingMessages(page.Missing); explanation != nil {
		cut = explanation.In(c.Lang)
	}
	if page.More() {
		next = c.Lang.Text("For older ones, type /search more.")
	}
	add(number, reader.DescribeSearchedRange(q, page), cut, next, context)
	out.Answer = c.staleStateWarning() + strings.Join(lines, "\n")
	return out
}

// isSearchContinuation reports whether the call requests the next page of the last search. If there is no next page,
// "more" is an ordinary search term.
func isSearchContinuation(c Call) bool {
	return c.Args == "" || (strings.EqualFold(c.Args, moreWord) && c.Searched != nil && !c.Searched.Next.IsZero())
}

// noHitsText returns the sentences for a page without hits.
func noHitsText(c Call, q search.Query, page search.Page) []string {
	switch {
	case isSearchContinuation(c) && page.More():
		return []string{c.Lang.Text("Nothing is found so far.")}
	case isSearchContinuation(c):
		return []string{c.Lang.Text("No older message matches.")}
	case !page.More() && slices.Equal(q.Places, []string{c.Place}):
		return []string{q.NoResultsText(c.Lang), c.Lang.Text("To search all your rooms and DMs: /search all WORDS")}
	}
	return []string{q.NoResultsText(c.Lang)}
}

func showSearchHitContext(c Call) Outcome {
	n, err := amount.Number(cmp.Or(strings.Trim(c.Args, hitBrackets), "1"))
	r := c.Searched
	switch {
	case err != nil:
		return refuse(c.Lang.Text("%s.", err) + "\n" + commandHelp(c, c.command))
	case r == nil || len(r.Hits) == 0:
		return c.refusef("/context needs a message that /search has found. To search: /search WORDS")
	}
	at, known := r.Hit(n)
	if !known {
		return c.refusef("Your last search has the numbers %d to %d.", r.Forgotten+1, r.Forgotten+len(r.Hits))
	}
	around, missing := newFinder(c).SurroundingMessages(at, contextLines)
	out := Outcome{Shown: around, Search: r, ConfirmationKey: hitsShown}
	if explanation := newSearchUser(c).ExplainMissingMessages(missing); explanation != nil {
		out.Answer = explanation.In(c.Lang)
	}
	if len(around) == 0 {
		return refuse(cmp.Or(out.Answer, c.Lang.Text("That message is deleted or no longer kept, or you cannot read it any more.")))
	}
	if queries, _ := buildSearchQueries(c, r); len(queries) > 0 {
		out.Bold = queries[0].Terms
	}
	return out
}

// completePlace completes one of the user's rooms, or a nickname after @.
func completePlace(c Call, word string) []string {
	if strings.HasPrefix(word, "@") {
		return matchingNicks(c, word)
	}
	return matchingRoomNames(c, word, false)
}

func completeSearch(c Call, before, word string) (found []string) {
	filter, value, colon := strings.Cut(word, ":")
	switch {
	case colon && filter == "from":
		found = matchingNicks(c, value)
	case colon && filter == "in":
		found = completePlace(c, value)
	case colon && (filter == "before" || filter == "after" || filter == "on"):
		found = filterByPrefix([]string{"today", "yesterday"}, value)
	case before == "" && word != "" && strings.HasPrefix("all", strings.ToLower(word)):
		return append([]string{"all"}, completeText(c, before, word)...)
	default:
		return completeText(c, before, word)
	}
	for i := range found {
		found[i] = filter + ":" + found[i]
	}
	return found
}
