package store

import (
	"errors"
	"fmt"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
)

// These are raft's keys for its current term and its latest vote. The term has no checksum, because raft-boltdb dictates
// its format. A vote that an earlier release has left in raft.db is never read.
const (
	termKey          = "CurrentTerm"
	voteTermKey      = "LastVoteTerm"
	voteCandidateKey = "LastVoteCand"
)

// noCandidate is the candidate of an abstention. It is not the address of any node.
const noCandidate = "nobody"

// checkTerm returns an error if the current term is lower than entryTerm, that of the newest entry. Raft stores a term
// before it acts in it, so one of these numbers is then damaged.
func checkTerm(stable raft.StableStore, entryTerm uint64) error {
	term, err := readNumber(stable, termKey)
	if err != nil {
		return err
	}
	if entryTerm > term {
		return fmt.Errorf("its term is %d, but it has an entry of term %d", term, entryTerm)
	}
	return nil
}

// RaftStable returns the stable store to pass to raft. It keeps the vote in memory, so that a vote costs one write, that
// of its term, instead of three.
//
// The vote begins as an abstention in the stored term. Raft stores a term before it votes in it, and never votes in an
// earlier term, so every vote that the node has forgotten is in a term in which it cannot vote again.
func (s Store) RaftStable() (raft.StableStore, error) {
	term, err := readNumber(s.Stable, termKey)
	if err != nil {
		return nil, explainError(s.path, err)
	}
	vote := raft.NewInmemStore()
	err = errors.Join(vote.SetUint64([]byte(voteTermKey), term), vote.Set([]byte(voteCandidateKey), []byte(noCandidate)))
	return unstoredVote{disk: s.Stable, memory: vote}, err
}

// unstoredVote is a stable store that keeps the keys of the vote in memory, and all other keys on the disk.
type unstoredVote struct{ disk, memory raft.StableStore }

func (v unstoredVote) storeFor(key []byte) raft.StableStore {
	if name := string(key); name == voteTermKey || name == voteCandidateKey {
		return v.memory
	}
	return v.disk
}

// Set implements raft.StableStore.
func (v unstoredVote) Set(key, value []byte) error { return v.storeFor(key).Set(key, value) }

// Get implements raft.StableStore.
func (v unstoredVote) Get(key []byte) ([]byte, error) { return v.storeFor(key).Get(key) }

// SetUint64 implements raft.StableStore.
func (v unstoredVote) SetUint64(key []byte, n uint64) error { return v.storeFor(key).SetUint64(key, n) }

// GetUint64 implements raft.StableStore.
func (v unstoredVote) GetUint64(key []byte) (uint64, error) { return v.storeFor(key).GetUint64(key) }

// IsMissingKey reports whether a stable store has returned err because it lacks the key. It compares texts, because
// raft's in-memory store has no sentinel error for that.
func IsMissingKey(err error) bool {
	return err != nil && err.Error() == raftboltdb.ErrKeyNotFound.Error()
}

// readNumber returns a number from the stable store, or zero if the key is missing.
func readNumber(stable raft.StableStore, key string) (uint64, error) {
	n, err := stable.GetUint64([]byte(key))
	if err != nil && !IsMissingKey(err) {
		return 0, err
	}
	return n, nil
}
