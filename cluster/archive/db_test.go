package archive

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"moniker/cluster/internal/archiver"
	"moniker/fsm/archival"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/test/support/long"
	"moniker/test/support/memarchive"
)

func writeRows(t testingT, s archiver.Store, rows ...archival.Row) {
	t.Helper()
	must(t, s.Write(archival.Batch{Rows: rows}, archival.Coverage{Through: rows[len(rows)-1].Version.Index}))
}

func writeErasures(t testingT, s archiver.Store, erasures ...archival.Erasure) {
	t.Helper()
	must(t, s.Write(archival.Batch{Erasures: erasures}, archival.Coverage{Through: erasures[0].Version.Index}))
}

func allRows(t testingT, s archiver.Store) []archival.Row {
	t.Helper()
	rows, _ := selectAll(t, s, archival.Query{Everywhere: true, Forward: true, Limit: 1000})
	return rows
}

func editedRow(r archival.Row, version int, text string) archival.Row {
	r.Version, r.Text, r.Edited = eventAt(version), text, true
	return r
}

func wantError(t testingT, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Fatalf("the error is %v, want %v", err, want)
	}
}

func readDirFiles(t testingT, dir string) (names []string, content []byte) {
	entries, err := os.ReadDir(dir)
	must(t, err)
	for _, e := range entries {
		b, err := os.ReadFile(filepath.Join(dir, e.Name()))
		must(t, err)
		names, content = append(names, e.Name()), append(content, b...)
	}
	return names, content
}

func TestWriteOrderOfRowsAndErasuresDoesNotAffectResult(t *testing.T) {
	t.Parallel()
	first, second, private := newRow(1, "lobby", "ann", "one"), newRow(2, "dev", "bob", "two"), newRow(3, room.Conversation("ann", "bob"), "bob", "three")
	liked := second
	liked.Version, liked.Reactions = eventAt(4), []history.Reaction{{Text: "+", Who: []id.Identity{"ann"}}}
	stripped := second
	stripped.Version = eventAt(4)
	rows := func(rows ...archival.Row) archival.Batch { return archival.Batch{Rows: rows} }
	erasure := func(e archival.Erasure) archival.Batch {
		e.Version = eventAt(9)
		return archival.Batch{Erasures: []archival.Erasure{e}}
	}
	for name, c := range map[string]struct{ one, other, want archival.Batch }{
		"the larger version wins": {rows(first), rows(editedRow(first, 5, "")), rows(editedRow(first, 5, ""))},
		"a floor of all places":   {rows(first, second, private), erasure(archival.Erasure{Through: eventAt(2)}), rows(private)},
		"a floor of one place":    {rows(first, second), erasure(archival.Erasure{Place: "dev", Through: eventAt(8)}), rows(first)},
		"another author stays":    {rows(second), erasure(archival.Erasure{Place: "dev", Who: "ann", Through: eventAt(8)}), rows(second)},
		"a person leaves nothing": {rows(first, liked, private), erasure(archival.Erasure{Who: "ann", Through: eventAt(9)}), rows(stripped)},
	} {
		t.Run(name, func(t *testing.T) {
			for _, order := range [][]archival.Batch{{c.one, c.other}, {c.other, c.one, c.other}} {
				for _, s := range []archiver.Store{new(memarchive.Archive), openTestDB(t, t.TempDir(), 1)} {
					for _, b := range order {
						must(t, s.Write(b, archival.Coverage{}))
					}
					assertEqual(t, "before Work", allRows(t, s), c.want.Rows)
					finishBackgroundWork(t, s)
					assertEqual(t, "after Work", allRows(t, s), c.want.Rows)
				}
			}
		})
	}
}

func TestFirstWriteCreatesPrivateFiles(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "a ?#%20 folder")
	must(t, os.Mkdir(dir, 0o700))
	d := openTestDB(t, dir, 8)
	finishBackgroundWork(t, d)
	must(t, errors.Join(d.Scrub(t.Context()), d.Rebuild(t.Context())))
	names, _ := readDirFiles(t, dir)
	assertEqual(t, "rows and files", len(allRows(t, d))+len(names), 0)

	writeRows(t, d, newRow(1, "lobby", "ann", "one"))
	names, _ = readDirFiles(t, dir)
	assertEqual(t, "files", names, []string{"archive.db", "archive.db-shm", "archive.db-wal"})
	for _, name := range names {
		info, err := os.Stat(filepath.Join(dir, name))
		must(t, err)
		assertEqual(t, name, info.Mode(), fs.FileMode(0o600))
	}
	must(t, d.Close())
	_, err := d.Places(t.Context())
	wantError(t, err, fs.ErrClosed)
	wantError(t, d.Write(archival.Batch{}, archival.Coverage{}), fs.ErrClosed)
}

