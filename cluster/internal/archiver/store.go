package archiver

import (
	"context"

	"moniker/fsm/archival"
	"moniker/fsm/id"
)

// Store holds the rows and erasures of one node by the rules of package archival. One goroutine at a time
// calls Write, Work, Scrub and Rebuild. All other methods may be called at any time, and do not delay
// those. An error that wraps archival.ErrDamaged asks for Rebuild. After any other one, such as that of a
// full disk, the store is as before the call.
type Store interface {
	// Write stores a batch and the coverage, both or neither, and syncs them. From then on no method
	// returns what an erasure of the batch removes. Its time grows with the batch, and not with the
	// number of rows that are erased.
	Write(archival.Batch, archival.Coverage) error
	// Coverage returns that of the last Write, in this process or an earlier one. A store that knows what damage
	// has taken leaves out the gaps and holes of which it has all back.
	Coverage() archival.Coverage

	// Select returns a page of rows. An index makes it faster, and never changes which rows the pages have.
	Select(context.Context, archival.Query) (archival.Page, error)
	// Changes returns all rows and erasures with a version after after, up to and including reached. That
	// is through, unless the batch has grown to a Cost of bytes before.
	Changes(ctx context.Context, after, through id.Event, bytes int) (b archival.Batch, reached id.Event, err error)
	// Places returns the places that have rows, in the order of their names. While erased rows still count, it
	// returns them together with archival.ErrPurging.
	Places(context.Context) ([]archival.Usage, error)
	// Size returns how much the store holds, as Places counts it. It does not block.
	Size() archival.Size

	// Work does a few milliseconds of what Write has left: purging erased rows, then indexing.
	Work(context.Context) (more bool, err error)
	// Scrub removes the last bytes of what Write has replaced and Work has purged from all files. It returns
	// archival.ErrPurging while Work has rows to purge.
	Scrub(context.Context) error
	// Rebuild repairs a damaged store. It keeps the rows and erasures that can be saved, and the part of the coverage
	// of which it is sure.
	Rebuild(context.Context) error
	// Close closes the store.
	Close() error
}

// Checker is a Store that can find damage which its readers do not meet.
type Checker interface {
	// Check reads all that the store has, while its other methods go on.
	Check(context.Context) error
}
