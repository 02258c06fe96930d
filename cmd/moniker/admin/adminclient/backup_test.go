package adminclient

import (
	"context"
	"errors"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"moniker/cmd/moniker/admin"
	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/cli/cmdio"
	"moniker/sshfront"
	"moniker/test/support/cmdtest"
)

// startBackupNode starts a fake node that writes a backup, and fails after that unless exit is cli.Done. It returns the
// directory to pass as --dir.
func startBackupNode(t *testing.T, exit int) string {
	dir := t.TempDir()
	cmdtest.StartFakeNode(t, dir, "n1", func(_ context.Context, r sshfront.AdminRequest, _ func(string)) int {
		if len(r.Args) < 2 || !slices.Equal(r.Args[:2], []string{"backup", admin.Confirm}) {
			t.Errorf("the arguments are %q", r.Args)
		}
		io.WriteString(r.Stdout, "new")
		if exit == cli.Done {
			if answer, _ := io.ReadAll(r.Stdin); string(answer) != admin.Saved {
				t.Errorf("the client answers %q", answer)
			}
		}
		return exit
	})
	return dir
}

func TestBackupAcceptsEndOfOptions(t *testing.T) {
	file := filepath.Join(t.TempDir(), "backup")
	exit, _, errs := adminOutput(t, "--dir", startBackupNode(t, cli.Done), "backup", "--to", file, "--")
	if got, _ := os.ReadFile(file); exit != cli.Done || string(got) != "new" {
		t.Errorf("exit status %d, the file has %q: %s", exit, got, errs)
	}
}

func TestBackupFileIsReplacedOnlyOnSuccess(t *testing.T) {
	old := backupOf(t, "c1")
	old = old[:len(old)-1] // a whole backup would be compared with the new one
	for status, want := range map[int]string{cli.Done: "new", cli.Failed: old} {
		file := filepath.Join(t.TempDir(), "backup")
		if err := os.WriteFile(file, []byte(old), 0o600); err != nil {
			t.Fatal(err)
		}
		exit, out, errs := adminOutput(t, "--dir", startBackupNode(t, status), "backup", "--to", file)
		got, _ := os.ReadFile(file)
		if left, _ := os.ReadDir(filepath.Dir(file)); exit != status || out+errs != "" || string(got) != want || len(left) != 1 {
			t.Errorf("exit status %d, the file has %q, its directory %v\n%s%s", exit, got, left, out, errs)
		}
	}
}

func TestBackupToWorldReadableFileWarns(t *testing.T) {
	for mode, warned := range map[os.FileMode]bool{0o600: false, 0o644: true} {
		file, err := os.Create(filepath.Join(t.TempDir(), "backup"))
		if err = errors.Join(err, file.Chmod(mode)); err != nil {
			t.Fatal(err)
		}
		defer file.Close()
		var errs strings.Builder
		exit := runAdmin(t.Context(), []string{"--dir", startBackupNode(t, cli.Done), "backup"}, cmdio.Streams{Out: file, Err: &errs})
		if exit != cli.Done || strings.Contains(errs.String(), "other users may read") != warned {
			t.Errorf("mode %o: exit status %d, %s", mode, exit, &errs)
		}
	}
}

// This test is not parallel, because it sends SIGHUP to the whole process.
func TestSIGHUPLeavesNoPartialBackup(t *testing.T) {
	signal.Notify(make(chan os.Signal, 1), syscall.SIGHUP) // ensures that SIGHUP is not ignored, even under nohup
	defer signal.Reset(syscall.SIGHUP)
	dir, to := t.TempDir(), t.TempDir()
	cmdtest.StartFakeNode(t, dir, "n1", func(ctx context.Context, _ sshfront.AdminRequest, _ func(string)) int {
		self, _ := os.FindProcess(os.Getpid())
		self.Signal(syscall.SIGHUP)
		select {
		case <-ctx.Done():
		case <-time.After(time.Minute):
		}
		return cli.Done
	})
	exit, _, errs := adminOutput(t, "--dir", dir, "backup", "--to", filepath.Join(to, "backup"))
	if left, _ := os.ReadDir(to); exit != cli.Failed || len(left) > 0 {
		t.Errorf("exit status %d, and the directory has %v: %s", exit, left, errs)
	}
}

func TestWarningIsNotWrittenIntoBackup(t *testing.T) {
	file, err := os.Create(filepath.Join(t.TempDir(), "backup"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	warnOfRepeatedClientOptions([]string{"--dir=a", "--dir=b", "backup"}, cmdio.Streams{Out: file, Err: file})
	if statWriter(file).Size() > 0 {
		t.Error("the warning is in the file")
	}
}