func TestOpenFollowsSymlink(t *testing.T) {
	t.Parallel()
	dir, other := t.TempDir(), t.TempDir()
	d := openTestDB(t, other, 8)
	writeRows(t, d, generateMessages(1, 3).Rows...)
	must(t, errors.Join(d.Close(), os.Symlink(d.path, filepath.Join(dir, File))))
	assertEqual(t, "rows", allRows(t, openTestDB(t, dir, 8)), generateMessages(1, 3).Rows)
}

func TestNewerFormatIsRejectedAndLeftUnchanged(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	d := openTestDB(t, dir, 8)
	writeRows(t, d, newRow(1, "lobby", "ann", "one"))
	d.file.meta.format++ // closing the archive persists the new format number
	must(t, d.Close())
	_, before := readDirFiles(t, dir)
	_, err := Open(dir, "cluster/node", strings.ToLower, hclog.NewNullLogger())
	wantError(t, err, errNewerFormat)
	_, after := readDirFiles(t, dir)
	assertEqual(t, "the file is unchanged", bytes.Equal(before, after), true)
}

// With a small work budget, an indexed search gets through all rows in one page, but a scan stops early.
func TestSearchWorkPerResultPageIsBounded(t *testing.T) {
	t.Parallel()
	d := openTestDB(t, t.TempDir(), 100)
	d.pageWork = 200
	writeRows(t, d, newRow(1, "lobby", "ann", "a Needle"))
	writeRows(t, d, generateMessages(2, 1000).Rows...)
	page := func(q archival.Query) (found int, ended bool) {
		q.Everywhere, q.Limit = true, 9
		p, err := d.Select(t.Context(), withMatchFunc(q))
		must(t, err)
		return len(p.Rows), p.Next.IsZero()
	}
	want := func(what string, q archival.Query, finds bool) {
		t.Helper()
		if found, ended := page(q); (found == 1) != finds || ended != finds {
			t.Errorf("%s: found %d, ended %v", what, found, ended)
		}
	}
	want("before indexing", archival.Query{Terms: []string{"needle"}}, false)
	assertEqual(t, "unindexed", d.Size().Unindexed, 1001)
	finishBackgroundWork(t, d)
	want("a word", archival.Query{Terms: []string{"needle"}}, true)
	want("an author", archival.Query{Authors: []id.Identity{"ann"}}, true)
	want("a name", archival.Query{Nicks: []string{"nick-ann"}}, true)
	want("a date", archival.Query{Until: 2}, true)
	want("a short term", archival.Query{Terms: []string{"zz"}}, false)

	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	_, err := d.Select(ctx, archival.Query{Everywhere: true, Limit: 1})
	wantError(t, err, context.Canceled)
}

func TestSearchWorksAfterTextNormalizationChanges(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	d := openTestDB(t, dir, 8)
	writeRows(t, d, append(generateMessages(2, 30).Rows, newRow(1, "lobby", "ann", "Straße"))...)
	finishBackgroundWork(t, d)
	must(t, d.Close())

	d, err := Open(dir, "cluster/node", strings.NewReplacer("ß", "ss").Replace, hclog.NewNullLogger())
	must(t, err)
	defer d.Close()
	for range 2 {
		rows, _ := selectAll(t, d, archival.Query{Everywhere: true, Limit: 9, Terms: []string{"asse"}, Match: func(r *archival.Row) bool { return r.ID == eventAt(1) }})
		assertEqual(t, "found", len(rows), 1)
		finishBackgroundWork(t, d)
	}
}

