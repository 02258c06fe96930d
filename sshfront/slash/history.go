package slash

import (
	"errors"
	"slices"
	"strings"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/sshfront/chat/chathistory"
	"moniker/sshfront/chat/search"
	"moniker/sshfront/chat/texts"
	"moniker/sshfront/text/amount"
	"moniker/sshfront/text/lang"
	"moniker/sshfront/text/when"
)

const (
	historyDefault = 50
	maxHistory     = 1000
	historyBytes   = search.PageBytes // maximum bytes of message text in one page

	// moreWord is the argument that asks /history or /mentions for the next page.
	moreWord = "more"
)

// Bookmark is a cursor for the next page of /history or /mentions. It is immutable, contains no message text and
// grants no access.
type Bookmark struct {
	command  string
	typedIn  string // place in which the command was typed
	place    string
	private  bool // the user's conversations are listed, too
	period   search.Period
	pageSize int64    // number of messages in a page
	next     id.Event // last message scanned; zero after the last page

	shown []id.Event // messages on the first page of /mentions, which may be older than the cursor's position
}

// firstPageNotice returns a notice that the first page is shown, if the user typed "more" without an earlier listing
// to continue. Otherwise it returns nil.
func firstPageNotice(c Call, first bool) *lang.Phrase {
	if !first || !slices.ContainsFunc(c.words, func(w string) bool { return strings.EqualFold(w, moreWord) }) {
		return nil
	}
	return lang.New("There is no /%s to continue here, so this is the first page.", c.command.Name)
}

// savedCursor returns the Bookmark from the previous run of the same command in the same place, or nil.
func (c Call) savedCursor() *Bookmark {
	if b := c.Bookmark; b != nil && b.command == c.command.Name && b.typedIn == c.Place {
		return b
	}
	return nil
}

func historyCommand() Command {
	return Command{
		Name: "history", Usage: "[#ROOM|@NAME] [DATE] [N]", MaxWords: 3 + when.MaxWords,
		NeedsPlace: func(args string) bool {
			return !strings.ContainsAny(foldWidth(args), "#@") && !strings.EqualFold(args, moreWord)
		},
		Reads: alwaysTrue,
		Help: "show the last N messages, or the first N of DATE. DATE is a day or time such as 2026-03-05, 08:00, yesterday, mon " +
			"or 2d. N is 50 by default. In a room, scripts also get your DMs, unless they give #ROOM or @NAME. /history more shows the next " +
			"page. At most 1,000 messages and 256 KiB are shown",
		Run: showHistory,
		Complete: func(c Call, _, word string) []string {
			if word == "" {
				return completePlace(c, word)
			}
			return append(completePlace(c, word), filterByPrefix([]string{moreWord, "today", "yesterday"}, word)...)
		},
		Also:     []string{"log", "backlog"},
		Synonyms: []string{"lastlog", "scrollback"},
	}
}

