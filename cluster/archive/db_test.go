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
	"moniker/test/long"
	"moniker/test/memarchive"
)

func write(t tester, s archiver.Store, rows ...archival.Row) {
	t.Helper()
	must(t, s.Write(archival.Batch{Rows: rows}, archival.Coverage{Through: rows[len(rows)-1].Version.Index}))
}

func erase(t tester, s archiver.Store, erasures ...archival.Erasure) {
	t.Helper()
	must(t, s.Write(archival.Batch{Erasures: erasures}, archival.Coverage{Through: erasures[0].Version.Index}))
}

func everything(t tester, s archiver.Store) []archival.Row {
	t.Helper()
	rows, _ := selectAll(t, s, archival.Query{Everywhere: true, Forward: true, Limit: 1000})
	return rows
}

func edited(r archival.Row, version int, text string) archival.Row {
	r.Version, r.Text, r.Edited = at(version), text, true
	return r
}

func wantError(t tester, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Fatalf("the error is %v, want %v", err, want)
	}
}

func files(t tester, dir string) (names []string, content []byte) {
	entries, err := os.ReadDir(dir)
	must(t, err)
	for _, e := range entries {
		b, err := os.ReadFile(filepath.Join(dir, e.Name()))
		must(t, err)
		names, content = append(names, e.Name()), append(content, b...)
	}
	return names, content
}

func TestRulesOfAnArchive(t *testing.T) {
	t.Parallel()
	first, second, private := row(1, "lobby", "ann", "one"), row(2, "dev", "bob", "two"), row(3, room.Conversation("ann", "bob"), "bob", "three")
	liked := second
	liked.Version, liked.Reactions = at(4), []history.Reaction{{Text: "+", Who: []id.Identity{"ann"}}}
	stripped := second
	stripped.Version = at(4)
	rows := func(rows ...archival.Row) archival.Batch { return archival.Batch{Rows: rows} }
	erasure := func(e archival.Erasure) archival.Batch {
		e.Version = at(9)
		return archival.Batch{Erasures: []archival.Erasure{e}}
	}
	for name, c := range map[string]struct{ one, other, want archival.Batch }{
		"the larger version wins": {rows(first), rows(edited(first, 5, "")), rows(edited(first, 5, ""))},
		"a floor of all places":   {rows(first, second, private), erasure(archival.Erasure{Through: at(2)}), rows(private)},
		"a floor of one place":    {rows(first, second), erasure(archival.Erasure{Place: "dev", Through: at(8)}), rows(first)},
		"another author stays":    {rows(second), erasure(archival.Erasure{Place: "dev", Who: "ann", Through: at(8)}), rows(second)},
		"a person leaves nothing": {rows(first, liked, private), erasure(archival.Erasure{Who: "ann", Through: at(9)}), rows(stripped)},
	} {
		t.Run(name, func(t *testing.T) {
			for _, order := range [][]archival.Batch{{c.one, c.other}, {c.other, c.one, c.other}} {
				for _, s := range []archiver.Store{new(memarchive.Archive), open(t, t.TempDir(), 1)} {
					for _, b := range order {
						must(t, s.Write(b, archival.Coverage{}))
					}
					same(t, "before Work", everything(t, s), c.want.Rows)
					finishWork(t, s)
					same(t, "after Work", everything(t, s), c.want.Rows)
				}
			}
		})
	}
}

func TestFirstWriteCreatesPrivateFiles(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "a ?#%20 folder")
	must(t, os.Mkdir(dir, 0o700))
	d := open(t, dir, 8)
	finishWork(t, d)
	must(t, errors.Join(d.Scrub(t.Context()), d.Rebuild(t.Context())))
	names, _ := files(t, dir)
	same(t, "rows and files", len(everything(t, d))+len(names), 0)

	write(t, d, row(1, "lobby", "ann", "one"))
	names, _ = files(t, dir)
	same(t, "files", names, []string{"archive.db", "archive.db-shm", "archive.db-wal"})
	for _, name := range names {
		info, err := os.Stat(filepath.Join(dir, name))
		must(t, err)
		same(t, name, info.Mode(), fs.FileMode(0o600))
	}
	must(t, d.Close())
	_, err := d.Places(t.Context())
	wantError(t, err, fs.ErrClosed)
	wantError(t, d.Write(archival.Batch{}, archival.Coverage{}), fs.ErrClosed)
}

func TestFileMayBeALinkToAnotherDisk(t *testing.T) {
	t.Parallel()
	dir, other := t.TempDir(), t.TempDir()
	d := open(t, other, 8)
	write(t, d, chatter(1, 3).Rows...)
	must(t, errors.Join(d.Close(), os.Symlink(d.path, filepath.Join(dir, File))))
	same(t, "rows", everything(t, open(t, dir, 8)), chatter(1, 3).Rows)
}

