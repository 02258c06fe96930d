package fsm

import (
	"fmt"
	"testing"

	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/setting"
	"moniker/fsm/turn"
)

func TestNicksOfDeadNodeExpireAfterGracePeriod(t *testing.T) {
	st := newHarness(t)
	// The grace period starts when the incarnation ends, not when a Tick removes its sessions.
	st.attach(sessionID(incA, 1), alice, nick("alice"))
	st.advanceTime(ttl - 1)
	st.renew(incB)
	st.tick()
	st.wantNick("alice", lease.Held, alice)
	st.advanceTime(1)
	st.tick()
	st.wantEvents(turn.NodeDown, turn.Detached, turn.Graced)
	if got := st.wantNick("alice", lease.Grace, alice); got.Until != st.now.Add(grace) {
		t.Fatalf("grace lasts until %d at %d", got.Until, st.now)
	}
	st.advanceTime(grace - 1)
	st.renew(incB)
	st.tick()
	st.wantNick("alice", lease.Grace, alice)
	st.advanceTime(1)
	st.tick()
	st.wantEvents(turn.Freed)
	st.wantNick("alice", lease.Free, "")
}

func TestNothingExpiresWithoutTick(t *testing.T) {
	st := newHarness(t)
	st.attach(sessionID(incA, 1), alice, nick("alice"))
	st.attach(sessionID(incB, 1), bob, nick("bob"))
	st.mustApply(incB, Detach{Session: sessionID(incB, 1)})
	st.advanceTime(10 * grace)
	st.startNewLeader()
	st.mustApply(incB, AddOperator{bob, "x", ""})
	st.wantNick("alice", lease.Held, alice)
	st.wantNick("bob", lease.Grace, bob)
	st.wantRefused(incA, Attach{Session: sessionID(incA, 2), Identity: alice, Nick: nick("bob")}, Taken)
}

func TestOnlyExecutedCommandsRenewLease(t *testing.T) {
	st := newHarness(t)
	s := sessionID(incA, 1)
	token := st.attach(s, alice, nick("alice")).Token
	for name, c := range map[string]Command{
		"post":       Post{Session: s, Token: token, Room: "#lobby", Text: "x"},
		"refused":    Post{Session: s, Token: token + 9, Room: "#lobby", Text: "x"},
		"no session": Detach{Session: sessionID(incA, 99)},
		"setting":    SetSetting{setting.LimitNames, 4, alice},
	} {
		st.advanceTime(id.Second)
		st.applyCommand(incA, c)
		if got, want := st.leaseDeadline(incA), st.now.Add(ttl); got != want {
			t.Fatalf("%s: the deadline is %d, want %d", name, got, want)
		}
	}
	before := st.leaseDeadline(incA)
	st.advanceTime(id.Second)
	n := st.next[incA]
	for name, number := range map[string]uint64{"repeat": n, "old repeat": 1, "gap": n + 2, "far gap": n + 2000} {
		st.applyEntry(Proposal{From: incA, Number: number, Command: Release{Session: s}})
		if got := st.leaseDeadline(incA); got != before {
			t.Fatalf("a %s renewed: the deadline is %d, was %d", name, got, before)
		}
	}
	st.wantNick("alice", lease.Held, alice)
}

func TestDelayedDuplicateRenewalDoesNotExtendLease(t *testing.T) {
	st := newHarness(t)
	st.mustApply(0, Renew{Incarnation: incA, Counter: 5})
	before := st.leaseDeadline(incA)
	st.advanceTime(id.Second)
	for _, counter := range []uint64{5, 4, 1, 0} {
		st.mustApply(0, Renew{Incarnation: incA, Counter: counter})
		if got := st.leaseDeadline(incA); got != before {
			t.Fatalf("a late copy (%d) moved the deadline to %d from %d", counter, got, before)
		}
	}
	st.reloadFromSnapshot()
	st.mustApply(0, Renew{Incarnation: incA, Counter: 5})
	if got := st.leaseDeadline(incA); got != before {
		t.Fatalf("after a restore a late copy moved the deadline to %d from %d", got, before)
	}
	st.mustApply(0, Renew{Incarnation: incA, Counter: 6})
	if got, want := st.leaseDeadline(incA), st.now.Add(ttl); got != want {
		t.Fatalf("the deadline is %d, want %d", got, want)
	}
}

