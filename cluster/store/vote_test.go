package store

import (
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// crashingStore simulates a crash by silently dropping all writes of the stable store after a set number.
type crashingStore struct {
	*raft.InmemStore
	writesLeft atomic.Int64
}

const plentyOfWrites = 100

func (s *crashingStore) hasCrashed() bool { return s.writesLeft.Load() < 0 }

func (s *crashingStore) Set(key, value []byte) error {
	if s.writesLeft.Add(-1) < 0 {
		return nil
	}
	return s.InmemStore.Set(key, value)
}

func (s *crashingStore) SetUint64(key []byte, value uint64) error {
	if s.writesLeft.Add(-1) < 0 {
		return nil
	}
	return s.InmemStore.SetUint64(key, value)
}

// stableOpener returns the stable store that a release passes to raft.
type stableOpener func(Store) (raft.StableStore, error)

// openAsPreviousRelease stores an abstention, and lets raft store its votes. test/compat tries the release itself.
func openAsPreviousRelease(s Store) (raft.StableStore, error) {
	term, err := readNumber(s.Stable, termKey)
	return s.Stable, errors.Join(err, s.Stable.Set([]byte(voteCandidateKey), []byte(noCandidate)), s.Stable.SetUint64([]byte(voteTermKey), term))
}

// voter is a raft node in term 1, in a cluster with the rivals "a" and "b". It must be used in a synctest bubble.
type voter struct {
	t      *testing.T
	disk   *crashingStore
	raft   *raft.Raft
	rivals *raft.InmemTransport
	votes  map[uint64]string // the candidate of each term whose vote has left the node
}

func newVoter(t *testing.T) *voter {
	v := &voter{t: t, disk: &crashingStore{InmemStore: raft.NewInmemStore()}, votes: map[uint64]string{}}
	v.disk.writesLeft.Store(plentyOfWrites)
	servers := []raft.Server{{ID: "me", Address: "me"}, {ID: "a", Address: "a"}, {ID: "b", Address: "b"}}
	mustSucceed(t, raft.BootstrapCluster(voterConfig(), v.disk, v.disk, raft.NewInmemSnapshotStore(), nil, raft.Configuration{Servers: servers}))
	return v
}

func voterConfig() *raft.Config {
	config := raft.DefaultConfig()
	config.LocalID, config.Logger = "me", hclog.NewNullLogger()
	config.HeartbeatTimeout, config.ElectionTimeout = time.Hour, time.Hour
	return config
}

// start runs the node until stop is called.
func (v *voter) start(open stableOpener) (stop func()) {
	v.disk.writesLeft.Store(plentyOfWrites)
	s := Store{Log: v.disk, Stable: v.disk, Snapshots: raft.NewInmemSnapshotStore()}
	stable, err := open(s)
	mustSucceed(v.t, err)
	_, me := raft.NewInmemTransport("me")
	_, v.rivals = raft.NewInmemTransport("a")
	v.rivals.Connect("me", me)
	me.Connect("a", v.rivals)
	v.raft, err = raft.NewRaft(voterConfig(), noopFSM{}, s.Log, stable, s.Snapshots, me)
	mustSucceed(v.t, err)
	return func() { mustSucceed(v.t, v.raft.Shutdown().Error()) }
}

// recordVote fails the test if the node has voted for another candidate in the term. A crashed node sends nothing, so
// its vote does not count.
func (v *voter) recordVote(term uint64, candidate string) {
	if v.disk.hasCrashed() {
		return
	}
	if earlier := v.votes[term]; earlier != "" && earlier != candidate {
		v.t.Errorf("the node has voted for %s and for %s in term %d", earlier, candidate, term)
	}
	v.votes[term] = candidate
}

// ask requests the vote for a candidate whose log ends at lastIndex, and reports whether it is granted.
func (v *voter) ask(candidate string, term, lastIndex uint64) bool {
	var resp raft.RequestVoteResponse
	mustSucceed(v.t, v.rivals.RequestVote("me", "me", &raft.RequestVoteRequest{
		RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, Addr: []byte(candidate)},
		Term:      term, LastLogTerm: 1, LastLogIndex: lastIndex,
	}, &resp))
	if resp.Granted {
		v.recordVote(term, candidate)
	}
	return resp.Granted
}

