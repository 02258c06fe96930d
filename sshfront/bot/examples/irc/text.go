package main

import (
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"
)

// maxLineBytes is the maximum length of the text in one IRC message. The 512-byte IRC limit also covers the command,
// the channel, and the sender prefix that the server adds.
const maxLineBytes = 350

// prefixAuthor returns text prefixed with its author's nickname.
func prefixAuthor(who, text string, emote bool) string {
	if emote {
		return "* " + who + " " + text
	}
	return "<" + who + "> " + text
}

// toIRC splits text into IRC lines. It strips control characters, which could otherwise end the line and inject a
// command.
func toIRC(text string) (lines []string) {
	for line := range strings.FieldsFuncSeq(text, func(r rune) bool { return r == '\n' || r == '\r' }) {
		line = stripControlChars(line)
		for len(line) > maxLineBytes {
			cut := maxLineBytes
			for !utf8.RuneStart(line[cut]) {
				cut--
			}
			lines, line = append(lines, line[:cut]), line[cut:]
		}
		if strings.TrimSpace(line) != "" {
			lines = append(lines, line)
		}
	}
	return lines
}

// colourCodePattern returns a regexp that matches IRC colour codes, including their trailing digits.
func colourCodePattern() *regexp.Regexp {
	return regexp.MustCompile("\x03([0-9]{1,2}(,[0-9]{1,2})?)?|\x04([0-9A-Fa-f]{6}(,[0-9A-Fa-f]{6})?)?")
}

// withoutSigns keeps other people's text from alerting a room with @all or @here.
var withoutSigns = strings.NewReplacer("@", "(at)", "＠", "(at)")

// fromIRC strips colour and formatting codes from IRC text, and replaces each @.
func fromIRC(text string) string {
	text = stripControlChars(colourCodePattern().ReplaceAllString(strings.ToValidUTF8(text, "?"), ""))
	return strings.TrimSpace(withoutSigns.Replace(text))
}

// stripControlChars removes control characters.
func stripControlChars(s string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) {
			return -1
		}
		return r
	}, s)
}
