package admin

import (
	"errors"
	"fmt"
	"io"
	"sync/atomic"

	"github.com/spf13/cobra"

	"moniker/cmd/moniker/backup"
	"moniker/cmd/moniker/cli"
	"moniker/fsm"
)

func (c *call) backupCommand() *cobra.Command {
	cmd := queryCommand("backup", "write a backup of the cluster to standard output", c.backup)
	cmd.Long = "Write a backup of the cluster to standard output: moniker admin backup > FILE\n\n" +
		"It has everything that was acknowledged before: users, rooms, messages, private ones too,\n" +
		"settings, and the SSH host keys. Keep it secret. The node reads it back while it writes it.\n" +
		"The file is whole if the exit status is 0.\n" +
		"To make a new cluster from it: moniker restore"
	cmd.Annotations[file] = "yes"
	cmd.Args = func(_ *cobra.Command, args []string) error {
		if len(args) == 0 && (c.output == "table" || c.output == "json") {
			return nil
		}
		return &cli.Error{Exit: cli.Usage, What: "backup takes no file name, because it writes to standard output.", Do: toFile}
	}
	return cmd
}

func (c *call) backup(cmd *cobra.Command, _ []string) error {
	switch {
	case c.Width > 0:
		return BackupToTerminal()
	case c.json:
		return &cli.Error{Exit: cli.Usage, What: "a backup is not JSON.", Do: "Leave -o json out."}
	}
	var cluster string
	if err := c.read(cmd.Context(), func(s *fsm.State) { cluster = s.Cluster() }); err != nil {
		return err
	}
	if cluster == "" {
		return cli.Failf("Make the backup on another node.", "%s has no data of the cluster yet.", c.config.Self)
	}
	if !c.stale {
		if err := c.fetchHostKeys(cmd.Context()); err != nil {
			return err
		}
	}
	// It changes nothing, but it hands out secrets, so the record has it. Without a majority only
	// the log does.
	if c.stale {
		c.act.begun = true
	} else if err := c.beginAct(cmd.Context()); err != nil {
		return err
	}
	fmt.Fprintln(c.Stderr, backup.Notice)
	out := &counter{Writer: c.Stdout}
	stop := cli.Progress(c.Stderr, func() string { return fmt.Sprintf("%.1f MB written", float64(out.written.Load())/1e6) })
	err := c.config.Backup(out)
	stop()
	if errors.Is(err, backup.ErrUnreadable) {
		return cli.Failf("Delete the file, and keep the earlier backups. Try another node, and report this as a bug.", "the backup cannot be restored: %s.", err)
	}
	if err != nil {
		return cli.Failf("Delete the file, and make another backup.", "the backup is not whole: %s.", err)
	}
	return nil
}

const toFile = "Write it to a file: moniker admin backup > FILE"

// BackupToTerminal returns the error for a backup whose output is a terminal.
func BackupToTerminal() error {
	return &cli.Error{Exit: cli.Usage, What: "a backup is not text for a terminal.", Do: toFile}
}

// counter counts the bytes that are written.
type counter struct {
	io.Writer
	written atomic.Int64
}

func (c *counter) Write(p []byte) (int, error) {
	n, err := c.Writer.Write(p)
	c.written.Add(int64(n))
	return n, err
}
