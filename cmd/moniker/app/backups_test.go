package app

import (
	"context"
	"errors"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"moniker/cmd/moniker/admin"
	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/internal/cmdtest"
	"moniker/test/ports"
	"moniker/test/rig"
)

// backupMetrics returns the time of the last backup and the number of failures.
func backupMetrics(t *testing.T, c Config) (last, failures string) {
	t.Helper()
	m := regexp.MustCompile(`(?ms)^moniker_backup_failures_total (\S+)$.*^moniker_last_backup_timestamp_seconds (\S+)$`).FindStringSubmatch(fetch(t, "http://"+c.Metrics+"/metrics"))
	if m == nil {
		t.Fatal("the metrics of backups are missing")
	}
	return m[2], m[1]
}

func TestScheduledBackupsBeginWhenTheirFolderAppears(t *testing.T) {
	t.Parallel()
	c := founder(t, "n1")
	c.Metrics, c.BackupDir, c.BackupEvery, c.BackupKeep = ports.FreeAddr(t), filepath.Join(t.TempDir(), "backups"), "1s", "1"
	log, stop := ready(t, c)
	log.Await(t, "the backup failed: create or mount the folder of --backup-dir")
	if last, failures := backupMetrics(t, c); last != "0" || failures == "0" {
		t.Errorf("without a folder: last backup %s, %s failures", last, failures)
	}
	if err := os.Mkdir(c.BackupDir, 0o700); err != nil {
		t.Fatal(err)
	}
	rig.Eventually(t, time.Minute, "two backups", func() bool { return strings.Count(log.String(), "made a backup") >= 2 })
	if last, _ := backupMetrics(t, c); last == "0" {
		t.Error("the metric has no backup")
	}
	stop()
	files, _ := filepath.Glob(filepath.Join(c.BackupDir, "*"))
	if len(files) != 1 {
		t.Fatalf("the folder has %q", files)
	}
	_, out, errs := command(t, "restore", "--check", files[0])
	wantIn(t, out+errs, "The backup is whole", clusterID(t, c))
}

func TestAuditAndMetricsKnowWhetherABackupWasSaved(t *testing.T) {
	t.Parallel()
	c := founder(t, "n1")
	c.Metrics = ports.FreeAddr(t)
	_, stop := ready(t, c)
	if exit := Main(t.Context(), []string{"admin", "--dir", c.Dir, "backup"}, Streams{Out: full{}, Err: io.Discard}); exit != cli.Failed {
		t.Errorf("exit status %d on a full disk", exit)
	}
	rig.Eventually(t, time.Minute, "the audit has the failure", func() bool {
		return regexp.MustCompile(`failed +backup  `).MatchString(adminOf(t, c, "audit"))
	})
	if last, failures := backupMetrics(t, c); last != "0" || failures != "1" {
		t.Errorf("after a failure: last backup %s, %s failures", last, failures)
	}
	adminOf(t, c, "backup", "--to", filepath.Join(t.TempDir(), "backup"))
	wantIn(t, adminOf(t, c, "audit", "--last", "1"), " done ")
	before, _ := backupMetrics(t, c)
	stop()
	ready(t, c)
	if after, _ := backupMetrics(t, c); before == "0" || after != before {
		t.Errorf("the last backup is %s before a restart, and %s after it", before, after)
	}
}

// oldNode returns the folder of a node that answers backup as release 0.2.0 does.
func oldNode(t *testing.T, exit int) string {
	dir := t.TempDir()
	cmdtest.FakeNode(t, dir, "n1", func(_ context.Context, r admin.Request, _ func(string)) int {
		if !slices.Equal(r.Args, []string{"backup"}) {
			io.WriteString(r.Stderr, "no such option")
			return cli.Usage
		}
		io.WriteString(r.Stdout, "new")
		return exit
	})
	return dir
}

