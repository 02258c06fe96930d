package linear

import (
	"slices"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"moniker/cluster"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/test/sim"
	"moniker/test/support/ledger"
	"moniker/test/support/ledger/faulty"
	"moniker/test/support/long"
)

// correctHistories caches recorded histories by seed. Their content varies, because the clients'
// timing depends on the machine.
var correctHistories = map[uint64]*History{}

// A test that needs more than one history takes them from consecutive seeds.
const (
	firstHistorySeed = 7
	numHistories     = 8
)

// correctHistory returns a copy of a correct history in which two nodes were unreachable until their leases expired.
func correctHistory(t *testing.T) *History { return correctHistoryForSeed(t, firstHistorySeed) }

func correctHistoryForSeed(t *testing.T, seed uint64) *History {
	t.Helper()
	long.SkipIfShort(t, "it simulates a cluster to test the checks")
	h := correctHistories[seed]
	for try := 0; h == nil; try++ {
		made := Run(t, Plan{Seed: seed, Nodes: 3, Length: 40 * time.Second, Steps: []Step{
			{At: time.Second, For: 16 * time.Second, Fault: "crash", Seed: 3},
			{At: 19 * time.Second, For: 8 * time.Second, Fault: "isolate leader", Seed: 4},
			{At: 30 * time.Second, For: 2 * time.Second, Fault: "flap", Seed: 5},
		}})
		found := runCheckers(made, "names")
		switch decided := func(f Finding) bool { return !f.Undecided }; {
		case len(found) == 0:
			h, correctHistories[seed] = made, made
		case slices.ContainsFunc(found, decided):
			t.Fatalf("errors were found in a correct history: %v", found)
		case try == 3:
			t.Fatalf("no correct history could be decided in time: %v", found)
		}
	}
	c := *h
	c.Ops, c.FinalRoom = slices.Clone(h.Ops), slices.Clone(h.FinalRoom)
	for i := range c.Ops {
		c.Ops[i].ObservedNicks, c.Ops[i].Messages = slices.Clone(c.Ops[i].ObservedNicks), slices.Clone(c.Ops[i].Messages)
	}
	c.Applied = slices.Clone(h.Applied)
	for i := range c.Applied {
		c.Applied[i].Messages = slices.Clone(c.Applied[i].Messages)
	}
	return &c
}

// shortSearchTimeout returns porcupine's time limit for one nickname in these tests. A search usually takes a tenth
// of a second, so recording another history is faster than waiting for a slow search.
func shortSearchTimeout() time.Duration {
	if long.Race {
		return searchTimeout
	}
	return searchTimeout / 4
}

// runCheckers runs the checkers on a history. It skips porcupine's slow search unless the checker under test is
// "names".
func runCheckers(h *History, checker string) []Finding {
	found := checkWithoutPorcupine(h)
	if checker == "names" && h.Complete {
		found = append(found, checkOwnership(h, shortSearchTimeout())...)
	}
	return found
}

// detectsViolation reports whether the named checker finds a violation in the history. undecided is true if the
// checker found nothing but its search timed out.
func detectsViolation(t *testing.T, h *History, checker string) (found, undecided bool) {
	t.Helper()
	for _, f := range runCheckers(h, checker) {
		switch {
		case f.Checker != checker:
		case f.Undecided:
			undecided = true
		default:
			t.Log("found as expected:", f)
			return true, false
		}
	}
	return false, undecided
}

// mustDetect fails unless the checker finds an error in the history.
func mustDetect(t *testing.T, h *History, checker string) {
	t.Helper()
	if found, undecided := detectsViolation(t, h, checker); !found {
		t.Errorf("%s found no error (undecided: %t); other findings: %v", checker, undecided, checkWithoutPorcupine(h))
	}
}

