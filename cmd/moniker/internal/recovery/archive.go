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
	"moniker/cmd/moniker/folder"
	"moniker/fsm/archival"
	"moniker/fsm/wire"
	"moniker/sshfront/render"
)

// sequelFile has what the archive lacks for a new epoch. An archive is too large to be copied and replaced with
// the other files of a folder. So it stays, the replacement brings this file, and OpenArchive adds it.
const sequelFile = "archive.sequel"

// archiveOwner returns the mark of a node's archive.
func archiveOwner(r folder.Record) string { return cmp.Or(r.ArchiveOwner, r.Cluster+"/"+r.Node) }

// OpenArchive opens the archive of a folder whose record is r.
func OpenArchive(f *folder.Folder, r folder.Record, log hclog.Logger) (*archive.DB, error) {
	db, err := archive.Open(f.Dir(), archiveOwner(r), render.NewSearchable(), log)
	if err != nil {
		return nil, err
	}
	if err := addSequel(f, db); err != nil {
		return nil, errors.Join(fmt.Errorf("the archive cannot be brought into the new cluster: %w", err), db.Close())
	}
	return db, nil
}

func writeSequel(f *folder.Folder, q cluster.Sequel) error {
	var e wire.Encoder
	q.Code(e.Coder())
	return f.Write(sequelFile, e.Bytes())
}

// addSequel moves the content of sequelFile into the archive. It can be repeated after a crash.
func addSequel(f *folder.Folder, db cluster.ArchiveStore) error {
	data, err := os.ReadFile(f.Path(sequelFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	var q cluster.Sequel
	d := wire.NewDecoder(data)
	q.Code(d.Coder())
	if d.Done() != nil {
		return folder.Damaged(f.Path(sequelFile), d.Done().Error())
	}
	if db.Coverage().Through < q.Entries.Through {
		err = repairing(context.Background(), db, func() error { return db.Write(q.Batch, q.Coverage(db.Coverage())) })
	}
	if err == nil {
		f.Remove(sequelFile)
	}
	return err
}

// maxRepairs ends the repairs of an archive on a disk that damages all that is written.
const maxRepairs = 1000

// repairing calls use until it meets no damage. One repair may remove only one damaged row.
func repairing(ctx context.Context, db cluster.ArchiveStore, use func() error) error {
	err := use()
	for n := 0; n < maxRepairs && errors.Is(err, archival.ErrDamaged); n++ {
		if err := db.Rebuild(ctx); err != nil {
			return err
		}
		err = use()
	}
	return err
}
