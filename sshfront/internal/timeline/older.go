package timeline

import (
	"slices"
	"time"

	"moniker/sshfront/internal/host"
	"moniker/sshfront/internal/mention"
	"moniker/sshfront/internal/past"
	"moniker/sshfront/internal/screen"
)

// retryOlder is how long the search of older messages waits for an archive that cannot be read.
const retryOlder = 10 * time.Second

// older searches the unread messages that were too many for an arrival, or that the archive could not give, a
// step at a time. Their places are not marked as read meanwhile, so that a session which ends loses no mention.
type older struct {
	places []mention.Place // open, and without messages
	held   screen.Marks    // how far those are shown
	found  []post          // the newest of those that are meant for the user
	count  int             // how many those are in all
	due    time.Time       // of the next step; zero if there are no places
}

func (o *older) holds(place string) bool {
	return slices.ContainsFunc(o.places, func(p mention.Place) bool { return p.Name == place })
}

// add has the rest of a place searched, if it has one.
func (o *older) add(h *host.Host, rule *mention.Rule, p mention.Place) {
	if !p.Open() || o.holds(p.Name) || !rule.Wants(p.Name) {
		return
	}
	p.Messages = nil
	if len(o.places) == 0 {
		o.due = h.ScanTurn()
	}
	o.places = append(o.places, p)
}

// step searches on. It returns the marks of the places that it has finished.
func (o *older) step(h *host.Host, c *host.Client, rule *mention.Rule) (done screen.Marks) {
	trouble := mention.Extend(c.Past(), o.places).Note()
	hits := rule.Find(o.places)
	for _, hit := range hits[max(0, len(hits)-maxForUser):] {
		o.found = append(o.found, post{place: hit.Place, Message: hit.Message, missed: true})
	}
	slices.SortFunc(o.found, func(a, b post) int { return a.ID.Compare(b.ID) })
	o.found, o.count = slices.Delete(o.found, 0, max(0, len(o.found)-maxForUser)), o.count+len(hits)
	for i := range o.places {
		o.places[i].Messages = nil
	}
	open := slices.ContainsFunc(o.places, mention.Place.Open)
	if !open && o.refresh(c, rule) {
		done = o.held
		o.places = nil
		o.held = nil
		o.due = time.Time{}
	} else {
		o.due = h.ScanTurn()
		if trouble != nil || !open {
			o.due = o.due.Add(retryOlder)
		}
	}
	return done
}

// refresh reads again what was found, because it may have been deleted or edited during the search. It reports false
// if the archive cannot be read for now.
func (o *older) refresh(c *host.Client, rule *mention.Rule) bool {
	var hits []past.Ref
	for _, p := range o.found {
		hits = append(hits, past.Ref{Place: p.place, ID: p.ID})
	}
	now, missing := c.Past().Get(hits...)
	if missing.Unavailable != nil {
		return false
	}
	o.found = nil
	for _, m := range now {
		if rule.Weigh(m.Place, &m.Message) == mention.ForUser {
			o.found = append(o.found, post{place: m.Place, Message: m.Message, missed: true})
		}
	}
	o.count -= len(hits) - len(o.found)
	return true
}
