package search

import (
	"strings"
	"testing"

	"pgregory.net/rapid"

	"moniker/fsm/history"
	"moniker/sshfront/text/match"
)

func TestPhraseIsFoundAcrossMarkup(t *testing.T) {
	const alert = "**FIRING** :fire: on [db2](https://x.example/a), job_name _since_ `10:00`, 磁盘**满**了"
	for phrase, want := range map[string]bool{
		"firing 🔥 on db2, job_name since 10:00": true, "firing :fire: on db2": true, "**firing** 🔥 on [db2](https": true, "磁盘满了": true,
		"jobname": false, "firing on": false,
	} {
		var q Query
		q.addText(phrase)
		if got := q.matches(&history.Message{Text: alert}); got != want {
			t.Errorf("%q: got %t", phrase, got)
		}
	}
}

func TestMessageMatchesEachOfItsIndexedWords(t *testing.T) {
	const parts = "*|**|_|`|```|\n| | |a|É|会|:x:|:tm:|:secret:|:white_check_mark:|:|[|](http://b)|[http://b](http://b)|(|)|> |- |\t|（|＊"
	rapid.Check(t, func(t *rapid.T) {
		text := strings.Join(rapid.SliceOfN(rapid.SampledFrom(strings.Split(parts, "|")), 4, 16).Draw(t, "parts"), "")
		for word := range strings.FieldsSeq(strings.ReplaceAll(match.Searchable(text), "\x00", "")) {
			if q, _ := ParseLiteral(word); !q.matches(&history.Message{Text: text}) {
				t.Fatalf("%q does not find %q", word, text)
			}
		}
	})
}

func TestPhraseIsFoundAcrossBackticksInVerbatimMessage(t *testing.T) {
	var q Query
	q.addText("run make again")
	if !q.matches(&history.Message{Text: "> run `make`\n> again", Verbatim: true}) {
		t.Error("the phrase was not found")
	}
}

func BenchmarkMatches(b *testing.B) {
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
				q.matches(&m)
			}
		})
	}
}
