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
	"moniker/test/ledger"
	"moniker/test/ledger/faulty"
	"moniker/test/long"
	"moniker/test/sim"
)

// correctHistories caches recorded histories by seed. Their content varies, because the clients'
// timing depends on the machine.
var correctHistories = map[uint64]*History{}

// A test that needs more than one history takes them from consecutive seeds.
const (
	firstHistory = 7
	histories    = 8
)

// recorded returns a copy of a correct history in which two nodes were silent until their leases
// expired.
func recorded(t *testing.T) *History { return recordedBy(t, firstHistory) }

func recordedBy(t *testing.T, seed uint64) *History {
	t.Helper()
	long.SkipIfShort(t, "it simulates a cluster to test the checks")
	h := correctHistories[seed]
	for try := 0; h == nil; try++ {
		made := Run(t, Plan{Seed: seed, Nodes: 3, Length: 40 * time.Second, Steps: []Step{
			{At: time.Second, For: 16 * time.Second, Fault: "crash", Seed: 3},
			{At: 19 * time.Second, For: 8 * time.Second, Fault: "isolate leader", Seed: 4},
			{At: 30 * time.Second, For: 2 * time.Second, Fault: "flap", Seed: 5},
		}})
		found := checkFor(made, "names")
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
		c.Ops[i].Seen, c.Ops[i].Lines = slices.Clone(c.Ops[i].Seen), slices.Clone(c.Ops[i].Lines)
	}
	c.Applied = slices.Clone(h.Applied)
	for i := range c.Applied {
		c.Applied[i].Lines = slices.Clone(c.Applied[i].Lines)
	}
	return &c
}

// quickSearch returns porcupine's time limit for one name in these tests. A search usually takes a
// tenth of a second, so it is faster to record another history than to wait for a long one.
func quickSearch() time.Duration {
	if long.Race {
		return checkTime
	}
	return checkTime / 4
}

// checkFor checks a history for a test of one checker. It leaves out porcupine's search unless that
// checker is "names".
func checkFor(h *History, by string) []Finding {
	found := checkWithoutSearch(h)
	if by == "names" && h.Complete {
		found = append(found, checkNames(h, quickSearch())...)
	}
	return found
}

// finds reports whether the checker finds an error in the history. If it finds none, undecided reports
// whether a search has reached its time limit.
func finds(t *testing.T, h *History, by string) (found, undecided bool) {
	t.Helper()
	for _, f := range checkFor(h, by) {
		switch {
		case f.By != by:
		case f.Undecided:
			undecided = true
		default:
			t.Log("found as expected:", f)
			return true, false
		}
	}
	return false, undecided
}

// mustFind fails unless the checker finds an error in the history.
func mustFind(t *testing.T, h *History, by string) {
	t.Helper()
	if found, undecided := finds(t, h, by); !found {
		t.Errorf("%s found no error (undecided: %t); other findings: %v", by, undecided, checkWithoutSearch(h))
	}
}

// mustFindInSome fails unless the checker finds an error in one of several histories. It is for
// errors that not every history can show.
func mustFindInSome(t *testing.T, by string, sabotage func(*History)) {
	t.Helper()
	long.Only(t, "it plays many seeds")
	timeouts := 0
	for seed := range uint64(histories) {
		h := recordedBy(t, firstHistory+seed)
		sabotage(h)
		found, undecided := finds(t, h, by)
		if found {
			return
		}
		if undecided {
			timeouts++
		}
	}
	t.Errorf("%s found no error in %d histories, of which %d were undecided", by, histories, timeouts)
}

// mustFindInNames fails unless porcupine finds an error in the first history that it can decide.
func mustFindInNames(t *testing.T, sabotage func(*History)) {
	t.Helper()
	for seed := range uint64(histories) {
		h := recordedBy(t, firstHistory+seed)
		sabotage(h)
		found, undecided := finds(t, h, "names")
		if found {
			return
		}
		if !undecided {
			t.Fatal("names found no error")
		}
	}
	t.Errorf("none of %d histories could be decided in time", histories)
}

