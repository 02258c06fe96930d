package autopsy

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"moniker/cluster"
)

// FindWords returns the files below a folder that have each of the words. It searches all bytes of all
// files, and snapshots also decompressed and unfolded. A word that no file has is not in the result.
//
// A snapshot that cannot be read might have any word, so FindWords returns an error for it, and with it all
// that it has found. The same holds for a file that vanishes. If the node runs, call it again then.
func FindWords(dir string, words ...string) (map[string][]string, error) {
	found, unread := map[string][]string{}, error(nil)
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() {
			return err
		}
		raw, err := os.ReadFile(path)
		var plain []byte
		if err == nil && d.Name() == "state.bin" && len(raw) > 0 {
			plain, err = unpack(raw)
		}
		if err != nil {
			unread = errors.Join(unread, fmt.Errorf("%s: %w", path, err))
		}
		for _, word := range words {
			if bytes.Contains(raw, []byte(word)) || bytes.Contains(plain, []byte(word)) {
				found[word] = append(found[word], path)
			}
		}
		return nil
	})
	return found, errors.Join(err, unread)
}

// unpack returns the bytes that a snapshot was made from. The state's form is canonical, and reading checks
// its checksum, so writing it again gives those bytes.
func unpack(snapshot []byte) (plain []byte, err error) {
	state, err := cluster.ReadSnapshot(bytes.NewReader(snapshot))
	if err != nil {
		return nil, err
	}
	err = state.Image().Write(func(b []byte) error { plain = append(plain, b...); return nil })
	return plain, err
}
