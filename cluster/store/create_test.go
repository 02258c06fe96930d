package store

import (
	"io"
	"testing"
)

// The store must start at the term of its initial snapshot. Otherwise later snapshots would get lower terms, and raft
// would forever treat the initial snapshot as the newest.
func TestNewStoreStartsAtTermOfItsInitialSnapshot(t *testing.T) {
	dir, origin := t.TempDir(), Origin{Index: 500, Term: 7, Server: "me", Addr: "n1:7201"}
	err := Create(dir, "c/me", origin, func(w io.Writer) error {
		_, err := io.WriteString(w, "the state")
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	s, err := openStore(t, dir, "c/me", false)
	if err != nil {
		t.Fatal(err)
	}
	if term, err := s.Stable.GetUint64([]byte("CurrentTerm")); err != nil || term != origin.Term { // the key that raft reads
		t.Errorf("the store has term %d, want %d: %v", term, origin.Term, err)
	}
	snapshots, err := s.Snapshots.List()
	if err != nil || len(snapshots) != 1 {
		t.Fatalf("the store has %d snapshots: %v", len(snapshots), err)
	}
	if got := snapshots[0]; got.Index != origin.Index || got.Term != origin.Term {
		t.Errorf("the snapshot is at entry %d of term %d, want %+v", got.Index, got.Term, origin)
	}
}