func TestSettingChangesDoNotMoveExistingDeadlines(t *testing.T) {
	st := newHarness(t)
	st.setSetting(setting.KeepaliveMisses, 1)
	st.renew(incA)
	st.attach(sessionID(incB, 1), bob, nick("bob"))
	st.mustApply(incB, Detach{Session: sessionID(incB, 1)})
	graceEnd := st.wantNick("bob", lease.Grace, bob).Until
	oldDeadline := st.leaseDeadline(incA)
	st.advanceTime(id.Second)
	st.mustApply(incB, SetSetting{setting.LeaseTTL, int64(5 * id.Second), alice})
	st.mustApply(incB, SetSetting{setting.LeaseGrace, int64(id.Second), alice})
	if got := st.leaseDeadline(incA); got != oldDeadline {
		t.Fatalf("the deadline moved to %d from %d with the setting", got, oldDeadline)
	}
	if got := st.wantNick("bob", lease.Grace, bob).Until; got != graceEnd {
		t.Fatalf("grace moved to %d from %d with the setting", got, graceEnd)
	}
	st.renew(incA) // a partitioned node still relies on the old deadline
	if got := st.leaseDeadline(incA); got != oldDeadline {
		t.Fatalf("a renewal under a shorter ttl moved the deadline to %d from %d", got, oldDeadline)
	}
	st.advanceTime(6 * id.Second)
	st.renew(incA, incB)
	if got, want := st.leaseDeadline(incA), st.now.Add(5*id.Second); got != want {
		t.Fatalf("renewed under the new ttl the deadline is %d, want %d", got, want)
	}
	// Nicknames get the grace period that was configured when their incarnation ended, not the one configured at
	// cleanup.
	st.attach(sessionID(incA, 1), alice, nick("alice"))
	st.mustApply(0, Exit{incA})
	ended := st.now
	st.mustApply(incB, SetSetting{setting.LeaseGrace, int64(id.Hour), alice})
	st.advanceTime(id.Second / 2)
	st.tick()
	if got, want := st.wantNick("alice", lease.Grace, alice).Until, ended.Add(id.Second); got != want {
		t.Fatalf("grace lasts until %d, want %d", got, want)
	}
}

func TestNickWithSeveralSessionsGetsLongestGracePeriod(t *testing.T) {
	st := newHarness(t)
	st.attach(sessionID(incA, 1), alice, nick("alice"))
	st.attach(sessionID(incB, 1), alice, nick("alice"))
	st.setSetting(setting.LeaseGrace, int64(id.Hour))
	st.mustApply(0, Exit{incA}) // starts a grace period of one hour
	st.mustApply(incB, SetSetting{setting.LeaseGrace, int64(id.Second), alice})
	st.wantNick("alice", lease.Held, alice)
	st.advanceTime(id.Second)
	st.mustApply(0, Register{Node: nodeA, Incarnation: 77, Replaces: incA, Version: Newest})
	ended := st.now - id.Time(id.Second)
	st.mustApply(0, Exit{incB}) // starts a grace period of one second
	if got, want := st.wantNick("alice", lease.Grace, alice).Until, ended.Add(id.Hour); got != want {
		t.Fatalf("before the sweep grace lasts until %d, want %d", got, want)
	}
	st.tick()
	if got, want := st.wantNick("alice", lease.Grace, alice).Until, ended.Add(id.Hour); got != want {
		t.Fatalf("after it, until %d, want %d", got, want)
	}
	st.advanceTime(id.Hour - id.Second - 1)
	st.mustApply(0, Renew{Incarnation: 77, Counter: 1})
	st.tick()
	st.wantNick("alice", lease.Grace, alice)
	st.advanceTime(1)
	st.tick()
	st.wantNick("alice", lease.Free, "")
}

