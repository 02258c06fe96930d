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
	"moniker/cmd/moniker/backup/backupset"
	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/cli/archivetext"
	"moniker/cmd/moniker/cli/cmdio"
	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/sshfront/text/render"
	"moniker/sshfront/text/safe"
)

const fillOverSSHExample = "ssh -T HOST admin archive fill < FILE"

func (c *call) archiveFillCommand() *cobra.Command {
	var from string
	cmd := c.withYesFlag(cli.Command("fill", "copy missing messages from a backup into the archive", func(cmd *cobra.Command, _ []string) error {
		if from != "" && from != "-" { // the local client handles --from itself, so a file name here means that the call came over SSH
			return &cli.Error{Exit: cli.Usage, What: "a node opens no files, so --from does not work over SSH.", Do: "Give it on standard input: " + fillOverSSHExample}
		}
		return c.runArchiveFill(cmd.Context())
	}))
	cmd.Long = "Copy missing messages from a backup into the archive. Over SSH the backup is\n" +
		"read from standard input.\n\n" +
		"It fills gaps, damaged messages and accepted losses. Newer messages stay, and\n" +
		"the other nodes follow. The backup must be of this cluster, or from before its\n" +
		"restore or recovery. The node checks the entire file first, and needs the space\n" +
		"for a copy of it."
	cmd.Args = func(_ *cobra.Command, args []string) error {
		if len(args) == 0 {
			return nil
		}
		return &cli.Error{Exit: cli.Usage, What: "fill takes no file name as an argument.", Do: "Use --from FILE, or over SSH: " + fillOverSSHExample}
	}
	cmd.Annotations = map[string]string{annotationShowsProgress: "yes", annotationReadsBackup: "yes"}
	cmd.Flags().StringVar(&from, "from", "", "backup file, which may be compressed with gzip or zstd (default: standard input)")
	return cmd
}

func (c *call) runArchiveFill(ctx context.Context) error {
	if err := c.checkCanRepair(ctx); err != nil {
		return err
	}
	if !c.local && c.Width > 0 {
		return &cli.Error{Exit: cli.Usage, What: "the node does not read standard input when ssh asks for a terminal.", Do: "Use: " + fillOverSSHExample}
	}
	spool, err := c.config.Spool()
	if err != nil {
		return c.spoolError(err)
	}
	defer spool.Close()
	coverage, err := c.receiveBackup(ctx, spool)
	if err != nil {
		return err
	}
	before := c.localArchiveReport(ctx)
	if len(before.Missing()) == 0 {
		return c.showRepairResult(ctx, repairResult{summary: "There is nothing to fill.\n"}, before)
	}
	if unknown := before.Lost.Without(coverage.Has()...); len(unknown) > 0 {
		warning := "neither the cluster nor this backup knows the deletions " + c.describeTimeRanges(ctx, unknown) + ", so edited or erased text may return."
		if err := c.confirmIrreversible(ctx, warning, "fill"); err != nil {
			return err
		}
	}
	if err := c.importBackup(ctx, coverage, spool); err != nil {
		return cli.Failf("What was filled stays, and the command can be repeated.", "the backup was only partly imported: %s.", err)
	}
	after := c.awaitArchiveBackfill(ctx, callTimeout)
	done := repairResult{summary: "The backup has closed no gap.\n", filled: before.Missing().Without(after.Missing()...)}
	if len(done.filled) > 0 {
		done.summary = "Filled the messages " + c.describeTimeRanges(ctx, done.filled) + ". The other nodes follow.\n"
	}
	done.summary += fmt.Sprintf("%s had %s, and now has %s.\n", c.config.Self, render.Plural(int(before.Messages), "message"), render.Thousands(after.Messages))
	return c.showRepairResult(ctx, done, after)
}

// receiveBackup copies a backup from standard input to spool and begins the audit entry. It returns the backup's
// archive coverage, or an error if the backup is invalid or belongs to another cluster.
func (c *call) receiveBackup(ctx context.Context, spool io.Writer) (coverage archival.Coverage, err error) {
	copied := &cmdio.CheckedWriter{Writer: spool}
	stop := cli.ProgressContext(ctx, c.Stderr, func() string {
		return "checking the backup: " + archivetext.FormatSize(copied.Count()) + " read so far"
	})
	b, err := backup.ReadAll(io.TeeReader(c.stdin(), copied), nil)
	stop()
	if copied.Err != nil {
		return coverage, c.spoolError(copied.Err)
	} else if err != nil {
		return coverage, c.preferShutdownError(unusableBackupError(err))
	}
	c.audit.input = fmt.Sprintf("backup of cluster %s as of %s", b.State.Cluster(), b.Made.UTC().Format(time.RFC3339))
	ancestors := backupset.Ancestors(c.config.Ancestors())
	var unfit error
	if err := c.readForAuditedChange(ctx, func(s *fsm.State) { unfit = ancestors.CheckBackup(s, b) }); err != nil {
		return coverage, err
	}
	if unfit == nil && b.Coverage.Through == 0 {
		unfit = errors.New("it was created without the archive")
	}
	if unfit != nil {
		return coverage, unusableBackupError(unfit)
	}
	return b.Coverage, nil
}

func unusableBackupError(cause error) error {
	return cli.Failf("Nothing was changed. To see the cluster and the time of a backup: moniker restore --check FILE",
		"the backup cannot be used: %s.", safe.Line(cause.Error()))
}

func (c *call) spoolError(cause error) error {
	return cli.Failf("Nothing was changed. Free some space, or use another node.", "%s cannot store a copy of the backup: %s.", c.config.Self, cause)
}

// importBackup imports the rows of an already validated backup into the archive.
func (c *call) importBackup(ctx context.Context, coverage archival.Coverage, spool io.ReadSeeker) error {
	var rows atomic.Int64
	defer cli.ProgressContext(ctx, c.Stderr, func() string {
		return "filling the archive: " + render.Plural(int(rows.Load()), "message") + " read so far"
	})()
	return c.config.Repairer.Import(ctx, coverage, func(put func(archival.Batch) error) error {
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
