// Package search finds old messages, for /search and for `ssh host search`.
//
// A search returns event ids, newest first, a page at a time. Their texts are read again just before
// they are shown, so deleted text, ignored users and closed rooms never appear. The Finder reads all
// messages through package past. The archive's index only proposes rows, and Query.matches decides.
//
//	query.go   what a user has typed, and which messages match it
//	dates.go   the dates of before:, after: and on:
//	authors.go the users of from:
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
	"moniker/sshfront/internal/texts"
	"moniker/sshfront/internal/words"
	"moniker/sshfront/lang"
	"moniker/sshfront/markup"
	"moniker/sshfront/nick"
	"moniker/sshfront/render"
	"moniker/sshfront/when"
)

// Bounds of a query.
const (
	MaxTyped   = 16 << 10 // bytes, which is also the most that a prompt or a command line holds
	maxTerms   = 64       // each costs a pass over a message that has those before it
	maxFilters = 8
)

// Query says which messages are wanted.
type Query struct {
	Terms  []string    // folded words and phrases, which all must be in the text
	From   []nick.Name // of which the author has or had one; empty: any author
	Period Period

	// Places are the rooms and conversations to search. Nil means all of the user's.
	Places []string
	// Doubt explains text that may be meant as a time, or a period in the future. It may be nil.
	Doubt *lang.Phrase

	Texts   []string // the terms as they were typed
	filters []string // as they were typed
	longest []string // the longest word of each term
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
		return words.OneLine(inner)
	}
	return part
}

// Parse reads a query with phrases and filters. now is in the user's time zone. place returns the place
// that #ROOM or @NAME stands for. The error is a text for the user.
func Parse(typed string, now time.Time, place func(typed string) (string, error)) (Query, error) {
	parts, hint := quoteTimes(Split(typed), now)
	q := Query{Doubt: hint}
	for _, part := range parts {
		if name, value, is := cutFilter(part); is {
			taken, err := q.filter(name, width.Fold.String(unquoted(value)), now, place)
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
		q.addText(unquoted(part))
	}
	if q.Period.empty() {
		return Query{}, lang.New("No time fits all those dates. before: and after: leave out the day that they name.")
	}
	if q.Doubt == nil && q.Period.Since > when.Bound(now) {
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
	var q Query
	for word := range strings.FieldsFuncSeq(typed, words.IsBlank) {
		q.addText(word)
	}
	return q, q.check()
}

// addText adds a word or a phrase. One of which folding leaves nothing is no term, because every text has it.
func (q *Query) addText(typed string) {
	q.Texts = append(q.Texts, typed)
	if term := words.OneLine(render.Fold(typed)); term != "" {
		q.Terms = append(q.Terms, term)
		q.longest = append(q.longest, markup.LongestWord(term))
	}
}

// filter adds a filter. It reports false if the value shows that the part is text, as in in:valid.
func (q *Query) filter(name, value string, now time.Time, place func(string) (string, error)) (taken bool, err error) {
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
		if p, is, err := periodOf(name, value, now); is {
			q.Period = q.Period.within(p)
			return true, err
		}
	}
	return false, nil
}

func (q *Query) check() error {
	if len(q.Texts) > maxTerms {
		return lang.New("A search can have at most %d words. Yours has %d. Words in quotes count as one.", maxTerms, len(q.Texts))
	}
	return nil
}

// NothingFound returns the answer to a search without hits. It shows which parts were taken as text, and which as filters.
func (q *Query) NothingFound(l lang.Lang) string {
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

// same reports whether two queries ask for the same messages.
func (q Query) same(o Query) bool {
	return slices.Equal(q.Terms, o.Terms) && slices.Equal(q.From, o.From) && q.Period == o.Period && slices.Equal(q.Places, o.Places)
}

// matches reports whether a message has all terms, as it was typed or as screens show it.
func (q *Query) matches(m *history.Message, searchable render.Searchable) bool {
	if m.Deleted() || len(q.Terms) == 0 {
		return !m.Deleted()
	}
	text := m.Sentence()
	folded := render.Fold(text)
	if has := q.hasTerms(folded); has || m.Verbatim {
		return has
	}
	if unmarked := markup.Unmarked(text); unmarked != text {
		folded = render.Fold(unmarked)
	}
	for _, word := range q.longest { // reading markup is slow
		if !strings.Contains(folded, word) {
			return false
		}
	}
	return q.hasTerms(searchable(text))
}

// hasTerms reports whether a folded text has all terms. A blank in a phrase stands for any blanks and line breaks.
func (q *Query) hasTerms(text string) bool {
	single := false
	for _, term := range q.Terms {
		if first, _, phrase := strings.Cut(term, " "); phrase && !single && strings.Contains(text, first) {
			text, single = words.OneLine(text), true
		}
		if !strings.Contains(text, term) {
			return false
		}
	}
	return true
}
