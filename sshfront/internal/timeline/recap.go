package timeline

import (
	"cmp"
	"slices"
	"strings"

	"moniker/fsm"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/sshfront/chat"
	"moniker/sshfront/internal/mention"
	"moniker/sshfront/internal/past"
	"moniker/sshfront/lang"
)

const (
	maxRecap   = 20  // messages shown to a user who enters a room
	maxMissed  = 200 // shown to a terminal that continues, which should have no gap
	maxForUser = 50  // messages for the user that are listed, or shown on entering a conversation
	maxEach    = 3   // of those from one place, if the list has several places and does not fit on the screen
	maxCut     = 5   // places named whose history has dropped unread messages
)

// backlog holds the messages for a user who arrives in a place. It shares memory with the state.
type backlog struct {
	place  mention.Place     // with its new messages
	before []history.Message // the last messages of the place, new or not
	others []mention.Place   // with their new messages
	unread []mention.Place   // all those places with their unread messages, which can begin earlier
	all    []mention.Place   // all places with their unread messages, also in a focus
	past   id.Event          // up to which the terminal has been sent all that was for the user; may be zero
	remind bool              // unread messages up to past are listed again
	limit  int               // messages in the recap

	alone   bool         // nothing of other places is shown
	unkept  bool         // the place is a room that keeps nothing
	trouble *lang.Phrase // why older messages cannot be read for now; may be nil
}

// backlogOf finds where the new messages begin. Its work does not grow with their number. place is ""
// if the user may not read theirs.
func (t *Timeline) backlogOf(st *fsm.State, place string, why occasion) backlog {
	who := t.who()
	b := backlog{limit: maxRecap, remind: why == returned, alone: why == moved || (why != login && t.Focus)}
	shown := t.shown
	if b.remind { // only the state knows what the client had confirmed when it went silent
		shown = nil
	}
	b.place = mention.UnreadIn(st, who, place, shown)
	if b.place.Read == (id.Event{}) { // the user has never been there
		b.place = mention.Place{Name: place}
	}
	b.all = []mention.Place{b.place}
	if why != moved {
		b.all = append(b.all, slices.DeleteFunc(mention.Unread(st, who, shown), func(p mention.Place) bool { return p.Name == place })...)
	}
	if why != continued && why != returned {
		return b
	}
	r, _ := st.Rooms().Room(place)
	b.unkept = r.Keeps == room.KeepsNothing
	b.past, b.limit = t.Past(), maxMissed // what was read at another terminal is missing at this one
	b.place = b.place.From(st, b.past)
	if !b.alone {
		for _, p := range b.all[1:] {
			b.others = append(b.others, p.From(st, b.past))
		}
	}
	return b
}

// extend adds what the state does not have, up to the event end. Its work is bounded.
func (b *backlog) extend(r past.Reader, end id.Event) {
	b.trouble = mention.Extend(r, b.all).Note()
	if b.trouble != nil {
		r.Archive = nil // it would only keep the user waiting
	}
	here, others := b.all[0], b.all[1:]
	if b.alone {
		others = nil
	}
	b.unread = slices.Clone(others)
	if !here.Private() {
		b.unread = append(b.unread, here)
	}
	if b.limit == maxMissed {
		since := append([]mention.Place{b.place}, b.others...)
		b.trouble = cmp.Or(b.trouble, mention.Extend(r, since).Note())
		for i := range since { // those are not gone
			if b.trouble != nil {
				since[i].Missing = past.Missing{}
			}
		}
		b.place, b.others = since[0], since[1:]
		if b.unkept {
			b.place.Missing = unkeptAfter(r, here.Name, b.past)
		}
		return
	}
	b.place, b.others = here, others
	if here.Private() {
		b.limit = min(max(len(here.Messages), maxRecap), maxForUser)
	}
	last, _ := r.Open(past.Query{Places: past.In(here.Name), Before: past.Next(end), Filter: past.Thin()}).Next(past.Budget{Rows: b.limit})
	slices.Reverse(last)
	b.before = past.Messages(last)
}

// recap is the last messages of a place, and which of them are new. Messages of other places that are
// meant for the user stand among them, if all of those stay on the screen. Otherwise they are listed
// below, together with the mentions of the place itself.
type recap struct {
	last   []post // old messages, then new ones; each oldest first
	old    int    // how many of last are old
	missed int    // new messages of other users, also those that are not in last
	cut    bool   // older ones are no longer kept
	open   bool   // older ones are not counted

	notes    []string // shown below last
	forUser  []post   // listed below those
	cutRooms []string // rooms whose history has dropped new messages

	openRooms []string     // rooms with unread messages that have not been searched
	trouble   *lang.Phrase // as in backlog
}