// mustDetectInSomeHistory fails unless the checker finds an error in at least one of several sabotaged histories. Use
// it for bugs that are not observable in every history.
func mustDetectInSomeHistory(t *testing.T, checker string, sabotage func(*History)) {
	t.Helper()
	long.Only(t, "it plays many seeds")
	timeouts := 0
	for seed := range uint64(numHistories) {
		h := correctHistoryForSeed(t, firstHistorySeed+seed)
		sabotage(h)
		found, undecided := detectsViolation(t, h, checker)
		if found {
			return
		}
		if undecided {
			timeouts++
		}
	}
	t.Errorf("%s found no error in %d histories, of which %d were undecided", checker, numHistories, timeouts)
}

// mustDetectOwnershipViolation applies sabotage to a correct history and fails the test unless porcupine finds a
// violation. If porcupine times out, it tries again with another history.
func mustDetectOwnershipViolation(t *testing.T, sabotage func(*History)) {
	t.Helper()
	for seed := range uint64(numHistories) {
		h := correctHistoryForSeed(t, firstHistorySeed+seed)
		sabotage(h)
		found, undecided := detectsViolation(t, h, "names")
		if found {
			return
		}
		if !undecided {
			t.Fatal("names found no error")
		}
	}
	t.Errorf("none of %d histories could be decided in time", numHistories)
}

// middleMatchingOp returns the operation in the middle of all operations that satisfy match.
func middleMatchingOp(t *testing.T, h *History, match func(*Op) bool) *Op {
	t.Helper()
	var all []*Op
	for i := range h.Ops {
		if match(&h.Ops[i]) {
			all = append(all, &h.Ops[i])
		}
	}
	if len(all) == 0 {
		t.Fatal("the history has no operation that fits")
	}
	return all[len(all)/2]
}

func isAcceptedPost(op *Op) bool { return op.Kind == Post && op.Outcome == OK }

// TestSaboteurIsCaughtReadingStaleState records a run in which clients read from partitioned nodes without a read
// barrier. The checkers must detect the stale reads.
func TestSaboteurIsCaughtReadingStaleState(t *testing.T) {
	long.Only(t, "it simulates a cluster to test the checks")
	h := Run(t, Plan{Seed: 11, Nodes: 3, Length: 30 * time.Second, StaleReads: true, Steps: []Step{
		{At: time.Second, For: 6 * time.Second, Fault: "isolate", Seed: 1},
		{At: 9 * time.Second, For: 6 * time.Second, Fault: "isolate leader", Seed: 2},
		{At: 17 * time.Second, For: 8 * time.Second, Fault: "crash", Seed: 3},
	}})
	mustDetect(t, h, "room")
	// There is no other history to fall back on, so the search gets the full timeout.
	found := checkOwnership(h, searchTimeout)
	if !slices.ContainsFunc(found, func(f Finding) bool { return !f.Undecided }) {
		t.Errorf("names found no error: %v", found)
	}
}

func TestSaboteurIsCaughtLosingAcceptedPost(t *testing.T) {
	h := correctHistory(t)
	op := middleMatchingOp(t, h, isAcceptedPost)
	lost := func(l Message) bool { return l.Text == op.Text }
	h.FinalRoom = slices.DeleteFunc(h.FinalRoom, lost)
	for i := range h.Applied {
		h.Applied[i].Messages = slices.DeleteFunc(h.Applied[i].Messages, lost)
	}
	mustDetect(t, h, "room")
}

func TestSaboteurIsCaughtLosingPostOnOneReplica(t *testing.T) {
	h := correctHistory(t)
	read := middleMatchingOp(t, h, func(op *Op) bool { return len(op.Messages) == inMemoryMessages })
	read.Messages = slices.Delete(read.Messages, 3, 4)
	mustDetect(t, h, "room")
}

