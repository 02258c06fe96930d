package irc

import (
	"cmp"
	"slices"
	"strings"

	"github.com/ergochat/irc-go/ircmsg"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/sshfront/bot/client"
	"moniker/sshfront/chat"
	"moniker/sshfront/record"
)

const tagConcat = capMultiline + "-concat"

// requestIn returns a request for the place that a target names.
func (s *session) requestIn(do, target string) client.Request {
	if isChannel(target) {
		return client.Request{Do: do, Room: target}
	}
	r := client.Request{Do: do, To: nameIn(target)}
	if owner := s.roster.meant(r.To); owner != s.owner { // the roster keeps the user's first name
		r.ToOwner = owner
	}
	if s.roster.ownerApart(r.To) != "" {
		r.To = ""
	}
	return r
}

func (s *session) privmsg(l line) {
	switch {
	case l.param(0) == "":
		s.reply("411", "No recipient given ("+l.Command+")")
	case l.param(1) == "":
		s.reply("412", "No text to send")
	default:
		for target := range strings.SplitSeq(l.param(0), ",") {
			s.say(l, target, l.param(1))
		}
		s.readByWriting(l.Command, l.param(0), l.param(1))
	}
}

// say sends a message. Several lines are code or output, as they are when a terminal pastes them.
func (s *session) say(l line, target, body string) {
	r, ok := s.requestIn("say", target), false
	if r.Text, r.Emote, ok = toText(body); !ok {
		const why = "Not sent, because moniker has no CTCP but ACTION."
		if l.Command == "NOTICE" {
			s.notice(fold(r.Room), why)
		} else {
			s.reply("404", target, why)
		}
		return
	}
	if isService(r.To) {
		s.reply("401", target, "Not sent, because moniker has no services, and any user can take that name. Your SSH key has logged you in.")
		return
	}
	if r.To != "" && r.ToOwner != "" { // a NICK may come before the event of the message
		s.roster.pin(r.To, r.ToOwner)
	}
	r.ReplyTo, r.Verbatim = answered(l), chat.FormOf(r.Text) == fsm.Verbatim
	if !r.Verbatim {
		r.Text = s.roster.withNames(r.Text)
	}
	answer, err := s.cluster.Do(s.ctx, r)
	if code, _ := codeOf(err); r.ReplyTo != "" && (code == "no such message" || code == "too old" || code == "upgrade needed") {
		r.ReplyTo = "" // a tag may be dropped, and a text may not
		answer, err = s.cluster.Do(s.ctx, r)
	}
	switch code, _ := codeOf(err); {
	case err != nil && code == "": // the session ends
		s.giveBack("Perhaps not sent to "+target, r.Room, r.Text)
		return
	case err != nil && l.Command == "NOTICE": // it may get no error, so that two programs cannot answer each other for ever
		s.notice(fold(r.Room), "Not sent: "+s.reasonFor(r, err))
		return
	case err != nil:
		s.refused(l, r, err)
		return
	case l.Command == "MONIKER": // the client has not shown it
		s.catchUp(answer.ID)
	case !s.caps[capEcho]:
		s.sent = append(s.sent, eventID(answer.ID))
	case s.out.label != "":
		s.catchUp(answer.ID)
	}
	if answer.Text != "" && l.Command != "NOTICE" && (r.To == "" || !s.showAway(r.To)) {
		s.notice(fold(r.Room), answer.Text)
	}
}

// answered returns the message that a line answers or reacts to, or "".
func answered(l line) string {
	return idText(eventID(cmp.Or(l.tag("+reply"), l.tag("+draft/reply"))))
}

// tagmsg passes reactions on. CLIENTTAGDENY says that other tags are dropped.
func (s *session) tagmsg(l line) {
	for _, do := range []string{"react", "unreact"} {
		r := s.requestIn(do, l.param(0))
		r.Text, r.Of = l.tag("+draft/"+do), answered(l)
		if r.Text == "" {
			continue
		}
		if answer, ok := s.ask(l, r); ok && s.caps[capEcho] {
			s.catchUp(answer.ID)
		} else if ok {
			s.sent = append(s.sent, eventID(answer.ID))
		}
	}
}

func (s *session) redact(l line) {
	r := s.requestIn("delete", l.param(0))
	r.Of = l.param(1)
	if i := slices.IndexFunc(s.edits, func(e edit) bool { return e.id == r.Of }); i >= 0 {
		r.Of = s.edits[i].of
	}
	answer, err := s.cluster.Do(s.ctx, r)
	switch code, text := codeOf(err); {
	case code == "":
		s.catchUp(answer.ID)
	case code == "not in room", code == "no such name", code == "other owner", r.Room != "" && s.roster.channels[fold(r.Room)] == nil:
		s.fail("REDACT", "INVALID_TARGET", l.param(0), "You cannot delete messages there.")
	case code == "no such message", code == "bad request":
		s.fail("REDACT", "UNKNOWN_MSGID", l.param(0), r.Of, "There is no such message.")
	case code == "too old":
		s.fail("REDACT", "REDACT_WINDOW_EXPIRED", l.param(0), r.Of, "*", text)
	default:
		s.fail("REDACT", "REDACT_FORBIDDEN", l.param(0), r.Of, text)
	}
}

// draft is a message of several lines that the client has begun.
type draft struct {
	open    line   // the BATCH, with the label and the tags
	command string // of its lines
	text    string
	lines   int
	spoiled bool // a line was refused, so nothing is sent
}

