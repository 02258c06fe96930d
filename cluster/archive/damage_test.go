package archive

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"

	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/test/support/long"
	"moniker/test/support/memarchive"
)

// sampleArchive holds the bytes of a populated archive file, and of the same file a few writes earlier.
type sampleArchive struct {
	file, older []byte
	rows        []archival.Row // the rows that a query for everything returns
	all         archival.Batch
	coverage    archival.Coverage
}

const (
	sampleRows   = 600
	longRowIndex = 300 // log index of the row that needs overflow pages
)

func newSampleArchive(t *testing.T) (s sampleArchive) {
	d, rows := openTestDB(t, t.TempDir(), 64), generateMessages(1, sampleRows).Rows
	rows[longRowIndex-1].Text = "a long row " + strings.Repeat("x", 9000)
	writeRows(t, d, rows[:sampleRows-40]...)
	finishBackgroundWork(t, d)
	must(t, d.Scrub(t.Context()))
	older, err := os.ReadFile(d.path)
	must(t, err)
	writeRows(t, d, rows[sampleRows-40:]...)
	writeRows(t, d, editedRow(rows[100], 800, ""))
	writeErasures(t, d, archival.Erasure{Version: eventAt(801), Place: "room7", Through: eventAt(801)})
	finishBackgroundWork(t, d)
	writeErasures(t, d, archival.Erasure{Version: eventAt(802), Through: eventAt(10)}) // deliberately left unpurged
	s = sampleArchive{older: older, rows: allRows(t, d), coverage: d.Coverage()}
	s.all, _, err = d.Changes(t.Context(), id.Event{}, maxEvent(), 1<<30)
	must(t, errors.Join(err, d.Close()))
	_, s.file = readDirFiles(t, filepath.Dir(d.path))
	return s
}

func openFromBytes(t *testing.T, content []byte) *DB {
	dir := t.TempDir()
	must(t, os.WriteFile(filepath.Join(dir, File), content, 0o600))
	return openTestDB(t, dir, 64)
}

func (s sampleArchive) withBytesAt(offset int, other []byte) []byte {
	return slices.Concat(s.file[:offset], other, s.file[offset+len(other):])
}

// withBitFlipped returns a copy of the file with one bit flipped in the last byte of every occurrence of b.
func (s sampleArchive) withBitFlipped(b []byte) []byte {
	other := bytes.Clone(b)
	other[len(b)-1] ^= 1
	return bytes.ReplaceAll(s.file, b, other)
}

// checkAndRebuild alternates Check and Rebuild as a node does, and reports whether it found damage.
func checkAndRebuild(t *testing.T, d *DB) (found bool) {
	t.Helper()
	for range 3 {
		err := d.Check(t.Context())
		if err == nil {
			return found
		}
		wantError(t, err, archival.ErrDamaged)
		wantError(t, d.Write(archival.Batch{}, archival.Coverage{}), archival.ErrDamaged)
		must(t, d.Rebuild(t.Context()))
		found = true
	}
	t.Fatal("the repairs do not end")
	return found
}

// verifyRecovery checks that the coverage of d has gaps or holes if and only if records are missing. It then writes
// the missing records and checks that d restores its coverage by itself.
func (s sampleArchive) verifyRecovery(t *testing.T, d *DB) {
	t.Helper()
	c := d.Coverage()
	has, _, err := d.Changes(t.Context(), id.Event{}, maxEvent(), 1<<30)
	must(t, err)
	// a lost row that was erased but not yet purged still causes a hole
	if complete := fmt.Sprint(has) == fmt.Sprint(s.all); complete != (len(c.Lacks()) == 0) && !c.Holes.Contains(1) {
		t.Fatalf("whole: %v, with the coverage %+v", complete, c)
	}
	missing := archival.Batch{
		Rows:     slices.DeleteFunc(slices.Clone(s.all.Rows), func(r archival.Row) bool { return !c.Lacks().Contains(r.Version.Index) }),
		Erasures: slices.DeleteFunc(slices.Clone(s.all.Erasures), func(e archival.Erasure) bool { return !c.Gaps.Contains(e.Version.Index) }),
	}
	must(t, d.Write(missing, c))
	assertEqual(t, "rows", allRows(t, d), s.rows)
	assertEqual(t, "coverage", d.Coverage().Backfilled(blockNumber(0).entries()), s.coverage)
	must(t, d.Check(t.Context()))
	model := new(memarchive.Archive)
	must(t, model.Write(s.all, c))
	compareCounters(t, d, model)
}

