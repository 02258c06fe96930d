package linear

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"moniker/cluster"
	"moniker/fsm/id"
	"moniker/test/support/long"
)

const (
	scriptClientID = 12    // follows the IDs of the random clients
	scriptedNick   = "zed" // no random client claims this nickname
	scriptTimeout  = 5 * time.Second
)

// script is a client that performs one operation at a time, so that scheduling does not change its results. Its
// methods return the ID of their operation, and abort the run if the operation has another outcome than intended.
type script struct {
	client
	leader, follower *hostNode
}

func newScript(w *testCluster) *script {
	s := &script{client: client{w: w, clientID: scriptClientID}, leader: w.leader()}
	s.follower = slices.DeleteFunc(w.allHosts(), func(h *hostNode) bool { return h == s.leader })[0]
	return s
}

// lastOp returns the ID of the script's newest operation, which must have the wanted outcome.
func (s *script) lastOp(want Outcome) int {
	var op Op
	s.w.rec.mu.Lock()
	for _, o := range s.w.rec.ops {
		if o.ClientID == s.clientID {
			op = *o
		}
	}
	s.w.rec.mu.Unlock()
	if op.Outcome != want {
		panic(abortReason(fmt.Sprintf("the script wants the outcome %v: %v", want, op)))
	}
	return op.ID
}

func (s *script) openSeat(identity id.Identity, h *hostNode) *recordingSeat {
	return s.w.openSeat(s.clientID, identity, h.currentProcess())
}

func (s *script) claim(seat *recordingSeat, name string, want Outcome) int {
	seat.claim(name, scriptTimeout)
	return s.lastOp(want)
}

func (s *script) post(seat *recordingSeat) int {
	done, _ := seat.post(s.nextMessage())
	select {
	case <-done:
	case <-time.After(scriptTimeout):
	}
	return s.lastOp(OK)
}

func (s *script) postStale(held cluster.Holding) int {
	s.postWithStaleSessionOrToken(s.leader.currentProcess(), held)
	return s.lastOp(Refused)
}

// leave ends the seat's session, which starts the grace period of its nickname.
func (s *script) leave(seat *recordingSeat) int {
	seat.leave(false, scriptTimeout)
	return s.lastOp(OK)
}

func (s *script) read() int {
	s.w.recordRead(s.clientID, s.leader.currentProcess(), s.w.readBarrier, scriptedNick)
	return s.lastOp(OK)
}

// scriptedOps holds the indexes in History.Ops of the operations that the saboteurs alter.
type scriptedOps struct {
	claim, post           int // the first owner claims scriptedNick and posts
	refusedClaim          int // a rival claims the held nickname
	rivalClaim, rivalPost int // the rival claims another nickname and posts
	leave, stalePost      int // the first owner's session ends, and is then used for a post
	readInGrace           int
	nextClaim             int // the rival claims scriptedNick through a follower, which then crashes
	readAfterOutage       int // a read after the follower's lease must have expired
}

// passOnNick takes scriptedNick through two owners. The first leaves, and the node of the second crashes.
func (at *scriptedOps) passOnNick(w *testCluster) {
	s := newScript(w)
	owner, rival := s.openSeat("SHA256:sam", s.leader), s.openSeat("SHA256:tom", s.follower)
	at.claim = s.claim(owner, scriptedNick, OK)
	at.post = s.post(owner)
	at.refusedClaim = s.claim(rival, scriptedNick, Refused)
	at.rivalClaim = s.claim(rival, "zoe", OK)
	at.rivalPost = s.post(rival)
	held := owner.seat.Holds()
	at.leave = s.leave(owner)
	at.stalePost = s.postStale(held)
	at.readInGrace = s.read()

	pause(grace + expirySlack)
	at.nextClaim = s.claim(rival, scriptedNick, OK)
	_, restart := w.crash(s.follower)
	pause(ttl + 3*expirySlack/2)
	s.read() // shows that the lease has expired
	pause(ttl + maxClusterTimeLead + time.Second)
	at.readAfterOutage = s.read()
	restart()
}

// recordedRun caches the run that the saboteurs alter.
var recordedRun struct {
	history *History
	ops     scriptedOps
}

// correctHistory returns a copy of a history without findings, in which passOnNick ran among the random clients.
func correctHistory(t *testing.T) (*History, scriptedOps) {
	t.Helper()
	long.SkipIfShort(t, "it simulates a cluster to test the checks")
	if recordedRun.history == nil {
		h := Run(t, Plan{Seed: 7, Nodes: 3, Script: recordedRun.ops.passOnNick, Length: 10 * time.Second, Steps: []Step{
			{At: 2 * time.Second, For: 8 * time.Second, Fault: "isolate leader"},
		}})
		if found := checkSabotaged(h); len(found) > 0 {
			t.Fatalf("errors were found in a correct history: %v", found)
		}
		recordedRun.history = h
	}
	c := *recordedRun.history
	c.Ops, c.FinalRoom, c.Applied, c.Samples = slices.Clone(c.Ops), slices.Clone(c.FinalRoom), slices.Clone(c.Applied), slices.Clone(c.Samples)
	for i := range c.Ops {
		c.Ops[i].ObservedNicks, c.Ops[i].Messages = slices.Clone(c.Ops[i].ObservedNicks), slices.Clone(c.Ops[i].Messages)
	}
	for i := range c.Applied {
		c.Applied[i].Messages = slices.Clone(c.Applied[i].Messages)
	}
	return &c, recordedRun.ops
}

// restoreOutdatedArchive restarts a node with a backup of its archive that is older than its snapshot. One seeded
// writer posts, edits and erases before and after the backup, so each run has the same commands in the same order.
func restoreOutdatedArchive(w *testCluster) {
	writer := w.archives.recorder.NewWriter(rand.New(rand.NewPCG(1, 1)))
	defer writer.Leave()
	write := func() {
		for range 100 {
			writer.DoRandom(w.leader().node)
		}
		pause(time.Second) // the archives store the changes
	}
	write()
	w.archives.backUpAll()
	write()
	w.runStep(Step{Fault: "snapshot", For: time.Second})
	w.runStep(Step{Fault: "archive put back", For: 100 * time.Millisecond, Seed: 1})
}
