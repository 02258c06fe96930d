package archive

import (
	"bytes"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"moniker/fsm/archival"
	"moniker/test/support/dirtree"
)

func TestReadOnlyArchiveChangesNoFile(t *testing.T) {
	t.Parallel()
	running := openTestDB(t, t.TempDir(), 64)
	writeRows(t, running, generateMessages(1, 30).Rows...)
	must(t, running.Scrub(t.Context()))
	writeRows(t, running, generateMessages(31, 10).Rows...) // only the WAL has these rows
	for name, c := range map[string]struct {
		prepare func(path string) error
		rows    int
		damage  error
	}{
		"killed":            {func(string) error { return nil }, 40, nil},
		"stopped":           {func(path string) error { return openTestDB(t, filepath.Dir(path), 64).Close() }, 40, nil},
		"without WAL index": {func(path string) error { return os.Remove(path + "-shm") }, 40, nil},
		"damaged WAL":       {func(path string) error { return os.WriteFile(path+"-wal", bytes.Repeat([]byte{7}, 9000), 0o600) }, 30, nil},
		"only a WAL header": {func(path string) error { return os.Truncate(path+"-wal", walHeaderSize) }, 30, nil},
		"empty file":        {func(path string) error { return os.Truncate(path, 0) }, 0, archival.ErrDamaged},
		"one byte":          {func(path string) error { return os.Truncate(path, 1) }, 0, archival.ErrDamaged},
		"large WAL":         {func(path string) error { return os.Truncate(path+"-wal", 2*checkpointWALBytes) }, 40, nil},
		"only a WAL":        {os.Remove, 0, nil},
		"unfinished repair": {func(path string) error { return os.WriteFile(path+unfinishedSuffix, nil, 0o600) }, 40, nil},
		"truncated file":    {func(path string) error { return os.Truncate(path, 3*pageSize) }, 0, archival.ErrDamaged},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			must(t, os.CopyFS(dir, os.DirFS(filepath.Dir(running.path))))
			must(t, c.prepare(filepath.Join(dir, File)))
			before := dirtree.Read(t, dir)

			d, err := OpenReadOnly(dir, "cluster/node", strings.ToLower)
			must(t, err)
			wantError(t, d.Check(t.Context()), c.damage)
			if c.damage == nil {
				assertEqual(t, "rows", len(allRows(t, d)), c.rows)
			}
			must(t, d.Close())
			if !maps.Equal(dirtree.Read(t, dir), before) {
				t.Error("the directory has changed")
			}
		})
	}
}

func TestReadOnlyArchiveNeedsFinishedRepairAndMigration(t *testing.T) {
	t.Parallel()
	for name, prepare := range map[string]func(*DB) error{
		"repair": func(d *DB) error { return os.Rename(d.path, d.path+finishedSuffix) },
		"migration": func(d *DB) error {
			c, err := connect(d.path, d.seed)
			must(t, err)
			c.exec("DROP TABLE sums; DELETE FROM meta WHERE n = 2")
			return errors.Join(c.takeErr(), c.close())
		},
	} {
		t.Run(name, func(t *testing.T) {
			d := openTestDB(t, t.TempDir(), 64)
			writeRows(t, d, generateMessages(1, 30).Rows...)
			must(t, d.Close())
			must(t, prepare(d))
			_, err := OpenReadOnly(filepath.Dir(d.path), "cluster/node", strings.ToLower)
			wantError(t, err, ErrNeedsWrite)
		})
	}
}
