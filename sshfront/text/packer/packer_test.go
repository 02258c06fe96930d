package packer

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"io"
	"runtime"
	"slices"
	"strings"
	"testing"
	"unicode/utf16"
	"unicode/utf8"

	"pgregory.net/rapid"

	"moniker/sshfront/text/plain"
)

// packInChunks feeds a text to a Packer in chunks of the given size and returns the messages.
func packInChunks(t *testing.T, text string, size, rows int) (all []string, err error) {
	t.Helper()
	p := Packer{MaxChars: 100, MaxLines: rows}
	drain := func() {
		for m, ok := p.Next(false); ok; m, ok = p.Next(false) {
			if n := utf8.RuneCountInString(m); n > 100 || strings.Count(m, "\n") >= rows {
				t.Errorf("a message has %d characters: %.200q", n, m)
			}
			all = append(all, m)
		}
	}
	converted, _ := io.ReadAll(plain.NewReader(strings.NewReader(text)))
	for b := range slices.Chunk(converted, size) {
		if !p.ended {
			p.Add(b)
			drain()
		}
	}
	p.End()
	drain()
	return all, cmp.Or(p.Err(), p.EncodingErr())
}

// The messages must be identical and complete for every encoding, line ending and chunk size.
func TestMessagesAreIndependentOfEncodingAndChunkSize(t *testing.T) {
	var lines []string
	for n := range 300 {
		lines = append(lines, fmt.Sprintf("%d: %s", n, []string{"", "  indented", "café", "привет мир", "日本語", "🎉 done"}[n%6]))
	}
	lines[7], lines[8] = "", ""
	text := strings.Join(lines, "\n") + "\n"
	want, err := packInChunks(t, text, len(text), 20)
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
		"CR LF": crlf, "CR CR LF": strings.ReplaceAll(text, "\n", "\r\r\n"), "no last line break": strings.TrimSuffix(text, "\n"), "mark": "\ufeff" + text,
		"UTF-16 LE with mark": string(in16("\ufeff"+crlf, binary.LittleEndian)), "UTF-16 BE with mark": string(in16("\ufeff"+crlf, binary.BigEndian)),
		"CR": strings.NewReplacer("\n\n\n", "\n\r\n\r", "\n", "\r").Replace(text), // CRs in a row would count as one
	} {
		for _, size := range []int{64, 1000, len(saved)} {
			if got, err := packInChunks(t, saved, size, 20); err != nil || !slices.Equal(got, want) {
				t.Errorf("%s, %d bytes at a time: %v, %d messages, want %d", name, size, err, len(got), len(want))
			}
		}
	}
}

func TestNoPrintableCharacterIsLost(t *testing.T) {
	piece := rapid.OneOf(
		rapid.SampledFrom([]string{"\r", "\n", "\r\n", "\r\r\n", "\f", "\ufeff", "\a"}),
		rapid.StringMatching(`[ \t!-~äß漢🎉]{1,150}`),
	)
	printable := strings.NewReplacer("\r", "", "\n", "", "\f", "", "\ufeff", "", "\a", "", " ", "", "\t", "")
	rapid.Check(t, func(rt *rapid.T) {
		text := strings.Join(rapid.SliceOf(piece).Draw(rt, "pieces"), "")
		got, err := packInChunks(t, text, rapid.IntRange(1, 200).Draw(rt, "chunk size"), rapid.SampledFrom([]int{1, 20}).Draw(rt, "rows"))
		if err != nil || printable.Replace(strings.Join(got, "")) != printable.Replace(text) {
			rt.Fatalf("%q becomes %q, %v", text, got, err)
		}
	})
}

func TestLongLineIsSplitAtSpaces(t *testing.T) {
	for _, text := range []string{
		strings.Repeat("word ", 100), strings.Repeat("x", 1000), strings.Repeat("👨\u200d👩\u200d👧", 90), strings.Repeat("é", 200_000),
		"a\n" + strings.Repeat("long ", 30) + "\nb",
	} {
		got, err := packInChunks(t, text, 999, 20)
		whole := strings.Join(got, "")
		if err != nil || strings.ReplaceAll(whole, "\n", "") != strings.ReplaceAll(text, "\n", "") {
			t.Errorf("%v: %.200q", err, whole)
		}
	}
	if got, _ := packInChunks(t, strings.Repeat("word ", 30), 999, 20); !strings.HasSuffix(got[0], "word ") {
		t.Errorf("the messages are %q, want the first to end after a word", got)
	}
}

