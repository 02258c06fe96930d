package backupdir

import (
	"context"
	"os"
	"path/filepath"
	"slices"

	"moniker/fsm/archival"
)

// needless returns the old backups that may be deleted after a new one with the coverage newest. It spares the last
// backup from before each gap, hole and loss. The files alone decide that, so it holds in a shared folder and after
// a restart. A loss counts too, because release 0.3.0 accepts losses without an operator.
func (s *Schedule) needless(ctx context.Context, old []entry, newest archival.Coverage) (all []entry) {
	surplus := len(old) + 1 - s.Keep
	if surplus <= 0 {
		return nil
	}
	// All newer backups lack these entries. Gaps and holes also count alone, because they may open in a lost range.
	open, missing := newest.Lacks(), newest.Missing()
	for i, e := range slices.Backward(old) {
		spare := false
		if len(missing) > 0 {
			c, err := s.coverage(ctx, e)
			if err != nil {
				s.Log.Warn("an old backup cannot be read, and is kept because it may have messages that the archive lacks", "file", e.name, "error", err)
				continue
			}
			spare = len(open.Without(c.Lacks()...))+len(missing.Without(c.Missing()...)) > 0
			open = open.Within(c.Lacks())
			missing = missing.Within(c.Missing())
		}
		switch {
		case spare:
			s.Log.Info("this backup is kept, because it may have messages that the archive lacks: moniker admin archive fill --from FILE", "file", filepath.Join(s.Dir, e.name))
		case i < surplus:
			all = append(all, e)
		}
	}
	return all
}

// coverage returns that of a backup. It reads each file once, because the coverage is near its end.
func (s *Schedule) coverage(ctx context.Context, e entry) (archival.Coverage, error) {
	if c, known := s.coverages[e]; known {
		return c, nil
	}
	file, err := os.Open(filepath.Join(s.Dir, e.name))
	if err != nil {
		return archival.Coverage{}, err
	}
	defer file.Close()
	c, err := s.Read(ctx, file)
	if err == nil {
		s.coverages[e] = c
	}
	return c, err
}
