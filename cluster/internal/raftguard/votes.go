package raftguard

import (
	"errors"
	"os"

	"github.com/hashicorp/raft"
)

// RequestPreVote implements raft.WithPreVote.
func (t *Transport) RequestPreVote(id raft.ServerID, target raft.ServerAddress, args *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse) error {
	return t.requestVoteWithRetry(func() error { return t.NetworkTransport.RequestPreVote(id, target, args, resp) })
}

// RequestVote implements raft.Transport.
func (t *Transport) RequestVote(id raft.ServerID, target raft.ServerAddress, args *raft.RequestVoteRequest, resp *raft.RequestVoteResponse) error {
	return t.requestVoteWithRetry(func() error { return t.NetworkTransport.RequestVote(id, target, args, resp) })
}

// requestVoteWithRetry sends a vote request, and retries if the pooled connection turns out to be closed. Raft sends
// the request only once, on an idle connection that may date from this node's last term as leader. If the voter has
// restarted since, the lost request could cost the election. Retrying is safe, because a voter gives the same answer
// again.
func (t *Transport) requestVoteWithRetry(request func() error) (err error) {
	if err := t.mayLead(); err != nil {
		return err
	}
	for range maxPool + 1 { // each failure discards one idle connection
		if err = request(); err == nil || errors.As(err, new(dialError)) || errors.Is(err, os.ErrDeadlineExceeded) {
			break
		}
	}
	return err
}

// bypassMembershipCheck rewrites a vote request so that raft considers only the candidate's term and log.
//
// A server must be able to vote for a candidate that is missing from the server's configuration, because the server
// may have missed the entry that added the candidate (Raft thesis, section 4.1). Raft v1.7.3 refuses such votes,
// which can keep a majority from ever electing a leader. Raft uses the request's ID only for this membership check,
// and records the vote under the candidate's Addr. The ID can therefore be replaced with the ID of any voter.
//
// The sender is still known to be a member, because the port accepts only members (see package roster).
func bypassMembershipCheck(candidate *raft.RPCHeader, servers []raft.Server) {
	for _, s := range servers {
		if s.Suffrage == raft.Voter {
			candidate.ID = []byte(s.ID)
			return
		}
	}
}
