package markup

import (
	"slices"
	"strings"
	"unicode/utf8"
)

// Forms returns the texts that readers see in place of text, in any mode. Most texts have none. To bound
// the work, a text with more than maxMarks marks has only its emoji replaced.
func (r *Reader) Forms(text string) (forms []string) {
	add := func(m Mode) {
		var lines []string
		for _, l := range r.Read(text, m) {
			lines = append(lines, l.Text)
		}
		if form := strings.Join(lines, "\n"); form != text && !slices.Contains(forms, form) {
			forms = append(forms, form)
		}
	}
	emoji := Emojize(text) != text
	if emoji {
		add(Mode{AsTyped: true, Emoji: true})
	}
	emphasis := strings.Count(text, "*") + strings.Count(text, "_")
	links := strings.Count(text, "](")
	ticks := strings.Count(text, "`")
	if emphasis+links+ticks > maxMarks {
		return forms
	}
	if links > 0 || strings.Contains(text, "```") {
		add(Mode{Marks: true})
	}
	if emphasis > 1 && mayEmphasize(text) {
		add(Mode{})
	}
	if emoji {
		add(Mode{Emoji: true, Marks: true})
		add(Mode{Emoji: true})
	}
	return forms
}

// mayEmphasize reports whether a text has a mark that can open emphasis, which the one in job_name cannot.
func mayEmphasize(text string) bool {
	for i := range len(text) {
		if (text[i] == '*' || text[i] == '_') && (i == 0 || !isWordOrPathByte(text[i-1])) {
			return true
		}
	}
	return false
}

// Unmarked returns a text that has each word of a text and of its Forms, and takes much less time than they do. Any sign
// of ASCII ends such a word.
func Unmarked(text string) string {
	if replaced := Emojize(text); replaced != text {
		text += " " + replaced
	}
	for _, mark := range [...]string{"*", "_", "[", ")"} {
		text = strings.ReplaceAll(text, mark, "")
	}
	return text
}

// LongestWord returns the longest word of a text, in the sense of Unmarked.
func LongestWord(text string) (longest string) {
	isSign := func(r rune) bool { return r < utf8.RuneSelf && !isLetter(r) }
	for word := range strings.FieldsFuncSeq(text, isSign) {
		if len(word) > len(longest) {
			longest = word
		}
	}
	return longest
}
