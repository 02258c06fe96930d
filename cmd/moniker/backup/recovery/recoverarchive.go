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
	"moniker/cmd/moniker/cli/archivetext"
	"moniker/cmd/moniker/node/datadir"
	"moniker/fsm/archival"
	"moniker/sshfront/text/render"
)

// inspectArchive checks the archive of a stopped node, and estimates how many messages a recovery would preserve. It
// returns a warning if messages are missing from both the archive and the Raft log, or if the recovery would erase
// messages.
func inspectArchive(ctx context.Context, f *datadir.Directory, r datadir.Record, stored cluster.Remains, errs io.Writer) (warning string, messages int64, err error) {
	if !stored.State.HasArchive() {
		return "", 0, nil
	}
	db, err := openArchiveToInspect(f, r)
	if err != nil {
		return "", 0, err
	}
	defer func() { err = errors.Join(err, db.Close()) }()
	coverage, messages := db.Coverage(), db.Size().Messages
	for _, row := range stored.Archive.Rows {
		if row.Version == row.ID && row.ID.After(archival.End(coverage.Through)) {
			messages++
		}
	}
	began := time.Now()
	defer cli.ProgressContext(ctx, errs, func() string { return "checking the archive: " + render.Ago(time.Since(began)) + " so far" })()
	warning = gapWarning(ctx, db, stored.Archive.Coverage(coverage), r.Name)
	later, err := stored.Later(ctx, db)
	if err == nil {
		err = db.Check(ctx)
	}
	if errors.Is(err, archival.ErrDamaged) {
		if coverage.Through == 0 { // the archive's record of which log entries it holds is unreadable, so a gap can be detected only after the archive is repaired
			warning = ""
		}
		warning += "The archive of " + r.Name + " is damaged. The node saves what is readable, and `admin status` then shows\n" +
			"what it lacks. That stays missing until you fill it from a backup or accept the loss, with which\n" +
			"erased text may come back. Any messages that are newer than the log are erased.\n"
	} else if err != nil {
		return "", 0, err
	}
	if warning != "" {
		warning += "If a node with a complete archive is left, recover that one, even if its term is lower: it lacks\n" +
			"only the last entries. Its archive.db is of no use in this data directory.\n\n"
	}
	if later.Messages > 0 || later.Undo.Len() > 0 {
		when := archivetext.FormatPeriods(ctx, db, archival.Ranges{{After: stored.State.Applied(), Through: max(coverage.Through, stored.State.Applied()+1)}})
		warning += fmt.Sprintf("The archive of %s is newer than its log. This erases %s and %s %s,\n"+
			"because it is not known who may read them. To keep them, recover a newer data directory or restore a newer backup.\n"+
			"The erasure cannot be undone, so copy the data directory before you continue.\n\n",
			r.Name, render.Plural(int(later.Messages), "message"), render.Plural(later.Undo.Len(), "edit"), when)
	}
	return warning, messages - later.Messages, nil
}

// readNewerArchiveChanges returns the changes in the archive that are newer than the node's state. It repairs the
// archive if necessary.
func readNewerArchiveChanges(ctx context.Context, f *datadir.Directory, r datadir.Record, stored cluster.Remains) (later cluster.LaterChanges, err error) {
	if !stored.State.HasArchive() {
		return later, nil
	}
	db, err := OpenArchive(f, r, hclog.NewNullLogger())
	if err != nil {
		return later, err
	}
	err = retryWithRepair(ctx, db, func() (err error) {
		later, err = stored.Later(ctx, db)
		return err
	})
	return later, errors.Join(err, db.Close())
}