func TestNewerFormatIsRefusedAndKept(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	d := open(t, dir, 8)
	write(t, d, row(1, "lobby", "ann", "one"))
	d.file.meta.format++ // Close writes it
	must(t, d.Close())
	_, before := files(t, dir)
	_, err := Open(dir, "cluster/node", strings.ToLower, hclog.NewNullLogger())
	wantError(t, err, errNewer)
	_, after := files(t, dir)
	same(t, "the file is unchanged", bytes.Equal(before, after), true)
}

// A page of an indexed search passes many rows, and one of a scan does not.
func TestWorkOfAPageIsBounded(t *testing.T) {
	t.Parallel()
	d := open(t, t.TempDir(), 100)
	d.pageWork = 200
	write(t, d, row(1, "lobby", "ann", "a Needle"))
	write(t, d, chatter(2, 1000).Rows...)
	page := func(q archival.Query) (found int, ended bool) {
		q.Everywhere, q.Limit = true, 9
		p, err := d.Select(t.Context(), matching(q))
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
	same(t, "unindexed", d.Size().Unindexed, 1001)
	finishWork(t, d)
	want("a word", archival.Query{Terms: []string{"needle"}}, true)
	want("an author", archival.Query{Authors: []id.Identity{"ann"}}, true)
	want("a name", archival.Query{Names: []string{"nick-ann"}}, true)
	want("a date", archival.Query{Until: 2}, true)
	want("a short term", archival.Query{Terms: []string{"zz"}}, false)

	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	_, err := d.Select(ctx, archival.Query{Everywhere: true, Limit: 1})
	wantError(t, err, context.Canceled)
}

func TestIndexFollowsAnotherFold(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	d := open(t, dir, 8)
	write(t, d, append(chatter(2, 30).Rows, row(1, "lobby", "ann", "Straße"))...)
	finishWork(t, d)
	must(t, d.Close())

	d, err := Open(dir, "cluster/node", strings.NewReplacer("ß", "ss").Replace, hclog.NewNullLogger())
	must(t, err)
	defer d.Close()
	for range 2 {
		rows, _ := selectAll(t, d, archival.Query{Everywhere: true, Limit: 9, Terms: []string{"asse"}, Match: func(r *archival.Row) bool { return r.ID == at(1) }})
		same(t, "found", len(rows), 1)
		finishWork(t, d)
	}
}

func TestSegmentThatVanishesDuringIndexingLosesNoRow(t *testing.T) {
	t.Parallel()
	d := open(t, t.TempDir(), 8)
	write(t, d, chatter(10, 17).Rows...)
	finishWork(t, d)
	erase(t, d, archival.Erasure{Version: at(50), After: at(9), Through: at(17)})
	write(t, d, edited(chatter(10, 17).Rows[10], 51, "changed"))
	for more := true; more; more, _ = d.file.purge() {
	}
	must(t, d.file.dropMarkedIndexes()) // deletes the empty segment
	d.indexer.stepWork = 1
	d.Work(t.Context())
	write(t, d, row(5, "lobby", "ann", "needle"))
	finishWork(t, d)
	rows, _ := selectAll(t, d, matching(archival.Query{Everywhere: true, Limit: 9, Terms: []string{"needle"}}))
	same(t, "found", len(rows), 1)
}

func TestFrequentEditsShareARoundOfIndexing(t *testing.T) {
	t.Parallel()
	d, rows := open(t, t.TempDir(), 8), chatter(1, 8).Rows
	d.indexer.pause = time.Hour
	write(t, d, rows...)
	for i, text := range []string{"first", "second", "third"} {
		finishWork(t, d)
		write(t, d, edited(rows[0], 10+i, text))
	}
	finishWork(t, d)
	same(t, "indexes that were built", d.file.meta.indexes, 2)
}

func TestIndexingOfLongMessagesEnds(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) { // in real time, a slow machine takes more steps
		d := open(t, t.TempDir(), 256)
		var rows []archival.Row
		for i := range 2 + maxPostings/history.MaxText + 40 {
			rows = append(rows, row(i+1, "lobby", "ann", strings.Repeat("a", history.MaxText)))
		}
		write(t, d, rows...)
		for i := range 2 {
			for steps, more := 0, true; more; steps++ {
				more, _ = d.Work(t.Context())
				if steps > 50 {
					t.Fatal("Work does not end")
				}
			}
			write(t, d, edited(rows[len(rows)-1], 999+i, "changed"))
		}
		finishWork(t, d)
		same(t, "unindexed", d.Size().Unindexed, 0)
	})
}