// stand makes the node a candidate, which votes for itself.
func (v *voter) stand() {
	request := &raft.TimeoutNowRequest{RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax}}
	mustSucceed(v.t, v.rivals.TimeoutNow("me", "me", request, new(raft.TimeoutNowResponse)))
	rpc := <-v.rivals.Consumer()
	rpc.Respond(&raft.RequestVoteResponse{}, nil)
	synctest.Wait()
	v.recordVote(rpc.Command.(*raft.RequestVoteRequest).Term, "me")
}

// waysToVote holds the two ways in which a node in term 2 votes in term 3.
var waysToVote = map[string]func(*voter){
	"for a rival": func(v *voter) { v.ask("b", 3, 1) },
	"for itself":  (*voter).stand,
}

// A node votes for "a" in term 2, and crashes during the election of term 3. It restarts with either release.
func TestCrashAtEachWriteOfElectionLeavesOneVotePerTerm(t *testing.T) {
	for change, releases := range map[string][2]stableOpener{
		"restart":  {Store.RaftStable, Store.RaftStable},
		"rollback": {Store.RaftStable, openAsPreviousRelease},
		"upgrade":  {openAsPreviousRelease, Store.RaftStable},
	} {
		for way, vote := range waysToVote {
			for writes := range int64(4) {
				t.Run(fmt.Sprintf("%s after %d writes of a vote %s", change, writes, way), func(t *testing.T) {
					synctest.Test(t, func(t *testing.T) {
						v := newVoter(t)
						stop := v.start(releases[0])
						if !v.ask("a", 2, 1) {
							t.Error("the first vote failed")
						}
						v.disk.writesLeft.Store(writes)
						vote(v)
						stop()

						defer v.start(releases[1])()
						v.ask("b", 2, 1)
						if v.ask("a", 3, 0) {
							t.Error("a candidate with an older log gets the vote")
						}
						v.ask("a", 3, 1)
						if !v.ask("a", 4, 1) {
							t.Error("the node does not vote in the next term")
						}
					})
				})
			}
		}
	}
}

func TestVoteCostsOneWriteAndBindsNodeForItsTerm(t *testing.T) {
	for way, vote := range waysToVote {
		synctest.Test(t, func(t *testing.T) {
			v := newVoter(t)
			defer v.start(Store.RaftStable)()
			v.disk.writesLeft.Store(2)
			v.ask("a", 2, 1)
			vote(v)
			if left := v.disk.writesLeft.Load(); left != 0 || v.votes[3] == "" {
				t.Errorf("%s: two elections took %d writes, and had the votes %v", way, 2-left, v.votes)
			}
			if v.ask("a", 3, 1) {
				t.Errorf("%s: a second candidate gets the vote", way)
			}
		})
	}
}

func TestOpenRefusesTermBelowThatOfEntry(t *testing.T) {
	f := newTestStore(t).addEntries(1, 2, 1).addEntries(3, 3, 5)
	f.must(errors.Join(f.Stable.SetUint64([]byte(termKey), 4), f.Close()))
	assertOpenFails(t, f.dir, "c/me", false, "its term is 4, but it has an entry of term 5")
}

// A deposed leader can send a snapshot that ends in its successor's term.
func TestOpenAcceptsTermBelowThatOfSnapshot(t *testing.T) {
	f := newTestStore(t).addEntries(1, 2, 1)
	f.addSnapshot(9, 5)
	f.must(errors.Join(f.Stable.SetUint64([]byte(termKey), 4), f.Close()))
	if _, err := openStore(t, f.dir, "c/me", false); err != nil {
		t.Error(err)
	}
}
