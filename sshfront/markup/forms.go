package markup

import (
	"slices"
	"strings"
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
	emoji := emojize(text) != text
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

// MayShow reports whether a text or one of its Forms may have a word. It is fast, and never false if one has.
// The word has no blanks. Both may be folded.
func MayShow(text, word string) bool {
	if strings.Count(text, ":") > 1 || strings.Contains(text, "](") {
		return true
	}
	without := func(s string) string { return strings.ReplaceAll(strings.ReplaceAll(s, "*", ""), "_", "") }
	return strings.Contains(without(text), without(word))
}