// middleOp returns the middle one of the operations that fit.
func middleOp(t *testing.T, h *History, fits func(*Op) bool) *Op {
	t.Helper()
	var all []*Op
	for i := range h.Ops {
		if fits(&h.Ops[i]) {
			all = append(all, &h.Ops[i])
		}
	}
	if len(all) == 0 {
		t.Fatal("the history has no operation that fits")
	}
	return all[len(all)/2]
}

func acceptedPost(op *Op) bool { return op.Kind == Post && op.Outcome == OK }

// TestSaboteurStaleRead uses clients that read without checking that the data is current, and
// nodes that are cut off. It records a real run instead of changing a history.
func TestSaboteurStaleRead(t *testing.T) {
	long.SkipIfShort(t, "it simulates a cluster to test the checks")
	h := Run(t, Plan{Seed: 11, Nodes: 3, Length: 30 * time.Second, StaleReads: true, Steps: []Step{
		{At: time.Second, For: 6 * time.Second, Fault: "isolate", Seed: 1},
		{At: 9 * time.Second, For: 6 * time.Second, Fault: "isolate leader", Seed: 2},
		{At: 17 * time.Second, For: 8 * time.Second, Fault: "crash", Seed: 3},
	}})
	mustFind(t, h, "room")
	// There is only this history, so the search gets its full time.
	found := checkNames(h, checkTime)
	if !slices.ContainsFunc(found, func(f Finding) bool { return !f.Undecided }) {
		t.Errorf("names found no error: %v", found)
	}
}

func TestSaboteurLosesAcceptedPost(t *testing.T) {
	h := recorded(t)
	op := middleOp(t, h, acceptedPost)
	lost := func(l Line) bool { return l.Text == op.Text }
	h.FinalRoom = slices.DeleteFunc(h.FinalRoom, lost)
	for i := range h.Applied {
		h.Applied[i].Lines = slices.DeleteFunc(h.Applied[i].Lines, lost)
	}
	mustFind(t, h, "room")
}

func TestSaboteurLosesPostFromOneState(t *testing.T) {
	h := recorded(t)
	read := middleOp(t, h, func(op *Op) bool { return len(op.Lines) == keeps })
	read.Lines = slices.Delete(read.Lines, 3, 4)
	mustFind(t, h, "room")
}

// TestSaboteursInArchives records real runs. In each, a node returns with an older copy of its archive and a
// newer snapshot.
func TestSaboteursInArchives(t *testing.T) {
	long.Only(t, "it simulates a cluster for each faulty archive")
	for name, c := range map[string]struct {
		plant func(cluster.ArchiveStore) cluster.ArchiveStore
		laws  []string
	}{
		"drops rows":             {faulty.DropsRows, []string{ledger.Kept}},
		"keeps older":            {faulty.KeepsOlder, []string{ledger.Kept, ledger.Erased}},
		"ignores erasures":       {faulty.IgnoresErasures, []string{ledger.Erased}},
		"fills with nothing":     {faulty.FillsWithNothing, []string{ledger.Kept}},
		"fills without erasures": {faulty.FillsWithoutErasures, []string{ledger.Erased}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h := Run(t, Plan{Seed: 5, Nodes: 3, Length: 9 * time.Second, PlantInArchive: c.plant, Steps: []Step{
				{At: 7 * time.Second, Fault: "snapshot"},
				{At: 8 * time.Second, For: 100 * time.Millisecond, Fault: "archive put back", Seed: 1},
			}})
			for _, law := range c.laws {
				if found := checkArchives(h); !slices.Contains(checkers(found), law) {
					t.Errorf("%q is not found broken: %v", law, found)
				}
			}
		})
	}
}

func TestSaboteurReadsNoArchive(t *testing.T) {
	h := recorded(t)
	h.Archives.Looks = nil
	mustFind(t, h, "effort")
}

func TestSaboteurDoublesPost(t *testing.T) {
	h := recorded(t)
	l := h.FinalRoom[len(h.FinalRoom)/2]
	l.ID = h.FinalRoom[len(h.FinalRoom)-1].ID
	l.ID.Sub++
	h.FinalRoom = append(h.FinalRoom, l)
	mustFind(t, h, "room")
}

