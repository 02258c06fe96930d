package backupset

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"hash"
	"io"
	"os"
	"path/filepath"
)

// tempInfix separates the final name from the random suffix in the name of a temporary file. A temporary file's name
// also starts with a dot, which hides the file from shell globs.
const tempInfix = ".new-"

// File writes a file with mode 0600 atomically, using a temporary name until Commit. An existing file at the target
// path is untouched until then.
type File struct {
	path string
	temp *os.File
	sum  hash.Hash
}

// Create starts writing a file that Commit will move to path. The caller must call Discard. Create rejects a symbolic
// link, because another user could use a link to make root replace an arbitrary file.
func Create(path string) (*File, error) {
	if info, err := os.Lstat(path); err == nil && !info.Mode().IsRegular() {
		return nil, errors.New("it is a symbolic link, a directory, a device or a pipe")
	}
	temp, err := os.CreateTemp(filepath.Dir(path), "."+filepath.Base(path)+tempInfix+"*")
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

// Commit syncs the file, verifies it by reading it back, and renames it to its final path.
func (f *File) Commit() error {
	if err := errors.Join(f.temp.Sync(), f.temp.Close()); err != nil {
		return err
	}
	if err := f.verifyContent(); err != nil {
		return err
	}
	if err := os.Rename(f.temp.Name(), f.path); err != nil {
		return err
	}
	if dir, err := os.Open(filepath.Dir(f.path)); err == nil {
		dir.Sync() // the error is ignored, because Windows and some network file systems cannot sync a directory; the file's content is already synced
		dir.Close()
	}
	return nil
}

func (f *File) verifyContent() error {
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

// Discard deletes the temporary file. It has no effect after a successful Commit.
func (f *File) Discard() {
	f.temp.Close()
	os.Remove(f.temp.Name())
}
