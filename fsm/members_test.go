package fsm

import (
	"testing"

	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/member"
	"moniker/fsm/setting"
	"moniker/fsm/turn"
)

func TestNodeRegistrationMustNameIncarnationItReplaces(t *testing.T) {
	const inc1, inc2 = id.Incarnation(71), id.Incarnation(72)
	st := newHarness(t)
	reg := func(inc, replaces id.Incarnation) Command {
		return Register{Node: nodeA, Incarnation: inc, Replaces: replaces, Peer: "p", SSH: "s", Version: Newest}
	}
	st.attach(sessionID(incA, 1), alice, nick("alice"))
	st.wantRefused(0, reg(inc1, 0), Superseded)
	st.wantRefused(0, reg(inc1, incB), Superseded)
	st.wantRefused(0, reg(0, incA), BadName)
	st.wantRefused(0, reg(incB, incA), Exists) // the incarnation belongs to another node
	st.wantRefused(0, Register{Node: "SHA256:stranger", Incarnation: inc1}, Denied)
	a := st.mustApply(0, reg(inc1, incA))
	st.wantEvents(turn.NodeDown, turn.NodeUp)
	if e := st.last.Events[1]; e.ID != a.Event || e.Session.Incarnation != inc1 {
		t.Fatalf("it is told as %+v", e)
	}
	st.wantNick("alice", lease.Grace, alice)
	if st.s.Lease().Live(incA) || !st.s.Lease().Live(inc1) {
		t.Fatal("the wrong one lives")
	}
	if m, _ := st.s.Members().Member(nodeA); m.Incarnation != inc1 || m.Peer != "p" || m.SSH != "s" {
		t.Fatalf("the member is %+v", m)
	}
	before := st.leaseDeadline(inc1)
	st.advanceTime(id.Second)
	st.mustApply(0, reg(inc1, incA)) // a retry has no effect
	st.wantEvents()
	if got := st.leaseDeadline(inc1); got != before {
		t.Fatalf("a copy renewed: %d, was %d", got, before)
	}
	st.wantRefused(0, reg(incA, 0), Superseded) // a delayed duplicate of the first Register
	st.mustApply(0, reg(inc2, inc1))
	st.wantRefused(0, reg(inc1, incA), Superseded)
	// The stream of each new incarnation starts at sequence number 1.
	if last, ok := st.s.Streams().Last(inc2); !ok || last != 0 {
		t.Fatalf("the stream stands at %d, %v", last, ok)
	}
	st.attach(sessionID(inc2, 1), alice, nick("alice"))
}

func TestRemovedMemberLosesLeaseAndCannotRejoin(t *testing.T) {
	st := newHarness(t)
	s := sessionID(incA, 1)
	st.attach(s, alice, nick("alice"))
	st.wantRefused(incB, RemoveMember{"SHA256:nobody"}, NoSuchNode)
	a := st.mustApply(incA, RemoveMember{nodeA}) // the node removes itself: it gets the answer, and its stream ends
	st.wantEvents(turn.NodeDown, turn.MemberRemoved)
	if a.Event != st.last.Events[1].ID {
		t.Fatalf("it is told as %+v", a)
	}
	st.wantNick("alice", lease.Grace, alice)
	st.wantRefused(incA, Detach{Session: s}, Stale)
	st.wantRefused(0, Register{Node: nodeA, Incarnation: 9, Replaces: incA}, Denied)
	st.wantRefused(incB, RemoveMember{nodeA}, NoSuchNode)
	st.wantRefused(incB, SetRole{nodeA, member.Voter}, NoSuchNode)
	st.mustApply(incB, MakeToken{ID: "again", Role: member.Voter, TTL: id.Hour})
	st.wantRefused(incB, AddMember{"again", nodeA, "n1", "a", "b"}, Denied)
	st.wantRefused(incB, RemoveMember{nodeB}, LastVoter)
	st.wantRefused(incB, SetRole{nodeB, member.NonVoter}, LastVoter)
	st.wantRefused(incB, SetRole{nodeB, member.Removed}, BadName)
	st.wantRefused(incB, SetRole{nodeB, 0}, BadName)
	st.mustApply(incB, AddMember{"again", "SHA256:nodeC", "n1", "a", "b"}) // the removed node's name can be reused
	st.mustApply(incB, SetRole{nodeB, member.NonVoter})
	st.mustApply(incB, RemoveMember{nodeB})
}

