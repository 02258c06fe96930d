package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"moniker/cluster/archive"
	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/fsm/room"
)

// erasurePattern describes how a large number of erasures is distributed over places and authors. Each erasure spans
// only its own log entry, so it removes no message and makes no other erasure redundant.
type erasurePattern struct {
	name  string
	scope func(i int) (place string, who id.Identity)
}

func erasurePatterns() []erasurePattern {
	return []erasurePattern{
		{"one name", func(int) (string, id.Identity) { return noisyRoom, "" }},
		{"many names", func(i int) (string, id.Identity) { return fmt.Sprint("#x", i), "" }},
		{"one author", func(int) (string, id.Identity) { return noisyRoom, generatedAuthor(1) }},
		{"guests", func(i int) (string, id.Identity) {
			return room.Conversation(generatedAuthor(1), id.Guest(fmt.Sprintf("%016x", i))), ""
		}},
	}
}

// archiveCopy is a writable copy of the generated archive.
type archiveCopy struct {
	*archive.DB
	entries     int
	roomCreated id.Event // creation event of the simulated room that retains no messages
}

// withArchiveCopy calls f with a copy of the generated archive, and then removes the copy.
func (b *bench) withArchiveCopy(f func(*archiveCopy) error) error {
	return b.withGroup(func(g *processGroup) error {
		if err := os.CopyFS(g.dir, os.DirFS(b.archiveDir)); err != nil {
			return err
		}
		db, err := openArchive(g.dir)
		if err != nil {
			return err
		}
		return errors.Join(f(&archiveCopy{DB: db, entries: b.messages}), db.Close())
	})
}

func (c *archiveCopy) nextID() id.Event {
	c.entries++
	return generatedID(c.entries)
}

func (c *archiveCopy) write(b archival.Batch) error {
	return c.Write(b, archival.Coverage{Through: generatedID(c.entries).Index})
}

// addErasures writes count erasures and runs the purge to completion. It returns the file's growth in bytes per
// erasure.
func (c *archiveCopy) addErasures(p erasurePattern, count int) (float64, error) {
	ctx := context.Background()
	before := c.Size().FileBytes
	erasures := make([]archival.Erasure, count)
	for i := range erasures {
		at := c.nextID()
		place, who := p.scope(i)
		erasures[i] = archival.Erasure{Version: at, Place: place, Who: who, After: at.Previous(), Through: at}
	}
	err := c.write(archival.Batch{Erasures: erasures})
	for more := true; more && err == nil; {
		more, err = c.Work(ctx)
	}
	if err == nil {
		err = c.Scrub(ctx) // empties the write-ahead log
	}
	return float64(c.Size().FileBytes-before) / float64(count), err
}

// archiveOp is an archive operation whose cost must not grow with the number of erasures.
type archiveOp struct {
	name string
	run  func(*archiveCopy) error
}

// archiveOps returns the operations to measure. Reads are listed before writes, so that the reads see rows that are
// older than the erasures. Only such rows require an erasure lookup.
func archiveOps() []archiveOp {
	page := func(q archival.Query) func(*archiveCopy) error {
		q.Limit = pageRows
		return func(c *archiveCopy) error {
			_, err := c.Select(context.Background(), q)
			return err
		}
	}
	noisy := []archival.Span{{Place: noisyRoom}}
	return []archiveOp{
		{"a page of a room", page(archival.Query{Spans: noisy})},
		{"a page with all conversations", page(archival.Query{Spans: noisy, Partner: generatedAuthor(1)})},
		{"a page of retention", page(archival.Query{Everywhere: true, Forward: true})},
		{"a page of an export", page(archival.Query{Everywhere: true, Forward: true}.From(generatedAuthor(1)))},
		{"a post", func(c *archiveCopy) error {
			c.entries++
			row := generatedRow(c.entries)
			row.Place = noisyRoom
			return c.write(archival.Batch{Rows: []archival.Row{row}})
		}},
		{"a post that is not kept", func(c *archiveCopy) error {
			at := c.nextID()
			c.roomCreated = cmp.Or(c.roomCreated, at.Previous())
			return c.write(archival.Batch{Erasures: []archival.Erasure{{Version: at, Place: noisyRoom, After: c.roomCreated, Through: at}}})
		}},
	}
}

// measureErasures compares the CPU time of operations on two copies of the generated archive. One copy has many
// erasures, and the other has none.
func measureErasures(b *bench) error {
	err := b.generateArchive()
	for _, p := range erasurePatterns() {
		if err != nil {
			break
		}
		err = b.withArchiveCopy(func(many *archiveCopy) error {
			return b.withArchiveCopy(func(none *archiveCopy) error { return b.measureErasurePattern(p, many, none) })
		})
	}
	return err
}

func (b *bench) measureErasurePattern(p erasurePattern, many, none *archiveCopy) error {
	count := 30 * b.users
	name := fmt.Sprintf("%d erasures of %s: ", count, p.name)
	bytes, err := many.addErasures(p, count)
	if err != nil {
		return err
	}
	b.add(name+"the file", "bytes each", bytes)
	for _, o := range archiveOps() {
		const calls = 10
		var micros [2][]float64
		for began := time.Now(); micros[0] == nil || time.Since(began) < b.duration/6; {
			for i, c := range []*archiveCopy{many, none} { // alternate, so that background load affects both copies equally
				before := cpuUsed()
				for range calls {
					if err := o.run(c); err != nil {
						return err
					}
				}
				micros[i] = append(micros[i], (cpuUsed()-before)*1e6/calls)
			}
		}
		b.add(name+"CPU of "+o.name, "us", percentile(micros[0], 50)).withBaseline("no erasures", percentile(micros[1], 50))
	}
	return nil
}
