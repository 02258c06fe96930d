package markup

import (
	"slices"
	"strings"
	"sync"
)

// plainReader has no clock, and so does not highlight code. Its cache stays empty.
var plainReader = sync.OnceValue(func() *Reader { return NewReader(nil) })

// Forms returns the texts that readers see in place of text, in any mode. Most texts have none. To bound
// the work, a text with more than maxMarks marks has only its emoji replaced.
func Forms(text string) (forms []string) {
	add := func(m Mode) {
		var lines []string
		for _, l := range plainReader().Read(text, m) {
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
	if emphasis > 1 {
		add(Mode{})
	}
	if emoji {
		add(Mode{Emoji: true, Marks: true})
		add(Mode{Emoji: true})
	}
	return forms
}
