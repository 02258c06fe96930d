package timeline

import (
	"cmp"
	"strconv"
	"strings"

	"moniker/fsm"
	"moniker/fsm/history"
	"moniker/fsm/turn"
	"moniker/sshfront/chat"
	"moniker/sshfront/internal/host"
	"moniker/sshfront/internal/screen"
	"moniker/sshfront/internal/texts"
	"moniker/sshfront/render"
)

// post is a message and its place.
type post struct {
	place string
	history.Message
	fresh  bool     // it has just been said, so the bell may ring
	edited string   // the time of the message, if this shows that it has just been edited
	bold   []string // words that a search has found
}

// set makes p the message of an event.
func (p *post) set(e *turn.Event) {
	p.place, p.fresh = e.Place, e.Kind == turn.Said
	p.ID, p.Wall, p.From, p.Nick, p.To, p.ToNick, p.Emote, p.Text = e.ID, e.Wall, e.Identity, e.Nick, e.To, e.ToNick, e.Emote, e.Text
	p.Verbatim = e.Verbatim
}

// said shows a new message. One in a place that the user does not look at is counted, and shown as
// well if it is private or mentions the user. A private message is read by that, unless an earlier
// one is unread. With a focus, such messages are only counted.
func (t *Timeline) said(e *turn.Event) {
	var p post
	p.set(e)
	mine, private := e.Identity == t.who(), e.To != ""
	if e.Place == t.Place || private && mine {
		t.message(&p)
		return
	}
	if mine || !private && !t.unread.counts(e.Place) {
		return
	}
	named := t.mentioned(&p)
	if !private || t.unread.of(e.Place) > 0 || t.Focus {
		t.unread.add(e.Place, p.Message, named)
	}
	if !t.Focus && (private || named) {
		t.message(&p)
	}
}

// Found shows the messages that a command has found.
func (t *Timeline) Found(all []chat.Said, bold []string) {
	for _, m := range all {
		t.message(&post{place: m.Place, Message: m.Message, bold: bold})
	}
}

// message shows a message if the user may read its place. It counts as read then, unless an
// earlier one in the same place has not been shown.
func (t *Timeline) message(p *post) {
	if !p.fresh && !t.user.Access.Reads(p.place) { // the reader has just checked a fresh one
		return
	}
	own, private := p.From == t.who(), p.To != ""
	var m screen.Message // it is filled in place, because this runs for each reader of each message
	m.Name, m.By, m.At, m.Bold = p.Nick, string(p.From), p.Wall, p.bold
	m.Reader, m.Own, m.Mentioned = t.user.Name().Display, own, !own && t.mentioned(p)
	m.Text, m.Note = p.textAndNote()
	m.Verbatim = p.Verbatim
	switch {
	case private && own:
		m.Name, m.Bare = "[to "+p.ToNick+"]", true
	case private:
		m.Name = "[" + p.Nick + "]"
	case p.Emote:
		m.Name, m.Text = "*", p.Nick+" "+m.Text
	}
	if private && p.Emote {
		m.Text = "* " + p.Nick + " " + m.Text
	}
	elsewhere := p.place != t.Place && (!private || t.unread.of(p.place) > 0)
	if elsewhere && !private {
		m.Name = p.place + " " + m.Name
	}
	if private && !own && p.ID.After(t.Wrote.At) {
		t.Wrote = chat.Wrote{From: p.From, Nick: p.Nick, At: p.ID}
	}
	t.screen.Message(&m)
	if p.fresh && !own {
		t.screen.Ring(m.Mentioned || private)
	}
	if !elsewhere && p.edited == "" {
		t.screen.MarkRead(p.place, p.ID)
		t.Seen = t.Seen.With(p.place, p.ID)
	}
}

// mentioned reports whether a message mentions the user.
func (t *Timeline) mentioned(p *post) bool {
	place, search := p.place, render.MentionSearch{Name: t.user.Name().Display}
	return search.In(p.Text, p.Verbatim, func(longer string) bool { return inPlace(t.host, place, longer) })
}

// inPlace reports whether a user with a name is in a place.
func inPlace(h *host.Host, place, name string) (is bool) {
	h.View(func(st *fsm.State) { is = chat.Present(st, place, name) })
	return is
}

// inView reports whether the user is shown what happens to the messages of a place: they look at
// it, or it is a conversation and they have no focus.
func (t *Timeline) inView(place string) bool {
	_, private := chat.Partner(place, t.who())
	return place == t.Place || private && !t.Focus
}

// original returns the message that an event is about, or zero if it is not kept.
func (t *Timeline) original(e *turn.Event) (m history.Message) {
	t.host.View(func(st *fsm.State) { m, _ = host.Message(st, e.Place, e.Of) })
	return m
}

// amended shows that a message was edited or deleted. The old line stays on the screen, so the
// new one has the time of the message.
func (t *Timeline) amended(e *turn.Event) {
	if !t.inView(e.Place) || e.Place != t.Place && t.unread.of(e.Place) > 0 {
		return // the user reads the new text when they go there
	}
	switch at := t.screen.Clock(t.original(e).Wall); {
	case e.Text != "":
		p := post{edited: at}
		p.set(e)
		t.message(&p)
	case e.By != "":
		t.screen.SystemAt(e.Wall, e.Old+" deleted what "+e.Nick+" said at "+at, false)
	case e.Identity == t.who():
		t.screen.Answer("What you said at " + at + " is deleted.")
	default:
		t.screen.SystemAt(e.Wall, e.Nick+" deleted what they said at "+at, false)
	}
}

// cleared shows that an operator deleted many messages of a user at once.
func (t *Timeline) cleared(e *turn.Event) {
	t.recount()
	if e.Place == t.Place {
		n, _ := strconv.Atoi(e.Text)
		t.screen.SystemAt(e.Wall, cmp.Or(e.ByNick, "An operator")+" deleted "+render.Plural(n, "message")+" of "+e.Nick, false)
	}
}

// reacted shows a reaction, unless its message has been deleted.
func (t *Timeline) reacted(e *turn.Event) {
	if !t.inView(e.Place) || t.screen.Prefs.Row.Ignoring(e.To) {
		return
	}
	if m := t.original(e); !m.Deleted() {
		t.screen.Reaction(e, m.Text)
	}
}

// textAndNote returns the text of a message, and in brackets that it was edited and what others
// think of it.
func (p *post) textAndNote() (text, note string) {
	if p.Deleted() {
		return "(deleted)", ""
	}
	var notes []string
	switch {
	case p.edited != "":
		notes = append(notes, "edited, "+p.edited)
	case p.Edited:
		notes = append(notes, "edited")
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
