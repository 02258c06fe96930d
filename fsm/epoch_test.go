package fsm

import (
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"moniker/fsm/archival"
	"moniker/fsm/audit"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/member"
	"moniker/fsm/setting"
	"moniker/fsm/stream"
	"moniker/fsm/turn"
	"moniker/test/support/long"
)

// survivingNode returns the only node of the new epoch in these tests.
func survivingNode() member.Member {
	return member.Member{ID: "SHA256:survivor", Name: "n2", Peer: "b:1", SSH: "b:2", Wall: 1_800_000_000_000_000}
}

// beginEpoch starts a new epoch and registers an incarnation of its node.
func (st *harness) beginEpoch(inc id.Incarnation) {
	st.t.Helper()
	if _, err := st.s.NextEpoch("c2", survivingNode()); err != nil {
		st.t.Fatal(err)
	}
	st.reloadFromSnapshot()
	st.index = st.s.Applied()
	st.mustApply(0, Register{Node: survivingNode().ID, Incarnation: inc, Version: Newest})
}

func TestNewEpochPreservesUserData(t *testing.T) {
	st := &harness{t: t, s: sampleState(t, Newest), term: 1, next: map[id.Incarnation]uint64{}, renewCounters: map[id.Incarnation]uint64{}}
	st.now = st.s.Time()
	before := cloneViaSnapshot(t, st.s)
	level, last := st.s.Level(), st.s.Lease().Last()

	const inc = id.Incarnation(0xC300000000000003)
	st.beginEpoch(inc)
	s := st.s
	if s.Cluster() != "c2" || s.Level() != level || s.Time() != before.Time() || s.meta.epoch != before.meta.epoch+1 {
		t.Errorf("cluster %s, level %d, time %d, epoch %d", s.Cluster(), s.Level(), s.Time(), s.meta.epoch)
	}
	if s.Applied() <= before.Applied()+1<<32 {
		t.Errorf("the newest entry is %d, and was %d", s.Applied(), before.Applied())
	}
	if all := s.Members().Members(); len(all) != 1 || all[0].Name != "n2" || all[0].Role != member.Voter {
		t.Errorf("members are %+v", all)
	}
	if n := len(s.Members().Tokens()); n > 0 {
		t.Errorf("%d join tokens are left", n)
	}
	if got, want := s.Members().Operators(), before.Members().Operators(); !slices.Equal(got, want) {
		t.Errorf("operators are %v, want %v", got, want)
	}
	for _, place := range []string{"#r", "#lobby"} {
		if got, want := len(s.History().Last(place, 100)), len(before.History().Last(place, 100)); got != want {
			t.Errorf("%s has %d messages, want %d", place, got, want)
		}
		if got, want := s.Rooms().Members(place), before.Rooms().Members(place); !slices.Equal(got, want) {
			t.Errorf("%v are in %s, want %v", got, place, want)
		}
	}

	st.wantNick("alice", lease.Grace, alice)
	st.wantRefused(inc, Attach{Session: sessionID(inc, 1), Identity: "SHA256:eve", Nick: nickWithSkeletons("alice", "aiice", "a1ice")}, Taken)
	if a := st.attach(sessionID(inc, 1), alice, nickWithSkeletons("alice", "aiice", "a1ice")); a.Token <= last {
		t.Errorf("alice is back under token %d, and %d was granted before", a.Token, last)
	}
	posted := st.mustApply(inc, Post{Session: sessionID(inc, 1), Token: s.Lease().Nick("alice").Token, Room: "#r", Text: "here again"}).Event
	if posted.Index <= before.Applied()+1<<32 {
		t.Errorf("the new message is event %v", posted)
	}
}

// After any random log, a new epoch leaves every nickname with its owner under a fresh fencing token. All sessions,
// incarnations and streams of the old cluster end.
func TestNewEpochPreservesOwnershipInRandomStates(t *testing.T) {
	long.ReduceRandomCases()
	checkAtLevels(t, func(t *testing.T, rt *rapid.T, level uint64) {
		st, c := startRandomLog(t, rapidSource(rt), level, rapid.SampledFrom([]commandMix{mixAll, mixLimits}).Draw(rt, "mix"))
		for index := st.index + 1; index < st.index+60; index++ {
			term, data, _, _ := c.randomEntry()
			if _, err := st.s.Apply(index, term, data); err != nil {
				rt.Fatal(err)
			}
		}
		before := cloneViaSnapshot(rt, st.s)
		if _, err := st.s.NextEpoch("c2", survivingNode()); err != nil {
			rt.Fatal(err)
		}
		s := cloneViaSnapshot(rt, st.s)
		newest := before.Lease().Last()
		for _, old := range before.Lease().Nicks() {
			current := s.Lease().Nick(old.Nick.Key)
			switch {
			case old.Owner.Guest():
				if current.State != lease.Free {
					rt.Errorf("%s, a guest's name, is %+v", old.Nick.Key, current)
				}
			case current.Team != old.Team || current.Registered != old.Registered,
				current.Owner != old.Owner || current.State != lease.Grace && current.State != lease.Reserved || current.Until < old.Until && old.State != lease.Held:
				rt.Errorf("%s was %+v and is %+v", old.Nick.Key, old, current)
			case current.State == lease.Grace && current.Token <= newest:
				rt.Errorf("%s has token %d, and %d was granted before", old.Nick.Key, current.Token, newest)
			}
		}
		if names, sessions := s.Lease().Counts(); sessions > 0 || len(s.Lease().Incarnations()) > 0 {
			rt.Errorf("%d names, %d sessions and %d incarnations", names, sessions, len(s.Lease().Incarnations()))
		}
		for _, i := range before.Lease().Incarnations() {
			if verdict, _ := s.Streams().Judge(i.ID, 1); verdict != stream.Ended {
				rt.Errorf("the stream of %x goes on", i.ID)
			}
		}
	})
}

