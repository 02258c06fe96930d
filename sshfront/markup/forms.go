package markup

import (
	"slices"
	"strings"
	"unicode/utf8"
)

// Forms renders text in every display mode and returns the renderings that differ from the raw text. For most
// messages the result is empty. If text has more than maxMarks markup characters, Forms limits its work by replacing
// only emoji shortcodes.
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
	if emphasis > 1 && hasEmphasisOpener(text) {
		add(Mode{})
	}
	if emoji {
		add(Mode{Emoji: true, Marks: true})
		add(Mode{Emoji: true})
	}
	return forms
}

// hasEmphasisOpener reports whether text contains a * or _ that could open emphasis. A delimiter inside a word, such
// as the underscore in job_name, does not count.
func hasEmphasisOpener(text string) bool {
	for i := range len(text) {
		if (text[i] == '*' || text[i] == '_') && (i == 0 || !isWordOrPathByte(text[i-1])) {
			return true
		}
	}
	return false
}

// Unmarked returns a string that contains every word of text and of its renderings (see Reader.Forms). It is much
// cheaper to compute than the renderings. Words are delimited by any ASCII character that is not a letter or digit.
func Unmarked(text string) string {
	if replaced := Emojize(text); replaced != text {
		text += " " + replaced
	}
	for _, mark := range [...]string{"*", "_", "[", ")", "`"} {
		text = strings.ReplaceAll(text, mark, "")
	}
	return text
}

// LongestWord returns the longest word in text. Words are delimited by any ASCII character that is not a letter or
// digit.
func LongestWord(text string) (longest string) {
	isSeparator := func(r rune) bool { return r < utf8.RuneSelf && !isLetter(r) }
	for word := range strings.FieldsFuncSeq(text, isSeparator) {
		if len(word) > len(longest) {
			longest = word
		}
	}
	return longest
}
