package adminclient

import (
	"cmp"
	"context"

	"moniker/cmd/moniker/admin"
	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/internal/stdio"
	"moniker/cmd/moniker/socket"
)

// askSlow passes a call to a node, and shows its progress at once. It opens the backup for a command that reads one,
// because a node opens no files.
func askSlow(ctx context.Context, dir string, call socket.Call, s stdio.Streams) (exit int, err error) {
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