// A nickname has sessions on two nodes. One node exits, which starts a grace period. The session on the other node
// ends later, with a shorter grace period. The nickname must not expire before the first grace period ends.
func TestGracePeriodStartsWhenIncarnationEnds(t *testing.T) {
	st := newHarness(t)
	st.attach(sessionID(incA, 1), alice, nick("alice"))
	st.attach(sessionID(incB, 1), alice, nick("alice"))
	st.mustApply(0, Exit{incA})
	ended := st.now
	st.setSetting(setting.LeaseGrace, int64(id.Second))
	st.advanceTime(id.Minute)
	st.mustApply(incB, Detach{Session: sessionID(incB, 1)})
	if got, want := st.wantNick("alice", lease.Grace, alice).Until, ended.Add(grace); got != want {
		t.Fatalf("grace lasts until %d, want %d", got, want)
	}
}

// A log entry has two commands, and the first raises the lease TTL. The second command must renew the node's lease
// with the new TTL.
func TestRaisedTTLAppliesToNextCommandInSameEntry(t *testing.T) {
	st := newHarness(t)
	st.advanceTime(id.Second)
	st.applyEntry(st.nextProposal(incA, SetSetting{setting.LeaseTTL, int64(id.Minute), alice}), st.nextProposal(incA, Detach{Session: sessionID(incA, 9)}))
	if got, want := st.leaseDeadline(incA), st.now.Add(id.Minute); got != want {
		t.Fatalf("the deadline is %d, want %d", got, want)
	}
}

func TestRepeatedElectionsExtendUnrenewedLeaseOnlyOnce(t *testing.T) {
	st := newHarness(t)
	st.renew(incA, incB)
	st.advanceTime(8 * id.Second)
	st.renew(incB)
	st.startNewLeader()
	want := st.now.Add(ttl)
	if got := st.leaseDeadline(incA); got != want {
		t.Fatalf("a new leader moved the deadline to %d, want %d", got, want)
	}
	st.advanceTime(8 * id.Second)
	st.startNewLeader() // a second leader is elected before any lease is renewed
	if got := st.leaseDeadline(incA); got != want {
		t.Fatalf("a second leader moved it again, to %d from %d", got, want)
	}
	st.reloadFromSnapshot()
	st.startNewLeader()
	if got := st.leaseDeadline(incA); got != want {
		t.Fatalf("a third one, restored, moved it to %d from %d", got, want)
	}
	if !st.s.NeedsTimestamps() {
		t.Fatal("a lease is not renewed under this leader, and the state is at rest")
	}
	st.advanceTime(2 * id.Second)
	st.tick()
	if st.s.Lease().Live(incA) {
		t.Fatal("leaders that come and go keep a dead node's names")
	}
	// Each renewal allows one more extension by a new leader. An extension never shortens a lease.
	st2 := newHarness(t)
	st2.setSetting(setting.LeaseTTL, int64(id.Minute))
	st2.renew(incA, incB)
	st2.setSetting(setting.LeaseTTL, int64(ttl))
	st2.renew(incB)
	long := st2.leaseDeadline(incA) // the SetSetting command renewed incA's lease with the old TTL
	st2.advanceTime(id.Second)
	st2.startNewLeader()
	if got := st2.leaseDeadline(incA); got < long {
		t.Fatalf("a new leader cut the deadline to %d from %d", got, long)
	}
	st2.renew(incA)
	st2.advanceTime(55 * id.Second)
	st2.startNewLeader()
	if got, want := st2.leaseDeadline(incA), st2.now.Add(ttl); got != want {
		t.Fatalf("after a renewal the deadline is %d, want %d", got, want)
	}
}

