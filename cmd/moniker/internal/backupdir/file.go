// Package backupdir puts backups on a disk. File writes one, whole or not at all. Schedule keeps a
// folder of them up to date, and Tally remembers the results for the metrics.
package backupdir

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"hash"
	"io"
	"os"
	"path/filepath"
)

// unfinished is between the name of a file and a random number while the file is written. A dot before
// the name hides it from the patterns of a shell.
const unfinished = ".new-"

// File is a file with mode 0600 that gets its name when it is whole. A file that has the name already stays
// until then.
type File struct {
	path string
	temp *os.File
	sum  hash.Hash
}

// Create begins a file. The caller must call Discard. A symbolic link is refused, because another user
// could make root replace any file with one.
func Create(path string) (*File, error) {
	if info, err := os.Lstat(path); err == nil && !info.Mode().IsRegular() {
		return nil, errors.New("it is a symbolic link, a folder, a device or a pipe")
	}
	temp, err := os.CreateTemp(filepath.Dir(path), "."+filepath.Base(path)+unfinished+"*")
	if err != nil {
		return nil, err
	}
	return &File{path: path, temp: temp, sum: sha256.New()}, nil
}

// Write implements io.Writer.
func (f *File) Write(p []byte) (int, error) {
	f.sum.Write(p)
	return f.temp.Write(p)
}

// Commit syncs the file, reads it back and gives it its name.
func (f *File) Commit() error {
	if err := errors.Join(f.temp.Sync(), f.temp.Close()); err != nil {
		return err
	}
	if err := f.readBack(); err != nil {
		return err
	}
	if err := os.Rename(f.temp.Name(), f.path); err != nil {
		return err
	}
	if dir, err := os.Open(filepath.Dir(f.path)); err == nil {
		dir.Sync() // Windows and some network file systems cannot, and the file is whole under either name
		dir.Close()
	}
	return nil
}

func (f *File) readBack() error {
	back, err := os.Open(f.temp.Name())
	if err != nil {
		return err
	}
	defer back.Close()
	sum := sha256.New()
	if _, err := io.Copy(sum, back); err != nil {
		return err
	}
	if !bytes.Equal(sum.Sum(nil), f.sum.Sum(nil)) {
		return errors.New("the disk returns other bytes than were written")
	}
	return nil
}

// Discard deletes the file, unless Commit has given it its name.
func (f *File) Discard() {
	f.temp.Close()
	os.Remove(f.temp.Name())
}