// count returns how many messages are new.
func (r *recap) count() *lang.Phrase {
	if r.open {
		return lang.New("at least %s", lang.Count(r.missed, "message"))
	}
	return lang.Count(r.missed, "message")
}

// recapOf chooses what to show of a backlog. It leaves out old messages up to the event printed,
// because they are in the terminal's scrollback. It has the rest searched of the places that showing a message
// would mark as read.
func (t *Timeline) recapOf(b backlog, printed id.Event, notes []string) recap {
	var old, news []post
	continues := b.past != id.Event{}
	ignored := func(m history.Message) bool { return t.screen.Prefs.Row.Ignoring(m.From) }
	for _, m := range chat.WithoutDeleted(slices.DeleteFunc(slices.Clone(b.place.Messages), ignored)) {
		news = append(news, post{place: b.place.Name, Message: m, missed: continues && m.ID.After(b.place.Read)})
	}
	for _, m := range b.before {
		if m.ID.After(printed) && (len(b.place.Messages) == 0 || b.place.Messages[0].ID.After(m.ID)) {
			old = append(old, post{place: b.place.Name, Message: m})
		}
	}
	var forUser []post
	rule, merged := t.rule(), slices.Clone(news)
	for _, hit := range rule.Find(b.unread) {
		isNew := hit.ID.After(b.past)
		p := post{place: hit.Place, Message: hit.Message, missed: continues && isNew}
		if isNew || b.remind {
			forUser = append(forUser, p)
		}
		if isNew && hit.Place != b.place.Name {
			merged = append(merged, p)
		}
	}
	for _, p := range b.others {
		for _, m := range p.Messages {
			if m.To != "" && !ignored(m) && (m.From == t.who() || !m.ID.After(p.Read)) { // the rest of a conversation
				merged = append(merged, post{place: p.Name, Message: m})
			}
		}
	}
	r := t.lastOf(old, merged, b.limit)
	if len(forUser) > 0 && !t.staysOnScreen(r.last, forUser[0].ID, notes) {
		r = t.lastOf(old, news, b.limit)
		r.forUser = forUser
	}
	r.cut = b.place.Missing.Expired()
	r.open = b.place.Open()
	r.notes = notes
	r.trouble = b.trouble
	for _, p := range b.all {
		if p.Name == b.place.Name || (p.Private() && len(p.Messages) == 0) {
			t.older.add(t.host, &rule, p)
		}
	}
	for _, p := range b.unread {
		if p.Open() && !p.Private() && rule.Wants(p.Name) {
			r.openRooms = append(r.openRooms, p.Name)
		}
	}
	markerStays := len(r.forUser) == 0 && (r.old == len(r.last) || t.staysOnScreen(r.last, r.last[r.old].ID, notes))
	for _, p := range append(slices.Clip(b.others), b.place) {
		if rule.Missed(p).Expired() && !isConversation(p.Name) && (p.Name != b.place.Name || !markerStays) {
			r.cutRooms = append(r.cutRooms, p.Name)
		}
	}
	return r
}

// lastOf returns a recap of the last old and new messages. The first new ones count as old if they are
// the user's own, so that they appear above the marker.
func (t *Timeline) lastOf(old, news []post, limit int) (r recap) {
	byID := func(a, b post) int { return a.ID.Compare(b.ID) }
	slices.SortFunc(news, byID)
	for i := range news {
		if news[i].From != t.who() && !news[i].Deleted() {
			r.missed++
		}
	}
	all := slices.Concat(old, news)
	r.last = all[max(0, len(all)-limit):]
	for r.old = max(0, len(r.last)-len(news)); r.old < len(r.last) && r.last[r.old].From == t.who(); {
		r.old++
	}
	slices.SortFunc(r.last[:r.old], byID)
	return r
}

// staysOnScreen reports whether a message is among some that are drawn, and is not scrolled away by the
// ones after it and some notes.
func (t *Timeline) staysOnScreen(drawn []post, message id.Event, notes []string) bool {
	at := slices.IndexFunc(drawn, func(p post) bool { return p.ID == message })
	if at < 0 {
		return false
	}
	texts := slices.Clone(notes)
	for _, p := range drawn[at:] {
		if p.Answers != "" {
			p.Text = "\n" + p.Text // the row of the quote
		}
		texts = append(texts, p.Text)
	}
	return t.screen.Holds(texts)
}

