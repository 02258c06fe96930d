package linear

import (
	"slices"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"moniker/cluster"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/test/sim"
	"moniker/test/support/ledger"
	"moniker/test/support/ledger/faulty"
	"moniker/test/support/long"
)

// checkSabotaged runs the checkers on a history. It limits porcupine's search to the scripted nickname, whose
// operations do not overlap, so that the search is always decided.
func checkSabotaged(h *History) []Finding {
	m := newOwnershipModel(h)
	return append(checkWithoutPorcupine(h), m.checkNick(scriptedNick, m.partition(h)[scriptedNick])...)
}

// mustDetect fails unless each of the checkers finds an error in the history.
func mustDetect(t *testing.T, h *History, checkers ...string) {
	t.Helper()
	found := checkSabotaged(h)
	for _, checker := range checkers {
		i := slices.IndexFunc(found, func(f Finding) bool { return f.Checker == checker && f.Class != Undecided })
		if i < 0 {
			t.Errorf("%s found no error; other findings: %v", checker, found)
			continue
		}
		t.Log("found as expected:", found[i])
	}
}

// TestSaboteurIsCaughtReadingStaleState records a run in which a client reads from a partitioned node without a read
// barrier. The checkers must detect the stale read.
func TestSaboteurIsCaughtReadingStaleState(t *testing.T) {
	long.Only(t, "it simulates a cluster to test the checks")
	h := Run(t, Plan{Seed: 11, Nodes: 3, NoLoad: true, Script: func(w *testCluster) {
		s := newScript(w)
		_, reconnect := w.isolate(s.follower)
		seat := s.openSeat("SHA256:sam", s.leader)
		s.claim(seat, scriptedNick, OK)
		s.post(seat)
		w.recordRead(scriptClientID, s.follower.currentProcess(), func(process) error { return nil }, scriptedNick)
		s.leave(seat)
		reconnect()
	}})
	mustDetect(t, h, "room", "names")
}

func TestSaboteurIsCaughtLosingAcceptedPost(t *testing.T) {
	h, at := correctHistory(t)
	lost := func(l Message) bool { return l.Text == h.Ops[at.post].Text }
	h.FinalRoom = slices.DeleteFunc(h.FinalRoom, lost)
	for i := range h.Applied {
		h.Applied[i].Messages = slices.DeleteFunc(h.Applied[i].Messages, lost)
	}
	mustDetect(t, h, "room")
}

func TestSaboteurIsCaughtLosingPostOnOneReplica(t *testing.T) {
	h, at := correctHistory(t)
	read := &h.Ops[at.readInGrace]
	read.Messages = slices.Delete(read.Messages, 0, 1)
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
			h := Run(t, Plan{Seed: 5, Nodes: 3, NoLoad: true, WrapArchive: c.wrap, Script: restoreOutdatedArchive})
			for _, invariant := range c.invariants {
				if found := checkArchives(h); !slices.Contains(failedCheckers(found), invariant) {
					t.Errorf("%q is not found broken: %v", invariant, found)
				}
			}
		})
	}
}

func TestSaboteurRunWithoutArchiveReadsIsInconclusive(t *testing.T) {
	h, _ := correctHistory(t)
	h.Archives.Looks = nil
	mustDetect(t, h, "effort")
}

func TestSaboteurIsCaughtDuplicatingPost(t *testing.T) {
	h, _ := correctHistory(t)
	l := h.FinalRoom[len(h.FinalRoom)/2]
	l.ID = h.FinalRoom[len(h.FinalRoom)-1].ID
	l.ID.Sub++
	h.FinalRoom = append(h.FinalRoom, l)
	mustDetect(t, h, "room")
}

func TestSaboteurIsCaughtSwappingPostsOnOneNode(t *testing.T) {
	h, _ := correctHistory(t)
	lines := slices.MaxFunc(h.Applied, func(a, b AppliedSegment) int { return len(a.Messages) - len(b.Messages) }).Messages
	lines[0], lines[1] = lines[1], lines[0]
	mustDetect(t, h, "room")
}

