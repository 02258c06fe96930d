package exec

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"testing"
	"unicode/utf16"
	"unicode/utf8"
)

// packed returns the messages of a text that comes in pieces of size bytes.
func packed(t *testing.T, text string, size, rows int) ([]string, error) {
	t.Helper()
	p := packer{most: 100, rows: rows}
	for b := range slices.Chunk([]byte(text), size) {
		if err := p.add(b); err != nil {
			return p.ready, err
		}
	}
	err := p.end()
	for _, m := range p.ready {
		if n := utf8.RuneCountInString(m); n > 100 || strings.Count(m, "\n") >= rows {
			t.Errorf("a message has %d characters: %q", n, m)
		}
	}
	return p.ready, err
}

// However a text was saved, and in whatever pieces it comes, the messages are the same and have all
// of it.
func TestPipedTextIsWholeHoweverItWasSaved(t *testing.T) {
	var lines []string
	for n := range 300 {
		lines = append(lines, fmt.Sprintf("%d: %s", n, []string{"", "  indented", "café", "привет мир", "日本語", "🎉 done"}[n%6]))
	}
	lines[7], lines[8] = "", ""
	text := strings.Join(lines, "\n") + "\n"
	want, err := packed(t, text, len(text), 20)
	if got := strings.Join(want, "\n") + "\n"; err != nil || got != text {
		t.Fatalf("%v\n%q", err, got)
	}
	if len(want) > 80 {
		t.Errorf("%d messages for %d characters", len(want), utf8.RuneCountInString(text))
	}
	in16 := func(text string, order binary.AppendByteOrder) (b []byte) {
		for _, u := range utf16.Encode([]rune(text)) {
			b = order.AppendUint16(b, u)
		}
		return b
	}
	crlf := strings.ReplaceAll(text, "\n", "\r\n")
	for name, saved := range map[string]string{
		"CR LF": crlf, "CR": strings.ReplaceAll(text, "\n", "\r"), "no last line break": strings.TrimSuffix(text, "\n"), "mark": "\ufeff" + text,
		"UTF-16 LE with mark": string(in16("\ufeff"+crlf, binary.LittleEndian)), "UTF-16 BE with mark": string(in16("\ufeff"+crlf, binary.BigEndian)),
		"UTF-16 LE": string(in16(crlf, binary.LittleEndian)), "UTF-16 BE": string(in16(crlf, binary.BigEndian)),
	} {
		for _, size := range []int{64, 1000, len(saved)} {
			if got, err := packed(t, saved, size, 20); err != nil || !slices.Equal(got, want) {
				t.Errorf("%s, %d bytes at a time: %v, %d messages, want %d", name, size, err, len(got), len(want))
			}
		}
	}
}

func TestLongLineIsCutAtBlanks(t *testing.T) {
	for _, text := range []string{
		strings.Repeat("word ", 100), strings.Repeat("x", 1000), strings.Repeat("👨\u200d👩\u200d👧", 90), strings.Repeat("é", 200_000), "a\n" + strings.Repeat("long ", 30) + "\nb",
	} {
		got, err := packed(t, text, 999, 20)
		whole := strings.Join(got, "")
		if err != nil || strings.ReplaceAll(whole, "\n", "") != strings.ReplaceAll(text, "\n", "") {
			t.Errorf("%v: %.200q", err, whole)
		}
	}
	if got, _ := packed(t, strings.Repeat("word ", 30), 999, 20); !strings.HasSuffix(got[0], "word ") {
		t.Errorf("%q", got)
	}
}

func TestUnreadableLineIsNamed(t *testing.T) {
	for text, want := range map[string]string{
		"one\ntwo\ncaf\xe9 ol\xe9\n":       `line 3 is neither UTF-8 nor UTF-16 text: "caf` + "\ufffd ol\ufffd" + `"`,
		"caf\xe9":                          "line 1 ",
		"a\x00b\n":                         "line 1 ",
		"one\r\n\r\n\x89PNG\r\n\x1a\n":     "line 3 ",
		"\xff\xfea\x00\n\x00\x3d\xd8b\x00": "line 2 ",
	} {
		for _, size := range []int{1, 1000} {
			if _, err := packed(t, text, size, 20); err == nil || !strings.HasPrefix(err.Error(), want) {
				t.Errorf("%q: %v, want %s", text, err, want)
			}
		}
	}
}

func TestBlankTextMakesNoMessage(t *testing.T) {
	for _, text := range []string{"", "\n", " \n\t\n"} {
		if got, err := packed(t, text, 10, 20); err != nil || len(got) > 0 {
			t.Errorf("%q: %q %v", text, got, err)
		}
	}
	if got, _ := packed(t, "a\n\nb\n", 10, 1); !slices.Equal(got, []string{"a", "b"}) {
		t.Errorf("%q", got)
	}
}
