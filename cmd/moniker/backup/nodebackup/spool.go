package nodebackup

import (
	"moniker/cmd/moniker/backup"
	"moniker/cmd/moniker/node/datadir"
	"moniker/cmd/moniker/node/resources"
)

// CreateSpool creates a temporary file for an uploaded backup. Writes fail once free disk space drops below the
// amount reserved for the node.
func (b Service) CreateSpool() (backup.Spool, error) {
	f := b.config.DataDir
	return newGuardedSpool(f, func() error { return checkFreeSpace(resources.FreeDiskBytes, b.node.Space().LeftByUploads(), f.Dir()) })
}

// newGuardedSpool creates a temporary file in the data directory. A write fails if check returns an error.
func newGuardedSpool(f *datadir.Directory, check func() error) (backup.Spool, error) {
	file, err := f.Spool()
	return guardedSpool{file, check}, err
}

type guardedSpool struct {
	backup.Spool
	check func() error
}

// Write implements io.Writer.
func (s guardedSpool) Write(p []byte) (int, error) {
	if err := s.check(); err != nil {
		return 0, err
	}
	return s.Spool.Write(p)
}
