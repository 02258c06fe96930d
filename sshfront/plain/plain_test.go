package plain

import (
	"bytes"
	"encoding/binary"
	"errors"
	"slices"
	"strings"
	"testing"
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

func TestPlainTextMatchesWhatTerminalWouldDisplay(t *testing.T) {
	for _, c := range []struct{ what, in, want string }{
		{"grep", "disk \x1b[01;31m\x1b[KERROR\x1b[m\x1b[K\n", "disk ERROR\n"},
		{"tput", "\x1b[1mbold\x1b(B\x1b[m \x1b[38:2::1:2:3mrgb\x1b[?25h\x1b7", "bold rgb"},
		{"a title and a link", "\x1b]0;títle\a\x1b]8;;file:///a\x1b\\a\x1b]8;;\x1b\\ b", "a b"},
		{"sequences that were cut off", "a\x1b]0;title\nb\x1b[3\nc\x1b\nd\x1bé", "a\nb\nc\ndé"},
		{"tabs and spaces", "\tall:\ta  \n", "\tall:\ta  \n"},
		{"line ends", "a\r\nb\r\r\nc\n\rd\fe\u2028f \r\n", "a\nb\nc\nd\ne\nf \n"},
		{"carriage returns alone", "a\rb\r\rc", "a\nb\n\nc"},
		{"a progress bar", "get\n\r 9%\r50%\r100%\ndone", "get\n100%\ndone"},
		{"a progress bar in the first line", "10%\r100%\r\n", "100%\n"},
		{"a shorter redraw", "12345\rab\n", "ab345\n"},
		{"a redraw that covers with spaces", "copying 50%\rdone       \n", "done\n"},
		{"redraws that erase", "copying\r\x1b[Kok\ncopying\x1b[2K\x1b[1Gok\ncopying\rok\x1b[0K\n", "ok\nok\nok\n"},
		{"grep in a file with CR LF", "a \x1b[31m\x1b[KERROR b\r\x1b[m\x1b[K\nc\n", "a ERROR b\nc\n"},
		{"erased lines", "a\ntoken: abc\x1b[2K\n| working\r\x1b[K", "a\n\n"},
		{"values from a file with CR LF", "web1\r: FAILED\nanna\r 7\r\n", "web1: FAILED\nanna 7\n"},
		{"redraws that begin with a space", "working\r       \rdone\n  9%\r 10%\n", "done\n 10%\n"},
		{"a spinner", "wait |\b/\b-\x1b[1Dok\n", "wait ok\n"},
		{"a manual page", "N\bNA\bA _\bf_\bi", "NA fi"},
		{"a column", "a\x1b[60G[ok]\x1b[99999999999999999999Cb", "a [ok] b"},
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
			want, text = want+"\n", text+end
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
		if got := decodeInChunks(data, rapid.IntRange(1, 300).Draw(t, "size")); got != want {
			t.Fatalf("%q becomes %q", data, got)
		}
		if got, err := Read(bytes.NewReader(data), len(data)); got != want || err != nil {
			t.Fatalf("Read(%q) = %q, %v", data, got, err)
		}
	})
}

func TestOverwrittenLineIsBufferedUntilNewline(t *testing.T) {
	var d Decoder
	got := d.Decode([]byte("start\n"))
	for range maxUndecided {
		got = append(got, d.Decode([]byte("\r 50% [===   ]"))...)
	}
	got = append(got, d.Decode([]byte("\r100% [======]\n"))...)
	if string(got) != "start\n100% [======]\n" {
		t.Errorf("%.100q", got)
	}
}

func TestLongProgressBarAtStartOfInputCollapsesToOneLine(t *testing.T) {
	bar := "\x1b[?25l" + strings.Repeat("\r###    50.0%", maxUndecided/4) + "\r###### 100.0%\n"
	for _, size := range []int{13, len(bar)} {
		if got := decodeInChunks([]byte(bar), size); got != "###### 100.0%\n" {
			t.Errorf("%.100q", got)
		}
	}
}

func TestLongInputIsNotTruncated(t *testing.T) {
	for _, text := range []string{strings.Repeat("é word ", maxLine), strings.Repeat("an old Mac\r", maxUndecided/4) + "\n"} {
		want := strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(text)
		for _, size := range []int{999, len(text)} {
			if got := decodeInChunks([]byte(text), size); got != want {
				t.Errorf("%.20q in pieces of %d: %d bytes, want %d", text, size, len(got), len(want))
			}
		}
	}
}

func TestReadErrorsIdentifyBadLineOrSizeLimit(t *testing.T) {
	for data, line := range map[string]int{"a\r\ncaf\xe9\n": 2, "a\x00b\n": 1, "ok\n\n\x1b$B%S%k%I@.8y\x1b(B\n": 3, "\xe6\x97": 1} {
		var bad UnreadableError
		if _, err := Read(strings.NewReader(data), 100); !errors.As(err, &bad) || bad.Line != line || !strings.Contains(err.Error(), "iconv") {
			t.Errorf("%q: %v", data, err)
		}
	}
	if _, err := Read(strings.NewReader("abc"), 2); err == nil || err.Error() != "it has more than 2 bytes" {
		t.Error(err)
	}
}

func FuzzDecoder(f *testing.F) {
	f.Add([]byte("a\n\x1b]0;b\x1b\\c\r\x1b[2K\x1b[9Cé\b\xff\x1b$B"), uint8(1))
	f.Fuzz(func(t *testing.T, stream []byte, size uint8) {
		data := append([]byte(strings.Repeat("a", 256)), stream...) // the ASCII prefix forces the encoding to be detected as UTF-8
		got := decodeInChunks(data, 1+int(size))
		if whole := decodeInChunks(data, len(data)); got != whole || len(got) > len(data) {
			t.Fatalf("%q in pieces, and %q at once", got, whole)
		}
		got = strings.ReplaceAll(got, "\xff", "")
		if !utf8.ValidString(got) || strings.ContainsFunc(got, func(r rune) bool { return r < ' ' && r != '\n' && r != '\t' }) {
			t.Fatalf("%q", got)
		}
	})
}