func TestRemovedNodeRecordCanBeDeletedAfter30Days(t *testing.T) {
	st := newUpgradedHarness(t)
	st.mustApply(upgradedIncA, MakeToken{ID: "long", Role: member.Voter, TTL: 30 * id.Day})
	add := AddMember{"long", "SHA256:nodeC", "n3", "a", "b"}
	st.mustApply(upgradedIncA, add)
	st.mustApply(upgradedIncA, RemoveMember{add.Node})
	st.reloadFromSnapshot()
	st.advanceTime(30*id.Day - id.Second)
	st.wantRefused(upgradedIncA, ForgetMember{add.Node}, NoSuchNode)
	st.advanceTime(id.Second)
	st.wantRefused(upgradedIncA, ForgetMember{nodeB}, NoSuchNode)
	st.mustApply(upgradedIncA, ForgetMember{add.Node})
	if got := st.s.Members().Len(); got != 2 {
		t.Errorf("%d nodes are left", got)
	}
	st.wantRefused(upgradedIncA, add, NoSuchToken)
	st.wantRefused(0, Register{Node: add.Node, Incarnation: 9, Version: Newest}, Denied)
}

func TestRemovedNodesAreRememberedFor30DaysAfterUpgrade(t *testing.T) {
	st := newHarnessFoundedAt(t, 1)
	st.upgradeNode(nodeA, 71, incA)
	st.mustApply(71, RemoveMember{nodeB})
	st.advanceTime(40 * id.Day)
	st.wantRefused(71, ForgetMember{nodeB}, NoSuchNode)
	st.mustApply(0, RaiseLevel{Level: 2})
	st.wantRefused(71, ForgetMember{nodeB}, NoSuchNode)
	st.advanceTime(30 * id.Day)
	st.mustApply(71, ForgetMember{nodeB})
}

func TestJoinTokenAdmitsOneNodeAndExpires(t *testing.T) {
	st := newHarness(t)
	const c, d = id.Node("SHA256:nodeC"), id.Node("SHA256:nodeD")
	add := func(token string, n id.Node, name string) Command { return AddMember{token, n, name, "x:1", ""} }
	for _, bad := range []MakeToken{
		{ID: "", Role: 1, TTL: 1}, {ID: "k", Role: 3, TTL: 1}, {ID: "k", Role: 0, TTL: 1}, {ID: "k", Role: 1},
		{ID: "k", Role: 1, TTL: -1}, {ID: "k", Role: 1, TTL: 30*id.Day + 1},
	} {
		st.wantRefused(incA, bad, BadName)
	}
	st.mustApply(incA, MakeToken{ID: "k", Role: member.NonVoter, TTL: 30 * id.Second})
	st.wantRefused(incA, MakeToken{ID: "k", Role: member.Voter, TTL: id.Hour}, Exists)
	st.wantRefused(incA, add("nope", c, "n3"), NoSuchToken)
	st.wantRefused(incA, add("k", c, "n2"), Exists)
	st.wantRefused(incA, add("k", "", "n3"), BadName)
	st.mustApply(incA, add("k", c, "n3"))
	st.wantEvents(turn.TokenSpent, turn.MemberAdded)
	if m, _ := st.s.Members().Member(c); m.Role != member.NonVoter {
		t.Fatalf("it is %+v", m)
	}
	st.wantRefused(incA, add("k", d, "n4"), NoSuchToken) // a join token is single-use
	st.mustApply(incA, add("k", c, "n3"))                // the same node may retry
	st.wantEvents()
	st.mustApply(incA, MakeToken{ID: "l", Role: member.NonVoter, TTL: 30 * id.Second})
	st.advanceTime(30 * id.Second)
	st.wantRefused(incA, add("l", d, "n4"), NoSuchToken) // the token has expired
	st.mustApply(incA, MakeToken{ID: "m", Role: member.NonVoter, TTL: id.Hour})
	st.mustApply(incA, RevokeToken{"m"})
	st.wantRefused(incA, RevokeToken{"m"}, NotThere)
	st.wantRefused(incA, add("m", d, "n4"), NoSuchToken)
}

func TestClusterIsBootstrappedOnlyOnce(t *testing.T) {
	st := newHarness(t)
	st.mustApply(0, Bootstrap{"c1", nodeA, "n1", "a:1", "a:2", 0})
	st.wantEvents()
	st.wantRefused(0, Bootstrap{"c2", nodeA, "n1", "a:1", "a:2", 0}, Exists)
	fresh := &harness{t: t, s: New(), term: 1}
	fresh.wantRefused(0, Bootstrap{"", nodeA, "n1", "", "", 0}, BadName)
	fresh.wantRefused(0, Register{Node: nodeA, Incarnation: incA}, Denied)
}

