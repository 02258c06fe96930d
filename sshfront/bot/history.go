package bot

import (
	"cmp"
	"slices"
	"strings"

	"moniker/fsm"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/sshfront/internal/host"
	"moniker/sshfront/internal/ops"
	"moniker/sshfront/internal/past"
	"moniker/sshfront/internal/search"
	"moniker/sshfront/record"
	"moniker/sshfront/when"
)

// The bounds of one answer with messages.
const (
	maxMessages = 200
	maxBytes    = search.PageBytes + history.MaxText
	maxWork     = 12 * past.DefaultWork // no events reach the bot meanwhile
)

// bounds returns how many messages a request asks for, and the event at which its page begins.
func (j *job) bounds() (limit int, from id.Event, err error) {
	if j.Limit < 0 || j.Limit > maxMessages {
		return 0, from, bad("The field limit must be from 1 to %d.", maxMessages)
	}
	if (*record.ID)(&from).UnmarshalText([]byte(j.Page)) != nil {
		return 0, from, bad("The field page must be the next of the answer before.")
	}
	return cmp.Or(j.Limit, search.PageHits), from, nil
}

func (j *job) readHistory() (step, error) {
	c, err := j.inReadable()
	if err != nil {
		return step{}, err
	}
	return j.listMessages(host.Selection{Place: c.Place})
}

func (j *job) readMentions() (step, error) {
	return j.listMessages(host.Selection{Mentions: true, Read: j.memory.positions.of})
}

// listMessages answers with the newest or the oldest messages of a selection, within the bounds of the request.
func (j *job) listMessages(asked host.Selection) (s step, err error) {
	limit, from, err := j.bounds()
	if err != nil {
		return s, err
	}
	asked.After, asked.Before = id.Event(j.After), id.Event(j.Before)
	asked.Since, asked.Until, err = when.Range(string(j.Since), string(j.Until), j.user.Client().Now())
	if err != nil {
		return s, bad("The fields since and until must be times. %v", err)
	}
	asked.Backward, asked.From = !j.First, from
	page, next, err := j.user.Client().List(asked, past.Budget{Rows: limit, Bytes: maxBytes, Work: maxWork})
	if err != nil {
		return s, notIn(j.place)
	}
	if asked.Backward {
		slices.Reverse(page.Messages)
	}
	s.found = j.listingOf(page.Messages, next, page.Missing)
	return s, nil
}

// listingOf returns an answer with messages, which are in the order oldest first.
func (j *job) listingOf(all []past.Said, next id.Event, missing past.Missing) listing {
	return listing{Messages: describe(j.user.Client(), all).messages(all), Next: record.ID(next).String(), Flags: missing.Flags()}
}

// searchMessages answers with a page of /search, of one place or of all.
func (j *job) searchMessages() (s step, err error) {
	limit, before, err := j.bounds()
	if err != nil {
		return s, err
	}
	client := j.user.Client()
	q, err := search.Parse(j.Text, client.Now(), func(typed string) (string, error) {
		c, err := j.actor().PlaceToRead(typed)
		switch {
		case err == nil:
		case ops.RefusalOf(err).Code == fsm.NotInRoom:
			err = notIn(c.Place)
		case ops.RefusalOf(err).Code == fsm.BadName && strings.HasPrefix(typed, "@"):
			err = noSuchName(err)
		}
		return c.Place, err
	})
	if err == nil && j.namesPlace() && q.Places != nil {
		err = bad("A query with in: takes no room and no to.")
	} else if err == nil && j.namesPlace() {
		var c ops.Actor
		c, err = j.inReadable()
		q.Places = []string{c.Place}
	}
	if err != nil {
		return s, err
	}
	finder := search.Finder{Reader: client.Past()}
	page := finder.Find([]search.Query{q}, before, limit)
	all, missing := finder.Read(page.Hits)
	missing.Add(page.Missing)
	slices.Reverse(all)
	s.found = j.listingOf(all, page.Next, missing)
	if len(all) == 0 {
		s.found.Terms = q.Texts
	}
	return s, nil
}
