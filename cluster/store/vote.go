package store

import "github.com/hashicorp/raft"

// Where raft keeps its newest vote.
const (
	voteTermKey      = "LastVoteTerm"
	voteCandidateKey = "LastVoteCand"
)

// wholeVotes makes sure that a crash leaves no vote that the node did not give. A vote must be stored
// as a whole (Raft paper, figure 2). Raft v1.7.3 writes its term and then its candidate. A crash in
// between leaves a vote of the new term for the previous candidate, which raft then confirms without
// comparing logs.
//
// wholeVotes writes the candidate first. A crash then leaves the new candidate with the term of the
// previous vote. That does no harm, because raft has stored a later current term before it votes, and
// ignores requests of earlier terms. Only raft's main loop writes votes.
type wholeVotes struct {
	raft.StableStore
	term uint64 // of the vote that is being written
}

// SetUint64 implements raft.StableStore.
func (v *wholeVotes) SetUint64(key []byte, value uint64) error {
	if string(key) != voteTermKey {
		return v.StableStore.SetUint64(key, value)
	}
	v.term = value
	return nil
}

// Set implements raft.StableStore.
func (v *wholeVotes) Set(key, value []byte) error {
	if err := v.StableStore.Set(key, value); err != nil || string(key) != voteCandidateKey {
		return err
	}
	return v.StableStore.SetUint64([]byte(voteTermKey), v.term)
}