func TestRepairPreservesUndamagedRecords(t *testing.T) {
	long.SkipIfShort(t, "it damages many files")
	t.Parallel()
	s := newSampleArchive(t)
	r := s.rows[400]
	text := bytes.Index(s.file, []byte(r.Text))
	entry := archival.Ranges{{After: r.ID.Index - 1, Through: r.ID.Index}}
	undamaged := openFromBytes(t, s.file)
	stored := func(query string) []byte { return undamaged.file.queryRow(query).blob(0) }
	inPlaceIndex := append(binary.BigEndian.AppendUint64(nil, uint64(hashName(r.Place)))[2:], eventKey(r.ID)...)
	for name, c := range map[string]struct {
		content     []byte
		gaps, holes archival.Ranges
		inPlace     bool
	}{
		"a row": {content: s.withBytesAt(text, []byte{'!'}), holes: entry, inPlace: true},
		"a long row": {content: s.withBitFlipped([]byte("a long row")),
			holes: archival.Ranges{{After: longRowIndex - 1, Through: longRowIndex}}, inPlace: true},
		"an erased row":    {content: s.withBitFlipped([]byte(generateMessages(1, 1).Rows[0].Text)), inPlace: true},
		"the search index": {content: s.withBitFlipped(stored("SELECT substr(data, 1, 40) FROM postings")), inPlace: true},
		"SQLite's index":   {content: s.withBitFlipped(inPlaceIndex)},
		"a sum":            {content: s.withBitFlipped(stored("SELECT data FROM sums"))},
		"a counter":        {content: s.withBitFlipped(stored("SELECT data FROM places"))},
		"the first sector": {content: s.withBytesAt(0, make([]byte, 512))},
		"a page's header":  {content: s.withBytesAt(text/pageSize*pageSize, make([]byte, 16))},
		"a page of rows":   {content: s.withBytesAt(text/pageSize*pageSize, make([]byte, pageSize)), holes: archival.Ranges{blockOf(r.ID).entries()}},
		"an erasure":       {content: s.withBitFlipped(stored("SELECT data FROM erasures")), gaps: archival.Ranges{{After: 767, Through: 802}}},
	} {
		t.Run(name, func(t *testing.T) {
			d := openFromBytes(t, c.content)
			assertEqual(t, "damage was found", checkAndRebuild(t, d), true)
			assertEqual(t, "repaired in place", len(listSetAsideFiles(d.path)) == 0, c.inPlace)
			must(t, d.Close())
			d = openTestDB(t, filepath.Dir(d.path), 64)
			assertEqual(t, "coverage", d.Coverage(), archival.Coverage{Through: 802, Gaps: c.gaps, Holes: c.holes})
			s.verifyRecovery(t, d)
			assertEqual(t, "files set aside", len(listSetAsideFiles(d.path)), 0)
		})
	}
}

func TestLostPageWritesAndBitFlipsAreDetectedOrHarmless(t *testing.T) {
	long.Only(t, "it damages many files")
	t.Parallel()
	s := newSampleArchive(t)
	try := func(name string, content []byte) {
		t.Run(name, func(t *testing.T) {
			d := openFromBytes(t, content)
			checkAndRebuild(t, d)
			s.verifyRecovery(t, d)
		})
	}
	for offset := 0; offset < len(s.older); offset += pageSize {
		if content := s.withBytesAt(offset, s.older[offset:offset+pageSize]); !bytes.Equal(content, s.file) {
			try(fmt.Sprint("page ", offset/pageSize+1), content)
		}
	}
	for seed := range uint64(20) {
		random := rand.New(rand.NewPCG(seed, 0))
		offset := random.IntN(len(s.file)/pageSize)*pageSize + random.IntN([]int{16, 200, pageSize}[random.IntN(3)])
		try(fmt.Sprint("seed ", seed), s.withBytesAt(offset, []byte{s.file[offset] ^ 1<<random.IntN(8)}))
	}
}

func TestExternallyModifiedFileIsSalvaged(t *testing.T) {
	long.SkipIfShort(t, "it damages many files")
	t.Parallel()
	s := newSampleArchive(t)
	for name, tamper := range map[string]func(path string) error{
		"deleted":     os.Remove,
		"WAL deleted": func(path string) error { return os.Remove(path + "-wal") },
		"replaced":    func(path string) error { return errors.Join(os.Remove(path), os.WriteFile(path, s.older, 0o600)) },
		"cut": func(path string) error {
			return os.Truncate(path, int64(bytes.Index(s.file, []byte(s.rows[400].Text))))
		},
	} {
		t.Run(name, func(t *testing.T) {
			d := openFromBytes(t, s.file)
			last := newRow(803, "lobby", "ann", "only in the WAL")
			writeRows(t, d, last)
			must(t, tamper(d.path))
			_, err := d.Work(t.Context())
			wantError(t, err, archival.ErrDamaged)
			must(t, d.Rebuild(t.Context()))
			rows := allRows(t, d)
			assertEqual(t, "the oldest rows", rows[:350], s.rows[:350])
			assertEqual(t, "the newest row", rows[len(rows)-1], last)
			assertEqual(t, "it has all", slices.Equal(d.Coverage().Has(), archival.Ranges{{Through: 803}}), name != "cut")
		})
	}
}

