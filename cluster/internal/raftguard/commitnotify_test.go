package raftguard

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"moniker/transport/memnet"
)

// A follower applies a commit index to its whole log, which may end with uncommitted entries from an earlier leader.
// A notification must therefore cover only the entries that the follower has acknowledged.
func TestCommitNotificationCoversOnlyAcknowledgedEntries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sent := make(chan raft.AppendEntriesRequest, 10)
		notifier := newCommitNotifier(func() uint64 { return 9 }, func(_ raft.ServerID, _ raft.ServerAddress, args *raft.AppendEntriesRequest) {
			sent <- *args
		})
		defer notifier.close()
		done := notifier.beginAppend("n2", "n2:7201", &raft.AppendEntriesRequest{
			Term: 3, PrevLogEntry: 4, PrevLogTerm: 1, LeaderCommitIndex: 4, Entries: []*raft.Log{{Index: 5, Term: 1}},
		})
		done(true)
		synctest.Wait() // no time passes, because the notification waits for no timer
		if len(sent) != 1 {
			t.Fatalf("%d messages were sent, want 1", len(sent))
		}
		if got := <-sent; got.PrevLogEntry != 5 || got.LeaderCommitIndex != 5 {
			t.Errorf("the follower has confirmed entry 5, and is told to commit %d after entry %d", got.LeaderCommitIndex, got.PrevLogEntry)
		}
	})
}

// plainStream is a stream layer for raft without TLS.
type plainStream struct {
	net.Listener
	host *memnet.Host
}

func (s plainStream) Dial(address raft.ServerAddress, _ time.Duration) (net.Conn, error) {
	return s.host.Dial(context.Background(), string(address))
}

func TestCommitNotificationExcludesRejectedEntries(t *testing.T) {
	withFakeFollower(t, func(t *testing.T, f *fakeFollower) {
		var notified atomic.Uint64
		f.leader.notifier = newCommitNotifier(func() uint64 { return 9 }, func(_ raft.ServerID, _ raft.ServerAddress, args *raft.AppendEntriesRequest) {
			notified.Store(args.LeaderCommitIndex)
		})
		defer f.leader.notifier.close()
		for _, index := range []uint64{5, 6} {
			f.answers <- raft.RPCResponse{Response: &raft.AppendEntriesResponse{Term: 1, Success: index == 5}}
			args := &raft.AppendEntriesRequest{Term: 1, PrevLogEntry: index - 1, PrevLogTerm: 1, Entries: []*raft.Log{{Index: index, Term: 1}}}
			if err := f.leader.AppendEntries("n2", "n2:7201", args, new(raft.AppendEntriesResponse)); err != nil {
				t.Fatal(err)
			}
			synctest.Wait() // no time passes, because the notification waits for no timer
		}
		if got := notified.Load(); got != 5 {
			t.Errorf("the follower has stored entry 5 and refused entry 6, and is told to commit %d", got)
		}
	})
}