func TestDeletingSegmentDuringIndexingLosesNoRows(t *testing.T) {
	t.Parallel()
	d := openTestDB(t, t.TempDir(), 8)
	writeRows(t, d, generateMessages(10, 17).Rows...)
	finishBackgroundWork(t, d)
	writeErasures(t, d, archival.Erasure{Version: eventAt(50), After: eventAt(9), Through: eventAt(17)})
	writeRows(t, d, editedRow(generateMessages(10, 17).Rows[10], 51, "changed"))
	for more := true; more; more, _ = d.file.purgeStep() {
	}
	must(t, d.file.dropStaleIndexes()) // deletes the empty segment
	d.indexer.stepWork = 1
	d.Work(t.Context())
	writeRows(t, d, newRow(5, "lobby", "ann", "needle"))
	finishBackgroundWork(t, d)
	rows, _ := selectAll(t, d, withMatchFunc(archival.Query{Everywhere: true, Limit: 9, Terms: []string{"needle"}}))
	assertEqual(t, "found", len(rows), 1)
}

func TestFrequentEditsCauseOnlyOneReindex(t *testing.T) {
	t.Parallel()
	d, rows := openTestDB(t, t.TempDir(), 8), generateMessages(1, 8).Rows
	d.indexer.roundInterval = time.Hour
	writeRows(t, d, rows...)
	for i, text := range []string{"first", "second", "third"} {
		finishBackgroundWork(t, d)
		writeRows(t, d, editedRow(rows[0], 10+i, text))
	}
	finishBackgroundWork(t, d)
	assertEqual(t, "indexes that were built", d.file.meta.indexes, 2)
}

func TestIndexingLongMessagesTerminates(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) { // with a real clock, a slow machine would take more steps
		d := openTestDB(t, t.TempDir(), 256)
		var rows []archival.Row
		for i := range 2 + maxPostings/history.MaxText + 40 {
			rows = append(rows, newRow(i+1, "lobby", "ann", strings.Repeat("a", history.MaxText)))
		}
		writeRows(t, d, rows...)
		for i := range 2 {
			for steps, more := 0, true; more; steps++ {
				more, _ = d.Work(t.Context())
				if steps > 50 {
					t.Fatal("Work does not end")
				}
			}
			writeRows(t, d, editedRow(rows[len(rows)-1], 999+i, "changed"))
		}
		finishBackgroundWork(t, d)
		assertEqual(t, "unindexed", d.Size().Unindexed, 0)
	})
}

func TestScrubRemovesErasedBytesDuringConcurrentReads(t *testing.T) {
	long.Only(t, "it writes and scrubs a large archive")
	t.Parallel()
	dir := t.TempDir()
	d := openTestDB(t, dir, 256)
	random := rand.New(rand.NewPCG(1, 2))
	const n = 1500
	rows := make([]archival.Row, n+1)
	for i := 1; i <= n; i++ {
		rows[i] = newRow(i, fmt.Sprint("room", random.IntN(5)), id.Identity(fmt.Sprint("p", random.IntN(4))),
			fmt.Sprintf("<%d> %s", i, strings.Repeat("x", random.IntN(200))))
	}
	rows[7].Text = "我的秘密 " + strings.Repeat("<7>", 4000)
	writeRows(t, d, rows[1:]...)
	finishBackgroundWork(t, d)
	assertEqual(t, "rows with the trigram", countIndexedRows(t, d, "的秘密"), 1)

	var readers sync.WaitGroup
	defer readers.Wait()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	for range maxReaders {
		readers.Go(func() {
			for ctx.Err() == nil {
				if _, err := d.Select(ctx, archival.Query{Everywhere: true, Limit: 5}); err != nil && ctx.Err() == nil {
					t.Error(err)
					return
				}
			}
		})
	}
	check := func() {
		t.Helper()
		must(t, d.Scrub(t.Context()))
		kept := map[string]bool{}
		marks := regexp.MustCompile(`<\d+>|Nick-p\d`)
		for _, r := range allRows(t, d) {
			kept[marks.FindString(r.Text)], kept[r.Nick] = true, true
		}
		_, content := readDirFiles(t, dir)
		for _, mark := range marks.FindAll(content, -1) {
			if !kept[string(mark)] {
				t.Fatalf("the files still have %s", mark)
			}
		}
	}
	var edits []archival.Row
	for _, i := range random.Perm(n)[:n/3] { // longer texts make SQLite move cells
		edits = append(edits, editedRow(rows[i+1], n+1+i, fmt.Sprintf("<%d> %s", n+1+i, strings.Repeat("y", random.IntN(900)))))
	}
	writeRows(t, d, append(edits, editedRow(rows[7], 3*n, ""))...)
	check()
	assertEqual(t, "rows with the trigram", countIndexedRows(t, d, "的秘密"), 0)
	for i, e := range []archival.Erasure{{Place: "room1"}, {Who: "p2"}, {Place: "room2"}, {Who: "p3"}, {Place: "room3", Who: "p1"}} {
		e.Version, e.Through = eventAt(4*n+i), eventAt(4*n+i)
		writeErasures(t, d, e)
		wantError(t, d.Scrub(t.Context()), archival.ErrPurging)
		finishBackgroundWork(t, d)
		check()
	}
}