func TestStateNeedsClockUpdatesWhileLeaseRenewalIsOverdue(t *testing.T) {
	st := newHarness(t)
	st.renew(incA, incB)
	if st.s.NeedsTimestamps() {
		t.Fatal("all is renewed and the state is restless")
	}
	st.advanceTime(ttl/2 + 1)
	st.applyEntry()
	if !st.s.NeedsTimestamps() {
		t.Fatal("leases are older than half their ttl and the state is at rest")
	}
	st.renew(incA)
	if !st.s.NeedsTimestamps() {
		t.Fatal("one lease is older than half its ttl and the state is at rest")
	}
	st.renew(incB)
	if st.s.NeedsTimestamps() {
		t.Fatal("all is renewed again and the state is restless")
	}
	st.startNewLeader()
	if !st.s.NeedsTimestamps() {
		t.Fatal("a new leader has only extended the leases and the state is at rest")
	}
	st.renew(incA)
	if !st.s.NeedsTimestamps() {
		t.Fatal("one lease is only extended and the state is at rest")
	}
	st.renew(incB)
	if st.s.NeedsTimestamps() {
		t.Fatal("all is renewed under the new leader and the state is restless")
	}
}

// attachManyUsers logs in n users through incA, 250 per entry.
func (st *harness) attachManyUsers(n int) {
	st.t.Helper()
	for i := 0; i < n; {
		var ps []Proposal
		for ; len(ps) < 250 && i < n; i++ {
			name := fmt.Sprintf("p%05d", n-i) // nicknames sort in the opposite order to session numbers
			ps = append(ps, st.nextProposal(incA, Attach{Session: sessionID(incA, uint64(i+1)), Identity: id.Identity("SHA256:" + name), Nick: nick(name)}))
		}
		for _, a := range st.applyEntry(ps...).Answers {
			if a.Code != OK {
				st.t.Fatalf("refused with %d", a.Code)
			}
		}
	}
}

func TestMassExpiryIsOnTimeAndWithinTickBudget(t *testing.T) {
	t.Parallel()
	const people = 2*TickBudget + 500
	st := newHarness(t)
	st.attachManyUsers(people)
	st.renew(incB)
	st.advanceTime(ttl)
	if due, ok := st.s.Due(); !ok || due > st.now {
		t.Fatalf("a Tick is due at %d, %v; it is %d", due, ok, st.now)
	}
	st.renew(incB)
	st.tick()
	ended := st.now
	if len(st.last.Events) != 1+2*TickBudget {
		t.Fatalf("the first Tick caused %d events", len(st.last.Events))
	}
	for _, n := range st.s.Lease().Nicks() {
		if n.State != lease.Grace || n.Until != ended.Add(grace) || len(n.Live) > 0 {
			t.Fatalf("after the first Tick %s is %+v", n.Nick.Key, n)
		}
	}
	if live := st.s.Lease().Sessions(); len(live) > 0 {
		t.Fatalf("%d sessions are shown as live", len(live))
	}
	left := people - TickBudget
	for left > 0 {
		if due, ok := st.s.Due(); !ok || due > st.now {
			t.Fatalf("%d are left and a Tick is due at %d, %v", left, due, ok)
		}
		st.advanceTime(3 * id.Minute) // a late Tick must not delay the end of the grace period
		st.renew(incB)
		var previous uint64
		st.tick()
		for _, e := range st.last.Events {
			if e.Kind != turn.Detached {
				continue
			}
			left--
			if e.Session.Number <= previous {
				t.Fatalf("session %d was swept after %d", e.Session.Number, previous)
			}
			previous = e.Session.Number
		}
		if _, sessions := st.s.Lease().Counts(); sessions != left || previous == 0 {
			t.Fatalf("%d sessions are left, want %d", sessions, left)
		}
		st.reloadFromSnapshot()
	}
	if _, ok := st.s.Lease().Incarnation(incA); ok {
		t.Fatal("the incarnation is not forgotten")
	}
	// All grace periods end at the same time. The nicknames expire in sorted order, TickBudget per Tick.
	st.now = ended.Add(grace)
	st.renew(incB)
	free := 0
	for free < people {
		st.tick()
		previous := ""
		if got, want := len(st.last.Events), min(TickBudget, people-free); got != want {
			t.Fatalf("one Tick freed %d, want %d", got, want)
		}
		for _, e := range st.last.Events {
			if e.Kind != turn.Freed || e.Key <= previous {
				t.Fatalf("%+v came after %s", e, previous)
			}
			previous = e.Key
			free++
		}
		st.reloadFromSnapshot()
	}
	if names, _ := st.s.Lease().Counts(); names != 0 {
		t.Fatalf("%d names are left", names)
	}
	if due, ok := st.s.Due(); !ok || due != st.leaseDeadline(incB) {
		t.Fatalf("a Tick is due at %d, %v", due, ok)
	}
}

