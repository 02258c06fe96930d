// Package charset detects the encoding of piped text and converts the text to UTF-8. It supports UTF-8, and UTF-16
// with or without a byte-order mark. Text in other encodings comes out as invalid UTF-8, so that the caller rejects
// it instead of silently losing characters.
package charset

import (
	"bytes"
	"encoding/binary"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"
)

const (
	invalidByte   = 0xff // stands in for undecodable input; this byte never occurs in valid UTF-8
	byteOrderMark = 0xfeff

	sniffLen = 256 // if this many bytes arrive without a line break, the decoder stops waiting and detects the encoding
)

// Decoder converts text to UTF-8. Windows writes text files in UTF-16, usually with a byte-order
// mark. Other encodings pass through unchanged, and the caller refuses the lines that are not
// valid UTF-8 or have zero bytes. The zero Decoder is ready for use.
type Decoder struct {
	detected  bool
	order     binary.ByteOrder // byte order of UTF-16; nil for other encodings
	pending   []byte           // buffered input: half a code unit, or too few bytes to detect the encoding
	surrogate rune             // first half of a surrogate pair, or 0
}

// Decode converts the next chunk of input to UTF-8. The encoding is detected from the first line.
func (c *Decoder) Decode(p []byte) []byte {
	if c.detected && c.order == nil {
		return p
	}
	all := append(c.pending, p...)
	c.pending = nil
	if !c.detected {
		if !canDetectEncoding(all) {
			c.pending = all
			return nil
		}
		// inspect at most sniffLen bytes, so that the detected encoding does not depend on the chunk size
		c.detected, c.order = true, detectUTF16(all[:min(len(all), sniffLen)])
		if c.order == nil {
			return all
		}
	}
	var out []byte
	for ; len(all) > 1; all = all[2:] {
		out = c.decodeUnit(out, rune(c.order.Uint16(all)))
	}
	c.pending = all
	return out
}

// decodeUnit decodes the UTF-16 code unit u. If u completes a character, it appends the character to dst.
func (c *Decoder) decodeUnit(dst []byte, u rune) []byte {
	high := c.surrogate
	c.surrogate = 0
	if r := utf16.DecodeRune(high, u); r != unicode.ReplacementChar {
		return utf8.AppendRune(dst, r)
	}
	if high != 0 {
		dst = append(dst, invalidByte)
	}
	switch {
	case u >= 0xd800 && u < 0xdc00:
		c.surrogate = u
	case utf16.IsSurrogate(u):
		dst = append(dst, invalidByte)
	default:
		dst = utf8.AppendRune(dst, u)
	}
	return dst
}

// End flushes the decoder at the end of the input and returns any text that was still buffered.
func (c *Decoder) End() []byte {
	if !c.detected && len(c.pending) > 1 {
		all := c.pending
		c.pending = nil
		c.detected = true
		c.order = detectUTF16(all)
		return append(bytes.Clone(c.Decode(all)), c.End()...)
	}
	left := c.pending
	if (c.order != nil && len(left) > 0) || c.surrogate != 0 {
		left = []byte{invalidByte}
	}
	*c = Decoder{detected: true}
	return left
}

// hasUTF16BOM reports whether p begins with the byte-order mark of UTF-16.
func hasUTF16BOM(p []byte) bool {
	return binary.LittleEndian.Uint16(p) == byteOrderMark || binary.BigEndian.Uint16(p) == byteOrderMark
}

// canDetectEncoding reports whether p holds enough input to detect the encoding. One complete line is enough. If p
// contains binary bytes, only a UTF-16 newline counts as the end of a line.
func canDetectEncoding(p []byte) bool {
	switch {
	case len(p) < 2:
		return false
	case len(p) >= sniffLen || hasUTF16BOM(p):
		return true
	case !hasBinaryBytes(p):
		return bytes.ContainsAny(p, "\r\n")
	}
	for ; len(p) > 1; p = p[2:] {
		if (p[0] == '\n' && p[1] == 0) || (p[0] == 0 && p[1] == '\n') {
			return true
		}
	}
	return false
}

// hasBinaryBytes reports whether p contains control bytes that do not occur in ordinary 8-bit text.
func hasBinaryBytes(p []byte) bool {
	return bytes.ContainsFunc(p, func(r rune) bool { return r < ' ' && !strings.ContainsRune("\a\b\t\n\f\r\x1b", r) })
}

// detectUTF16 returns the byte order if p is the start of UTF-16 text, and nil otherwise. Input without a byte-order
// mark counts as UTF-16 if three conditions hold. First, p contains control bytes that 8-bit text does not. Second, p
// is readable when decoded as UTF-16. Third, the decoded text is mostly alphabetic, or p is unreadable as 8-bit text.
func detectUTF16(p []byte) (order binary.ByteOrder) {
	bestScore, letters := 0, 0 // score and letter count of the best byte order so far
	for _, o := range [...]binary.ByteOrder{binary.LittleEndian, binary.BigEndian} {
		if o.Uint16(p) == byteOrderMark {
			return o
		}
		units := make([]uint16, 0, len(p)/2)
		ascii, alphabetic := 0, 0
		for i := 0; i+1 < len(p); i += 2 {
			u := o.Uint16(p[i:])
			units = append(units, u)
			if u < utf8.RuneSelf {
				ascii++
			}
			if u < 0x2000 || u>>8 == 0x30 { // these ranges hold the alphabetic scripts and Japanese kana
				alphabetic++
			}
		}
		if last := units[len(units)-1]; last >= 0xd800 && last < 0xdc00 {
			units = units[:len(units)-1] // the second half of the surrogate pair is in the next chunk
		}
		if ascii+alphabetic > bestScore && isText(string(utf16.Decode(units))) {
			order = o
			bestScore = ascii + alphabetic
			letters = alphabetic
		}
	}
	switch {
	case !hasBinaryBytes(p):
		return nil
	case 3*letters >= len(p):
		return order
	case bytes.IndexByte(p, 0) < 0 || isText(stripZeroBytes(p)):
		return nil
	}
	return order
}

// stripZeroBytes returns p without zero bytes and without an incomplete character at the end.
func stripZeroBytes(p []byte) string {
	p = bytes.ReplaceAll(p, []byte{0}, nil)
	for range utf8.UTFMax - 1 {
		if r, size := utf8.DecodeLastRune(p); r != utf8.RuneError || size != 1 {
			break
		}
		p = p[:len(p)-1]
	}
	return string(p)
}

// isText reports whether text has only characters that occur in text files.
func isText(text string) bool {
	for _, r := range text {
		if r == utf8.RuneError || (!unicode.In(r, unicode.L, unicode.M, unicode.N, unicode.P, unicode.S, unicode.Zs, unicode.Cf) && r != '\t' && r != '\n' && r != '\r' && r != '\f' && r != '\x1b' && r != byteOrderMark) {
			return false
		}
	}
	return true
}
