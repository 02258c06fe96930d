package raftguard

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"moniker/cluster/internal/timing"
)

// newTunedFollower returns a follower with a running tuner. Its log ends in term 2, and its leader has timed out.
func newTunedFollower(t *testing.T) (*follower, *TimeoutTuner) {
	f := newFollower(t)
	f.installSnapshot(2)
	tuner := NewTimeoutTuner(f.raft, timing.New(), hclog.NewNullLogger())
	time.Sleep(time.Second) // virtual time
	go tuner.Run(t.Context())
	return f, tuner
}

func (f *follower) requestVote(term uint64) {
	f.mustSend(&raft.RequestVoteRequest{RPCHeader: headerFrom("n2"), Term: term, LastLogIndex: 10, LastLogTerm: 2}, nil)
}

func (f *follower) mustHaveTimeouts(when string, want time.Duration) {
	f.t.Helper()
	synctest.Wait()
	if c := f.raft.ReloadableConfig(); c.HeartbeatTimeout != want || c.ElectionTimeout != want {
		f.t.Errorf("%s, the timeouts are %v and %v, want %v", when, c.HeartbeatTimeout, c.ElectionTimeout, want)
	}
}

func TestTermsWithoutLeaderLengthenTimeouts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, _ := newTunedFollower(t)
		for _, step := range []struct {
			term uint64
			want time.Duration
		}{{3, time.Second}, {4, 2 * time.Second}, {5, 4 * time.Second}, {6, 4 * time.Second}, {1 << 62, 4 * time.Second}} {
			f.requestVote(step.term)
			time.Sleep(termPollInterval) // virtual time
			f.mustHaveTimeouts("without a leader", step.want)
		}
	})
}

func TestLeaderResetsTimeouts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, tuner := newTunedFollower(t)
		f.requestVote(9)
		time.Sleep(termPollInterval) // virtual time
		f.mustHaveTimeouts("without a leader", 4*time.Second)

		request := &raft.AppendEntriesRequest{RPCHeader: headerFrom("n2"), Term: 9}
		f.mustSend(request, nil)
		tuner.Wake()
		f.mustHaveTimeouts("after the first heartbeat", timing.FastTimeout)

		request.PrevLogEntry, request.PrevLogTerm = 10, 2
		request.Entries = []*raft.Log{{Index: 11, Term: 9, Type: raft.LogNoop}}
		f.mustSend(request, nil)
		time.Sleep(time.Second)
		tuner.Wake()
		f.mustHaveTimeouts("after that leader has failed", timing.FastTimeout)
	})
}

func TestIsolatedNodeKeepsShortTimeouts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, _ := newTunedFollower(t)
		time.Sleep(time.Minute) // virtual time
		f.mustHaveTimeouts("after a minute of failed pre-votes", timing.FastTimeout)
	})
}

func TestPreVoteForCurrentTermIsGrantedLate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, _ := newTunedFollower(t)
		f.requestVote(3)
		for term, want := range map[uint64]time.Duration{3: latePreVoteDelay, 4: 0} {
			began := time.Now()
			answer := f.mustSend(&raft.RequestPreVoteRequest{RPCHeader: headerFrom("n1"), Term: term, LastLogIndex: 10, LastLogTerm: 2}, nil)
			if took := time.Since(began); took != want || !answer.(*raft.RequestPreVoteResponse).Granted {
				t.Errorf("in term 3, a pre-vote for term %d gets %+v after %v, want a grant after %v", term, answer, took, want)
			}
		}
	})
}