func TestGarbageOrOtherClustersFileIsRebuiltAsEmptyArchive(t *testing.T) {
	t.Parallel()
	other, err := Open(t.TempDir(), "cluster/other", strings.ToLower, hclog.NewNullLogger())
	must(t, err)
	writeRows(t, other, generateMessages(1, 3).Rows...)
	must(t, other.Close())
	_, foreign := readDirFiles(t, filepath.Dir(other.path))
	for _, content := range [][]byte{nil, bytes.Repeat([]byte("garbage"), 999), foreign} {
		d := openFromBytes(t, content)
		assertEqual(t, "damage was found", checkAndRebuild(t, d), true)
		assertEqual(t, "coverage", d.Coverage(), archival.Coverage{})
		assertEqual(t, "rows", len(allRows(t, d)), 0)
	}
}

// DB.Changes must fail if a row is missing, because a joining node or a backup would accept the short page as
// complete.
func TestChangeListingFailsIfRowIsMissing(t *testing.T) {
	t.Parallel()
	d := openTestDB(t, t.TempDir(), 64)
	writeRows(t, d, generateMessages(1, 30).Rows...)
	d.file.exec("DELETE FROM messages WHERE id = ?", eventKey(eventAt(20)))
	_, _, err := d.Changes(t.Context(), eventAt(10), maxEvent(), 1)
	wantError(t, err, archival.ErrDamaged)
}

// A row's overflow pointer is corrupted to point to a page of other rows. Deleting the row in place would make SQLite
// zero that page.
func TestRowWithCorruptOverflowPointerIsNotDeletedInPlace(t *testing.T) {
	t.Parallel()
	s := newSampleArchive(t)
	overflow := bytes.Index(s.file, bytes.Repeat([]byte("x"), pageSize-4)) / pageSize * pageSize
	victim := bytes.Index(s.file, []byte(s.rows[400].Text))/pageSize + 1
	d := openFromBytes(t, s.withBytesAt(overflow, binary.BigEndian.AppendUint32(nil, uint32(victim))))
	_, err := d.Select(t.Context(), archival.Query{Everywhere: true, Limit: sampleRows})
	wantError(t, err, archival.ErrDamaged)
	checkAndRebuild(t, d)
	assertEqual(t, "rows", len(allRows(t, d)), len(s.rows)-1)
}

func TestBlockChecksumsAreUntrustedAfterWriteByOlderRelease(t *testing.T) {
	t.Parallel()
	for _, checked := range []bool{false, true} {
		d := openTestDB(t, t.TempDir(), 64)
		writeRows(t, d, generateMessages(1, 30).Rows...)
		must(t, d.Close())
		c, err := connect(d.path, d.seed)
		must(t, err)
		c.exec("DROP TABLE sums; DELETE FROM meta WHERE n = 2")
		must(t, errors.Join(c.takeErr(), c.close()))

		d = openTestDB(t, filepath.Dir(d.path), 64)
		writeRows(t, d, generateMessages(31, 1).Rows...)
		if checked {
			must(t, errors.Join(d.Check(t.Context()), d.Check(t.Context())))
		}
		must(t, d.Rebuild(t.Context()))
		assertEqual(t, "rows", len(allRows(t, d)), 31)
		assertEqual(t, "the coverage is kept", d.Coverage().Has().Contains(1), checked)
	}
}

func TestCheckReportsNoDamageDuringConcurrentWrites(t *testing.T) {
	t.Parallel()
	d, model := openTestDB(t, t.TempDir(), 64), new(memarchive.Archive)
	checked := make(chan error)
	for i := 1; i < 200; i += 40 {
		go func() { checked <- d.Check(t.Context()) }()
		writeRows(t, d, generateMessages(i, 40).Rows...)
		writeRows(t, model, generateMessages(i, 40).Rows...)
		if err := d.Scrub(t.Context()); !errors.Is(err, archival.ErrPurging) {
			must(t, err)
		}
		must(t, <-checked)
	}
	compareCounters(t, d, model)
}

func TestDamagedFileIsKeptUntilOperatorAcceptsDataLoss(t *testing.T) {
	t.Parallel()
	last, entries := []byte("unreadable, and the last copy"), archival.Ranges{{Through: 5}}
	d := openFromBytes(t, last)
	ofOlderRelease := d.path + damagedInfix + "20260101-000000.000"
	must(t, os.WriteFile(ofOlderRelease, nil, 0o600))
	must(t, d.Rebuild(t.Context()))
	for _, c := range []archival.Coverage{{Through: 9, Gaps: entries}, {Through: 9, Holes: entries}} {
		must(t, d.Write(archival.Batch{}, c))
		_, content := readDirFiles(t, filepath.Dir(d.path))
		assertEqual(t, "the file is kept", bytes.Contains(content, last), true)
		wantError(t, d.Scrub(t.Context()), archival.ErrSetAside)
	}
	must(t, d.Write(archival.Batch{}, archival.Coverage{Through: 9, Lost: entries}))
	assertEqual(t, "files set aside", listSetAsideFiles(d.path), []string{ofOlderRelease})
	must(t, d.Write(archival.Batch{}, archival.Coverage{Through: 9}))
	must(t, d.Scrub(t.Context()))
}