// TestSaboteurIsCaughtSwappingPostsOnAllNodes swaps two messages on every node, so that only the real-time order of
// the posts reveals the error.
func TestSaboteurIsCaughtSwappingPostsOnAllNodes(t *testing.T) {
	h, at := correctHistory(t)
	message := func(op Op) Message { return Message{op.Event, op.Identity, op.Name, op.Text} }
	a, b := message(h.Ops[at.post]), message(h.Ops[at.rivalPost])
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

func TestSaboteurIsCaughtGrantingNickToSecondUser(t *testing.T) {
	h, at := correctHistory(t)
	op := &h.Ops[at.refusedClaim]
	op.Outcome, op.Code, op.ObservedNicks, op.Token = OK, 0, nil, h.Ops[at.claim].Token+1
	mustDetect(t, h, "names")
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
	h, at := correctHistory(t)
	replaceTokens(h, map[id.Token]id.Token{h.Ops[at.nextClaim].Token: h.Ops[at.claim].Token})
	mustDetect(t, h, "tokens", "names")
}

// TestSaboteurIsCaughtGrantingFencingTokensOutOfOrder swaps the tokens of two nicknames. The tokens of each nickname
// remain in order, so only a comparison across nicknames reveals the error.
func TestSaboteurIsCaughtGrantingFencingTokensOutOfOrder(t *testing.T) {
	h, at := correctHistory(t)
	first, later := h.Ops[at.claim].Token, h.Ops[at.rivalClaim].Token
	replaceTokens(h, map[id.Token]id.Token{first: later, later: first})
	mustDetect(t, h, "tokens")
}

// TestSaboteurIsCaughtExpiringLeasesEarly gives the checker a longer TTL or grace period than the cluster used, so that
// expiries appear to be early.
func TestSaboteurIsCaughtExpiringLeasesEarly(t *testing.T) {
	h, _ := correctHistory(t)
	h.TTL += 2 * time.Second
	mustDetect(t, h, "names")

	h, _ = correctHistory(t)
	h.Grace += 2 * time.Second
	mustDetect(t, h, "names")
}

func TestSaboteurIsCaughtExpiringLeaseLate(t *testing.T) {
	h, at := correctHistory(t)
	claim, read := h.Ops[at.nextClaim], &h.Ops[at.readAfterOutage]
	read.ObservedNicks = []ObservedNick{{
		Name: claim.Name, State: lease.Held, Owner: claim.Identity, Token: claim.Token, LiveSessions: []id.Session{claim.Session}, LiveComplete: true,
	}}
	mustDetect(t, h, "late")
}

func TestSaboteurIsCaughtEndingGracePeriodLate(t *testing.T) {
	h, at := correctHistory(t)
	read := &h.Ops[at.readInGrace]
	read.ClusterTime = read.ClusterTime.Add(clusterDuration(grace + expirySlack + time.Second))
	mustDetect(t, h, "late")
	t.Run("names", func(t *testing.T) { mustDetect(t, h, "names") })
}

func TestSaboteurIsCaughtAcceptingPostFromEndedSession(t *testing.T) {
	h, at := correctHistory(t)
	op := &h.Ops[at.stalePost]
	op.Outcome, op.Code = OK, 0
	mustDetect(t, h, "room")

	h, at = correctHistory(t)
	op = &h.Ops[at.stalePost]
	last := h.FinalRoom[len(h.FinalRoom)-1].ID
	last.Sub++
	h.FinalRoom = append(h.FinalRoom, Message{last, op.Identity, op.Name, op.Text})
	mustDetect(t, h, "room")
}

// TestSaboteurIsCaughtAcceptingPostAfterAuthorLeft moves an accepted post to after the end of its session.
func TestSaboteurIsCaughtAcceptingPostAfterAuthorLeft(t *testing.T) {
	h, at := correctHistory(t)
	post, left := &h.Ops[at.post], &h.Ops[at.leave]
	post.Call, post.Return, post.At, post.Done = left.Return, left.Return, left.Done, left.Done
	left.Return = left.Call // so that the two operations do not overlap
	mustDetect(t, h, "names")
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
	h, _ := correctHistory(t)
	for i, s := range h.Samples {
		if s.Node == "n2" && s.At > h.QuiescedAt-5*time.Second {
			h.Samples[i].Used = s.Used[:2]
		}
	}
	mustDetect(t, h, "configuration")
}

// TestSaboteurIsCaughtSnapshottingStaleRaftConfiguration edits a history so that one node's snapshot contains the
// cluster's initial configuration, and Raft on that node uses it. The node is consistent with itself, so only a
// comparison with the other nodes reveals the error.
func TestSaboteurIsCaughtSnapshottingStaleRaftConfiguration(t *testing.T) {
	h, _ := correctHistory(t)
	first, last := h.Samples[0].Stored[0], &h.Samples[len(h.Samples)-1]
	first.Through = last.Applied
	last.Stored, last.Used = []sim.StoredConfiguration{first}, first.Servers
	mustDetect(t, h, "configuration")
}

func TestSaboteurIsCaughtRewindingLastLogIndex(t *testing.T) {
	h, _ := correctHistory(t)
	for i, s := range h.Samples {
		if s.Node == "n2" && s.At > h.QuiescedAt-5*time.Second {
			h.Samples[i].RaftLast = h.Samples[0].RaftLast
		}
	}
	mustDetect(t, h, "indexes")
}

func TestSaboteurIsCaughtLettingNonVoterLead(t *testing.T) {
	h, _ := correctHistory(t)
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