// Each epoch issues larger fencing tokens and event IDs than all earlier epochs, regardless of the state from which
// it starts.
func TestEveryNewEpochIssuesLargerFencingTokens(t *testing.T) {
	st := newHarness(t)
	st.attach(sessionID(incA, 1), alice, nick("alice"))
	epochs := []*State{st.s}
	begin := func(with *State, at id.Wall) *State {
		t.Helper()
		s, self := cloneViaSnapshot(t, with), survivingNode()
		self.Wall = at
		if _, err := s.NextEpoch(fmt.Sprint("c", len(epochs)+1), self); err != nil {
			t.Fatal(err)
		}
		if last := epochs[len(epochs)-1]; s.Lease().Last() <= last.Lease().Last()+1<<20 || s.Applied() <= last.Applied()+1<<20 {
			t.Errorf("epoch %d grants token %d after %d, and has entry %d after %d",
				len(epochs), s.Lease().Last(), last.Lease().Last(), s.Applied(), last.Applied())
		}
		epochs = append(epochs, s)
		return s
	}
	const noon, minute = 1_800_000_000_000_000, 60_000_000
	first := begin(st.s, noon)
	begin(first, noon+minute)
	again := begin(st.s, noon+2*minute) // the same backup is restored a second time
	back := begin(again, noon)          // the clock was set back
	begin(back, 0)                      // the clock was reset to zero
}

func TestNextEpochRejectsInvalidInput(t *testing.T) {
	if _, err := New().NextEpoch("c2", survivingNode()); err == nil {
		t.Error("an epoch begins without a cluster")
	}
	st := newHarness(t)
	accepts := func(cluster string, self member.Member) bool {
		_, err := st.s.NextEpoch(cluster, self)
		return err == nil
	}
	if accepts("c1", survivingNode()) || accepts("", survivingNode()) || accepts("c2", member.Member{}) {
		t.Error("an epoch begins without a new cluster or a node")
	}
	st.s.meta.epoch = 1<<16 - 1
	if accepts("c2", survivingNode()) {
		t.Error("there is an epoch after the last one")
	}
}

func TestNewEpochEndsSessionsWithReasonNodeRemoved(t *testing.T) {
	st := newHarness(t)
	st.attach(sessionID(incA, 1), alice, nick("alice"))
	st.beginEpoch(0xC300000000000003)
	log := st.s.OwnerLog().OfNick("alice")
	if len(log) < 2 || log[len(log)-1].Kind != turn.Graced || log[len(log)-1].Cause != turn.NodeRemoved || log[len(log)-2].Node != "n1" {
		t.Errorf("the ownership log ends with %+v", log)
	}
}

// NextEpoch must process a large state in batches. In a single step, the events and changed rows would need several
// times as much memory as the state.
func TestNewEpochProcessesLargeStateInBatches(t *testing.T) {
	st := newHarness(t)
	const many = 3 * TickBudget
	var logins []Proposal
	for i := range uint64(many) {
		name := fmt.Sprint("u", i)
		logins = append(logins, st.nextProposal(incA, Attach{Session: sessionID(incA, 1+i), Identity: id.Identity("SHA256:" + name), Nick: nick(name)}))
	}
	for batch := range slices.Chunk(logins, MaxBatch) {
		st.applyEntry(batch...)
	}
	if _, err := st.s.NextEpoch("c2", survivingNode()); err != nil {
		t.Fatal(err)
	}
	if names, sessions := st.s.Lease().Counts(); names != many || sessions > 0 {
		t.Errorf("%d names and %d sessions are left", names, sessions)
	}
	for i := range many {
		for _, e := range st.s.OwnerLog().OfNick(fmt.Sprint("u", i)) {
			if e.ID.Sub > 3*TickBudget {
				t.Fatalf("one step has %d events", e.ID.Sub)
			}
		}
	}
}

func TestNewEpochAddsAuditEntryAtLevel2AndAbove(t *testing.T) {
	for _, s := range []*State{newHarnessFoundedAt(t, 1).s, newHarness(t).s, level1SampleState(t), newLevel2SampleHarness(t).s} {
		if _, err := s.NextEpoch("c2", survivingNode()); err != nil {
			t.Fatal(err)
		}
		s.RecordAuditEntry(audit.Entry{Command: "recover", Ended: true})
		acts := cloneViaSnapshot(t, s).AuditLog().Entries()
		if recorded := len(acts) > 0 && acts[len(acts)-1].Command == "recover"; recorded != (s.Level() >= 2) {
			t.Errorf("at level %d the acts are %+v", s.Level(), acts)
		}
	}
}

func TestNewEpochErasesGuestConversations(t *testing.T) {
	st, s := newArchiveHarness(t), sessionID(upgradedIncA, 900)
	st.mustApply(upgradedIncA, SetSetting{setting.Guests, 1, ""})
	st.logIn("alice", ForUser)
	st.mustApply(upgradedIncA, Post{Session: s, Token: st.attach(s, carol, nick("carol")).Token, To: "alice", Text: "private"})
	changes, err := st.s.NextEpoch("c2", survivingNode())
	if err != nil || len(changes.Erasures) != 1 || !archival.IsPartner(carol, changes.Erasures[0].Place) {
		t.Errorf("%+v: %v", changes, err)
	}
}