// A Tick exhausts its cleanup budget when an ended incarnation has one session left. The user of that session has
// already reconnected. From this point, a replica restored from a snapshot must reach the same state as the original
// replica.
func TestTickHasSameEffectAfterRestore(t *testing.T) {
	st := newHarness(t)
	st.attachManyUsers(TickBudget + 1)
	st.mustApply(0, Exit{incA})
	st.attach(sessionID(incB, 1), "SHA256:p00001", nick("p00001")) // the owner of session 1001 comes back
	twin, err := Restore(st.s.Image().Encode())
	if err != nil {
		t.Fatal(err)
	}
	st.tick()
	other := &harness{t: t, s: twin, index: st.index - 1, term: st.term, now: st.now}
	other.tick()
	if st.s.Check() != twin.Check() || st.s.Digest() != twin.Digest() {
		t.Fatal("the restored replica swept something else")
	}
	if _, ok := st.s.Lease().Incarnation(incA); ok {
		t.Fatal("nothing is left of the incarnation but itself")
	}
}

func TestClusterTimeAdvancesOnlyWithValidTimestamps(t *testing.T) {
	st := newHarness(t)
	st.term = 5
	st.now = 1000
	st.applyEntry()
	for i, c := range []struct {
		stamp Stamp
		term  uint64
		want  id.Time
		wall  id.Wall
	}{
		{Stamp{Term: 4, Now: 2000, Wall: 7}, 5, 1000, 1001}, // the stamp comes from a former leader
		{Stamp{Term: 6, Now: 2000, Wall: 7}, 5, 1000, 1001},
		{Stamp{Term: 5, Now: 999, Wall: 7}, 5, 1000, 1001}, // the stamp is earlier than the current cluster time
		{Stamp{Term: 5, Now: -5, Wall: 7}, 5, 1000, 1001},
		{Stamp{Term: 5, Now: 1001, Wall: 8}, 5, 1001, 8},
		{Stamp{Term: 6, Now: 500, Wall: 9}, 6, 1001, 8}, // even a new leader cannot move time backwards
		{Stamp{Term: 6, Now: 1002, Wall: 3}, 6, 1002, 3},
	} {
		s := sessionID(incA, uint64(i+1))
		out := st.applyWithStamp(c.stamp, c.term, st.nextProposal(incA, Attach{Session: s, Identity: alice, Nick: nick("alice")}))
		if out.Answers[0].Code != OK {
			t.Fatalf("%+v: the command got %d: commands run either way", c.stamp, out.Answers[0].Code)
		}
		if st.s.Time() != c.want || st.s.Clock() != c.wall {
			t.Fatalf("%+v in term %d: it is %d (%d), want %d (%d)", c.stamp, c.term, st.s.Time(), st.s.Clock(), c.want, c.wall)
		}
		if row, _ := st.s.Lease().Session(s); row.Since != c.want {
			t.Fatalf("the session began at %d, want %d", row.Since, c.want)
		}
	}
	if st.s.Term() != 6 {
		t.Fatalf("the term is %d", st.s.Term())
	}
}
