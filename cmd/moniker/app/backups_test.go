package app

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/cli/cmdio"
	"moniker/cmd/moniker/node/config"
	"moniker/test/support/ports"
	"moniker/test/support/rig"
)

// backupMetrics returns the time of the last backup and the number of failures.
func backupMetrics(t *testing.T, c config.Config) (last, failures string) {
	t.Helper()
	m := regexp.MustCompile(`(?ms)^moniker_backup_failures_total (\S+)$.*^moniker_last_backup_timestamp_seconds (\S+)$`).FindStringSubmatch(httpGet(t, "http://"+c.Metrics+"/metrics"))
	if m == nil {
		t.Fatal("the metrics of backups are missing")
	}
	return m[2], m[1]
}

func TestScheduledBackupsStartOnceBackupDirExists(t *testing.T) {
	t.Parallel()
	c := newBootstrapConfig(t, "n1")
	c.Metrics, c.BackupDir, c.BackupEvery, c.BackupKeep = ports.FreeAddr(t), filepath.Join(t.TempDir(), "backups"), "1s", "1"
	log, stop := startAndWait(t, c)
	log.Await(t, "the backup failed: create or mount the directory of --backup-dir")
	if last, failures := backupMetrics(t, c); last != "0" || failures == "0" {
		t.Errorf("without a directory: last backup %s, %s failures", last, failures)
	}
	if err := os.Mkdir(c.BackupDir, 0o700); err != nil {
		t.Fatal(err)
	}
	rig.Eventually(t, time.Minute, "two backups", func() bool { return strings.Count(log.String(), "created a backup") >= 2 })
	if last, _ := backupMetrics(t, c); last == "0" {
		t.Error("the metric has no backup")
	}
	stop()
	files, _ := filepath.Glob(filepath.Join(c.BackupDir, "*"))
	if len(files) != 1 {
		t.Fatalf("the directory has %q", files)
	}
	_, out, errs := runMoniker(t, "restore", "--check", files[0])
	wantContains(t, out+errs, "The backup is complete", clusterID(t, c))
}

func TestStrictStatusReportsFailingBackupsOfAnotherNode(t *testing.T) {
	t.Parallel()
	n1 := newBootstrapConfig(t, "n1")
	startAndWait(t, n1)
	n2 := newJoinConfig(t, n1, "n2")
	n2.BackupDir, n2.BackupEvery = filepath.Join(t.TempDir(), "backups"), "1s"
	startAndWait(t, n2)
	var out string
	awaitStrictStatus := func(wantExit int, text string) {
		t.Helper()
		rig.Eventually(t, time.Minute, fmt.Sprintf("status --strict exits with %d and says %q", wantExit, text), func() bool {
			var exit int
			var errs string
			exit, out, errs = runMoniker(t, "admin", "--dir", n1.Dir, "status", "--strict")
			return exit == wantExit && strings.Contains(errs, text)
		})
	}
	awaitStrictStatus(cli.Degraded, "only backups fail on n2.")
	wantContains(t, out, "Backups fail on n2: ", n2.BackupDir, "create or mount")
	if err := os.Mkdir(n2.BackupDir, 0o700); err != nil {
		t.Fatal(err)
	}
	awaitStrictStatus(cli.Done, "")
}

func TestAuditLogAndMetricsRecordBackupResult(t *testing.T) {
	t.Parallel()
	c := newBootstrapConfig(t, "n1")
	c.Metrics = ports.FreeAddr(t)
	_, stop := startAndWait(t, c)
	if exit := Main(t.Context(), []string{"admin", "--dir", c.Dir, "backup"}, cmdio.Streams{Out: diskFullWriter{}, Err: io.Discard}); exit != cli.Failed {
		t.Errorf("exit status %d on a full disk", exit)
	}
	rig.Eventually(t, time.Minute, "the audit has the failure", func() bool {
		return regexp.MustCompile(`failed +backup  `).MatchString(mustRunAdmin(t, c, "audit"))
	})
	if last, failures := backupMetrics(t, c); last != "0" || failures != "1" {
		t.Errorf("after a failure: last backup %s, %s failures", last, failures)
	}
	if status := mustRunAdmin(t, c, "status"); strings.Contains(status, "Backups fail") {
		t.Errorf("a backup by hand affects the status:\n%s", status)
	}
	mustRunAdmin(t, c, "backup", "--to", filepath.Join(t.TempDir(), "backup"))
	wantContains(t, mustRunAdmin(t, c, "audit", "--last", "1"), " done ")
	before, _ := backupMetrics(t, c)
	stop()
	startAndWait(t, c)
	if after, _ := backupMetrics(t, c); before == "0" || after != before {
		t.Errorf("the last backup is %s before a restart, and %s after it", before, after)
	}
}

func TestScheduleWithoutBackupDirWarnsOnlyWhenItIsGiven(t *testing.T) {
	t.Parallel()
	const warning = "no effect without --backup-dir"
	c := newBootstrapConfig(t, "n1")
	c.BackupEvery = "1h"
	log, stop := startAndWait(t, c)
	stop()
	wantContains(t, log.String(), warning)

	c.BackupEvery = ""
	log, stop = startAndWait(t, c)
	stop()
	if strings.Contains(log.String(), warning) {
		t.Errorf("a remembered option causes a warning:\n%s", log)
	}
}

func TestInvalidBackupScheduleIsRejected(t *testing.T) {
	for _, option := range []string{"--backup-keep=0", "--backup-keep=all", "--backup-every=0",
		"--backup-every=off", "--backup-every=forever", "--backup-every=24"} {
		wantUsageError(t, "invalid value for --backup-", "serve", "--dir", t.TempDir(), option)
	}
}

func TestBackupWithStaleFlagFailsIfRestartedNodeHasNoQuorum(t *testing.T) {
	t.Parallel()
	n1, _, stop := startTwoNodeCluster(t)
	mustRunAdmin(t, n1, "backup", "--stale")
	stop()
	startNode(t, n1)
	var errs string
	rig.Eventually(t, time.Minute, "n1 answers", func() bool {
		var exit int
		exit, _, errs = runMoniker(t, "admin", "--dir", n1.Dir, "nick", "list", "--stale")
		return exit == cli.Done
	})
	wantContains(t, errs, "n1's own copy, of unknown age", "only its last snapshot")
	exit, out, errs := runMoniker(t, "admin", "--dir", n1.Dir, "backup", "--stale")
	wantContains(t, errs, "n1 has not caught up since its start", "moniker recover")
	if exit != cli.Failed || out != "" {
		t.Errorf("exit status %d and %d bytes", exit, len(out))
	}
}
