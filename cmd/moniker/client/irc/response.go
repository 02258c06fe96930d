package irc

import (
	"cmp"
	"time"

	"github.com/ergochat/irc-go/ircmsg"
)

// response buffers the reply lines for a labeled command.
type response struct {
	label         string // the command's label, or "" if lines are sent unbuffered
	lines         []ircmsg.Message
	unsolicited   bool   // the lines being sent are not part of the reply to the command
	batch         string // the ID of the open batch, or ""
	batches       int
	forUserAction bool // the command is a deliberate user action, as opposed to one that clients send automatically

	reactionTarget string // the command's target if the command is a reaction
}

// send sends a line to the client, omitting tags that the client has not negotiated.
func (s *session) send(m ircmsg.Message) {
	if !m.HasTag("time") {
		m.SetTag("time", formatServerTime(time.Now()))
	}
	for name := range m.AllTags() {
		if (name == "time" && !s.caps[capTime]) || (name != "time" && name != tagConcat && !s.caps[capTags]) {
			m.DeleteTag(name)
		}
	}
	if s.out.batch != "" {
		m.SetTag("batch", s.out.batch)
	}
	if s.out.label == "" || (s.out.unsolicited && len(s.out.lines) == 0) { // once a reply is buffered, unsolicited lines are buffered too, to preserve their order
		s.wire.write(m)
	} else {
		s.out.lines = append(s.out.lines, m)
	}
}

func (r *response) nextBatchID() string {
	r.batches++
	return "b" + formatInt(r.batches)
}

// sendBatch calls f and wraps the lines that f sends in a batch, if the client supports batches. The open argument
// supplies the batch type and parameters.
func (s *session) sendBatch(open ircmsg.Message, f func()) {
	if !s.caps[capBatch] {
		f()
		return
	}
	outer, name := s.out.batch, s.out.nextBatchID()
	open.Params = append([]string{"+" + name}, open.Params...)
	s.send(open)
	s.out.batch = name
	f()
	s.out.batch = outer
	s.send(makeLine(open.Source, "BATCH", "-"+name))
}

// finishResponse sends the answer to a labeled command as one line or as one batch.
func (s *session) finishResponse() {
	label, all := s.out.label, s.out.lines
	s.out.label, s.out.lines = "", nil
	s.out.forUserAction = false
	s.out.reactionTarget = ""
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
		all = append(all, serverLine("ACK"))
	case outermost == 1, outermost == 2 && all[0].Command == "BATCH", !s.caps[capBatch]:
	default:
		name := s.out.nextBatchID()
		for i := range all {
			if !all[i].HasTag("batch") {
				all[i].SetTag("batch", name)
			}
		}
		all = append(append([]ircmsg.Message{serverLine("BATCH", "+"+name, capLabels)}, all...), serverLine("BATCH", "-"+name))
	}
	all[0].SetTag("label", label)
	s.wire.write(all...)
}

// nick returns the user's nick, or * before the login.
func (s *session) nick() string { return cmp.Or(toIRCNick(s.name), "*") }

// ownSource returns the user's own IRC source (nick!user@host).
func (s *session) ownSource() string { return hostmask(s.name, s.owner) }

// reply sends a server reply with the user's nick as its first parameter. An error reply to a user action may be
// followed by an explanatory notice.
func (s *session) reply(command string, params ...string) {
	refuses := command[0] == '4'
	if refuses {
		s.countUnsentIfDisconnected()
	}
	if s.ctx.Err() != nil { // send nothing once the session is ending, because the reply may be based on the empty result of a cancelled request
		return
	}
	s.send(serverLine(command, append([]string{s.nick()}, params...)...))
	if refuses && s.out.forUserAction {
		s.repeatReasonAsNotice(command, params[0], params[len(params)-1])
	}
}

// sendFail sends an IRCv3 FAIL standard reply.
func (s *session) sendFail(params ...string) {
	s.countUnsentIfDisconnected()
	s.send(serverLine("FAIL", params...))
}

// sendNotice sends a server NOTICE to the channel if the user is in it, and otherwise to the user's nick.
func (s *session) sendNotice(channel, text string) {
	if s.roster.channels[channel] == nil {
		channel = s.nick()
	}
	for _, p := range splitText(text, noticeSize) {
		if p.continues { // indent, so that user-supplied text cannot pose as the start of a server notice
			p.text = "    " + p.text
		}
		s.send(serverLine("NOTICE", channel, cmp.Or(p.text, " ")))
	}
}