func TestSaboteurSwapsPostsOnOneNode(t *testing.T) {
	h := recorded(t)
	lines := h.Applied[1].Lines
	lines[3], lines[4] = lines[4], lines[3]
	mustFind(t, h, "room")
}

// TestSaboteurSwapsPostsOnAllNodes swaps two lines everywhere, so that only their times show the
// error.
func TestSaboteurSwapsPostsOnAllNodes(t *testing.T) {
	h := recorded(t)
	i := slices.IndexFunc(h.FinalRoom, func(l Line) bool {
		op := middleOp(t, h, func(op *Op) bool { return op.Kind == Post && op.Text == l.Text })
		next := slices.IndexFunc(h.Ops, func(o Op) bool {
			return o.Kind == Post && o.Outcome == OK && o.Call > op.Return && o.Who != op.Who && o.Text == after(h, l).Text
		})
		return op.Outcome == OK && next >= 0
	})
	a, b := h.FinalRoom[i], h.FinalRoom[i+1]
	swap := func(l *Line) {
		switch l.Text {
		case a.Text:
			*l = Line{a.ID, b.Who, b.Nick, b.Text}
		case b.Text:
			*l = Line{b.ID, a.Who, a.Nick, a.Text}
		}
	}
	for i := range h.FinalRoom {
		swap(&h.FinalRoom[i])
	}
	for _, tale := range h.Applied {
		for i := range tale.Lines {
			swap(&tale.Lines[i])
		}
	}
	for i := range h.Ops {
		for j := range h.Ops[i].Lines {
			swap(&h.Ops[i].Lines[j])
		}
		switch op := &h.Ops[i]; op.Text {
		case a.Text:
			op.Event = b.ID
		case b.Text:
			op.Event = a.ID
		}
	}
	mustFind(t, h, "room")
}

// after returns the line of the room that follows l.
func after(h *History, l Line) Line {
	i := slices.Index(h.FinalRoom, l)
	return h.FinalRoom[min(i+1, len(h.FinalRoom)-1)]
}

func TestSaboteurGrantsWhatAnotherHolds(t *testing.T) {
	mustFindInNames(t, func(h *History) {
		op := middleOp(t, h, func(op *Op) bool {
			return op.Kind == Take && op.Code == fsm.Taken && len(op.Seen) == 1 && op.Seen[0].State == lease.Held
		})
		op.Outcome, op.Code, op.Seen, op.Token = OK, 0, nil, 1_000_000
	})
}

// handoverOp returns a grant of a name that another identity owned before, and the previous token.
func handoverOp(t *testing.T, h *History) (op *Op, before id.Token) {
	t.Helper()
	op = middleOp(t, h, func(op *Op) bool { return op.Kind == Take && op.Outcome == OK && previousToken(h, *op) != 0 })
	return op, previousToken(h, *op)
}

// previousToken returns the newest token before op's that another identity got for the name, or
// zero.
func previousToken(h *History, op Op) (token id.Token) {
	var who id.Identity
	for _, o := range h.Ops {
		if o.Kind == Take && o.Outcome == OK && o.Name == op.Name && o.Token < op.Token && o.Token > token {
			token, who = o.Token, o.Who
		}
	}
	if who == op.Who {
		return 0
	}
	return token
}

// replaceTokens replaces tokens in all operations.
func replaceTokens(h *History, by map[id.Token]id.Token) {
	change := func(t *id.Token) {
		if to, ok := by[*t]; ok {
			*t = to
		}
	}
	for i := range h.Ops {
		change(&h.Ops[i].Token)
		for j := range h.Ops[i].Seen {
			change(&h.Ops[i].Seen[j].Token)
		}
	}
}

func TestSaboteurRepeatsToken(t *testing.T) {
	mustFindInNames(t, func(h *History) {
		op, before := handoverOp(t, h)
		replaceTokens(h, map[id.Token]id.Token{op.Token: before})
		mustFind(t, h, "tokens")
	})
}

