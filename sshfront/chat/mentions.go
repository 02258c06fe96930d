package chat

import (
	"slices"
	"strings"

	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/sshfront/amount"
	"moniker/sshfront/internal/mention"
	"moniker/sshfront/internal/past"
	"moniker/sshfront/internal/texts"
	"moniker/sshfront/lang"
)

// mentionsDefault is how many messages /mentions shows, unless more are unread.
const mentionsDefault = 15

// The bounds of the search for a page of /mentions more.
const (
	mentionsWork  = 16 * past.DefaultWork
	mentionsPages = 2048
)

func mentionsCommand() Command {
	return Command{
		Name: "mentions", Usage: "[N|more]",
		Reads: always,
		Help: "show the last N messages that were meant for you, in all your rooms and conversations: mentions and private messages. " +
			"Without N, the last 15 and all unread ones. /mentions more shows older ones. At most 1,000 messages and 256 KiB are shown",
		Run:      showMentions,
		Also:     []string{"highlights"},
		Synonyms: []string{"inbox", "pings"},
	}
}

func showMentions(c Call) Outcome {
	b := Bookmark{command: c.command.Name, typedIn: c.Place, n: mentionsDefault}
	switch asked, err := amount.Number(c.Args); {
	case c.Args == "":
	case strings.EqualFold(c.Args, moreWord):
		if was := c.bookmark(); was != nil && was.next.IsZero() {
			return c.refusef("Your last /mentions has no more pages.")
		} else if was != nil {
			b = *was
		}
	case err != nil:
		return refuse(c.Lang.Text("%s.", err) + "\n" + explain(c, c.command))
	case asked < 1:
		return usage(c)
	default:
		b.n = min(asked, maxHistory)
	}
	first := b.next.IsZero()
	found := findMentions(c, &b)
	out := Outcome{Bookmark: &b, ListUnread: c.Args == ""}
	for _, hit := range found.shown {
		out.Shown = append(out.Shown, Said{Place: hit.Place, Message: hit.Message})
	}
	unread := len(unreadOf(found.hits))
	switch {
	case len(found.hits) > 0 && !first:
		out.Answer = c.Lang.Text("%s for you from before that.", lang.Count(len(found.hits), "message"))
	case len(found.hits) > 0:
		out.Answer = c.Lang.Text("%s of %s for you; unread: %s.", texts.Count(len(out.Shown)), lang.Count(len(found.hits), "message"), texts.Count(unread))
	case !b.next.IsZero():
		out.Answer = c.Lang.Text("Nothing is found so far.")
	case first:
		out.Answer = c.Lang.Text("The history has no message that mentions you or is private.")
	default:
		out.Answer = c.Lang.Text("There are no more messages.")
	}
	switch note := found.missing.Note(); {
	case note != nil:
		out.Answer += "\n" + note.In(c.Lang)
	case !found.rest.IsZero():
		out.Answer += "\n" + c.Lang.Text("Older messages have not been searched. To search them: /mentions more")
	}
	if found.missing.Expired() {
		out.Answer += "\n" + searchReader(c).Explain(found.missing).In(c.Lang)
	}
	if note := anew(c, first); note != nil {
		out.Answer = note.In(c.Lang) + "\n" + out.Answer
	}
	out.Answer = c.staleNote() + out.Answer
	return out
}

// mentions is the result of a bounded search for the messages that are meant for a user.
type mentions struct {
	hits    []mention.Hit // oldest first
	shown   []mention.Hit // those on the page
	rest    id.Event      // some place has not been searched before this event; zero if all have
	missing past.Missing  // of the unread messages
}

// findMentions returns the page at which a bookmark stands, and moves the bookmark to the next.
func findMentions(c Call, b *Bookmark) (found mentions) {
	var places []mention.Place
	var rule mention.Rule
	c.View(func(st *fsm.State) {
		places, rule = mention.Since(st, c.Who, id.Event{}, c.readAt()), mention.NewRule(c.View, st, c.Who, c.Nick.Display)
	})
	places = slices.DeleteFunc(places, func(p mention.Place) bool { return !rule.Wants(p.Name) })
	if !b.next.IsZero() {
		return olderMentions(c.past(), &rule, places, b)
	}
	unavailable := mention.Extend(c.past(), places).Unavailable
	found.hits, found.missing = rule.Find(places), rule.Missed(places...)
	found.missing.Unavailable = unavailable
	for _, p := range places {
		found.rest = found.rest.Max(p.Rest)
	}
	var wanted []mention.Hit // the most important first
	if c.Args == "" {
		wanted, _ = mention.Oldest(unreadOf(found.hits), maxHistory)
	}
	last := slices.Clone(found.hits[max(0, len(found.hits)-int(b.n)):])
	slices.Reverse(last)
	fits := fitting(append(wanted, last...))
	b.next = found.rest
	for _, hit := range found.hits {
		if fits[hit.ID] {
			found.shown, b.shown = append(found.shown, hit), append(b.shown, hit.ID)
		} else {
			b.next = b.next.Max(hit.ID.Next())
		}
	}
	return found
}

// olderMentions returns a page after the first, and moves the bookmark to the next.
func olderMentions(r past.Reader, rule *mention.Rule, places []mention.Place, b *Bookmark) (found mentions) {
	q := rule.Query(places)
	q.Forward, q.Before = false, b.next
	q.Match = func(row *archival.Row) bool {
		_, shown := slices.BinarySearchFunc(b.shown, row.ID, id.Event.Compare)
		return !shown
	}
	cursor := r.Open(q)
	rows, missing := cursor.Next(past.Budget{Rows: int(b.n), Bytes: historyBytes, Work: mentionsWork, Pages: mentionsPages})
	var unread []archival.Span
	for _, p := range places {
		unread = append(unread, archival.Span{Place: p.Name, After: p.Read})
	}
	for _, row := range slices.Backward(rows) {
		found.hits = append(found.hits, mention.Hit{Place: row.Place, Message: row.Message})
	}
	b.next = cursor.Position()
	found.shown, found.rest = found.hits, b.next
	found.missing = missing.In(unread...)
	return found
}

func unreadOf(all []mention.Hit) []mention.Hit {
	return slices.DeleteFunc(slices.Clone(all), func(h mention.Hit) bool { return !h.Unread })
}

// fitting returns the first hits of a list that fit in one answer. The list may have a hit twice.
func fitting(list []mention.Hit) map[id.Event]bool {
	fits, bytes := map[id.Event]bool{}, 0
	for _, hit := range list {
		if fits[hit.ID] {
			continue
		}
		bytes += len(hit.Text)
		if bytes > historyBytes || len(fits) == maxHistory {
			break
		}
		fits[hit.ID] = true
	}
	return fits
}
