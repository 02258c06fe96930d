package lang

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"moniker/test/support/golden"
)

const catalogFile = "zh_CN.po"

// formatPO returns the text of a PO file. Like gettext, it begins a new line after each \n.
func formatPO(entries []poEntry) string {
	escape := strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`, "\r", `\r`, "\t", `\t`)
	quote := func(text string) (quoted string) {
		lines := slices.Collect(strings.Lines(text))
		if len(lines) != 1 {
			quoted = "\"\"\n"
		}
		for _, line := range lines {
			quoted += `"` + escape.Replace(line) + "\"\n"
		}
		return quoted
	}
	var blocks []string
	for _, e := range entries {
		blocks = append(blocks, e.comments+"msgid "+quote(e.english)+"msgstr "+quote(e.translation))
	}
	return strings.Join(blocks, "\n")
}

// The catalog must be in the form that -update writes, so that an update changes only the entries of changed texts.
func TestCatalogMatchesSourceStrings(t *testing.T) {
	entries, err := parsePO(chinesePO)
	if err != nil {
		t.Fatalf("%s: %v", catalogFile, err)
	}
	stored := map[string]poEntry{}
	for _, e := range entries {
		if _, twice := stored[e.english]; twice {
			t.Fatalf("%s has %q twice", catalogFile, e.english)
		}
		stored[e.english] = e
	}
	keys := []string{""} // the empty key is the PO header
	for _, s := range loadSourcePackages(t) {
		keys = append(keys, s.catalogKeys()...)
	}
	slices.Sort(keys)
	var want []poEntry
	for _, key := range slices.Compact(keys) {
		e := stored[key] // a new text gets an empty translation
		e.english = key
		want = append(want, e)
	}
	golden.Check(t, catalogFile, formatPO(want))
}

const toolFormattedPO = `# A header.
msgid ""
msgstr ""
"Language: zh_CN\n"

# This is not fuzzy
#: a.go:1
#, no-wrap
msgid ""
"wrapped "
"\"line\"\n"
msgstr "甲\t"
  "#乙\\\n"
#, no-wrap, fuzzy
#| msgid "earlier"
msgid "unsure"
msgstr "丙"

#, fuzzy
#~ msgid "obsolete"
#~ msgstr "丁"

msgid "kept"
msgstr "戊"
msgid "empty"
msgstr ""`

func TestParsePOAcceptsTranslationToolOutput(t *testing.T) {
	want := map[string]string{"wrapped \"line\"\n": "甲\t#乙\\\n", "kept": "戊", "empty": ""}
	for _, text := range []string{toolFormattedPO, "\uFEFF" + strings.ReplaceAll(toolFormattedPO, "\n", "\r\n")} {
		entries, err := parsePO(text)
		if got := indexTranslations(entries); err != nil || !maps.Equal(got, want) {
			t.Errorf("got %q and %v, want %q", got, err, want)
		}
		if again, err := parsePO(formatPO(entries)); err != nil || !slices.Equal(again, entries) {
			t.Errorf("an update changes %q to %q: %v", entries, again, err)
		}
	}
}

func TestParsePOErrorsIncludeLineNumber(t *testing.T) {
	for _, fault := range []string{
		`msgid "c`, `msgid 'c'`, `msgid "\q"`, `msgid "c"`, `msgstr "c"`, `msgctxt "c"`, `msgid_plural "c"`, `msgstr[0] "c"`,
		"=======", "\"\xff\"", "# comment\n\"c\"", "msgid \"c\"\nmsgid \"d\"",
	} {
		_, err := parsePO("msgid \"a\"\nmsgstr \"b\"\n" + fault)
		want := fmt.Sprintf("line %d: ", 3+strings.Count(fault, "\n"))
		if err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%q: got %v, want an error in %s", fault, err, want)
		}
	}
}

func TestEmptyAndFuzzyEntriesCountAsUntranslated(t *testing.T) {
	entries, err := parsePO(toolFormattedPO)
	if got, want := listUntranslated(entries), []string{"unsure", "empty"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q and %v, want %q", got, err, want)
	}
}

var (
	verbs            = regexp.MustCompile(`%(?:\[(\d+)\])?([-+#0-9.]*[a-zA-Z%])`)
	commandsAndFlags = regexp.MustCompile(`(?:^|[^\w/~.%\]])(/[a-z]+|--[a-z][a-z-]*)`)
	braces           = regexp.MustCompile(`\{[a-z.]+\}`)
)

// extractPlaceholders returns the parts of text that a translation must preserve: format verbs with their argument
// indexes, setting names in braces, slash commands and flags.
func extractPlaceholders(text string) []string {
	all, n := braces.FindAllString(text, -1), 0
	for _, m := range verbs.FindAllStringSubmatch(text, -1) {
		if m[2] == "%" {
			continue
		}
		n++
		if m[1] != "" {
			n, _ = strconv.Atoi(m[1])
		}
		all = append(all, fmt.Sprintf("%%[%d]%s", n, m[2]))
	}
	for _, m := range commandsAndFlags.FindAllStringSubmatch(verbs.ReplaceAllString(text, "_"), -1) {
		all = append(all, m[1])
	}
	slices.Sort(all)
	return slices.Compact(all)
}

func TestTranslationsKeepPlaceholders(t *testing.T) {
	for english, text := range chineseCatalog() {
		if has, want := extractPlaceholders(text), extractPlaceholders(english); text != "" && !slices.Equal(has, want) {
			t.Errorf("%q has %v, but %q has %v", text, has, english, want)
		}
	}
}

func TestExtractPlaceholdersFindsVerbsSettingsCommandsAndFlags(t *testing.T) {
	got := strings.Join(extractPlaceholders("%[2]s has %d of {limit.text}, 5%%: /join %[1]s --for a/b"), " ")
	if want := "%[1]s %[2]s %[3]d --for /join {limit.text}"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}

// /set also accepts tz and timezone, but lists the preference as zone.
func TestTextsUseOneNameForTimeZonePreference(t *testing.T) {
	alias := regexp.MustCompile(`/set (tz|timezone)`)
	for english, text := range chineseCatalog() {
		if alias.MatchString(english + text) {
			t.Errorf("%q, %q: write /set zone", english, text)
		}
	}
}
