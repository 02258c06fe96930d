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

// pile is a way in which users leave erasures. Each erasure is of its own entry, so it removes no message and includes no other.
type pile struct {
	what  string
	scope func(i int) (place string, who id.Identity)
}

func piles() []pile {
	return []pile{
		{"one name", func(int) (string, id.Identity) { return noisyRoom, "" }},
		{"many names", func(i int) (string, id.Identity) { return fmt.Sprint("#x", i), "" }},
		{"one author", func(int) (string, id.Identity) { return noisyRoom, generatedAuthor(1) }},
		{"guests", func(i int) (string, id.Identity) {
			return room.Conversation(generatedAuthor(1), id.Guest(fmt.Sprintf("%016x", i))), ""
		}},
	}
}

// copied is a copy of the generated archive, to which entries are added.
type copied struct {
	*archive.DB
	entries int
	made    id.Event // of the room that keeps nothing
}

// withCopy calls f with a copy of the generated archive, and then removes the copy.
func (b *bench) withCopy(f func(*copied) error) error {
	return b.withGroup(func(g *group) error {
		if err := os.CopyFS(g.dir, os.DirFS(b.archive)); err != nil {
			return err
		}
		db, err := openArchive(g.dir)
		if err != nil {
			return err
		}
		return errors.Join(f(&copied{DB: db, entries: b.messages}), db.Close())
	})
}

func (c *copied) nextID() id.Event {
	c.entries++
	return generatedID(c.entries)
}

func (c *copied) write(b archival.Batch) error {
	return c.Write(b, archival.Coverage{Through: generatedID(c.entries).Index})
}

// addPile writes and purges erasures, and returns by how many bytes each has made the file grow.
func (c *copied) addPile(p pile, count int) (float64, error) {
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

// operation is something that must not get slower with the number of erasures.
type operation struct {
	what string
	run  func(*copied) error
}

// operations returns the reads first, so that they meet rows that are older than the erasures. Only those need lookups.
func operations() []operation {
	page := func(q archival.Query) func(*copied) error {
		q.Limit = pageRows
		return func(c *copied) error {
			_, err := c.Select(context.Background(), q)
			return err
		}
	}
	noisy := []archival.Span{{Place: noisyRoom}}
	return []operation{
		{"a page of a room", page(archival.Query{Spans: noisy})},
		{"a page with all conversations", page(archival.Query{Spans: noisy, Partner: generatedAuthor(1)})},
		{"a page of retention", page(archival.Query{Everywhere: true, Forward: true})},
		{"a page of an export", page(archival.Query{Everywhere: true, Forward: true}.From(generatedAuthor(1)))},
		{"a post", func(c *copied) error {
			c.entries++
			row := generatedRow(c.entries)
			row.Place = noisyRoom
			return c.write(archival.Batch{Rows: []archival.Row{row}})
		}},
		{"a post that is not kept", func(c *copied) error {
			at := c.nextID()
			c.made = cmp.Or(c.made, at.Previous())
			return c.write(archival.Batch{Erasures: []archival.Erasure{{Version: at, Place: noisyRoom, After: c.made, Through: at}}})
		}},
	}
}

// measureErasures compares the CPU time of operations on two copies of the generated archive, with many erasures and with none.
func measureErasures(b *bench) error {
	err := b.generate()
	for _, p := range piles() {
		if err != nil {
			break
		}
		err = b.withCopy(func(many *copied) error {
			return b.withCopy(func(none *copied) error { return b.measurePile(p, many, none) })
		})
	}
	return err
}

func (b *bench) measurePile(p pile, many, none *copied) error {
	count := 30 * b.users
	name := fmt.Sprintf("%d erasures of %s: ", count, p.what)
	bytes, err := many.addPile(p, count)
	if err != nil {
		return err
	}
	b.add(name+"the file", "bytes each", bytes)
	for _, o := range operations() {
		const calls = 10
		var micros [2][]float64
		for began := time.Now(); micros[0] == nil || time.Since(began) < b.length/6; {
			for i, c := range []*copied{many, none} { // in turn, so that both meet the same load of the machine
				before := cpuUsed()
				for range calls {
					if err := o.run(c); err != nil {
						return err
					}
				}
				micros[i] = append(micros[i], (cpuUsed()-before)*1e6/calls)
			}
		}
		b.add(name+"CPU of "+o.what, "us", percentile(micros[0], 50)).beside("no erasures", percentile(micros[1], 50))
	}
	return nil
}
