package archive

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"moniker/fsm/archival"
)

// listed returns how many rows the stored indexes have for a term, including the indexes that searches do not use.
func listed(t tester, d *DB, term string) (found int) {
	must(t, d.read(t.Context(), func(v *view) {
		for _, s := range v.findSegments(-1, "") {
			if s.index != 0 {
				rows, _ := v.candidates(s, clausesOf(&archival.Query{Everywhere: true, Terms: []string{term}}))
				found += len(rows)
			}
		}
	}))
	return found
}

// openIndexed returns an archive whose index has one row with a text, among others.
func openIndexed(t tester, dir, text string) (*DB, archival.Row) {
	d, r := open(t, dir, 8), row(1, "lobby", "ann", text)
	write(t, d, r)
	write(t, d, chatter(2, 30).Rows...)
	finishWork(t, d)
	return d, r
}

func TestIndexHasWordsOfTwoSyllables(t *testing.T) {
	t.Parallel()
	d, r := openIndexed(t, t.TempDir(), "会议在3号楼 带U盘 𠮷田 ねこのキー 회의는")
	words := strings.Fields("会议 3号 号楼 u盘 𠮷田 ねこ キー 회의")
	for _, word := range words {
		same(t, word, listed(t, d, word), 1)
	}
	same(t, "a pair across a space", listed(t, d, "楼带"), 0)
	write(t, d, edited(r, 50, ""))
	must(t, d.Scrub(t.Context()))
	for _, word := range words {
		same(t, word+" after its deletion", listed(t, d, word), 0)
	}
}

func TestFingerprintChangesWithEachKindOfRule(t *testing.T) {
	t.Parallel()
	plain := newIndexer(strings.Clone).fingerprint()
	for _, dropped := range []string{"ß", "’", "\u0640", "**", ":tada:", "```", "](", "\n"} {
		if newIndexer(strings.NewReplacer(dropped, "").Replace).fingerprint() == plain {
			t.Errorf("a folding that drops %q has the same fingerprint", dropped)
		}
	}
}

func TestScrubRemovesTokensOfOtherRules(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	d, r := openIndexed(t, dir, "maße")
	must(t, d.Close())
	d, err := Open(dir, "cluster/node", strings.NewReplacer("ß", "ss").Replace, hclog.NewNullLogger())
	must(t, err)
	defer d.Close()
	same(t, "before the edit", listed(t, d, "maße"), 1)
	write(t, d, edited(r, 50, "masse")) // the same tokens by the new rules
	must(t, d.Scrub(t.Context()))
	same(t, "after the edit", listed(t, d, "maße"), 0)
}

func TestIndexIsNotTrustedAfterRelease030HasWritten(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	d, r := openIndexed(t, dir, "会议")
	r.Text = "取消" // neither text has a trigram, so that release does not mark the segment
	must(t, d.Close())
	c, err := connect(d.path, d.seed)
	must(t, err)
	m := readMeta(c)
	m.coverage.Through++
	c.exec("UPDATE messages SET data = ? WHERE id = ?", c.encode(&r), key(r.ID))
	c.exec("REPLACE INTO meta VALUES (1, ?)", c.encode(&m))
	must(t, c.done())
	must(t, c.close())
	rows, _ := selectAll(t, open(t, dir, 8), matching(archival.Query{Everywhere: true, Limit: 9, Terms: []string{r.Text}}))
	same(t, "found", len(rows), 1)
}

func TestPairIsNotTakenForAFrequentToken(t *testing.T) {
	t.Parallel()
	d, r := openIndexed(t, t.TempDir(), "hello")
	pair := "一一"
	for n, place := rune(0), nameToken(ofPlace, r.Place); appendGrams(nil, pair, true)[0] != place; n++ {
		pair = string([]rune{'一' + n/4096, '一' + n%4096})
	}
	same(t, pair, listed(t, d, pair), 0)
}

func TestSlowTextsShortenAStepOfIndexing(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := open(t, t.TempDir(), 64)
		write(t, d, chatter(1, 200).Rows...)
		d.indexer.fold = func(text string) string {
			<-time.After(10 * time.Millisecond)
			return strings.ToLower(text)
		}
		for more, err := true, error(nil); more; {
			began := time.Now()
			more, err = d.Work(t.Context())
			must(t, err)
			if took := time.Since(began); took > 100*time.Millisecond {
				t.Fatalf("writes had to wait for %v", took)
			}
		}
		same(t, "unindexed", d.Size().Unindexed, 0)
	})
}
