package plain

import (
	"encoding/binary"
	"errors"
	"strings"
	"testing"
	"unicode/utf16"
)

func TestOnlyLineFeedEndsLiteralLineAndNothingErases(t *testing.T) {
	for _, c := range []struct{ what, in, want string }{
		{"line ends of terminals", "a\rb\vc\fd\u0085e\u2028f\u2029g\n", "a b c d e f g\n"},
		{"line ends of Windows", "a\r\nb\r\r\n", "a\nb\n"},
		{"a single line", "a\rb\n", "a b\n"},
		{"backspace and delete", "a\bb\x7fc\n", "a b c\n"},
		{"control strings", "a\x1b]b\ac\x1bPd\x1b\\e\x1b_\nf\a", "a ]b c Pd \\e _\nf "},
		{"sequences that move or swallow", "\x1b[2Da\x1b#b\x1b[\nc", " [2Da #b [\nc"},
		{"colours", "\x1b[01;31m\x1b[Ka\x1b(B\x1b[m\tb\r\x1b[m\n", "a\tb\n"},
		{"a colour within a colour", "\x1b\x1b[m[ma\n", " [ma\n"},
		{"a bracketed paste", "\x1b[200~a\n\x1b[201~", "a\n"},
	} {
		if got := Literal(c.in); got != c.want {
			t.Errorf("%s: %q, want %q", c.what, got, c.want)
		}
		var wide []byte
		for _, unit := range utf16.Encode([]rune("\ufeff" + c.in)) {
			wide = binary.LittleEndian.AppendUint16(wide, unit)
		}
		for _, file := range []string{c.in, string(wide)} {
			if got, err := ReadLiteral(strings.NewReader(file), 100); got != c.want || err != nil {
				t.Errorf("%s: the file %q is %q, %v", c.what, file, got, err)
			}
		}
	}
}

func TestCarriageReturnEndsLinesOnlyInFileWithoutLineFeed(t *testing.T) {
	const text = "a\r\rb\vc\bd"
	if got, err := ReadLiteral(strings.NewReader(text), 100); got != "a\n\nb c d" || err != nil {
		t.Errorf("the file is %q, %v", got, err)
	}
	if got := Literal(text); got != "a  b c d" { // a shell removes the final line feed from "$(cat FILE)"
		t.Errorf("the argument is %q", got)
	}
}

func TestReadLiteralReportsUnreadableLineAndLimit(t *testing.T) {
	for file, hasZero := range map[string]bool{"a\rb\ncaf\xe9\n": false, "a\rb\nc\x00\n": true} {
		_, err := ReadLiteral(strings.NewReader(file), 100)
		if bad, _ := errors.AsType[UnreadableError](err); bad.Line != 2 || bad.HasZero != hasZero {
			t.Errorf("%q: %v", file, err)
		}
	}
	if _, err := ReadLiteral(strings.NewReader("a\r\n"), 2); err == nil {
		t.Error("a file beyond the limit is read")
	}
}

func FuzzLiteral(f *testing.F) {
	f.Add("a\r\n\x1b]b\a\xc2\x1b[m\x85\x1b\ufeff[m\b\u2028")
	f.Fuzz(func(t *testing.T, s string) {
		got := Literal(s)
		if strings.Count(got, "\n") != strings.Count(s, "\n") || Literal(got) != got {
			t.Fatalf("%q has other lines, or changes when it is read again", got)
		}
	})
}
