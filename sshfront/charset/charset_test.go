package charset

import (
	"encoding/binary"
	"slices"
	"strings"
	"testing"
	"unicode/utf16"
	"unicode/utf8"
)

// decodeInChunks feeds text to a Decoder in chunks of the given size and returns the output.
func decodeInChunks(text []byte, size int) string {
	var d Decoder
	var out []byte
	for p := range slices.Chunk(text, size) {
		out = append(out, d.Decode(p)...)
	}
	return string(append(out, d.End()...))
}

// sampleLines returns typical chat lines in many writing systems.
func sampleLines() []string {
	return []string{
		"hello", "a", "1", "café naïve", "あいう", "はい", "テストです", "你好，世界。", "明天下午三点开会", "안녕하세요 세계",
		"привет мир", "γεια σου", "שלום עולם", "مرحبا بالعالم", "می\u200cخواهم بروم", "नमस्ते दुनिया", "வணக்கம்", "สวัสดีชาวโลก", "გამარჯობა",
		"👩\u200d💻 done ✅", "€ 5,– „quoted“", "Straße", "x² ≤ 4",
	}
}

func TestUTF16IsDetectedWithoutBOM(t *testing.T) {
	for _, line := range sampleLines() {
		for _, text := range []string{line + "\n", line + "\r\nok\r\n", "ok: " + line} {
			for _, order := range []binary.AppendByteOrder{binary.LittleEndian, binary.BigEndian} {
				var saved []byte
				for _, u := range utf16.Encode([]rune(text)) {
					saved = order.AppendUint16(saved, u)
				}
				for _, size := range []int{1, 2, 3, 16, 1024} {
					got := decodeInChunks(saved, size)
					readable := utf8.ValidString(got) && !strings.Contains(got, "\x00")
					if got != text && (readable || size > 3) {
						t.Errorf("%q in %v, %d bytes at a time, is read as %q", text, order, size, got)
					}
				}
			}
			if got := decodeInChunks([]byte(text), 1); got != text {
				t.Errorf("%q is read as %q", text, got)
			}
		}
	}
}

// The decoder must preserve zero bytes in input that is not UTF-16, so that the caller rejects the input.
func TestZeroBytesArePreservedInNonUTF16Input(t *testing.T) {
	for _, text := range []string{"a\x00b\n", "./a b\x00./c\x00", "fine\nnot\x00\n", "hell\n\x00", "\x00"} {
		for _, size := range []int{1, 1024} {
			if got := decodeInChunks([]byte(text), size); !strings.Contains(got, "\x00") && utf8.ValidString(got) {
				t.Errorf("%q, %d bytes at a time, is read as %q", text, size, got)
			}
		}
	}
}
