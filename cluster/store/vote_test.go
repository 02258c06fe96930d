package store

import (
	"errors"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// crashingStore simulates a crash by silently dropping all writes after a set number.
type crashingStore struct {
	*raft.InmemStore
	writes int
}

func (s *crashingStore) Set(key, value []byte) error {
	s.writes--
	if s.writes < 0 {
		return nil
	}
	return s.InmemStore.Set(key, value)
}

func (s *crashingStore) SetUint64(key []byte, value uint64) error {
	s.writes--
	if s.writes < 0 {
		return nil
	}
	return s.InmemStore.SetUint64(key, value)
}

// A node votes for candidate "a" in term 2. It then crashes while storing its vote for "b" in term 3, at each
// possible write. After a restart it must reject "a", which requests a vote in term 3 with an outdated log.
func TestCrashDuringVoteLeavesNoVoteForWrongCandidate(t *testing.T) {
	for writes := range 4 {
		disk := &crashingStore{raft.NewInmemStore(), 100}
		vote := func(candidate string, term, lastIndex uint64, started func()) bool {
			s := Store{Log: disk, Stable: disk, Snapshots: raft.NewInmemSnapshotStore()}
			s.Guard(func(err error) { t.Error(err) }, func(time.Duration) {})
			log, err := s.RaftLog(1, hclog.NewNullLogger())
			if err != nil {
				t.Fatal(err)
			}
			_, me := raft.NewInmemTransport("me")
			_, other := raft.NewInmemTransport("")
			other.Connect("me", me)
			config := raft.DefaultConfig()
			config.LocalID, config.Logger = "me", hclog.NewNullLogger()
			r, err := raft.NewRaft(config, noopFSM{}, log, s.Stable, s.Snapshots, me)
			if err != nil {
				t.Fatal(err)
			}
			started()
			var resp raft.RequestVoteResponse
			err = other.RequestVote("me", "me", &raft.RequestVoteRequest{
				RPCHeader: raft.RPCHeader{ProtocolVersion: 3, Addr: []byte(candidate)}, Term: term, LastLogIndex: lastIndex,
			}, &resp)
			if err = errors.Join(err, r.Shutdown().Error()); err != nil {
				t.Fatal(err)
			}
			disk.writes = 100
			return resp.Granted
		}
		if !vote("a", 2, 0, func() {}) || disk.StoreLog(&raft.Log{Index: 1, Type: raft.LogNoop}) != nil {
			t.Fatal("the first vote failed")
		}
		vote("b", 3, 1, func() { disk.writes = writes })
		if vote("a", 3, 0, func() {}) {
			t.Errorf("after %d writes a candidate with an older log gets the vote", writes)
		}
		if vote("c", 3, 1, func() {}) {
			t.Errorf("after %d writes and a restart, a third candidate gets the vote", writes)
		}
		if !vote("c", 4, 1, func() {}) {
			t.Errorf("after %d writes the node does not vote in the next term", writes)
		}
	}
}

func TestOpenRefusesTermBelowThatOfVoteOrEntry(t *testing.T) {
	for name, useTerm := range map[string]func(*testStore){
		"a vote":   func(f *testStore) { f.must(f.Stable.SetUint64([]byte(voteTermKey), 5)) },
		"an entry": func(f *testStore) { f.addEntries(3, 3, 5) },
	} {
		f := newTestStore(t).addEntries(1, 2, 1)
		useTerm(f)
		f.must(errors.Join(f.Stable.SetUint64([]byte(termKey), 4), f.Close()))
		t.Log(name)
		assertOpenFails(t, f.dir, "c/me", false, "its term is 4, but it has a vote or an entry of term 5")
	}
}

// A deposed leader can send a snapshot that ends in its successor's term.
func TestOpenAcceptsTermBelowThatOfSnapshot(t *testing.T) {
	f := newTestStore(t).addEntries(1, 2, 1)
	f.addSnapshot(9, 5)
	f.must(errors.Join(f.Stable.SetUint64([]byte(termKey), 4), f.Close()))
	if _, err := openStore(t, f.dir, "c/me", false); err != nil {
		t.Error(err)
	}
}
