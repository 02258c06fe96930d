package app

import (
	"cmp"
	"context"

	"moniker/cluster"
	"moniker/cmd/moniker/admin"
	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/folder"
	"moniker/cmd/moniker/internal/lineage"
	"moniker/cmd/moniker/socket"
)

// askSlow passes a call to a node, and shows its progress at once. It opens the backup for a command that reads one,
// because a node opens no files.
func askSlow(ctx context.Context, dir string, call socket.Call, s Streams) (exit int, err error) {
	if admin.ReadsBackup(call.Args) {
		from, args, err := takePath(call.Args, "--from", "The file with the backup: --from FILE")
		if err != nil {
			return 0, err
		}
		from = cmp.Or(from, stdin)
		file, err := s.open(ctx, from)
		if err != nil {
			return 0, cli.Failf("Nothing was changed. The file with the backup: --from FILE", "cannot read %s: %s.", inputName(from), cli.Reason(err))
		}
		defer file.Close()
		call.Args = args
		s.In = file
	}
	conn, err := socket.Any(dir)
	if err != nil {
		return 0, err
	}
	return socket.Do(ctx, conn, call, socket.Streams{In: s.In, Out: s.Out, Err: s.Err})
}

// spoolIn returns the function that makes temporary files in a node's folder. A write fails if room does.
func spoolIn(f *folder.Folder, room func() error) func() (admin.Spool, error) {
	return func() (admin.Spool, error) {
		file, err := f.Spool()
		return guardedSpool{file, room}, err
	}
}

type guardedSpool struct {
	admin.Spool
	check func() error
}

// Write implements io.Writer.
func (s guardedSpool) Write(p []byte) (int, error) {
	if err := s.check(); err != nil {
		return 0, err
	}
	return s.Spool.Write(p)
}

// rememberAncestors records whose backups can fill the archive, once the node has the cluster's state.
func rememberAncestors(ctx context.Context, node *cluster.Node, p parts) {
	if !await(ctx, node.Ready()) {
		return
	}
	if err := lineage.Remember(p.folder, node.View); err != nil {
		p.log.Warn("cannot record from which clusters this one was restored", "error", err)
	}
}
