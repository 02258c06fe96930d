// Package faulty has stores of archives with a planted fault each. The laws of package ledger must catch
// them in test/linear, test/year and test/chaos.
package faulty

import (
	"context"
	"hash/crc32"
	"slices"

	"moniker/cluster"
	"moniker/fsm/archival"
	"moniker/fsm/id"
)

// DropsRows loses one message in eight.
func DropsRows(s cluster.ArchiveStore) cluster.ArchiveStore {
	return store{s, withoutRows(func(r archival.Row) bool { return crc32.ChecksumIEEE([]byte(r.Text))%8 == 0 }), unchanged}
}

// KeepsOlder lets the first version of a message win.
func KeepsOlder(s cluster.ArchiveStore) cluster.ArchiveStore {
	return store{s, withoutRows(func(r archival.Row) bool { return r.Version != r.ID }), unchanged}
}

// IgnoresErasures stores no erasure.
func IgnoresErasures(s cluster.ArchiveStore) cluster.ArchiveStore {
	return store{s, withoutErasures, unchanged}
}

// FillsWithNothing gives another node no rows, so that this one claims coverage that it lacks.
func FillsWithNothing(s cluster.ArchiveStore) cluster.ArchiveStore {
	return store{s, unchanged, withoutRows(func(archival.Row) bool { return true })}
}

// FillsWithoutErasures gives another node no erasures, so that a node that returns keeps what they removed.
func FillsWithoutErasures(s cluster.ArchiveStore) cluster.ArchiveStore {
	return store{s, unchanged, withoutErasures}
}

// store changes the batches that go in and out.
type store struct {
	cluster.ArchiveStore
	in, out func(archival.Batch) archival.Batch
}

// Write implements cluster.ArchiveStore.
func (s store) Write(b archival.Batch, c archival.Coverage) error {
	return s.ArchiveStore.Write(s.in(b), c)
}

// Changes implements cluster.ArchiveStore.
func (s store) Changes(ctx context.Context, after, through id.Event, bytes int) (archival.Batch, id.Event, error) {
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
