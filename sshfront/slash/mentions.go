package slash

import (
	"slices"
	"strings"

	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/sshfront/chat/chathistory"
	"moniker/sshfront/chat/mention"
	"moniker/sshfront/chat/texts"
	"moniker/sshfront/text/amount"
	"moniker/sshfront/text/lang"
)

// mentionsDefault is how many messages /mentions shows by default. The command shows more if the user has more unread
// mentions.
const mentionsDefault = 15

// Limits on the work done for one page of "/mentions more".
const (
	mentionsWork  = 16 * chathistory.DefaultWork
	mentionsPages = 2048
)

func mentionsCommand() Command {
	return Command{
		Name: "mentions", Usage: "[N|more]",
		Reads: alwaysTrue,
		Help: "show the last N messages that were meant for you, in all your rooms and DMs: mentions and direct messages. Without " +
			"N, the last 15 and all unread ones. /mentions more shows older ones. At most 1,000 messages and 256 KiB are shown",
		Run:      showMentions,
		Also:     []string{"highlights"},
		Synonyms: []string{"inbox", "pings"},
	}
}

func showMentions(c Call) Outcome {
	b := Bookmark{command: c.command.Name, typedIn: c.Place, pageSize: mentionsDefault}
	switch asked, err := amount.Number(c.Args); {
	case c.Args == "":
	case strings.EqualFold(c.Args, moreWord):
		if prev := c.savedCursor(); prev != nil && prev.next.IsZero() {
			return c.refusef("Your last /mentions has no more pages.")
		} else if prev != nil {
			b = *prev
		}
	case err != nil:
		return refuse(c.Lang.Text("%s.", err) + "\n" + commandHelp(c, c.command))
	case asked < 1:
		return refuseWithUsage(c)
	default:
		b.pageSize = min(asked, maxHistory)
	}
	first := b.next.IsZero()
	found := findMentions(c, &b)
	out := Outcome{Bookmark: &b, ListUnread: c.Args == ""}
	for _, hit := range found.shown {
		out.Shown = append(out.Shown, chathistory.Said{Place: hit.Place, Message: hit.Message})
	}
	unread := len(filterUnread(found.hits))
	switch {
	case len(found.hits) > 0 && !first:
		out.Answer = c.Lang.Text("%s for you from before that.", lang.Count(len(found.hits), "message"))
	case len(found.hits) > 0:
		out.Answer = c.Lang.Text("%s of %s for you; unread: %s.", texts.FormatCount(len(out.Shown)),
			lang.Count(len(found.hits), "message"), texts.FormatCount(unread))
	case !b.next.IsZero():
		out.Answer = c.Lang.Text("Nothing is found so far.")
	case first:
		out.Answer = c.Lang.Text("The history has no message that mentions you or is a direct message.")
	default:
		out.Answer = c.Lang.Text("There are no more messages.")
	}
	switch note := found.missing.ExplainUnavailable(); {
	case note != nil:
		out.Answer += "\n" + note.In(c.Lang)
	case !found.unsearchedBefore.IsZero():
		out.Answer += "\n" + c.Lang.Text("Older messages have not been searched. To search them: /mentions more")
	}
	if found.missing.Expired() {
		out.Answer += "\n" + newSearchUser(c).ExplainMissingMessages(found.missing).In(c.Lang)
	}
	if note := firstPageNotice(c, first); note != nil {
		out.Answer = note.In(c.Lang) + "\n" + out.Answer
	}
	out.Answer = c.staleStateWarning() + out.Answer
	return out
}

// mentionResults is the result of a bounded search for messages addressed to a user.
type mentionResults struct {
	hits             []mention.Hit       // oldest first
	shown            []mention.Hit       // the hits that are on this page
	unsearchedBefore id.Event            // messages before this event have not been searched in at least one place; zero if the search was complete
	missing          chathistory.Missing // gaps among the unread messages
}

// findMentions returns the page at cursor b and advances b to the next page.
func findMentions(c Call, b *Bookmark) (found mentionResults) {
	var places []mention.Place
	var rule mention.Rule
	c.View(func(st *fsm.State) {
		places, rule = placesToSearch(c, st), mention.NewRule(c.View, st, c.Who, c.Nick.Display)
	})
	places = slices.DeleteFunc(places, func(p mention.Place) bool { return !rule.NotificationsEnabled(p.Name) })
	if !b.next.IsZero() {
		return findOlderMentions(c.HistoryReader(), &rule, places, b)
	}
	unavailable := mention.LoadOlder(c.HistoryReader(), places).Unavailable
	found.hits, found.missing = rule.Find(places), rule.UnretainedUnreadRanges(places...)
	found.missing.Unavailable = unavailable
	for _, p := range places {
		found.unsearchedBefore = found.unsearchedBefore.Max(p.Cursor)
	}
	var wanted []mention.Hit // the most important first
	if c.Args == "" {
		wanted, _ = mention.SelectOldest(filterUnread(found.hits), maxHistory)
	}
	last := slices.Clone(found.hits[max(0, len(found.hits)-int(b.pageSize)):])
	slices.Reverse(last)
	fits := hitsWithinPageLimit(append(wanted, last...))
	b.next = found.unsearchedBefore
	for _, hit := range found.hits {
		if fits[hit.ID] {
			found.shown, b.shown = append(found.shown, hit), append(b.shown, hit.ID)
		} else {
			b.next = b.next.Max(hit.ID.Next())
		}
	}
	return found
}

// placesToSearch returns the user's places with their messages in memory. A person also gets the messages from before
// they joined a room, because a first entry lists those.
func placesToSearch(c Call, st *fsm.State) []mention.Place {
	if !c.Kind.IsTerminal() {
		return mention.PlacesWithMessagesAfter(st, c.Who, id.Event{}, c.readPositionFunc())
	}
	places := mention.UnreadPlaces(st, c.Who, c.readPositionFunc())
	for i, p := range places {
		readable, _ := st.Readable(c.Who, p.Name)
		places[i] = p.WithMessagesAfter(st, readable.After)
	}
	return places
}

// findOlderMentions returns the second or a later page of /mentions, and advances cursor b to the next page.
func findOlderMentions(r chathistory.Reader, rule *mention.Rule, places []mention.Place, b *Bookmark) (found mentionResults) {
	q := rule.Query(places)
	q.Forward, q.Before = false, b.next
	q.Match = func(m *archival.Row) bool {
		_, shown := slices.BinarySearchFunc(b.shown, m.ID, id.Event.Compare)
		return !shown
	}
	cursor := r.Open(q)
	messages, missing := cursor.Next(chathistory.Budget{Rows: int(b.pageSize), Bytes: historyBytes, Work: mentionsWork, Pages: mentionsPages})
	var unread []archival.Span
	for _, p := range places {
		unread = append(unread, archival.Span{Place: p.Name, After: p.Read})
	}
	for _, m := range slices.Backward(messages) {
		found.hits = append(found.hits, mention.Hit{Place: m.Place, Message: m.Message})
	}
	b.next = cursor.Position()
	found.shown, found.unsearchedBefore = found.hits, b.next
	found.missing = missing.RestrictTo(unread...)
	return found
}

func filterUnread(all []mention.Hit) []mention.Hit {
	return slices.DeleteFunc(slices.Clone(all), func(h mention.Hit) bool { return !h.Unread })
}

// hitsWithinPageLimit returns the IDs of as many hits from the start of the list as fit on one page. The input list
// may contain duplicates.
func hitsWithinPageLimit(list []mention.Hit) map[id.Event]bool {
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
