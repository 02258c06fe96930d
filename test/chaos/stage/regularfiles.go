package stage

import "io/fs"

// regularFilesFS hides everything except regular files and directories, because sockets cannot be copied.
type regularFilesFS struct{ fs.FS }

// ReadDir lists only regular files and directories.
func (s regularFilesFS) ReadDir(name string) ([]fs.DirEntry, error) {
	entries, err := fs.ReadDir(s.FS, name)
	var kept []fs.DirEntry
	for _, e := range entries {
		if e.IsDir() || e.Type().IsRegular() {
			kept = append(kept, e)
		}
	}
	return kept, err
}
