package irc

import (
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"moniker/sshfront/text/plain"
	"moniker/sshfront/text/safe"
)

// formattingCodes matches IRC formatting codes: numeric colours, hex colours and the codes without parameters.
var formattingCodes = regexp.MustCompile(`\x03(\d\d?(,\d\d?)?)?|\x04([[:xdigit:]]{6}(,[[:xdigit:]]{6})?)?|[\x02\x06\x0f\x11\x16\x1d\x1e\x1f]`)

func stripFormatting(text string) string { return formattingCodes.ReplaceAllString(text, "") }

// parseMessageBody returns the text of a PRIVMSG without formatting codes, and whether it is a CTCP ACTION. For any
// other CTCP, ok is false.
func parseMessageBody(body string) (text string, emote, ok bool) {
	if ctcp, is := strings.CutPrefix(body, "\x01"); is {
		command, rest, _ := strings.Cut(strings.TrimSuffix(ctcp, "\x01"), " ")
		return stripFormatting(rest), true, strings.EqualFold(command, "ACTION")
	}
	return stripFormatting(body), false, true
}

// isBlank reports whether text has no characters that are visible in a terminal.
func isBlank(text string) bool { return strings.TrimSpace(safe.Text(plain.Text(text))) == "" }

// noticeMark is appended to the stored text of a NOTICE, because the cluster has no notice message type. The mark
// cannot be a prefix, because a message addresses the user whose nickname it starts with. The value must not change,
// because stored messages contain it.
//
// IRC clients get such a text as a NOTICE again, so that bots do not answer each other. Other interfaces show the mark.
const noticeMark = "(notice)"

// appendNoticeMark returns the text to store for a NOTICE, which ends with noticeMark.
func appendNoticeMark(text string) string {
	text = strings.TrimRight(plain.Text(text), " \n") // an unfinished escape sequence would swallow the mark
	if strings.HasSuffix(text, "```") {               // a closing code fence must be on a line of its own
		return text + "\n" + noticeMark
	}
	return text + " " + noticeMark
}

// splitInHalf splits text in two at or before its midpoint, preferably at a line break. It omits a part that has no
// visible characters, and returns nil if the text is too short to split.
func splitInHalf(text string) []string {
	text = plain.Text(text)
	middle := len(text) / 2
	if middle < utf8.UTFMax {
		return nil
	}
	cut := strings.LastIndexByte(text[:middle], '\n') + 1
	if cut == 0 {
		cut = nextChunkLen(text, middle)
	}
	return slices.DeleteFunc([]string{text[:cut], text[cut:]}, isBlank)
}

// cutNoticeMark removes the noticeMark suffix from a stored text and reports whether the suffix was present.
func cutNoticeMark(stored string) (string, bool) {
	for _, gap := range []string{" ", "\n"} {
		if text, marked := strings.CutSuffix(stored, gap+noticeMark); marked && !isBlank(text) {
			return text, true
		}
	}
	return stored, false
}