func TestPurgingShrinksFile(t *testing.T) {
	t.Parallel()
	d := openTestDB(t, t.TempDir(), 64)
	for i := range 400 / 50 {
		b := generateMessages(1+50*i, 50)
		for i := range b.Rows {
			b.Rows[i].Text = strings.Repeat(" ", history.MaxText)
		}
		writeRows(t, d, b.Rows...)
	}
	before := d.Size().FileBytes
	writeErasures(t, d, archival.Erasure{Version: eventAt(999), Through: eventAt(399)})
	finishBackgroundWork(t, d)
	if after := d.Size().FileBytes; after > before/4 {
		t.Errorf("the files have shrunk from %d only to %d bytes", before, after)
	}
}

func TestFullDiskIsReportedAndPurgingFreesSpace(t *testing.T) {
	t.Parallel()
	d := openTestDB(t, t.TempDir(), 64)
	writeRows(t, d, generateMessages(1, 300).Rows...)
	d.file.exec("PRAGMA max_page_count = 1") // SQLite clamps the limit to the current size
	err := d.Write(generateMessages(301, 100), archival.Coverage{Through: 400})
	if !errors.Is(err, errDiskFull) || errors.Is(err, archival.ErrDamaged) || !strings.Contains(err.Error(), "archive.db: the disk is full") {
		t.Fatalf("the error is %v", err)
	}
	assertEqual(t, "after the failure", []any{len(allRows(t, d)), d.Size().Messages, d.Coverage().Through}, []any{300, 300, 300})

	writeErasures(t, d, archival.Erasure{Version: eventAt(301), Through: eventAt(290)})
	finishBackgroundWork(t, d)
	must(t, d.Scrub(t.Context()))
	writeRows(t, d, generateMessages(302, 100).Rows...)
	assertEqual(t, "rows", len(allRows(t, d)), 110)
}

func TestDeletionMayUseReservedSpace(t *testing.T) {
	t.Parallel()
	d := openTestDB(t, t.TempDir(), 64)
	rows := generateMessages(1, 2).Rows
	writeRows(t, d, rows...)
	d.Free = func(string) int64 { return 0 }
	rows[0].Version, rows[0].Text = eventAt(3), ""
	writeRows(t, d, rows[0])
}

func TestArchiveOnAlmostFullDiskRejectsRowsButAcceptsErasures(t *testing.T) {
	t.Parallel()
	d := openTestDB(t, t.TempDir(), 64)
	writeRows(t, d, generateMessages(1, 20).Rows...)
	d.Free = func(string) int64 { return pageSize }
	b := generateMessages(21, 1)
	wantError(t, d.Write(b, archival.Coverage{}), errDiskFull)
	b.Erasures = []archival.Erasure{{Version: eventAt(22), Through: eventAt(20)}}
	wantError(t, d.Write(b, archival.Coverage{}), errDiskFull) // an erasure in the batch does not exempt the rows
	b.Rows = nil
	must(t, d.Write(b, archival.Coverage{}))
	finishBackgroundWork(t, d)
	assertEqual(t, "messages", d.Size().Messages, 0)
}

