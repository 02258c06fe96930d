// Package atomicfile replaces a file so that a crash leaves either its old or its new content. The new file has mode
// 0600. WriteFile suits the small files of a data directory, and Create a long stream to a path that a user chose.
package atomicfile

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"hash"
	"io"
	"os"
	"path/filepath"
)

// TempMark precedes the random suffix in the name of a temporary file. WriteFile begins the name with it. Create
// begins the name with a dot, which hides the file from shell globs, and the final name.
const TempMark = ".new-"

// WriteFile replaces the file at path with data, which it verifies by reading it back. If it succeeds, the new content
// survives a power cut.
func WriteFile(path string, data []byte) error {
	f, err := create(path, "")
	if err != nil {
		return err
	}
	defer f.Discard()
	if _, err := f.Write(data); err != nil {
		return err
	}
	if err := f.moveIntoPlace(); err != nil {
		return err
	}
	return SyncDir(filepath.Dir(path))
}

// SyncDir makes the names in a directory durable.
func SyncDir(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	defer d.Close()
	return d.Sync()
}

// File has a temporary name until Commit. An existing file at the target path is untouched until then.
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
	return create(path, "."+filepath.Base(path))
}

func create(path, tempPrefix string) (*File, error) {
	temp, err := os.CreateTemp(filepath.Dir(path), tempPrefix+TempMark+"*")
	if err != nil {
		return nil, err
	}
	return &File{path: path, temp: temp, sum: sha256.New()}, nil
}

// TempName returns the name of the temporary file, without its directory.
func (f *File) TempName() string { return filepath.Base(f.temp.Name()) }

// Write implements io.Writer.
func (f *File) Write(p []byte) (int, error) {
	f.sum.Write(p)
	return f.temp.Write(p)
}

// Commit syncs the file, verifies it by reading it back, and renames it to its final path.
func (f *File) Commit() error {
	if err := f.moveIntoPlace(); err != nil {
		return err
	}
	_ = SyncDir(filepath.Dir(f.path)) // Windows and some network file systems cannot sync a directory
	return nil
}

func (f *File) moveIntoPlace() error {
	if err := errors.Join(f.temp.Sync(), f.temp.Close()); err != nil {
		return err
	}
	if err := f.verifyContent(); err != nil {
		return err
	}
	return os.Rename(f.temp.Name(), f.path)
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
