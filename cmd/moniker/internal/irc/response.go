package irc

import (
	"cmp"
	"errors"
	"strings"
	"time"

	"github.com/ergochat/irc-go/ircmsg"

	"moniker/sshfront/bot/client"
)

// response collects the lines that answer a labeled command.
type response struct {
	label   string // "" while lines go out at once
	lines   []ircmsg.Message
	foreign bool   // what is sent now is no answer to the command
	batch   string // that is open
	batches int
}

// send sends a line without the tags that the client has not asked for.
func (s *session) send(m ircmsg.Message) {
	if !m.HasTag("time") {
		m.SetTag("time", stamp(time.Now()))
	}
	for name := range m.AllTags() {
		if (name == "time" && !s.caps[capTime]) || (name != "time" && name != tagConcat && !s.caps[capTags]) {
			m.DeleteTag(name)
		}
	}
	if s.out.batch != "" {
		m.SetTag("batch", s.out.batch)
	}
	if s.out.label == "" || (s.out.foreign && len(s.out.lines) == 0) { // later ones stay after the response
		s.wire.write(m)
	} else {
		s.out.lines = append(s.out.lines, m)
	}
}

func (o *response) newBatch() string {
	o.batches++
	return "b" + number(o.batches)
}

// inBatch sends the lines of f in a batch, if the client knows those. open has the type and its parameters.
func (s *session) inBatch(open ircmsg.Message, f func()) {
	if !s.caps[capBatch] {
		f()
		return
	}
	outer, name := s.out.batch, s.out.newBatch()
	open.Params = append([]string{"+" + name}, open.Params...)
	s.send(open)
	s.out.batch = name
	f()
	s.out.batch = outer
	s.send(from(open.Source, "BATCH", "-"+name))
}

// finishResponse sends the answer to a labeled command as one line or as one batch.
func (s *session) finishResponse() {
	label, all := s.out.label, s.out.lines
	s.out.label, s.out.lines = "", nil
	if label == "" {
		return
	}
	outermost := 0
	for _, m := range all {
		if !m.HasTag("batch") {
			outermost++
		}
	}
	switch {
	case len(all) == 0:
		all = append(all, fromServer("ACK"))
	case outermost == 1, outermost == 2 && all[0].Command == "BATCH", !s.caps[capBatch]:
	default:
		name := s.out.newBatch()
		for i := range all {
			if !all[i].HasTag("batch") {
				all[i].SetTag("batch", name)
			}
		}
		all = append(append([]ircmsg.Message{fromServer("BATCH", "+"+name, capLabels)}, all...), fromServer("BATCH", "-"+name))
	}
	all[0].SetTag("label", label)
	s.wire.write(all...)
}

// nick returns the user's nick, or * before the login.
func (s *session) nick() string { return cmp.Or(toNick(s.name), "*") }

// self returns the user as the source of a line.
func (s *session) self() string { return maskOf(s.name, s.owner) }

// reply sends a line of the server whose first parameter is the user.
func (s *session) reply(command string, params ...string) {
	s.send(fromServer(command, append([]string{s.nick()}, params...)...))
}

// fail sends a standard reply.
func (s *session) fail(params ...string) { s.send(fromServer("FAIL", params...)) }

// notice shows a text of the server in a channel that the user is in, and else outside of any.
func (s *session) notice(channel, text string) {
	if s.roster.channels[channel] == nil {
		channel = s.nick()
	}
	for _, p := range pieces(text, noticeSize) {
		if p.continues { // or a user's text could begin a line of the server
			p.text = "    " + p.text
		}
		s.send(fromServer("NOTICE", channel, cmp.Or(p.text, " ")))
	}
}

// codeOf returns the error of a refusal, as the schema lists them, and "" for other errors.
func codeOf(err error) (code, text string) {
	if why := new(*client.Error); errors.As(err, why) {
		return (*why).Code, (*why).Text
	}
	return "", ""
}

// reasonFor returns the text of a refusal, in the terms of IRC where the cluster's text is for programs.
func (s *session) reasonFor(r client.Request, err error) string {
	code, text := codeOf(err)
	switch code {
	case "not in room":
		return "You are not in " + r.Room + "."
	case "other owner":
		s.roster.pin(r.To, r.ToOwner) // so that the rest of a paste is refused, too
		text = toNick(r.To) + " is another user now."
		if u, found := s.lookUp(r.To); found && u.Owner != s.owner {
			text += " To reach that user, use the nick " + toNick(s.roster.apart(u.Nick, u.Owner))
		}
	}
	return text
}

// refused answers a line with the numeric that fits a refusal, and with the text of the cluster.
func (s *session) refused(l line, r client.Request, err error) {
	code, _ := codeOf(err)
	text := s.reasonFor(r, err)
	target, user := cmp.Or(r.Room, toNick(r.To), l.param(0)), toNick(r.Nick)
	writes := r.Do == "say" || r.Do == "react" || r.Do == "unreact"
	switch {
	case code == "": // the session ends
		if isAct(l) {
			s.giveBack("Perhaps not done", r.Room, l.Command+" "+strings.Join(l.Params, " "))
		}
	case code == codeConfirm:
		s.showQuestion(l, r, text)
	case code == "other owner": // clients replace the text of 401 with their own
		s.reply("404", target, "Not sent, because "+text)
	case code == "no such name":
		s.reply("401", cmp.Or(user, target), text)
	case r.Do == "join":
		s.reply(joinNumeric(code), target, text)
	case (code == "not in room" || code == "bad request") && r.Room != "" && !s.exists(r.Room):
		s.reply("403", target, "No such channel")
	case code == "too long" && writes:
		s.reply("417", "Not sent. "+text)
	case writes:
		s.reply("404", target, text)
	case code == "not in room":
		s.reply("442", target, text)
	case code == "not there":
		s.reply("441", user, target, text)
	case code == "exists":
		s.reply("443", user, target, text)
	case strings.HasSuffix(code, " operator"), code == "not allowed", code == "muted", code == "read-only":
		s.reply("482", target, text)
	default:
		s.reply("400", l.Command, text)
	}
}

// joinNumeric returns the numeric for a refusal to join.
func joinNumeric(code string) string {
	switch code {
	case "banned":
		return "474"
	case "private room":
		return "473"
	case "not registered":
		return "477"
	case "limit":
		return "405"
	case "full":
		return "471"
	}
	return "476"
}

// nickNumeric returns the numeric for the refusal of a name, or "" if another name would not help.
func nickNumeric(code string) string {
	switch code {
	case "name taken":
		return "433"
	case "bad request", "name refused":
		return "432"
	}
	return ""
}
