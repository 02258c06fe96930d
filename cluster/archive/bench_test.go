package archive

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"moniker/fsm/archival"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/room"
)

// generateMessages returns n messages with consecutive log indexes, starting at the given index. Their words follow a
// Zipf distribution. Half of the messages are in the lobby, one in a thousand is in the room "quiet", and the rest
// are in 50 other rooms or in direct conversations.
func generateMessages(first, n int) (b archival.Batch) {
	random := rand.New(rand.NewPCG(uint64(first), 1))
	rank := rand.NewZipf(random, 1.1, 2, 50_000)
	for i := first; i < first+n; i++ {
		var text strings.Builder
		for text.Len() < 75 {
			text.WriteString(syntheticWord(rank.Uint64()) + " ")
		}
		from, place := id.Identity(fmt.Sprint("person", random.IntN(500))), "lobby"
		switch n := random.IntN(1000); {
		case n == 0:
			place = "quiet"
		case n < 100:
			place = room.Conversation(from, id.Identity(fmt.Sprint("person", random.IntN(20))))
		case n < 500:
			place = fmt.Sprint("room", n%50)
		}
		r := newRow(i, place, from, text.String())
		b.Rows = append(b.Rows, r)
	}
	return b
}

func syntheticWord(rank uint64) string {
	const letters = "eeeeetttaaaooiinnsshhrrdlcumwfgypbvk"
	var w []byte
	for n, h := 3+rank%6, (rank+1)*goldenRatio; n > 0; n, h = n-1, h/uint64(len(letters)) {
		w = append(w, letters[h%uint64(len(letters))])
	}
	return string(w)
}

func eventAt(index int) id.Event { return id.Event{Index: id.Index(index)} }

func newRow(index int, place string, from id.Identity, text string) archival.Row {
	m := history.Message{ID: eventAt(index), Wall: id.Wall(index), From: from, Nick: "Nick-" + string(from), Text: text}
	return archival.Row{Place: place, Version: m.ID, Message: m}
}

// BenchmarkWrite writes 1,000 rows at a time.
func BenchmarkWrite(b *testing.B) {
	d := openTestDB(b, b.TempDir(), 1<<rowBits)
	for i := 1; b.Loop(); i += 1000 {
		b.StopTimer()
		batch := generateMessages(i, 1000)
		b.StartTimer()
		must(b, d.Write(batch, archival.Coverage{}))
	}
}

func benchQueries(rows int) map[string]archival.Query {
	spans := func(places ...string) (all []archival.Span) {
		for _, p := range places {
			all = append(all, archival.Span{Place: p})
		}
		return all
	}
	var fifty []archival.Span
	for i := range 50 {
		fifty = append(fifty, spans(fmt.Sprint("room", i))...)
	}
	return map[string]archival.Query{
		"place":        {Spans: spans("lobby")},
		"spans":        {Spans: fifty, Forward: true},
		"partner":      {Partner: "person3", Before: eventAt(rows / 2)},
		"since":        {Spans: spans("lobby"), Since: id.Wall(rows / 2), Forward: true},
		"until":        {Spans: fifty, Until: id.Wall(rows / 3)},
		"common/quiet": {Spans: spans("quiet"), Terms: []string{syntheticWord(3)}},
		"rare/large":   {Spans: spans("lobby"), Terms: []string{syntheticWord(40_001)}},
		"rare/spans":   {Spans: fifty, Partner: "person3", Terms: []string{syntheticWord(40_001)}},
		"word/author":  {Spans: spans("lobby"), Terms: []string{syntheticWord(99)}, Nicks: []string{"nick-person7"}},
		"author":       {Spans: spans("lobby"), Authors: []id.Identity{"person7"}},
		"scan":         {Spans: spans("lobby"), Terms: []string{"zz"}},
	}
}

// BenchmarkSelect reads the first page of a query in 100,000 rows.
func BenchmarkSelect(b *testing.B) {
	const rows = 100_000
	d := openTestDB(b, b.TempDir(), 1<<rowBits)
	for i := 1; i < rows; i += 1000 {
		must(b, d.Write(generateMessages(i, 1000), archival.Coverage{}))
	}
	finishBackgroundWork(b, d)
	for name, q := range benchQueries(rows) {
		q.Limit = 20
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				_, err := d.Select(b.Context(), withMatchFunc(q))
				must(b, err)
			}
		})
	}
}
