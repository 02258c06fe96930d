package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"moniker/cmd/moniker/backup"
	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/cli/archivetext"
	"moniker/cmd/moniker/cli/cmdio"
	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/audit"
	"moniker/sshfront/text/safe"
)

// Confirm is a hidden flag that the local client adds to the backup command. It makes the node read an
// acknowledgement from standard input after sending the backup. The backup succeeds only if the acknowledgement
// equals the constant Saved. Any other text is the reason why the client could not save the file.
const (
	Confirm = "--confirm-saved"
	Saved   = "saved"
)

func (c *call) backupCommand() *cobra.Command {
	var to string
	var confirm, stateOnly bool
	cmd := queryCommand("backup", "write a backup of the cluster to a file or to standard output", func(cmd *cobra.Command, _ []string) error {
		if to != "" && to != "-" { // the local client handles --to itself, so a file name here means that the call came over SSH
			return &cli.Error{Exit: cli.Usage, What: "a node opens no files, so --to does not work over SSH.", Do: sshBackupHint}
		}
		return c.runBackup(cmd, confirm, stateOnly)
	})
	cmd.Long = "Write a backup of the cluster to a file or to standard output. Over SSH it\n" +
		"always goes to standard output.\n\n" +
		"It has everything that was acknowledged before: users, rooms, messages,\n" +
		"including direct messages, settings, and the SSH host keys. Keep it secret. The\n" +
		"node reads it back while it writes it. The file is complete if the exit status\n" +
		"is 0. " + staleOnlyLocalHelp + "\n\n" +
		"For backups on a schedule: moniker serve --backup-dir DIR\n" +
		"To check a file, or to create a new cluster from it: moniker restore"
	cmd.Annotations[annotationFileOutput] = "yes"
	cmd.Flags().StringVar(&to, "to", "", "file to write, with mode 0600; it replaces only an empty file, a damaged backup, or a backup of this cluster that has no part of the archive that the new one lacks; not over SSH")
	cmd.Flags().BoolVar(&stateOnly, "without-archive", false,
		"leave out all but the newest messages of each room; for a node whose archive is incomplete or fails")
	cmd.Flags().BoolVar(&confirm, Confirm[2:], false, "")
	cmd.Flags().MarkHidden(Confirm[2:])
	cmd.Args = func(_ *cobra.Command, args []string) error {
		if len(args) == 0 && (c.output == "table" || c.output == "json") {
			return nil
		}
		return &cli.Error{Exit: cli.Usage, What: "backup takes no file name as an argument or after -o.", Do: c.backupToFileHint()}
	}
	return cmd
}

func (c *call) runBackup(cmd *cobra.Command, confirm, stateOnly bool) error {
	switch {
	case c.Width > 0:
		return terminalOutputError(c.backupToFileHint())
	case c.json:
		return &cli.Error{Exit: cli.Usage, What: "a backup is not JSON.", Do: "Leave -o json out."}
	}
	var cluster string
	if err := c.readState(cmd.Context(), func(s *fsm.State) { cluster = s.Cluster() }); err != nil {
		return err
	}
	if c.stale && !c.hasCaughtUp() {
		return cli.Failf("Start the missing nodes, or use a node that was not restarted.\nIf the others are lost permanently, this keeps all entries: moniker recover --help",
			"%s has not caught up since its start, so a backup would lack entries that it has on its disk.", c.config.Self)
	}
	if cluster == "" {
		return cli.Failf("Create the backup on another node.", "%s has no data of the cluster yet.", c.config.Self)
	}
	if !c.stale {
		if err := c.fetchHostKeys(cmd.Context()); err != nil {
			return err
		}
	}
	// A backup changes nothing, but it is audited because it exposes secrets. A backup with --stale must work without
	// a quorum, so it may be recorded only in this node's log file and not in the replicated audit log.
	if c.stale {
		c.audit.begun = true
	} else if err := c.beginAudit(cmd.Context()); err != nil {
		return err
	}
	err := c.sendBackup(cmd.Context(), confirm, stateOnly)
	if !c.stale && !stateOnly && c.config.BackupEnded != nil {
		c.config.BackupEnded(err == nil)
	}
	if err == nil && !stateOnly {
		c.warnIfMessagesMissing(cmd.Context(), "backup")
	}
	return err
}

func (c *call) sendBackup(ctx context.Context, confirm, stateOnly bool) error {
	fmt.Fprintln(c.Stderr, backup.Notice)
	out := &cmdio.CheckedWriter{Writer: c.Stdout}
	stop := func() {}
	if !confirm { // a client that passes --confirm-saved shows the progress itself
		stop = cli.ProgressContext(ctx, c.Stderr, func() string { return archivetext.FormatSize(out.Count()) + " written" })
	}
	var err error
	if stateOnly || c.config.BackupAll == nil {
		err = c.config.Backup(out)
	} else {
		err = c.config.BackupAll(ctx, out)
	}
	stop()
	// treat a damaged archive like an incomplete archive, because the node is about to backfill it
	if errors.Is(err, archival.ErrIncomplete) || errors.Is(err, archival.ErrDamaged) {
		return cli.Failf(c.completeArchiveHint(ctx)+"\nTo save all but the older messages: --without-archive",
			"no backup was created, because the archive of %s is backfilling or being repaired.", c.config.Self)
	}
	if errors.Is(err, backup.ErrUnreadable) {
		return cli.Failf(discardBackupHint+" Try another node, and report this as a bug.", "the backup cannot be restored: %s.", err)
	}
	if err != nil {
		return cli.Failf(discardBackupHint+" Then try again.", "the backup is incomplete: %s.", err)
	}
	if !confirm {
		return nil
	}
	answer, _ := io.ReadAll(io.LimitReader(c.stdin(), audit.MaxError))
	if string(answer) != Saved {
		return cli.Failf("", "the backup was not saved: %s.", cmp.Or(safe.Line(string(answer)), "the client has not written all of it"))
	}
	return nil
}

const (
	discardBackupHint = "With --to, no file was changed. Otherwise discard the output, and keep the earlier backups."

	localBackupHint = "Write it to a file: moniker admin backup --to FILE"
	sshBackupHint   = "Write it to a new private file on your machine: (umask 077; ssh HOST admin backup > FILE)"
)

// backupToFileHint returns a hint on how the caller can write a backup to a file.
func (c *call) backupToFileHint() string {
	if c.local {
		return localBackupHint
	}
	return sshBackupHint
}

// BackupToTerminal returns the error for a backup whose output is a terminal.
func BackupToTerminal() error { return terminalOutputError(localBackupHint) }

func terminalOutputError(hint string) error {
	return &cli.Error{Exit: cli.Usage, What: "a backup cannot be written to a terminal.", Do: hint}
}
