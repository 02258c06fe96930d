package irc

import (
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"moniker/sshfront/plain"
	"moniker/sshfront/safe"
)

// formatting matches a colour by number, a colour in hex, and the codes without parameters.
var formatting = regexp.MustCompile(`\x03(\d\d?(,\d\d?)?)?|\x04([[:xdigit:]]{6}(,[[:xdigit:]]{6})?)?|[\x02\x06\x0f\x11\x16\x1d\x1e\x1f]`)

func unformatted(text string) string { return formatting.ReplaceAllString(text, "") }

// toText returns the text of a PRIVMSG without colours. It reports false for a CTCP other than ACTION.
func toText(body string) (text string, emote, ok bool) {
	if ctcp, is := strings.CutPrefix(body, "\x01"); is {
		command, rest, _ := strings.Cut(strings.TrimSuffix(ctcp, "\x01"), " ")
		return unformatted(rest), true, strings.EqualFold(command, "ACTION")
	}
	return unformatted(body), false, true
}

// isBlank reports whether a terminal would show nothing of a text.
func isBlank(text string) bool { return strings.TrimSpace(safe.Text(plain.Text(text))) == "" }

// noticeMark ends the stored text of a NOTICE, because the cluster has no such kind of message. It is at the end because
// the beginning of a text says whom it addresses. Stored messages have it, so it must not change.
const noticeMark = "(notice)"

// markNotice returns the stored text of a NOTICE.
func markNotice(text string) string {
	text = strings.TrimRight(plain.Text(text), " \n") // an unfinished escape sequence would swallow the mark
	if strings.HasSuffix(text, "```") {               // the end of a block of code must be alone in its row
		return text + "\n" + noticeMark
	}
	return text + " " + noticeMark
}

// halves cuts a text before its middle, at a line break if it can. It leaves out a blank part, and returns nil if the
// text is too short.
func halves(text string) []string {
	text = plain.Text(text)
	middle := len(text) / 2
	if middle < utf8.UTFMax {
		return nil
	}
	cut := strings.LastIndexByte(text[:middle], '\n') + 1
	if cut == 0 {
		cut = fitting(text, middle)
	}
	return slices.DeleteFunc([]string{text[:cut], text[cut:]}, isBlank)
}

// cutNoticeMark returns a stored text without the mark of a notice, and reports whether it had one.
func cutNoticeMark(stored string) (string, bool) {
	for _, gap := range []string{" ", "\n"} {
		if text, marked := strings.CutSuffix(stored, gap+noticeMark); marked && !isBlank(text) {
			return text, true
		}
	}
	return stored, false
}
