package timeline

import (
	"cmp"
	"slices"
	"strings"

	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/sshfront/chat"
	"moniker/sshfront/internal/mention"
	"moniker/sshfront/internal/past"
	"moniker/sshfront/internal/search"
	"moniker/sshfront/lang"
)

const (
	minRecap   = 20  // messages shown to a user who enters a place, also if fewer are new
	minContext = 3   // old ones above the new ones, such as a mention that the user has read from another place
	fewListed  = 5   // messages of a place in a list, above which it counts as busy
	maxPrinted = 200 // new messages of a place, and messages in a list of those for the user
	maxNamed   = 5   // rooms in a sentence
)

// recap holds the printed part of a backlog: the last messages of the place, and then a list of those for the user.
type recap struct {
	backlog

	lines   []post // old messages, then new ones; each oldest first
	old     int    // how many of lines are old
	missed  int    // new messages of other users, also those that are not in lines
	skipped int    // new messages of the place from before lines

	changed missedChanges
	notes   []string      // shown below lines
	forUser []mention.Hit // the unread messages for the user in the places in view
}

// count returns how many messages are new.
func (r *recap) count() *lang.Phrase {
	if r.news[0].Open() {
		return lang.New("at least %s", lang.Count(r.missed, "message"))
	}
	return lang.Count(r.missed, "message")
}

// quiet reports whether it is certain that the user has missed nothing.
func (r *recap) quiet() bool {
	unsure := func(p mention.Place) bool { return p.Open() || p.Missing.Any() }
	return r.missed+len(r.forUser) == 0 && !r.changed.any() && !slices.ContainsFunc(r.news, unsure)
}

// recapOf chooses what to show of a backlog. It leaves out the old messages that are in the terminal's scrollback.
func (t *Timeline) recapOf(b backlog, notes []string) recap {
	rule := t.rule()
	r := recap{backlog: b, notes: notes, forUser: rule.Find(b.unread[:b.inView])}
	here := b.news[0]
	news := t.newsOf(here, b.why)
	r.missed = t.heard(news)
	if here.Private() && !b.why.continues() { // all are for the user, so none is skipped
		news = news[:min(len(news), maxPrinted)]
	}
	r.skipped = max(0, len(news)-maxPrinted)
	news = news[r.skipped:]
	if b.why.continues() {
		others := t.newsElsewhere(&r)
		r.missed += t.heard(others)
		news = append(news, others...)
		slices.SortFunc(news, byID)
	}
	for _, m := range b.before {
		if m.ID.After(t.reading.looked.Of(here.Name)) {
			r.lines = append(r.lines, post{place: here.Name, Message: m})
		}
	}
	r.old = len(r.lines)
	r.lines = append(r.lines, news...)
	for r.old < len(r.lines) && !rule.Heard(&r.lines[r.old].Message) { // such as the user's own, which belong above the marker
		r.old++
	}
	r.changed = t.changesOf(&r)
	return r
}

func byID(a, b post) int { return a.ID.Compare(b.ID) }

// newsOf returns those messages of a place that a terminal prints.
func (t *Timeline) newsOf(p mention.Place, why occasion) (all []post) {
	ignored := func(m history.Message) bool { return t.screen.Prefs.Row.Ignoring(m.From) }
	for _, m := range chat.WithoutDeleted(slices.DeleteFunc(slices.Clone(p.Messages), ignored)) {
		all = append(all, post{place: p.Name, Message: m, missed: why.continues() && m.ID.After(p.Read)})
	}
	return all
}

// newsElsewhere returns the messages of other places that a terminal would have shown, if it had not lost its session.
// After an absence, those for the user are left to the list.
func (t *Timeline) newsElsewhere(r *recap) (all []post) {
	rule := t.rule()
	for _, p := range r.news[1:] {
		for _, m := range t.newsOf(p, r.why) {
			isHit := m.missed && rule.Weigh(p.Name, &m.Message) == mention.ForUser
			if (isHit && r.why == continued) || (!isHit && p.Private() && !m.Deleted()) {
				all = append(all, m)
			}
		}
	}
	slices.SortFunc(all, byID)
	return all[:min(len(all), maxPrinted)]
}

// heard returns how many of some messages can be unread.
func (t *Timeline) heard(all []post) (n int) {
	rule := t.rule()
	for i := range all {
		if rule.Heard(&all[i].Message) {
			n++
		}
	}
	return n
}

// showRecap shows a recap, and reads what it may. news says what the new messages are, such as "3 messages since you left".
// needed reports that this is worth saying even as the first line.
func (t *Timeline) showRecap(r recap, news *lang.Phrase, needed bool, cause Cause) {
	here := r.news[0]
	if here.Missing.Expired() && r.missed == 0 {
		t.screen.Marker(here.Missing.Marker().In(t.screen.Prefs.Lang))
	}
	if r.skipped > 0 {
		news = lang.New("%s, here the last %d", news, maxPrinted)
	}
	for i := range r.lines {
		if i == r.old && (needed || i > 0 || r.missed >= minRecap) {
			t.screen.Marker(news.In(t.screen.Prefs.Lang))
		}
		t.message(&r.lines[i])
	}
	t.showChanges(&r.changed, cause)
	for _, text := range r.notes {
		t.screen.Answer(text)
	}
	hints := t.hints(&r)
	listed := t.listRecap(&r, len(hints))
	for _, hint := range hints {
		t.screen.Answer(hint.In(t.screen.Prefs.Lang))
	}
	t.searchRest(r.unread[:r.inView], id.Event{})
	t.afterPrinting(append(listed, r.lines...), cause)
	if all := slices.Concat(r.before, here.Messages[max(0, len(here.Messages)-1):]); len(all) > 0 {
		t.readHere(all[len(all)-1].ID)
	}
	if cause == ByKey {
		t.readChanges()
	}
	t.keepFirstRoom()
}

