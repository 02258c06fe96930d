package plain

import (
	"bytes"
	"io"
	"regexp"
	"strings"
)

// decoration matches the escape sequences that tools put around text: colours, as from grep and tput, and the marks of
// a bracketed paste. They contain no text.
var decoration = regexp.MustCompile(`\x1b(\[[0-9:;]*[mK~]|\(B)`)

// controlsToSpaces replaces all control characters and line separators, except tab and line feed. It also keeps zero
// bytes, because they show a wrong encoding.
var controlsToSpaces = func() *strings.Replacer {
	pairs := []string{"\r\r\n", "\n", "\r\n", "\n", "\x7f", " ", "\u0085", " ", "\u2028", " ", "\u2029", " "}
	for r := rune(1); r < ' '; r++ {
		if r != '\t' && r != '\n' {
			pairs = append(pairs, string(r), " ")
		}
	}
	return strings.NewReplacer(pairs...)
}()

// Literal converts s to plain text with the lines that OpenSSH, sed and git see. Only a line feed ends a line, and
// nothing erases or hides a character. Colours are removed, and other control characters become spaces. Use Literal
// where a line grants something and contains untrusted text, such as the comment of a key.
func Literal(s string) string { return Text(disarm(s)) }

// ReadLiteral reads all of r, and converts it by the rules of Literal. Carriage returns end the lines of a file that has
// no line feed at all. The limit and the errors are those of Read.
func ReadLiteral(r io.Reader, limit int) (string, error) {
	data, err := readUTF8(r, limit)
	if err != nil {
		return "", err
	}
	if !bytes.Contains(data, []byte("\n")) {
		data = bytes.ReplaceAll(data, []byte("\r"), []byte("\n"))
	}
	return decodeFile([]byte(disarm(string(data))))
}

// disarm returns s without the characters on which a Decoder acts. Unreadable bytes stay.
func disarm(s string) string { return controlsToSpaces.Replace(decoration.ReplaceAllString(s, "")) }
