// Package plain converts program output and file contents to plain text. The `send` command, bots and operators' files
// all go through this one implementation.
//
//   - The input is UTF-8, or UTF-16 with a byte-order mark. NewReader converts it, and nothing guesses an encoding.
//   - CR LF, LF and a lone CR each end a line, and become \n. CRs in a row count as one.
//   - Escape sequences, byte-order marks and control characters other than tab are removed. They erase nothing.
//   - A backspace removes the character before it in its line.
//
// Keys are read with Literal and ReadLiteral instead, whose rules let no text add or erase a line.
//
// The package does not decide what may be shown to other users. Package safe does that.
package plain

import (
	"bytes"
	"fmt"
	"io"
	"strings"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"moniker/sshfront/text/lang"
	"moniker/sshfront/text/safe"
)

// NewReader returns a reader that converts r to UTF-8 if r begins with the byte-order mark of UTF-16. It removes a
// leading mark, also that of UTF-8. All other input passes unchanged, even if it is not valid. The reader
// returns nothing until three bytes or the end have arrived.
func NewReader(r io.Reader) io.Reader {
	return transform.NewReader(r, unicode.BOMOverride(transform.Nop))
}

// Text converts s to plain text. Unreadable bytes become U+FFFD.
func Text(s string) string {
	return strings.ToValidUTF8(string(new(Decoder).decode([]byte(s), true)), "\ufffd")
}

// SafeLine converts input to a single line that is safe to show, without surrounding spaces.
func SafeLine(input string) string { return strings.TrimSpace(safe.Line(Text(input))) }

// Read reads all of r and returns it as plain text. It fails if the input exceeds limit bytes in UTF-8. If the input is
// not valid text, it returns an UnreadableError and also the text, in which unreadable bytes are U+FFFD.
func Read(r io.Reader, limit int) (string, error) {
	data, err := readUTF8(r, limit)
	if err != nil {
		return "", err
	}
	return decodeFile(data)
}

// readUTF8 reads all of r through NewReader. It fails if the result exceeds limit bytes.
func readUTF8(r io.Reader, limit int) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(NewReader(r), int64(limit)+1))
	if err != nil {
		return nil, err
	}
	if len(data) > limit {
		return nil, fmt.Errorf("it has more than %d bytes", limit)
	}
	return data, nil
}

// decodeFile returns data as plain text, together with an UnreadableError if it is not valid text.
func decodeFile(data []byte) (string, error) {
	text := new(Decoder).decode(data, true)
	if bad, found := FirstUnreadable(text); found {
		return strings.ToValidUTF8(string(text), "\ufffd"), bad
	}
	return string(text), nil
}

// UnreadableSecret replaces the message of an UnreadableError where the line must not be shown.
const UnreadableSecret = "it is neither UTF-8 nor UTF-16 with a byte-order mark"

// UnreadableError identifies a line that contains unreadable bytes.
type UnreadableError struct {
	Line    int    // 1-based line number
	Text    string // the line, with unreadable bytes replaced by U+FFFD
	HasZero bool   // the line has a zero byte, as UTF-16 does
}

func (e UnreadableError) Error() string { return e.In(lang.English) }

// In returns the error message translated into l.
func (e UnreadableError) In(l lang.Lang) string {
	if e.HasZero {
		return l.Text("line %d has zero bytes: %.60q. The file may be UTF-16 without a byte-order mark, or mix two encodings, "+
			"as after >> in Windows PowerShell. Save all of it as UTF-8", e.Line, e.Text)
	}
	return l.Text("line %d is not UTF-8 text: %.60q. To convert a file: iconv -f CHARSET -t UTF-8 FILE", e.Line, e.Text)
}

// FirstUnreadable returns an error for the first line in a Decoder's output that had a zero byte, or else for the first
// line that had an invalid byte.
func FirstUnreadable(text []byte) (bad UnreadableError, found bool) {
	for _, mark := range [...]byte{zeroByte, invalidByte} {
		if before, _, ok := bytes.Cut(text, []byte{mark}); ok {
			line, _, _ := bytes.Cut(text[bytes.LastIndexByte(before, '\n')+1:], []byte("\n"))
			number := 1 + bytes.Count(before, []byte("\n"))
			return UnreadableError{Line: number, Text: strings.ToValidUTF8(string(line), "\ufffd"), HasZero: mark == zeroByte}, true
		}
	}
	return bad, false
}