// TestSaboteurIsCaughtUsingFaultyArchiveStores records a real run for each faulty archive store. In each run, a node
// restarts with an archive backup that is older than its snapshot.
func TestSaboteurIsCaughtUsingFaultyArchiveStores(t *testing.T) {
	long.Only(t, "it simulates a cluster for each faulty archive")
	for name, c := range map[string]struct {
		wrap       func(cluster.ArchiveStore) cluster.ArchiveStore
		invariants []string
	}{
		"drops rows":             {faulty.DropsRows, []string{ledger.Kept}},
		"keeps older":            {faulty.IgnoresRevisions, []string{ledger.Kept, ledger.Erased}},
		"ignores erasures":       {faulty.IgnoresErasures, []string{ledger.Erased}},
		"fills with nothing":     {faulty.BackfillsWithoutRows, []string{ledger.Kept}},
		"fills without erasures": {faulty.BackfillsWithoutErasures, []string{ledger.Erased}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h := Run(t, Plan{Seed: 5, Nodes: 3, Length: 9 * time.Second, WrapArchive: c.wrap, Steps: []Step{
				{At: 7 * time.Second, Fault: "snapshot"},
				{At: 8 * time.Second, For: 100 * time.Millisecond, Fault: "archive put back", Seed: 1},
			}})
			for _, invariant := range c.invariants {
				if found := checkArchives(h); !slices.Contains(failedCheckers(found), invariant) {
					t.Errorf("%q is not found broken: %v", invariant, found)
				}
			}
		})
	}
}

func TestSaboteurRunWithoutArchiveReadsIsInconclusive(t *testing.T) {
	h := correctHistory(t)
	h.Archives.Looks = nil
	mustDetect(t, h, "effort")
}

func TestSaboteurIsCaughtDuplicatingPost(t *testing.T) {
	h := correctHistory(t)
	l := h.FinalRoom[len(h.FinalRoom)/2]
	l.ID = h.FinalRoom[len(h.FinalRoom)-1].ID
	l.ID.Sub++
	h.FinalRoom = append(h.FinalRoom, l)
	mustDetect(t, h, "room")
}

func TestSaboteurIsCaughtSwappingPostsOnOneNode(t *testing.T) {
	h := correctHistory(t)
	lines := h.Applied[1].Messages
	lines[3], lines[4] = lines[4], lines[3]
	mustDetect(t, h, "room")
}

// TestSaboteurIsCaughtSwappingPostsOnAllNodes swaps two messages on every node, so that only the real-time order of
// the posts reveals the error.
func TestSaboteurIsCaughtSwappingPostsOnAllNodes(t *testing.T) {
	h := correctHistory(t)
	i := slices.IndexFunc(h.FinalRoom, func(l Message) bool {
		op := middleMatchingOp(t, h, func(op *Op) bool { return op.Kind == Post && op.Text == l.Text })
		next := slices.IndexFunc(h.Ops, func(o Op) bool {
			return o.Kind == Post && o.Outcome == OK && o.Call > op.Return && o.Identity != op.Identity && o.Text == messageAfter(h, l).Text
		})
		return op.Outcome == OK && next >= 0
	})
	a, b := h.FinalRoom[i], h.FinalRoom[i+1]
	swap := func(l *Message) {
		switch l.Text {
		case a.Text:
			*l = Message{a.ID, b.Identity, b.Nick, b.Text}
		case b.Text:
			*l = Message{b.ID, a.Identity, a.Nick, a.Text}
		}
	}
	for i := range h.FinalRoom {
		swap(&h.FinalRoom[i])
	}
	for _, segment := range h.Applied {
		for i := range segment.Messages {
			swap(&segment.Messages[i])
		}
	}
	for i := range h.Ops {
		for j := range h.Ops[i].Messages {
			swap(&h.Ops[i].Messages[j])
		}
		switch op := &h.Ops[i]; op.Text {
		case a.Text:
			op.Event = b.ID
		case b.Text:
			op.Event = a.ID
		}
	}
	mustDetect(t, h, "room")
}

