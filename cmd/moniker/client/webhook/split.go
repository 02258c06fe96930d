package webhook

import (
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"
)

const (
	maxMessagesPerPost = 25 // longer posts are truncated, because the HTTP sender could otherwise time out on every attempt and retry forever
	truncationFormat   = "\n[%d more characters left out]"
)

// limits holds the maximum number of characters and lines in a message.
type limits struct{ text, lines int }

// split splits text into at most maxMessagesPerPost messages. If the text is truncated, the last message states how
// many characters were omitted.
func (l limits) split(text string) (messages []string) {
	for text != "" {
		head, rest := l.cutMessage(text)
		if rest != "" && len(messages) == maxMessagesPerPost-1 {
			head, rest = limits{l.text - len(fmt.Sprintf(truncationFormat, len(text))), l.lines - 1}.cutMessage(text)
			return append(messages, head+fmt.Sprintf(truncationFormat, utf8.RuneCountInString(rest)))
		}
		messages = append(messages, head)
		text = rest
	}
	return messages
}

// truncate returns the part of text that split keeps. It also keeps a final hereLine, so that the room is alerted.
func (l limits) truncate(text string) string {
	kept := strings.Join(l.split(text), "\n")
	if strings.HasSuffix(text, hereLine) && !strings.HasSuffix(kept, hereLine) {
		return kept + hereLine
	}
	return kept
}

// fits reports whether a text fits into one message.
func (l limits) fits(text string) bool {
	return utf8.RuneCountInString(text) <= l.text && strings.Count(text, "\n") < l.lines
}

// cutMessage splits text into its first message and the remainder. The text must contain more than white space. Parts
// with only white space are dropped, because the cluster refuses such messages.
func (l limits) cutMessage(text string) (head, rest string) {
	head, rest = l.cutAtLimit(text)
	for isBlank(head) && rest != "" {
		head, rest = l.cutAtLimit(rest)
	}
	if isBlank(rest) {
		rest = ""
	}
	return head, rest
}

func isBlank(text string) bool { return strings.TrimSpace(text) == "" }

// cutAtLimit returns a prefix of text that fits into one message, and the remainder. It prefers to cut at a line
// break, then at a space, and otherwise cuts within a word.
func (l limits) cutAtLimit(text string) (head, rest string) {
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
			if isHereMentionBoundary(text, i) {
				_, size := utf8.DecodeLastRuneInString(text[:i])
				i -= size
			}
			return text[:i], text[i:]
		}
	}
	return text, ""
}

// isHereMentionBoundary reports whether the offset is directly before or after an "@here". Cutting a word there could
// turn the embedded "@here" into a real mention.
func isHereMentionBoundary(text string, cut int) bool {
	const longest = len("＠ｈｅｒｅ")
	from := max(0, cut-longest)
	return slices.ContainsFunc(atHere.FindAllStringIndex(text[from:min(len(text), cut+longest)], -1), func(at []int) bool {
		return from+at[0] == cut || from+at[1] == cut
	})
}
