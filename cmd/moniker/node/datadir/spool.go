package datadir

import "os"

// Spool is a temporary file in a data directory.
type Spool struct{ *os.File }

// Spool creates a temporary file that is deleted on Close or when the process exits. Windows cannot delete an open
// file, so there a crash leaves the file behind until the data directory is next opened.
func (f *Directory) Spool() (Spool, error) {
	file, err := os.CreateTemp(f.dir, tempPrefix+"spool-*")
	if err != nil {
		return Spool{}, err
	}
	os.Remove(file.Name())
	return Spool{file}, nil
}

// Close closes and deletes the file.
func (s Spool) Close() error {
	defer os.Remove(s.Name())
	return s.File.Close()
}
