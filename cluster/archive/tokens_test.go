package archive

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"moniker/fsm/archival"
)

// countIndexedRows returns how many rows the stored indexes list for term, including stale indexes that searches do
// not use.
func countIndexedRows(t testingT, d *DB, term string) (found int) {
	must(t, d.withReader(t.Context(), func(v *readTx) {
		for _, s := range v.findSegments(-1, "") {
			if s.index != 0 {
				rows, _ := v.findCandidateRows(s, queryClauses(&archival.Query{Everywhere: true, Terms: []string{term}}))
				found += len(rows)
			}
		}
	}))
	return found
}

// openIndexedArchive returns an indexed archive that contains filler rows and one row with the given text. It also
// returns that row.
func openIndexedArchive(t testingT, dir, text string) (*DB, archival.Row) {
	d, r := openTestDB(t, dir, 8), newRow(1, "lobby", "ann", text)
	writeRows(t, d, r)
	writeRows(t, d, generateMessages(2, 30).Rows...)
	finishBackgroundWork(t, d)
	return d, r
}

func TestIndexContainsTwoCharacterCJKWords(t *testing.T) {
	t.Parallel()
	d, r := openIndexedArchive(t, t.TempDir(), "会议在3号楼 带U盘 𠮷田 ねこのキー 회의는")
	words := strings.Fields("会议 3号 号楼 u盘 𠮷田 ねこ キー 회의")
	for _, word := range words {
		assertEqual(t, word, countIndexedRows(t, d, word), 1)
	}
	assertEqual(t, "a pair across a space", countIndexedRows(t, d, "楼带"), 0)
	writeRows(t, d, editedRow(r, 50, ""))
	must(t, d.Scrub(t.Context()))
	for _, word := range words {
		assertEqual(t, word+" after its deletion", countIndexedRows(t, d, word), 0)
	}
}

func TestFingerprintChangesWithFoldingRules(t *testing.T) {
	t.Parallel()
	plain := newIndexer(strings.Clone).fingerprint()
	for _, dropped := range []string{"ß", "’", "\u0640", "**", ":tada:", "```", "](", "\n"} {
		if newIndexer(strings.NewReplacer(dropped, "").Replace).fingerprint() == plain {
			t.Errorf("a folding that drops %q has the same fingerprint", dropped)
		}
	}
}

func TestScrubRemovesTokensIndexedUnderOldNormalizationRules(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	d, r := openIndexedArchive(t, dir, "maße")
	must(t, d.Close())
	d, err := Open(dir, "cluster/node", strings.NewReplacer("ß", "ss").Replace, hclog.NewNullLogger())
	must(t, err)
	defer d.Close()
	assertEqual(t, "before the edit", countIndexedRows(t, d, "maße"), 1)
	writeRows(t, d, editedRow(r, 50, "masse")) // both texts have the same tokens under the new rules
	must(t, d.Scrub(t.Context()))
	assertEqual(t, "after the edit", countIndexedRows(t, d, "maße"), 0)
}

func TestIndexIsNotTrustedAfterWriteByOlderRelease(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	d, r := openIndexedArchive(t, dir, "会议")
	r.Text = "取消" // neither text has a trigram, so release 0.3.0 would not mark the segment as stale
	must(t, d.Close())
	c, err := connect(d.path, d.seed)
	must(t, err)
	m := readMeta(c)
	m.coverage.Through++
	c.exec("UPDATE messages SET data = ? WHERE id = ?", c.encode(&r), eventKey(r.ID))
	c.exec("REPLACE INTO meta VALUES (1, ?)", c.encode(&m))
	must(t, c.takeErr())
	must(t, c.close())
	rows, _ := selectAll(t, openTestDB(t, dir, 8), withMatchFunc(archival.Query{Everywhere: true, Limit: 9, Terms: []string{r.Text}}))
	assertEqual(t, "found", len(rows), 1)
}

func TestBigramHashCollisionCausesNoFalseIndexMatches(t *testing.T) {
	t.Parallel()
	d, r := openIndexedArchive(t, t.TempDir(), "hello")
	pair := "一一"
	for n, place := rune(0), nameToken(tokenKindPlace, r.Place); appendNGrams(nil, pair, true)[0] != place; n++ {
		pair = string([]rune{'一' + n/4096, '一' + n%4096})
	}
	assertEqual(t, pair, countIndexedRows(t, d, pair), 0)
}

func TestIndexingStepIsTimeLimitedWhenFoldingIsSlow(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := openTestDB(t, t.TempDir(), 64)
		writeRows(t, d, generateMessages(1, 200).Rows...)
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
		assertEqual(t, "unindexed", d.Size().Unindexed, 0)
	})
}
