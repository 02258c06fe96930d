// Package search searches the message history, for /search and for `ssh host search`.
//
// A search returns pages of event IDs, newest first. The texts are read again just before they are shown, so deleted
// text, ignored users and closed rooms never appear. The Finder reads all messages through package chathistory. The
// archive's index only supplies candidates, and Query.matches makes the final decision.
//
//	query.go    parses queries and matches messages against them
//	dates.go    the filters before:, after: and on:
//	authors.go  the filter from:
//	find.go     the Finder
//	page.go     search results and their description
package search

import (
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"golang.org/x/text/width"

	"moniker/fsm/history"
	"moniker/sshfront/chat/texts"
	"moniker/sshfront/text/lang"
	"moniker/sshfront/text/match"
	"moniker/sshfront/text/nick"
	"moniker/sshfront/text/when"
	"moniker/sshfront/text/words"
)

// These constants limit the size of a query.
const (
	MaxQueryBytes = 16 << 10 // same as the limit for a prompt or a command line
	maxTerms      = 64       // each term costs a pass over every message that matches the earlier terms
	maxFilters    = 8
)

// Query is a parsed search query.
type Query struct {
	Terms  []string        // folded words and phrases, all of which must occur in the text
	From   []nick.Nickname // current or former nicknames of the author; empty matches any author
	Period Period

	// Places lists the rooms and conversations to search. Nil means all of the user's places.
	Places []string
	// Hint warns that a search term may have been intended as part of a time, or that the period is in the future. It
	// may be nil.
	Hint *lang.Phrase

	Texts   []string // the terms as they were typed
	filters []string // the filters as they were typed
}

// Split splits a query at whitespace outside of quotes, and returns the parts verbatim.
func Split(typed string) (parts []string) {
	for s := words.Trim(typed); s != ""; s = words.Trim(s) {
		end := strings.IndexFunc(s+" ", words.IsSpace)
		value := s
		if len(parts) <= maxTerms+maxFilters { // longer queries are rejected anyway, and unclosed quotes would make this slow
			if _, after, is := cutFilter(s[:end]); is {
				value = s[end-len(after):]
			}
			if _, rest, is := words.CutQuoted(value); is {
				end = len(s) - len(rest)
			}
		}
		parts, s = append(parts, s[:end]), s[end:]
	}
	return parts
}

// cutFilter splits "name:value" into its parts, and reports whether it is a known filter with a value.
func cutFilter(part string) (name, value string, is bool) {
	i := strings.IndexAny(part, ":：")
	if i < 0 {
		return "", "", false
	}
	_, size := utf8.DecodeRuneInString(part[i:])
	name, value = match.Fold(part[:i]), part[i+size:]
	return name, value, value != "" && slices.Contains([]string{"from", "in", "before", "after", "on"}, name)
}

// unquote removes the quotes around a query part and collapses the whitespace inside them.
func unquote(part string) string {
	if inner, _, is := words.CutQuoted(part); is {
		return words.CollapseWhitespace(inner)
	}
	return part
}

// Parse parses a query with phrases and filters. The current time must be given in the user's time zone. The place
// callback resolves #ROOM or @NAME. The error is a user-facing text.
func Parse(typed string, now time.Time, place func(typed string) (string, error)) (Query, error) {
	parts, hint := joinMultiWordTimes(Split(typed), now)
	q := Query{Hint: hint}
	for _, part := range parts {
		if name, value, is := cutFilter(part); is {
			taken, err := q.addFilter(name, width.Fold.String(unquote(value)), now, place)
			if err != nil {
				return Query{}, err
			}
			if taken {
				q.filters = append(q.filters, part)
				if len(q.filters) > maxFilters {
					return Query{}, lang.New("A search can have at most %d filters.", maxFilters)
				}
				continue
			}
		}
		q.addText(unquote(part))
	}
	if q.Period.isEmpty() {
		return Query{}, lang.New("No time fits all those dates. before: and after: leave out the day that they name.")
	}
	if q.Hint == nil && q.Period.Since > when.Bound(now) {
		q.Hint = lang.New("That time is still to come. after: leaves out the day that it names, so today is on:today.")
	}
	return q, q.validate()
}