func (d *draft) spoil() {
	if d != nil {
		d.spoiled = true
	}
}

func (s *session) batch(l line) {
	switch d := s.draft; {
	case d == nil && strings.HasPrefix(l.param(0), "+") && l.param(1) == capMultiline && l.param(2) != "":
		s.draft, s.out.label = &draft{open: l}, "" // the end of the batch is answered
	case d != nil && l.param(0) == "-"+d.open.param(0)[1:]:
		s.draft = nil
		if s.caps[capLabels] {
			s.out.label = d.open.tag("label")
		}
		if !d.spoiled {
			s.say(d.open, d.open.param(2), d.text)
			s.readByWriting(d.command, d.open.param(2), d.text)
		}
	default:
		d.spoil()
		s.fail("BATCH", "MULTILINE_INVALID", "Not sent. A batch is one message of the type "+capMultiline+".")
	}
}

func (s *session) addToDraft(l line) {
	d, text := s.draft, l.param(1)
	var why []string
	switch {
	case d == nil || "+"+l.tag("batch") != d.open.param(0) || (l.Command != "PRIVMSG" && l.Command != "NOTICE"):
		why = []string{"MULTILINE_INVALID", "Not sent, because the line belongs to no open batch."}
	case d.spoiled:
		return
	case fold(l.param(0)) != fold(d.open.param(2)):
		why = []string{"MULTILINE_INVALID_TARGET", d.open.param(2), l.param(0), "Not sent, because a line has another target."}
	case text == "" && l.HasTag(tagConcat):
		why = []string{"MULTILINE_INVALID", "Not sent, because an empty line cannot continue another."}
	case d.lines == maxBatchLines:
		why = []string{"MULTILINE_MAX_LINES", number(maxBatchLines), "Not sent, because the message has too many lines."}
	default:
		d.command = l.Command
		d.lines++
		if d.lines > 1 && !l.HasTag(tagConcat) {
			d.text += "\n"
		}
		d.text += text
		if len(d.text) <= maxBatchBytes {
			return
		}
		why = []string{"MULTILINE_MAX_BYTES", number(maxBatchBytes), "Not sent, because the message is too long."}
	}
	d.spoil()
	s.fail(append([]string{"BATCH"}, why...)...)
}

// giveBack shows a text that the end of the session has stopped.
func (s *session) giveBack(heading, channel, text string) {
	s.unsent++
	s.notice(fold(channel), heading+": "+text)
}

// giveBackWaiting shows the texts that still wait at the end of the session.
func (s *session) giveBackWaiting(lines <-chan line) {
	if d := s.draft; d != nil && !d.spoiled && d.text != "" {
		s.giveBack("Not sent to "+d.open.param(2), d.open.param(2), d.text)
	}
	for len(lines) > 0 {
		switch l := <-lines; {
		case l.Command == "PRIVMSG", l.Command == "NOTICE":
			s.giveBack("Not sent to "+l.param(0), l.param(0), l.param(1))
		case l.Command == "MONIKER":
			s.giveBack("Not done", "", "MONIKER "+l.rest)
		case isAct(l):
			s.giveBack("Not done", "", l.Command+" "+strings.Join(l.Params, " "))
		}
	}
}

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
	if !e.Deleted {
		s.sendText("PRIVMSG", e)
		s.recordDelivery(e)
	}
}

// showEdit sends a NOTICE, so that a bot does not take the text for a new command.
func (s *session) showEdit(e client.Event) {
	s.recordDelivery(e)
	if e.ID != "" {
		s.edits = append(s.edits[max(0, len(s.edits)-maxEdits):], edit{e.Of, e.ID})
	}
	if e.Emote { // in a NOTICE, ACTION would be the answer to a CTCP
		e.Text, e.Emote = "* "+nickIn(s.authorOf(e))+" "+e.Text, false
	}
	e.Text, e.ReplyTo = e.Text+" (edited)", e.Of
	s.sendText("NOTICE", e)
}

// sendText sends a message as one batch, or else as lines of which the first has its id.
func (s *session) sendText(command string, e client.Event) {
	source, target := s.authorOf(e), s.targetOf(e)
	if e.Mention && !e.Private && !s.bot && !hasNick(e.Text, s.nick()) { // a client highlights only its nick
		e.Text += " (cc " + s.nick() + ")"
	}
	if q := e.Quote; q != (client.Quote{}) && e.Owner != s.owner { // no capability says that a client draws replies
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
	for i, p := range all {
		m := tagged(e, about(e, source, command, target, begin+cmp.Or(p.text, " ")+end))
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

// edit is the line that has shown an edit of a message. The bridge remembers the last maxEdits.
type edit struct{ of, id string }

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
		if shown.of == e.Of {
			s.send(from(source, "REDACT", target, shown.id))
		}
	}
}

// showReaction needs no notice for other clients, because a reaction is meant to be quiet.
func (s *session) showReaction(e client.Event) {
	if s.isEcho(e) || !s.caps[capTags] || (e.Private && e.Owner == s.owner && e.ToOwner == s.owner) { // the last does not name its conversation
		return
	}
	e.ReplyTo = e.Of
	m, tag := tagged(e, about(e, s.authorOf(e), "TAGMSG", s.targetOf(e))), "+draft/react"
	if e.Event == record.Unreacted {
		tag = "+draft/unreact"
	}
	m.SetTag(tag, e.Text)
	s.send(m)
}
