package fsm

import (
	"fmt"
	"maps"
	"testing"

	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/member"
	"moniker/fsm/room"
	"moniker/fsm/setting"
	"moniker/fsm/turn"
	"moniker/test/support/memarchive"
)

// harness applies entries to one replica as a leader would, and checks the invariants after every entry.
type harness struct {
	t             testing.TB
	s             *State
	index         id.Index
	term          uint64
	now           id.Time
	next          map[id.Incarnation]uint64
	renewCounters map[id.Incarnation]uint64 // the last renewal counter of each incarnation
	last          Outcome

	archive *memarchive.Archive // optional; receives the changes of each entry and is checked against the state
}

const (
	nodeA, nodeB = id.Node("SHA256:nodeA"), id.Node("SHA256:nodeB")
	incA, incB   = id.Incarnation(0xA100000000000001), id.Incarnation(0xB200000000000002)
	alice, bob   = id.Identity("SHA256:alice"), id.Identity("SHA256:bob")

	ttl   = 10 * id.Second
	grace = 10 * id.Minute
)

// newHarness returns an open cluster of two nodes at the newest feature level. Their incarnations are incA and incB.
func newHarness(t testing.TB) *harness { return newHarnessFoundedAt(t, Newest) }

// newHarnessFoundedAt returns a cluster of two nodes that was bootstrapped at a feature level, and admits any key. The
// nodes support no higher level.
func newHarnessFoundedAt(t testing.TB, level uint64) *harness {
	st := newHarnessWithDefaults(t, level)
	if level >= closedLevel {
		st.setSetting(setting.Allowlist, 0)
	}
	return st
}

// newHarnessWithDefaults returns a cluster of two nodes that was bootstrapped at a feature level, and in which no
// setting has been set.
func newHarnessWithDefaults(t testing.TB, level uint64) *harness {
	found := Bootstrap{"c1", nodeA, "n1", "a:1", "a:2", level}
	if level == 1 {
		found.Level = 0 // release 0.1.0 writes no level, and the golden hashes cover this entry
	}
	st := &harness{t: t, s: New(), term: 1, next: map[id.Incarnation]uint64{}, renewCounters: map[id.Incarnation]uint64{}}
	st.mustApply(0, found)
	st.mustApply(0, Register{Node: nodeA, Incarnation: incA, Version: level})
	st.mustApply(incA, MakeToken{ID: "t", Role: member.Voter, TTL: id.Hour})
	st.mustApply(incA, AddMember{"t", nodeB, "n2", "b:1", "b:2"})
	st.mustApply(0, Register{Node: nodeB, Incarnation: incB, Version: level})
	return st
}

// atNewestAndLevel1 runs a test of behaviour that has changed since level 1, on a new cluster of either level.
func atNewestAndLevel1(t *testing.T, test func(t *testing.T, st *harness)) {
	for _, level := range []uint64{Newest, 1} {
		t.Run(fmt.Sprint("level ", level), func(t *testing.T) { test(t, newHarnessFoundedAt(t, level)) })
	}
}

// allowGuests lets guests log in, and returns the harness.
func (st *harness) allowGuests() *harness {
	st.setSetting(setting.Guests, 1)
	return st
}

func nick(s string) lease.Nick { return lease.Nick{Display: s, Key: s, Skeletons: [2]string{s, s}} }

// joinCommand returns a Join for a room whose name has no look-alikes.
func joinCommand(s id.Session, tok id.Token, place string) Join {
	return Join{s, tok, place, [2]string{place, place}}
}

// nickWithSkeletons returns a nickname with the given skeletons.
func nickWithSkeletons(key string, skeletons ...string) lease.Nick {
	return lease.Nick{Display: key, Key: key, Skeletons: [2]string{skeletons[0], skeletons[len(skeletons)-1]}}
}

func sessionID(inc id.Incarnation, n uint64) id.Session {
	return id.Session{Incarnation: inc, Number: n}
}

