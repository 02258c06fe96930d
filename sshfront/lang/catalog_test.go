package lang

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "write the catalog, with a blank for each new text")

const catalogFile = "zh_CN.po"

// formatPO returns the text of a PO file. Like gettext, it begins a new line after each \n.
func formatPO(entries []entry) string {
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

// The test compares entries and not bytes, because each tool for translators has its own layout.
func TestCatalogHasTheTextsOfTheProgram(t *testing.T) {
	entries, err := parsePO(chinesePO)
	if err != nil {
		t.Fatalf("%s: %v", catalogFile, err)
	}
	unused := map[string]entry{}
	for _, e := range entries {
		if _, twice := unused[e.english]; twice {
			t.Fatalf("%s has %q twice", catalogFile, e.english)
		}
		unused[e.english] = e
	}
	keys := []string{""} // the header
	for _, s := range program(t) {
		keys = append(keys, s.keys()...)
	}
	slices.Sort(keys)
	var want []entry
	for _, key := range slices.Compact(keys) {
		e, found := unused[key]
		if !found && !*update {
			t.Errorf("%s lacks %q: run go test ./sshfront/lang -update, and fill in the blanks", catalogFile, key)
		}
		e.english = key
		want = append(want, e)
		delete(unused, key)
	}
	for key, e := range unused { // with its translation, which a reworded text can use
		t.Errorf("the program no longer says %q: %q", key, e.translation)
	}
	if *update {
		if err := os.WriteFile(catalogFile, []byte(formatPO(want)), 0o644); err != nil {
			t.Error(err)
		}
	}
}

const savedByATool = `# A header.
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

func TestCatalogIsReadAsToolsSaveIt(t *testing.T) {
	want := map[string]string{"wrapped \"line\"\n": "甲\t#乙\\\n", "kept": "戊", "empty": ""}
	for _, text := range []string{savedByATool, "\uFEFF" + strings.ReplaceAll(savedByATool, "\n", "\r\n")} {
		entries, err := parsePO(text)
		if got := index(entries); err != nil || !maps.Equal(got, want) {
			t.Errorf("got %q and %v, want %q", got, err, want)
		}
		if again, err := parsePO(formatPO(entries)); err != nil || !slices.Equal(again, entries) {
			t.Errorf("an update changes %q to %q: %v", entries, again, err)
		}
	}
}

func TestFaultsOfACatalogAreReportedWithTheirLine(t *testing.T) {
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

func TestEveryTextIsTranslated(t *testing.T) {
	for _, s := range program(t) {
		for _, key := range s.keys() {
			if chinese()[key] == "" {
				t.Errorf("%s: the translation of %q is empty or marked fuzzy", s.dir, key)
			}
		}
	}
}

var (
	verbs  = regexp.MustCompile(`%(?:\[(\d+)\])?([-+#0-9.]*[a-zA-Z%])`)
	typed  = regexp.MustCompile(`(?:^|[^\w/~.%\]])(/[a-z]+|--[a-z][a-z-]*)`)
	braces = regexp.MustCompile(`\{[a-z.]+\}`)
)

// placeholders returns what a translation must keep: each argument with its verb, the settings in
// braces, and the slash commands and flags that the text names.
func placeholders(text string) []string {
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
	for _, m := range typed.FindAllStringSubmatch(verbs.ReplaceAllString(text, "_"), -1) {
		all = append(all, m[1])
	}
	slices.Sort(all)
	return slices.Compact(all)
}

func TestTranslationsKeepPlaceholders(t *testing.T) {
	for english, text := range chinese() {
		if has, want := placeholders(text), placeholders(english); text != "" && !slices.Equal(has, want) {
			t.Errorf("%q has %v, but %q has %v", text, has, english, want)
		}
	}
}

func TestPlaceholdersAreFound(t *testing.T) {
	got := strings.Join(placeholders("%[2]s has %d of {limit.text}, 5%%: /join %[1]s --for a/b"), " ")
	if want := "%[1]s %[2]s %[3]d --for /join {limit.text}"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}
