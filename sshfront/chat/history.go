package chat

import (
	"errors"
	"slices"
	"strings"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/sshfront/amount"
	"moniker/sshfront/internal/past"
	"moniker/sshfront/internal/search"
	"moniker/sshfront/internal/texts"
	"moniker/sshfront/lang"
	"moniker/sshfront/when"
)

const (
	historyDefault = 50
	maxHistory     = 1000
	historyBytes   = search.PageBytes // of text in one answer

	// moreWord asks /history or /mentions for the next page.
	moreWord = "more"
)

// Bookmark is where the next page of /history or /mentions begins. It has no text, grants nothing, and never
// changes.
type Bookmark struct {
	command string
	typedIn string // the place that the user looked at
	place   string
	private bool // the user's conversations are listed, too
	period  search.Period
	n       int64    // messages in a page
	next    id.Event // the last message that was looked at; zero after the last page

	shown []id.Event // the first page of /mentions, which can have messages from before next
}

// anew says that there is no page to continue, if the user has asked for that and gets a first page. It may return nil.
func anew(c Call, first bool) *lang.Phrase {
	if !first || !slices.ContainsFunc(c.words, func(w string) bool { return strings.EqualFold(w, moreWord) }) {
		return nil
	}
	return lang.New("There is no /%s to continue here, so this is the first page.", c.command.Name)
}

// bookmark returns the bookmark that the running command has left in this place, or nil.
func (c Call) bookmark() *Bookmark {
	if b := c.Bookmark; b != nil && b.command == c.command.Name && b.typedIn == c.Place {
		return b
	}
	return nil
}

func historyCommand() Command {
	return Command{
		Name: "history", Usage: "[#ROOM|@NAME] [N]", MaxWords: 3 + when.MaxWords,
		NeedsPlace: func(args string) bool {
			return !strings.ContainsAny(fold(args), "#@") && !strings.EqualFold(args, moreWord)
		},
		Reads: always,
		Help: "show the last N messages of this room and of your private conversations; in a conversation, or with #ROOM or @NAME, only " +
			"those of that place. With a time such as 2026-03-05, 08:00, yesterday, mon or 2d, show the first N of that time. " +
			"/history more shows the next page. N is 50 if you leave it out. At most 1,000 messages and 256 KiB are shown",
		Run: showHistory,
		Complete: func(c Call, _, word string) []string {
			if word == "" {
				return completePlace(c, word)
			}
			return append(completePlace(c, word), withPrefix([]string{moreWord, "today", "yesterday"}, word)...)
		},
		Also:     []string{"log", "backlog"},
		Synonyms: []string{"lastlog", "scrollback"},
	}
}

// joinTime returns the words of /history, with those of a time such as 5 Mar 08:00 as one. The name of one of
// the user's rooms is never part of a time.
func joinTime(c Call) (joined []string) {
	for rest := c.words; len(rest) > 0; {
		end := slices.IndexFunc(rest, func(word string) bool {
			_, notNumber := amount.Number(word)
			_, notOwn := ownPlace(c, word)
			return notNumber != nil && notOwn == nil
		})
		if end < 0 {
			end = len(rest)
		}
		n := when.Words(rest[:end], c.Now.Location())
		joined, rest = append(joined, strings.Join(rest[:n], " ")), rest[n:]
	}
	return joined
}

