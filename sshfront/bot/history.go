package bot

import (
	"cmp"
	"slices"
	"strings"

	"moniker/fsm"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/sshfront/chat"
	"moniker/sshfront/chat/chathistory"
	"moniker/sshfront/chat/delivery"
	"moniker/sshfront/chat/record"
	"moniker/sshfront/chat/search"
	"moniker/sshfront/text/when"
)

// Limits on a single response that contains messages.
const (
	maxMessages = 200
	maxBytes    = search.PageBytes + history.MaxText
	maxWork     = 12 * chathistory.DefaultWork // bounded because the bot receives no events during a query
)

// pageBounds returns how many messages a request asks for, and the event at which its page begins.
func (j *requestJob) pageBounds() (limit int, from id.Event, err error) {
	if j.Limit < 0 || j.Limit > maxMessages {
		return 0, from, badRequestf("The field limit must be from 1 to %d.", maxMessages)
	}
	if (*record.ID)(&from).UnmarshalText([]byte(j.Page)) != nil {
		return 0, from, badRequestf("The field page must be the field next of the previous answer.")
	}
	return cmp.Or(j.Limit, search.PageHits), from, nil
}

func (j *requestJob) readHistory() (requestPlan, error) {
	c, err := j.resolveReadablePlace()
	if err != nil {
		return requestPlan{}, err
	}
	return j.listMessages(delivery.Selection{Place: c.Place})
}

func (j *requestJob) readMentions() (requestPlan, error) {
	return j.listMessages(delivery.Selection{Mentions: true, Read: j.state.positions.get})
}

// listMessages responds with one page of the selected messages. The request sets the bounds, and whether the page
// holds the newest or the oldest messages.
func (j *requestJob) listMessages(selection delivery.Selection) (s requestPlan, err error) {
	limit, from, err := j.pageBounds()
	if err != nil {
		return s, err
	}
	selection.After, selection.Before = id.Event(j.After), id.Event(j.Before)
	selection.Since, selection.Until, err = when.Range(string(j.Since), string(j.Until), j.user.Client().Now())
	if err != nil {
		return s, badRequestf("The fields since and until must be times. %v", err)
	}
	selection.Backward, selection.From = !j.First, from
	page, next, err := j.user.Recipient().List(selection, chathistory.Budget{Rows: limit, Bytes: maxBytes, Work: maxWork})
	if err != nil {
		return s, notInRoomError(j.place)
	}
	if selection.Backward {
		slices.Reverse(page.Messages)
	}
	s.results = j.newMessageListing(page.Messages, next, page.Missing)
	return s, nil
}

// newMessageListing returns the response body for the given messages, which must be ordered oldest first.
func (j *requestJob) newMessageListing(all []chathistory.Said, next id.Event, missing chathistory.Missing) listing {
	return listing{Messages: newAnnotator(j.user.Client(), all).annotateMessages(all), Next: record.ID(next).String(), Flags: missing.Flags()}
}

// searchMessages responds with a page of search results from one place or from all places. Queries use the syntax of
// /search.
func (j *requestJob) searchMessages() (s requestPlan, err error) {
	limit, before, err := j.pageBounds()
	if err != nil {
		return s, err
	}
	client := j.user.Client()
	q, err := search.Parse(j.Text, client.Now(), func(typed string) (string, error) {
		c, err := j.actor().ResolveReadablePlace(typed)
		switch {
		case err == nil:
		case chat.AsRefusal(err).Code == fsm.NotInRoom:
			err = notInRoomError(c.Place)
		case chat.AsRefusal(err).Code == fsm.BadName && strings.HasPrefix(typed, "@"):
			err = noSuchNameError(err)
		}
		return c.Place, err
	})
	if err == nil && j.hasPlace() && q.Places != nil {
		err = badRequestf("A query with in: takes no room and no to.")
	} else if err == nil && j.hasPlace() {
		var c chat.Actor
		c, err = j.resolveReadablePlace()
		q.Places = []string{c.Place}
	}
	if err != nil {
		return s, err
	}
	finder := search.Finder{Reader: client.HistoryReader()}
	page := finder.Find([]search.Query{q}, before, limit)
	all, missing := finder.Read(page.Hits)
	missing.Add(page.Missing)
	slices.Reverse(all)
	s.results = j.newMessageListing(all, page.Next, missing)
	if len(all) == 0 {
		s.results.Terms = q.Texts
	}
	return s, nil
}
