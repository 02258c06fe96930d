package session

import (
	"bytes"
	"strconv"
	"time"

	"moniker/fsm"
	"moniker/sshfront/chat/host"
	"moniker/sshfront/slash"
	"moniker/sshfront/terminal/queue"
	"moniker/sshfront/text/lang"
	"moniker/sshfront/text/packer"
)

var sendFileHint = lang.New("To send a file: ssh HOST send ROOM < FILE")

// pasteState tracks pasted input for the keyboard.
type pasteState struct {
	// lastByteAt is when the latest pasted byte arrived. It is used to detect a lost end marker of a bracketed paste,
	// which would make all later keys count as pasted text.
	lastByteAt time.Time
	// offer is the pending offer to split an overlong text that is back in the prompt.
	offer *pendingMessageSplit
	// truncated is true if text was dropped because the prompt was full.
	truncated bool
	// endsLine is true if the latest input completed an already started line with text and Enter in one chunk. That
	// indicates a paste, because keystrokes arrive one at a time.
	endsLine bool
	// enterWasTyped is true if "moniker chat" marked the current Enter as a separate keystroke, regardless of what
	// arrived with it.
	enterWasTyped bool
}

// inspectInput checks whether p completes a started line with pasted text, before the editor receives p. blank is
// true if the prompt is empty.
func (s *pasteState) inspectInput(p []byte, blank bool) {
	text, _, entered := bytes.Cut(p, []byte("\r"))
	s.endsLine = entered && !blank && len(text) > 0 && text[0] != '\x1b'
}

// pendingMessageSplit is a long text that the next Enter sends as several messages.
type pendingMessageSplit struct {
	typed string
	parts []string
}

// isEndMarkerLost reports whether an unfinished bracketed paste has lost its end marker, in which case the input p is
// a keystroke and not pasted text. The marker is assumed lost if p is short, starts with a control character, and
// arrives long after the last pasted byte.
func (s *pasteState) isEndMarkerLost(open bool, p []byte, now time.Time, pause time.Duration) bool {
	if open && len(p) <= maxKeyBytes && len(p) > 0 {
		return p[0] < ' ' && p[0] != '\n' && p[0] != '\t' && now.Sub(s.lastByteAt) >= pause
	}
	s.lastByteAt = now
	return false
}

// prepareSplit splits an overlong line into messages, stores them as the pending offer, and returns their number. It
// returns 0 for a command, or if the messages would exceed the queue's capacity.
func (s *pasteState) prepareSplit(l slash.Line, limit int) int {
	if l.Command {
		return 0
	}
	p := packer.Packer{MaxChars: limit - 1, MaxLines: host.MaxLines} // Leave room for escaping a leading slash.
	p.Add([]byte(l.Text))
	p.End()
	var parts []string
	for part, ok := p.Next(true); ok; part, ok = p.Next(true) {
		parts = append(parts, part)
	}
	if len(parts) > queue.MaxLines || p.Err() != nil {
		return 0
	}
	s.offer = &pendingMessageSplit{typed: l.Typed, parts: parts}
	return len(parts)
}

// takeSplitParts returns the messages of the pending offer if the user has accepted it by entering the same text
// again.
func (s *pasteState) takeSplitParts(whole queue.Line) (lines []queue.Line) {
	o := s.offer
	if o == nil || o.typed != whole.Typed {
		return nil
	}
	s.offer = nil
	for i, part := range o.parts {
		l := slash.Message(part)
		l.Form = fsm.Verbatim
		if whole.ID != "" {
			l.ID = whole.ID + "." + strconv.FormatInt(int64(i), 36)
		}
		lines = append(lines, queue.Line{Line: l, Audience: whole.Audience})
	}
	return lines
}
