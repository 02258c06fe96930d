package chat

import (
	"slices"
	"strings"

	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/sshfront/amount"
	"moniker/sshfront/internal/past"
	"moniker/sshfront/internal/search"
	"moniker/sshfront/internal/texts"
	"moniker/sshfront/lang"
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
		Name: "history", Usage: "[#ROOM|@NAME] [N]", MaxWords: 3,
		Reads: always,
		Help: "show the last N messages of this room and of your private conversations; in a conversation, or with #ROOM or @NAME, only " +
			"those of that place. With a date such as 2026-03-05, 2026-03, yesterday, mon or 2d, show the first N of that time. " +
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

// historyArgs returns the page that the words of /history ask for. A room of the user's may be named without #,
// also if it is called like a date. An empty refusal stands for the usage.
func historyArgs(c Call) (b Bookmark, refusal string, ok bool) {
	b = Bookmark{command: c.command.Name, typedIn: c.Place, place: c.Place, private: c.With == ""}
	var named, more bool
	for _, word := range c.words {
		n, notNumber := amount.Number(word)
		place, notOwn := ownPlace(c, word)
		period, dated, notDate := search.Date(word, c.Now)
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
			b.period = period
		case dated && strings.ContainsAny(word[1:], "-/年月日m"), dated && !startsWith(word, "0123456789"):
			return b, c.Lang.Error(notDate), false
		default:
			return b, c.Lang.Text("%s.", notNumber) + "\n" + explain(c, c.command), false
		}
	}
	if was := c.bookmark(); more && was != nil && (!named || b.place == was.place) && (b.period == search.Period{} || b.period == was.period) {
		if was.next == (id.Event{}) {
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
	q := archival.Query{
		Spans: past.In(b.place), Since: b.period.Since, Until: b.period.Until, Forward: b.period != search.Period{},
		Limit: int(min(b.n, maxHistory)), Bytes: historyBytes,
	}
	if b.private {
		q.Partner = c.Who
	}
	first := b.next == id.Event{}
	page := c.past().Listing(q.Continued(archival.Page{Next: b.next}))
	b.next = page.Next
	out := Outcome{Bookmark: &b}
	for _, row := range page.Rows {
		out.Shown = append(out.Shown, Said{Place: row.Place, Message: row.Message})
	}
	var lines []string
	for _, line := range []*lang.Phrase{anew(c, first), b.missing(c, page, first), b.end(c, page, first)} {
		if line != nil {
			lines = append(lines, line.In(c.Lang))
		}
	}
	out.Answer = strings.Join(lines, "\n")
	return out
}

// floor is Page.Floor, but for a floor of all places that is older than the room, or in a conversation that has not begun.
func (b *Bookmark) floor(c Call, page past.Page) (through id.Event, cut bool) {
	through, cut = page.Floor(b.place)
	c.View(func(st *fsm.State) {
		span, _ := st.Readable(c.Who, b.place)
		cut = cut && through.After(span.After) && (page.Why != nil || slices.Contains(st.Rooms().Reads(c.Who), b.place))
	})
	return through, cut
}

// missing says why a page has no older messages than those that it shows. It returns nil if there were none.
func (b *Bookmark) missing(c Call, page past.Page, first bool) *lang.Phrase {
	floor, cut := b.floor(c, page)
	dated := b.period != search.Period{}
	switch {
	case (dated && !first) || (!dated && page.More()):
		return nil
	case page.Partial():
		return page.Note()
	case cut && dated: // the floor may be before that time
		oldest := c.past().Collect(archival.Query{Spans: past.In(b.place), After: floor, Forward: true, Limit: 1})
		cut = !slices.ContainsFunc(oldest.Rows, func(r archival.Row) bool { return r.Wall < b.period.Since })
	}
	if cut {
		return searchReader(c).NotKept(b.place)
	}
	return nil
}

// end says what follows a page, or that it is empty. It may return nil.
func (b *Bookmark) end(c Call, page past.Page, first bool) *lang.Phrase {
	_, cut := b.floor(c, page)
	dated := b.period != search.Period{}
	switch {
	case page.More() && dated:
		return lang.New("For later ones: /history more")
	case page.More() && int64(len(page.Rows)) < b.n:
		return lang.New("These are the last %s. For older ones: /history more", texts.Count(len(page.Rows)))
	case page.More() && c.Person: // a program gets what it has asked for
		return lang.New("For older ones: /history more")
	case len(page.Rows) > 0 || page.Partial():
		return nil
	case !first:
		return lang.New("There are no more messages.")
	case dated:
		return lang.New("There are no messages of that time in %s.", searchReader(c).Title(b.place))
	case cut:
		return nil
	}
	return lang.New("There are no messages in %s yet.", searchReader(c).Title(b.place))
}
