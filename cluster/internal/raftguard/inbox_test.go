package raftguard

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"moniker/cluster/internal/replica"
	"moniker/cluster/internal/timing"
	"moniker/fsm"
)

// follower is a real raft instance that receives its requests through an inbox. The test plays the roles of leader
// and candidates.
type follower struct {
	*raft.InmemTransport
	t            *testing.T
	raft         *raft.Raft
	inbox        *inbox
	network      chan raft.RPC
	restores     int
	restoreDelay time.Duration // how long a restore takes
	restoreErr   error
	running      context.Context // canceled with the error when the inbox halts the node
}

func (f *follower) Consumer() <-chan raft.RPC         { return f.inbox.raft }
func (*follower) Apply(*raft.Log) any                 { return nil }
func (*follower) Snapshot() (raft.FSMSnapshot, error) { return nil, io.EOF }
func (f *follower) Restore(io.ReadCloser) error {
	time.Sleep(f.restoreDelay) // virtual time
	f.restores++
	return f.restoreErr
}

func newFollower(t *testing.T) *follower {
	f := &follower{t: t, network: make(chan raft.RPC)}
	_, f.InmemTransport = raft.NewInmemTransport("me")
	f.inbox = &inbox{
		network: f.network, raft: make(chan raft.RPC), localWork: make(chan func()), log: hclog.NewNullLogger(),
		timedOutLeader: func() raft.ServerAddress { return "" }, timing: timing.New(), snapshots: newSnapshotLock(),
		term:    func() uint64 { return f.raft.CurrentTerm() },
		applied: func() uint64 { return f.raft.AppliedIndex() },
		servers: func() []raft.Server { return f.raft.GetConfiguration().Configuration().Servers },
	}
	config, log := raftConfig("me", hclog.NewNullLogger()), raft.NewInmemStore()
	var err error
	if f.raft, err = raft.NewRaft(config, f, log, log, raft.NewInmemSnapshotStore(), f); err != nil {
		t.Fatal(err)
	}
	f.running, f.inbox.halt = context.WithCancelCause(t.Context())
	go f.inbox.run(t.Context())
	t.Cleanup(func() { _ = f.raft.Shutdown().Error() })
	return f
}

func headerFrom(node string) raft.RPCHeader {
	return raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(node), Addr: []byte(node)}
}

// encodeConfiguration encodes a raft configuration with the given number of voters, including this node.
func encodeConfiguration(voters int) []byte {
	c := raft.Configuration{Servers: []raft.Server{{ID: "me", Address: "me"}}}
	for i := 1; i < voters; i++ {
		c.Servers = append(c.Servers, raft.Server{ID: raft.ServerID(fmt.Sprint("n", i)), Address: raft.ServerAddress(fmt.Sprint("n", i))})
	}
	return raft.EncodeConfiguration(c)
}

func (f *follower) send(command any, body io.Reader) raft.RPCResponse {
	answers := make(chan raft.RPCResponse, 1)
	f.network <- raft.RPC{Command: command, Reader: body, RespChan: answers}
	return <-answers
}

// mustSend sends a request and returns the response. It fails the test on an error.
func (f *follower) mustSend(command any, body io.Reader) any {
	answer := f.send(command, body)
	if answer.Error != nil {
		f.t.Error(answer.Error)
	}
	return answer.Response
}

// appendEntries sends entries prev+1 through last and reports whether they were accepted. Entry 11 is a configuration
// with five voters.
func (f *follower) appendEntries(prev, last, commit uint64) bool {
	req := &raft.AppendEntriesRequest{RPCHeader: headerFrom("n1"), Term: 2, PrevLogEntry: prev, PrevLogTerm: 2, LeaderCommitIndex: commit}
	for i := prev + 1; i <= last; i++ {
		e := &raft.Log{Index: i, Term: 2}
		if i == 11 {
			e.Type, e.Data = raft.LogConfiguration, encodeConfiguration(5)
		}
		req.Entries = append(req.Entries, e)
	}
	return f.mustSend(req, nil).(*raft.AppendEntriesResponse).Success
}

// installSnapshot sends a snapshot with three voters that ends at entry 10.
func (f *follower) installSnapshot(term uint64) *raft.InstallSnapshotResponse {
	return f.installSnapshotAtIndex(10, term, 3)
}

func (f *follower) installSnapshotAtIndex(last, term uint64, voters int) *raft.InstallSnapshotResponse {
	return f.mustSend(f.snapshotRequest(last, term, voters)).(*raft.InstallSnapshotResponse)
}

