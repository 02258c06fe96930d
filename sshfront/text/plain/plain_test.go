package plain

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"unicode/utf16"
	"unicode/utf8"

	"pgregory.net/rapid"
)

// decodeInChunks feeds data to a Decoder in chunks of the given size and returns the output.
func decodeInChunks(data []byte, size int) string {
	var d Decoder
	var text []byte
	for piece := range slices.Chunk(data, size) {
		text = append(text, d.Decode(piece)...)
	}
	return string(append(text, d.End()...))
}

func TestTextLosesOnlySequencesAndControlCharacters(t *testing.T) {
	for _, c := range []struct{ what, in, want string }{
		{"grep", "disk \x1b[01;31m\x1b[KERROR\x1b[m\x1b[K\n", "disk ERROR\n"},
		{"tput", "\x1b[1mbold\x1b(B\x1b[m \x1b[38:2::1:2:3mrgb\x1b[?25h\x1b7\x1b[2 q", "bold rgb"},
		{"a title and a link", "\x1b]0;títle\a\x1b]8;;file:///a\x1b\\a\x1b]8;;\x1b\\ b", "a b"},
		{"sequences that were cut off", "b\x1b[3\nc\x1b\rd\x1bé\x1b[ 12:00 up\x1b[1", "b\nc\ndé12:00 up"},
		{"strings without an end", "a\x1b]0;title\nb\a\x1bPassword \x1b[1mwrong\x1b_c\u2028d\a\x1bXe", "a]0;title\nbPassword wrong_c\ndXe"},
		{"tabs and spaces", "\tall:\ta  \n", "\tall:\ta  \n"},
		{"line ends", "a\r\nb\r\r\nc\n\rd\fe\u2028f \r\n\r\n", "a\nb\nc\n\nd\ne\nf \n\n"},
		{"carriage returns alone", "a\rb\r\rc", "a\nb\nc"},
		{"mixed line ends", "Report:\nweb6,down\rweb7,up\r", "Report:\nweb6,down\nweb7,up\n"},
		{"a value from a file with CR LF", "[db3\r] backup FAILED\n", "[db3\n] backup FAILED\n"},
		{"a progress bar", "10%\r50%\r\x1b[K\r100%\r\ndone", "10%\n50%\n100%\ndone"},
		{"sequences that erase or move", "a\x1b[2K\x1b[1Gb\x1b[1Dc\x1b[60Gd\x1b[99999999999999999999Ce\x1b[2J\n", "abcde\n"},
		{"grep in a file with CR LF", "a \x1b[31m\x1b[KERROR b\r\x1b[m\x1b[K\nc\r\x1b]8;;\x1b\\\n", "a ERROR b\nc\n"},
		{"a spinner", "wait |\b/\bé\bok\n", "wait ok\n"},
		{"backspaces at the start of a line", "a\n\b\bb\r\bc", "a\nb\nc"},
		{"a manual page", "N\bNA\bA _\bf_\bi", "NA fi"},
		{"marks of two files", "\ufeffa\n\ufeffb\a\x7f", "a\nb"},
		{"bad bytes", "caf\xe9 \x00", "caf\ufffd \ufffd"},
	} {
		if got := Text(c.in); got != c.want {
			t.Errorf("%s: %q, want %q", c.what, got, c.want)
		}
	}
}

func TestOutputIsIndependentOfEncodingAndLineEndings(t *testing.T) {
	word := rapid.SampledFrom([]string{"", " ", "\t", "ok", "café", "привет", "日本語", "🎉", "[0m", "*a*"})
	colour := rapid.SampledFrom([]string{"", "", "\x1b[31m", "\x1b[m\x1b[K", "\x1b(B", "\x1b]8;;https://example.org\x1b\\"})
	rapid.Check(t, func(t *rapid.T) {
		end := rapid.SampledFrom([]string{"\n", "\r\n", "\r\r\n", "\r"}).Draw(t, "line end")
		want, text := "log\n", "log"+end
		for _, line := range rapid.SliceOf(rapid.SliceOf(word)).Draw(t, "lines") {
			for _, w := range line {
				want, text = want+w, text+w+colour.Draw(t, "colour")
			}
			text += end
			if end != "\r" || !strings.HasSuffix(want, "\n") { // CRs in a row count as one
				want += "\n"
			}
		}
		if got := Text(text); got != want {
			t.Fatalf("Text(%q) = %q", text, got)
		}
		data := []byte(rapid.SampledFrom([]string{"", "\ufeff"}).Draw(t, "mark") + text)
		if order := rapid.SampledFrom([]binary.AppendByteOrder{nil, binary.LittleEndian, binary.BigEndian}).Draw(t, "UTF-16"); order != nil {
			data = nil
			for _, u := range utf16.Encode([]rune("\ufeff" + text)) {
				data = order.AppendUint16(data, u)
			}
		}
		if got := decodeInChunks([]byte(text), rapid.IntRange(1, 300).Draw(t, "size")); got != want {
			t.Fatalf("%q becomes %q", text, got)
		}
		if got, err := Read(iotest.OneByteReader(bytes.NewReader(data)), len(text)); got != want || err != nil {
			t.Fatalf("Read(%q) = %q, %v", data, got, err)
		}
	})
}

