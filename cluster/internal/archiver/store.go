package archiver

import (
	"context"

	"moniker/fsm/archival"
	"moniker/fsm/id"
)

// Store holds the rows and erasures of one node according to the rules of package archival. Calls to Write, Work,
// Scrub and Rebuild must be serialized. The other methods may be called at any time, and do not block those four. An
// error that wraps archival.ErrDamaged means that Rebuild is needed. Any other error, such as a full disk, leaves the
// store unchanged.
type Store interface {
	// Write stores a batch and the coverage atomically, and syncs them to disk. Afterwards no method returns data
	// that the batch erases. Its running time depends on the size of the batch, not on the number of erased rows.
	Write(archival.Batch, archival.Coverage) error
	// Coverage returns the coverage of the last Write, even if an earlier process made that call. A store that tracks
	// which records were lost to damage omits the gaps and holes that have been fully restored.
	Coverage() archival.Coverage

	// Select returns a page of rows. A search index may speed it up, but never changes the overall result.
	Select(context.Context, archival.Query) (archival.Page, error)
	// Changes returns all rows and erasures with versions in the range (after, reached]. That is the full requested
	// range, unless the batch hits the byte limit first (see Batch.Cost).
	Changes(ctx context.Context, after, through id.Event, bytes int) (b archival.Batch, reached id.Event, err error)
	// Places returns the usage of each place that has rows, sorted by name. While the counts still include erased
	// rows, it also returns archival.ErrPurging.
	Places(context.Context) ([]archival.Usage, error)
	// Size returns how much the store holds, counted in the same way as by the Places method. It does not block.
	Size() archival.Size

	// Work performs a few milliseconds of deferred work. It purges erased rows first, and then builds indexes.
	Work(context.Context) (more bool, err error)
	// Scrub removes all remaining bytes of replaced and purged rows from the store's files. It returns
	// archival.ErrPurging while erased rows are still waiting to be purged.
	Scrub(context.Context) error
	// Rebuild repairs a damaged store. It keeps the rows and erasures that can be salvaged, and the part of the
	// coverage that it can verify.
	Rebuild(context.Context) error
	// Close closes the store.
	Close() error
}

// Checker is implemented by a Store that can detect damage that ordinary reads do not encounter.
type Checker interface {
	// Check verifies the whole store. Other methods may run concurrently.
	Check(context.Context) error
}
