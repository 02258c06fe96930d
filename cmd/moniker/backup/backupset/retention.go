package backupset

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"slices"

	"moniker/fsm/archival"
)

// obsoleteBackups returns the old backups that may be deleted, given the archive coverage of the newest backup. For
// each range of messages that is missing from the archive, the last backup taken before the range went missing is
// retained. This rule also covers ranges that were accepted as lost, because release 0.3.0 accepts losses without
// asking an operator. The decision depends only on the backup files, so it also works in a shared directory and after
// a restart.
func (s *Schedule) obsoleteBackups(ctx context.Context, old []backupFile, newest archival.Coverage) (all []backupFile) {
	surplus := len(old) + 1 - s.Keep
	if surplus <= 0 {
		return nil
	}
	// Track the log entries that are missing from all newer backups. Gaps and holes (damaged messages) are also
	// tracked separately, because they may appear inside a range that was already accepted as lost.
	gapsAndHoles, missing := newest.Lacks(), newest.Missing()
	for i, e := range slices.Backward(old) {
		retain := false
		if len(missing) > 0 {
			c, err := s.readCoverage(ctx, e)
			if err != nil {
				s.Log.Warn("an old backup cannot be read, and is kept because it may have messages that the archive lacks", "file", e.name, "error", err)
				continue
			}
			retain = len(gapsAndHoles.Without(c.Lacks()...))+len(missing.Without(c.Missing()...)) > 0
			gapsAndHoles = gapsAndHoles.Within(c.Lacks())
			missing = missing.Within(c.Missing())
		}
		switch {
		case retain:
			s.Log.Info("this backup is kept, because it may have messages that the archive lacks: moniker admin archive fill --from FILE",
				"file", filepath.Join(s.Dir, e.name))
		case i < surplus:
			all = append(all, e)
		}
	}
	return all
}

// readCoverage returns the archive coverage of a backup. The result is cached, because the coverage is stored near
// the end of the file and is expensive to read.
func (s *Schedule) readCoverage(ctx context.Context, e backupFile) (archival.Coverage, error) {
	if c, known := s.coverages[e]; known {
		return c, nil
	}
	file, err := os.Open(filepath.Join(s.Dir, e.name))
	if err != nil {
		return archival.Coverage{}, err
	}
	defer file.Close()
	c, err := s.Read(ctx, io.TeeReader(file, &s.progress))
	if err == nil {
		s.coverages[e] = c
	}
	return c, err
}