func (f *follower) snapshotRequest(last, term uint64, voters int) (*raft.InstallSnapshotRequest, io.Reader) {
	var data bytes.Buffer
	if err := replica.WriteSnapshot(&data, fsm.New().Image()); err != nil {
		f.t.Error(err)
	}
	return &raft.InstallSnapshotRequest{
		RPCHeader: headerFrom("n1"), SnapshotVersion: 1, Term: term, LastLogIndex: last, LastLogTerm: 2,
		Configuration: encodeConfiguration(voters), ConfigurationIndex: 1, Size: int64(data.Len()),
	}, &data
}

func TestFollowerSkipsSnapshotThatItsLogAlreadyCovers(t *testing.T) {
	for _, c := range []struct {
		what             string
		before           func(*follower)
		restores, voters int
	}{
		{"the log ends before it", func(f *follower) { f.appendEntries(0, 9, 9) }, 1, 3},
		{"it was installed, and nothing since", func(f *follower) { f.installSnapshot(2) }, 1, 3},
		{"it was installed, and a configuration is not committed yet", func(f *follower) { f.installSnapshot(2); f.appendEntries(10, 11, 10) }, 1, 5},
		{"it was installed, and more is applied", func(f *follower) { f.installSnapshot(2); f.appendEntries(10, 12, 12) }, 1, 5},
		{"the log has it, and nothing is applied", func(f *follower) { f.appendEntries(0, 11, 0) }, 0, 5},
	} {
		t.Run(c.what, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFollower(t)
				c.before(f)
				if !f.installSnapshot(2).Success {
					t.Error("the leader would send it again")
				}
				if voters := len(f.inbox.servers()); f.restores != c.restores || voters != c.voters {
					t.Errorf("%d snapshots were restored, and there are %d voters", f.restores, voters)
				}
				if old := f.installSnapshot(1); old.Success || old.Term != 2 {
					t.Errorf("a deposed leader gets %+v", old)
				}
			})
		})
	}
}

// When a restore fails, the store has already discarded the log. The node must halt, because raft would panic when it
// tried to apply a discarded entry.
func TestFailedRestoreHaltsNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFollower(t)
		f.restoreErr = errors.New("too many open files")
		go f.send(f.snapshotRequest(10, 2, 3))
		synctest.Wait()
		select {
		case f.network <- raft.RPC{Command: &raft.AppendEntriesRequest{RPCHeader: headerFrom("n1")}, RespChan: make(chan raft.RPCResponse, 1)}:
			t.Error("raft gets another request while the node ends")
		default:
		}
		if cause := fmt.Sprint(context.Cause(f.running)); !strings.Contains(cause, f.restoreErr.Error()) {
			t.Errorf("the node ends with: %s", cause)
		}
	})
}

func TestIncompleteSnapshotDoesNotHaltNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFollower(t)
		req, data := f.snapshotRequest(10, 2, 3)
		req.Size++
		if err := f.send(req, data).Error; err == nil || f.running.Err() != nil {
			t.Errorf("the leader gets %v, and the node ends with %v", err, context.Cause(f.running))
		}
	})
}

// While raft is installing a snapshot with seven voters, a stale request with an older, smaller configuration
// arrives.
func TestStaleRequestDuringSnapshotInstallCausesNoRollback(t *testing.T) {
	for what, late := range map[string]func(*follower){
		"an older snapshot": func(f *follower) { f.installSnapshot(2) },
		"the first entries": func(f *follower) { f.appendEntries(0, 11, 0) },
	} {
		synctest.Test(t, func(t *testing.T) {
			f := newFollower(t)
			f.restoreDelay = time.Second
			go f.installSnapshotAtIndex(20, 2, 7)
			synctest.Wait()
			late(f)
			if voters := len(f.inbox.servers()); voters != 7 || f.raft.AppliedIndex() != 20 {
				t.Errorf("after %s there are %d voters, and entry %d is applied", what, voters, f.raft.AppliedIndex())
			}
		})
	}
}

func TestIncomingSnapshotWaitsForLocalSnapshotWithoutBlockingVotes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFollower(t)
		f.inbox.snapshots.tryLock()
		go f.installSnapshot(2)
		synctest.Wait()
		vote := f.mustSend(&raft.RequestVoteRequest{RPCHeader: headerFrom("n1"), Term: 2}, nil)
		if !vote.(*raft.RequestVoteResponse).Granted || f.raft.AppliedIndex() != 0 {
			t.Errorf("the vote is %+v, and entry %d is applied", vote, f.raft.AppliedIndex())
		}
		if err := f.inbox.snapshots.lock(t.Context()); !errors.Is(err, errSnapshotPending) {
			t.Errorf("a second snapshot gets: %v", err)
		}

		f.restoreDelay = time.Second
		f.inbox.snapshots.unlock()
		synctest.Wait()
		if _, err := (lockingFSM{snapshots: f.inbox.snapshots}).Snapshot(); err == nil {
			t.Error("the node begins a snapshot during the install")
		}
		time.Sleep(2 * f.restoreDelay) // virtual time
		if f.raft.AppliedIndex() != 10 || !f.inbox.snapshots.tryLock() {
			t.Error("the snapshot was not installed, or still holds the lock")
		}
	})
}

