package search

import (
	"strings"
	"testing"

	"pgregory.net/rapid"

	"moniker/fsm/history"
	"moniker/sshfront/render"
)

func TestMarkupIsNotParsedWhenTermIsAbsent(t *testing.T) {
	alert := history.Message{Text: "**FIRING** :fire: [db2](https://x.example/a) since 10:00:03"}
	for _, typed := range []string{"db3", "firing db3", "会议", "🎉", "(db3)"} {
		q, _ := ParseLiteral(typed)
		q.matches(&alert, func(string) string {
			t.Errorf("the markup was read for %s", typed)
			return ""
		})
	}
}

func TestMessageMatchesEachOfItsIndexedWords(t *testing.T) {
	const parts = "*|**|_|`|```|\n| | |a|É|会|:x:|:tm:|:secret:|:white_check_mark:|:|[|](http://b)|[http://b](http://b)|(|)|> |- |\t|（|＊"
	searchable := render.NewSearchable()
	rapid.Check(t, func(t *rapid.T) {
		text := strings.Join(rapid.SliceOfN(rapid.SampledFrom(strings.Split(parts, "|")), 4, 16).Draw(t, "parts"), "")
		for word := range strings.FieldsSeq(strings.ReplaceAll(searchable(text), "\x00", "")) {
			if q, _ := ParseLiteral(word); !q.matches(&history.Message{Text: text}, searchable) {
				t.Fatalf("%q does not find %q", word, text)
			}
		}
	})
}

func TestPhraseIsFoundAcrossBackticksInVerbatimMessage(t *testing.T) {
	var q Query
	q.addText("run make again")
	if !q.matches(&history.Message{Text: "> run `make`\n> again", Verbatim: true}, render.NewSearchable()) {
		t.Error("the phrase was not found")
	}
}

func BenchmarkMatches(b *testing.B) {
	searchable := render.NewSearchable()
	var q Query
	q.addText("run make again")
	for name, m := range map[string]history.Message{
		"plain": {Text: "Morning. The backup finished at 04:00, and the restore test is green on all three"},
		"code":  {Text: "Morning. The backup finished at 04:00, and `restore` is green on all three"},
		"link":  {Text: "Morning. The **backup** finished at 04:00, and [the test](https://ci.example/1) is green"},
		"log":   {Text: strings.Repeat("10:00:03 INFO job_name finished (3 s)\n", 60), Verbatim: true},
	} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				q.matches(&m, searchable)
			}
		})
	}
}
