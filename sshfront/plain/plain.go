// Package plain reads the text of programs and files as a terminal would show it. It is the only
// place with these rules, for `send`, bots and the files of operators.
//
//   - The text may be UTF-8 or UTF-16 (package charset). Byte-order marks are removed.
//   - Escape sequences are removed whole, and so are control characters other than the tab.
//   - A line ends in \n. A carriage return, a backspace and the sequences that move or erase within
//     a line redraw it, so that only the last state of a progress bar is left. A single carriage
//     return before a separator, as a value from a file with CR LF brings it, is only removed.
//   - In a text without any line feed, a carriage return ends a line. A long text that begins with
//     one is a progress bar, though.
//
// The package does not decide what may be shown to other users. Package safe does that.
package plain

import (
	"bytes"
	"fmt"
	"io"
	"strings"

	"moniker/sshfront/charset"
	"moniker/sshfront/lang"
	"moniker/sshfront/safe"
)

const (
	// Unreadable stands in a Decoder's result for each byte that is no text. It never occurs in UTF-8.
	Unreadable = 0xff

	// maxUndecided is how many bytes without a line feed show that carriage returns end the lines.
	maxUndecided = 64 << 10
)

// Decoder reads a stream. Its result does not depend on how the stream is cut into pieces. The zero
// Decoder is ready for use.
type Decoder struct {
	charset   charset.Decoder
	decided   bool   // it is known what a carriage return means
	undecided []byte // the text until then
	terminal  terminal
}

// Decode takes the next piece of the stream, and returns the lines that are complete. A very long
// line is returned in parts. The result is UTF-8, except for the byte Unreadable.
func (d *Decoder) Decode(piece []byte) []byte { return d.decode(d.charset.Decode(piece), false) }

// End returns the rest of the stream.
func (d *Decoder) End() []byte { return d.decode(d.charset.End(), true) }

func (d *Decoder) decode(text []byte, last bool) []byte {
	if !d.decided {
		hasLF := bytes.IndexByte(text[:min(len(text), maxUndecided-len(d.undecided))], '\n') >= 0
		d.undecided = append(d.undecided, text...)
		if !hasLF && !last && len(d.undecided) < maxUndecided {
			return nil
		}
		isBar := len(d.undecided) >= maxUndecided && beginsWithCR(d.undecided)
		text = d.undecided
		d.undecided = nil
		d.decided = true
		d.terminal.crEndsLine = !hasLF && !isBar
	}
	return d.terminal.write(text, last)
}

// beginsWithCR reports whether a carriage return comes before all that a text shows.
func beginsWithCR(text []byte) bool {
	before, _, found := bytes.Cut(text[:maxUndecided], []byte("\r"))
	return found && Text(string(before)) == ""
}

// Text returns what a terminal would show of s. A byte that is no text becomes U+FFFD.
func Text(s string) string {
	t := terminal{crEndsLine: !strings.Contains(s, "\n")}
	return strings.ToValidUTF8(string(t.write([]byte(s), true)), "\ufffd")
}

// SafeLine converts input to a single line that is safe to show, without surrounding spaces.
func SafeLine(input string) string { return strings.TrimSpace(safe.Line(Text(input))) }

// Read returns what a terminal would show of all that r has. It fails if that is more than limit
// bytes, and with an UnreadableError if it is no text.
func Read(r io.Reader, limit int) (string, error) { return read(r, limit, Decoder{}) }

// ReadList is Read for a list, in which each carriage return ends a line, so that it hides no entry.
func ReadList(r io.Reader, limit int) (string, error) {
	return read(r, limit, Decoder{decided: true, terminal: terminal{crEndsLine: true}})
}

func read(r io.Reader, limit int, d Decoder) (string, error) {
	saved, err := io.ReadAll(io.LimitReader(r, int64(limit)+1))
	if err != nil {
		return "", err
	}
	if len(saved) > limit {
		return "", fmt.Errorf("it has more than %d bytes", limit)
	}
	text := append(d.Decode(saved), d.End()...)
	if bad, found := FirstUnreadable(text); found {
		return "", bad
	}
	return string(text), nil
}

// UnreadableError names a line that has bytes that are no text.
type UnreadableError struct {
	Line int    // counts from 1
	Text string // with U+FFFD for these bytes
}

func (e UnreadableError) Error() string { return e.In(lang.English) }

// In returns the error in a language.
func (e UnreadableError) In(l lang.Lang) string {
	return l.Text("line %d is neither UTF-8 nor UTF-16 text: %.60q. To convert a file: iconv -f CHARSET -t UTF-8 FILE", e.Line, e.Text)
}

// FirstUnreadable finds the first line with the byte Unreadable in the result of a Decoder.
func FirstUnreadable(text []byte) (bad UnreadableError, found bool) {
	at := bytes.IndexByte(text, Unreadable)
	if at < 0 {
		return bad, false
	}
	line, _, _ := bytes.Cut(text[bytes.LastIndexByte(text[:at], '\n')+1:], []byte("\n"))
	return UnreadableError{Line: 1 + bytes.Count(text[:at], []byte("\n")), Text: strings.ToValidUTF8(string(line), "\ufffd")}, true
}