func TestRepairingCorruptRowDoesNotUndoItsEdit(t *testing.T) {
	t.Parallel()
	first := newRow(1, "lobby", "ann", "a secret")
	edit := editedRow(first, 5, "harmless")
	for name, damage := range map[string]func(data []byte){
		"all zeros":      func(data []byte) { clear(data) },
		"a wrong text":   func(data []byte) { data[bytes.Index(data, []byte(edit.Text))] ^= 1 },
		"a shorter text": func(data []byte) { data[bytes.Index(data, []byte(edit.Text))-1]-- }, // the mark of the edit cannot be read
	} {
		t.Run(name, func(t *testing.T) {
			d := openTestDB(t, t.TempDir(), 64)
			writeRows(t, d, first, edit)
			data := d.file.queryRow("SELECT data FROM messages").blob(0)
			damage(data)
			d.file.exec("UPDATE messages SET data = ?", data)
			checkAndRebuild(t, d)
			must(t, d.Write(archival.Batch{Rows: []archival.Row{first}}, d.Coverage()))
			assertEqual(t, "text", allRows(t, d)[0].Text, "")
			assertEqual(t, "coverage", d.Coverage(), archival.Coverage{Through: 5, Holes: archival.Ranges{{After: 4, Through: 5}}})
			must(t, d.Write(archival.Batch{Rows: []archival.Row{edit}}, d.Coverage()))
			assertEqual(t, "rows", allRows(t, d), []archival.Row{edit})
			assertEqual(t, "coverage", d.Coverage(), archival.Coverage{Through: 5})
		})
	}
}

func TestSalvageSkipsWALFramesRejectedBySQLite(t *testing.T) {
	t.Parallel()
	d, killed := openTestDB(t, t.TempDir(), 64), t.TempDir()
	for i := range 5 {
		writeRows(t, d, generateMessages(1+i, 1).Rows...)
	}
	must(t, os.CopyFS(killed, os.DirFS(filepath.Dir(d.path))))
	wal, err := os.ReadFile(d.path + "-wal")
	must(t, err)
	wal[len(wal)/3] ^= 1
	must(t, os.WriteFile(filepath.Join(killed, File+"-wal"), wal, 0o600))

	d = openTestDB(t, killed, 64)
	writeRows(t, d, newRow(9, "lobby", "ann", "after the start"))
	before := allRows(t, d)
	must(t, d.Rebuild(t.Context()))
	assertEqual(t, "rows", allRows(t, d), before)
}

func TestListOfDamagedRangesSurvivesLossOfOneManifestCopy(t *testing.T) {
	t.Parallel()
	d, c := openTestDB(t, t.TempDir(), 64), archival.Coverage{Through: 9, Holes: archival.Ranges{{After: 4, Through: 5}}}
	must(t, errors.Join(d.Write(generateMessages(1, 3), c), d.Close()))
	other, err := connect(d.path, d.seed)
	must(t, err)
	other.exec("DELETE FROM meta WHERE n = 2")
	must(t, errors.Join(other.takeErr(), other.close()))
	d = openTestDB(t, filepath.Dir(d.path), 64)
	checkAndRebuild(t, d)
	assertEqual(t, "coverage", d.Coverage(), c)
}

func TestCorruptRowWithSyntheticVersionCanBeRepaired(t *testing.T) {
	t.Parallel()
	edit := editedRow(newRow(2, "lobby", "ann", "first"), 5, "second")
	fromState := edit
	fromState.Version = archival.MadeUpVersion(9)
	d := openTestDB(t, t.TempDir(), 64)
	writeRows(t, d, fromState)
	d.file.exec("UPDATE messages SET data = zeroblob(length(data))")
	checkAndRebuild(t, d)
	assertEqual(t, "holes", d.Coverage().Holes, archival.Ranges{{After: 1, Through: 9}})
	must(t, d.Write(archival.Batch{Rows: []archival.Row{newRow(2, "lobby", "ann", "first")}}, d.Coverage()))
	assertEqual(t, "the replaced text", allRows(t, d)[0].Text, "")
	must(t, d.Write(archival.Batch{Rows: []archival.Row{edit}}, d.Coverage()))
	assertEqual(t, "rows", allRows(t, d), []archival.Row{edit})
}
