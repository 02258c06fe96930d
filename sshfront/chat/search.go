package chat

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"moniker/sshfront/amount"
	"moniker/sshfront/fsmtime"
	"moniker/sshfront/internal/search"
	"moniker/sshfront/lang"
)

// contextLines is how many messages /context shows before a hit, and after it.
const contextLines = 5

// hitsShown is Outcome.Warned of an answer that has the marks of hits.
const hitsShown = "/search"

func finder(c Call) search.Finder { return search.Finder{Reader: c.past()} }

func searchReader(c Call) search.Reader {
	return search.Reader{Lang: c.Lang, Now: c.Now, Clock: c.clock, Title: func(place string) string {
		if place == c.Place {
			return c.actor().Title()
		}
		return finder(c).Title(place)
	}}
}

// ownPlace returns the place of the user that #ROOM or @NAME stands for. The error is a text for the user.
func ownPlace(c Call, typed string) (string, error) {
	a, err := c.actor().PlaceToRead(typed)
	if err != nil {
		return "", errors.New(c.refused(err).Answer)
	}
	return a.Place, nil
}

// queriesOf returns the ways in which a search can be meant: with its filters and phrases, and as plain
// words. So a message that has the text from:bob is found by it, too. The error says why the first way is
// missing, and there are no queries if both are.
func queriesOf(c Call, r *search.Recall) (all []search.Query, err error) {
	places := []string{r.Place}
	typed, everywhere := search.CutAll(r.Typed)
	if everywhere {
		places = nil
	}
	now := fsmtime.ToTime(r.At).In(c.Now.Location())
	q, err := search.Parse(typed, now, func(typed string) (string, error) { return ownPlace(c, typed) })
	if err == nil {
		if q.Places == nil {
			q.Places = places
		}
		all = append(all, q)
	}
	if q, tooLong := search.Literal(typed); tooLong == nil {
		q.Places = places
		all = append(all, q)
	}
	return all, err
}

func runSearch(c Call) Outcome {
	r := &search.Recall{Typed: c.Args, Place: c.Place, At: fsmtime.FromTime(c.Now)}
	if continuesSearch(c) {
		r = c.Searched
		if r == nil {
			return usage(c)
		} else if r.Next.IsZero() {
			return refuse(c.Lang.Text("Your last search has no more pages.") + "\n" + explain(c, c.command))
		}
	}
	var page search.Page
	queries, err := queriesOf(c, r)
	if len(queries) > 0 {
		page = finder(c).Find(queries, r.Next, search.PageHits)
	}
	shown, unread := finder(c).Read(page.Hits)
	page.Missing.Add(unread)
	if err != nil && len(shown) == 0 {
		return refuse(c.Lang.Error(err))
	}
	slices.Reverse(shown)
	q, reader := queries[0], searchReader(c)
	out := Outcome{Shown: shown, Bold: q.Terms, Search: r.With(page, shown), Warned: hitsShown}
	var lines []string
	add := func(sentences ...string) {
		if line := strings.Join(slices.DeleteFunc(sentences, func(s string) bool { return s == "" }), " "); line != "" {
			lines = append(lines, strings.ReplaceAll(line, "。 ", "。")) // that full stop has its own gap
		}
	}
	switch {
	case err != nil:
		add(c.Lang.Error(err), c.Lang.Text("All words were searched as text."))
	case q.Doubt != nil:
		add(q.Doubt.In(c.Lang))
	}
	var number, cut, next, context string
	if len(shown) == 0 {
		add(noHits(c, q, page)...)
	} else {
		number = c.Lang.Text("%s found.", lang.Count(len(shown), "message"))
		context = c.Lang.Text("/context %d shows what was said around the last one.", out.Search.Number(shown[len(shown)-1].ID))
	}
	if why := reader.Explain(page.Missing); why != nil {
		cut = why.In(c.Lang)
	}
	if page.More() {
		next = c.Lang.Text("For older ones, type /search more.")
	}
	add(number, reader.Searched(q, page), cut, next, context)
	out.Answer = c.staleNote() + strings.Join(lines, "\n")
	return out
}

// continuesSearch reports whether a call asks for the next page. If there is none, more is a word to search for.
func continuesSearch(c Call) bool {
	return c.Args == "" || (strings.EqualFold(c.Args, moreWord) && c.Searched != nil && !c.Searched.Next.IsZero())
}

// noHits returns the sentences for a page without hits.
func noHits(c Call, q search.Query, page search.Page) []string {
	switch {
	case continuesSearch(c) && page.More():
		return []string{c.Lang.Text("Nothing is found so far.")}
	case continuesSearch(c):
		return []string{c.Lang.Text("No older message matches.")}
	case !page.More() && slices.Equal(q.Places, []string{c.Place}):
		return []string{q.NothingFound(c.Lang), c.Lang.Text("To search all your rooms and conversations: /search all WORDS")}
	}
	return []string{q.NothingFound(c.Lang)}
}

func showContext(c Call) Outcome {
	n, err := amount.Number(cmp.Or(strings.Trim(c.Args, "[]"), "1"))
	r := c.Searched
	switch {
	case err != nil:
		return refuse(c.Lang.Text("%s.", err) + "\n" + explain(c, c.command))
	case r == nil || len(r.Hits) == 0:
		return c.refusef("/context needs a message that /search has found. To search: /search WORDS")
	}
	at, known := r.Hit(n)
	if !known {
		return c.refusef("Your last search has the numbers %d to %d.", r.Forgotten+1, r.Forgotten+len(r.Hits))
	}
	around, missing := finder(c).Around(at, contextLines)
	out := Outcome{Shown: around, Search: r, Warned: hitsShown}
	if why := searchReader(c).Explain(missing); why != nil {
		out.Answer = why.In(c.Lang)
	}
	if len(around) == 0 {
		return refuse(cmp.Or(out.Answer, c.Lang.Text("That message is deleted or no longer kept, or you cannot read it any more.")))
	}
	if queries, _ := queriesOf(c, r); len(queries) > 0 {
		out.Bold = queries[0].Terms
	}
	return out
}

// completePlace completes a room of the user, or a name after @.
func completePlace(c Call, word string) []string {
	if strings.HasPrefix(word, "@") {
		return nicks(c, word)
	}
	return roomNames(c, word, false)
}

func completeSearch(c Call, before, word string) (found []string) {
	filter, value, colon := strings.Cut(word, ":")
	switch {
	case colon && filter == "from":
		found = nicks(c, value)
	case colon && filter == "in":
		found = completePlace(c, value)
	case colon && (filter == "before" || filter == "after" || filter == "on"):
		found = withPrefix([]string{"today", "yesterday"}, value)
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