// messageAfter returns the message that follows l in the room, or l if it is the last message.
func messageAfter(h *History, l Message) Message {
	i := slices.Index(h.FinalRoom, l)
	return h.FinalRoom[min(i+1, len(h.FinalRoom)-1)]
}

func TestSaboteurIsCaughtGrantingNickToSecondUser(t *testing.T) {
	mustDetectOwnershipViolation(t, func(h *History) {
		op := middleMatchingOp(t, h, func(op *Op) bool {
			return op.Kind == Claim && op.Code == fsm.Taken && len(op.ObservedNicks) == 1 && op.ObservedNicks[0].State == lease.Held
		})
		op.Outcome, op.Code, op.ObservedNicks, op.Token = OK, 0, nil, 1_000_000
	})
}

// findOwnerChange returns a granted claim of a nickname that another identity owned before, and the previous owner's
// token.
func findOwnerChange(t *testing.T, h *History) (op *Op, before id.Token) {
	t.Helper()
	op = middleMatchingOp(t, h, func(op *Op) bool { return op.Kind == Claim && op.Outcome == OK && previousToken(h, *op) != 0 })
	return op, previousToken(h, *op)
}

// previousToken returns the token of the grant that preceded op for the same nickname. It returns zero if there is no
// such grant or if it went to the same identity.
func previousToken(h *History, op Op) (token id.Token) {
	var who id.Identity
	for _, o := range h.Ops {
		if o.Kind == Claim && o.Outcome == OK && o.Name == op.Name && o.Token < op.Token && o.Token > token {
			token, who = o.Token, o.Identity
		}
	}
	if who == op.Identity {
		return 0
	}
	return token
}

// replaceTokens replaces tokens in all operations.
func replaceTokens(h *History, replacements map[id.Token]id.Token) {
	change := func(t *id.Token) {
		if to, ok := replacements[*t]; ok {
			*t = to
		}
	}
	for i := range h.Ops {
		change(&h.Ops[i].Token)
		for j := range h.Ops[i].ObservedNicks {
			change(&h.Ops[i].ObservedNicks[j].Token)
		}
	}
}

func TestSaboteurIsCaughtReusingFencingToken(t *testing.T) {
	mustDetectOwnershipViolation(t, func(h *History) {
		op, before := findOwnerChange(t, h)
		replaceTokens(h, map[id.Token]id.Token{op.Token: before})
		mustDetect(t, h, "tokens")
	})
}

// TestSaboteurIsCaughtGrantingFencingTokensOutOfOrder swaps the tokens of two nicknames. The tokens of each nickname
// remain in order, so only a comparison across nicknames reveals the error.
func TestSaboteurIsCaughtGrantingFencingTokensOutOfOrder(t *testing.T) {
	h := correctHistory(t)
	first := middleMatchingOp(t, h, func(op *Op) bool { return op.Kind == Claim && op.Outcome == OK })
	later := middleMatchingOp(t, h, func(op *Op) bool {
		return op.Kind == Claim && op.Outcome == OK && op.Name != first.Name && op.Token > first.Token+3
	})
	replaceTokens(h, map[id.Token]id.Token{first.Token: later.Token, later.Token: first.Token})
	mustDetect(t, h, "tokens")
}

// TestSaboteurIsCaughtExpiringLeasesEarly gives the checker a longer TTL or grace period than the cluster used, so that
// expiries appear to be early.
func TestSaboteurIsCaughtExpiringLeasesEarly(t *testing.T) {
	mustDetectInSomeHistory(t, "names", func(h *History) { h.TTL = 5 * time.Second })
	mustDetectInSomeHistory(t, "names", func(h *History) { h.Grace = 4 * time.Second })
}

