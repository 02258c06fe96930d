package profile

import (
	"slices"
	"unicode/utf8"
)

// Name is the name of a preference.
type Name string

// Preference names.
const (
	Bell     Name = "bell"
	Keywords Name = "keywords" // space-separated words that also count as mentions of the user
	Desktop  Name = "desktop"  // desktop notifications sent through the terminal
	Preview  Name = "preview"  // whether notifications may include private text
	Title    Name = "title"    // whether the window title shows a message count
	Push     Name = "push"     // whether unread mentions are sent to the user's phone
	Joins    Name = "joins"
	Clock    Name = "clock"
	Zone     Name = "zone"
	Lang     Name = "lang"
	Colour   Name = "colour"
	Theme    Name = "theme"
	Markdown Name = "markdown"
	Emoji    Name = "emoji"
	Private  Name = "private" // who may send the user direct messages
	Pronouns Name = "pronouns"
	Bio      Name = "bio"
)

// Values for preferences that have a fixed set of choices.
const (
	On       = "on"
	Off      = "off"
	Mentions = "mentions" // a value for the "bell" preference
	Seconds  = "seconds"  // a value for the "clock" preference
	Text     = "text"     // a value for the "push" preference

	OSC9   = "osc9" // the three OSC values are for the "desktop" preference
	OSC99  = "osc99"
	OSC777 = "osc777"

	Everyone   = "everyone" // this value and the next two are for the "private" preference
	Registered = "registered"
	Known      = "known"
)

// MaxValue is the maximum length of a preference value, in bytes.
const MaxValue = 1 << 10

// Definition describes the values that a preference accepts. If the Words field lists choices, the value must be one
// of those choices. Otherwise the value is free text, and the Max field is its maximum length in characters. If the
// Token flag is set, the value names a time zone or theme, and may contain only the characters of such names. The
// proposing node checks that the zone or theme exists.
type Definition struct {
	Name    Name
	Default string
	Words   []string
	Token   bool
	Max     int64
	Level   uint64 // the feature level that introduced the preference; zero means the first level
}

var definitions = []Definition{
	{Name: Bell, Default: Mentions, Words: []string{On, Mentions, Off}},
	{Name: Joins, Default: On, Words: []string{On, Off}},
	{Name: Clock, Default: On, Words: []string{On, Seconds, Off}},
	{Name: Zone, Token: true, Max: 64},
	{Name: Lang, Words: []string{"en", "zh"}, Level: 2},
	{Name: Colour, Default: On, Words: []string{On, Off}},
	{Name: Theme, Default: "auto", Token: true, Max: 16},
	{Name: Markdown, Default: On, Words: []string{On, Off}},
	{Name: Emoji, Default: On, Words: []string{On, Off}},
	{Name: Keywords, Max: 200, Level: 3},
	{Name: Desktop, Default: Off, Words: []string{On, Off, OSC9, OSC99, OSC777}, Level: 3},
	{Name: Preview, Default: Off, Words: []string{On, Off}, Level: 3},
	{Name: Title, Default: Off, Words: []string{On, Off}, Level: 3},
	{Name: Push, Default: Off, Words: []string{On, Text, Off}, Level: 5},
	{Name: Private, Default: Everyone, Words: []string{Everyone, Registered, Known}, Level: 3},
	{Name: Pronouns, Max: 30},
	{Name: Bio, Max: 200},
}

// Definitions returns the definitions of all preferences, in display order.
func Definitions() (all []Definition) {
	for _, d := range definitions {
		all = append(all, d.clone())
	}
	return all
}

// clone returns a copy that a caller may change.
func (d Definition) clone() Definition {
	d.Words = slices.Clone(d.Words)
	return d
}

// Define returns the definition of a preference.
func Define(name Name) (Definition, bool) {
	d, known := findDefinition(name)
	return d.clone(), known
}

// findDefinition returns the shared definition of a preference. The caller must not modify its Words field.
func findDefinition(name Name) (Definition, bool) {
	for _, d := range definitions {
		if d.Name == name {
			return d, true
		}
	}
	return Definition{}, false
}

// Fits reports whether a value is within the preference's length limit.
func (d Definition) Fits(value string) bool {
	return len(value) <= MaxValue && (d.Max == 0 || int64(utf8.RuneCountInString(value)) <= d.Max)
}

// Allows reports whether a value is valid for the preference. The empty value is always valid.
func (d Definition) Allows(value string) bool {
	switch {
	case value == "":
		return true
	case len(d.Words) > 0:
		return slices.Contains(d.Words, value)
	case d.Token:
		return d.Fits(value) && hasOnlyTokenChars(value)
	}
	return d.Fits(value)
}

// hasOnlyTokenChars reports whether s contains only characters that are allowed in time zone and theme names, such as
// Europe/Berlin or Etc/GMT+3.
func hasOnlyTokenChars(s string) bool {
	for i := 0; i < len(s); i++ {
		switch c := s[i]; {
		case c >= 'a' && c <= 'z', c >= 'A' && c <= 'Z', c >= '0' && c <= '9', c == '/', c == '_', c == '-', c == '+':
		default:
			return false
		}
	}
	return true
}
