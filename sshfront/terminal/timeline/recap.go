package timeline

import (
	"slices"
	"strings"

	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/sshfront/chat/chathistory"
	"moniker/sshfront/chat/mention"
	"moniker/sshfront/chat/search"
	"moniker/sshfront/slash"
	"moniker/sshfront/terminal/reading"
	"moniker/sshfront/text/lang"
)

const (
	minRecap        = 20  // number of messages that are loaded on entering a place, even if fewer are new
	minContext      = 3   // minimum number of already read messages shown above the new ones as context
	maxPrinted      = 200 // limit on the new messages printed for a place, and on the mention list
	maxListedPlaces = 5   // limit on the places named in one sentence
)

// recap is the part of a backlog that is printed. It consists of the latest messages of the place, followed by a list
// of the messages addressed to the user.
type recap struct {
	backlog

	lines   []displayMessage // the old messages followed by the new ones, each group oldest first
	old     int              // number of old messages at the start of the lines slice
	missed  int              // number of new messages from other users, including those not printed
	skipped int              // number of new messages omitted before the first printed one

	beforeJoin     int  // at a first entry, the number of messages found before the user's join, printed or not
	isPushOfferDue bool // the recap ends with pushOffer if the user can take it

	changed missedChanges
	notes   []string      // notices shown after the messages
	about   string        // the room's description, with which the recap ends so that it stays on the screen
	forUser []mention.Hit // unread mentions and direct messages in the places that may be shown, and those of firstentry.go
}

// countPhrase returns the number of new messages as a phrase, such as "3 messages".
func (r *recap) countPhrase() *lang.Phrase {
	if r.newMessages[0].HasMore() {
		return lang.New("at least %s", lang.Count(r.missed, "message"))
	}
	return lang.Count(r.missed, "message")
}

// missedNothing reports whether it is certain that the user has missed nothing.
func (r *recap) missedNothing() bool {
	unsure := func(p mention.Place) bool { return p.HasMore() || p.Missing.MayBeIncomplete() }
	return r.missed+len(r.forUser) == 0 && !r.changed.hasChanges() && !slices.ContainsFunc(r.newMessages, unsure)
}

// buildRecap selects the part of a backlog to show. Of the old messages that are already in the terminal's scrollback,
// or were read before this login, it repeats the last few, so that the rows above the prompt belong to the place. A
// program gets no message twice.
func (t *Timeline) buildRecap(b backlog, notes []string) recap {
	rule := t.mentionRule()
	r := recap{backlog: b, notes: notes, forUser: rule.Find(b.unread[:b.inView])}
	here := b.newMessages[0]
	news := t.printableMessages(here, b.kind)
	r.missed = t.countUnreadCandidates(news)
	if here.IsDirect() && !b.kind.isResume() { // Direct messages must not be skipped, so the oldest ones are printed.
		news = news[:min(len(news), maxPrinted)]
	}
	r.skipped = max(0, len(news)-maxPrinted)
	news = news[r.skipped:]
	if b.kind.isResume() {
		others := t.missedInOtherPlaces(&r)
		r.missed += t.countUnreadCandidates(others)
		news = append(news, others...)
		slices.SortFunc(news, byID)
	}
	seen := t.reading.LastViewed(here.Name)
	if b.kind == arrivalLogin && t.screen.Kind.IsTerminal() && !b.firstEntry {
		seen = seen.Max(here.Read)
	}
	for i, m := range b.before {
		isContext := i >= len(b.before)-minContext && t.screen.Kind.IsTerminal()
		if isContext || m.ID.After(seen) {
			r.lines = append(r.lines, displayMessage{place: here.Name, Message: m})
		}
	}
	r.old = len(r.lines)
	r.lines = append(r.lines, news...)
	// Messages that never count as unread, such as the user's own, go above the marker.
	for r.old < len(r.lines) && !rule.CanCountAsUnread(&r.lines[r.old].Message) {
		r.old++
	}
	if b.firstEntry {
		r.beforeJoin = t.addEarlierMentions(&r, here.Name)
	}
	r.changed = t.findRecapChanges(&r)
	fold := b.kind != arrivalResume // After a quick reconnect, messages look as if they had arrived live.
	r.changed.fold = fold
	for i := range r.lines {
		r.lines[i].fold = fold
	}
	return r
}

func byID(a, b displayMessage) int { return a.ID.Compare(b.ID) }

// printableMessages returns the messages of a place, after filtering for ignored users and deletions.
func (t *Timeline) printableMessages(p mention.Place, kind arrivalKind) (all []displayMessage) {
	ignored := func(m history.Message) bool { return t.screen.Prefs.Profile.Ignoring(m.From) }
	for _, m := range slash.WithoutDeleted(slices.DeleteFunc(slices.Clone(p.Messages), ignored)) {
		all = append(all, displayMessage{place: p.Name, Message: m, missed: kind.isResume() && m.ID.After(p.Read)})
	}
	return all
}