func TestOpenCompletesOrDiscardsInterruptedRebuild(t *testing.T) {
	t.Parallel()
	for suffix, want := range map[string]string{unfinishedSuffix: "old", finishedSuffix: "new"} {
		old, rebuilt, dir := openTestDB(t, t.TempDir(), 8), openTestDB(t, t.TempDir(), 8), t.TempDir()
		writeRows(t, old, newRow(1, "lobby", "ann", "old"))
		writeRows(t, rebuilt, newRow(1, "lobby", "ann", "new"))
		must(t, errors.Join(rebuilt.Close(), os.CopyFS(dir, os.DirFS(filepath.Dir(old.path))), os.Rename(rebuilt.path, filepath.Join(dir, File+suffix))))
		assertEqual(t, suffix, allRows(t, openTestDB(t, dir, 8))[0].Text, want)
		names, _ := readDirFiles(t, dir)
		assertEqual(t, "files", len(names)-len(listSetAsideFiles(filepath.Join(dir, File))), 3)
	}
}

// The test re-executes itself as a child process that writes until it is killed or its stdout is closed.
func TestKilledWriterNeitherLosesNorDuplicatesRows(t *testing.T) {
	t.Parallel()
	const variable, batch = "ARCHIVE_TEST_WRITES_TO", 40
	if dir := os.Getenv(variable); dir != "" {
		d := openTestDB(t, dir, 64)
		for range 1000 {
			writeRows(t, d, generateMessages(int(d.Coverage().Through)+1, batch).Rows...)
			fmt.Println(d.Coverage().Through)
			finishBackgroundWork(t, d)
		}
		return
	}
	dir := t.TempDir()
	for round := range 3 {
		child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
		child.Env = append(os.Environ(), variable+"="+dir)
		out, err := child.StdoutPipe()
		must(t, err)
		must(t, child.Start())
		var acknowledged id.Index
		for lines, n := bufio.NewReader(out), 0; n < 2+round; n++ {
			_, err := fmt.Fscanln(lines, &acknowledged)
			must(t, err)
		}
		must(t, child.Process.Kill())
		child.Wait()

		d, model := openTestDB(t, dir, 64), new(memarchive.Archive)
		if d.Coverage().Through < acknowledged {
			t.Fatalf("the coverage is %v, and %d was acknowledged", d.Coverage(), acknowledged)
		}
		for i := 1; i < int(d.Coverage().Through); i += batch {
			writeRows(t, model, generateMessages(i, batch).Rows...)
		}
		assertEqual(t, "rows", allRows(t, d), allRows(t, model))
		compareCounters(t, d, model)
		must(t, d.Close())
	}
}

// DB.Places must return ErrPurging while erased rows are waiting to be purged, because its byte counts still include
// those rows. Size-based retention would otherwise try to free the same bytes twice.
func TestListingRoomSizesFailsWhilePurgeIsPending(t *testing.T) {
	d, err := Open(t.TempDir(), "owner", strings.ToLower, hclog.NewNullLogger())
	must(t, err)
	defer d.Close()
	r := archival.Row{Place: "#a", Version: archival.End(1)}
	r.ID, r.Text = r.Version, "hello"
	must(t, d.Write(archival.Batch{Rows: []archival.Row{r}}, archival.Coverage{}))
	must(t, d.Write(archival.Batch{Erasures: []archival.Erasure{{Version: archival.End(2), Through: r.ID}}}, archival.Coverage{}))
	_, err = d.Places(t.Context())
	wantError(t, err, archival.ErrPurging)
}

func TestOlderCopyOfFileIsReportedAsDamaged(t *testing.T) {
	t.Parallel()
	dir, rows := t.TempDir(), generateMessages(1, 3).Rows
	d := openTestDB(t, dir, 64)
	writeRows(t, d, rows[0])
	must(t, d.Scrub(t.Context()))
	old, err := os.ReadFile(d.path)
	must(t, err)
	writeRows(t, d, rows[1])
	must(t, d.Scrub(t.Context()))
	writeRows(t, d, rows[2])

	killed := t.TempDir() // simulates the directory of a killed process, which leaves its WAL behind
	wal, err := os.ReadFile(d.path + "-wal")
	must(t, errors.Join(err, os.WriteFile(filepath.Join(killed, File+"-wal"), wal, 0o600), os.WriteFile(filepath.Join(killed, File), old, 0o600)))
	_, err = openTestDB(t, killed, 64).Work(t.Context())
	wantError(t, err, archival.ErrDamaged)

	must(t, errors.Join(os.WriteFile(d.path, old, 0o600), os.Chtimes(d.path, time.Time{}, time.Now().Add(time.Hour))))
	_, err = d.Work(t.Context())
	wantError(t, err, archival.ErrDamaged)
}