func (st *harness) applyEntry(ps ...Proposal) Outcome {
	st.t.Helper()
	return st.applyWithStamp(Stamp{Term: st.term, Now: st.now, Wall: id.Wall(st.now) + 1}, st.term, ps...)
}

// applyObserved applies an entry and lets an observer check it.
func (st *harness) applyObserved(obs *observer, ps ...Proposal) Outcome {
	st.t.Helper()
	out := st.applyEntry(ps...)
	e := Entry{Stamp: Stamp{Term: st.term, Now: st.now}, Proposals: ps}
	if b := obs.checkEntry(st.index, st.term, e, out, st.s); b != nil {
		st.t.Fatal(b)
	}
	return out
}

// applyWithStamp applies an entry with the given stamp and Raft term.
func (st *harness) applyWithStamp(stamp Stamp, term uint64, ps ...Proposal) Outcome {
	st.t.Helper()
	st.index++
	var body []byte
	for _, p := range ps {
		body = p.Encode(body)
	}
	stamp.Check = st.s.Check()
	out, err := st.s.Apply(st.index, term, EncodeEntry(nil, stamp, len(ps), body))
	if err != nil {
		st.t.Fatalf("entry %d: %v", st.index, err)
	}
	if err := st.s.Invariants(); err != nil {
		st.t.Fatal(err)
	}
	if st.archive != nil {
		st.archive.Apply(st.index, out.Archive)
		if d := diffStateAndArchive(st.s, st.archive); d != "" {
			st.t.Fatalf("entry %d: %s", st.index, d)
		}
	}
	st.last = out
	return out
}

// nextProposal wraps c in a proposal. It assigns the incarnation's next sequence number, unless c bypasses streams.
func (st *harness) nextProposal(from id.Incarnation, c Command) Proposal {
	p := Proposal{From: from, Command: c}
	if !c.Kind().isUnsequenced() {
		st.next[from]++
		p.Number = st.next[from]
	}
	return p
}

// applyCommand applies an entry that contains only c, and returns the answer.
func (st *harness) applyCommand(from id.Incarnation, c Command) Answer {
	st.t.Helper()
	return st.applyEntry(st.nextProposal(from, c)).Answers[0]
}

func (st *harness) mustApply(from id.Incarnation, c Command) Answer {
	st.t.Helper()
	a := st.applyCommand(from, c)
	if a.Code != OK {
		st.t.Fatalf("%T was refused at level %d: %v", c, st.s.Level(), a.Code)
	}
	return a
}

// wantRefused checks that c is refused with the given code, emits no event and leaves the visible state unchanged.
func (st *harness) wantRefused(from id.Incarnation, c Command, code Code) Answer {
	st.t.Helper()
	before := dumpVisibleState(st.s)
	a := st.applyCommand(from, c)
	if a.Code != code {
		st.t.Fatalf("%T was answered %d, want %d", c, a.Code, code)
	}
	if len(st.last.Events) > 0 {
		st.t.Fatalf("%T was refused and caused %+v", c, st.last.Events)
	}
	if after := dumpVisibleState(st.s); after != before {
		st.t.Fatalf("%T was refused and changed\n%s\nto\n%s", c, before, after)
	}
	return a
}

// dumpVisibleState formats the user-visible parts of the state for comparison.
func dumpVisibleState(s *State) string {
	out := ""
	for _, n := range s.Lease().Nicks() {
		out += fmt.Sprintln(n.Key, n.Owner, n.Token, n.State, n.Sessions, n.GraceUntil, n.Registered, n.ReservedUntil, n.Team)
	}
	out += fmt.Sprintln(s.Lease().Sessions(), s.Lease().Last(), s.Rooms().Rooms(), s.History().Len(), s.Users().Len())
	out += fmt.Sprintln(s.Members().Members(), s.Members().Tokens(), s.Members().Operators(), s.Settings().Rows())
	out += fmt.Sprintln(s.Profiles().Rows(), s.Presence().AwayMarks(), s.Presence().Idles(), s.Bans().Allowances())
	for _, r := range s.Rooms().Rooms() {
		out += fmt.Sprintln(r, s.Rooms().Members(r.Name))
	}
	return out
}

