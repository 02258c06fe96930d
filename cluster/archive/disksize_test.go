package archive

import (
	"encoding/base64"
	"fmt"
	"math/rand/v2"
	"testing"

	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/fsm/room"
)

// BenchmarkSizeOnDisk reports how many bytes a message counts towards retention.bytes, and how many it occupies on
// disk including indexes.
func BenchmarkSizeOnDisk(b *testing.B) {
	source := rand.NewChaCha8([32]byte{})
	rank := rand.NewZipf(rand.New(source), 1.1, 2, 50_000)
	words := func(n int) string {
		var text []byte
		for len(text) < n {
			text = append(text, syntheticWord(rank.Uint64())+" "...)
		}
		return string(text[:n])
	}
	noise := func(n int) string {
		data := make([]byte, n)
		source.Read(data)
		return base64.StdEncoding.EncodeToString(data)[:n]
	}
	for _, c := range []struct {
		name  string
		text  func(int) string
		bytes int
	}{{"words", words, 2}, {"words", words, 60}, {"words", words, 2000}, {"base64", noise, 2000}} {
		for _, place := range []string{"room", "private"} {
			b.Run(fmt.Sprintf("%s-%d/%s", c.name, c.bytes, place), func(b *testing.B) {
				for b.Loop() {
					reportSize(b, place == "private", func() string { return c.text(c.bytes) })
				}
			})
		}
	}
}

func reportSize(b *testing.B, private bool, text func() string) {
	const messages, batchRows = 1 << 14, 256
	user := func(n int) id.Identity { return id.Identity(fmt.Sprintf("SHA256:%043d", n%199)) }
	d := openTestDB(b, b.TempDir(), 1<<rowBits)
	counted := 0
	for first := 1; first <= messages; first += batchRows {
		var batch archival.Batch
		for i := first; i < first+batchRows; i++ {
			r := newRow(i, fmt.Sprint("#room", i%50), user(i), text())
			r.Nick = "alice"
			r.Wall = id.Wall(20_000*id.Day + id.Duration(i)*id.Second)
			if private {
				r.To, r.ToNick = user(i+1), "bob"
				r.Place = room.Conversation(r.From, r.To)
			}
			counted += r.Cost()
			batch.Rows = append(batch.Rows, r)
		}
		must(b, d.Write(batch, archival.Coverage{}))
	}
	finishBackgroundWork(b, d)
	must(b, d.Scrub(b.Context())) // empties the write-ahead log
	b.ReportMetric(float64(counted)/messages, "counted-B/message")
	b.ReportMetric(float64(d.Size().FileBytes)/messages, "disk-B/message")
}
