package irc

import "strings"

const tagConcat = capMultiline + "-concat"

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
		s.sayDraft(d)
	default:
		d.spoil()
		s.fail("BATCH", "MULTILINE_INVALID", "Not sent. A batch is one message of the type "+capMultiline+".")
	}
}

func (s *session) sayDraft(d *draft) {
	switch l := d.open; {
	case d.spoiled:
	case isBlank(d.text):
		s.fail("BATCH", "MULTILINE_INVALID", "Not sent, because the message has no text.")
	default:
		l.Command = d.command
		s.say(l, l.param(2), d.text)
		s.readByWriting(l.Command, l.param(2), d.text)
	}
}

func (s *session) addToDraft(l line) {
	d, text := s.draft, l.param(1)
	var why []string
	switch {
	case d == nil || "+"+l.tag("batch") != d.open.param(0):
		why = []string{"MULTILINE_INVALID", "Not sent, because the line belongs to no open batch."}
	case d.spoiled:
		return
	case l.Command != "PRIVMSG" && l.Command != "NOTICE", d.lines > 0 && l.Command != d.command:
		why = []string{"MULTILINE_INVALID", "Not sent, because the lines of a batch must be all PRIVMSG or all NOTICE."}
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
