package app

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/node/config"
	"moniker/cmd/moniker/node/datadir"
	"moniker/test/support/cmdtest"
	"moniker/test/support/ports"
	"moniker/test/support/rig"
)

func newSiblingBackupsConfig(t *testing.T) config.Config {
	c := newBootstrapConfig(t, "n1")
	c.SiblingBackups = true
	c.BackupEvery = "1s"
	c.BackupKeep = "1"
	return c
}

func TestNewServerBacksUpBesideItsDataAndKeepsBackupsOfEarlierCluster(t *testing.T) {
	t.Parallel()
	c := newSiblingBackupsConfig(t)
	runUntilBackup := func() (files []string) {
		log := new(rig.Output)
		c.Stderr = log
		out, stop := startNode(t, c)
		log.Await(t, "created a backup")
		must(t, stop())
		wantContains(t, out.String(), "Backups with all messages go to ", "n1.backups. To change that: --backup-dir")
		if r, _, err := datadir.ReadRecord(c.Dir); err != nil || r.BackupDir != "" {
			t.Errorf("the node has saved the path %q: %v", r.BackupDir, err)
		}
		files, _ = filepath.Glob(filepath.Join(c.Dir+".backups", "moniker-*.backup"))
		return files
	}
	earlier := runUntilBackup()
	must(t, os.RemoveAll(c.Dir))
	if files := runUntilBackup(); len(earlier) == 0 || len(files) <= len(earlier) || !slices.Contains(files, earlier[0]) {
		t.Errorf("the directory had %q, and has %q", earlier, files)
	}
}

func TestNodeThatJoinsAtSecondAttemptBacksUpBesideItsData(t *testing.T) {
	t.Parallel()
	member := newBootstrapConfig(t, "n1")
	startAndWait(t, member)
	c := newJoinConfig(t, member, "n2")
	c.SiblingBackups = true
	mistaken := c
	mistaken.Join = ports.FreeAddr(t)
	cmdtest.WantError(t, serve(t.Context(), mistaken), cli.Failed, "no answer from "+mistaken.Join+": connection refused.")
	if _, err := os.Stat(c.Dir + ".backups"); err == nil {
		t.Error("a failed join has created the directory")
	}
	out, _ := startNode(t, c)
	out.Await(t, "n2.backups. To change that")
}

func TestMovedServerNamesMissingSiblingAtEachStart(t *testing.T) {
	t.Parallel()
	c := newSiblingBackupsConfig(t)
	_, stop := startAndWait(t, c)
	must(t, stop())
	moved := filepath.Join(t.TempDir(), "moved")
	must(t, os.Rename(c.Dir, moved))
	c.Dir = moved
	for range 2 {
		log := new(rig.Output)
		c.Stderr = log
		_, stop := startNode(t, c)
		log.Await(t, "moved.backups does not exist")
		must(t, stop())
	}
}

func TestRestoredServerBacksUpBesideItsData(t *testing.T) {
	t.Parallel()
	lost := newBootstrapConfig(t, "n1")
	startAndWait(t, lost)
	c, _ := restoreBackup(t, mustRunAdmin(t, lost, "backup"))
	c.SiblingBackups = true
	out, stop := startNode(t, c)
	out.Await(t, "Backups with all messages go to ")
	must(t, stop())
}

func TestRestoreReportsUnusableSibling(t *testing.T) {
	t.Parallel()
	lost := newBootstrapConfig(t, "n1")
	startAndWait(t, lost)
	file := writeTempFile(t, mustRunAdmin(t, lost, "backup"))
	dir := filepath.Join(t.TempDir(), "n2")
	must(t, os.WriteFile(dir+".backups", nil, 0o600))
	exit, out, errs := runMoniker(t, "restore", "--dir", dir, "--from", file, "--name", "n2")
	if exit != cli.Done {
		t.Fatalf("exit status %d: %s", exit, errs)
	}
	wantContains(t, out, "takes no backups until it gets --backup-dir", "n2.backups is not a directory")
}

func TestServerWithUnusableSiblingWarnsAndIsNotDegraded(t *testing.T) {
	t.Parallel()
	c := newSiblingBackupsConfig(t)
	must(t, os.WriteFile(c.Dir+".backups", nil, 0o600))
	log, stop := startAndWait(t, c)
	mustRunAdmin(t, c, "status", "--strict")
	must(t, stop())
	wantContains(t, log.String(), "takes no backups until it gets --backup-dir", "n1.backups is not a directory")
}
