package config

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"moniker/cmd/moniker/node/datadir"
)

func TestBackupDirIsSavedAsAbsolutePath(t *testing.T) {
	r := Config{BackupDir: "backups"}.ApplyOptions(datadir.Record{})
	if off := (Config{BackupDir: offValue}).ApplyOptions(r); !filepath.IsAbs(r.BackupDir) || off.BackupDir != "" {
		t.Errorf("it is %q, and %q after off", r.BackupDir, off.BackupDir)
	}
}

func TestBackupDirInsideDataDirIsRejected(t *testing.T) {
	top := t.TempDir()
	if err := errors.Join(os.Mkdir(top+"/n1", 0o700), os.Symlink(top+"/n1", top+"/link")); err != nil {
		t.Fatal(err)
	}
	for dirs, want := range map[[2]string]bool{
		{"n1", "n1"}: true, {"new", "new/backups"}: true, {"n1", "link"}: true, {"link", "n1/backups"}: true,
		{"n1", "n1-backups"}: false, {"new", "backups"}: false, {"n1", "."}: false,
	} {
		c := Config{Dir: filepath.Join(top, dirs[0]), BackupDir: filepath.Join(top, dirs[1]), Name: "n1", SSH: ":1", Peer: "a:2", Init: true}
		if _, err := c.Merge(datadir.Record{}, false); (err != nil) != want {
			t.Errorf("%q: %v", dirs, err)
		}
	}
}

func TestDefaultBackupDirYieldsToEveryChoice(t *testing.T) {
	standard, share := filepath.Join(t.TempDir(), "backups"), filepath.Join(t.TempDir(), "share")
	single := Config{Dir: t.TempDir(), Name: "n1", Init: true, DefaultBackupDir: standard}
	member := single
	member.Init, member.Peers, member.SecretText = false, "a:1,b:1,c:1", "a secret"
	var saved datadir.Record
	for i, start := range []struct {
		config      Config
		given, want string
	}{
		{single, "", standard},
		{single, share, share},
		{single, "", share},
		{single, offValue, ""},
		{single, "", ""},
		{single, standard, standard},
		{member, share, share},
		{member, "", standard}, // a start with --peers remembers nothing
		{member, offValue, ""},
		{member, "", standard},
	} {
		start.config.BackupDir = start.given
		r, err := start.config.Merge(saved, true)
		if err != nil || r.BackupDir != start.want {
			t.Fatalf("start %d backs up to %q, want %q: %v", i, r.BackupDir, start.want, err)
		}
		saved = r
	}
}

func TestDefaultBackupDirInsideDataDirIsIgnored(t *testing.T) {
	dir := t.TempDir()
	c := Config{Dir: dir, Name: "n1", Init: true, DefaultBackupDir: filepath.Join(dir, "backups")}
	if r, err := c.Merge(datadir.Record{}, false); err != nil || r.BackupDir != "" {
		t.Errorf("it backs up to %q: %v", r.BackupDir, err)
	}
}
