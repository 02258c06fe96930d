package recovery

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/hashicorp/go-hclog"

	"moniker/cluster"
	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/folder"
	"moniker/cmd/moniker/internal/archivetext"
	"moniker/fsm/archival"
	"moniker/sshfront/render"
)

// inspectArchive returns a warning if the archive of a stopped node and its log lack messages, or if a recovery erases
// some, and about how many messages remain.
func inspectArchive(ctx context.Context, f *folder.Folder, r folder.Record, left cluster.Remains, errs io.Writer) (warning string, messages int64, err error) {
	if !left.State.HasArchive() {
		return "", 0, nil
	}
	db, err := OpenArchive(f, r, hclog.NewNullLogger())
	if err != nil {
		return "", 0, err
	}
	defer func() { err = errors.Join(err, db.Close()) }()
	has, messages := db.Coverage(), db.Size().Messages
	for _, row := range left.Archive.Rows {
		if row.Version == row.ID && row.ID.After(archival.End(has.Through)) {
			messages++
		}
	}
	began := time.Now()
	defer cli.ProgressContext(ctx, errs, func() string { return "checking the archive: " + render.Ago(time.Since(began)) + " so far" })()
	warning = gapWarning(ctx, db, left.Archive.Coverage(has), r.Name)
	later, err := left.Later(ctx, db)
	if err == nil {
		err = db.Check(ctx)
	}
	if errors.Is(err, archival.ErrDamaged) {
		if has.Through == 0 { // the coverage is unreadable, and only the repair shows whether there is a gap
			warning = ""
		}
		warning += "The archive of " + r.Name + " is damaged. The node saves what is readable, and `admin status` then shows\n" +
			"what it lacks. That stays missing until you fill it from a backup or accept the loss, with which\n" +
			"erased text may come back. Any messages that are newer than the log are erased.\n"
	} else if err != nil {
		return "", 0, err
	}
	if warning != "" {
		warning += "If a node with a whole archive is left, recover that one, even if its term is lower: it lacks\n" +
			"only the last entries. Its archive.db is of no use in this folder.\n\n"
	}
	if later.Messages > 0 || later.Undo.Len() > 0 {
		when := archivetext.When(ctx, db, archival.Ranges{{After: left.State.Applied(), Through: max(has.Through, left.State.Applied()+1)}})
		warning += fmt.Sprintf("The archive of %s is newer than its log. This erases %s and %s %s,\n"+
			"because it is not known who may read them. To keep them, recover a newer folder or restore a newer backup.\n\n",
			r.Name, render.Plural(int(later.Messages), "message"), render.Plural(later.Undo.Len(), "edit"), when)
	}
	return warning, messages - later.Messages, nil
}

// readLater returns what the archive has from after the state. It repairs the archive if it must.
func readLater(ctx context.Context, f *folder.Folder, r folder.Record, left cluster.Remains) (later cluster.LaterChanges, err error) {
	if !left.State.HasArchive() {
		return later, nil
	}
	db, err := OpenArchive(f, r, hclog.NewNullLogger())
	if err != nil {
		return later, err
	}
	err = repairing(ctx, db, func() (err error) {
		later, err = left.Later(ctx, db)
		return err
	})
	return later, errors.Join(err, db.Close())
}