// historyArgs returns the page that the words of /history ask for. A room of the user's may be named without #,
// also if it is called like a date. An empty refusal stands for the usage.
func historyArgs(c Call) (b Bookmark, refusal string, ok bool) {
	b = Bookmark{command: c.command.Name, typedIn: c.Place, place: c.Place, private: c.With == ""}
	var named, more bool
	for _, word := range joinTime(c) {
		n, notNumber := amount.Number(word)
		place, notOwn := ownPlace(c, word)
		at, notDate := when.Parse(word, c.Now)
		dated := !errors.As(notDate, new(when.NotTimeError))
		switch {
		case !named && startsWith(word, "#@") && notOwn != nil:
			return b, c.Lang.Error(notOwn), false
		case !named && notNumber != nil && notOwn == nil:
			b.place = place
			b.private = false
			named = true
		case notNumber == nil && b.n == 0 && n > 0:
			b.n = n
		case strings.EqualFold(word, moreWord):
			more = true
		case notNumber == nil || startsWith(word, "#@") || (dated && b.period != search.Period{}):
			return b, "", false
		case dated && notDate == nil:
			b.period.Since = when.Bound(at.Start)
			if !at.IsInstant() {
				b.period.Until = when.Bound(at.End)
			}
		case dated && strings.ContainsAny(word[1:], "-/: 年月日m"), dated && !startsWith(word, "0123456789"):
			return b, c.Lang.Error(notDate), false
		default:
			return b, c.Lang.Text("%s.", notNumber) + "\n" + explain(c, c.command), false
		}
	}
	if was := c.bookmark(); more && was != nil && (!named || b.place == was.place) && (b.period == search.Period{} || b.period == was.period) {
		if was.next.IsZero() {
			return b, c.Lang.Text("Your last /history has no more pages."), false
		}
		n := b.n
		b = *was
		if n > 0 {
			b.n = n
		}
	}
	if b.n == 0 {
		b.n = historyDefault
	}
	return b, "", true
}

func showHistory(c Call) Outcome {
	b, refusal, ok := historyArgs(c)
	switch {
	case !ok && refusal == "":
		return usage(c)
	case !ok:
		return refuse(refusal)
	}
	q := past.Query{
		Places: past.In(b.place), Conversations: b.private,
		Since: b.period.Since, Until: b.period.Until, Forward: b.dated(), Filter: past.Thin(),
	}
	first := b.next.IsZero()
	cursor := c.past().Open(q.From(b.next))
	rows, missing := cursor.Next(past.Budget{Rows: int(min(b.n, maxHistory)), Bytes: historyBytes})
	if !q.Forward {
		slices.Reverse(rows)
	}
	b.next = cursor.Position()
	missing = b.relevant(c, missing, first)
	out := Outcome{Shown: past.SaidOf(rows), Bookmark: &b}
	var lines []string
	for _, line := range []*lang.Phrase{anew(c, first), searchReader(c).Explain(missing), b.end(c, len(rows), missing, first)} {
		if line != nil {
			lines = append(lines, line.In(c.Lang))
		}
	}
	out.Answer = strings.Join(lines, "\n")
	return out
}

// dated reports whether the pages are of a period, which is read from its beginning.
func (b *Bookmark) dated() bool { return b.period != search.Period{} }

// relevant returns what a page reports as missing. That is nothing from before the room was made, or of a conversation
// that has not begun. Only the oldest page reports more than lost messages.
func (b *Bookmark) relevant(c Call, missing past.Missing, first bool) past.Missing {
	c.View(func(st *fsm.State) {
		span, _ := st.Readable(c.Who, b.place)
		missing = missing.In(span)
		if !missing.NoArchive && !slices.Contains(st.Rooms().Reads(c.Who), b.place) {
			missing.Gaps = nil
		}
	})
	if (b.dated() && !first) || (!b.dated() && !b.next.IsZero()) {
		return past.Missing{Gaps: missing.WithoutExpired().Gaps}
	}
	return past.Missing{Gaps: missing.Gaps, Unavailable: missing.Unavailable}
}

// end says what follows a page of some messages, or that it is empty. It may return nil.
func (b *Bookmark) end(c Call, shown int, missing past.Missing, first bool) *lang.Phrase {
	more, dated := !b.next.IsZero(), b.dated()
	switch {
	case more && dated:
		return lang.New("For later ones: /history more")
	case more && int64(shown) < b.n:
		return lang.New("These are the last %s. For older ones: /history more", texts.Count(shown))
	case more && c.Person: // a program gets what it has asked for
		return lang.New("For older ones: /history more")
	case shown > 0 || missing.Unavailable != nil:
		return nil
	case !first:
		return lang.New("There are no more messages.")
	case dated:
		return lang.New("There are no messages of that time in %s.", searchReader(c).Title(b.place))
	case missing.Expired():
		return nil
	}
	return lang.New("There are no messages in %s yet.", searchReader(c).Title(b.place))
}
