package render

import (
	"regexp"
	"strings"
	"testing"

	"moniker/sshfront/text/markup"
)

func TestPhraseIsHighlightedAcrossMarkupAndLineBreaks(t *testing.T) {
	bold := regexp.MustCompile(`\x1b\[1m(?:\x1b\[[\d;]+m)*([^\x1b]*)`)
	for _, text := range []string{"run `make` again", "run  *make*\nagain", "run\n> make\n- again", "run [make](http://x) again"} {
		for _, asTyped := range []bool{false, true} {
			st := Style{Width: 80, Color: true, NoMarkdown: asTyped, Reader: markup.NewReader(nil), Words: []string{"run make again"}}
			drawn, got := Message(nil, st, "10:30", ' ', "bob", -1, "do "+text+" or run", "", false), ""
			for _, m := range bold.FindAllSubmatch(drawn, -1) {
				got += strings.ReplaceAll(string(m[1]), " ", "")
			}
			if got != "runmakeagain" {
				t.Errorf("%q is bold in %q", got, drawn)
			}
		}
	}
}

func BenchmarkSearchable(b *testing.B) {
	for name, text := range map[string]string{
		"plain":  "Morning. The backup finished at 04:00, and the restore test is green on all three",
		"names":  "Morning. The job_name finished at 04:00:10, and `restore_test` is green on all three",
		"markup": "Morning. The backup **finished** at 04:00, and the restore test is green on all three",
	} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				Searchable(text)
			}
		})
	}
}