func TestSaboteurIsCaughtExpiringLeaseLate(t *testing.T) {
	h := correctHistory(t)
	dead := h.Outages[0]
	var session id.Session
	var was ObservedNick
	for _, op := range h.Ops {
		if op.Kind == Claim && op.Outcome == OK && op.Node == dead.Node && op.Process == dead.Process && op.Session.Incarnation != 0 {
			session, was = op.Session, ObservedNick{Name: op.Name, State: lease.Held, Owner: op.Identity,
				Token: op.Token, LiveSessions: []id.Session{op.Session}, LiveComplete: true}
		}
	}
	read := middleMatchingOp(t, h, func(op *Op) bool {
		return op.Kind == Read && op.Outcome == OK && op.At > dead.From+13*time.Second && op.Done < dead.From+16*time.Second
	})
	if session == (id.Session{}) {
		t.Fatal("the crashed node had no session")
	}
	i := slices.IndexFunc(read.ObservedNicks, func(s ObservedNick) bool { return s.Name == was.Name })
	read.ObservedNicks[i] = was
	mustDetect(t, h, "late")
}

func TestSaboteurIsCaughtEndingGracePeriodLate(t *testing.T) {
	keep := func(h *History) {
		read := middleMatchingOp(t, h, func(op *Op) bool {
			return op.Kind == Read && op.Outcome == OK && slices.ContainsFunc(op.ObservedNicks, func(s ObservedNick) bool { return s.State == lease.Grace })
		})
		read.ClusterTime = read.ClusterTime.Add(clusterDuration(grace + expirySlack + time.Second))
	}
	h := correctHistory(t)
	keep(h)
	mustDetect(t, h, "late")
	t.Run("names", func(t *testing.T) { mustDetectInSomeHistory(t, "names", keep) })
}

func TestSaboteurIsCaughtAcceptingPostFromEndedSession(t *testing.T) {
	h := correctHistory(t)
	op := middleMatchingOp(t, h, func(op *Op) bool { return op.Kind == StalePost && op.Outcome == Refused })
	op.Outcome, op.Code = OK, 0
	mustDetect(t, h, "room")

	h = correctHistory(t)
	op = middleMatchingOp(t, h, func(op *Op) bool { return op.Kind == StalePost && op.Outcome == Refused })
	last := h.FinalRoom[len(h.FinalRoom)-1].ID
	last.Sub++
	h.FinalRoom = append(h.FinalRoom, Message{last, op.Identity, op.Name, op.Text})
	mustDetect(t, h, "room")
}

// TestSaboteurIsCaughtAcceptingPostAfterAuthorLeft moves an accepted post to after the end of its session.
func TestSaboteurIsCaughtAcceptingPostAfterAuthorLeft(t *testing.T) {
	mustDetectOwnershipViolation(t, func(h *History) {
		left := middleMatchingOp(t, h, func(op *Op) bool {
			return op.Kind == Leave && op.Outcome == OK && len(op.PriorNicks) == 1 &&
				slices.ContainsFunc(h.Ops, func(o Op) bool {
					return o.Kind == Post && o.Outcome == OK && o.Seat == op.Seat && o.Name == op.PriorNicks[0]
				})
		})
		post := middleMatchingOp(t, h, func(o *Op) bool {
			return o.Kind == Post && o.Outcome == OK && o.Seat == left.Seat && o.Name == left.PriorNicks[0]
		})
		post.Call, post.Return, post.At, post.Done = left.Return, left.Return, left.Done, left.Done
		left.Return = left.Call // so that the two operations do not overlap
	})
}

func TestSaboteurRunWithoutFaultsIsInconclusive(t *testing.T) {
	long.Only(t, "it simulates a cluster to test the checks")
	mustDetect(t, Run(t, Plan{Seed: 1, Nodes: 3, Length: 10 * time.Second}), "effort")
}

