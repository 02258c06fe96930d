package raftguard

import (
	"errors"
	"io"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"moniker/transport/memnet"
)

// fakeFollower answers the appends of a leader's Transport, and counts those that arrive.
type fakeFollower struct {
	leader   *Transport
	received atomic.Int64
	answers  chan raft.RPCResponse // if it is empty, a request is accepted
}

// withFakeFollower runs test in a synctest bubble.
func withFakeFollower(t *testing.T, test func(*testing.T, *fakeFollower)) {
	synctest.Test(t, func(t *testing.T) {
		host := memnet.New().Host("n2")
		ln, err := host.Listen("n2:7201")
		if err != nil {
			t.Fatal(err)
		}
		both := raft.NewNetworkTransport(plainStream{ln, host}, 0, time.Second, io.Discard) // serves as both the leader's and the follower's transport
		defer both.Close()
		f := &fakeFollower{answers: make(chan raft.RPCResponse, 1), leader: &Transport{
			NetworkTransport: both, mayLead: func() error { return nil }, term: func() uint64 { return 1 },
			addressChanges: newAddressChangeGuard(), disk: stallFor(t.Context(), 0),
			heartbeats: newHeartbeatSender(t.Context(), func() time.Duration { return 0 }),
			backoff:    newAppendBackoff(t.Context(), func(raft.ServerID, uint64) bool { return false }),
			notifier:   newCommitNotifier(func() uint64 { return 0 }, nil),
		}}
		defer f.leader.notifier.close()
		go func() {
			for {
				select {
				case rpc := <-both.Consumer():
					f.answer(rpc)
				case <-t.Context().Done():
					return
				}
			}
		}()
		test(t, f)
	})
}

func (f *fakeFollower) answer(rpc raft.RPC) {
	f.received.Add(1)
	select {
	case a := <-f.answers:
		rpc.Respond(a.Response, a.Error)
	default:
		rpc.Respond(&raft.AppendEntriesResponse{Term: 1, Success: true}, nil)
	}
}

// send sends a request as raft would, and reports whether it has reached the follower and whether raft sees a success.
func (f *fakeFollower) send(to raft.ServerID, args raft.AppendEntriesRequest) (arrived, succeeded bool) {
	before := f.received.Load()
	var resp raft.AppendEntriesResponse
	err := f.leader.AppendEntries(to, "n2:7201", &args, &resp)
	return f.received.Load() > before, err == nil && resp.Success
}

// idleAppend returns what raft sends after each CommitTimeout.
func idleAppend() raft.AppendEntriesRequest {
	return raft.AppendEntriesRequest{Term: 1, PrevLogEntry: 5, PrevLogTerm: 1, LeaderCommitIndex: 4}
}

func TestIdleLeaderSendsOneEmptyAppendPerSecond(t *testing.T) {
	withFakeFollower(t, func(t *testing.T, f *fakeFollower) {
		for i := range 30 {
			if arrived, succeeded := f.send("n2", idleAppend()); arrived != (i%10 == 0) || !succeeded {
				t.Errorf("append %d: arrived %v, succeeded %v", i, arrived, succeeded)
			}
			f.send("n2", raft.AppendEntriesRequest{Term: 1})
			time.Sleep(100 * time.Millisecond) // virtual time
		}
	})
}

func TestAppendThatDiffersFromLastReachesFollower(t *testing.T) {
	for name, change := range map[string]func(*raft.AppendEntriesRequest){
		"an entry":         func(a *raft.AppendEntriesRequest) { a.Entries = []*raft.Log{{Index: 6, Term: 1}} },
		"the term":         func(a *raft.AppendEntriesRequest) { a.Term++ },
		"the last entry":   func(a *raft.AppendEntriesRequest) { a.PrevLogEntry++ },
		"the commit index": func(a *raft.AppendEntriesRequest) { a.LeaderCommitIndex++ },
	} {
		withFakeFollower(t, func(t *testing.T, f *fakeFollower) {
			args := idleAppend()
			f.send("n2", args)
			if arrived, _ := f.send("n3", args); !arrived {
				t.Error("one follower's response was used for another")
			}
			change(&args)
			if arrived, _ := f.send("n2", args); !arrived {
				t.Errorf("an append that differs in %s was not sent", name)
			}
			if arrived, _ := f.send("n2", args); arrived != (len(args.Entries) > 0) {
				t.Errorf("its repetition with %d entries: arrived %v", len(args.Entries), arrived)
			}
		})
	}
}

func TestEmptyAppendReachesFollowerAfterAnyFailure(t *testing.T) {
	laterAppend, appendWithEntry := idleAppend(), idleAppend()
	laterAppend.LeaderCommitIndex++
	appendWithEntry.Entries = []*raft.Log{{Index: 6, Term: 1}}
	for request, args := range map[string]raft.AppendEntriesRequest{"a heartbeat": {Term: 1}, "an empty append": laterAppend, "an entry": appendWithEntry} {
		for failure, answer := range map[string]raft.RPCResponse{
			"failed":      {Response: &raft.AppendEntriesResponse{}, Error: errors.New("gone")},
			"was refused": {Response: &raft.AppendEntriesResponse{Term: 2}},
		} {
			withFakeFollower(t, func(t *testing.T, f *fakeFollower) {
				for _, next := range []raft.AppendEntriesRequest{idleAppend(), laterAppend} {
					f.send("n2", idleAppend())
					f.answers <- answer
					f.send("n2", args)
					if arrived, _ := f.send("n2", next); !arrived {
						t.Errorf("%s %s, and the next append was not sent", request, failure)
					}
				}
			})
		}
	}
}
