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
	"moniker/test/long"
	"moniker/test/memarchive"
)

// sample is the file of an archive with a past, now and some writes ago.
type sample struct {
	file, older []byte
	rows        []archival.Row // that it shows
	all         archival.Batch
	coverage    archival.Coverage
}

const (
	sampleRows = 600
	longRow    = 300 // its entry
)

func newSample(t *testing.T) (s sample) {
	d, rows := open(t, t.TempDir(), 64), chatter(1, sampleRows).Rows
	rows[longRow-1].Text = "a long row " + strings.Repeat("x", 9000)
	write(t, d, rows[:sampleRows-40]...)
	finishWork(t, d)
	must(t, d.Scrub(t.Context()))
	older, err := os.ReadFile(d.path)
	must(t, err)
	write(t, d, rows[sampleRows-40:]...)
	write(t, d, edited(rows[100], 800, ""))
	erase(t, d, archival.Erasure{Version: at(801), Place: "room7", Through: at(801)})
	finishWork(t, d)
	erase(t, d, archival.Erasure{Version: at(802), Through: at(10)}) // is not purged
	s = sample{older: older, rows: everything(t, d), coverage: d.Coverage()}
	s.all, _, err = d.Changes(t.Context(), id.Event{}, end(), 1<<30)
	must(t, errors.Join(err, d.Close()))
	_, s.file = files(t, filepath.Dir(d.path))
	return s
}

func openContent(t *testing.T, content []byte) *DB {
	dir := t.TempDir()
	must(t, os.WriteFile(filepath.Join(dir, File), content, 0o600))
	return open(t, dir, 64)
}

func (s sample) with(offset int, other []byte) []byte {
	return slices.Concat(s.file[:offset], other, s.file[offset+len(other):])
}

// flipped returns the file with another last byte in all copies of some bytes.
func (s sample) flipped(b []byte) []byte {
	other := bytes.Clone(b)
	other[len(b)-1] ^= 1
	return bytes.ReplaceAll(s.file, b, other)
}

