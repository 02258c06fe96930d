package cluster

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// A follower applies a commit index to its whole log. After the entries that it has confirmed, that
// log may have entries of an earlier leader that were never committed.
func TestFollowerIsToldToCommitOnlyWhatItHasConfirmed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sent := make(chan raft.AppendEntriesRequest, 10)
		news := newCommitNews(func() uint64 { return 9 }, func(_ raft.ServerID, _ raft.ServerAddress, args *raft.AppendEntriesRequest) {
			sent <- *args
		})
		defer news.close()
		done := news.appending("n2", "n2:7201", &raft.AppendEntriesRequest{
			Term: 3, PrevLogEntry: 4, PrevLogTerm: 1, LeaderCommitIndex: 4, Entries: []*raft.Log{{Index: 5, Term: 1}},
		})
		done(true)
		time.Sleep(time.Second) // virtual time
		if len(sent) != 1 {
			t.Fatalf("%d messages were sent, want 1", len(sent))
		}
		if got := <-sent; got.PrevLogEntry != 5 || got.LeaderCommitIndex != 5 {
			t.Errorf("the follower has confirmed entry 5, and is told to commit %d after entry %d", got.LeaderCommitIndex, got.PrevLogEntry)
		}
	})
}
