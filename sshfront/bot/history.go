package bot

import (
	"cmp"
	"math"
	"slices"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/sshfront/internal/host"
	"moniker/sshfront/internal/ops"
	"moniker/sshfront/internal/past"
	"moniker/sshfront/internal/search"
	"moniker/sshfront/record"
)

// The bounds of one answer with messages.
const (
	maxMessages = 200
	maxPages    = 12 // of a backlog. Each has bounded work, and no events reach the bot meanwhile.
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
	return j.readBacklog(func(r host.Range) *host.Backlog { return j.user.Client().Backlog(c.Place, r) }, func(past.Said) bool { return false })
}

// readMentions applies the read positions itself, too. Client.Mentions does not know those that the state has not got
// yet, and applies none to a page that begins after an event.
func (j *job) readMentions() (step, error) {
	client := j.user.Client()
	return j.readBacklog(func(r host.Range) *host.Backlog { return client.Mentions(r) }, func(m past.Said) bool {
		return j.After == record.ID{} && !m.ID.After(j.memory.positions.latest(client, m.Place))
	})
}

// readBacklog answers with the newest or the oldest messages of a range. The messages that it omits count for the limit.
func (j *job) readBacklog(open func(host.Range) *host.Backlog, omit func(past.Said) bool) (s step, err error) {
	limit, from, err := j.bounds()
	if err != nil {
		return s, err
	}
	r := host.Range{
		After: id.Event(j.After), Before: id.Event(j.Before), Since: id.Wall(j.Since), Until: id.Wall(j.Until), Last: math.MaxInt, Backward: !j.First,
	}
	if j.First {
		r.After = cmp.Or(from, r.After)
	} else {
		r.Before = cmp.Or(from, r.Before)
	}
	var all []past.Said
	b := open(r)
	for pages := 0; !b.Done() && pages < maxPages && fitting(all, limit) == len(all); pages++ {
		page, _, err := b.Next()
		if err != nil {
			return s, notIn(j.place)
		}
		s.found.Missing, s.found.Incomplete = s.found.Missing || len(page.Gaps) > 0, s.found.Incomplete || page.Partial != nil
		all = append(all, page.Messages...)
	}
	if n := fitting(all, limit); n < len(all) {
		all, s.found.Next = all[:n], record.ID(all[n-1].ID).String()
	} else if !b.Done() {
		s.found.Next = record.ID(b.Reached()).String()
	}
	all = slices.DeleteFunc(all, omit)
	if r.Backward {
		slices.Reverse(all)
	}
	s.found.Messages = describe(j.user.Client(), all).messages(all)
	return s, nil
}

// fitting returns how many of the first messages an answer holds.
func fitting(all []past.Said, limit int) (n int) {
	for size := 0; n < min(len(all), limit) && size < search.PageBytes; n++ {
		size += len(all[n].Text)
	}
	return n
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
		if err != nil && ops.RefusalOf(err).Code == fsm.NotInRoom {
			return "", notIn(c.Place)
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
	if n := fitting(all, limit); n < len(all) {
		all, page.Next = all[:n], all[n-1].ID
	}
	slices.Reverse(all)
	s.found = listing{
		Messages: describe(client, all).messages(all), Next: record.ID(page.Next).String(),
		Missing: len(page.Cut) > 0, Incomplete: past.Page{Why: cmp.Or(page.Why, missing.Why)}.Partial(),
	}
	return s, nil
}
