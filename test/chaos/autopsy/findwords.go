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

// FindWords returns, for each word, the files under dir that contain it. It searches the raw bytes of all files, and
// also the decompressed content of snapshots. A word that occurs in no file is omitted from the result.
//
// An unreadable snapshot might contain any word, so FindWords returns an error for it, together with the matches that
// it found. A file that disappears during the search is also an error. If the node is running, the caller should
// retry after an error.
func FindWords(dir string, words ...string) (map[string][]string, error) {
	found, readErr := map[string][]string{}, error(nil)
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() {
			return err
		}
		raw, err := os.ReadFile(path)
		var plain []byte
		if err == nil && d.Name() == "state.bin" && len(raw) > 0 {
			plain, err = decompressSnapshot(raw)
		}
		if err != nil {
			readErr = errors.Join(readErr, fmt.Errorf("%s: %w", path, err))
		}
		for _, word := range words {
			if bytes.Contains(raw, []byte(word)) || bytes.Contains(plain, []byte(word)) {
				found[word] = append(found[word], path)
			}
		}
		return nil
	})
	return found, errors.Join(err, readErr)
}

// decompressSnapshot returns the uncompressed state encoding that a snapshot was made from. It decodes the state and
// encodes it again. This yields the original bytes, because the encoding is canonical and decoding verifies its
// checksum.
func decompressSnapshot(snapshot []byte) (plain []byte, err error) {
	state, err := cluster.ReadSnapshot(bytes.NewReader(snapshot))
	if err != nil {
		return nil, err
	}
	err = state.Image().Write(func(b []byte) error { plain = append(plain, b...); return nil })
	return plain, err
}