// marker returns the text above the first new message. news says what the messages are, such as
// "3 messages since you left". plain reports that it says nothing more.
func (t *Timeline) marker(r *recap, news *lang.Phrase) (text string, plain bool) {
	shown, line := 0, news
	for _, p := range r.last[r.old:] {
		if p.From != t.who() && !p.Deleted() {
			shown++
		}
	}
	if r.missed > shown {
		line = lang.New("%s, here the last %d; /history %d", line, shown, r.missed)
	}
	if r.cut {
		line = lang.New("%s; older ones are no longer kept", line)
	}
	return line.In(t.screen.Prefs.Lang), line == news
}

// showRecap shows the last messages, with a marker above the first new one. needed reports that the marker
// says something even as the first line.
func (t *Timeline) showRecap(r recap, news *lang.Phrase, needed bool) {
	if r.cut && r.missed == 0 {
		t.markMissing()
	}
	for i := range r.last {
		if i == r.old && r.missed > 0 {
			if text, plain := t.marker(&r, news); !plain || needed || i > 0 || r.missed >= maxRecap {
				t.screen.Marker(text)
			}
		}
		t.message(&r.last[i])
	}
	for _, text := range r.notes {
		t.screen.Answer(text)
	}
	t.showForUser(r.forUser, len(r.forUser))
	if len(r.cutRooms) > 0 {
		t.screen.Answer(t.screen.Text("Older unread messages of %s are no longer kept.", someOf(r.cutRooms)))
	}
	if r.trouble != nil {
		t.screen.Answer(r.trouble.In(t.screen.Prefs.Lang))
	}
	if len(r.openRooms) > 0 {
		t.screen.Answer(t.screen.Text("Older unread messages of %s have not been searched for mentions yet. They are searched once you are there, and stay unread until then.",
			someOf(r.openRooms)))
	}
}

func (t *Timeline) markMissing() {
	t.screen.Marker(t.screen.Text("messages may be missing: the history does not reach back to here"))
}

// someOf lists the first few rooms.
func someOf(rooms []string) string {
	if len(rooms) > maxCut {
		return strings.Join(rooms[:maxCut], " ") + " ..."
	}
	return strings.Join(rooms, " ")
}

// listed returns which of the messages for the user are listed. One busy place does not push out the others.
func (t *Timeline) listed(all []post) []post {
	several := slices.ContainsFunc(all, func(p post) bool { return p.place != all[0].place })
	if several && !t.staysOnScreen(all, all[0].ID, nil) {
		later := map[string]int{}
		for _, p := range all {
			later[p.place]++
		}
		all = slices.DeleteFunc(slices.Clone(all), func(p post) bool {
			later[p.place]--
			return later[p.place] >= maxEach
		})
	}
	return all[max(0, len(all)-maxForUser):]
}

// showForUser lists messages that are meant for the user. They come last, so that nothing scrolls them away.
// They are the newest of n.
func (t *Timeline) showForUser(all []post, n int) {
	if len(all) == 0 {
		return
	}
	shown := t.listed(all)
	t.screen.Marker(t.screen.Text("for you"))
	for i := range shown {
		shown[i].listed = true
		t.message(&shown[i])
	}
	if len(shown) < n {
		t.screen.Marker(t.screen.Text("%s for you, here %d of them; /mentions %d", lang.Count(n, "message"), len(shown), n))
	} else {
		t.screen.Marker(t.screen.Text("%s for you; /mentions", lang.Count(len(all), "message")))
	}
}

// holdBack keeps the conversations unread of which a recap leaves out older messages, so that showing
// the newer ones does not mark those as read.
func (t *Timeline) holdBack(b backlog, r recap) {
	shown := map[id.Event]bool{}
	for _, p := range slices.Concat(r.last, t.listed(r.forUser)) {
		shown[p.ID] = true
	}
	rule := t.rule()
	t.unread = unread{places: map[string]unreadPlace{}}
	older := func(m history.Message) bool { return rule.Heard(&m) && !shown[m.ID] }
	for _, p := range b.unread {
		if isConversation(p.Name) && (p.Missing.Expired() || (p.Open() && len(p.Messages) > 0) || slices.ContainsFunc(p.Messages, older)) {
			t.unread.places[p.Name] = unreadPlace{n: 1}
		}
	}
}
