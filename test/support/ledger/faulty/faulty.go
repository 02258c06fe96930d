// Package faulty provides archive store wrappers that each inject one bug. The invariant checks of package ledger
// must catch these bugs in test/linear, test/year and test/chaos.
package faulty

import (
	"context"
	"hash/crc32"
	"slices"

	"moniker/cluster"
	"moniker/fsm/archival"
	"moniker/fsm/id"
)

// DropsRows returns a store that silently drops one message in eight.
func DropsRows(s cluster.ArchiveStore) cluster.ArchiveStore {
	return filteringStore{s, withoutRows(func(r archival.Row) bool { return crc32.ChecksumIEEE([]byte(r.Text))%8 == 0 }), unchanged}
}

// IgnoresRevisions returns a store that keeps only the first version of each message.
func IgnoresRevisions(s cluster.ArchiveStore) cluster.ArchiveStore {
	return filteringStore{s, withoutRows(func(r archival.Row) bool { return r.Version != r.ID }), unchanged}
}

// IgnoresErasures returns a store that silently drops all erasures.
func IgnoresErasures(s cluster.ArchiveStore) cluster.ArchiveStore {
	return filteringStore{s, withoutErasures, unchanged}
}

// BackfillsWithoutRows returns a store that sends no rows to a backfilling peer, so that the peer claims coverage
// that it does not have.
func BackfillsWithoutRows(s cluster.ArchiveStore) cluster.ArchiveStore {
	return filteringStore{s, unchanged, withoutRows(func(archival.Row) bool { return true })}
}

// BackfillsWithoutErasures returns a store that sends no erasures to a backfilling peer, so that the peer keeps
// messages that were erased while it was down.
func BackfillsWithoutErasures(s cluster.ArchiveStore) cluster.ArchiveStore {
	return filteringStore{s, unchanged, withoutErasures}
}

// filteringStore alters the batches passed to Write and returned by Changes.
type filteringStore struct {
	cluster.ArchiveStore
	in, out func(archival.Batch) archival.Batch
}

// Write implements cluster.ArchiveStore.
func (s filteringStore) Write(b archival.Batch, c archival.Coverage) error {
	return s.ArchiveStore.Write(s.in(b), c)
}

// Changes implements cluster.ArchiveStore.
func (s filteringStore) Changes(ctx context.Context, after, through id.Event, bytes int) (archival.Batch, id.Event, error) {
	b, reached, err := s.ArchiveStore.Changes(ctx, after, through, bytes)
	return s.out(b), reached, err
}

func unchanged(b archival.Batch) archival.Batch { return b }

func withoutErasures(b archival.Batch) archival.Batch { return archival.Batch{Rows: b.Rows} }

func withoutRows(drop func(archival.Row) bool) func(archival.Batch) archival.Batch {
	return func(b archival.Batch) archival.Batch {
		b.Rows = slices.DeleteFunc(slices.Clone(b.Rows), drop)
		return b
	}
}