func TestFileOfABackupIsReplacedOnlyAfterSuccess(t *testing.T) {
	for status, want := range map[int]string{cli.Done: "new", cli.Failed: "old"} {
		file := filepath.Join(t.TempDir(), "backup")
		if err := os.WriteFile(file, []byte("old"), 0o600); err != nil {
			t.Fatal(err)
		}
		exit, out, errs := adminOutput(t, "--dir", oldNode(t, status), "backup", "--to", file)
		got, _ := os.ReadFile(file)
		if left, _ := os.ReadDir(filepath.Dir(file)); exit != status || out+errs != "" || string(got) != want || len(left) != 1 {
			t.Errorf("exit status %d, the file has %q, its folder %v\n%s%s", exit, got, left, out, errs)
		}
	}
}

func TestBackupIntoAFileThatOthersMayReadGetsAWarning(t *testing.T) {
	for mode, warned := range map[os.FileMode]bool{0o600: false, 0o644: true} {
		file, err := os.Create(filepath.Join(t.TempDir(), "backup"))
		if err = errors.Join(err, file.Chmod(mode)); err != nil {
			t.Fatal(err)
		}
		defer file.Close()
		var errs strings.Builder
		exit := runAdmin(t.Context(), []string{"--dir", oldNode(t, cli.Done), "backup"}, Streams{Out: file, Err: &errs})
		if exit != cli.Done || strings.Contains(errs.String(), "other users may read") != warned {
			t.Errorf("mode %o: exit status %d, %s", mode, exit, &errs)
		}
	}
}

func TestBackupsLeaveRoomOnlyOnTheDiskOfTheNode(t *testing.T) {
	const reserve = 300 << 20
	free := func(dir string) int64 {
		return map[string]int64{"full": reserve - 1, "large": reserve, "unknown": -1}[dir]
	}
	for dirs, want := range map[string]bool{"full full": true, "large full": false, "full large": false, "unknown unknown": false} {
		if err := checkRoom(free, reserve, strings.Fields(dirs)...); errors.Is(err, syscall.ENOSPC) != want {
			t.Errorf("%s: %v", dirs, err)
		}
	}
}

func TestScheduleThatWouldKeepOrMakeNothingIsRefused(t *testing.T) {
	for _, option := range []string{"--backup-keep=0", "--backup-keep=all", "--backup-every=0", "--backup-every=off", "--backup-every=forever", "--backup-every=24"} {
		wantUsage(t, "invalid value for --backup-", "serve", "--dir", t.TempDir(), option)
	}
}

func TestNodeThatStartsWithoutAMajorityMakesNoStaleBackup(t *testing.T) {
	t.Parallel()
	n1, _, stop := pair(t)
	adminOf(t, n1, "backup", "--stale")
	stop()
	start(t, n1)
	var errs string
	rig.Eventually(t, time.Minute, "n1 answers", func() bool {
		var exit int
		exit, _, errs = command(t, "admin", "--dir", n1.Dir, "nick", "list", "--stale")
		return exit == cli.Done
	})
	wantIn(t, errs, "n1's own copy, of unknown age")
	exit, out, errs := command(t, "admin", "--dir", n1.Dir, "backup", "--stale")
	wantIn(t, errs, "n1 has not caught up since its start", "moniker recover")
	if exit != cli.Failed || out != "" {
		t.Errorf("exit status %d and %d bytes", exit, len(out))
	}
}

// It is not parallel, because the signal goes to the whole process.
func TestHangupLeavesNoUnfinishedBackup(t *testing.T) {
	signal.Notify(make(chan os.Signal, 1), syscall.SIGHUP) // also under nohup
	defer signal.Reset(syscall.SIGHUP)
	dir, to := t.TempDir(), t.TempDir()
	cmdtest.FakeNode(t, dir, "n1", func(ctx context.Context, _ admin.Request, _ func(string)) int {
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
		t.Errorf("exit status %d, and the folder has %v: %s", exit, left, errs)
	}
}
