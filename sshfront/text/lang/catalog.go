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

// chineseCatalog returns the map from English strings to their Chinese translations.
var chineseCatalog = sync.OnceValue(func() map[string]string {
	// The error is ignored because the tests catch an invalid catalog. At run time, an invalid catalog leaves all
	// text in English.
	entries, _ := parsePO(chinesePO)
	return indexTranslations(entries)
})

// Untranslated returns the English texts whose entry in the Chinese catalog is empty or fuzzy.
func Untranslated() []string {
	entries, _ := parsePO(chinesePO)
	return listUntranslated(entries)
}

func listUntranslated(entries []poEntry) (texts []string) {
	translations := indexTranslations(entries)
	for _, e := range entries {
		if e.english != "" && translations[e.english] == "" {
			texts = append(texts, e.english)
		}
	}
	return texts
}

// poEntry is one entry of a gettext PO file. The file header is the entry with an empty English text.
type poEntry struct {
	comments    string // the lines before msgid, including the flags
	english     string
	translation string // empty if not translated yet
}

// fuzzy matches the flag of a translation that needs review.
var fuzzy = regexp.MustCompile(`(?m)^#,.*\bfuzzy\b`)

// indexTranslations returns a map from English text to translation. Like gettext, it skips fuzzy entries.
func indexTranslations(entries []poEntry) map[string]string {
	all := make(map[string]string, len(entries))
	for _, e := range entries {
		if e.english != "" && !fuzzy.MatchString(e.comments) {
			all[e.english] = e.translation
		}
	}
	return all
}

// parsePO parses a UTF-8 gettext PO file, skipping obsolete entries. It rejects contexts and plural forms, because
// moniker does not use them.
func parsePO(text string) ([]poEntry, error) {
	var p poParser
	number := 0
	for line := range strings.Lines(strings.TrimPrefix(text, "\uFEFF")) {
		number++
		if !p.parseLine(strings.TrimSpace(line)) {
			return nil, fmt.Errorf("line %d: unexpected %q", number, line)
		}
	}
	if p.needsMsgstr {
		return nil, fmt.Errorf("line %d: msgstr is missing", number)
	}
	return p.entries, nil
}

type poParser struct {
	entries     []poEntry
	comments    string  // comments collected for the next entry
	field       *string // field to which the next quoted string is appended, or nil
	needsMsgstr bool
}

// parseLine consumes one line of a PO file and reports whether the line is valid.
func (p *poParser) parseLine(line string) bool {
	switch {
	case line == "":
		return true
	case strings.HasPrefix(line, "#~"): // discard an obsolete entry and the comments before it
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
		p.entries = append(p.entries, poEntry{comments: p.comments})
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
