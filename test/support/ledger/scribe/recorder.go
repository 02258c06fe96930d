// Package scribe posts, edits, erases and reads messages through simulated nodes, and records the results for package
// ledger. It uses the log index as the ledger's timeline.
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
	"moniker/test/support/ledger"
)

const (
	nameMarker     = "scribe" // appears in every identity, nickname and room name of the writers
	requestTimeout = 3 * time.Second
	pageRows       = 200
)

// IsWriterName reports whether s is an identity, nickname or place that belongs to this package's writers.
func IsWriterName(s string) bool { return strings.Contains(s, nameMarker) }

// Recorder collects the operations and observations of all writers and readers in a run. It is safe for concurrent
// use.
type Recorder struct {
	newest func() id.Index

	mu         sync.Mutex
	ledger     ledger.Ledger
	counter    int       // makes names and texts unique
	rooms      [2]string // the rooms that the writers post in
	lastPoster user
}

// NewRecorder returns an empty Recorder. newest must return the highest log index that any process has ever applied.
func NewRecorder(newest func() id.Index) *Recorder {
	b := &Recorder{newest: newest}
	b.rooms = [2]string{"#" + b.uniqueName(), "#" + b.uniqueName()}
	return b
}

func (b *Recorder) uniqueName() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.counter++
	return fmt.Sprint(nameMarker, b.counter)
}

func (b *Recorder) withLock(fn func()) {
	b.mu.Lock()
	defer b.mu.Unlock()
	fn()
}

// Ledger returns a copy of the ledger recorded so far, with the given operations appended.
func (b *Recorder) Ledger(more ...ledger.Op) (l *ledger.Ledger) {
	b.withLock(func() {
		l = &ledger.Ledger{Ops: slices.Concat(b.ledger.Ops, more), Looks: slices.Clone(b.ledger.Looks)}
	})
	return l
}

// UpdateLedger calls fn to modify the recorded ledger. No writer may have an operation in flight.
func (b *Recorder) UpdateLedger(fn func(*ledger.Ledger)) { b.withLock(func() { fn(&b.ledger) }) }

// ObserveArchive reads all messages in a node's archive and records them as an observation. It returns an error if
// the read was incomplete. lost must return the entries whose every copy was destroyed by faults.
func (b *Recorder) ObserveArchive(n *cluster.Node, lost func() archival.Ranges) (err error) {
	ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
	defer cancel()
	obs := ledger.Observation{Node: n.Name(), Interface: "Select"}
	obs.From = int64(AppliedIndex(n)) + 1
	for q := (archival.Query{Everywhere: true, Limit: pageRows, Forward: obs.From%2 == 0}); !obs.Complete; {
		var p archival.Page
		if p, err = n.Archive().Select(ctx, q); err != nil {
			break
		}
		for _, r := range p.Rows {
			if !r.Deleted() {
				obs.Texts = append(obs.Texts, r.Text)
			}
		}
		q, obs.Complete = q.Continued(p), p.Next.IsZero()
	}
	if !obs.Complete && len(obs.Texts) == 0 {
		return err
	}
	obs.To = int64(b.newest()) // an archive may be ahead of its node after a restart or a backfill
	for _, r := range lost() {
		obs.Lost = append(obs.Lost, ledger.Span{From: int64(r.After) + 1, To: int64(r.Through)})
	}
	b.withLock(func() { b.ledger.Looks = append(b.ledger.Looks, obs) })
	return err
}

// AppliedIndex returns the last log index that n has applied.
func AppliedIndex(n *cluster.Node) (at id.Index) {
	n.View(func(s *fsm.State) { at = s.Applied() })
	return at
}

// SingleIndexSpan returns the span that consists of a single log index.
func SingleIndexSpan(index id.Index) ledger.Span {
	return ledger.Span{From: int64(index), To: int64(index)}
}
