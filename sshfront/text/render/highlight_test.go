package render

import (
	"regexp"
	"strings"
	"testing"

	"moniker/sshfront/text/markup"
)

func TestOnlyMentionsAreBold(t *testing.T) {
	st := Style{Width: 80, Color: true, Nick: "bob"}
	got := string(Message(nil, st, "", '>', "alice", -1, "请bob看 https://x.example/bob", "", false))
	if want := "请\x1b[1mbob\x1b[m看 https://x.example/bob\n"; !strings.HasSuffix(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
}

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
