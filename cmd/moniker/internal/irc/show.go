package irc

import (
	"cmp"
	"slices"

	"github.com/ergochat/irc-go/ircmsg"

	"moniker/fsm/id"
	"moniker/sshfront/bot/client"
	"moniker/sshfront/record"
)

// isEcho reports whether the client has shown an event itself when it sent it.
func (s *session) isEcho(e client.Event) bool {
	at := eventID(e.ID)
	is := slices.Contains(s.sent, at)
	s.sent = slices.DeleteFunc(s.sent, func(sent id.Event) bool { return !sent.After(at) })
	return is
}

// partnerIn returns the other user of a private event.
func (s *session) partnerIn(e client.Event) (name, owner string) {
	if e.Owner == s.owner {
		return e.To, e.ToOwner
	}
	return e.Nick, e.Owner
}

// targetOf returns the target of a line about a message, whose source is the user of the event.
func (s *session) targetOf(e client.Event) string {
	switch {
	case !e.Private:
		return e.Room
	case e.Owner != s.owner:
		return s.nick()
	}
	name, owner := s.partnerIn(e)
	return nickIn(s.partnerOf(name, owner))
}

// showNew shows a message that the client has not asked for.
func (s *session) showNew(e client.Event) {
	if e.Private {
		name, owner := s.partnerIn(e)
		s.partnerOf(name, owner) // also if it is an echo
	}
	if s.isEcho(e) {
		s.recordDelivery(e)
	} else {
		s.showMessage(e)
	}
}

func (s *session) showMessage(e client.Event) {
	if e.Deleted {
		return
	}
	command, shown := "PRIVMSG", e
	if text, marked := cutNoticeMark(e.Text); marked {
		command, shown.Text = "NOTICE", text
	}
	s.sendText(command, shown)
	s.recordDelivery(e)
}

// showEdit sends a NOTICE, so that a bot does not take the text for a new command.
func (s *session) showEdit(e client.Event) {
	s.recordDelivery(e)
	if e.ID != "" {
		e.ID = editMsgid(e.ID, e.Of)
		s.edits = append(s.edits[max(0, len(s.edits)-maxEdits):], e.ID)
	}
	e.Text, _ = cutNoticeMark(e.Text)
	e.Text, e.ReplyTo = e.Text+" (edited)", e.Of
	s.sendText("NOTICE", e)
}

// sendText sends a message as one batch, or else as lines of which the first has its id.
func (s *session) sendText(command string, e client.Event) {
	source, target := s.authorOf(e), s.targetOf(e)
	if e.Emote && command == "NOTICE" { // ACTION would be the answer to a CTCP
		e.Text, e.Emote = "* "+nickIn(source)+" "+e.Text, false
	}
	if e.Mention && !e.Private && !s.bot && !hasNick(e.Text, s.nick()) { // a client highlights only its nick
		e.Text += " (cc " + s.nick() + ")"
	}
	if q := e.Quote; q != (client.Quote{}) && e.Owner != s.owner { // no capability says that a client draws replies
		q.Text, _ = cutNoticeMark(q.Text)
		quote := "↳ " + cmp.Or(q.Missing, toNick(q.Nick)+": "+pieces(q.Text, noticeSize/3)[0].text)
		m := from(source, "NOTICE", target, quote)
		m.SetTag("time", stamp(e.At()))
		s.send(m)
	}
	begin, end := "", ""
	if e.Emote {
		begin, end = "\x01ACTION ", "\x01"
	}
	all := pieces(e.Text, maxBody-len(":"+source+" "+command+" "+target+" :"+begin+end+"\r\n"))
	if len(all) > 1 && !e.Emote && s.caps[capMultiline] && s.caps[capBatch] {
		s.inBatch(tagged(e, about(e, source, "BATCH", capMultiline, target)), func() {
			for _, p := range all {
				m := from(source, command, target, p.text)
				m.SetTag("time", stamp(e.At()))
				if p.continues {
					m.SetTag(tagConcat, "")
				}
				s.send(m)
			}
		})
		return
	}
	all = slices.DeleteFunc(all, func(p piece) bool { return p.text == "" }) // only a batch may have empty rows
	for i, p := range all {
		m := tagged(e, about(e, source, command, target, begin+p.text+end))
		if i > 0 {
			m.DeleteTag("msgid")
		}
		s.send(m)
	}
}

// tagged adds what else there is to know of a message.
func tagged(e client.Event, m ircmsg.Message) ircmsg.Message {
	if e.Bot {
		m.SetTag("bot", "")
	}
	if e.ReplyTo != "" {
		m.UpdateTags(map[string]string{"+reply": e.ReplyTo, "+draft/reply": e.ReplyTo})
	}
	return m
}

// maxEdits bounds the lines of edits that the bridge remembers, so that it can redact them with their message.
const maxEdits = 1000

func (s *session) showDeletion(e client.Event) {
	s.recordDelivery(e)
	if !s.caps[capRedaction] {
		s.notice(e.Room, "A message of "+toNick(e.Nick)+" was deleted"+because(e))
		return
	}
	source, target := s.actor(e), s.targetOf(e)
	if e.Private {
		source = s.authorOf(e)
	}
	s.send(about(e, source, "REDACT", target, e.Of))
	for _, shown := range s.edits {
		if messageOf(shown) == e.Of {
			s.send(from(source, "REDACT", target, shown))
		}
	}
}

// showReaction needs no notice for other clients, because a reaction is meant to be quiet.
func (s *session) showReaction(e client.Event) {
	if s.isEcho(e) || !s.caps[capTags] {
		return
	}
	target := s.targetOf(e)
	if e.Private && e.Owner == s.owner && e.ToOwner == s.owner { // the event does not name its conversation
		target = s.out.reactedIn
		if s.out.foreign || target == "" {
			return
		}
	}
	e.ReplyTo = e.Of
	m, tag := tagged(e, about(e, s.authorOf(e), "TAGMSG", target)), "+draft/react"
	if e.Event == record.Unreacted {
		tag = "+draft/unreact"
	}
	m.SetTag(tag, e.Text)
	s.send(m)
}