func TestSettingsAreValidatedAgainstEachOther(t *testing.T) {
	st := newHarness(t)
	bad := func(n setting.Name, v int64) {
		t.Helper()
		if a := st.wantRefused(incA, SetSetting{n, v, alice}, BadValue); a.Refusal == nil || a.Refusal.Reason == "" {
			t.Fatalf("%s = %d is refused without a word", n, v)
		}
	}
	bad("no.such", 1)
	bad(setting.LeaseTTL, int64(3*id.Second)-1)
	bad(setting.LeaseTTL, int64(9*id.Second)-1) // shorter than three keepalive intervals of 3 s
	bad(setting.KeepaliveMisses, 4)
	bad(setting.KeepaliveInterval, int64(4*id.Second))
	st.setSetting(setting.LeaseTTL, int64(9*id.Second))
	st.setSetting(setting.KeepaliveMisses, 1)
	st.setSetting(setting.LeaseTTL, int64(3*id.Second))
	bad(setting.KeepaliveMisses, 2)
	for _, d := range setting.Definitions() {
		if d.Min > 0 {
			bad(d.Name, d.Min-1)
		}
		bad(d.Name, d.Max+1)
	}
	st.reloadFromSnapshot()
	if got := st.s.Settings().Span(setting.LeaseTTL); got != 3*id.Second {
		t.Fatalf("lease.ttl is %d", got)
	}
}

func TestOnlyValidAndNewerReadPositionsAreStored(t *testing.T) {
	st := newHarness(t)
	a, b := sessionID(incA, 1), sessionID(incB, 1)
	ta := st.attach(a, alice, nick("alice")).Token
	st.attach(b, bob, nick("bob"))
	st.mustApply(incA, joinCommand(a, ta, "#r"))
	posted := st.mustApply(incA, Post{Session: a, Token: ta, Room: "#lobby", Text: "1"}).Event
	later := st.mustApply(incA, Post{Session: a, Token: ta, To: "bob", Text: "2"}).Event
	dm := st.last.Events[0].Place
	place := func(who id.Identity, p string) id.Event { return st.s.Rooms().ReadAt(participant(p, who)) }
	renew := func(inc id.Incarnation, ps ...Position) {
		st.renewCounters[inc]++
		st.mustApply(0, Renew{Incarnation: inc, Counter: st.renewCounters[inc], Reads: ps})
	}
	renew(incB, Position{1, "#lobby", later}, Position{1, "#r", later}, Position{1, dm, later}, Position{1, "#nope", later},
		Position{7, "#lobby", later}, Position{1, "@SHA256:alice|SHA256:eve", later}, Position{1, "@SHA256:bob|SHA256:eve", later})
	if got := st.s.Rooms().Reads(bob); len(got) != 2 || place(bob, "#lobby") != later || place(bob, dm) != later {
		t.Fatalf("bob has read %v", got)
	}
	renew(incB, Position{1, "#lobby", posted}) // a read position never moves backwards
	if got := place(bob, "#lobby"); got != later {
		t.Fatalf("it went back to %v", got)
	}
	for _, ahead := range []id.Event{{Index: st.index + 1, Sub: 1 << 31}, {Index: st.index + 5}, {Index: 1 << 60, Sub: 1}} {
		renew(incB, Position{1, "#lobby", ahead}) // a position beyond the newest entry is ignored
		if got := place(bob, "#lobby"); got != later {
			t.Fatalf("it went ahead to %v", got)
		}
	}
	st.mustApply(0, Renew{Incarnation: incB, Counter: 1, Reads: []Position{{1, "#lobby", id.Event{Index: st.index}}}}) // a delayed duplicate of an earlier renewal
	if got := place(bob, "#lobby"); got != later {
		t.Fatalf("a late copy moved it to %v", got)
	}
	end := id.Event{Index: st.index, Sub: 1}
	st.mustApply(incB, Detach{Session: b, Reads: []Position{{1, "#lobby", end}}})
	if got := place(bob, "#lobby"); got != end {
		t.Fatalf("after Detach it is %v, want %v", got, end)
	}
	st.mustApply(incA, Release{Session: a, Reads: []Position{{1, "#r", end}}})
	if got := place(alice, "#r"); got != end {
		t.Fatalf("after Release it is %v, want %v", got, end)
	}
	st.reloadFromSnapshot()
	c := sessionID(incB, 2)
	tb := st.attach(c, bob, nick("bob")).Token
	st.mustApply(incB, Part{c, tb, "#lobby"})
	if got := place(bob, "#lobby"); !got.IsZero() {
		t.Fatalf("out of the room his place is %v", got)
	}
}