func TestScrubLeavesNoErasedByteWhileReadersCome(t *testing.T) {
	long.Only(t, "it writes and scrubs a large archive")
	t.Parallel()
	dir := t.TempDir()
	d := open(t, dir, 256)
	random := rand.New(rand.NewPCG(1, 2))
	const n = 1500
	rows := make([]archival.Row, n+1)
	for i := 1; i <= n; i++ {
		rows[i] = row(i, fmt.Sprint("room", random.IntN(5)), id.Identity(fmt.Sprint("p", random.IntN(4))), fmt.Sprintf("<%d> %s", i, strings.Repeat("x", random.IntN(200))))
	}
	rows[7].Text = "我的秘密 " + strings.Repeat("<7>", 4000)
	write(t, d, rows[1:]...)
	finishWork(t, d)
	same(t, "rows with the trigram", listed(t, d, "的秘密"), 1)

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
		for _, r := range everything(t, d) {
			kept[marks.FindString(r.Text)], kept[r.Nick] = true, true
		}
		_, content := files(t, dir)
		for _, mark := range marks.FindAll(content, -1) {
			if !kept[string(mark)] {
				t.Fatalf("the files still have %s", mark)
			}
		}
	}
	var edits []archival.Row
	for _, i := range random.Perm(n)[:n/3] { // longer texts make SQLite move cells
		edits = append(edits, edited(rows[i+1], n+1+i, fmt.Sprintf("<%d> %s", n+1+i, strings.Repeat("y", random.IntN(900)))))
	}
	write(t, d, append(edits, edited(rows[7], 3*n, ""))...)
	check()
	same(t, "rows with the trigram", listed(t, d, "的秘密"), 0)
	for i, e := range []archival.Erasure{{Place: "room1"}, {Who: "p2"}, {Place: "room2"}, {Who: "p3"}, {Place: "room3", Who: "p1"}} {
		e.Version, e.Through = at(4*n+i), at(4*n+i)
		erase(t, d, e)
		wantError(t, d.Scrub(t.Context()), archival.ErrPurging)
		finishWork(t, d)
		check()
	}
}

func TestPurgingGivesSpaceBack(t *testing.T) {
	t.Parallel()
	d := open(t, t.TempDir(), 64)
	for i := range 400 / 50 {
		b := chatter(1+50*i, 50)
		for i := range b.Rows {
			b.Rows[i].Text = strings.Repeat(" ", history.MaxText)
		}
		write(t, d, b.Rows...)
	}
	before := d.Size().FileBytes
	erase(t, d, archival.Erasure{Version: at(999), Through: at(399)})
	finishWork(t, d)
	if after := d.Size().FileBytes; after > before/4 {
		t.Errorf("the files have shrunk from %d only to %d bytes", before, after)
	}
}

func TestFullDiskIsNamedAndCanBePurged(t *testing.T) {
	t.Parallel()
	d := open(t, t.TempDir(), 64)
	write(t, d, chatter(1, 300).Rows...)
	d.file.exec("PRAGMA max_page_count = 1") // means the present size
	err := d.Write(chatter(301, 100), archival.Coverage{Through: 400})
	if !errors.Is(err, errFull) || errors.Is(err, archival.ErrDamaged) || !strings.Contains(err.Error(), "archive.db: the disk is full") {
		t.Fatalf("the error is %v", err)
	}
	same(t, "after the failure", []any{len(everything(t, d)), d.Size().Messages, d.Coverage().Through}, []any{300, 300, 300})

	erase(t, d, archival.Erasure{Version: at(301), Through: at(290)})
	finishWork(t, d)
	must(t, d.Scrub(t.Context()))
	write(t, d, chatter(302, 100).Rows...)
	same(t, "rows", len(everything(t, d)), 110)
}

func TestDeletionMayUseTheSpareSpace(t *testing.T) {
	t.Parallel()
	d := open(t, t.TempDir(), 64)
	rows := chatter(1, 2).Rows
	write(t, d, rows...)
	d.Free = func(string) int64 { return 0 }
	rows[0].Version, rows[0].Text = at(3), ""
	write(t, d, rows[0])
}

func TestRowsLeaveSpaceForPurging(t *testing.T) {
	t.Parallel()
	d := open(t, t.TempDir(), 64)
	write(t, d, chatter(1, 20).Rows...)
	d.Free = func(string) int64 { return pageSize }
	b := chatter(21, 1)
	wantError(t, d.Write(b, archival.Coverage{}), errFull)
	b.Erasures = []archival.Erasure{{Version: at(22), Through: at(20)}}
	wantError(t, d.Write(b, archival.Coverage{}), errFull) // rows do not pass with it
	b.Rows = nil
	must(t, d.Write(b, archival.Coverage{}))
	finishWork(t, d)
	same(t, "messages", d.Size().Messages, 0)
}

