package lang

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "write the catalog, with a blank for each new text")

const entriesPerFile = 750

// catalogFiles returns the files of the catalog as they should be. A text of several packages is in the
// file of the first.
func catalogFiles(all []*source) map[string]string {
	const head = "// go test -update writes the English side of this file. Only the translations are written by hand.\n\npackage lang\n\n"
	files, seen, tables := map[string]string{}, map[string]bool{}, ""
	for _, s := range all {
		keys := slices.DeleteFunc(s.keys(), func(key string) bool { return seen[key] })
		name := strings.NewReplacer("sshfront/internal/", "", "sshfront/", "", "moniker/", "", "/", "").Replace(s.dir)
		for i, some := range slices.Collect(slices.Chunk(keys, entriesPerFile)) {
			if i > 0 {
				name = strings.TrimRight(name, "0123456789") + strconv.Itoa(i+1)
			}
			table := "chinese" + strings.ToUpper(name[:1]) + name[1:]
			text := fmt.Sprintf("%s// %s has the texts of %s.\nvar %[2]s = []entry{\n", head, table, s.dir)
			for _, key := range some {
				seen[key] = true
				text += fmt.Sprintf("\t{%q, %q},\n", key, chinese[key])
			}
			files["chinese_"+name+".go"] = text + "}\n"
			tables += "\t" + table + ",\n"
		}
	}
	files["chinese.go"] = "// go test -update writes this file.\n\npackage lang\n\n" +
		"// chinese is simplified Chinese, and machine-translated. Latin words have blanks around them, except\n// beside punctuation.\n" +
		"var chinese = index(\n" + tables + ")\n"
	return files
}

func TestCatalogHasTheTextsOfTheProgram(t *testing.T) {
	want := catalogFiles(program(t))
	stale := maps.Clone(chinese)
	for _, s := range program(t) {
		for _, key := range s.keys() {
			delete(stale, key)
		}
	}
	for key, text := range stale { // with its translation, which a reworded text can use
		t.Errorf("the program no longer says %q: %q", key, text)
	}
	files, _ := filepath.Glob("chinese*.go")
	for _, file := range slices.Compact(slices.Sorted(slices.Values(slices.AppendSeq(files, maps.Keys(want))))) {
		var err error
		switch has, _ := os.ReadFile(file); {
		case string(has) == want[file]:
		case !*update:
			t.Errorf("%s is out of date: run go test ./sshfront/lang -update, and fill in the blanks", file)
		case want[file] == "":
			err = os.Remove(file)
		default:
			err = os.WriteFile(file, []byte(want[file]), 0o644)
		}
		if err != nil {
			t.Error(err)
		}
	}
}

func TestEveryTextIsTranslated(t *testing.T) {
	for _, s := range program(t) {
		for _, key := range s.keys() {
			if chinese[key] == "" {
				t.Errorf("%s: no translation of %q", s.dir, key)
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
		if n++; m[1] != "" {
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
	for english, text := range chinese {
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
