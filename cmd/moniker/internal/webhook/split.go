package webhook

import (
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"
)

const (
	maxMessages = 25 // of one post; a sender that times out before all are said would repeat the post for ever
	leftOut     = "\n[%d more characters left out]"
)

// limits are the characters and lines that a message may have.
type limits struct{ text, lines int }

// split returns a text as at most maxMessages messages. The last one says how much is left out.
func (l limits) split(text string) (messages []string) {
	for text != "" {
		head, rest := l.cut(text)
		if rest != "" && len(messages) == maxMessages-1 {
			head, rest = limits{l.text - len(fmt.Sprintf(leftOut, len(text))), l.lines - 1}.cut(text)
			return append(messages, head+fmt.Sprintf(leftOut, utf8.RuneCountInString(rest)))
		}
		messages = append(messages, head)
		text = rest
	}
	return messages
}

// holds reports whether a text fits into one message.
func (l limits) holds(text string) bool {
	return utf8.RuneCountInString(text) <= l.text && strings.Count(text, "\n") < l.lines
}

// cut returns the first message of a text that is not blank. The rest is empty or not blank, because the cluster refuses
// a blank message.
func (l limits) cut(text string) (head, rest string) {
	head, rest = l.cutOnce(text)
	for isBlank(head) && rest != "" {
		head, rest = l.cutOnce(rest)
	}
	if isBlank(rest) {
		rest = ""
	}
	return head, rest
}

func isBlank(text string) bool { return strings.TrimSpace(text) == "" }

// cutOnce returns as much of a text as fits. It cuts at the end of a line, or else at a blank, or else within a word.
func (l limits) cutOnce(text string) (head, rest string) {
	characters, lines := 0, 1
	for i, r := range text {
		characters++
		if r == '\n' {
			lines++
		}
		if characters > l.text || lines > l.lines {
			for _, separator := range []string{"\n", " "} {
				if at := strings.LastIndex(text[:i+1], separator); at > 0 {
					return strings.TrimRight(text[:at], "\n"), strings.TrimLeft(text[at+1:], "\n")
				}
			}
			if nearHere(text, i) {
				_, size := utf8.DecodeLastRuneInString(text[:i])
				i -= size
			}
			return text[:i], text[i:]
		}
	}
	return text, ""
}

// nearHere reports whether a cut would make a word of its own of an @here within a word.
func nearHere(text string, cut int) bool {
	const longest = len("＠ｈｅｒｅ")
	from := max(0, cut-longest)
	return slices.ContainsFunc(atHere.FindAllStringIndex(text[from:min(len(text), cut+longest)], -1), func(at []int) bool {
		return from+at[0] == cut || from+at[1] == cut
	})
}
