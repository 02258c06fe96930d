package session

import (
	"strings"

	"moniker/fsm"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/turn"
	"moniker/sshfront/chat"
	"moniker/sshfront/render"
)

const narrowest = 40 // cells; on a narrower terminal the prompt is short

// view is which place the user looks at, and what they have been shown.
type view struct {
	where
	feed Feed
	at   uint64   // the cursor in feed
	past id.Event // no event between it and at concerns the session
	live bool     // the session follows feed

	listener listener

	seen  []mark     // the newest message shown of each place
	wrote chat.Wrote // who sent the user a private message last
	left  departure  // the last room that they left
	came  struct {   // the last join that they were told of
		index id.Index
		who   id.Identity
	}
}

// where is the place that a user looks at.
type where struct {
	place string // a room, or a conversation of two
	room  string // place, or the room to go back to from a conversation
	with  string // the other name of a conversation, as the prompt shows it; empty in a room
	focus bool   // nothing of other places is shown
}

func inRoom(name string) where { return where{place: name, room: name} }

// to returns where a user is who goes to a room, or to the conversation with a name. It ends
// the focus.
func (w where) to(place, with string) where {
	if with == "" {
		return inRoom(place)
	}
	return where{place: place, room: w.room, with: with}
}

func (w where) title() string {
	if w.with != "" {
		return "@" + w.with
	}
	return w.place
}

// post is a message and its place.
type post struct {
	place string
	history.Message
	again string // the time of the message, if this shows that it has just been edited
}

// said returns a message of the history as a post.
func said(m history.Message, place string) post { return post{place: place, Message: m} }

// heard returns the message of an event as a post.
func heard(e *turn.Event) post {
	return post{place: e.Place, Message: history.Message{
		ID: e.ID, Wall: e.Wall, From: e.Identity, Nick: e.Nick, To: e.To, ToNick: e.ToNick, Emote: e.Emote, Text: e.Text,
	}}
}

// message shows a message if the user may read its place. It counts as read then, unless an
// earlier one in the same place has not been shown.
func (s *Session) message(p post) {
	if !s.access.reads(p.place) {
		return
	}
	s.screen.finishPresenceLine()
	v := &s.view
	own := p.From == s.client.who
	line := render.Said{Name: p.Nick, By: string(p.From)}
	line.Text, line.Note = p.textAndNote()
	switch {
	case p.To != "" && own:
		line.Name, line.Bare = "[to "+p.ToNick+"]", true
	case p.To != "":
		line.Name = "[" + p.Nick + "]"
	case p.Emote:
		line.Name, line.Text = "*", p.Nick+" "+line.Text
	}
	if p.To != "" && p.Emote {
		line.Text = "* " + p.Nick + " " + line.Text
	}
	away := p.place != v.place && (p.To == "" || s.unread.of(p.place) > 0)
	if away && p.To == "" {
		line.Name = p.place + " " + line.Name
	}
	named := byte(' ')
	if !own && s.mentioned(p) {
		named = '>'
	}
	if p.To == s.client.who && !own && p.ID.After(v.wrote.At) {
		v.wrote = chat.Wrote{From: p.From, Nick: p.Nick, At: p.ID}
	}
	line.Clock = s.screen.stamp(p.Wall)
	s.screen.style.Name = s.me.Display
	s.screen.above = s.host.drawn.Message(s.screen.above, &s.screen.style, line, named, own)
	if v.live && !own && p.again == "" {
		s.screen.ring(&s.prefs, named == '>' || p.To != "")
	}
	if !away && p.again == "" {
		m := mark{p.place, p.ID}
		s.screen.marks, v.seen = m.into(s.screen.marks), m.into(v.seen)
	}
}

// unseen counts a message in a place that the user does not look at. It is shown as well if
// it is private or mentions the user. A private message is read by that, unless an earlier
// one is unread. With a focus, messages are only counted.
func (s *Session) unseen(e *turn.Event) {
	if e.To == "" && !s.unread.counts(e.Place) || e.Identity == s.client.who {
		return
	}
	p := heard(e)
	named := s.mentioned(p)
	if e.To == "" || s.unread.of(e.Place) > 0 || s.view.focus {
		s.unread.add(e.Place, p.Message, named)
	}
	if !s.view.focus && (e.To != "" || named) {
		s.message(p)
	}
}

// mentioned reports whether a message mentions the user.
func (s *Session) mentioned(p post) bool {
	return render.Mentions(p.Text, s.me.Display, func(longer string) bool { return s.host.present(p.place, longer) })
}

// present reports whether a user with a name is in a place.
func (h *Host) present(place, name string) (is bool) {
	h.View(func(st *fsm.State) { is = chat.Present(st, place, name) })
	return is
}

// found shows the messages that a command has found. They neither ring nor count as new.
func (s *Session) found(out chat.Outcome) {
	v := &s.view
	live := v.live
	v.live, s.screen.style.Words = false, out.Bold
	for _, m := range out.Shown {
		s.message(said(m.Message, m.Place))
	}
	v.live, s.screen.style.Words = live, nil
}

// echo leaves a command in the scrollback, because its author sees it nowhere else.
func (s *Session) echo(text string) {
	if !s.term.Dumb() {
		s.screen.answer(s.promptText() + strings.ReplaceAll(text, "\n", "⏎"))
	}
}
