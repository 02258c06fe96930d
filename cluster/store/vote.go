package store

import (
	"fmt"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
)

// These are the stable store keys of raft's current term and latest vote. Their values have no checksum, because raft-boltdb
// dictates their format.
const (
	termKey          = "CurrentTerm"
	voteTermKey      = "LastVoteTerm"
	voteCandidateKey = "LastVoteCand"
)

// noCandidate is the candidate of an abstention. It is not the address of any node.
const noCandidate = "nobody"

// checkTerm returns an error if the current term is lower than that of the vote, or than entryTerm, that of the newest
// entry. Raft stores a term before it acts in it, so one of these numbers is then damaged.
//
// Any other wrong term is safe: a node has promised nothing in a term in which it has neither voted nor stored an entry.
func checkTerm(stable raft.StableStore, entryTerm uint64) error {
	term, err := readNumber(stable, termKey)
	if err != nil {
		return err
	}
	voteTerm, err := readNumber(stable, voteTermKey)
	if err != nil {
		return err
	}
	if used := max(voteTerm, entryTerm); used > term {
		return fmt.Errorf("its term is %d, but it has a vote or an entry of term %d", term, used)
	}
	return nil
}

// abstain replaces the stored vote, so that a starting node votes for nobody in the term in which it stopped. The stored
// vote may be damaged, or half written: raft v1.7.3 writes first the term and then the candidate, and a crash between
// the two leaves a vote for the previous candidate. At worst, abstaining costs the election of that one term.
func abstain(stable raft.StableStore) error {
	term, err := readNumber(stable, termKey)
	if err != nil {
		return err
	}
	if err := stable.Set([]byte(voteCandidateKey), []byte(noCandidate)); err != nil {
		return err
	}
	return stable.SetUint64([]byte(voteTermKey), term)
}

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
