package session

import (
	"bytes"
	"strconv"
	"time"

	"moniker/fsm"
	"moniker/sshfront/chat"
	"moniker/sshfront/internal/host"
	"moniker/sshfront/internal/packer"
	"moniker/sshfront/internal/queue"
	"moniker/sshfront/lang"
)

var sendFileHint = lang.New("To send a file: ssh HOST send ROOM < FILE")

// paste is what the keyboard remembers of pasted text.
type paste struct {
	// last is when the last byte of a paste came. If the end of a bracketed paste is lost, all later
	// keys would be read as pasted text.
	last time.Time
	// offer is a text that is too long for one message, and is back in the prompt.
	offer *offer
	// cut reports that the prompt has dropped text, because it was full.
	cut bool
	// endsLine reports that the last input had text and Enter at once, for a line that was begun before. Keys come one
	// at a time, so that was a paste.
	endsLine bool
	// byKey reports that moniker chat has marked the present Enter as a key of its own, whatever has come with it.
	byKey bool
}

// lookAt looks at input that the editor is about to get. blank reports that no line is begun.
func (t *paste) lookAt(p []byte, blank bool) {
	text, _, entered := bytes.Cut(p, []byte("\r"))
	t.endsLine = entered && !blank && len(text) > 0 && text[0] != '\x1b'
}

// offer is a long text that the next Enter sends as several messages.
type offer struct {
	typed string
	parts []string
}

// endLost reports whether p, typed while a paste is open, is a key and not part of the paste: it
// is short, begins as keys do that are no text, and comes long after the last of the paste.
func (t *paste) endLost(open bool, p []byte, now time.Time, pause time.Duration) bool {
	if open && len(p) <= maxKey && len(p) > 0 {
		return p[0] < ' ' && p[0] != '\n' && p[0] != '\t' && now.Sub(t.last) >= pause
	}
	t.last = now
	return false
}

// makeOffer prepares to send a line that is too long as several messages, and returns how many. It
// returns 0 for a command, and for more messages than may wait.
func (t *paste) makeOffer(typed string, l chat.Line, limit int) int {
	if l.Command {
		return 0
	}
	p := packer.Packer{MaxChars: limit - 1, MaxRows: host.MaxRows} // a part may need a second slash
	p.Add([]byte(l.Text))
	p.End()
	var parts []string
	for part, ok := p.Next(true); ok; part, ok = p.Next(true) {
		parts = append(parts, part)
	}
	if len(parts) > queue.MaxLines || p.Err() != nil {
		return 0
	}
	t.offer = &offer{typed: typed, parts: parts}
	return len(parts)
}

// accepted returns the messages of the offer, if the user has entered its text again. id is
// that of the line, and may be empty.
func (t *paste) accepted(typed, id string) (lines []chat.Line) {
	o := t.offer
	if o == nil || o.typed != typed {
		return nil
	}
	t.offer = nil
	for i, part := range o.parts {
		l := chat.Message(part)
		l.Form = fsm.Verbatim
		if id != "" {
			l.ID = id + "." + strconv.FormatInt(int64(i), 36)
		}
		lines = append(lines, l)
	}
	return lines
}