// repair checks and rebuilds as a node does, and reports whether there was damage.
func repair(t *testing.T, d *DB) (found bool) {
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

// verify checks that the archive lacks entries exactly if it lacks records, and knows by itself when it has them back.
func (s sample) verify(t *testing.T, d *DB) {
	t.Helper()
	c := d.Coverage()
	has, _, err := d.Changes(t.Context(), id.Event{}, end(), 1<<30)
	must(t, err)
	if whole := fmt.Sprint(has) == fmt.Sprint(s.all); whole != (len(c.Lacks()) == 0) && !c.Holes.Contains(1) { // erased rows count until they are purged
		t.Fatalf("whole: %v, with the coverage %+v", whole, c)
	}
	lacked := archival.Batch{
		Rows:     slices.DeleteFunc(slices.Clone(s.all.Rows), func(r archival.Row) bool { return !c.Lacks().Contains(r.Version.Index) }),
		Erasures: slices.DeleteFunc(slices.Clone(s.all.Erasures), func(e archival.Erasure) bool { return !c.Gaps.Contains(e.Version.Index) }),
	}
	must(t, d.Write(lacked, c))
	same(t, "rows", everything(t, d), s.rows)
	same(t, "coverage", d.Coverage().Filled(block(0).entries()), s.coverage)
	must(t, d.Check(t.Context()))
	model := new(memarchive.Archive)
	must(t, model.Write(s.all, c))
	compareCounters(t, d, model)
}

func TestRepairKeepsAllThatIsNotDamaged(t *testing.T) {
	t.Parallel()
	s := newSample(t)
	r := s.rows[400]
	text := bytes.Index(s.file, []byte(r.Text))
	entry := archival.Ranges{{After: r.ID.Index - 1, Through: r.ID.Index}}
	sound := openContent(t, s.file)
	stored := func(query string) []byte { return sound.file.one(query).blob(0) }
	inPlaceIndex := append(binary.BigEndian.AppendUint64(nil, uint64(hash(r.Place)))[2:], key(r.ID)...)
	for name, c := range map[string]struct {
		content     []byte
		gaps, holes archival.Ranges
		inPlace     bool
	}{
		"a row":            {content: s.with(text, []byte{'!'}), holes: entry, inPlace: true},
		"a long row":       {content: s.flipped([]byte("a long row")), holes: archival.Ranges{{After: longRow - 1, Through: longRow}}, inPlace: true},
		"an erased row":    {content: s.flipped([]byte(chatter(1, 1).Rows[0].Text)), inPlace: true},
		"the search index": {content: s.flipped(stored("SELECT substr(data, 1, 40) FROM postings")), inPlace: true},
		"SQLite's index":   {content: s.flipped(inPlaceIndex)},
		"a sum":            {content: s.flipped(stored("SELECT data FROM sums"))},
		"a counter":        {content: s.flipped(stored("SELECT data FROM places"))},
		"the first sector": {content: s.with(0, make([]byte, 512))},
		"a page's header":  {content: s.with(text/pageSize*pageSize, make([]byte, 16))},
		"a page of rows":   {content: s.with(text/pageSize*pageSize, make([]byte, pageSize)), holes: archival.Ranges{blockOf(r.ID).entries()}},
		"an erasure":       {content: s.flipped(stored("SELECT data FROM erasures")), gaps: archival.Ranges{{After: 767, Through: 802}}},
	} {
		t.Run(name, func(t *testing.T) {
			d := openContent(t, c.content)
			same(t, "damage was found", repair(t, d), true)
			same(t, "repaired in place", len(setAside(d.path)) == 0, c.inPlace)
			must(t, d.Close())
			d = open(t, filepath.Dir(d.path), 64)
			same(t, "coverage", d.Coverage(), archival.Coverage{Through: 802, Gaps: c.gaps, Holes: c.holes})
			s.verify(t, d)
			same(t, "files set aside", len(setAside(d.path)), 0)
		})
	}
}

func TestEachLostPageWriteAndFlippedBitIsFoundOrHarmless(t *testing.T) {
	long.Only(t, "it damages many files")
	t.Parallel()
	s := newSample(t)
	try := func(name string, content []byte) {
		t.Run(name, func(t *testing.T) {
			d := openContent(t, content)
			repair(t, d)
			s.verify(t, d)
		})
	}
	for offset := 0; offset < len(s.older); offset += pageSize {
		if content := s.with(offset, s.older[offset:offset+pageSize]); !bytes.Equal(content, s.file) {
			try(fmt.Sprint("page ", offset/pageSize+1), content)
		}
	}
	for seed := range uint64(20) {
		random := rand.New(rand.NewPCG(seed, 0))
		offset := random.IntN(len(s.file)/pageSize)*pageSize + random.IntN([]int{16, 200, pageSize}[random.IntN(3)])
		try(fmt.Sprint("seed ", seed), s.with(offset, []byte{s.file[offset] ^ 1<<random.IntN(8)}))
	}
}

func TestFileThatAnotherProgramChangesIsSaved(t *testing.T) {
	long.SkipIfShort(t, "it damages many files")
	t.Parallel()
	s := newSample(t)
	for name, harm := range map[string]func(path string) error{
		"deleted":     os.Remove,
		"WAL deleted": func(path string) error { return os.Remove(path + "-wal") },
		"replaced":    func(path string) error { return errors.Join(os.Remove(path), os.WriteFile(path, s.older, 0o600)) },
		"cut": func(path string) error {
			return os.Truncate(path, int64(bytes.Index(s.file, []byte(s.rows[400].Text))))
		},
	} {
		t.Run(name, func(t *testing.T) {
			d := openContent(t, s.file)
			last := row(803, "lobby", "ann", "only in the WAL")
			write(t, d, last)
			must(t, harm(d.path))
			_, err := d.Work(t.Context())
			wantError(t, err, archival.ErrDamaged)
			must(t, d.Rebuild(t.Context()))
			rows := everything(t, d)
			same(t, "the oldest rows", rows[:350], s.rows[:350])
			same(t, "the newest row", rows[len(rows)-1], last)
			same(t, "it has all", slices.Equal(d.Coverage().Has(), archival.Ranges{{Through: 803}}), name != "cut")
		})
	}
}

func TestFileWithoutOwnRecordsCoversNothing(t *testing.T) {
	t.Parallel()
	other, err := Open(t.TempDir(), "cluster/other", strings.ToLower, hclog.NewNullLogger())
	must(t, err)
	write(t, other, chatter(1, 3).Rows...)
	must(t, other.Close())
	_, foreign := files(t, filepath.Dir(other.path))
	for _, content := range [][]byte{nil, bytes.Repeat([]byte("garbage"), 999), foreign} {
		d := openContent(t, content)
		same(t, "damage was found", repair(t, d), true)
		same(t, "coverage", d.Coverage(), archival.Coverage{})
		same(t, "rows", len(everything(t, d)), 0)
	}
}

// A node that joins, and a backup, would take the short page for all.
func TestChangesNoticeThatARowHasVanished(t *testing.T) {
	t.Parallel()
	d := open(t, t.TempDir(), 64)
	write(t, d, chatter(1, 30).Rows...)
	d.file.exec("DELETE FROM messages WHERE id = ?", key(at(20)))
	_, _, err := d.Changes(t.Context(), at(10), end(), 1)
	wantError(t, err, archival.ErrDamaged)
}

// SQLite zeroes the pages to which the links of a deleted row lead.
func TestRowWithAWrongLinkIsNotDeletedInPlace(t *testing.T) {
	t.Parallel()
	s := newSample(t)
	overflow := bytes.Index(s.file, bytes.Repeat([]byte("x"), pageSize-4)) / pageSize * pageSize
	victim := bytes.Index(s.file, []byte(s.rows[400].Text))/pageSize + 1
	d := openContent(t, s.with(overflow, binary.BigEndian.AppendUint32(nil, uint32(victim))))
	_, err := d.Select(t.Context(), archival.Query{Everywhere: true, Limit: sampleRows})
	wantError(t, err, archival.ErrDamaged)
	repair(t, d)
	same(t, "rows", len(everything(t, d)), len(s.rows)-1)
}

func TestSumsProveNothingAfterAnOlderReleaseUntilTheyAreChecked(t *testing.T) {
	t.Parallel()
	for _, checked := range []bool{false, true} {
		d := open(t, t.TempDir(), 64)
		write(t, d, chatter(1, 30).Rows...)
		must(t, d.Close())
		c, err := connect(d.path, d.seed)
		must(t, err)
		c.exec("DROP TABLE sums; DELETE FROM meta WHERE n = 2")
		must(t, errors.Join(c.done(), c.close()))

		d = open(t, filepath.Dir(d.path), 64)
		write(t, d, chatter(31, 1).Rows...)
		if checked {
			must(t, errors.Join(d.Check(t.Context()), d.Check(t.Context())))
		}
		must(t, d.Rebuild(t.Context()))
		same(t, "rows", len(everything(t, d)), 31)
		same(t, "the coverage is kept", d.Coverage().Has().Contains(1), checked)
	}
}

func TestCheckFindsNoDamageBesideWrites(t *testing.T) {
	t.Parallel()
	d, model := open(t, t.TempDir(), 64), new(memarchive.Archive)
	checked := make(chan error)
	for i := 1; i < 200; i += 40 {
		go func() { checked <- d.Check(t.Context()) }()
		write(t, d, chatter(i, 40).Rows...)
		write(t, model, chatter(i, 40).Rows...)
		if err := d.Scrub(t.Context()); !errors.Is(err, archival.ErrPurging) {
			must(t, err)
		}
		must(t, <-checked)
	}
	compareCounters(t, d, model)
}

func TestDamagedFileIsKeptUntilTheLossIsAccepted(t *testing.T) {
	t.Parallel()
	last, entries := []byte("unreadable, and the last copy"), archival.Ranges{{Through: 5}}
	d := openContent(t, last)
	ofOlderRelease := d.path + damaged + "20260101-000000.000"
	must(t, os.WriteFile(ofOlderRelease, nil, 0o600))
	must(t, d.Rebuild(t.Context()))
	for _, c := range []archival.Coverage{{Through: 9, Gaps: entries}, {Through: 9, Holes: entries}} {
		must(t, d.Write(archival.Batch{}, c))
		_, content := files(t, filepath.Dir(d.path))
		same(t, "the file is kept", bytes.Contains(content, last), true)
		wantError(t, d.Scrub(t.Context()), archival.ErrSetAside)
	}
	must(t, d.Write(archival.Batch{}, archival.Coverage{Through: 9, Lost: entries}))
	same(t, "files set aside", setAside(d.path), []string{ofOlderRelease})
	must(t, d.Write(archival.Batch{}, archival.Coverage{Through: 9}))
	must(t, d.Scrub(t.Context()))
}

func TestReplacedTextDoesNotFillTheHoleOfADamagedEdit(t *testing.T) {
	t.Parallel()
	first := row(1, "lobby", "ann", "a secret")
	edit := edited(first, 5, "harmless")
	d := open(t, t.TempDir(), 64)
	write(t, d, first, edit)
	d.file.exec("UPDATE messages SET data = zeroblob(length(data))")
	repair(t, d)
	must(t, d.Write(archival.Batch{Rows: []archival.Row{first}}, d.Coverage()))
	same(t, "text", everything(t, d)[0].Text, "")
	same(t, "coverage", d.Coverage(), archival.Coverage{Through: 5, Holes: archival.Ranges{{After: 4, Through: 5}}})
	must(t, d.Write(archival.Batch{Rows: []archival.Row{edit}}, d.Coverage()))
	same(t, "rows", everything(t, d), []archival.Row{edit})
	same(t, "coverage", d.Coverage(), archival.Coverage{Through: 5})
}

func TestSalvageLeavesOutTheFramesThatSQLiteHasRejected(t *testing.T) {
	t.Parallel()
	d, killed := open(t, t.TempDir(), 64), t.TempDir()
	for i := range 5 {
		write(t, d, chatter(1+i, 1).Rows...)
	}
	must(t, os.CopyFS(killed, os.DirFS(filepath.Dir(d.path))))
	wal, err := os.ReadFile(d.path + "-wal")
	must(t, err)
	wal[len(wal)/3] ^= 1
	must(t, os.WriteFile(filepath.Join(killed, File+"-wal"), wal, 0o600))

	d = open(t, killed, 64)
	write(t, d, row(9, "lobby", "ann", "after the start"))
	before := everything(t, d)
	must(t, d.Rebuild(t.Context()))
	same(t, "rows", everything(t, d), before)
}

func TestFileThatHasLostItsManifestKeepsItsHoles(t *testing.T) {
	t.Parallel()
	d, c := open(t, t.TempDir(), 64), archival.Coverage{Through: 9, Holes: archival.Ranges{{After: 4, Through: 5}}}
	must(t, errors.Join(d.Write(chatter(1, 3), c), d.Close()))
	other, err := connect(d.path, d.seed)
	must(t, err)
	other.exec("DELETE FROM meta WHERE n = 2")
	must(t, errors.Join(other.done(), other.close()))
	d = open(t, filepath.Dir(d.path), 64)
	repair(t, d)
	same(t, "coverage", d.Coverage(), c)
}

func TestTrueVersionFillsTheHoleOfARowFromTheState(t *testing.T) {
	t.Parallel()
	edit := edited(row(2, "lobby", "ann", "first"), 5, "second")
	fromState := edit
	fromState.Version = archival.MadeUpVersion(9)
	d := open(t, t.TempDir(), 64)
	write(t, d, fromState)
	d.file.exec("UPDATE messages SET data = zeroblob(length(data))")
	repair(t, d)
	same(t, "holes", d.Coverage().Holes, archival.Ranges{{After: 1, Through: 9}})
	must(t, d.Write(archival.Batch{Rows: []archival.Row{row(2, "lobby", "ann", "first")}}, d.Coverage()))
	same(t, "the replaced text", everything(t, d)[0].Text, "")
	must(t, d.Write(archival.Batch{Rows: []archival.Row{edit}}, d.Coverage()))
	same(t, "rows", everything(t, d), []archival.Row{edit})
}