// missedInOtherPlaces returns the messages from other places that the terminal would have shown had it stayed
// connected. After an absence, it omits those that appear in the mention list, which has only the places in view.
func (t *Timeline) missedInOtherPlaces(r *recap) (all []displayMessage) {
	rule := t.mentionRule()
	for _, p := range r.newMessages[1:] {
		for _, m := range t.printableMessages(p, r.kind) {
			isHit := m.missed && rule.Classify(p.Name, &m.Message) == mention.ForUser
			if (isHit && r.kind == arrivalResume) || (!isHit && p.IsDirect() && !m.Deleted()) {
				all = append(all, m)
			}
		}
	}
	for _, hit := range rule.Find(r.unread[r.inView:]) {
		if hit.ID.After(r.resumeAfter) && !t.isHiddenByFocus(hit.Place, &hit.Message) {
			all = append(all, displayMessage{place: hit.Place, Message: hit.Message, missed: true})
		}
	}
	slices.SortFunc(all, byID)
	return all[:min(len(all), maxPrinted)]
}

// countUnreadCandidates returns how many of the messages can count as unread for the user.
func (t *Timeline) countUnreadCandidates(all []displayMessage) (n int) {
	rule := t.mentionRule()
	for i := range all {
		if rule.CanCountAsUnread(&all[i].Message) {
			n++
		}
	}
	return n
}

// showRecap prints a recap and advances the read positions as far as allowed. label describes the new messages, for
// example "3 messages since you left". If forceLabel is true, the label is shown even if no old messages precede it.
func (t *Timeline) showRecap(r recap, label *lang.Phrase, forceLabel bool, cause reading.Cause) {
	here := r.newMessages[0]
	if here.Missing.Expired() && r.missed == 0 {
		t.screen.ShowMarker(here.Missing.PlaceholderText().In(t.screen.Prefs.Lang))
	}
	if r.skipped > 0 {
		label = lang.New("%s, here the last %d", label, maxPrinted)
	}
	for i := range r.lines {
		if i == r.old && (forceLabel || i > 0 || r.missed >= minRecap) {
			t.screen.ShowMarker(label.In(t.screen.Prefs.Lang))
		}
		t.showMessage(&r.lines[i])
	}
	t.showChanges(&r.changed, cause)
	for _, text := range r.notes {
		t.screen.ShowResponse(text)
	}
	footer := ""
	for _, hint := range t.recapHints(&r) {
		footer = joinLines(footer, hint.In(t.screen.Prefs.Lang))
	}
	footer = joinLines(footer, r.about)
	listed := t.showRecapMentions(&r, t.screen.ResponseRows(footer))
	t.screen.ShowResponse(footer)
	t.scheduleMentionSearch(r.unread[:r.inView], id.Event{})
	t.recordPrinted(append(listed, r.lines...), cause)
	if all := slices.Concat(r.before, here.Messages[max(0, len(here.Messages)-1):]); len(all) > 0 {
		t.reading.Printed(all[len(all)-1].ID, cause)
	}
	if cause == reading.Requested {
		t.reading.ReadChanges()
	}
	t.reading.KeepRoomForNextLogin()
}

// recapHints returns notes about the messages that a recap omits, and the offer of push. The notes are printed below
// all messages, so that they stay on the screen.
func (t *Timeline) recapHints(r *recap) (all []*lang.Phrase) {
	if r.skipped > 0 {
		all = append(all, lang.New("Skipped %s before the last %d: /history %s %d",
			lang.Count(r.skipped, "message"), maxPrinted, t.Title(), r.skipped+maxPrinted))
	} else if r.beforeJoin > len(r.before) {
		all = append(all, lang.New("%s has earlier messages: /history %d", t.Title(), r.beforeJoin+len(r.newMessages[0].Messages)))
	}
	rule := t.mentionRule()
	var expired, open []string
	var missing chathistory.Missing
	for i, p := range r.newMessages {
		switch {
		case i == 0 && p.Missing.Expired() && r.missed > 0:
			expired = append(expired, t.Title())
			missing.Add(p.Missing)
		case i > 0 && rule.UnretainedUnreadRanges(p).Expired():
			expired = append(expired, t.placeTitle(p.Name))
			missing.Add(rule.UnretainedUnreadRanges(p))
		}
		if r.unread[i].HasMore() && !p.IsDirect() && rule.NotificationsEnabled(p.Name) {
			open = append(open, p.Name)
		}
	}
	if len(expired) > 0 {
		all = append(all, missing.ExplainMissingUnread(formatPlaceList(expired)))
	}
	if note := r.missing.ExplainUnavailable(); note != nil {
		all = append(all, note)
	}
	if len(open) > 0 {
		all = append(all, lang.New("Older unread messages of %s have not been searched for mentions yet. They are searched once you are there, and stay unread until then.",
			formatPlaceList(open)))
	}
	if (r.isPushOfferDue || r.hasNewCall()) && t.canOfferPush() && t.pushRenewal() == "" { // the login has shown the notice
		all = append(all, pushOffer)
	}
	return all
}

// placeTitle returns the display name of a place, such as "#ops" or "@bob".
func (t *Timeline) placeTitle(place string) string {
	return search.Finder{Reader: t.user.Client().HistoryReader()}.PlaceTitle(place)
}

// formatPlaceList joins the names of the first few places, and appends "..." if there are more.
func formatPlaceList(places []string) string {
	if len(places) > maxListedPlaces {
		return strings.Join(places[:maxListedPlaces], " ") + " ..."
	}
	return strings.Join(places, " ")
}
