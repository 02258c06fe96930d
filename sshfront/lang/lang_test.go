package lang

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// A translation is of no use if the program says something else by now, and wrong if it lacks an
// argument.
func TestTranslationsFitTheProgram(t *testing.T) {
	program := ""
	for _, of := range []string{"chat", "session", "nick", "internal/*"} {
		files, err := filepath.Glob("../" + of + "/*.go")
		if err != nil || len(files) == 0 {
			t.Fatalf("%s: %d files, %v", of, len(files), err)
		}
		for _, file := range files {
			text, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			program += string(text)
		}
	}
	program = regexp.MustCompile(`" ?\+\s*"`).ReplaceAllString(program, "")
	const hint = "Use 1 to 24 letters or digits, and - _ . between them."
	program = strings.ReplaceAll(program, `" + hint`, hint+`"`)
	placeholders := func(s string) []string {
		all := regexp.MustCompile(`%[a-z]`).FindAllString(s, -1)
		slices.Sort(all)
		return all
	}
	for _, pair := range chinese() {
		if !strings.Contains(program, `"`+pair[0]+`"`) {
			t.Errorf("the program does not say %q", pair[0])
		}
		if !slices.Equal(placeholders(pair[0]), placeholders(pair[1])) {
			t.Errorf("%q has other placeholders than %q", pair[1], pair[0])
		}
	}
}

func TestTextsWithoutTranslationStayEnglish(t *testing.T) {
	for locale, want := range map[string]string{"zh_CN.UTF-8": "换个昵称：", "zh": "换个昵称：", "de_DE.UTF-8": "Another name: ", "": "Another name: "} {
		if got := Of(locale).Text("Another name: "); got != want {
			t.Errorf("%s: %q, want %q", locale, got, want)
		}
	}
	if got := Chinese.Text("%d is not translated", 7); got != "7 is not translated" {
		t.Error(got)
	}
}

func TestDurationsAreTranslated(t *testing.T) {
	const sentence = "%s stays yours for at least %s."
	if got, want := Chinese.Text(sentence, "min", Span("1 h 10 min")), "昵称“min”至少再为你保留 1 小时 10 分钟。"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
	if got, want := English.Text(sentence, "alice", Span("10 min")), "alice stays yours for at least 10 min."; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}
