package store

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/hashicorp/raft"
)

var twoServers = raft.Configuration{Servers: []raft.Server{
	{Suffrage: raft.Voter, ID: "first", Address: "host1:7201"},
	{Suffrage: raft.Nonvoter, ID: "second", Address: "host2:7201"},
}}

// newClosedStoreWithServers returns a store whose newest snapshot lists twoServers, and that snapshot's directory. The
// log reaches back to an older snapshot.
func newClosedStoreWithServers(t *testing.T) (s *testStore, newest string) {
	s = newTestStore(t, 98).addEntries(99, 100, 1)
	_, trans := raft.NewInmemTransport("me")
	sink, err := s.Snapshots.Create(1, 100, 1, twoServers, 7, trans)
	s.must(err)
	_, err = sink.Write([]byte("state"))
	s.must(err)
	s.must(sink.Close())
	s.must(s.Close())
	return s, s.snapshotDirs()[1]
}

func TestSnapshotWithDamagedMetadataIsNotUsed(t *testing.T) {
	for old, damaged := range map[string]string{
		`"Version":1`:            `"Version":0`,
		`"Index":100`:            `"Index":101`,
		`"Term":1`:               `"Term":2`,
		`"ConfigurationIndex":7`: `"ConfigurationIndex":6`,
		`"Size":5`:               `"Size":4`,
		`"Suffrage":1`:           `"Suffrage":0`,
		`"first"`:                `"firsd"`,
		`host2:7201`:             `host2:7202`,
		`"Servers"`:              `"Serverz"`,
	} {
		t.Run(damaged, func(t *testing.T) {
			s, newest := newClosedStoreWithServers(t)
			older := s.snapshotDirs()[:1]
			path := filepath.Join(newest, "meta.json")
			meta, err := os.ReadFile(path)
			s.must(err)
			s.must(os.WriteFile(path, bytes.Replace(meta, []byte(old), []byte(damaged), 1), 0o600))

			s.must(s.open(false))
			if kept := s.snapshotDirs(); !slices.Equal(kept, older) {
				t.Errorf("the store has the snapshots %q, want only %q", kept, older)
			}
		})
	}
}

func TestSnapshotOfReleaseWithoutMetaSumIsUsed(t *testing.T) {
	s, newest := newClosedStoreWithServers(t)
	s.must(os.Remove(filepath.Join(newest, metaSumFile)))
	s.must(s.open(false))
	if kept := s.snapshotDirs(); !slices.Contains(kept, newest) {
		t.Errorf("the store has only the snapshots %q", kept)
	}
}

func TestSnapshotWithAddressThatIsNotUTF8IsUsed(t *testing.T) {
	s := newTestStore(t)
	_, trans := raft.NewInmemTransport("me")
	sink, err := s.Snapshots.Create(1, 100, 1, raft.Configuration{Servers: []raft.Server{{ID: "me", Address: "h\xe9:7201"}}}, 1, trans)
	s.must(err)
	s.must(sink.Close()) // reads the snapshot back
}

// A release with another checksum would take all stored snapshots for damaged.
func TestMetaSumIsStable(t *testing.T) {
	s, newest := newClosedStoreWithServers(t)
	sum, err := os.ReadFile(filepath.Join(newest, metaSumFile))
	s.must(err)
	if want := "0914d0b0\n"; string(sum) != want {
		t.Errorf("the checksum is %q, want %q", sum, want)
	}
}
