// Package charset reads piped text as what it is: UTF-8, or UTF-16 with or without a byte-order
// mark. Text in other encodings is marked, so that it is refused and loses no letters in silence.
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
	invalidByte   = 0xff // replaces what cannot be decoded, because it never occurs in UTF-8
	byteOrderMark = 0xfeff

	enough = 256 // bytes that suffice to detect the encoding, even if no line ends in them
)

// Decoder converts text to UTF-8. Windows writes text files in UTF-16, usually with a byte-order
// mark. Other encodings pass through unchanged, and the caller refuses the lines that are not
// valid UTF-8 or have zero bytes. The zero Decoder is ready for use.
type Decoder struct {
	detected  bool
	order     binary.ByteOrder // byte order of UTF-16; nil for other encodings
	rest      []byte           // an incomplete unit, or too few bytes to detect the encoding
	surrogate rune             // first half of a surrogate pair, or 0
}

// Decode converts the next piece of the text. The encoding is detected from the first line.
func (c *Decoder) Decode(p []byte) []byte {
	if c.detected && c.order == nil {
		return p
	}
	all := append(c.rest, p...)
	c.rest = nil
	if !c.detected {
		if !detectable(all) {
			c.rest = all
			return nil
		}
		c.detected, c.order = true, detectUTF16(all[:min(len(all), enough)]) // so that the size of the pieces does not matter
		if c.order == nil {
			return all
		}
	}
	var out []byte
	for ; len(all) > 1; all = all[2:] {
		out = c.decodeUnit(out, rune(c.order.Uint16(all)))
	}
	c.rest = all
	return out
}

// decodeUnit appends the character that is complete with the UTF-16 unit u.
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

// End returns the remaining text.
func (c *Decoder) End() []byte {
	if !c.detected && len(c.rest) > 1 {
		all := c.rest
		c.rest = nil
		c.detected = true
		c.order = detectUTF16(all)
		return append(bytes.Clone(c.Decode(all)), c.End()...)
	}
	left := c.rest
	if (c.order != nil && len(left) > 0) || c.surrogate != 0 {
		left = []byte{invalidByte}
	}
	*c = Decoder{detected: true}
	return left
}

// marked reports whether p begins with the byte-order mark of UTF-16.
func marked(p []byte) bool {
	return binary.LittleEndian.Uint16(p) == byteOrderMark || binary.BigEndian.Uint16(p) == byteOrderMark
}

// detectable reports whether p is enough of a text to detect its encoding. A line is enough. If it has
// bytes that occur in no text, it must be one in UTF-16.
func detectable(p []byte) bool {
	switch {
	case len(p) < 2:
		return false
	case len(p) >= enough || marked(p):
		return true
	case !foreign(p):
		return bytes.ContainsAny(p, "\r\n")
	}
	for ; len(p) > 1; p = p[2:] {
		if (p[0] == '\n' && p[1] == 0) || (p[0] == 0 && p[1] == '\n') {
			return true
		}
	}
	return false
}

// foreign reports whether p has control bytes that occur in no text of one byte a character.
func foreign(p []byte) bool {
	return bytes.ContainsFunc(p, func(r rune) bool { return r < ' ' && !strings.ContainsRune("\a\b\t\n\f\r\x1b", r) })
}

// detectUTF16 returns the byte order of UTF-16 text, judged by its start, or nil for any other
// encoding. Without a byte-order mark, p counts as UTF-16 if it has foreign bytes, is readable text
// in that encoding, and is either mostly in an alphabet or not readable in any other encoding.
func detectUTF16(p []byte) (order binary.ByteOrder) {
	most, letters := 0, 0 // of the better byte order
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
			if u < 0x2000 || u>>8 == 0x30 { // all alphabets, and kana
				alphabetic++
			}
		}
		if last := units[len(units)-1]; last >= 0xd800 && last < 0xdc00 {
			units = units[:len(units)-1] // its second half is in the next piece
		}
		if ascii+alphabetic > most && isText(string(utf16.Decode(units))) {
			order = o
			most = ascii + alphabetic
			letters = alphabetic
		}
	}
	switch {
	case !foreign(p):
		return nil
	case 3*letters >= len(p):
		return order
	case bytes.IndexByte(p, 0) < 0 || isText(withoutZeros(p)):
		return nil
	}
	return order
}

// withoutZeros returns p without zero bytes and without an incomplete character at the end.
func withoutZeros(p []byte) string {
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