// mergeTimeWords returns the arguments of /history with each multi-word time, such as "5 Mar 08:00", merged into one
// argument. The name of one of the user's rooms is never treated as part of a time.
func mergeTimeWords(c Call) (joined []string) {
	for rest := c.words; len(rest) > 0; {
		end := slices.IndexFunc(rest, func(word string) bool {
			_, notNumber := amount.Number(word)
			_, notOwn := resolveReadablePlace(c, word)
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

// parseHistoryArgs returns the cursor for the page that the arguments of /history request. The user's own rooms may
// be given without #, even if the name looks like a date. A bare year is a count. If ok is false and refusal is empty,
// the caller should show the usage.
func parseHistoryArgs(c Call) (b Bookmark, refusal string, ok bool) {
	b = Bookmark{command: c.command.Name, typedIn: c.Place, place: c.Place, private: c.PartnerNick == "" && !c.Kind.IsTerminal()}
	var named, more bool
	for _, word := range mergeTimeWords(c) {
		n, notNumber := amount.Number(word)
		place, notOwn := resolveReadablePlace(c, word)
		at, notDate := when.Parse(word, c.Now)
		dated := !errors.As(notDate, new(when.NotTimeError))
		switch {
		case !named && startsWithAny(word, "#@") && notOwn != nil:
			return b, c.Lang.Error(notOwn), false
		case !named && notNumber != nil && notOwn == nil:
			b.place = place
			b.private = false
			named = true
		case notNumber == nil && b.pageSize == 0 && n > 0:
			b.pageSize = n
		case strings.EqualFold(word, moreWord):
			more = true
		case notNumber == nil || startsWithAny(word, "#@") || (dated && b.period != search.Period{}):
			return b, "", false
		case dated && notDate == nil:
			b.period.Since = when.Bound(at.Start)
			if !at.IsInstant() {
				b.period.Until = when.Bound(at.End)
			}
		case dated && strings.ContainsAny(word[1:], "-/: 年月日m"), dated && !startsWithAny(word, "0123456789"):
			return b, c.Lang.Error(notDate), false
		default:
			return b, c.Lang.Text("%s.", notNumber) + "\n" + commandHelp(c, c.command), false
		}
	}
	if prev := c.savedCursor(); more && prev != nil && (!named || b.place == prev.place) && (b.period == search.Period{} || b.period == prev.period) {
		if prev.next.IsZero() {
			return b, c.Lang.Text("Your last /history has no more pages."), false
		}
		n := b.pageSize
		b = *prev
		if n > 0 {
			b.pageSize = n
		}
	}
	if b.pageSize == 0 {
		b.pageSize = historyDefault
	}
	return b, "", true
}

func showHistory(c Call) Outcome {
	b, refusal, ok := parseHistoryArgs(c)
	switch {
	case !ok && refusal == "":
		return refuseWithUsage(c)
	case !ok:
		return refuse(refusal)
	}
	q := chathistory.Query{
		Places: chathistory.FullHistorySpans(b.place), Conversations: b.private,
		Since: b.period.Since, Until: b.period.Until, Forward: b.hasTimeRange(), Filter: chathistory.CollapseTombstones(),
	}
	first := b.next.IsZero()
	cursor := c.HistoryReader().Open(q.From(b.next))
	messages, missing := cursor.Next(chathistory.Budget{Rows: int(min(b.pageSize, maxHistory)), Bytes: historyBytes})
	if !q.Forward {
		slices.Reverse(messages)
	}
	b.next = cursor.Position()
	missing = b.gapsToReport(c, missing, first)
	out := Outcome{Shown: chathistory.MessagesWithPlaces(messages), Bookmark: &b}
	var lines []string
	for _, line := range []*lang.Phrase{firstPageNotice(c, first), newSearchUser(c).ExplainMissingMessages(missing), b.pageFooter(c, len(messages), missing, first)} {
		if line != nil {
			lines = append(lines, line.In(c.Lang))
		}
	}
	out.Answer = strings.Join(lines, "\n")
	return out
}

// hasTimeRange reports whether the listing is restricted to a time period, in which case it is paged oldest first.
func (b *Bookmark) hasTimeRange() bool { return b.period != search.Period{} }

// gapsToReport returns the gaps that a page of /history should report. It omits gaps from before the room was
// created and gaps in a conversation that has not started. Gaps from data loss are reported on every page. Other
// missing messages are reported only on the oldest page.
func (b *Bookmark) gapsToReport(c Call, missing chathistory.Missing, first bool) chathistory.Missing {
	c.View(func(st *fsm.State) {
		span, _ := st.Readable(c.Who, b.place)
		missing = missing.RestrictTo(span)
		if !slices.Contains(st.Rooms().Reads(c.Who), b.place) {
			missing.Gaps = nil
		}
	})
	if (b.hasTimeRange() && !first) || (!b.hasTimeRange() && !b.next.IsZero()) {
		return chathistory.Missing{Gaps: missing.WithoutExpired().Gaps}
	}
	return chathistory.Missing{Gaps: missing.Gaps, Unavailable: missing.Unavailable}
}

// pageFooter returns a hint about further pages, or a notice that the page is empty. It returns nil if neither
// applies.
func (b *Bookmark) pageFooter(c Call, shown int, missing chathistory.Missing, first bool) *lang.Phrase {
	more, dated := !b.next.IsZero(), b.hasTimeRange()
	switch {
	case more && dated:
		return lang.New("For later ones: /history more")
	case more && int64(shown) < b.pageSize:
		return lang.New("These are the last %s. For older ones: /history more", texts.FormatCount(shown))
	case more && c.Kind.CanConfirm(): // a program that got the requested number of messages needs no hint
		return lang.New("For older ones: /history more")
	case shown > 0 || missing.Unavailable != nil:
		return nil
	case !first:
		return lang.New("There are no more messages.")
	case dated:
		return lang.New("There are no messages of that time in %s.", newSearchUser(c).Title(b.place))
	case missing.Expired():
		return nil
	}
	return lang.New("There are no messages in %s yet.", newSearchUser(c).Title(b.place))
}