// listRecap lists the messages for the user below the lines of a recap, unless all of them are on the screen, and stay
// there above so many hints. It returns those that it has printed.
func (t *Timeline) listRecap(r *recap, hints int) []post {
	const rowsOfHint, rowsOfPrompt = 4, 2
	printed := map[id.Event]*post{}
	for i := range r.lines {
		printed[r.lines[i].ID] = &r.lines[i]
	}
	var list, held []mention.Hit
	needed := false
	for _, hit := range r.forUser {
		switch line, private := printed[hit.ID], hit.To != ""; {
		case r.why == continued && !hit.ID.After(r.past): // another node has printed it
			if hit.Place == t.Place || hit.ID.After(t.Keyed) {
				t.awaitKey(&post{place: hit.Place, Message: hit.Message, forUser: true})
			}
		case line != nil && (private || r.why == continued || t.screen.Plain()): // the lines serve as the list
		case line != nil && slices.Contains(t.reading.seenAhead, past.Ref{Place: hit.Place, ID: hit.ID}): // a third time is too much
		case private && hit.Place == t.Place && !r.why.continues(): // it is past the limit of the lines
			held = append(held, hit)
		default:
			list = append(list, hit)
			needed = needed || line == nil || !t.screen.WillShow(line.row, hints*rowsOfHint+rowsOfPrompt)
		}
	}
	if !needed {
		list = nil
	}
	list, rest := mention.Oldest(list, maxPrinted)
	rest = slices.DeleteFunc(append(rest, held...), func(h mention.Hit) bool { return printed[h.ID] != nil })
	return t.listHits(list, rest, r.past)
}

// listHits lists some messages for the user, and leaves the rest unread. Those after the event followed may ring,
// unless it is zero. It returns what it has printed.
func (t *Timeline) listHits(list, rest []mention.Hit, followed id.Event) (listed []post) {
	for _, hit := range list {
		listed = append(listed, post{place: hit.Place, Message: hit.Message, missed: !followed.IsZero() && hit.ID.After(followed)})
	}
	for _, hit := range rest {
		t.leaveUnlisted(hit.Place, hit.ID)
	}
	t.showForUser(listed, len(rest))
	return listed
}

// showForUser lists messages that are meant for the user. more is how many further ones are unread.
// Those of busy places come first, so that they do not scroll the others away.
func (t *Timeline) showForUser(list []post, more int) {
	if len(list) > 0 {
		t.screen.Marker(t.screen.Text("for you"))
	}
	before := t.sight
	count := map[string]int{}
	for i := range list {
		count[list[i].place]++
	}
	slices.SortStableFunc(list, func(a, b post) int {
		return cmp.Compare(max(count[b.place], fewListed), max(count[a.place], fewListed))
	})
	for i := range list {
		list[i].listed = true
		t.message(&list[i])
	}
	t.afterListing(before, list)
	switch {
	case more > 0:
		t.screen.Marker(t.screen.Text("%s for you not shown; /mentions", lang.Count(more, "message")))
	case len(list) > 0:
		t.screen.Marker(t.screen.Text("%s for you; /mentions", lang.Count(len(list), "message")))
	}
}

// hints returns sentences about what a recap leaves out. They come last, so that nothing scrolls them away.
func (t *Timeline) hints(r *recap) (all []*lang.Phrase) {
	if r.skipped > 0 {
		all = append(all, lang.New("Skipped %s before the last %d: /history %s %d",
			lang.Count(r.skipped, "message"), maxPrinted, t.Title(), r.skipped+maxPrinted))
	}
	rule := t.rule()
	var expired, open []string
	var missing past.Missing
	for i, p := range r.news {
		switch {
		case i == 0 && p.Missing.Expired() && r.missed > 0:
			expired = append(expired, t.Title())
			missing.Add(p.Missing)
		case i > 0 && rule.Missed(p).Expired():
			expired = append(expired, t.titleOf(p.Name))
			missing.Add(rule.Missed(p))
		}
		if r.unread[i].Open() && !p.Private() && rule.Wants(p.Name) {
			open = append(open, p.Name)
		}
	}
	if len(expired) > 0 {
		all = append(all, missing.ExplainUnread(someOf(expired)))
	}
	if note := r.missing.Note(); note != nil {
		all = append(all, note)
	}
	if len(open) > 0 {
		all = append(all, lang.New("Older unread messages of %s have not been searched for mentions yet. They are searched once you are there, and stay unread until then.",
			someOf(open)))
	}
	return all
}

// titleOf returns a place as the user names it.
func (t *Timeline) titleOf(place string) string {
	return search.Finder{Reader: t.user.Client().Past()}.Title(place)
}

// someOf lists the first few places.
func someOf(places []string) string {
	if len(places) > maxNamed {
		return strings.Join(places[:maxNamed], " ") + " ..."
	}
	return strings.Join(places, " ")
}
