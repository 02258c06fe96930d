package timeline

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"

	"moniker/fsm"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/turn"
	"moniker/sshfront/chat"
	"moniker/sshfront/internal/host"
	"moniker/sshfront/internal/mention"
	"moniker/sshfront/internal/past"
	"moniker/sshfront/internal/screen"
	"moniker/sshfront/internal/texts"
	"moniker/sshfront/lang"
	"moniker/sshfront/record"
)

// post is a message and its place.
type post struct {
	place string
	history.Message
	missed bool         // it came while the terminal had no events, so it may ring if it is for the user
	listed bool         // it stands in a list of several places, so it names its room
	fresh  bool         // it has just been said, so the bell may ring
	edited string       // the time of the message, if this shows that it has just been edited
	bold   []string     // words that a search has found
	number int          // of a hit of a search; 0 for other messages
	quoter *host.Quoter // of its page; may be nil

	// These are set when it is printed.
	forUser bool
	row     screen.Row // only if forUser
}

// set makes p the message of an event.
func (p *post) set(e *turn.Event) {
	p.place, p.fresh = e.Place, e.Kind == turn.Said
	p.ID = e.ID
	p.Wall = e.Wall
	p.From = e.Identity
	p.Nick = e.Nick
	p.To = e.To
	p.ToNick = e.ToNick
	p.Emote = e.Emote
	p.Text = e.Text
	p.Verbatim, p.Here = e.Verbatim, e.Here
	if p.fresh {
		p.ReplyTo, p.Answers = e.Of, e.Answers
	}
}

// said shows a new message. One in a place that the user does not look at is counted, and shown as
// well if it is private or mentions the user. With a focus, such messages are only counted.
func (t *Timeline) said(e *turn.Event) {
	var p post
	p.set(e)
	mine, private := e.Identity == t.who(), e.To != ""
	switch {
	case e.Place == t.Place:
		t.message(&p)
		t.awaitKey(&p)
		t.readHere(p.ID)
	case private && mine:
		t.message(&p)
		t.readElsewhere(e.Place, p.ID, nil)
	case private || t.unread.counts(e.Place):
		rule := t.rule()
		weight := rule.Weigh(e.Place, &p.Message)
		t.unread.add(e.Place, &p.Message, weight)
		if !t.Focus && weight == mention.ForUser {
			t.message(&p)
			t.awaitKey(&p)
		}
	}
}

// Found shows the messages that a command has found. At a terminal, the hits of a search have their numbers.
func (t *Timeline) Found(out chat.Outcome) {
	before := t.sight
	t.bookmark = cmp.Or(out.Bookmark, t.bookmark)
	t.Searched = cmp.Or(out.Search, t.Searched)
	quoter := host.Quoter{Client: t.user.Client(), Page: out.Shown}
	all := make([]post, len(out.Shown))
	for i, m := range out.Shown {
		all[i] = post{place: m.Place, Message: m.Message, bold: out.Bold, quoter: &quoter}
		if out.Search != nil {
			all[i].number = out.Search.Number(m.ID)
		}
		t.message(&all[i])
	}
	t.afterListing(before, all)
	if len(all) > 0 && t.live {
		t.markSeen(all)
		t.readHere(id.Event{})
		t.keepFirstRoom()
	}
	if out.ListUnread {
		t.startSearch()
	}
}

