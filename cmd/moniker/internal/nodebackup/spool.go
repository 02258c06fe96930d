package nodebackup

import (
	"moniker/cmd/moniker/admin"
	"moniker/cmd/moniker/folder"
	"moniker/cmd/moniker/internal/diskspace"
)

// Spool creates a temporary file for an uploaded backup. Writes fail when the disk is down to the node's reserve.
func (b Service) Spool() (admin.Spool, error) {
	f := b.config.Folder
	return spoolIn(f, func() error { return checkRoom(diskspace.Free, b.node.Space().LeftByBackups(), f.Dir()) })
}

// spoolIn creates a temporary file in the data directory. A write fails if check returns an error.
func spoolIn(f *folder.Folder, check func() error) (admin.Spool, error) {
	file, err := f.Spool()
	return guardedSpool{file, check}, err
}

type guardedSpool struct {
	admin.Spool
	check func() error
}

// Write implements io.Writer.
func (s guardedSpool) Write(p []byte) (int, error) {
	if err := s.check(); err != nil {
		return 0, err
	}
	return s.Spool.Write(p)
}
