package app

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"moniker/cluster"
	"moniker/cmd/moniker/backup"
	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/folder"
)

func restoreCommand(s Streams) *cobra.Command {
	c := Config{Init: true}
	var from string
	cmd := cli.Command("restore", "make a new cluster from a backup", func(cmd *cobra.Command, _ []string) error {
		if err := readEnvironment(cmd.Flags(), "from"); err != nil {
			return err
		}
		return withExitStatus(restore(cmd.Context(), c, from, s))
	})
	cmd.Long = "Make a new cluster of one node from a file that `moniker admin backup` wrote. The folder\n" +
		"must be empty. Start the node with `moniker serve` then, and let other nodes join it.\n\n" +
		"Users find the same server as before: its SSH host key, their names, rooms, messages and\n" +
		"settings. What was accepted after the backup is lost. Nodes of the old cluster can join\n" +
		"with an empty folder. Stop those that still run, because users would be on two clusters."
	flags := cmd.Flags()
	cli.PathVar(flags, &c.Dir, "dir", "empty folder for the data of the node")
	cli.PathVar(flags, &from, "from", "file with the backup, which may be compressed with gzip or zstd; -: standard input")
	c.defineOptions(flags, "name", "ssh", "peer", "advertise-peer", "advertise-ssh")
	cli.AllowEmpty(flags, "advertise-peer", "advertise-ssh")
	return cmd
}

// restore reads the whole backup before it touches the folder.
func restore(ctx context.Context, c Config, from string, s Streams) error {
	if err := c.Validate(); err != nil {
		return err
	}
	if from == "" {
		return usageError("--from is missing.", "To make a backup: moniker admin backup > FILE\nThen here: --from FILE")
	}
	r, err := c.merge(folder.Record{}, false)
	if err != nil {
		return err
	}
	if err := folder.CheckEmpty(c.Dir); err != nil {
		return err
	}
	file, err := s.open(ctx, from)
	if err != nil {
		return cli.Failf("", "cannot read %s: %s.", inputName(from), reason(err))
	}
	defer file.Close()
	in := &countedFile{Reader: file, ctx: ctx}
	stop := cli.Progress(s.Err, func() string { return fmt.Sprintf("reading the backup: %s so far", megabytes(in.read.Load())) })
	h, state, err := backup.Read(in)
	stop()
	switch {
	case ctx.Err() != nil:
		return cli.Failf("Nothing was changed.", "interrupted.")
	case errors.As(err, new(backup.NewerError)):
		return cli.Failf("Nothing was changed. Install that release, or a later one.", "%s cannot be restored: %s.", inputName(from), err)
	case err != nil:
		return cli.Failf("Nothing was changed.", "%s cannot be restored: %s.", inputName(from), reason(err))
	}
	f, err := folder.Open(c.Dir, folder.Node)
	if err != nil {
		return err
	}
	defer f.Close()
	host := cluster.HostKeys{Now: h.HostKey, Next: h.NextHostKey}
	if err := beginEpoch(f, r, state, host, s.Err); err != nil {
		return err
	}
	fmt.Fprintf(s.Out, "Restored the backup that %s made on %s: %s.\n", h.Node, day(h.Made), contents(state))
	printHostKeys(s.Out, host, "the backup")
	printBegun(s.Out, c.Dir, r)
	return nil
}

func megabytes(n int64) string { return fmt.Sprintf("%.1f MB", float64(n)/1e6) }
