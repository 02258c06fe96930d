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
