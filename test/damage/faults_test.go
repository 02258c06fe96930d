package damage

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"time"

	"moniker/cluster/archive"
	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/test/sim"
)

// disk is the oracle's record of a node's file.
type disk struct {
	older     []image
	unchecked bool // it was damaged after the last check
	invisible bool // a reader may be unable to see that damage
	wounds
}

// wounds records the damage to a file since a check last found it whole.
type wounds struct {
	destroyed         map[*message]bool
	destroyedErasures []archival.Erasure
	beyondRows        bool // more than the values of messages was damaged, or the file is new
	proofless         bool // it cannot prove what it has had
}

// proof matches the tables in which a file records what it has.
var proof = regexp.MustCompile(`^(meta|generation|sums)$`)

// aim selects pages by the name of their table or index.
type aim struct {
	name  string
	pages *regexp.Regexp
}

var (
	atRows     = aim{"rows", regexp.MustCompile(`^messages$`)}
	atErasures = aim{"erasures", regexp.MustCompile(`^erasures$`)}
	atIndexes  = aim{"indexes", regexp.MustCompile(`^(messages|erasures)_`)}
	atSearch   = aim{"the search index", regexp.MustCompile(`^postings$`)}
	atRecords  = aim{"the file's records", regexp.MustCompile(`^(schema|places|segments)|` + proof.String())}
	anywhere   = aim{"any page", regexp.MustCompile(``)}
	aims       = []aim{atRows, atRows, atRows, atErasures, atIndexes, atIndexes, atSearch, atSearch, atRecords, anywhere}
)

// fault damages a copy of a file at a page, and returns the copy.
type fault struct {
	name    string
	visible bool // a reader that depends on the damaged bytes can notice it
	do      func(r *rand.Rand, f, older image, page int) image
}

var (
	badValue = fault{"a flipped bit in a value", true, flipInValue}
	badBit   = fault{"a flipped bit", false, flipInPage}
	oldPage  = fault{"a lost page write", false, loseWrite}
	oldFile  = fault{"an older file", true, func(_ *rand.Rand, _, older image, _ int) image { return older }}
	faults   = []fault{
		badValue, badValue, badValue, badBit, badBit, oldPage, oldPage, oldPage, oldFile,
		{"a zeroed sector", false, zeroSector},
		{"a truncation", true, func(r *rand.Rand, f, _ image, page int) image { return f[:offsetOf(page)+r.IntN(2)*r.IntN(pageSize)] }},
	}
)

func flipInValue(r *rand.Rand, f, _ image, page int) image {
	if records := f.records(page); len(records) > 0 {
		if v := pick(r, records); v.from < v.to {
			f[v.from+r.IntN(v.to-v.from)] ^= 1 << r.IntN(8)
		}
	}
	return f
}

// usedByte returns the offset of a byte in a page. It prefers the header, and avoids free space.
func usedByte(r *rand.Rand, page []byte) int {
	if r.IntN(5) == 0 {
		return r.IntN(32)
	}
	at := r.IntN(pageSize)
	for tries := 0; tries < 200 && page[at] == 0; tries++ {
		at = r.IntN(pageSize)
	}
	return max(0, at-r.IntN(3))
}

func flipInPage(r *rand.Rand, f, _ image, page int) image {
	f.page(page)[usedByte(r, f.page(page))] ^= 1 << r.IntN(8)
	return f
}

func zeroSector(r *rand.Rand, f, _ image, page int) image {
	const sector = 512
	clear(f.page(page)[usedByte(r, f.page(page))/sector*sector:][:sector])
	return f
}

func loseWrite(_ *rand.Rand, f, older image, page int) image {
	clear(f.page(page))
	copy(f.page(page), older.page(page))
	return f
}

func pathOf(n *sim.Node) string { return filepath.Join(n.ArchiveFile.Dir(), archive.File) }

func (w *world) read(path string) image {
	w.pass(0)
	b, err := os.ReadFile(path)
	if !errors.Is(err, fs.ErrNotExist) {
		w.must(err)
	}
	return b
}

// copies returns what is readable in the files of some nodes.
func (w *world) copies(nodes ...*sim.Node) (all archival.Batch) {
	for _, n := range nodes {
		all.Add(w.read(pathOf(n)).with(w.read(pathOf(n) + "-wal")).readable(n.ArchiveFile.Owner()))
	}
	return all
}

// checkpoint moves a node's rows from the write-ahead log to the file, and keeps a copy of a sound file.
func (w *world) checkpoint(n *sim.Node) {
	_ = n.Archive().Scrub(w.within(2 * time.Second)) // a damaged archive may refuse
	if d := w.disks[n]; !d.unchecked {
		d.older = append(d.older, w.read(pathOf(n)))
	}
}