// TestSaboteurIsCaughtStallingMajority records a run with a partition that the progress check does not know about.
// One node therefore appears healthy but accepts no command, which the checker must report.
func TestSaboteurIsCaughtStallingMajority(t *testing.T) {
	long.SkipIfShort(t, "it simulates a cluster to test the checks")
	h := Run(t, Plan{Seed: 1, Nodes: 3, InitialRounds: []FaultRound{{{Fault: "crash leader", Persistent: true}}, {{Fault: "halves", Persistent: true}}}})
	mustDetect(t, h, "progress")
	if len(h.Probes) != 5 {
		t.Fatalf("want probes through two nodes and then through three, got %+v", h.Probes)
	}
	h.Probes = h.Probes[:2]
	if len(checkProgress(h)) > 0 {
		t.Errorf("two of three nodes made no progress: %+v", h.Probes)
	}
	h.Probes[0].Took = h.Probes[0].Limit + time.Second
	mustDetect(t, h, "progress")
}

// TestSaboteurIsCaughtRevertingRaftConfiguration makes Raft on one node appear to use an older configuration than its
// log contains, as if it had installed a delayed snapshot.
func TestSaboteurIsCaughtRevertingRaftConfiguration(t *testing.T) {
	h := correctHistory(t)
	h.Samples = slices.Clone(h.Samples)
	for i, s := range h.Samples {
		if s.Node == "n2" && s.At > 30*time.Second {
			h.Samples[i].Used = s.Used[:2]
		}
	}
	mustDetect(t, h, "configuration")
}

// TestSaboteurIsCaughtSnapshottingStaleRaftConfiguration edits a history so that one node's snapshot contains the
// cluster's initial configuration, and Raft on that node uses it. The node is consistent with itself, so only a
// comparison with the other nodes reveals the error.
func TestSaboteurIsCaughtSnapshottingStaleRaftConfiguration(t *testing.T) {
	h := correctHistory(t)
	h.Samples = slices.Clone(h.Samples)
	first, last := h.Samples[0].Stored[0], &h.Samples[len(h.Samples)-1]
	first.Through = last.Applied
	last.Stored, last.Used = []sim.StoredConfiguration{first}, first.Servers
	mustDetect(t, h, "configuration")
}

func TestSaboteurIsCaughtRewindingLastLogIndex(t *testing.T) {
	h := correctHistory(t)
	h.Samples = slices.Clone(h.Samples)
	for i, s := range h.Samples {
		if s.Node == "n2" && s.At > 35*time.Second {
			h.Samples[i].RaftLast = h.Samples[0].RaftLast
		}
	}
	mustDetect(t, h, "indexes")
}

func TestSaboteurIsCaughtLettingNonVoterLead(t *testing.T) {
	h := correctHistory(t)
	recovery := h.Recoveries[0]
	recovery.Servers = slices.Clone(recovery.Servers)
	leader := slices.IndexFunc(recovery.Servers, func(s raft.Server) bool { return s.ID == recovery.ID })
	recovery.Servers[leader].Suffrage = raft.Nonvoter
	h.Recoveries = []Recovery{recovery}
	mustDetect(t, h, "leader")
}

// TestSaboteurIsCaughtCausingRepeatedElections records a real run in which two healthy nodes keep transferring
// leadership to each other.
func TestSaboteurIsCaughtCausingRepeatedElections(t *testing.T) {
	long.Only(t, "it simulates a cluster to test the checks")
	burst := Burst{Steps: []Step{{Fault: "lead in turn", Persistent: true}}, CountsElections: true}
	mustDetect(t, Run(t, Plan{Seed: 1, Nodes: 2, Bursts: []Burst{burst}}), "elections")
}

// TestSaboteurIsCaughtHidingFailedVoterFromStatus records a real run in which `status --strict` ignores a voter that
// is down.
func TestSaboteurIsCaughtHidingFailedVoterFromStatus(t *testing.T) {
	long.Only(t, "it simulates a cluster to test the checks")
	burst := Burst{Steps: []Step{{Fault: "crash", Persistent: true}}}
	mustDetect(t, Run(t, Plan{Seed: 1, Nodes: 3, LenientStatus: true, Bursts: []Burst{burst}}), "status")
}