func (st *harness) attach(s id.Session, who id.Identity, n lease.Nick) Answer {
	st.t.Helper()
	return st.mustApply(s.Incarnation, Attach{Session: s, Identity: who, Nick: n})
}

func (st *harness) advanceTime(d id.Duration) { st.now = st.now.Add(d) }

func (st *harness) renew(incs ...id.Incarnation) {
	st.t.Helper()
	for _, inc := range incs {
		st.renewCounters[inc]++
		st.mustApply(0, Renew{Incarnation: inc, Counter: st.renewCounters[inc]})
	}
}

func (st *harness) tick() {
	st.t.Helper()
	st.mustApply(0, Tick{})
}

// startNewLeader increments the term and applies LeaderStart.
func (st *harness) startNewLeader() {
	st.t.Helper()
	st.term++
	st.mustApply(0, LeaderStart{nodeA})
}

func (st *harness) setSetting(n setting.Name, v int64) {
	st.t.Helper()
	st.mustApply(st.liveIncarnation(), SetSetting{n, v, alice})
}

// liveIncarnation returns the live incarnation with the lowest ID.
func (st *harness) liveIncarnation() id.Incarnation {
	st.t.Helper()
	for _, i := range st.s.Lease().Incarnations() {
		if !i.Ended {
			return i.ID
		}
	}
	st.t.Fatal("no incarnation is live")
	return 0
}

// wantNick checks the state and the owner of a nickname.
func (st *harness) wantNick(key string, state lease.State, owner id.Identity) lease.Status {
	st.t.Helper()
	got := st.s.Lease().Nick(key)
	if got.State != state || got.Owner != owner {
		st.t.Fatalf("%s is %d of %q (%+v), want %d of %q", key, got.State, got.Owner, got, state, owner)
	}
	return got
}

// wantVacated checks an unregistered nickname after its last session was renamed. It is free at level 1, and otherwise
// in its grace period.
func (st *harness) wantVacated(key string, owner id.Identity) {
	st.t.Helper()
	if st.s.Level() == 1 {
		st.wantNick(key, lease.Free, "")
		return
	}
	st.wantNick(key, lease.Grace, owner)
}

// vacatedEvent returns the kind of event that a rename emits for the unregistered nickname that it vacates.
func (st *harness) vacatedEvent() turn.Kind {
	if st.s.Level() == 1 {
		return turn.Freed
	}
	return turn.Graced
}

func (st *harness) leaseDeadline(inc id.Incarnation) id.Time {
	st.t.Helper()
	i, ok := st.s.Lease().Incarnation(inc)
	if !ok || i.Ended {
		st.t.Fatalf("incarnation %x is not live", inc)
	}
	return i.Deadline
}

// wantEvents checks the kinds of the last entry's events, in order.
func (st *harness) wantEvents(want ...turn.Kind) {
	st.t.Helper()
	var got []turn.Kind
	for _, e := range st.last.Events {
		got = append(got, e.Kind)
	}
	if fmt.Sprint(got) != fmt.Sprint(want) {
		st.t.Fatalf("events are %v, want %v: %+v", got, want, st.last.Events)
	}
}

// reloadFromSnapshot replaces the state with a copy restored from its snapshot.
func (st *harness) reloadFromSnapshot() {
	st.t.Helper()
	back, err := Restore(st.s.Image().Encode())
	if err != nil {
		st.t.Fatal(err)
	}
	if got, want := back.Digest(), st.s.Digest(); got != want {
		st.t.Fatalf("restored to %x from %x", got, want)
	}
	st.s = back
}

// fork returns an independent copy of the cluster for a subtest.
func (st *harness) fork(t testing.TB) *harness {
	fork := *st
	fork.t, fork.next, fork.renewCounters = t, maps.Clone(st.next), maps.Clone(st.renewCounters)
	fork.reloadFromSnapshot()
	return &fork
}

func participant(place string, who id.Identity) room.Participant {
	return room.Participant{Place: place, Who: who}
}
