package lang

import (
	_ "embed"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"unicode/utf8"
)

//go:embed zh_CN.po
var chinesePO string

// chinese returns the Chinese translation of each English text.
var chinese = sync.OnceValue(func() map[string]string {
	// The tests report an invalid catalog. In a node it leaves the texts English.
	entries, _ := parsePO(chinesePO)
	return index(entries)
})

// entry is an entry of a PO file. The header is the entry without an English text.
type entry struct {
	comments    string // the lines before msgid, including the flags
	english     string
	translation string // empty until it is written
}

// fuzzy matches the flag of a translation that needs review.
var fuzzy = regexp.MustCompile(`(?m)^#,.*\bfuzzy\b`)

// index returns the translations by their English texts. Like gettext, it leaves out fuzzy entries.
func index(entries []entry) map[string]string {
	all := make(map[string]string, len(entries))
	for _, e := range entries {
		if e.english != "" && !fuzzy.MatchString(e.comments) {
			all[e.english] = e.translation
		}
	}
	return all
}

// parsePO returns the entries of a gettext PO file in UTF-8, without the obsolete ones. Contexts and
// plural forms are errors, because the program has none.
func parsePO(text string) ([]entry, error) {
	var p poParser
	number := 0
	for line := range strings.Lines(strings.TrimPrefix(text, "\uFEFF")) {
		number++
		if !p.read(strings.TrimSpace(line)) {
			return nil, fmt.Errorf("line %d: unexpected %q", number, line)
		}
	}
	if p.needsMsgstr {
		return nil, fmt.Errorf("line %d: msgstr is missing", number)
	}
	return p.entries, nil
}

type poParser struct {
	entries     []entry
	comments    string  // for the next entry
	field       *string // what the next quoted string continues, or nil
	needsMsgstr bool
}

// read adds a line to the entries, and reports whether the line is valid.
func (p *poParser) read(line string) bool {
	switch {
	case line == "":
		return true
	case strings.HasPrefix(line, "#~"): // an obsolete entry, which owns the comments before it
		p.comments, p.field = "", nil
		return true
	case strings.HasPrefix(line, "#"):
		p.comments += line + "\n"
		p.field = nil
		return true
	}
	keyword, _, _ := strings.Cut(line, `"`)
	switch name := strings.TrimSpace(keyword); {
	case name == "msgid" && !p.needsMsgstr:
		p.entries = append(p.entries, entry{comments: p.comments})
		p.field = &p.entries[len(p.entries)-1].english
		p.comments, p.needsMsgstr = "", true
	case name == "msgstr" && p.needsMsgstr:
		p.field = &p.entries[len(p.entries)-1].translation
		p.needsMsgstr = false
	case name != "" || p.field == nil:
		return false
	}
	text, err := strconv.Unquote(line[len(keyword):])
	*p.field += text
	return err == nil && utf8.ValidString(line)
}