func TestEncodingErrorReportsLineNumber(t *testing.T) {
	for text, want := range map[string]string{
		"one\ntwo\ncaf\xe9 ol\xe9\n":   `line 3 is not UTF-8 text: "caf` + "\ufffd ol\ufffd" + `"`,
		"caf\xe9":                      "line 1 ",
		"a\x00b\n":                     "line 1 ",
		"one\r\n\r\n\x89PNG\r\n\x1a\n": "line 3 ",
		"a\nb\x00\n\x00":               "line 2 has zero bytes",
	} {
		for _, size := range []int{1, 1000} {
			if _, err := packInChunks(t, text, size, 20); err == nil || !strings.HasPrefix(err.Error(), want) {
				t.Errorf("%q: %v, want %s", text, err, want)
			}
		}
	}
}

func TestBlankTextProducesNoMessage(t *testing.T) {
	for _, text := range []string{"", "\n", " \n\t\n"} {
		if got, err := packInChunks(t, text, 10, 20); err != nil || len(got) > 0 {
			t.Errorf("%q: %q %v", text, got, err)
		}
	}
	if got, _ := packInChunks(t, "a\n\nb\n", 10, 1); !slices.Equal(got, []string{"a", "b"}) {
		t.Errorf("the messages are %q, want a and b", got)
	}
}

func TestManyShortLinesUseBoundedMemory(t *testing.T) {
	piece := []byte(strings.Repeat("y\n", MaxChunk/2))
	p := Packer{MaxChars: 4000, MaxLines: 1}
	var before, after runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&before)
	for !p.Full() {
		p.Add(piece)
	}
	if m, _ := p.Next(false); m != "y" || len(p.buf) < 1_000_000 {
		t.Errorf("the first message is %q, and %d bytes are read ahead", m, len(p.buf))
	}
	runtime.GC()
	runtime.ReadMemStats(&after)
	if kept := int64(after.HeapAlloc) - int64(before.HeapAlloc); kept > maxReadAhead+4*MaxChunk {
		t.Errorf("%d bytes are kept", kept)
	}
	runtime.KeepAlive(&p)
}

func TestEndlessBlankTextIsRefused(t *testing.T) {
	for _, blank := range []string{"\n", " ", "\u200b"} {
		got, err := packInChunks(t, "a\n"+strings.Repeat(blank, 2*maxBlank/len(blank))+"b\n", MaxChunk, 1)
		if err == nil || !strings.Contains(err.Error(), "1 MiB of empty lines") || !slices.Equal(got, []string{"a"}) {
			t.Errorf("%q: %q, %v", blank, got, err)
		}
	}
	half := strings.Repeat("\n", maxBlank/2)
	if got, err := packInChunks(t, half+"a"+half+"b"+half, MaxChunk, 1); err != nil || len(got) != 2 {
		t.Errorf("the messages are %q, %v, want two", got, err)
	}
}

// A command that is retried with --id skips messages by count, so message boundaries must not depend on how the input
// is chunked.
func TestLongLineSplitIsIndependentOfChunkSize(t *testing.T) {
	text := strings.Repeat("é word", 30_000)
	want, _ := packInChunks(t, text, len(text), 20)
	for _, size := range []int{999, MaxChunk} {
		if got, err := packInChunks(t, text, size, 20); err != nil || !slices.Equal(got, want) {
			t.Errorf("%d bytes at a time: %v, %d messages, want %d", size, err, len(got), len(want))
		}
	}
}

func TestGraphemeLongerThanMessageLimitIsRejected(t *testing.T) {
	got, err := packInChunks(t, "one\nक"+strings.Repeat("\u093e", 20_000)+"\ntwo\n", MaxChunk, 20)
	if err == nil || !strings.Contains(err.Error(), "more marks than fit into a message of 100 characters") || !slices.Equal(got, []string{"one"}) {
		t.Errorf("%.100q, %v", got, err)
	}
}
