package raftguard

import (
	"errors"
	"os"

	"github.com/hashicorp/raft"
)

// RequestPreVote implements raft.WithPreVote.
func (t *Transport) RequestPreVote(id raft.ServerID, target raft.ServerAddress, args *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse) error {
	return t.canvass(func() error { return t.NetworkTransport.RequestPreVote(id, target, args, resp) })
}

// RequestVote implements raft.Transport.
func (t *Transport) RequestVote(id raft.ServerID, target raft.ServerAddress, args *raft.RequestVoteRequest, resp *raft.RequestVoteResponse) error {
	return t.canvass(func() error { return t.NetworkTransport.RequestVote(id, target, args, resp) })
}

// canvass asks for a vote, and asks again if the connection has ended. Raft asks only once, on an idle
// connection from the time when this node last led. If the voter has restarted since, that would cost
// the election. Asking twice is safe, because a voter repeats its answer.
func (t *Transport) canvass(ask func() error) (err error) {
	if err := t.mayLead(); err != nil {
		return err
	}
	for range maxPool + 1 { // each failure discards one idle connection
		if err = ask(); err == nil || errors.As(err, new(dialError)) || errors.Is(err, os.ErrDeadlineExceeded) {
			break
		}
	}
	return err
}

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
