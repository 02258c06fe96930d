package folder

import "os"

// Spool is a temporary file in a folder.
type Spool struct{ *os.File }

// Spool returns an empty file that ends with Close, or with the process. Windows cannot delete an open file, so
// there the next process that opens the folder deletes what a crash has left.
func (f *Folder) Spool() (Spool, error) {
	file, err := os.CreateTemp(f.dir, unfinished+"spool-*")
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