// CutAllKeyword removes a leading "all", which requests a search of all the user's places, and reports whether it was
// present.
func CutAllKeyword(typed string) (rest string, all bool) {
	if i := strings.IndexFunc(typed, words.IsSpace); i > 0 && match.Fold(typed[:i]) == "all" {
		return typed[i:], true
	}
	return typed, false
}

// ParseLiteral parses a query as plain words, without interpreting quotes or filters.
func ParseLiteral(typed string) (Query, error) {
	var q Query
	for word := range strings.FieldsFuncSeq(typed, words.IsSpace) {
		q.addText(word)
	}
	return q, q.validate()
}

// addText adds a word or phrase to the query. Text that is empty after folding does not become a search term, because
// an empty term would match every message.
func (q *Query) addText(typed string) {
	q.Texts = append(q.Texts, typed)
	if term := words.CollapseWhitespace(match.Fold(typed)); term != "" {
		q.Terms = append(q.Terms, term)
	}
}

// addFilter adds a name:value filter to the query. It returns false if the pair only looks like a filter and should
// be searched for as text, such as "in:valid".
func (q *Query) addFilter(name, value string, now time.Time, place func(string) (string, error)) (taken bool, err error) {
	switch name {
	case "from":
		if n, err := nick.Parse(strings.TrimPrefix(value, "@")); err == nil {
			q.From = append(q.From, n)
			return true, nil
		}
	case "in":
		signed := value[0] == '#' || value[0] == '@'
		if !signed {
			value = "#" + value
		}
		if p, err := place(value); signed || err == nil {
			if !slices.Contains(q.Places, p) {
				q.Places = append(q.Places, p)
			}
			return true, err
		}
	default:
		if p, is, err := parseTimeFilter(name, value, now); is {
			q.Period = q.Period.intersect(p)
			return true, err
		}
	}
	return false, nil
}

func (q *Query) validate() error {
	if len(q.Texts) > maxTerms {
		return lang.New("A search can have at most %d words. Yours has %d. Words in quotes count as one.", maxTerms, len(q.Texts))
	}
	return nil
}

// NoResultsText returns the response to a search without hits. It shows which parts were interpreted as text and
// which as filters.
func (q *Query) NoResultsText(l lang.Lang) string {
	var quoted []string
	for _, text := range q.Texts {
		quoted = append(quoted, `"`+texts.Shorten(text)+`"`)
	}
	text, filters := strings.Join(quoted, " + "), strings.Join(q.filters, " ")
	switch {
	case text == "":
		return l.Text("Nothing found for %s.", filters)
	case filters == "":
		return l.Text("Nothing found with the text %s.", text)
	}
	return l.Text("Nothing found for %s with the text %s.", filters, text)
}

// equal reports whether two queries ask for the same messages.
func (q Query) equal(o Query) bool {
	return slices.Equal(q.Terms, o.Terms) && slices.Equal(q.From, o.From) && q.Period == o.Period && slices.Equal(q.Places, o.Places)
}

// matches reports whether a message contains all terms, as typed, as rendered or without its markup.
func (q *Query) matches(m *history.Message) bool {
	switch {
	case m.Deleted() || len(q.Terms) == 0:
		return !m.Deleted()
	case m.Verbatim:
		return q.hasTerms(match.SearchableVerbatim(m.Sentence()))
	}
	return q.hasTerms(match.Searchable(m.Sentence()))
}

// hasTerms reports whether a folded text contains all terms. A space in a phrase matches any run of whitespace,
// including line breaks.
func (q *Query) hasTerms(text string) bool {
	single := false
	for _, term := range q.Terms {
		if first, _, phrase := strings.Cut(term, " "); phrase && !single && strings.Contains(text, first) {
			text, single = words.CollapseWhitespace(text), true
		}
		if !strings.Contains(text, term) {
			return false
		}
	}
	return true
}
