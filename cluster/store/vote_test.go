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

// A node votes for candidate "a" in term 1. It then crashes while storing its vote for "b" in term 2, at each
// possible write. After a restart it must reject "a", which requests a vote in term 2 with an outdated log.
func TestCrashDuringVoteLeavesNoVoteForWrongCandidate(t *testing.T) {
	for writes := range 4 {
		disk := &crashingStore{raft.NewInmemStore(), 100}
		vote := func(candidate string, term, lastIndex uint64, started func()) bool {
			s := Store{Log: disk, Stable: disk, Snapshots: raft.NewInmemSnapshotStore()}
			s.Guard(func(err error) { t.Error(err) }, func(time.Duration) {})
			_, me := raft.NewInmemTransport("me")
			_, other := raft.NewInmemTransport("")
			other.Connect("me", me)
			config := raft.DefaultConfig()
			config.LocalID, config.Logger = "me", hclog.NewNullLogger()
			r, err := raft.NewRaft(config, noopFSM{}, s.Log, s.Stable, s.Snapshots, me)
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
		if !vote("a", 1, 0, func() {}) || disk.StoreLog(&raft.Log{Index: 1}) != nil {
			t.Fatal("the first vote failed")
		}
		vote("b", 2, 1, func() { disk.writes = writes })
		if vote("a", 2, 0, func() {}) {
			t.Errorf("after %d writes a candidate with an older log gets the vote", writes)
		}
		if got, want := vote("c", 2, 1, func() {}), writes < 3; got != want {
			t.Errorf("after %d of 3 writes a third candidate gets the vote: %v", writes, got)
		}
	}
}