// An operator copies an older file over that of a running node, and stops the node. The copy is the larger file.
func TestCloseDoesNotWriteToFileThatWasReplacedByOlderCopy(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	d := openTestDB(t, dir, 64)
	writeRows(t, d, generateMessages(1, 300).Rows...)
	must(t, d.Scrub(t.Context()))
	old, err := os.ReadFile(d.path)
	must(t, errors.Join(err, d.Close(), os.Remove(d.path)))

	d = openTestDB(t, dir, 64)
	writeRows(t, d, generateMessages(301, 1).Rows...)
	must(t, d.Scrub(t.Context()))
	must(t, errors.Join(os.WriteFile(d.path, old, 0o600), os.Chtimes(d.path, time.Time{}, time.Now().Add(time.Hour)), d.Close()))
	now, err := os.ReadFile(d.path)
	must(t, err)
	assertEqual(t, "the copy is unchanged", string(now) == string(old), true)
}

func TestQueryDetectsThatFileWasReplacedByOlderCopy(t *testing.T) {
	t.Parallel()
	d, rows := openTestDB(t, t.TempDir(), 64), generateMessages(1, 2).Rows
	writeRows(t, d, rows[0])
	must(t, d.Scrub(t.Context()))
	old, err := os.ReadFile(d.path)
	must(t, err)
	writeRows(t, d, rows[1])
	must(t, d.Scrub(t.Context()))
	for range maxReaders { // warm the cache of each read connection
		allRows(t, d)
	}
	must(t, errors.Join(os.WriteFile(d.path, old, 0o600), os.Chtimes(d.path, time.Time{}, time.Now().Add(time.Hour))))
	_, err = d.Places(t.Context())
	wantError(t, err, archival.ErrDamaged)
}

// The node starts from the first copy, and is given the second while it runs. The second copy has had more
// checkpoints than the node's file, but lacks its newest row.
func TestQueryDetectsOlderCopyAfterStartFromEvenOlderOne(t *testing.T) {
	t.Parallel()
	dir, rows := t.TempDir(), generateMessages(1, 2).Rows
	d := openTestDB(t, dir, 64)
	writeRows(t, d, rows[0])
	copyAfter := func(scrubs int) []byte {
		for range scrubs {
			must(t, d.Scrub(t.Context()))
		}
		content, err := os.ReadFile(d.path)
		must(t, err)
		return content
	}
	first, second := copyAfter(1), copyAfter(3)
	must(t, errors.Join(d.Close(), os.WriteFile(d.path, first, 0o600)))

	d = openTestDB(t, dir, 64)
	writeRows(t, d, rows[1])
	must(t, d.Scrub(t.Context()))
	must(t, errors.Join(os.WriteFile(d.path, second, 0o600), os.Chtimes(d.path, time.Time{}, time.Now().Add(time.Hour))))
	_, err := d.Places(t.Context())
	wantError(t, err, archival.ErrDamaged)
}

// Rebuild must not start a copy that would fill the disk, because a full disk also stops raft.
func TestRebuildRequiresDiskSpaceForCopy(t *testing.T) {
	t.Parallel()
	d := openTestDB(t, t.TempDir(), 64)
	writeRows(t, d, generateMessages(1, 3).Rows...)
	must(t, os.Remove(d.path))
	d.Free = func(string) int64 { return 1 << 20 }
	wantError(t, d.Rebuild(t.Context()), errDiskFull)
	d.Free = func(string) int64 { return 8 << 20 }
	must(t, d.Rebuild(t.Context()))
}

// A write to the mapped WAL index on a frozen file system would pause the whole process.
func TestIdleWorkAndReadsDoNotWriteWALIndex(t *testing.T) {
	t.Parallel()
	d := openTestDB(t, t.TempDir(), 64)
	header := func() (b [136]byte) { // it includes the read marks
		_, err := d.raw.walIndex.ReadAt(b[:], 0)
		must(t, err)
		return b
	}
	must(t, d.Write(archival.Batch{}, archival.Coverage{Through: 1}))
	before := header()
	_, err := d.Work(t.Context())
	must(t, err)
	allRows(t, d)
	assertEqual(t, "the WAL index is unchanged", header() == before, true)
}