// TestSaboteurGrantsTokensThatFall keeps the tokens of each name in order. Only a comparison
// between names shows the error.
func TestSaboteurGrantsTokensThatFall(t *testing.T) {
	h := recorded(t)
	first := middleOp(t, h, func(op *Op) bool { return op.Kind == Take && op.Outcome == OK })
	later := middleOp(t, h, func(op *Op) bool {
		return op.Kind == Take && op.Outcome == OK && op.Name != first.Name && op.Token > first.Token+3
	})
	replaceTokens(h, map[id.Token]id.Token{first.Token: later.Token, later.Token: first.Token})
	mustFind(t, h, "tokens")
}

// TestSaboteurEndsLeasesEarly claims a longer TTL and grace period than the cluster had.
func TestSaboteurEndsLeasesEarly(t *testing.T) {
	mustFindInSome(t, "names", func(h *History) { h.TTL = 5 * time.Second })
	mustFindInSome(t, "names", func(h *History) { h.Grace = 4 * time.Second })
}

func TestSaboteurEndsLeaseLate(t *testing.T) {
	h := recorded(t)
	dead := h.Silences[0]
	var session id.Session
	var was Seen
	for _, op := range h.Ops {
		if op.Kind == Take && op.Outcome == OK && op.Node == dead.Node && op.Process == dead.Process && op.Session.Incarnation != 0 {
			session, was = op.Session, Seen{Name: op.Name, State: lease.Held, Owner: op.Who, Token: op.Token, Live: []id.Session{op.Session}, Whole: true}
		}
	}
	read := middleOp(t, h, func(op *Op) bool {
		return op.Kind == Read && op.Outcome == OK && op.At > dead.From+13*time.Second && op.Done < dead.From+16*time.Second
	})
	if session == (id.Session{}) {
		t.Fatal("the crashed node had no session")
	}
	i := slices.IndexFunc(read.Seen, func(s Seen) bool { return s.Name == was.Name })
	read.Seen[i] = was
	mustFind(t, h, "late")
}

func TestSaboteurKeepsGraceTooLong(t *testing.T) {
	keep := func(h *History) {
		read := middleOp(t, h, func(op *Op) bool {
			return op.Kind == Read && op.Outcome == OK && slices.ContainsFunc(op.Seen, func(s Seen) bool { return s.State == lease.Grace })
		})
		read.Clock = read.Clock.Add(clusterDuration(grace + expirySlack + time.Second))
	}
	h := recorded(t)
	keep(h)
	mustFind(t, h, "late")
	t.Run("names", func(t *testing.T) { mustFindInSome(t, "names", keep) })
}

func TestSaboteurAcceptsPostOfADeadSession(t *testing.T) {
	h := recorded(t)
	op := middleOp(t, h, func(op *Op) bool { return op.Kind == Stale && op.Outcome == Refused })
	op.Outcome, op.Code = OK, 0
	mustFind(t, h, "room")

	h = recorded(t)
	op = middleOp(t, h, func(op *Op) bool { return op.Kind == Stale && op.Outcome == Refused })
	last := h.FinalRoom[len(h.FinalRoom)-1].ID
	last.Sub++
	h.FinalRoom = append(h.FinalRoom, Line{last, op.Who, op.Name, op.Text})
	mustFind(t, h, "room")
}

// TestSaboteurAcceptsPostAfterLeaving moves an accepted post behind the end of its session.
func TestSaboteurAcceptsPostAfterLeaving(t *testing.T) {
	mustFindInNames(t, func(h *History) {
		left := middleOp(t, h, func(op *Op) bool {
			return op.Kind == Leave && op.Outcome == OK && len(op.From) == 1 &&
				slices.ContainsFunc(h.Ops, func(o Op) bool { return o.Kind == Post && o.Outcome == OK && o.Seat == op.Seat && o.Name == op.From[0] })
		})
		post := middleOp(t, h, func(o *Op) bool {
			return o.Kind == Post && o.Outcome == OK && o.Seat == left.Seat && o.Name == left.From[0]
		})
		post.Call, post.Return, post.At, post.Done = left.Return, left.Return, left.Done, left.Done
		left.Return = left.Call // so that the two operations do not overlap
	})
}

