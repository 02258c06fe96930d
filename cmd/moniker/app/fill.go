package app

import (
	"cmp"
	"context"

	"moniker/cmd/moniker/admin"
	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/folder"
	"moniker/cmd/moniker/internal/diskspace"
	"moniker/cmd/moniker/internal/stdio"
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
		from = cmp.Or(from, stdio.StdinPath)
		file, err := stdio.Open(ctx, s, from)
		if err != nil {
			return 0, cli.Failf("Nothing was changed. The file with the backup: --from FILE", "cannot read %s: %s.", stdio.InputName(from), cli.Reason(err))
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

// spool creates a temporary file for an uploaded backup. Writes fail when the disk is down to the node's reserve.
func (b backups) spool() (admin.Spool, error) {
	f := b.config.Folder
	return spoolIn(f, func() error { return checkRoom(diskspace.Free, b.node.Space().LeftByBackups(), f.Dir()) })
}

// spoolIn creates a temporary file in the data directory. A write fails if check returns an error.
func spoolIn(f *folder.Folder, check func() error) (admin.Spool, error) {
	file, err := f.Spool()
	return guardedSpool{file, check}, err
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
