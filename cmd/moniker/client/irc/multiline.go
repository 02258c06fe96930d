package irc

import "strings"

const tagConcat = capMultiline + "-concat"

// multilineDraft is a multi-line message whose batch is still open.
type multilineDraft struct {
	open    line   // the opening BATCH line, which carries the label and the tags
	command string // PRIVMSG or NOTICE, the same for all lines of the batch
	text    string
	lines   int
	invalid bool // a line of the batch was refused, so the whole message is discarded
}

func (d *multilineDraft) invalidate() {
	if d != nil {
		d.invalid = true
	}
}

func (s *session) handleBatch(l line) {
	switch d := s.draft; {
	case d == nil && strings.HasPrefix(l.param(0), "+") && l.param(1) == capMultiline && l.param(2) != "":
		s.draft, s.out.label = &multilineDraft{open: l}, "" // the labeled response is sent when the batch ends
	case d != nil && l.param(0) == "-"+d.open.param(0)[1:]:
		s.draft = nil
		if s.caps[capLabels] {
			s.out.label = d.open.tag("label")
		}
		s.postDraft(d)
	default:
		d.invalidate()
		s.sendFail("BATCH", "MULTILINE_INVALID", "Not sent. A batch is one message of the type "+capMultiline+".")
	}
}

func (s *session) postDraft(d *multilineDraft) {
	switch l := d.open; {
	case d.invalid:
	case isBlank(d.text):
		s.sendFail("BATCH", "MULTILINE_INVALID", "Not sent, because the message has no text.")
	default:
		l.Command = d.command
		s.postMessage(l, l.param(2), d.text)
		s.markReadOnPost(l.Command, l.param(2), d.text)
	}
}

func (s *session) addToDraft(l line) {
	d, text := s.draft, l.param(1)
	var failure []string
	switch {
	case d == nil || "+"+l.tag("batch") != d.open.param(0):
		failure = []string{"MULTILINE_INVALID", "Not sent, because the line belongs to no open batch."}
	case d.invalid:
		return
	case l.Command != "PRIVMSG" && l.Command != "NOTICE", d.lines > 0 && l.Command != d.command:
		failure = []string{"MULTILINE_INVALID", "Not sent, because the lines of a batch must be all PRIVMSG or all NOTICE."}
	case foldName(l.param(0)) != foldName(d.open.param(2)):
		failure = []string{"MULTILINE_INVALID_TARGET", d.open.param(2), l.param(0), "Not sent, because a line has another target."}
	case text == "" && l.HasTag(tagConcat):
		failure = []string{"MULTILINE_INVALID", "Not sent, because an empty line cannot continue another."}
	case d.lines == maxBatchLines:
		failure = []string{"MULTILINE_MAX_LINES", formatInt(maxBatchLines), "Not sent, because the message has too many lines."}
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
		failure = []string{"MULTILINE_MAX_BYTES", formatInt(maxBatchBytes), "Not sent, because the message is too long."}
	}
	d.invalidate()
	s.sendFail(append([]string{"BATCH"}, failure...)...)
}