func TestSaboteurDoesNothing(t *testing.T) {
	long.SkipIfShort(t, "it simulates a cluster to test the checks")
	mustFind(t, Run(t, Plan{Seed: 1, Nodes: 3, Length: 10 * time.Second}), "effort")
}

// TestSaboteurMakesNoProgress records a real run. Its second round keeps a partition, of which
// askProgress does not know, so that one node seems to work and accepts nothing.
func TestSaboteurMakesNoProgress(t *testing.T) {
	long.SkipIfShort(t, "it simulates a cluster to test the checks")
	h := Run(t, Plan{Seed: 1, Nodes: 3, Past: []Round{{{Fault: "crash leader", Stays: true}}, {{Fault: "halves", Stays: true}}}})
	mustFind(t, h, "progress")
	if len(h.Probes) != 5 {
		t.Fatalf("want probes through two nodes and then through three, got %+v", h.Probes)
	}
	h.Probes = h.Probes[:2]
	if len(checkProgress(h)) > 0 {
		t.Errorf("two of three nodes made no progress: %+v", h.Probes)
	}
	h.Probes[0].Took = h.Probes[0].Limit + time.Second
	mustFind(t, h, "progress")
}

// TestSaboteurPutsConfigurationBack lets raft on one node use an older configuration than its log
// has, as after a snapshot that arrived late.
func TestSaboteurPutsConfigurationBack(t *testing.T) {
	h := recorded(t)
	h.Samples = slices.Clone(h.Samples)
	for i, s := range h.Samples {
		if s.Node == "n2" && s.At > 30*time.Second {
			h.Samples[i].Used = s.Used[:2]
		}
	}
	mustFind(t, h, "configuration")
}

// TestSaboteurStoresOldConfiguration gives one node a snapshot with the first configuration. Raft
// uses that one, so only the comparison with other nodes shows the error.
func TestSaboteurStoresOldConfiguration(t *testing.T) {
	h := recorded(t)
	h.Samples = slices.Clone(h.Samples)
	first, last := h.Samples[0].Stored[0], &h.Samples[len(h.Samples)-1]
	first.Through = last.Applied
	last.Stored, last.Used = []sim.StoredConfiguration{first}, first.Servers
	mustFind(t, h, "configuration")
}

func TestSaboteurPutsLastIndexBack(t *testing.T) {
	h := recorded(t)
	h.Samples = slices.Clone(h.Samples)
	for i, s := range h.Samples {
		if s.Node == "n2" && s.At > 35*time.Second {
			h.Samples[i].RaftLast = h.Samples[0].RaftLast
		}
	}
	mustFind(t, h, "indexes")
}

func TestSaboteurLeadsWithoutVote(t *testing.T) {
	h := recorded(t)
	healing := h.Healings[0]
	healing.Servers = slices.Clone(healing.Servers)
	leader := slices.IndexFunc(healing.Servers, func(s raft.Server) bool { return s.ID == healing.ID })
	healing.Servers[leader].Suffrage = raft.Nonvoter
	h.Healings = []Healing{healing}
	mustFind(t, h, "leader")
}

// TestSaboteurElectsAgainAndAgain records a real run, in which healthy nodes take the leadership in turn.
func TestSaboteurElectsAgainAndAgain(t *testing.T) {
	long.SkipIfShort(t, "it simulates a cluster to test the checks")
	burst := Burst{Steps: []Step{{Fault: "lead in turn", Stays: true}}, CountsElections: true}
	mustFind(t, Run(t, Plan{Seed: 1, Nodes: 2, Bursts: []Burst{burst}}), "elections")
}

// TestSaboteurHidesVoterFromStatus records a real run, whose status overlooks a voter that is down.
func TestSaboteurHidesVoterFromStatus(t *testing.T) {
	long.SkipIfShort(t, "it simulates a cluster to test the checks")
	burst := Burst{Steps: []Step{{Fault: "crash", Stays: true}}}
	mustFind(t, Run(t, Plan{Seed: 1, Nodes: 3, LenientStatus: true, Bursts: []Burst{burst}}), "status")
}