// A leader that has missed the answer to a snapshot may send entries that the snapshot has replaced.
func TestAppendOverlappingSnapshotIsAccepted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFollower(t)
		f.installSnapshot(2)
		for _, last := range []uint64{7, 10, 12} {
			if !f.appendEntries(5, last, last) || f.raft.LastIndex() != max(last, 10) || f.raft.AppliedIndex() != max(last, 10) {
				t.Errorf("after entries 6 to %d the log ends at %d, and %d is applied", last, f.raft.LastIndex(), f.raft.AppliedIndex())
			}
		}
	})
}

func TestCandidateOutsideConfigurationGetsVoteIfLogIsUpToDate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFollower(t)
		f.installSnapshot(2)
		time.Sleep(time.Second) // virtual time; the follower times out and forgets the leader
		for _, c := range []struct {
			candidate     string
			last          uint64
			preVote, vote bool
		}{{"behind", 9, false, false}, {"ahead", 12, true, true}, {"second", 12, true, false}} {
			preVote := f.mustSend(&raft.RequestPreVoteRequest{RPCHeader: headerFrom(c.candidate), Term: 3, LastLogIndex: c.last, LastLogTerm: 2}, nil)
			vote := f.mustSend(&raft.RequestVoteRequest{RPCHeader: headerFrom(c.candidate), Term: 3, LastLogIndex: c.last, LastLogTerm: 2}, nil)
			if preVote.(*raft.RequestPreVoteResponse).Granted != c.preVote || vote.(*raft.RequestVoteResponse).Granted != c.vote {
				t.Errorf("%s gets %+v and %+v", c.candidate, preVote, vote)
			}
		}
	})
}

func TestStalledRequestClosesConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		near, far := net.Pipe()
		conn := &requestConn{Conn: near, closed: func() {}}
		ctx, closed := context.WithCancel(t.Context())
		go func() { // answers requests of two bytes
			defer closed()
			for request := make([]byte, 2); ; {
				if _, err := io.ReadFull(conn, request); err != nil {
					return
				}
				conn.Write(request[:1])
			}
		}()
		for range 2 {
			time.Sleep(time.Hour) // virtual time
			far.Write([]byte{1})
			time.Sleep(stallLimit - time.Second)
			far.Write([]byte{2})
			if _, err := far.Read(make([]byte, 1)); err != nil {
				t.Fatalf("an idle connection or a slow request gets: %v", err)
			}
		}
		far.Write([]byte{1})
		time.Sleep(stallLimit + time.Second)
		if ctx.Err() == nil {
			t.Error("half a request is still awaited")
			far.Close()
		}
	})
}

func TestCampaigningNodeRejectsPreVotes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFollower(t)
		f.installSnapshot(2)
		grants := func() bool {
			req := &raft.RequestPreVoteRequest{RPCHeader: headerFrom("n2"), Term: f.raft.CurrentTerm() + 1, LastLogIndex: 10, LastLogTerm: 2}
			return f.mustSend(req, nil).(*raft.RequestPreVoteResponse).Granted
		}
		trans := &Transport{inbox: f.inbox, timing: timing.New()}
		if trans.Campaign(t.Context(), func() bool { return false }) || f.raft.State() != raft.Follower {
			t.Fatal("it stands although that is not due")
		}
		if !trans.Campaign(t.Context(), func() bool { return true }) || grants() {
			t.Error("it does not stand, or grants a pre-vote meanwhile")
		}
		time.Sleep(timing.FastTimeout) // virtual time
		if !grants() {
			t.Error("it refuses pre-votes after its election has failed")
		}
	})
}

func TestNodeGrantsVotesAfterItsLeaderTimesOut(t *testing.T) {
	for _, lost := range []raft.ServerAddress{"", "n1"} {
		synctest.Test(t, func(t *testing.T) {
			f := newFollower(t)
			f.inbox.timedOutLeader = func() raft.ServerAddress { return lost }
			f.installSnapshot(2)
			preVote := f.mustSend(&raft.RequestPreVoteRequest{RPCHeader: headerFrom("n2"), Term: 3, LastLogIndex: 10, LastLogTerm: 2}, nil)
			vote := f.mustSend(&raft.RequestVoteRequest{RPCHeader: headerFrom("n2"), Term: 3, LastLogIndex: 10, LastLogTerm: 2}, nil)
			if want := lost != ""; preVote.(*raft.RequestPreVoteResponse).Granted != want || vote.(*raft.RequestVoteResponse).Granted != want {
				t.Errorf("with the lost leader %q, a candidate gets %+v and %+v", lost, preVote, vote)
			}
		})
	}
}
