package archiver

import (
	"context"
	"errors"

	"moniker/fsm/archival"
)

// Check reads the whole archive of this node, and returns when the damage that it has found is repaired as far as the
// file allows. Report then has the gaps and holes. found describes the damage, and is empty if there was none.
func (a *Archiver) Check(ctx context.Context) (found string, err error) {
	return "", errors.ErrUnsupported
}

// AcceptLoss marks entries of Report().Unfillable as lost, and the other nodes follow within seconds. It returns
// archival.ErrIncomplete if a member may still have some of them.
func (a *Archiver) AcceptLoss(ctx context.Context, entries archival.Ranges) error {
	return errors.ErrUnsupported
}

// Import fills gaps, holes and lost ranges from a backup, and the other nodes follow. The caller has checked that the
// backup is whole, and that its entries up to has.Through are this cluster's. read passes all its batches to put.
func (a *Archiver) Import(ctx context.Context, has archival.Coverage, read func(put func(archival.Batch) error) error) error {
	return errors.ErrUnsupported
}

// Stored reads rows for retention and for dates, never for users. It also answers while rows cannot be written, and
// while the archive has a gap that no member can fill.
type Stored struct{ *Archiver }

// Stored returns the reader of stored rows.
func (a *Archiver) Stored() Stored { return Stored{a} }