// damageSome damages the files of some nodes at the same moment, while they run or while they are down.
func (w *world) damageSome() {
	nodes := slices.Clone(w.c.Nodes)
	w.rand.Shuffle(len(nodes), func(i, j int) { nodes[i], nodes[j] = nodes[j], nodes[i] })
	nodes = nodes[:min(len(nodes), 1+w.rand.IntN(4))]
	down, alike, seed := w.rand.IntN(2) == 0, w.rand.IntN(2) == 0, w.rand.Uint64()
	for _, n := range nodes {
		w.checkpoint(n)
	}
	if down {
		for _, n := range nodes {
			n.Crash()
		}
	}
	before := w.copies(w.c.Nodes...)
	for _, n := range nodes {
		if !alike {
			seed++
		}
		w.damage(n, rand.New(rand.NewPCG(seed, 0)))
	}
	w.excuse(before, w.copies(w.c.Nodes...))
	if down {
		for _, n := range nodes {
			n.Start()
		}
		w.catchUp()
	}
}

func (w *world) excuse(before, after archival.Batch) {
	if destroyed := w.past.excuse(before, after); destroyed > 0 {
		w.logf("that was the last copy for %d messages", destroyed)
		w.reached["destroyed last copies"]++
	}
}

// damage draws faults until one changes the file of a node.
func (w *world) damage(n *sim.Node, r *rand.Rand) {
	d, file := w.disks[n], w.read(pathOf(n))
	names := file.names()
	for range 100 {
		kind, at := pick(r, faults), pick(r, aims)
		if r.IntN(8) == 0 {
			kind, at = badValue, atRows
		}
		var pages []int
		for page := 1; page <= file.pages(); page++ {
			if at.pages.MatchString(names[page]) && (at != atSearch || len(file.records(page)) > 0) {
				pages = append(pages, page)
			}
		}
		if len(pages) == 0 || len(d.older) == 0 {
			continue
		}
		page := pick(r, pages)
		bad := kind.do(r, slices.Clone(file), pick(r, d.older), page)
		if bytes.Equal(bad, file) {
			continue
		}
		w.logf("%s (running: %t) gets %s: %s", n.Name, n.Running(), kind.name, difference(file, bad, names))
		w.reached[kind.name]++
		w.reached["damage in "+at.name]++
		d.proofless = d.proofless || destroysProof(file, bad, names)
		d.beyondRows = d.beyondRows || kind.name != badValue.name || names[page] != "messages"
		d.invisible = d.invisible || !kind.visible
		d.unchecked = true
		was, err := os.Stat(pathOf(n))
		w.must(err)
		w.overwrite(n, bad)
		if kind.name != oldFile.name { // a failing disk leaves the time of a file as it is
			w.must(os.Chtimes(pathOf(n), time.Time{}, was.ModTime()))
		}
		return
	}
}

// overwrite changes a file in place, and records what that destroys.
func (w *world) overwrite(n *sim.Node, bad image) {
	d, before := w.disks[n], w.copies(n)
	w.must(os.WriteFile(pathOf(n), bad, 0o600))
	after := w.copies(n)
	if d.destroyed == nil {
		d.destroyed = map[*message]bool{}
	}
	// A lost write can bring back a row that the node has given up. The node cannot tell that from a wrong row.
	lacking := w.past.lacking(after)
	d.proofless = d.proofless || slices.ContainsFunc(w.past.lacking(before), func(entries []id.Index) bool {
		return !slices.ContainsFunc(lacking, func(still []id.Index) bool { return slices.Equal(still, entries) })
	})
	left := w.past.ranks(after)
	for m, had := range w.past.ranks(before) {
		if left[m] < had {
			d.destroyed[m] = true
		}
	}
	for _, e := range before.Erasures {
		if !slices.Contains(after.Erasures, e) {
			d.destroyedErasures = append(d.destroyedErasures, e)
		}
	}
}

func destroysProof(file, bad image, names map[int]string) bool {
	found := false
	for page, name := range names {
		if proof.MatchString(name) {
			found = true
			if !bytes.Equal(file.page(page), bad.page(page)) {
				return true
			}
		}
	}
	return !found // earlier damage has hit the schema, so any page may have had the proof
}

func difference(file, bad image, names map[int]string) string {
	at := 0
	for at < min(len(file), len(bad)) && file[at] == bad[at] {
		at++
	}
	page := at/pageSize + 1
	return fmt.Sprintf("from byte %d (%#x to %#x) of page %d (%s, kind %d); %d of %d pages stay",
		at%pageSize, number(file, at, 1), number(bad, at, 1), page, names[page], number(file.page(page), 0, 1), bad.pages(), file.pages())
}
