package irc

import (
	"cmp"
	"strings"

	"moniker/fsm"
	"moniker/sshfront/bot/client"
	"moniker/sshfront/chat"
)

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

// requestAbout returns a request about the old messages of a target. It also works if a partner has lost the name.
func (s *session) requestAbout(do, target string) client.Request {
	r := s.requestIn(do, target)
	if r.ToOwner != "" {
		r.To = ""
	}
	return r
}

func (s *session) privmsg(l line) {
	for target := range strings.SplitSeq(l.param(0), ",") {
		s.say(l, target, l.param(1))
	}
	s.readByWriting(l.Command, l.param(0), l.param(1))
}

// objection is a refusal by the bridge itself.
type objection struct {
	numeric string
	target  string // "" if the numeric has none
	text    string
}

// checkTarget returns why nothing may be sent to a target, or nil.
func checkTarget(target string) *objection {
	switch name := nameIn(target); {
	case name == "":
		return &objection{"411", "", "No recipient given"}
	case !isChannel(target) && isChannel(strings.TrimLeft(target, "~&@%+")):
		return &objection{"404", target, "Not sent, because moniker cannot send to a part of a channel, such as its operators."}
	case isService(name):
		return &objection{"404", target, "Not sent, because moniker has no services, and any user can take that name. Your SSH key has logged you in."}
	}
	return nil
}

// checkMessage returns why a message is not passed to the cluster, or nil.
func checkMessage(target, body string) *objection {
	if why := checkTarget(target); why != nil {
		return why
	}
	switch text, _, isText := toText(body); {
	case !isText:
		return &objection{"404", target, "Not sent, because moniker has no CTCP but ACTION."}
	case isBlank(text):
		return &objection{"412", "", "No text to send"}
	}
	return nil
}

// object answers a line with an objection. A NOTICE gets a notice, which no program may answer.
func (s *session) object(l line, why *objection) {
	switch {
	case l.Command == "NOTICE":
		s.countIfUnseen()
		s.notice(fold(why.target), why.text)
	case why.target == "":
		s.reply(why.numeric, why.text)
	default:
		s.reply(why.numeric, why.target, why.text)
	}
}

// say sends a message. Several lines are code or output, as they are when a terminal pastes them.
func (s *session) say(l line, target, body string) {
	if why := checkMessage(target, body); why != nil {
		s.object(l, why)
		return
	}
	r := s.requestIn("say", target)
	r.Text, r.Emote, _ = toText(body)
	if r.To != "" && r.ToOwner != "" { // a NICK may come before the event of the message
		s.roster.pin(r.To, r.ToOwner)
	}
	r.ReplyTo, r.Verbatim = messageOf(answered(l)), chat.FormOf(r.Text) == fsm.Verbatim
	if !r.Verbatim {
		r.Text = s.roster.withNames(r.Text)
	}
	s.post(l, target, r)
}

// post makes the request of a message, and answers its line. It reports whether the cluster has taken all of the text.
func (s *session) post(l line, target string, r client.Request) (whole bool) {
	text := r.Text
	if l.Command == "NOTICE" {
		r.Text = markNotice(text)
	}
	answer, err := s.cluster.Do(s.ctx, r)
	if code, _ := codeOf(err); r.ReplyTo != "" && (code == "no such message" || code == "too old" || code == "upgrade needed") {
		r.ReplyTo = "" // a tag may be dropped, and a text may not
		answer, err = s.cluster.Do(s.ctx, r)
	}
	switch code, _ := codeOf(err); {
	case err != nil && code == "": // the session ends
		s.giveBack("Perhaps not sent to "+target, r.Room, text)
		return false
	case code == "too long" && l.Command == "NOTICE" && halves(text) != nil:
		return s.postInHalves(l, target, r, text)
	case err != nil && l.Command == "NOTICE": // IRC forbids a numeric here, so that two programs cannot answer each other for ever
		s.countIfUnseen()
		s.notice(fold(r.Room), "Not sent: "+s.reasonFor(r, err))
		return false
	case err != nil:
		s.refused(l, r, err)
		return false
	case l.Command == "MONIKER", s.caps[capEcho]: // the client has not shown it
		s.catchUp(answer.ID)
	default:
		s.sent = append(s.sent, eventID(answer.ID))
	}
	if r.ReplyTo == "" && answered(l) != "" {
		s.notice(fold(r.Room), "Sent, but not as a reply, because that message cannot be answered there.")
	}
	if r.Room == "" && l.Command == "NOTICE" { // the note that a user is away is an automatic answer
		return true
	}
	if answer.Text != "" && (r.To == "" || !s.showAway(r.To)) {
		s.notice(fold(r.Room), answer.Text)
	}
	return true
}

// postInHalves sends a notice as two messages, because its mark may take a text past the limits of one.
func (s *session) postInHalves(l line, target string, r client.Request, text string) (whole bool) {
	r.Verbatim = strings.Contains(text, "\n") // the cut may be in a block of code
	for i, half := range halves(text) {
		r.Text = half
		if !s.post(l, target, r) {
			if i > 0 {
				s.notice(fold(r.Room), "Only the beginning of that notice was sent.")
			}
			return false
		}
	}
	return true
}

// answered returns the msgid that a line answers or reacts to, or "".
func answered(l line) string { return cmp.Or(l.tag("+reply"), l.tag("+draft/reply")) }

// tagmsg passes reactions on. CLIENTTAGDENY says that other tags are dropped.
func (s *session) tagmsg(l line) {
	for _, do := range []string{"react", "unreact"} {
		if l.HasTag("+draft/" + do) {
			s.react(l, do)
		}
	}
}

func (s *session) react(l line, do string) {
	r := s.requestAbout(do, l.param(0))
	r.Text, r.Of = l.tag("+draft/"+do), messageOf(answered(l))
	if why := checkTarget(l.param(0)); why != nil {
		s.object(l, why)
		return
	}
	if r.Of == "" {
		s.reply("404", l.param(0), "Not sent, because the reaction names no message.")
		return
	}
	answer, ok := s.ask(l, r)
	if !ok {
		return
	}
	if s.caps[capEcho] {
		s.out.reactedIn = canonical(l.param(0))
		s.catchUp(answer.ID)
	} else {
		s.sent = append(s.sent, eventID(answer.ID))
	}
}

func (s *session) redact(l line) {
	target, msgid := l.param(0), l.param(1)
	r := s.requestAbout("delete", target)
	r.Of = messageOf(msgid)
	answer, err := s.cluster.Do(s.ctx, r)
	switch code, text := codeOf(err); {
	case err == nil:
		s.catchUp(answer.ID)
		if l.param(2) != "" {
			s.notice(fold(r.Room), "The message is deleted. Your reason was not sent, because moniker shows none.")
		}
	case code == "": // the session ends
		s.refused(l, r, err)
	case code == "not in room", code == "no such name", r.Room != "" && s.roster.channels[fold(r.Room)] == nil:
		s.fail("REDACT", "INVALID_TARGET", target, "You cannot delete messages there.")
	case code == "no such message", code == "bad request":
		s.fail("REDACT", "UNKNOWN_MSGID", target, msgid, "There is no such message. Reactions and other lines cannot be deleted this way.")
	case code == "too old":
		s.fail("REDACT", "REDACT_WINDOW_EXPIRED", target, msgid, "*", text)
	default:
		s.fail("REDACT", "REDACT_FORBIDDEN", target, msgid, text)
	}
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
