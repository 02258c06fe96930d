package config

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"moniker/cmd/moniker/node/datadir"
	"moniker/test/support/rig"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// newSiblingConfig returns the configuration of `serve` with an existing data directory, and the path of the directory
// beside it.
func newSiblingConfig(t *testing.T) (c Config, sibling string) {
	t.Helper()
	top, err := filepath.EvalSymlinks(t.TempDir())
	must(t, err)
	c = Config{Dir: filepath.Join(top, "data"), SiblingBackups: true}
	must(t, os.Mkdir(c.Dir, 0o700))
	return c, c.Dir + ".backups"
}

func TestOnlyNewNodeWithoutAnotherChoiceCreatesSiblingBackupDir(t *testing.T) {
	for name, start := range map[string]struct {
		record                                       datadir.Record
		wantCreated, wantWarning, wantUsedIfItExists bool
	}{
		"new node":                 {wantCreated: true, wantUsedIfItExists: true},
		"interrupted first start":  {record: datadir.Record{Cluster: "c"}, wantCreated: true, wantUsedIfItExists: true},
		"older node":               {record: datadir.Record{Cluster: "c", Initialised: true}, wantWarning: true, wantUsedIfItExists: true},
		"--backup-dir, or default": {record: datadir.Record{BackupDir: "/share"}},
		"--backup-dir off":         {record: datadir.Record{BackupsOff: true}},
		"older node with off":      {record: datadir.Record{BackupsOff: true, Initialised: true}},
	} {
		c, sibling := newSiblingConfig(t)
		dir, err := c.SiblingBackupDir(start.record)
		info, _ := os.Stat(sibling)
		if created := info != nil; (err != nil) != start.wantWarning || created != start.wantCreated || (dir == sibling) != created {
			t.Errorf("%s: it backs up to %q, and created is %t: %v", name, dir, created, err)
		} else if created && info.Mode().Perm() != 0o700 {
			t.Errorf("%s: the mode is %v", name, info.Mode())
		}
		must(t, os.MkdirAll(sibling, 0o700))
		if dir, err := c.SiblingBackupDir(start.record); err != nil || (dir == sibling) != start.wantUsedIfItExists {
			t.Errorf("%s: with an existing directory, it backs up to %q: %v", name, dir, err)
		}
	}
}

func TestEverySpellingOfDataDirHasSameSibling(t *testing.T) {
	c, sibling := newSiblingConfig(t)
	link := filepath.Join(t.TempDir(), "link")
	must(t, os.Symlink(c.Dir, link))
	t.Chdir(c.Dir)
	for _, c.Dir = range []string{".", "./", "../data", c.Dir + "/", c.Dir + "/.", link, link + "/"} {
		if dir, err := c.SiblingBackupDir(datadir.Record{}); dir != sibling {
			t.Errorf("--dir %s backs up to %q: %v", c.Dir, dir, err)
		}
	}
}

func TestSiblingBackupDirMustBeOwnDirectoryOutsideDataDir(t *testing.T) {
	const stranger = 4711
	for name, c := range map[string]struct {
		prepare   func(t *testing.T, data, sibling string)
		needsRoot bool
		refusal   string
	}{
		"link to another disk": {prepare: func(t *testing.T, _, sibling string) { must(t, os.Symlink(t.TempDir(), sibling)) }},
		"file": {refusal: "is not a directory", prepare: func(t *testing.T, _, sibling string) {
			must(t, os.WriteFile(sibling, nil, 0o600))
		}},
		"dangling link": {refusal: "is not a directory", prepare: func(t *testing.T, data, sibling string) {
			must(t, os.Symlink(data+".missing", sibling))
		}},
		"link to the data directory": {refusal: "leads into the data directory", prepare: func(t *testing.T, data, sibling string) {
			must(t, os.Symlink(data, sibling))
		}},
		"another user's directory": {needsRoot: true, refusal: "belongs to the user", prepare: func(t *testing.T, _, sibling string) {
			must(t, os.Mkdir(sibling, 0o777))
			must(t, os.Chown(sibling, stranger, stranger))
		}},
		"another user's link": {needsRoot: true, refusal: "belongs to the user", prepare: func(t *testing.T, _, sibling string) {
			must(t, os.Symlink(t.TempDir(), sibling))
			must(t, os.Lchown(sibling, stranger, stranger))
		}},
		"link to another user's directory": {needsRoot: true, refusal: "belongs to the user", prepare: func(t *testing.T, _, sibling string) {
			must(t, os.Symlink(t.TempDir(), sibling))
			must(t, os.Chown(sibling, stranger, stranger))
		}},
	} {
		t.Run(name, func(t *testing.T) {
			if c.needsRoot && os.Geteuid() != 0 {
				rig.SkipUnavailable(t, "only root can give a file to another user")
			}
			config, sibling := newSiblingConfig(t)
			c.prepare(t, config.Dir, sibling)
			dir, err := config.SiblingBackupDir(datadir.Record{})
			switch {
			case c.refusal == "" && (dir != sibling || err != nil):
				t.Errorf("it backs up to %q: %v", dir, err)
			case c.refusal != "" && (dir != "" || err == nil || !strings.Contains(err.Error(), c.refusal)):
				t.Errorf("it backs up to %q, want the error %q: %v", dir, c.refusal, err)
			}
		})
	}
}
