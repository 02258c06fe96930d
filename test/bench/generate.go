package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"

	"moniker/cluster/archive"
	"moniker/fsm/archival"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/sshfront/text/match"
)

// Rooms and words in the generated messages that the search cases rely on.
const (
	noisyRoom = "#noisy" // holds half of the messages
	quietRoom = "#quiet" // holds 1 in 1,000 messages; the rest are spread over 100 other rooms

	commonWord, commonChinese = "deploy", "服务器"  // appear in 1 of 10 and 1 of 30 messages, respectively
	rareWord, rareChinese     = "quokka", "海市蜃楼" // appear in the first message of noisyRoom and of quietRoom, and again every million messages

	commonPair, rarePair = "服务", "蜃楼" // two-character substrings of commonChinese and rareChinese
	absentPair           = "鲸鱼"

	authors = 200
)

// openArchive opens the archive in dir. It always uses the same owner ID, so that any node can use a copy of the
// generated file.
func openArchive(dir string) (*archive.DB, error) {
	return archive.Open(dir, "bench", match.Searchable, hclog.NewNullLogger())
}

// generateArchive ensures that b.archiveDir holds a fully indexed archive of b.messages messages. It extends an
// existing smaller archive.
func (b *bench) generateArchive() (err error) {
	if err := os.MkdirAll(b.archiveDir, 0o700); err != nil {
		return err
	}
	db, err := openArchive(b.archiveDir)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, db.Close()) }()
	stored := int(db.Size().Messages)
	if stored > b.messages {
		return fmt.Errorf("%s has %d messages, which is more than -messages", b.archiveDir, stored)
	}
	const perWrite = 20_000
	tick := time.Tick(10 * time.Second)
	progress := func() {
		select {
		case <-tick:
			size := db.Size()
			fmt.Fprintf(os.Stderr, "generating %d messages: %d are written, %d indexed\n", b.messages, size.Messages, size.Messages-size.Unindexed)
		default:
		}
	}
	for ; stored < b.messages; stored += perWrite {
		rows := make([]archival.Row, min(perWrite, b.messages-stored))
		for i := range rows {
			rows[i] = generatedRow(stored + i)
		}
		if err := db.Write(archival.Batch{Rows: rows}, archival.Coverage{Through: rows[len(rows)-1].ID.Index}); err != nil {
			return err
		}
		progress()
	}
	for more := true; more && err == nil; progress() {
		more, err = db.Work(context.Background())
	}
	return err
}

// generatedRow returns generated message number i, which is the same in every run. Ten million messages span two and
// a half years.
func generatedRow(i int) archival.Row {
	r := rand.New(rand.NewPCG(uint64(i), 1))
	author := zipf(r, authors)
	row := archival.Row{Place: noisyRoom, Message: history.Message{
		ID: generatedID(i), Wall: generatedTimestamp(i), From: generatedAuthor(author), Nick: userName(author), Text: generatedText(r),
	}}
	row.Version = row.ID
	if i%1000 == 0 {
		row.Place = quietRoom
	} else if i%2 == 0 {
		row.Place = fmt.Sprint("#r", r.IntN(100))
	}
	if i%1_000_000 < 2 {
		row.Text += " " + rareWord + " " + rareChinese
	}
	return row
}

func generatedID(i int) id.Event        { return id.Event{Index: id.Index(i + 1)} }
func generatedTimestamp(i int) id.Wall  { return 1_700_000_000_000_000 + id.Wall(i)*8_000_000 }
func generatedAuthor(n int) id.Identity { return id.Identity(fmt.Sprintf("SHA256:%043d", n)) }

// generatedText returns a random message text of about 80 bytes. One text in ten is Chinese, and the others use a
// vocabulary of 32,768 made-up words.
func generatedText(r *rand.Rand) string {
	var b strings.Builder
	if r.IntN(10) == 0 {
		for range 10 + r.IntN(30) {
			b.WriteRune('一' + rune(zipf(r, 4096)))
		}
		if r.IntN(3) == 0 {
			b.WriteString(commonChinese)
		}
		return b.String()
	}
	if r.IntN(9) == 0 {
		b.WriteString(commonWord + " ")
	}
	const consonants, vowels = "tnsrhldcmfpgwybk", "eaoiueao"
	for range 4 + r.IntN(18) {
		word := zipf(r, 1<<15)
		letters := uint64(word+1) * 0x9e3779b97f4a7c15 >> 16
		for range 1 + min(word/8, 1) + min(word/512, word%3) { // frequent words are short
			b.WriteByte(consonants[letters&15])
			b.WriteByte(vowels[letters>>4&7])
			if letters>>7&3 == 0 {
				b.WriteByte(consonants[letters>>9&7])
			}
			letters >>= 12
		}
		b.WriteByte(' ')
	}
	return strings.TrimSpace(b.String())
}

// zipf returns a random number below n. The probability of k is roughly proportional to 1/k, like word frequencies in
// natural language.
func zipf(r *rand.Rand, n int) int { return int(math.Pow(float64(n), r.Float64())) - 1 }
