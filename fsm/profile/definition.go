package profile

import (
	"slices"
	"unicode/utf8"
)

// Name is the name of a preference.
type Name string

// The values.
const (
	Bell     Name = "bell"
	Keywords Name = "keywords" // further words that mention the user, separated by blanks
	Desktop  Name = "desktop"  // notifications by the terminal
	Preview  Name = "preview"  // they may have private text
	Title    Name = "title"    // the window's title counts messages
	Joins    Name = "joins"
	Clock    Name = "clock"
	Zone     Name = "zone"
	Lang     Name = "lang"
	Colour   Name = "colour"
	Theme    Name = "theme"
	Markdown Name = "markdown"
	Emoji    Name = "emoji"
	Private  Name = "private" // who may write in private
	Pronouns Name = "pronouns"
	Bio      Name = "bio"
)

// Words that several values share.
const (
	On       = "on"
	Off      = "off"
	Mentions = "mentions" // of bell
	Seconds  = "seconds"  // of clock

	OSC9   = "osc9" // of desktop
	OSC99  = "osc99"
	OSC777 = "osc777"

	Everyone   = "everyone" // of private
	Registered = "registered"
	Known      = "known"
)

// MaxValue bounds a value, in bytes.
const MaxValue = 1 << 10

// Definition says what values a preference can have: one of Words, or else a text of at
// most Most characters. A Token may only have the characters of a time zone or theme, and
// the proposer checks that it exists.
type Definition struct {
	Name    Name
	Default string
	Words   []string
	Token   bool
	Most    int64
	Level   uint64 // the feature level from which on there is this preference; zero: the first one
}

var definitions = []Definition{
	{Name: Bell, Default: Mentions, Words: []string{On, Mentions, Off}},
	{Name: Joins, Default: On, Words: []string{On, Off}},
	{Name: Clock, Default: On, Words: []string{On, Seconds, Off}},
	{Name: Zone, Token: true, Most: 64},
	{Name: Lang, Words: []string{"en", "zh"}, Level: 2},
	{Name: Colour, Default: On, Words: []string{On, Off}},
	{Name: Theme, Default: "auto", Token: true, Most: 16},
	{Name: Markdown, Default: On, Words: []string{On, Off}},
	{Name: Emoji, Default: On, Words: []string{On, Off}},
	{Name: Keywords, Most: 200, Level: 3},
	{Name: Desktop, Default: Off, Words: []string{On, Off, OSC9, OSC99, OSC777}, Level: 3},
	{Name: Preview, Default: Off, Words: []string{On, Off}, Level: 3},
	{Name: Title, Default: Off, Words: []string{On, Off}, Level: 3},
	{Name: Private, Default: Everyone, Words: []string{Everyone, Registered, Known}, Level: 3},
	{Name: Pronouns, Most: 30},
	{Name: Bio, Most: 200},
}

// Definitions returns all preferences in the order of display.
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
	for _, d := range definitions {
		if d.Name == name {
			return d.clone(), true
		}
	}
	return Definition{}, false
}

// Fits reports whether a value is short enough.
func (d Definition) Fits(value string) bool {
	return len(value) <= MaxValue && (d.Most == 0 || int64(utf8.RuneCountInString(value)) <= d.Most)
}

// Allows reports whether a value is allowed. An empty value always is.
func (d Definition) Allows(value string) bool {
	switch {
	case value == "":
		return true
	case len(d.Words) > 0:
		return slices.Contains(d.Words, value)
	case d.Token:
		return d.Fits(value) && token(value)
	}
	return d.Fits(value)
}

// token reports whether s only has characters of time zones and themes: Europe/Berlin,
// Etc/GMT+3.
func token(s string) bool {
	for i := 0; i < len(s); i++ {
		switch c := s[i]; {
		case c >= 'a' && c <= 'z', c >= 'A' && c <= 'Z', c >= '0' && c <= '9', c == '/', c == '_', c == '-', c == '+':
		default:
			return false
		}
	}
	return true
}
