package irc

import (
	"cmp"
	"slices"

	"github.com/ergochat/irc-go/ircmsg"

	"moniker/fsm/id"
	"moniker/sshfront/bot/client"
	"moniker/sshfront/chat/record"
)

// consumeLocalEcho reports whether the client already displayed e when it sent the message. It discards the local
// echo records up to and including e.
func (s *session) consumeLocalEcho(e client.Event) bool {
	at := parseEventID(e.ID)
	is := slices.Contains(s.locallyEchoed, at)
	s.locallyEchoed = slices.DeleteFunc(s.locallyEchoed, func(sent id.Event) bool { return !sent.After(at) })
	return is
}

// conversationPartner returns the nickname and identity of the other user in a direct message event.
func (s *session) conversationPartner(e client.Event) (name, owner string) {
	if e.Owner == s.owner {
		return e.To, e.ToOwner
	}
	return e.Nick, e.Owner
}

// messageTarget returns the IRC target for a message event, which is the channel or the recipient's nick.
func (s *session) messageTarget(e client.Event) string {
	switch {
	case !e.Private:
		return e.Room
	case e.Owner != s.owner:
		return s.nick()
	}
	name, owner := s.conversationPartner(e)
	return nickFromHostmask(s.bindNickToDMPartner(name, owner))
}

// showNewMessage shows a live or replayed message, unless the client has already echoed it locally.
func (s *session) showNewMessage(e client.Event) {
	if e.Private {
		name, owner := s.conversationPartner(e)
		s.bindNickToDMPartner(name, owner) // pin the partner even if the message was echoed locally
	}
	if s.consumeLocalEcho(e) {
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

// showEdit shows an edited message as a NOTICE, so that a bot does not mistake the text for a new command.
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

// sendText sends a message as one multiline batch if possible. Otherwise it sends separate lines, and only the first
// line carries the msgid.
func (s *session) sendText(command string, e client.Event) {
	source, target := s.authorHostmask(e), s.messageTarget(e)
	if e.Emote && command == "NOTICE" { // write the emote as plain text, because clients would treat a CTCP ACTION inside a NOTICE as a CTCP reply
		e.Text, e.Emote = "* "+nickFromHostmask(source)+" "+e.Text, false
	}
	// append the user's nick, because IRC clients highlight only messages that contain it
	if e.Mention && !e.Private && !s.bot && !containsNick(e.Text, s.nick()) {
		e.Text += " (cc " + s.nick() + ")"
	}
	// always quote the original message, because the bridge cannot tell whether the client displays replies itself
	if q := e.Quote; q != (client.Quote{}) && e.Owner != s.owner {
		q.Text, _ = cutNoticeMark(q.Text)
		quote := "↳ " + cmp.Or(q.Missing, toIRCNick(q.Nick)+": "+splitText(q.Text, noticeSize/3)[0].text)
		m := makeLine(source, "NOTICE", target, quote)
		m.SetTag("time", formatServerTime(e.At()))
		s.send(m)
	}
	begin, end := "", ""
	if e.Emote {
		begin, end = "\x01ACTION ", "\x01"
	}
	all := splitText(e.Text, maxBody-len(":"+source+" "+command+" "+target+" :"+begin+end+"\r\n"))
	if len(all) > 1 && !e.Emote && s.caps[capMultiline] && s.caps[capBatch] {
		s.sendBatch(withMessageTags(e, eventLine(e, source, "BATCH", capMultiline, target)), func() {
			for _, p := range all {
				m := makeLine(source, command, target, p.text)
				m.SetTag("time", formatServerTime(e.At()))
				if p.continues {
					m.SetTag(tagConcat, "")
				}
				s.send(m)
			}
		})
		return
	}
	all = slices.DeleteFunc(all, func(p textChunk) bool { return p.text == "" }) // only a batch may contain empty lines
	for i, p := range all {
		m := withMessageTags(e, eventLine(e, source, command, target, begin+p.text+end))
		if i > 0 {
			m.DeleteTag("msgid")
		}
		s.send(m)
	}
}

// withMessageTags returns m with the bot and reply tags that apply to e.
func withMessageTags(e client.Event, m ircmsg.Message) ircmsg.Message {
	if e.Bot {
		m.SetTag("bot", "")
	}
	if e.ReplyTo != "" {
		m.UpdateTags(map[string]string{"+reply": e.ReplyTo, "+draft/reply": e.ReplyTo})
	}
	return m
}

// maxEdits limits how many edit msgids a session remembers. They are needed to redact the edit lines when their
// message is deleted.
const maxEdits = 1000

func (s *session) showDeletion(e client.Event) {
	s.recordDelivery(e)
	if !s.caps[capRedaction] {
		s.sendNotice(e.Room, "A message of "+toIRCNick(e.Nick)+" was deleted"+formatActorAndReason(e))
		return
	}
	source, target := s.actorHostmask(e), s.messageTarget(e)
	if e.Private {
		source = s.authorHostmask(e)
	}
	s.send(eventLine(e, source, "REDACT", target, e.Of))
	for _, shown := range s.edits {
		if messageIDFromMsgid(shown) == e.Of {
			s.send(makeLine(source, "REDACT", target, shown))
		}
	}
}

// showReaction sends a reaction as a TAGMSG. Clients without message-tags get no fallback notice, because reactions
// should be unobtrusive.
func (s *session) showReaction(e client.Event) {
	if s.consumeLocalEcho(e) || !s.caps[capTags] {
		return
	}
	target := s.messageTarget(e)
	if e.Private && e.Owner == s.owner && e.ToOwner == s.owner { // the event does not identify the conversation partner, so use the target of the client's command
		target = s.out.reactionTarget
		if s.out.unsolicited || target == "" {
			return
		}
	}
	e.ReplyTo = e.Of
	m, tag := withMessageTags(e, eventLine(e, s.authorHostmask(e), "TAGMSG", target)), "+draft/react"
	if e.Event == record.Unreacted {
		tag = "+draft/unreact"
	}
	m.SetTag(tag, e.Text)
	s.send(m)
}
