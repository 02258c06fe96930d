package lang

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Lang identifies a user interface language. The zero value is English.
type Lang string

// The supported languages.
const (
	English Lang = "en"
	Chinese Lang = "zh"
)

// Of returns the language of a locale such as zh_CN.UTF-8. It returns English if that language is not supported.
func Of(locale string) Lang {
	if strings.HasPrefix(strings.ToLower(locale), string(Chinese)) {
		return Chinese
	}
	return English
}

// Span is a translatable duration in the format of package render, such as "1 h 20 min".
type Span string

var chineseUnits = strings.NewReplacer(" us", " 微秒", " ms", " 毫秒", " s", " 秒", " min", " 分钟", " h", " 小时", " d", " 天")

// In returns the duration with its units translated into l.
func (s Span) In(l Lang) string {
	if l != Chinese {
		return string(s)
	}
	return chineseUnits.Replace(string(s))
}

// translatable is implemented by values that can translate themselves, such as Span and Phrase.
type translatable interface{ In(Lang) string }

// Text translates an English format string into l and fills in its placeholders. A translation may reorder the
// arguments, as in %[2]s. Arguments with an In method, such as Span and Phrase, are translated too. String arguments
// are never translated, because they may be user input.
func (l Lang) Text(english string, args ...any) string {
	return fmt.Sprintf(l.Lookup(english), l.translateArgs(args)...)
}

func (l Lang) translateArgs(args []any) []any {
	all := slices.Clone(args)
	for i, arg := range all {
		if t, ok := arg.(translatable); ok {
			all[i] = t.In(l)
		}
	}
	return all
}

// Lookup returns the translation of an English string without filling in placeholders. It is for strings that are
// stored in tables.
func (l Lang) Lookup(english string) string {
	if l != Chinese {
		return english
	}
	return cmp.Or(chineseCatalog()[english], english)
}

// Error returns the message of err. The message is translated into l if err has an In method, as Phrase does.
func (l Lang) Error(err error) string { return l.Text("%s", err) }

// Phrase is a message that is translated later, once the user's language is known. It appears in English when it is
// used as an error or printed with package fmt.
type Phrase struct {
	english       string // English format string, which is the catalog key
	englishPlural string // if set, English output uses this plural format string instead of the singular catalog key
	args          []any
}

// New returns a Phrase for an English format string and its arguments. See Lang.Text for how they are translated.
func New(english string, args ...any) *Phrase { return &Phrase{english: english, args: args} }

// Count returns a phrase that counts a noun, such as "1 line" or "2,000 lines". The catalog key is the singular form,
// "%s line".
func Count(n int, noun string) *Phrase {
	p := New("%s "+noun, Thousands(int64(n)))
	if n != 1 {
		p.englishPlural = p.english + "s"
	}
	return p
}

// In returns the phrase translated into l.
func (p *Phrase) In(l Lang) string {
	if l != Chinese && p.englishPlural != "" {
		return fmt.Sprintf(p.englishPlural, p.args...)
	}
	return l.Text(p.english, p.args...)
}

// Error returns the phrase in English.
func (p *Phrase) Error() string { return p.In(English) }

// Unwrap returns the errors among the arguments, for errors.Is and errors.As.
func (p *Phrase) Unwrap() (all []error) {
	for _, arg := range p.args {
		if err, ok := arg.(error); ok {
			all = append(all, err)
		}
	}
	return all
}

// Thousands formats n with a comma every three digits: 18,231.
func Thousands(n int64) string {
	s := strconv.FormatInt(n, 10)
	sign := ""
	if n < 0 {
		sign, s = "-", s[1:]
	}
	for i := len(s) - 3; i > 0; i -= 3 {
		s = s[:i] + "," + s[i:]
	}
	return sign + s
}