// message prints a message if the user may read its place. It moves no read position.
func (t *Timeline) message(p *post) {
	if !p.fresh && !t.user.Access.Reads(p.place) { // the reader has just checked a fresh one
		return
	}
	own, private := p.From == t.who(), p.To != ""
	var m screen.Message // it is filled in place, because this runs for each reader of each message
	m.Name = p.Nick
	m.By = string(p.From)
	m.At = p.Wall
	m.Bold = p.bold
	m.Reader = t.user.Name().Display
	m.Own = own
	m.Mentioned = t.mentioned(p)
	if len(p.Reactions) > 0 {
		p.Reactions = past.HeardReactions(p.Reactions, t.screen.Prefs.Row)
	}
	m.Text, m.Note = p.textAndNote(t.screen.Prefs.Lang)
	if p.number > 0 && !t.screen.Plain() {
		m.Note = strings.TrimSpace(m.Note + " [" + strconv.Itoa(p.number) + "]")
	}
	m.Verbatim = p.Verbatim
	if p.Answers != "" && !p.Deleted() {
		m.QuoteBy, m.Quote = t.quote(p)
	}
	switch {
	case private && own:
		m.Name, m.Bare = t.screen.Text("[to %s]", p.ToNick), true
	case private:
		m.Name = "[" + p.Nick + "]"
	case p.Emote:
		m.Name, m.Text = "*", p.Nick+" "+m.Text
	}
	if private && p.Emote {
		m.Text = "* " + p.Nick + " " + m.Text
	}
	elsewhere := p.place != t.Place
	if (elsewhere || p.listed) && !private {
		m.Name = p.place + " " + m.Name
	}
	if private && !own && p.ID.After(t.Wrote.At) {
		t.changes.Writer = t.changes.Writer || p.From != t.Wrote.From
		t.Wrote = chat.Wrote{From: p.From, Nick: p.Nick, At: p.ID}
	}
	if m.Mentioned || private {
		rule := t.rule()
		p.forUser = rule.WeighAs(p.place, &p.Message, m.Mentioned) == mention.ForUser
	}
	if p.forUser {
		p.row = t.screen.TrackedMessage(&m)
		t.Printed.add(&p.Message)
	} else {
		t.screen.Message(&m)
	}
	t.recordLowest(p)
	if !own || m.Mentioned {
		t.alerter.alert(p, m.Mentioned || private, elsewhere)
	}
}

// recordLowest records a message that has just been shown, because a command without a pick may mean it.
func (t *Timeline) recordLowest(p *post) {
	switch {
	case p.Deleted():
	case p.From == t.who():
		t.sight.Own = p.ID
	case p.To != "":
		t.sight.Other = p.ID
		t.sight.Private = t.sight.Private.Max(p.ID)
	default:
		t.sight.Other = p.ID
	}
}

// afterListing restores the lowest messages from before a listing that has ended in the user's place. So a listing can put
// the target of a command in doubt, but never ends a doubt.
func (t *Timeline) afterListing(before chat.Target, listed []post) {
	for _, m := range listed {
		switch {
		case m.place != t.Place:
		case m.ID == t.sight.Own:
			t.sight.Own = before.Own
		case m.ID == t.sight.Other:
			t.sight.Other = before.Other
		}
	}
}

// quote returns the author and the text of the message that a reply answers, or why they are not shown.
func (t *Timeline) quote(p *post) (by, text string) {
	quoter := p.quoter
	if quoter == nil { // a fresh message goes to all readers of its place at once, so they do not ask the archive
		quoter = &host.Quoter{Client: t.user.Client(), StateOnly: p.fresh}
	}
	q := quoter.Quote(p.place, p.ReplyTo)
	switch q.Missing {
	case record.Deleted:
		return "", t.screen.Text("(deleted)")
	case record.Ignored:
		return "", t.screen.Text("(a user whom you ignore)")
	case record.NotKept:
		if quoter.StateOnly {
			return "", t.screen.Text("(an older message)")
		}
		return "", t.screen.Text("(no longer kept)")
	}
	return q.Nick, q.Text
}

// mentioned reports whether a message mentions the user.
func (t *Timeline) mentioned(p *post) bool {
	rule := t.rule()
	return rule.Mentions(p.place, &p.Message)
}

// original returns the message that an event is about, or zero if it is not kept.
func (t *Timeline) original(e *turn.Event) (m history.Message) {
	t.host.View(func(st *fsm.State) { m, _ = st.History().Find(e.Place, e.Of) })
	return m
}

// amended shows that a message was edited or deleted. The old line stays on the screen, so the
// new one has the time of the message. An edit that adds a mention is shown as a new mention is.
func (t *Timeline) amended(e *turn.Event) {
	var p post
	p.set(e)
	m := t.original(e)
	p.ID = e.Of
	p.ReplyTo = m.ReplyTo
	p.Answers = m.Answers
	rule := t.rule()
	mentions := t.unread.counts(e.Place) && e.To == "" && rule.Weigh(e.Place, &p.Message) == mention.ForUser
	t.unread.amended(e, mentions)
	if !t.follows(e.Place, &p.Message) || !t.admitChange(e) {
		return // findChanges finds it when the user is back
	}
	if e.Text == "" && e.Place == t.Place && e.Session != t.user.Seat().Holds().Session {
		t.Deleted = e.ID
	}
	switch at := t.screen.Clock(m.Wall); {
	case e.Text != "":
		p.edited = at
		t.message(&p)
		t.awaitKey(&p)
	case m.Wall == 0 && e.By == "" && e.Identity == t.who(): // the state does not have its time
		t.screen.Answer(t.screen.Text("An old message of yours is deleted."))
	case m.Wall == 0 && e.By == "":
		t.screen.SystemAt(e.Wall, t.screen.Text("%s deleted an old message of their own", e.Nick), false)
	case m.Wall == 0:
		t.screen.SystemAt(e.Wall, t.screen.Text("%s deleted an old message of %s", e.Old, e.Nick), false)
	case e.Place != t.Place && !isConversation(e.Place):
		t.showDeleted([]post{{place: e.Place, Message: m}})
	case e.By != "":
		t.screen.SystemAt(e.Wall, t.screen.Text("%s deleted what %s said at %s", e.Old, e.Nick, at), false)
	case e.Identity == t.who():
		t.screen.Answer(t.screen.Text("What you said at %s is deleted.", at))
	default:
		t.screen.SystemAt(e.Wall, t.screen.Text("%s deleted what they said at %s", e.Nick, at), false)
	}
	if e.Identity == t.who() || e.By == t.who() {
		t.locate(e)
	}
}

