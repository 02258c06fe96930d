package store

import "github.com/hashicorp/raft"

// These are the stable store keys of raft's latest vote.
const (
	voteTermKey      = "LastVoteTerm"
	voteCandidateKey = "LastVoteCand"
)

// crashSafeVoteStore ensures that a crash cannot leave a vote that the node never cast. A vote must be stored
// atomically (Raft paper, figure 2), but raft v1.7.3 writes first the term and then the candidate. A crash between
// the two writes records a vote for the previous candidate in the new term. Raft would later grant that candidate's
// vote request without comparing logs.
//
// crashSafeVoteStore writes the candidate first. A crash then leaves the new candidate with the term of the previous
// vote. This is harmless, because raft stores a later current term before it votes, and ignores requests from earlier
// terms. Only raft's main loop writes votes.
type crashSafeVoteStore struct {
	raft.StableStore
	term uint64 // the vote's term, buffered until the candidate is written
}

// SetUint64 implements raft.StableStore.
func (v *crashSafeVoteStore) SetUint64(key []byte, value uint64) error {
	if string(key) != voteTermKey {
		return v.StableStore.SetUint64(key, value)
	}
	v.term = value
	return nil
}

// Set implements raft.StableStore.
func (v *crashSafeVoteStore) Set(key, value []byte) error {
	if err := v.StableStore.Set(key, value); err != nil || string(key) != voteCandidateKey {
		return err
	}
	return v.StableStore.SetUint64([]byte(voteTermKey), v.term)
}
