// Package search finds old messages, for /search and for `ssh host search`.
//
// A search returns event ids, newest first, a page at a time. Their texts are read again just before
// they are shown, so deleted text, ignored users and closed rooms never appear. The Finder reads all
// messages through package past. The archive's index only proposes rows, and Query.matches decides.
//
//	query.go   what a user has typed, and which messages match it
//	dates.go   the dates of before:, after: and on:
//	find.go    the Finder
//	page.go    what a search has found, and how far back it has looked
package search

import (
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"golang.org/x/text/width"

	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/sshfront/internal/words"
	"moniker/sshfront/lang"
	"moniker/sshfront/nick"
	"moniker/sshfront/render"
	"moniker/sshfront/when"
)

// Bounds of a query.
const (
	MaxTyped   = 16 << 10 // bytes, which is also the most that a prompt or a command line holds
	maxTerms   = 8
	maxRunes   = 100 // in all terms, without blanks
	maxFilters = 8
)

// Query says which messages are wanted. Its texts are folded, as by render.Fold.
type Query struct {
	Terms  []string // words and phrases, which all must be in the text
	From   []string // names, of which the author has or had one; empty: any author
	Period Period

	// Places are the rooms and conversations to search. Nil means all of the user's.
	Places []string
	// Doubt explains the first term that looks like a filter and is none, or a period in the future. It may be nil.
	Doubt *lang.Phrase
}

// Split returns the parts of a query as they were typed. Blanks separate them, except in quotes.
func Split(typed string) (parts []string) {
	for s := words.Trim(typed); s != ""; s = words.Trim(s) {
		end := strings.IndexFunc(s+" ", words.IsBlank)
		value := s
		if len(parts) <= maxTerms+maxFilters { // else the query is refused, and open quotes would make this slow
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

// cutFilter splits a part that has the name of a filter, a colon and a value.
func cutFilter(part string) (name, value string, is bool) {
	i := strings.IndexAny(part, ":：")
	if i < 0 {
		return "", "", false
	}
	_, size := utf8.DecodeRuneInString(part[i:])
	name, value = render.Fold(part[:i]), part[i+size:]
	return name, value, value != "" && slices.Contains([]string{"from", "in", "before", "after", "on"}, name)
}

// unquoted returns a part without its quotes, and with single blanks.
func unquoted(part string) string {
	if inner, _, is := words.CutQuoted(part); is {
		return singleBlanks(inner)
	}
	return part
}

func singleBlanks(s string) string { return strings.Join(strings.FieldsFunc(s, words.IsBlank), " ") }

// Parse reads a query with phrases and filters. now is in the user's time zone. place returns the place
// that #ROOM or @NAME stands for. The error is a text for the user.
func Parse(typed string, now time.Time, place func(typed string) (string, error)) (Query, error) {
	var q Query
	filters := 0
	parts, err := quoteTimes(Split(typed), now)
	if err != nil {
		return Query{}, err
	}
	for _, part := range parts {
		if name, value, is := cutFilter(part); is {
			taken, err := q.filter(name, width.Fold.String(unquoted(value)), now, place)
			if err != nil {
				return Query{}, err
			}
			if taken {
				filters++
				if filters > maxFilters {
					return Query{}, lang.New("A search can have at most %d filters.", maxFilters)
				}
				continue
			}
		}
		q.Terms = append(q.Terms, render.Fold(unquoted(part)))
	}
	if q.Period.empty() {
		return Query{}, lang.New("No time fits all those dates. before: and after: leave out the day that they name.")
	}
	if q.Period.Since > when.Bound(now) {
		q.Doubt = lang.New("That time is still to come. after: leaves out the day that it names, so today is on:today.")
	}
	return q, q.check()
}

// CutAll returns a query without the word all before it, which asks for all places of the user.
func CutAll(typed string) (rest string, all bool) {
	if i := strings.IndexFunc(typed, words.IsBlank); i > 0 && render.Fold(typed[:i]) == "all" {
		return typed[i:], true
	}
	return typed, false
}

// Literal reads a query in which all is text, also quotes and filters.
func Literal(typed string) (Query, error) {
	q := Query{Terms: strings.FieldsFunc(render.Fold(typed), words.IsBlank)}
	return q, q.check()
}

// filter adds a filter. It reports false if the value shows that the part is text, as in in:valid.
func (q *Query) filter(name, value string, now time.Time, place func(string) (string, error)) (taken bool, err error) {
	var doubt *lang.Phrase
	switch typed := name + ":" + value; name {
	case "from":
		if n, err := nick.Parse(strings.TrimPrefix(value, "@")); err == nil {
			q.From = append(q.From, render.Fold(n.Display))
			return true, nil
		}
		doubt = lang.New("%.40s was searched as text, because from: takes one name.", typed)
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
		doubt = lang.New("%.40s was searched as text, because in: takes one of your rooms, or @NAME.", typed)
	default:
		if p, is, err := periodOf(name, value, now); is {
			q.Period = q.Period.within(p)
			return true, err
		}
		doubt = lang.New("%.40s was searched as text. Dates look like 2026-03-05, 2026-03, yesterday or 2d.", typed)
	}
	if q.Doubt == nil {
		q.Doubt = doubt
	}
	return false, nil
}

func (q *Query) check() error {
	switch n := utf8.RuneCountInString(strings.ReplaceAll(strings.Join(q.Terms, ""), " ", "")); {
	case len(q.Terms) > maxTerms:
		return lang.New("A search can have at most %d words. Yours has %d.", maxTerms, len(q.Terms))
	case n > maxRunes:
		return lang.New("A search can have at most %d characters. Yours has %s.", maxRunes, lang.Thousands(int64(n)))
	}
	return nil
}

// Filtered reports whether the query limits the author or the time.
func (q *Query) Filtered() bool { return len(q.From) > 0 || q.Period != Period{} }

// same reports whether two queries ask for the same messages.
func (q Query) same(o Query) bool {
	return slices.Equal(q.Terms, o.Terms) && slices.Equal(q.From, o.From) && q.Period == o.Period && slices.Equal(q.Places, o.Places)
}

// matches reports whether a message has the terms and an author of the query. owners are the present owners of From.
func (q *Query) matches(m *history.Message, owners []id.Identity) bool {
	return !m.Deleted() && (len(q.From) == 0 || slices.Contains(owners, m.From) || slices.Contains(q.From, render.Fold(m.Nick))) &&
		(len(q.Terms) == 0 || q.hasTerms(render.Fold(m.Text)))
}

// hasTerms reports whether a folded text has all terms. A blank in a phrase stands for any blanks and line
// breaks.
func (q *Query) hasTerms(text string) bool {
	single := false
	for _, term := range q.Terms {
		if first, _, phrase := strings.Cut(term, " "); phrase && !single && strings.Contains(text, first) {
			text, single = singleBlanks(text), true
		}
		if !strings.Contains(text, term) {
			return false
		}
	}
	return true
}
