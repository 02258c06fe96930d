// Package lang translates what users of the chat see. The English sentence, with its placeholders,
// is the key. A sentence without a translation stays English.
//
// A text is a whole sentence or a whole label, because other languages order its parts differently.
// Code that knows the reader calls Lang.Text. Code that does not, such as a parser, returns a Phrase.
// The tests find all texts in the source, and go test -update adds the new ones to the catalog,
// which is the gettext file zh_CN.po.
package lang

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Lang is a language that texts can have. The zero value is English.
type Lang string

// The languages.
const (
	English Lang = "en"
	Chinese Lang = "zh"
)

// Of returns the language of a locale such as zh_CN.UTF-8, which is English if there are no texts in
// that language.
func Of(locale string) Lang {
	if strings.HasPrefix(strings.ToLower(locale), string(Chinese)) {
		return Chinese
	}
	return English
}

// Span is a duration as package render writes it, such as "1 h 20 min".
type Span string

var chineseUnits = strings.NewReplacer(" us", " 微秒", " ms", " 毫秒", " s", " 秒", " min", " 分钟", " h", " 小时", " d", " 天")

// In returns the duration in a language.
func (s Span) In(l Lang) string {
	if l != Chinese {
		return string(s)
	}
	return chineseUnits.Replace(string(s))
}

// translatable is a value that has a text in each language, as Span and Phrase have.
type translatable interface{ In(Lang) string }

// Text returns an English sentence in the language l, with its placeholders filled in. A translation
// may use the arguments in another order, as in %[2]s. An argument is translated if it has a method
// In, as Span and Phrase have. A string never is, because a user may have written it.
func (l Lang) Text(english string, args ...any) string {
	return fmt.Sprintf(l.Lookup(english), l.translated(args)...)
}

func (l Lang) translated(args []any) []any {
	all := slices.Clone(args)
	for i, arg := range all {
		if t, ok := arg.(translatable); ok {
			all[i] = t.In(l)
		}
	}
	return all
}

// Lookup returns the translation of a text that stands in a table, and fills in nothing.
func (l Lang) Lookup(english string) string {
	if l != Chinese {
		return english
	}
	return cmp.Or(chinese()[english], english)
}

// Error returns the text of an error in the language l. It is translated as an argument of Text is.
func (l Lang) Error(err error) string { return l.Text("%s", err) }

// Phrase is a text whose reader is not known yet. As an error and for package fmt it is English.
type Phrase struct {
	english string // the key of its translations
	shown   string // the English text, if that is not the key
	args    []any
}

// New returns a phrase. The arguments are those of Lang.Text.
func New(english string, args ...any) *Phrase { return &Phrase{english: english, args: args} }

// Count returns a number with a noun: 1 line, 2,000 lines. The key of its translations is "%s line".
func Count(n int, noun string) *Phrase {
	p := New("%s "+noun, Thousands(int64(n)))
	if n != 1 {
		p.shown = p.english + "s"
	}
	return p
}

// In returns the phrase in a language.
func (p *Phrase) In(l Lang) string {
	if l != Chinese && p.shown != "" {
		return fmt.Sprintf(p.shown, p.args...)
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
