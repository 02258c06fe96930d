package compat

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/hashicorp/raft"
	"github.com/klauspost/compress/zstd"

	"moniker/cluster"
	"moniker/cluster/store"
	"moniker/cmd/moniker/node/datadir"
	"moniker/fsm"
	"moniker/test/chaos/autopsy"
)

// TestRecordedSnapshotRoundTripsUnchanged decodes and re-encodes each release's snapshots, and checks that the bytes
// do not change. This matters for rollbacks, also before the automatic raise, because a release can read
// only the snapshot formats that it knows.
func TestRecordedSnapshotRoundTripsUnchanged(t *testing.T) {
	t.Parallel()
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

// TestRecordedSnapshotsMatchTheirMetaSums opens the snapshots as a node does. A node silently falls back on its log if
// it takes a snapshot for damaged, so the tests that start nodes would miss a changed checksum.
func TestRecordedSnapshotsMatchTheirMetaSums(t *testing.T) {
	t.Parallel()
	forEachRelease(t, releasesSince("0.7.0"), func(t *testing.T, r release) {
		disk, dir := openRecordedStores(t, r)
		snapshots, err := disk.Snapshots.List()
		if err != nil || len(snapshots) == 0 {
			t.Fatalf("n1 has no snapshot: %v", err)
		}
		for _, s := range snapshots {
			_, source, err := disk.Snapshots.Open(s.ID)
			must(t, err)
			must(t, source.Close())
			must(t, os.Truncate(filepath.Join(dir, "snapshots", s.ID, "meta.sum"), 1))
			if _, _, err := disk.Snapshots.Open(s.ID); err == nil {
				t.Errorf("snapshot %s opens with a damaged meta.sum", s.ID)
			}
		}
	})
}

// TestRecordedLogEntriesMatchTheirChecksums reads the log as a node does. An entry without a checksum is readable too,
// so the test also requires that each has one.
func TestRecordedLogEntriesMatchTheirChecksums(t *testing.T) {
	t.Parallel()
	forEachRelease(t, releasesSince("0.8.0"), func(t *testing.T, r release) {
		disk, _ := openRecordedStores(t, r)
		first, err := disk.Log.FirstIndex()
		must(t, err)
		for index := first; index <= readRecordedOutputs(t, r.dataPath("answers.json")).Index; index++ {
			var entry raft.Log
			must(t, disk.Log.GetLog(index, &entry))
			if len(entry.Extensions) == 0 {
				t.Fatalf("entry %d has no checksum", index)
			}
		}
	})
}

// openRecordedStores opens the stores in a copy of the data directory of n1, until the test ends.
func openRecordedStores(t *testing.T, r release) (disk store.Store, dir string) {
	t.Helper()
	dir = t.TempDir()
	unpackDataDir(t, r.dataPath("n1.tar.gz"), dir)
	record, _, err := datadir.ReadRecord(dir)
	must(t, err)
	disk, err = store.OpenReadOnly(dir, record.Cluster+"/"+record.Node)
	must(t, err)
	t.Cleanup(func() { disk.Close() })
	return disk, dir
}

// recordedStates holds the states that the current code reads from a release's data.
type recordedStates struct {
	snapshot *fsm.State            // from the newest snapshot of n1
	final    map[string]*fsm.State // from the data directory of n1, and from the backup
}

func readRecordedStates(t *testing.T, r release) recordedStates {
	t.Helper()
	dir := t.TempDir()
	unpackDataDir(t, r.dataPath("n1.tar.gz"), dir)
	snapshot := readNewestSnapshot(t, dir)
	replayed, err := autopsy.Replay(dir, readRecordedOutputs(t, r.dataPath("answers.json")).Index)
	must(t, err)
	return recordedStates{snapshot, map[string]*fsm.State{"n1": replayed, "backup": readBackup(t, r.dataPath("backup"))}}
}

func readNewestSnapshot(t *testing.T, dir string) (newest *fsm.State) {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(dir, "snapshots", "*", "state.bin"))
	must(t, err)
	for _, file := range files {
		data, err := os.ReadFile(file)
		must(t, err)
		state, err := cluster.ReadSnapshot(bytes.NewReader(data))
		must(t, err)
		if newest == nil || state.Applied() > newest.Applied() {
			newest = state
		}
	}
	if newest == nil {
		t.Fatal("the data directory has no snapshot")
	}
	return newest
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
