// Package scribe writes, changes, erases and reads messages through simulated nodes, and records that for
// package ledger. The axis of the record is the index of the log.
package scribe

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"moniker/cluster"
	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/test/ledger"
)

const (
	mark     = "scribe" // in the identities, names and rooms of writers
	patience = 3 * time.Second
	pageRows = 200
)

// Owns reports whether an identity, a name or a place is one of the writers'.
func Owns(s string) bool { return strings.Contains(s, mark) }

// Book is the record that all writers and readers of a run share. It is safe for concurrent use.
type Book struct {
	newest func() id.Index

	mu     sync.Mutex
	ledger ledger.Ledger
	made   int       // numbers names and texts
	rooms  [2]string // in which the writers talk
	last   person    // who has posted last
}

// NewBook returns an empty book. newest returns the newest entry that any process has ever applied.
func NewBook(newest func() id.Index) *Book {
	b := &Book{newest: newest}
	b.rooms = [2]string{"#" + b.unique(), "#" + b.unique()}
	return b
}

func (b *Book) unique() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.made++
	return fmt.Sprint(mark, b.made)
}

func (b *Book) locked(do func()) {
	b.mu.Lock()
	defer b.mu.Unlock()
	do()
}

// Ledger returns the record so far, with further acts.
func (b *Book) Ledger(more ...ledger.Act) (l *ledger.Ledger) {
	b.locked(func() {
		l = &ledger.Ledger{Acts: slices.Concat(b.ledger.Acts, more), Looks: slices.Clone(b.ledger.Looks)}
	})
	return l
}

// Change changes the record. No writer may act meanwhile.
func (b *Book) Change(do func(*ledger.Ledger)) { b.locked(func() { do(&b.ledger) }) }

// Look reads all messages of a node's archive in pages, and records them. It returns why it did not get
// all. lost returns the entries of which faults have destroyed every copy.
func (b *Book) Look(n *cluster.Node, lost func() archival.Ranges) (err error) {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	look := ledger.Look{Node: n.Name(), Way: "Select"}
	look.From = int64(Applied(n)) + 1
	for q := (archival.Query{Everywhere: true, Limit: pageRows, Forward: look.From%2 == 0}); !look.Whole; {
		var p archival.Page
		if p, err = n.Archive().Select(ctx, q); err != nil {
			break
		}
		for _, r := range p.Rows {
			if !r.Deleted() {
				look.Texts = append(look.Texts, r.Text)
			}
		}
		q, look.Whole = q.Continued(p), p.Next.IsZero()
	}
	if !look.Whole && len(look.Texts) == 0 {
		return err
	}
	look.To = int64(b.newest()) // an archive may be ahead of its node, after a restart or through other nodes
	for _, r := range lost() {
		look.Lost = append(look.Lost, ledger.Span{From: int64(r.After) + 1, To: int64(r.Through)})
	}
	b.locked(func() { b.ledger.Looks = append(b.ledger.Looks, look) })
	return err
}

// Applied returns the newest entry that a process has applied.
func Applied(n *cluster.Node) (at id.Index) {
	n.View(func(s *fsm.State) { at = s.Applied() })
	return at
}

// At returns the span of one entry.
func At(index id.Index) ledger.Span { return ledger.Span{From: int64(index), To: int64(index)} }
