package irc

import (
	"cmp"
	"time"

	"github.com/ergochat/irc-go/ircmsg"
)

// response collects the lines that answer a labeled command.
type response struct {
	label   string // "" while lines go out at once
	lines   []ircmsg.Message
	foreign bool   // what is sent now is no answer to the command
	batch   string // that is open
	batches int
	toAct   bool // the command is an act of the user, and not one that clients send by themselves

	reactedIn string // the target of the command, if that is a reaction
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
	s.out.toAct = false
	s.out.reactedIn = ""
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

// reply sends a line of the server whose first parameter is the user. The refusal of an act may get a notice, too.
func (s *session) reply(command string, params ...string) {
	refuses := command[0] == '4'
	if refuses {
		s.countIfUnseen()
	}
	if s.ctx.Err() != nil { // the answer may be wrong, because a request that was cut short finds nothing
		return
	}
	s.send(fromServer(command, append([]string{s.nick()}, params...)...))
	if refuses && s.out.toAct {
		s.explain(command, params[0], params[len(params)-1])
	}
}

// fail sends a standard reply.
func (s *session) fail(params ...string) {
	s.countIfUnseen()
	s.send(fromServer("FAIL", params...))
}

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
