package config

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/cli/cmdio"
	"moniker/cmd/moniker/node/datadir"
	"moniker/sshfront/text/amount"
)

const (
	defaultBackupEvery = "24h"
	defaultBackupKeep  = "7"
)

// DefaultBackupDirVariable is the environment variable in which the package's unit passes Config.DefaultBackupDir.
// MONIKER_BACKUP_DIR cannot do that, because it would override the directory that a single server remembers.
const DefaultBackupDirVariable = "DEFAULT_MONIKER_BACKUP_DIR"

// backupDirTimeout is how long a starting node waits for each lookup of its backup directory.
const backupDirTimeout = time.Second

// lookUpBackupDir returns the result of lookup, or fallback after backupDirTimeout. The backup directory may be on a
// network share that hangs, and the node must start without it. A lookup that hangs cannot be canceled, so it is
// abandoned.
func lookUpBackupDir[T any](lookup func() T, fallback T) T {
	result := make(chan T, 1)
	go func() { result <- lookup() }()
	select {
	case r := <-result:
		return r
	case <-time.After(backupDirTimeout):
		return fallback
	}
}

// backupDirValue is the value of --backup-dir. It implements pflag.Value.
type backupDirValue string

func (v *backupDirValue) String() string { return string(*v) }
func (v *backupDirValue) Type() string   { return "string" }

func (v *backupDirValue) Set(typed string) error {
	*v = backupDirValue(lookUpBackupDir(func() string { return cli.ExpandPath(typed) }, typed))
	return nil
}

// checkBackupDir returns an error if the backup directory is inside the data directory.
func checkBackupDir(backupDir, dataDir string) error {
	if backupDir == "" || !lookUpBackupDir(func() bool { return isInsideDir(backupDir, dataDir) }, false) {
		return nil
	}
	return cmdio.UsageError("--backup-dir is in the node's data directory, "+cli.Path(dataDir)+".",
		"That directory is emptied before a restore. Choose one outside of it, best on another disk.")
}

// backupDirOrDefault returns the backup directory of r, or the default if the operator has made no choice. It ignores
// an invalid default, because a default must not keep a node from starting.
func (c Config) backupDirOrDefault(r datadir.Record) string {
	if r.BackupDir != "" || r.BackupsOff || checkBackupDir(c.DefaultBackupDir, c.Dir) != nil {
		return r.BackupDir
	}
	return c.DefaultBackupDir
}

func checkBackupIntervalFlag(flag, value string) error {
	if every, err := amount.Span(value); err != nil || every < time.Second || every == amount.Forever {
		return cmdio.UsageError(fmt.Sprintf("invalid value for %s: %s.", flag, formatInvalidValue(value)),
			"It is a duration such as 24h or 30m. To turn backups off: --backup-dir off")
	}
	return nil
}

func checkBackupCountFlag(flag, value string) error {
	if keep, err := amount.Number(value); err != nil || keep < 1 || int64(int(keep)) != keep {
		return cmdio.UsageError(fmt.Sprintf("invalid value for %s: %s.", flag, formatInvalidValue(value)), "It is a number of backups, and at least 1.")
	}
	return nil
}

// isInsideDir reports whether an absolute path is dir or is below it. Neither has to exist.
func isInsideDir(path, dir string) bool {
	dir, _ = filepath.Abs(dir)
	outer, _ := os.Stat(dir)
	if target, err := filepath.EvalSymlinks(path); err == nil {
		path = target
	}
	for ; path != filepath.Dir(path); path = filepath.Dir(path) {
		if info, _ := os.Stat(path); path == dir || os.SameFile(info, outer) {
			return true
		}
	}
	return false
}

// BackupSchedule returns the interval between scheduled backups and the number to keep. It validates both,
// because they may come from the data directory instead of the command line.
func BackupSchedule(r datadir.Record) (every time.Duration, keep int, err error) {
	everyText, keepText := cmp.Or(r.BackupEvery, defaultBackupEvery), cmp.Or(r.BackupKeep, defaultBackupKeep)
	if err := errors.Join(checkBackupIntervalFlag("--backup-every", everyText), checkBackupCountFlag("--backup-keep", keepText)); err != nil {
		return 0, 0, err
	}
	every, _ = amount.Span(everyText)
	count, _ := amount.Number(keepText)
	return every, int(count), nil
}
