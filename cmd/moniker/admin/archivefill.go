package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"moniker/cmd/moniker/backup"
	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/internal/archivetext"
	"moniker/cmd/moniker/internal/lineage"
	"moniker/cmd/moniker/internal/stdio"
	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/sshfront/render"
	"moniker/sshfront/safe"
)

// Spool is a temporary file. Close deletes it.
type Spool interface {
	io.ReadWriteSeeker
	io.Closer
}

const fillOverSSH = "ssh -T HOST admin archive fill < FILE"

func (c *call) fillCommand() *cobra.Command {
	var from string
	cmd := c.asking(cli.Command("fill", "take the messages that the archive lacks from a backup", func(cmd *cobra.Command, _ []string) error {
		if from != "" && from != "-" { // the program has taken the option out
			return &cli.Error{Exit: cli.Usage, What: "a node opens no files, so --from does not work over SSH.", Do: "Give it on standard input: " + fillOverSSH}
		}
		return c.fill(cmd.Context())
	}))
	cmd.Long = "Take the messages that the archive lacks from a backup: moniker admin archive fill --from FILE\n" +
		"Over SSH it comes from standard input: " + fillOverSSH + "\n\n" +
		"It fills gaps, damaged messages and accepted losses. Newer messages stay, and the other nodes\n" +
		"follow. The backup must be of this cluster, or from before its restore or recovery. The node\n" +
		"checks the whole file first, and needs the space for a copy of it."
	cmd.Args = func(_ *cobra.Command, args []string) error {
		if len(args) == 0 {
			return nil
		}
		return &cli.Error{Exit: cli.Usage, What: "fill takes no file name as an argument.", Do: "Use --from FILE, or over SSH: " + fillOverSSH}
	}
	cmd.Annotations = map[string]string{slow: "yes", readsBackup: "yes"}
	cmd.Flags().StringVar(&from, "from", "", "file with the backup, which may be compressed with gzip or zstd; without it, standard input")
	return cmd
}

func (c *call) fill(ctx context.Context) error {
	if err := c.mayRepair(ctx); err != nil {
		return err
	}
	if !c.local && c.Width > 0 {
		return &cli.Error{Exit: cli.Usage, What: "the node does not read standard input when ssh asks for a terminal.", Do: "Use: " + fillOverSSH}
	}
	spool, err := c.config.Spool()
	if err != nil {
		return c.cannotSpool(err)
	}
	defer spool.Close()
	has, err := c.receiveBackup(ctx, spool)
	if err != nil {
		return err
	}
	before := c.ownArchive(ctx)
	if len(before.Missing()) == 0 {
		return c.showRepair(ctx, repair{summary: "There is nothing to fill.\n"}, before)
	}
	if unknown := before.Lost.Without(has.Has()...); len(unknown) > 0 {
		warning := "neither the cluster nor this backup knows the deletions " + c.when(ctx, unknown) + ", so erased text may return."
		if err := c.confirmErasure(ctx, warning, "fill"); err != nil {
			return err
		}
	}
	if err := c.importBackup(ctx, has, spool); err != nil {
		return cli.Failf("What was filled stays, and the command can be repeated.", "the backup was not imported to its end: %s.", err)
	}
	after := c.settledArchive(ctx, patience)
	done := repair{summary: "The backup has closed no gap.\n", filled: before.Missing().Without(after.Missing()...)}
	if len(done.filled) > 0 {
		done.summary = "Filled the messages " + c.when(ctx, done.filled) + ". The other nodes follow.\n"
	}
	done.summary += fmt.Sprintf("%s had %s, and now has %s.\n", c.config.Self, render.Plural(int(before.Messages), "message"), render.Thousands(after.Messages))
	return c.showRepair(ctx, done, after)
}

// receiveBackup copies standard input to spool, and records the act. It returns the coverage of a backup that is whole
// and belongs to this cluster.
func (c *call) receiveBackup(ctx context.Context, spool io.Writer) (has archival.Coverage, err error) {
	copied := &stdio.CheckedWriter{Writer: spool}
	stop := cli.ProgressContext(ctx, c.Stderr, func() string {
		return "checking the backup: " + archivetext.Size(copied.Count()) + " read so far"
	})
	b, err := backup.ReadAll(io.TeeReader(c.stdin(), copied), nil)
	stop()
	if copied.Err != nil {
		return has, c.cannotSpool(copied.Err)
	} else if err != nil {
		return has, c.unlessStopping(unusableBackup(err))
	}
	c.act.input = fmt.Sprintf("backup of cluster %s as of %s", b.State.Cluster(), b.Made.UTC().Format(time.RFC3339))
	ancestors := lineage.Ancestors(c.config.Ancestors())
	var unfit error
	if err := c.change(ctx, func(s *fsm.State) { unfit = ancestors.Check(s, b) }); err != nil {
		return has, err
	}
	if unfit == nil && b.Coverage.Through == 0 {
		unfit = errors.New("it was made without the archive")
	}
	if unfit != nil {
		return has, unusableBackup(unfit)
	}
	return b.Coverage, nil
}

func unusableBackup(why error) error {
	return cli.Failf("Nothing was changed. To see the cluster and the time of a backup: moniker restore --check FILE", "the backup cannot be used: %s.", safe.Line(why.Error()))
}

func (c *call) cannotSpool(why error) error {
	return cli.Failf("Nothing was changed. Free some space, or use another node.", "%s cannot store a copy of the backup: %s.", c.config.Self, why)
}

// importBackup passes the rows of a checked backup to the archive.
func (c *call) importBackup(ctx context.Context, has archival.Coverage, spool io.ReadSeeker) error {
	var rows atomic.Int64
	defer cli.ProgressContext(ctx, c.Stderr, func() string {
		return "filling the archive: " + render.Plural(int(rows.Load()), "message") + " read so far"
	})()
	return c.config.Repairer.Import(ctx, has, func(put func(archival.Batch) error) error {
		if _, err := spool.Seek(0, io.SeekStart); err != nil {
			return err
		}
		_, err := backup.ReadAll(spool, func(b archival.Batch) error {
			rows.Add(int64(len(b.Rows)))
			return cmp.Or(put(b), ctx.Err())
		})
		return err
	})
}
