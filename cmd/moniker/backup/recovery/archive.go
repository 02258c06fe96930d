package recovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/hashicorp/go-hclog"

	"moniker/cluster"
	"moniker/cluster/archive"
	"moniker/cmd/moniker/node/datadir"
	"moniker/fsm/archival"
	"moniker/fsm/wire"
	"moniker/sshfront/text/match"
)

// pendingChangesFile names the file that holds the changes to apply to the message archive after a restore or
// recovery. The archive is too large to be copied and replaced along with the other files in the data directory. The
// archive therefore stays in place, and OpenArchive applies the changes after the other files have been replaced.
const pendingChangesFile = "archive.sequel"

// archiveOwner returns the owner ID that ties an archive to its node.
func archiveOwner(r datadir.Record) string { return cmp.Or(r.ArchiveOwner, r.Cluster+"/"+r.Node) }

// OpenArchive opens the archive in the data directory f, and applies any changes left pending by a restore or
// recovery.
func OpenArchive(f *datadir.Directory, r datadir.Record, log hclog.Logger) (*archive.DB, error) {
	db, err := archive.Open(f.Dir(), archiveOwner(r), match.Searchable, log)
	if err != nil {
		return nil, err
	}
	if err := applyPendingChanges(f, db); err != nil {
		return nil, errors.Join(fmt.Errorf("the archive cannot be brought into the new cluster: %w", err), db.Close())
	}
	return db, nil
}

// openArchiveToInspect opens the archive read-only. It opens it for writing only if the archive cannot be read before an
// interrupted recovery is finished, or before it is migrated.
func openArchiveToInspect(f *datadir.Directory, r datadir.Record) (*archive.DB, error) {
	if _, err := os.Lstat(f.Path(pendingChangesFile)); errors.Is(err, fs.ErrNotExist) {
		db, err := archive.OpenReadOnly(f.Dir(), archiveOwner(r), match.Searchable)
		if !errors.Is(err, archive.ErrNeedsWrite) {
			return db, err
		}
	}
	return OpenArchive(f, r, hclog.NewNullLogger())
}

func writePendingChanges(f *datadir.Directory, q cluster.Sequel) error {
	var e wire.Encoder
	q.Serialize(e.Coder())
	return f.Write(pendingChangesFile, e.Bytes())
}

// applyPendingChanges writes the contents of pendingChangesFile to the archive and deletes the file. It is safe to
// repeat after a crash.
func applyPendingChanges(f *datadir.Directory, db cluster.ArchiveStore) error {
	data, err := os.ReadFile(f.Path(pendingChangesFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	var q cluster.Sequel
	d := wire.NewDecoder(data)
	q.Serialize(d.Coder())
	if d.Done() != nil {
		return datadir.Damaged(f.Path(pendingChangesFile), d.Done().Error())
	}
	if db.Coverage().Through < q.Entries.Through {
		err = retryWithRepair(context.Background(), db, func() error { return db.Write(q.Batch, q.Coverage(db.Coverage())) })
	}
	if err == nil {
		f.Remove(pendingChangesFile)
	}
	return err
}

// maxRepairs limits the attempts to repair an archive, in case the disk corrupts every write.
const maxRepairs = 1000

// retryWithRepair calls op, and repairs the archive and retries for as long as op reports corruption, up to
// maxRepairs times. Several rounds can be necessary, because a repair may remove only one corrupt row.
func retryWithRepair(ctx context.Context, db cluster.ArchiveStore, op func() error) error {
	err := op()
	for n := 0; n < maxRepairs && errors.Is(err, archival.ErrDamaged); n++ {
		if err := db.Rebuild(ctx); err != nil {
			return err
		}
		err = op()
	}
	return err
}
