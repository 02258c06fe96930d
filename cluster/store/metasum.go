package store

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/hashicorp/raft"
)

// metaSumFile is the file in a snapshot's directory that holds the checksum of its metadata. Raft's own checksum covers
// only the state, so a damaged byte in meta.json could change the snapshot's index, its term or the voters.
const metaSumFile = "meta.sum"

// metaSum returns the checksum of the metadata that is known when a snapshot begins. It is stored, so it must not change
// between releases.
func metaSum(m *raft.SnapshotMeta) string {
	sum := crc32.NewIEEE()
	fmt.Fprintf(sum, "%d %d %d %d\n", m.Version, m.Index, m.Term, m.ConfigurationIndex)
	for _, s := range m.Configuration.Servers {
		address := string([]rune(s.Address)) // replaces invalid UTF-8, as meta.json does
		fmt.Fprintf(sum, "%d %s %s\n", s.Suffrage, s.ID, address)
	}
	return fmt.Sprintf("%08x\n", sum.Sum32())
}

// writeMetaSum writes and syncs the checksum in a snapshot's directory.
func writeMetaSum(dir string, m *raft.SnapshotMeta) error {
	f, err := os.OpenFile(filepath.Join(dir, metaSumFile), os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = f.WriteString(metaSum(m))
	return errors.Join(err, f.Sync(), f.Close())
}

// checkMeta returns an error if the metadata of the snapshot in dir is damaged. A snapshot of release 0.6.0 or earlier
// has no checksum, so only its size is checked.
func checkMeta(dir string, m *raft.SnapshotMeta) error {
	if size := sizeOrZero(filepath.Join(dir, stateFile)); size != m.Size {
		return fmt.Errorf("snapshot %s has %d bytes, but its meta.json says %d", m.ID, size, m.Size)
	}
	stored, err := os.ReadFile(filepath.Join(dir, metaSumFile))
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return err
	case string(stored) != metaSum(m):
		return fmt.Errorf("in snapshot %s, meta.json and meta.sum do not match", m.ID)
	}
	return nil
}
