package compat

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/klauspost/compress/zstd"

	"moniker/cluster"
)

// TestRecordedSnapshotRoundTripsUnchanged decodes and re-encodes each release's snapshots, and checks that the bytes
// do not change. This matters for rollbacks, because an old release can read only its own snapshot format.
func TestRecordedSnapshotRoundTripsUnchanged(t *testing.T) {
	for _, r := range releases() {
		for _, name := range []string{"n1", "n2", "n3"} {
			node := t.TempDir()
			unpackDataDir(t, r.dataPath(name+".tar.gz"), node)
			found, err := filepath.Glob(filepath.Join(node, "snapshots", "*", "state.bin"))
			if err != nil || len(found) == 0 {
				t.Fatalf("%s %s has no snapshot: %v", r.name, name, err)
			}
			for _, path := range found {
				recorded, err := os.ReadFile(path)
				if err != nil {
					t.Fatal(err)
				}
				state, err := cluster.ReadSnapshot(bytes.NewReader(recorded))
				if err != nil {
					t.Fatal(err)
				}
				var reencoded bytes.Buffer
				if err := cluster.WriteSnapshot(&reencoded, state.Image()); err != nil {
					t.Fatal(err)
				}
				if before, now := decompress(t, recorded), decompress(t, reencoded.Bytes()); !bytes.Equal(before, now) {
					t.Errorf("%s %s: a snapshot of %d bytes is written again as %d others", r.name, name, len(before), len(now))
				}
			}
		}
	}
}

func decompress(t *testing.T, b []byte) []byte {
	t.Helper()
	z, err := zstd.NewReader(nil, zstd.WithDecoderMaxWindow(1<<20)) // the same window limit as in the releases
	if err != nil {
		t.Fatal(err)
	}
	defer z.Close()
	all, err := z.DecodeAll(b, nil)
	if err != nil {
		t.Fatal(err)
	}
	return all
}