// locate shows which message was edited or deleted, because many may have the same time. The old text is
// gone, so it quotes the message before. An edit of the author's last message needs no such line.
func (t *Timeline) locate(e *turn.Event) {
	const cells = 40
	var all []history.Message
	t.host.View(func(st *fsm.State) {
		if t.user.Client().Reads(st, e.Place) {
			all = st.History().Last(e.Place, math.MaxInt)
		}
	})
	at := slices.IndexFunc(all, func(m history.Message) bool { return m.ID == e.Of })
	newer := func(m history.Message) bool { return m.From == e.Identity && !m.Deleted() && e.ID.After(m.ID) }
	if at < 0 || (e.Text != "" && !slices.ContainsFunc(all[at+1:], newer)) {
		return
	}
	for _, m := range slices.Backward(all[:at]) {
		if !m.Deleted() && !t.screen.Prefs.Row.Ignoring(m.From) {
			t.screen.SystemAt(e.Wall, t.screen.Text("That was the message after %s: %s", m.Nick, t.screen.Excerpt(m.Text, cells)), false)
			return
		}
	}
	t.screen.SystemAt(e.Wall, t.screen.Text("That was the oldest message here."), false)
}

// cleared shows that an operator deleted many messages of a user at once. In another room, a printed mention must be gone.
func (t *Timeline) cleared(e *turn.Event) {
	t.unread.erased(e.Place)
	n, _ := strconv.Atoi(e.Text)
	text := t.screen.Text("%s deleted %s of %s", cmp.Or(e.ByNick, t.screen.Text("An operator")), lang.Count(n, "message"), e.Nick)
	switch {
	case e.Place == t.Place:
		t.Deleted = e.ID
		t.screen.SystemAt(e.Wall, text, false)
	case !t.Focus && t.dropErasedMentions():
		t.screen.SystemAt(e.Wall, e.Place+": "+text, false)
	}
}

// erased follows the erasure of a person or a room, which may have taken unread messages and an ignored user.
func (t *Timeline) erased(e *turn.Event) {
	t.LoadPrefs()
	t.unread.erased(e.Place)
	if e.Place == "" || e.Place == t.Place {
		t.Deleted = e.ID
	}
}

// reacted shows a reaction, unless its message has been deleted.
func (t *Timeline) reacted(e *turn.Event) {
	if (e.Place != t.Place && !isConversation(e.Place)) || !t.admitChange(e) || t.screen.Prefs.Row.Ignoring(e.To) {
		return
	}
	if m := t.original(e); !m.Deleted() {
		t.screen.Reaction(e, m.Text)
	}
}

// textAndNote returns the text of a message, and in brackets that it was edited and what others
// think of it.
func (p *post) textAndNote(l lang.Lang) (text, note string) {
	if p.Deleted() {
		return l.Text("(deleted)"), ""
	}
	var notes []string
	switch {
	case p.edited != "":
		notes = append(notes, l.Text("edited, %s", p.edited))
	case p.Edited:
		notes = append(notes, l.Text("edited"))
	}
	for _, r := range p.Reactions {
		if n := len(r.Who); n > 1 {
			notes = append(notes, r.Text+" ×"+texts.Count(n))
		} else {
			notes = append(notes, r.Text)
		}
	}
	if notes == nil {
		return p.Text, ""
	}
	return p.Text, "(" + strings.Join(notes, "; ") + ")"
}
