package adminclient

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"

	"moniker/cmd/moniker/admin"
	"moniker/cmd/moniker/admin/socket"
	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/cli/archivetext"
	"moniker/cmd/moniker/cli/cmdio"
	"moniker/cmd/moniker/node/atomicfile"
)

const unchangedFileHint = "No backup was saved, and an earlier file of that name is unchanged."

// saveBackup runs `admin backup` and writes the backup to the --to file or to standard output. It returns once the
// backup is on disk. target is the file, pipe or terminal to which s.Out writes.
func saveBackup(ctx context.Context, dir string, call socket.Call, s cmdio.Streams, target io.Writer) (exit int, err error) {
	to, args, err := extractPathOption(call.Args, "--to", "The file for the backup: --to FILE")
	if err != nil {
		return 0, err
	}
	call.Args = args
	if to == "" || to == cmdio.StdinPath {
		return saveBackupToStdout(ctx, dir, call, s, target)
	}
	failed := func(err error) error {
		return cli.Failf(unchangedFileHint, "cannot write %s: %s.", cli.Path(to), cli.Reason(err))
	}
	if !signal.Ignored(syscall.SIGHUP) { // cancel on SIGHUP, except under nohup, so that a closed terminal leaves no partial file
		var stop func()
		ctx, stop = signal.NotifyContext(ctx, syscall.SIGHUP)
		defer stop()
	}
	file, err := atomicfile.Create(to)
	if err != nil {
		return 0, failed(err)
	}
	defer file.Discard()
	earlier, err := readEarlierBackup(ctx, to, s.Err) // after Create, which has refused links, devices and pipes
	if err != nil {
		return 0, err
	}
	commit := func() error {
		if earlier != nil {
			if err := earlier.checkReplaceableBy(ctx, filepath.Join(filepath.Dir(to), file.TempName())); err != nil {
				return err
			}
		}
		return file.Commit()
	}
	call.Width = 0
	exit, saveErr, err := receiveBackup(ctx, dir, call, file, commit, s.Err, s.Err)
	if errors.As(saveErr, new(*cli.Error)) {
		return 0, saveErr
	}
	if saveErr != nil {
		return 0, failed(saveErr)
	}
	return exit, err
}

// saveBackupToStdout requests a backup and writes it to standard output, which must not be a terminal.
func saveBackupToStdout(ctx context.Context, dir string, call socket.Call, s cmdio.Streams, target io.Writer) (exit int, err error) {
	if cmdio.IsTerminal(target) { // the client must detect the terminal itself, because the node would mistake a zero-width terminal for a file
		return 0, admin.BackupToTerminal()
	}
	info, commit := statWriter(target), func() error { return nil }
	regular := info != nil && info.Mode().IsRegular()
	if regular {
		commit = target.(*os.File).Sync
	}
	var stderrBuf bytes.Buffer
	progress, sameFile := s.Err, os.SameFile(info, statWriter(s.Err)) // with 2>&1, any notice would corrupt the backup
	if sameFile {
		progress = io.Discard
	}
	exit, saveErr, err := receiveBackup(ctx, dir, call, s.Out, commit, &stderrBuf, progress)
	if saveErr != nil {
		exit, err = 0, &socket.OutputError{Err: saveErr}
	}
	succeeded := err == nil && exit == cli.Done
	if succeeded && regular && info.Mode().Perm()&0o044 != 0 && runtime.GOOS != "windows" {
		fmt.Fprintf(&stderrBuf, "moniker: other users may read this file, because it has mode %03o.\n  Run chmod 600 on it. To create a private file: moniker admin backup --to FILE\n", info.Mode().Perm())
	}
	if !succeeded || !sameFile {
		stderrBuf.WriteTo(s.Err)
	}
	return exit, err
}

// statWriter returns the file info of w, or nil if w is not an open file or pipe.
func statWriter(w io.Writer) (info os.FileInfo) {
	if file, ok := w.(*os.File); ok {
		info, _ = file.Stat()
	}
	return info
}

// receiveBackup streams a backup to out, and calls the commit callback once the backup is complete. It then reports
// to the node whether the backup was saved, so that the node can record the command's real outcome. saveErr is the
// error from writing or committing.
func receiveBackup(ctx context.Context, dir string, call socket.Call, out io.Writer, commit func() error, errs, progress io.Writer) (exit int, saveErr, err error) {
	written := &cmdio.CheckedWriter{Writer: out}
	stop := cli.ProgressContext(ctx, progress, func() string { return archivetext.FormatSize(written.Count()) + " written" })
	committed := false
	finish := func() error {
		saveErr = commit()
		committed = saveErr == nil
		return saveErr
	}
	// The flag follows the command's name, because the arguments may end with "--" or with an option that lacks its value.
	call.Args = slices.Insert(slices.Clone(call.Args), slices.Index(call.Args, "backup")+1, admin.Confirm)
	var stderrBuf bytes.Buffer
	exit, err = callNode(ctx, dir, call, cmdio.Streams{In: &saveAckReader{finish: finish}, Out: written, Err: &stderrBuf})
	stop()
	saveErr = cmp.Or(written.Err, saveErr)
	if saveErr == nil {
		stderrBuf.WriteTo(errs)
	}
	if committed { // the backup is saved, even if the node has stopped in the meantime
		return cli.Done, nil, nil
	}
	return exit, saveErr, err
}

// saveAckReader acknowledges to the node that a backup was saved. It serves as the standard input of `admin backup
// --confirm-saved`. Its first Read commits the backup file. It then yields the text admin.Saved, or the reason why
// the commit failed.
type saveAckReader struct {
	finish func() error
	answer io.Reader
}

// Read implements io.Reader.
func (r *saveAckReader) Read(p []byte) (int, error) {
	if r.answer == nil {
		r.answer = strings.NewReader(admin.Saved)
		if err := r.finish(); err != nil {
			r.answer = strings.NewReader(strings.TrimSuffix(cli.Reason(err), "."))
		}
	}
	return r.answer.Read(p)
}
