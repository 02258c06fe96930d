// Package dirtree reads a directory with all its contents, so that a test can check that nothing in it has changed.
package dirtree

import (
	"io/fs"
	"os"
	"testing"
)

// Read returns the content of each file below dir, by its relative path. A directory or socket has no content.
func Read(t testing.TB, dir string) map[string]string {
	t.Helper()
	root, files := os.DirFS(dir), map[string]string{}
	err := fs.WalkDir(root, ".", func(path string, entry fs.DirEntry, err error) error {
		var content []byte
		if err == nil && entry.Type().IsRegular() {
			content, err = fs.ReadFile(root, path)
		}
		files[path] = string(content)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}
