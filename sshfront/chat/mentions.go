package chat

import (
	"slices"
	"strings"
	"time"

	"moniker/fsm"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/sshfront/amount"
	"moniker/sshfront/internal/mention"
	"moniker/sshfront/internal/past"
	"moniker/sshfront/internal/texts"
	"moniker/sshfront/lang"
)

// mentionsDefault is how many messages /mentions shows, unless more are unread.
const mentionsDefault = 15

// /mentions more searches until it has a page, but only for so many steps of mention.Extend and for so long.
const (
	mentionsSteps = 16
	mentionsTime  = 2 * time.Second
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
		if was := c.bookmark(); was != nil && was.next == (id.Event{}) {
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
	first := b.next == id.Event{}
	found := findMentions(c, b)
	b.next = found.rest
	var all []Said
	unread := 0
	for i, hit := range found.hits {
		if hit.Unread {
			unread++
		}
		if i >= len(found.hits)-int(b.n) || (hit.Unread && c.Args == "") {
			all = append(all, Said{Place: hit.Place, Message: hit.Message})
		}
	}
	out := Outcome{Shown: newest(all), Bookmark: &b}
	for i := 0; first && i < len(out.Shown); i++ {
		b.shown = append(b.shown, out.Shown[i].ID)
	}
	for i, hit := range slices.Backward(found.hits) { // the next page begins with the newest that is not shown
		if at := len(out.Shown) - (len(found.hits) - i); at < 0 || out.Shown[at].ID != hit.ID {
			b.next = past.Later(b.next, past.Next(hit.ID))
			break
		}
	}
	switch {
	case len(found.hits) > 0:
		out.Answer = c.Lang.Text("%s of %s for you; unread: %s.", texts.Count(len(out.Shown)), lang.Count(len(found.hits), "message"), texts.Count(unread))
	case b.next != id.Event{}:
		out.Answer = c.Lang.Text("Nothing is found so far.")
	case first:
		out.Answer = c.Lang.Text("The history has no message that mentions you or is private.")
	default:
		out.Answer = c.Lang.Text("There are no more messages.")
	}
	switch {
	case found.trouble != nil:
		out.Answer += "\n" + found.trouble.In(c.Lang)
	case found.rest != id.Event{}:
		out.Answer += "\n" + c.Lang.Text("Older messages have not been searched. To search them: /mentions more")
	}
	if found.lost {
		out.Answer += "\n" + c.Lang.Text("Some older unread messages are no longer kept.")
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
	rest    id.Event      // some place has not been searched before this event; zero if all have
	lost    bool          // unread messages are no longer kept
	trouble *lang.Phrase  // why the archive was not searched; may be nil
}

// findMentions searches the messages of the page at which a bookmark stands.
func findMentions(c Call, b Bookmark) (found mentions) {
	var places []mention.Place
	var rule mention.Rule
	c.View(func(st *fsm.State) {
		places, rule = mention.Since(st, c.Who, id.Event{}, c.Seen), mention.NewRule(c.View, st, c.Who, c.Nick.Display)
	})
	places = slices.DeleteFunc(places, func(p mention.Place) bool { return !rule.Wants(p.Name) })
	before, continues := b.next, b.next != id.Event{}
	for i := 0; continues && i < len(places); i++ {
		p := &places[i]
		n, _ := slices.BinarySearchFunc(p.Messages, before, func(m history.Message, at id.Event) int { return m.ID.Compare(at) })
		p.Messages = p.Messages[:n]
		if p.Rest.After(before) {
			p.Rest = before
		}
	}
	var all []mention.Hit
	for step, began := 1, time.Now(); ; step++ {
		found.trouble, found.rest = mention.Extend(c.past(), places).Note(), id.Event{}
		all = append(all, rule.Find(places)...)
		for i, p := range places {
			found.rest, found.lost = past.Later(found.rest, p.Rest), found.lost || rule.Missed(p).Expired()
			places[i].Messages = slices.Clone(p.Messages[:min(1, len(p.Messages))]) // for Missed
		}
		slices.SortFunc(all, func(a, b mention.Hit) int { return a.ID.Compare(b.ID) })
		all = slices.CompactFunc(all, func(a, b mention.Hit) bool { return a.ID == b.ID })
		// The first page has all that was found. Later ones keep the order, so they end where a place is open.
		found.hits = slices.DeleteFunc(slices.Clone(all), func(h mention.Hit) bool {
			return continues && (found.rest.After(h.ID) || slices.Contains(b.shown, h.ID))
		})
		done := !continues || found.trouble != nil || found.rest == id.Event{} || len(all) >= maxHistory || len(found.hits) >= int(b.n)
		if done || step == mentionsSteps || time.Since(began) > mentionsTime {
			return found
		}
	}
}

// newest returns the end of a list that fits in one answer.
func newest(list []Said) []Said {
	bytes := 0
	for i := len(list) - 1; i >= 0; i-- {
		bytes += len(list[i].Text)
		if bytes > historyBytes || len(list)-i > maxHistory {
			return list[i+1:]
		}
	}
	return list
}
