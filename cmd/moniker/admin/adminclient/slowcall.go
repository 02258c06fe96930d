package adminclient

import (
	"cmp"
	"context"

	"moniker/cmd/moniker/admin"
	"moniker/cmd/moniker/admin/socket"
	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/cli/cmdio"
)

// callNodeWithProgress sends a long-running call to a node and shows its progress output unbuffered. If the command
// reads a backup, the client opens the file and streams it, because a node does not open files for clients.
func callNodeWithProgress(ctx context.Context, dir string, call socket.Call, s cmdio.Streams) (exit int, err error) {
	if admin.ReadsBackup(call.Args) {
		from, args, err := extractPathOption(call.Args, "--from", "The file with the backup: --from FILE")
		if err != nil {
			return 0, err
		}
		from = cmp.Or(from, cmdio.StdinPath)
		file, err := cmdio.Open(ctx, s, from)
		if err != nil {
			return 0, cli.Failf("Nothing was changed. The file with the backup: --from FILE", "cannot read %s: %s.", cmdio.InputName(from), cli.Reason(err))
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
