package raftguard

import "github.com/hashicorp/raft"

// presentAsVoter makes raft judge a candidate by its term and its log alone.
//
// A server must grant votes to a candidate that is not in its own configuration, because it may have
// missed the entry that added the candidate (Raft thesis, section 4.1). Raft v1.7.3 refuses them, so
// a majority with such a server would never elect a leader. It uses the id in a request only for that
// check, and records a vote by the candidate's Addr. So the request gets the id of any voter.
//
// The sender is a member nevertheless, because the port admits no other node (see package roster).
func presentAsVoter(candidate *raft.RPCHeader, servers []raft.Server) {
	for _, s := range servers {
		if s.Suffrage == raft.Voter {
			candidate.ID = []byte(s.ID)
			return
		}
	}
}