func TestCarriageReturnEndsLineAtOnce(t *testing.T) {
	var d Decoder
	for _, c := range []struct{ chunk, want string }{{"10%\r", "10%\n"}, {"\r50%", ""}, {"\r", "50%\n"}, {"\n", ""}, {"\n", "\n"}} {
		if got := string(d.Decode([]byte(c.chunk))); got != c.want {
			t.Errorf("%q gives %q, want %q", c.chunk, got, c.want)
		}
	}
}

func TestReaderReturnsTextBeforeStreamBreaks(t *testing.T) {
	for data, want := range map[string]string{"ok\n": "ok\n", "é\n": "é\n", "\ufeffy": "y", "\xff\xfey\x00\n\x00": "y\n", "\xfe\xff\x00y\x00": "y"} {
		broken := io.MultiReader(iotest.OneByteReader(strings.NewReader(data)), iotest.ErrReader(io.ErrClosedPipe))
		if got, err := io.ReadAll(NewReader(broken)); string(got) != want || !errors.Is(err, io.ErrClosedPipe) {
			t.Errorf("%q: %q, %v", data, got, err)
		}
	}
}

func TestSequencesAndBackspacesWorkWhereLongLineIsSplit(t *testing.T) {
	for n := maxLine - 20; n <= maxLine; n++ {
		start := strings.Repeat("a", n)
		if got := Text(start + "é\b\x1b]8;;file:///a\x1b\\b"); got != start+"b" {
			t.Errorf("after %d bytes: %q", n, strings.TrimLeft(got, "a"))
		}
	}
	var d Decoder
	if got := d.Decode([]byte("a\x1b]" + strings.Repeat("b", 3*maxLine))); len(got) < 2*maxLine {
		t.Errorf("only %d bytes of an endless control string are returned", len(got))
	}
}

func TestLongInputIsNotTruncated(t *testing.T) {
	for _, text := range []string{strings.Repeat("é word ", maxLine), strings.Repeat("an old Mac\r", maxLine) + "\n"} {
		want := strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(text)
		for _, size := range []int{999, len(text)} {
			if got := decodeInChunks([]byte(text), size); got != want {
				t.Errorf("%.20q in pieces of %d: %d bytes, want %d", text, size, len(got), len(want))
			}
		}
	}
}

func TestReadErrorsIdentifyBadLineOrSizeLimit(t *testing.T) {
	for data, want := range map[string]string{
		"a\r\ncaf\xe9\n":                 "line 2 is not UTF-8 text",
		"ok\n\n\x1b$B%S%k%I@.8y\x1b(B\n": "line 3 is not UTF-8 text",
		"\xe6\x97":                       "line 1 is not UTF-8 text",
		"a\x00b\x00c\x00":                "line 1 has zero bytes",
		"caf\xe9\r\nb\x00\r\x00\n\x00":   "line 2 has zero bytes",
	} {
		if _, err := Read(strings.NewReader(data), 100); !errors.As(err, new(UnreadableError)) || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%q: %v", data, err)
		}
	}
	if _, err := Read(strings.NewReader("abc"), 2); err == nil || err.Error() != "it has more than 2 bytes" {
		t.Error(err)
	}
}

func FuzzDecoder(f *testing.F) {
	f.Add([]byte("a\n\x1b]0;b\x1b\\c\r\x1b[2K\x1b[9Cé\b\xff\x1b$B"), uint8(1))
	f.Fuzz(func(t *testing.T, data []byte, size uint8) {
		got := decodeInChunks(data, 1+int(size))
		if whole := decodeInChunks(data, 1+len(data)); got != whole || len(got) > len(data) {
			t.Fatalf("%q in pieces, and %q at once", got, whole)
		}
		got = strings.NewReplacer("\xfe", "", "\xff", "").Replace(got)
		if !utf8.ValidString(got) || strings.ContainsFunc(got, func(r rune) bool { return r < ' ' && r != '\n' && r != '\t' }) {
			t.Fatalf("the text is %q, want valid UTF-8 with no control character but line feeds and tabs", got)
		}
	})
}
