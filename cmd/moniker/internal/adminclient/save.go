package adminclient

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"os/signal"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"

	"moniker/cmd/moniker/admin"
	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/internal/archivetext"
	"moniker/cmd/moniker/internal/backupdir"
	"moniker/cmd/moniker/internal/stdio"
	"moniker/cmd/moniker/socket"
)

// save is ask for `admin backup`. It returns when the backup is on the disk.
func save(ctx context.Context, dir string, call socket.Call, s stdio.Streams) (exit int, err error) {
	to, args, err := takePath(call.Args, "--to", "The file for the backup: --to FILE")
	if err != nil {
		return 0, err
	}
	call.Args = args
	if to == "" || to == stdio.StdinPath {
		return saveToOutput(ctx, dir, call, s)
	}
	failed := func(err error) error {
		return cli.Failf("No backup was saved, and an earlier file of that name is unchanged.", "cannot write %s: %s.", cli.Path(to), cli.Reason(err))
	}
	if !signal.Ignored(syscall.SIGHUP) { // so that a lost terminal leaves no unfinished file, unless nohup is used
		var stop func()
		ctx, stop = signal.NotifyContext(ctx, syscall.SIGHUP)
		defer stop()
	}
	file, err := backupdir.Create(to)
	if err != nil {
		return 0, failed(err)
	}
	defer file.Discard()
	call.Width = 0
	exit, unsaved, err := receive(ctx, dir, call, file, file.Commit, s.Err, s.Err)
	if unsaved != nil {
		return 0, failed(unsaved)
	}
	return exit, err
}

// saveToOutput is save for standard output.
func saveToOutput(ctx context.Context, dir string, call socket.Call, s stdio.Streams) (exit int, err error) {
	if stdio.IsTerminal(s.Out) { // a terminal that does not report its width looks like a file to the node
		return 0, admin.BackupToTerminal()
	}
	info, commit := infoOf(s.Out), func() error { return nil }
	regular := info != nil && info.Mode().IsRegular()
	if regular {
		commit = s.Out.(*os.File).Sync
	}
	var said bytes.Buffer
	progress, mixed := s.Err, os.SameFile(info, infoOf(s.Err)) // after 2>&1, a notice would spoil the file
	if mixed {
		progress = io.Discard
	}
	exit, unsaved, err := receive(ctx, dir, call, s.Out, commit, &said, progress)
	if unsaved != nil {
		exit, err = 0, &socket.OutputError{Err: unsaved}
	}
	good := err == nil && exit == cli.Done
	if good && regular && info.Mode().Perm()&0o044 != 0 && runtime.GOOS != "windows" {
		fmt.Fprintf(&said, "moniker: other users may read this file, because it has mode %03o.\n  Run chmod 600 on it. To make a private file at once: moniker admin backup --to FILE\n", info.Mode().Perm())
	}
	if !good || !mixed {
		said.WriteTo(s.Err)
	}
	return exit, err
}

// infoOf returns nil unless w is an open file or pipe.
func infoOf(w io.Writer) (info os.FileInfo) {
	if file, ok := w.(*os.File); ok {
		info, _ = file.Stat()
	}
	return info
}

// receive writes a backup to out, and calls commit if it is whole. The node learns the result before it records
// the command. unsaved is the error of out or of commit.
func receive(ctx context.Context, dir string, call socket.Call, out io.Writer, commit func() error, errs, progress io.Writer) (exit int, unsaved, err error) {
	written := &stdio.CheckedWriter{Writer: out}
	stop := cli.ProgressContext(ctx, progress, func() string { return archivetext.Size(written.Count()) + " written" })
	committed := false
	finish := sync.OnceValue(func() error {
		unsaved = commit()
		committed = unsaved == nil
		return unsaved
	})
	confirming := call
	confirming.Args = append(slices.Clone(call.Args), admin.Confirm)
	var said bytes.Buffer
	exit, err = ask(ctx, dir, confirming, stdio.Streams{In: &confirmation{finish: finish}, Out: written, Err: &said})
	if err == nil && exit == cli.Usage { // a node of 0.2.0 does not know the option
		said.Reset()
		exit, err = ask(ctx, dir, call, stdio.Streams{Out: written, Err: &said})
	}
	if err == nil && exit == cli.Done {
		finish()
	}
	stop()
	unsaved = cmp.Or(written.Err, unsaved)
	if unsaved == nil {
		said.WriteTo(errs)
	}
	if committed { // also if the node has ended since
		return cli.Done, nil, nil
	}
	return exit, unsaved, err
}

// confirmation is the standard input of a backup with admin.Confirm.
type confirmation struct {
	finish func() error
	answer io.Reader
}

// Read implements io.Reader.
func (c *confirmation) Read(p []byte) (int, error) {
	if c.answer == nil {
		c.answer = strings.NewReader(admin.Saved)
		if err := c.finish(); err != nil {
			c.answer = strings.NewReader(cli.Reason(err))
		}
	}
	return c.answer.Read(p)
}