func TestOpenCompletesOrDropsAnInterruptedRebuild(t *testing.T) {
	t.Parallel()
	for suffix, want := range map[string]string{unfinished: "old", finished: "new"} {
		old, rebuilt, dir := open(t, t.TempDir(), 8), open(t, t.TempDir(), 8), t.TempDir()
		write(t, old, row(1, "lobby", "ann", "old"))
		write(t, rebuilt, row(1, "lobby", "ann", "new"))
		must(t, errors.Join(rebuilt.Close(), os.CopyFS(dir, os.DirFS(filepath.Dir(old.path))), os.Rename(rebuilt.path, filepath.Join(dir, File+suffix))))
		same(t, suffix, everything(t, open(t, dir, 8))[0].Text, want)
		names, _ := files(t, dir)
		same(t, "files", len(names)-len(setAside(filepath.Join(dir, File))), 3)
	}
}

// The test runs itself as a process that writes until it is killed, or until its output is closed.
func TestKillLosesNoRowAndDoublesNone(t *testing.T) {
	t.Parallel()
	const variable, batch = "ARCHIVE_TEST_WRITES_TO", 40
	if dir := os.Getenv(variable); dir != "" {
		d := open(t, dir, 64)
		for range 1000 {
			write(t, d, chatter(int(d.Coverage().Through)+1, batch).Rows...)
			fmt.Println(d.Coverage().Through)
			finishWork(t, d)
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

		d, model := open(t, dir, 64), new(memarchive.Archive)
		if d.Coverage().Through < acknowledged {
			t.Fatalf("the coverage is %v, and %d was acknowledged", d.Coverage(), acknowledged)
		}
		for i := 1; i < int(d.Coverage().Through); i += batch {
			write(t, model, chatter(i, batch).Rows...)
		}
		same(t, "rows", everything(t, d), everything(t, model))
		compareCounters(t, d, model)
		must(t, d.Close())
	}
}

// Retention by size would remove the same bytes twice.
func TestPlacesSayThatErasedRowsStillCount(t *testing.T) {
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

func TestOlderCopyOfTheFileIsDamage(t *testing.T) {
	t.Parallel()
	dir, rows := t.TempDir(), chatter(1, 3).Rows
	d := open(t, dir, 64)
	write(t, d, rows[0])
	must(t, d.Scrub(t.Context()))
	old, err := os.ReadFile(d.path)
	must(t, err)
	write(t, d, rows[1])
	must(t, d.Scrub(t.Context()))
	write(t, d, rows[2])

	killed := t.TempDir() // has the WAL of a process that was killed
	wal, err := os.ReadFile(d.path + "-wal")
	must(t, errors.Join(err, os.WriteFile(filepath.Join(killed, File+"-wal"), wal, 0o600), os.WriteFile(filepath.Join(killed, File), old, 0o600)))
	_, err = open(t, killed, 64).Work(t.Context())
	wantError(t, err, archival.ErrDamaged)

	must(t, errors.Join(os.WriteFile(d.path, old, 0o600), os.Chtimes(d.path, time.Time{}, time.Now().Add(time.Hour))))
	_, err = d.Work(t.Context())
	wantError(t, err, archival.ErrDamaged)
}

func TestReaderNoticesAnOlderCopyBeforeTheWriterDoes(t *testing.T) {
	t.Parallel()
	d, rows := open(t, t.TempDir(), 64), chatter(1, 2).Rows
	write(t, d, rows[0])
	must(t, d.Scrub(t.Context()))
	old, err := os.ReadFile(d.path)
	must(t, err)
	write(t, d, rows[1])
	must(t, d.Scrub(t.Context()))
	for range maxReaders { // fills their caches
		everything(t, d)
	}
	must(t, errors.Join(os.WriteFile(d.path, old, 0o600), os.Chtimes(d.path, time.Time{}, time.Now().Add(time.Hour))))
	_, err = d.Places(t.Context())
	wantError(t, err, archival.ErrDamaged)
}

// A copy that filled the disk would stop raft too.
func TestRebuildBeginsOnlyWithSpaceForTheCopy(t *testing.T) {
	t.Parallel()
	d := open(t, t.TempDir(), 64)
	write(t, d, chatter(1, 3).Rows...)
	must(t, os.Remove(d.path))
	d.Free = func(string) int64 { return 1 << 20 }
	wantError(t, d.Rebuild(t.Context()), errFull)
	d.Free = func(string) int64 { return 8 << 20 }
	must(t, d.Rebuild(t.Context()))
}
