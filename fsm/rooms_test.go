package fsm

import (
	"fmt"
	"slices"
	"testing"

	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/fsm/keyring"
	"moniker/fsm/lease"
	"moniker/fsm/room"
	"moniker/fsm/setting"
	"moniker/fsm/turn"
	"moniker/fsm/users"
)

const clara = id.Identity("SHA256:clara")

// roomHarness is a test cluster with the room #r. alice created the room, and then bob and clara joined it in that
// order.
type roomHarness struct {
	*harness
	session map[id.Identity]id.Session
	token   map[id.Identity]id.Token
}

func newRoomHarness(t testing.TB) *roomHarness { return startRoom(newHarness(t)) }

// startRoom logs alice, bob and clara in to a cluster, and lets them join #r.
func startRoom(st *harness) *roomHarness {
	c := &roomHarness{st, map[id.Identity]id.Session{}, map[id.Identity]id.Token{}}
	c.advanceTime(id.Second)
	for i, who := range []id.Identity{alice, bob, clara} {
		c.session[who] = sessionID(incA, uint64(i+1))
		c.token[who] = c.attach(c.session[who], who, nick(string(who[len("SHA256:"):]))).Token
		c.mustApply(incA, c.joinCommand(who, "#r"))
	}
	return c
}

func (h *roomHarness) joinCommand(who id.Identity, place string) Join {
	return joinCommand(h.session[who], h.token[who], place)
}
func (h *roomHarness) partCommand(who id.Identity, place string) Part {
	return Part{h.session[who], h.token[who], place}
}

func (h *roomHarness) postCommand(who id.Identity, place string) Post {
	return Post{Session: h.session[who], Token: h.token[who], Room: place, Text: "x"}
}

func (h *roomHarness) wantOperators(place string, want ...id.Identity) {
	h.t.Helper()
	if got := h.s.Rooms().Operators(place); !slices.Equal(got, want) {
		h.t.Fatalf("%s is run by %v, want %v", place, got, want)
	}
}

func (h *roomHarness) wantMembers(place string, want ...id.Identity) {
	h.t.Helper()
	if got := h.s.Rooms().Members(place); !slices.Equal(got, want) {
		h.t.Fatalf("in %s are %v, want %v", place, got, want)
	}
}

// A room cannot be created if its name looks like an existing room's name, even if both rooms are created in the same
// log entry. The refusal names the existing room only to users who can see that room.
func TestLookAlikeRoomNameIsRefused(t *testing.T) {
	c := newRoomHarness(t)
	enter := func(who id.Identity, name string, looks ...string) Join {
		return Join{c.session[who], c.token[who], name, [2]string{looks[0], looks[1]}}
	}
	like := func(who id.Identity, other string, j Join) {
		t.Helper()
		if a := c.applyCommand(incA, j); a.Code != Alike || a.Refusal.Room != other {
			t.Fatalf("%s, as %v, gets %+v", who, j, a)
		}
	}
	first, second := enter(alice, "#ops", "ops", "ops"), enter(bob, "#0ps", "0ps", "ops")
	out := c.applyEntry(c.nextProposal(incA, first), c.nextProposal(incA, second))
	if a, b := out.Answers[0], out.Answers[1]; a.Code != OK || b.Code != Alike || b.Refusal.Room != "#ops" {
		t.Fatalf("made at once: %+v, %+v", a, b)
	}
	c.mustApply(incA, enter(bob, "#ops", "ops", "ops"))
	like(clara, "#ops", enter(clara, "#oрs", "ops", "oрs"))
	lobby, _ := c.s.Rooms().Room("#lobby")
	like(clara, "#lobby", enter(clara, "#1obby", "1obby", lobby.Skeletons[1]))

	c.mustApply(incA, SetPrivate{c.session[alice], c.token[alice], "#ops", true})
	like(clara, "", enter(clara, "#0ps", "0ps", "ops"))
	like(bob, "#ops", enter(bob, "#0ps", "0ps", "ops"))

	for _, who := range []id.Identity{alice, bob} {
		c.mustApply(incA, c.partCommand(who, "#ops"))
	}
	c.mustApply(incA, enter(clara, "#0ps", "0ps", "ops")) // the look-alike room has been deleted
	c.wantRefused(incA, enter(alice, "#x", "", "x"), BadName)
	c.wantRefused(incA, enter(alice, "#x", "x", ""), BadName)
}

func TestOldestMemberBecomesRoomOperatorWhenCreatorLeaves(t *testing.T) {
	c := newRoomHarness(t)
	c.wantOperators("#r", alice)
	c.wantOperators("#lobby")
	c.wantRefused(incA, RoomOperator{c.session[bob], c.token[bob], "#r", bob, true}, NotOperator)
	c.wantRefused(incA, RoomOperator{c.session[alice], c.token[alice], "#r", alice, false}, LastOperator)
	c.wantRefused(incA, RoomOperator{c.session[alice], c.token[alice], "#r", "SHA256:dave", true}, NotThere)
	c.mustApply(incA, c.partCommand(bob, "#r")) // bob leaves and rejoins, so clara has been a member for longer
	c.mustApply(incA, c.joinCommand(bob, "#r"))
	c.mustApply(incA, c.partCommand(alice, "#r"))
	c.wantEvents(turn.RoomParted, turn.RoomOperatorAdded)
	c.wantOperators("#r", clara)
	c.mustApply(incA, c.joinCommand(alice, "#r")) // alice does not regain operator status by rejoining
	c.wantOperators("#r", clara)
	c.mustApply(incA, RoomOperator{c.session[clara], c.token[clara], "#r", bob, true})
	c.reloadFromSnapshot()
	c.wantOperators("#r", bob, clara)
	c.mustApply(incA, RoomOperator{c.session[bob], c.token[bob], "#r", clara, false})
	c.wantOperators("#r", bob)
	c.setSetting(setting.LimitRoomOps, 1)
	c.wantLimitExceeded(incA, RoomOperator{c.session[bob], c.token[bob], "#r", clara, true}, 1)
}

func TestClusterOperatorsCanManageEveryRoom(t *testing.T) {
	c := newRoomHarness(t)
	c.wantRefused(incA, SetTopic{c.session[bob], c.token[bob], "#lobby", "x"}, NotOperator)
	c.wantRefused(incA, SetTopic{c.session[bob], c.token[bob], "#none", "x"}, NotInRoom)
	c.mustApply(incA, c.partCommand(bob, "#r"))
	c.wantRefused(incA, SetTopic{c.session[bob], c.token[bob], "#r", "x"}, NotInRoom)
	c.mustApply(incA, AddOperator{bob, "", ""})
	c.mustApply(incA, SetTopic{c.session[bob], c.token[bob], "#r", "backups"})
	c.mustApply(incA, SetTopic{c.session[bob], c.token[bob], "#lobby", "welcome"})
	c.wantRefused(incA, SetPrivate{c.session[bob], c.token[bob], "#lobby", true}, BadName)
	c.wantRefused(incA, RoomOperator{c.session[bob], c.token[bob], "#lobby", bob, true}, BadName)
	c.wantRefused(incA, RoomKick{c.session[alice], c.token[alice], "#r", bob, ""}, NotThere)
	c.mustApply(incA, c.joinCommand(bob, "#r"))
	c.wantRefused(incA, RoomKick{c.session[alice], c.token[alice], "#r", bob, ""}, IsOperator)
	c.wantRefused(incA, RoomBan{c.session[alice], c.token[alice], "#r", ban.Out, bob, 0, ""}, IsOperator)
	c.setSetting(setting.LimitTopic, 10)
	c.wantRefused(incA, SetTopic{c.session[bob], c.token[bob], "#r", "eleven char"}, TooLong)
	c.mustApply(incA, SetTopic{c.session[bob], c.token[bob], "#r", "backups"}) // an unchanged topic emits no event
	c.wantEvents()
}

// A user who is removed from a room while offline is notified once, at the next login.
func TestUserRemovedFromRoomWhileOfflineIsNotifiedOnce(t *testing.T) {
	c := newRoomHarness(t)
	kick := func(place string) {
		c.mustApply(incA, RoomKick{c.session[alice], c.token[alice], place, bob, "not now"})
	}
	wantNotices := func(want ...string) {
		t.Helper()
		c.reloadFromSnapshot()
		p, _ := c.s.Users().Get(bob)
		var got []string
		for _, n := range p.RemovalNotices {
			got = append(got, fmt.Sprint(n.Place, " ", n.Banned, " ", n.By, " ", n.ByNick, " ", n.Reason))
		}
		if !slices.Equal(got, want) {
			t.Fatalf("bob is told %q, want %q", got, want)
		}
	}
	kick("#r")
	wantNotices() // no notice is stored, because bob is online
	c.mustApply(incA, c.joinCommand(bob, "#r"))
	var many []string
	for i := range users.MaxRemovalNotices + 1 {
		name := fmt.Sprint("#m", i)
		c.mustApply(incA, c.joinCommand(alice, name))
		c.mustApply(incA, c.joinCommand(bob, name))
		many = append(many, name)
	}
	c.mustApply(incA, Detach{Session: c.session[bob]})
	kick("#r")
	wantNotices("#r false SHA256:alice alice not now")
	c.mustApply(incA, RoomBan{c.session[alice], c.token[alice], "#m0", ban.Out, bob, 0, ""})
	wantNotices("#r false SHA256:alice alice not now", "#m0 true SHA256:alice alice ")
	again := sessionID(incB, 9)
	// The notices remain during bob's next session and are cleared when it ends.
	c.attach(again, bob, nick("bob"))
	wantNotices("#r false SHA256:alice alice not now", "#m0 true SHA256:alice alice ")
	c.mustApply(incB, Detach{Session: again})
	wantNotices()
	for _, name := range many[1:] {
		kick(name)
	}
	if p, _ := c.s.Users().Get(bob); len(p.RemovalNotices) != users.MaxRemovalNotices || p.RemovalNotices[0].Place != "#m1" {
		t.Fatalf("the removal notices are %+v, want %d that begin with #m1", p.RemovalNotices, users.MaxRemovalNotices)
	}
	// Banning a user who is not in the room creates a notice only if the user was invited.
	c.attach(again, bob, nick("bob"))
	c.mustApply(incB, Detach{Session: again})
	c.mustApply(incA, RoomBan{c.session[alice], c.token[alice], "#r", ban.Out, bob, 0, ""})
	wantNotices()
	c.mustApply(incA, Invite{c.session[alice], c.token[alice], "#m1", bob})
	c.mustApply(incA, RoomBan{c.session[alice], c.token[alice], "#m1", ban.Out, bob, 0, "after all"})
	wantNotices("#m1 true SHA256:alice alice after all")
}

func TestInvitationToPrivateRoomWorksOnce(t *testing.T) {
	c := newRoomHarness(t)
	dave := sessionID(incB, 1)
	token := c.attach(dave, "SHA256:dave", nick("dave")).Token
	c.mustApply(incA, Invite{c.session[clara], c.token[clara], "#r", "SHA256:dave"}) // any member may invite while the room is public
	c.mustApply(incA, SetPrivate{c.session[alice], c.token[alice], "#r", true})
	c.mustApply(incB, joinCommand(dave, token, "#r"))
	c.mustApply(incB, Part{dave, token, "#r"})
	c.wantRefused(incB, joinCommand(dave, token, "#r"), Uninvited)
	if c.s.CanSee("#r", "SHA256:dave") || !c.s.CanSee("#r", bob) || !c.s.CanSee("#lobby", "SHA256:dave") || c.s.CanSee("#none", bob) {
		t.Fatal("who sees what is wrong")
	}
	c.wantRefused(incA, Invite{c.session[clara], c.token[clara], "#r", "SHA256:dave"}, NotOperator)
	c.wantRefused(incA, Invite{c.session[alice], c.token[alice], "#r", bob}, Exists)
	c.wantRefused(incA, Invite{c.session[alice], c.token[alice], "#r", "SHA256:zed"}, NoSuchNick)
	c.mustApply(incA, Invite{c.session[alice], c.token[alice], "#r", "SHA256:dave"})
	c.wantRefused(incA, Invite{c.session[alice], c.token[alice], "#r", "SHA256:dave"}, Exists)
	c.wantRefused(incA, RoomKick{c.session[clara], c.token[clara], "#r", "SHA256:dave", ""}, NotOperator)
	c.mustApply(incA, RoomKick{c.session[alice], c.token[alice], "#r", "SHA256:dave", ""}) // withdraws the invitation
	c.wantEvents(turn.Uninvited)
	c.wantRefused(incB, joinCommand(dave, token, "#r"), Uninvited)
	c.wantRefused(incA, RoomKick{c.session[alice], c.token[alice], "#r", "SHA256:dave", ""}, NotThere)
	c.mustApply(incA, Invite{c.session[alice], c.token[alice], "#r", "SHA256:dave"})
	c.reloadFromSnapshot()
	if !c.s.CanSee("#r", "SHA256:dave") || !slices.Equal(c.s.Rooms().InvitedTo("SHA256:dave"), []string{"#r"}) {
		t.Fatal("who is invited does not see it")
	}
	for _, who := range []id.Identity{alice, bob, clara} {
		c.mustApply(incA, c.partCommand(who, "#r"))
	}
	if got := c.s.Rooms().InvitedTo("SHA256:dave"); len(got) > 0 {
		t.Fatalf("the room is gone, and dave is invited to %v", got)
	}
	c.mustApply(incB, joinCommand(dave, token, "#r")) // a new room of the same name
	if r, _ := c.s.Rooms().Room("#r"); r.Private {
		t.Fatal("a new room is private")
	}
	c.wantOperators("#r", "SHA256:dave")
}

func TestUserRemovedFromLastRoomIsMovedToLobby(t *testing.T) {
	c := newRoomHarness(t)
	c.mustApply(incA, c.partCommand(bob, "#lobby"))
	c.mustApply(incA, RoomKick{c.session[alice], c.token[alice], "#r", bob, "be kind"})
	c.wantEvents(turn.RoomParted, turn.RoomJoined)
	if e := c.last.Events[0]; e.Cause != turn.Kicked || e.By != alice || e.ByNick != "alice" || e.Text != "be kind" || e.Nick != "bob" {
		t.Fatalf("it is told as %+v", e)
	}
	c.wantMembers("#lobby", alice, bob, clara)
	c.mustApply(incA, c.joinCommand(bob, "#r")) // a kicked user may rejoin
	c.mustApply(incA, c.partCommand(bob, "#lobby"))
	c.mustApply(incA, RoomBan{c.session[alice], c.token[alice], "#r", ban.Out, bob, 0, ""})
	c.wantEvents(turn.Banned, turn.RoomParted, turn.RoomJoined)
	c.wantMembers("#lobby", alice, bob, clara)
	c.mustApply(incA, AddOperator{alice, "", ""})
	c.wantRefused(incA, RoomBan{c.session[alice], c.token[alice], "#lobby", ban.Out, bob, 0, ""}, BadName)
	c.wantRefused(incA, RoomKick{c.session[alice], c.token[alice], "#lobby", bob, ""}, BadName)
	c.mustApply(incA, RoomBan{c.session[alice], c.token[alice], "#lobby", ban.Mute, bob, 0, ""})
}

func TestBanEndsWhenItExpires(t *testing.T) {
	c := newRoomHarness(t)
	by := func(what ban.Kind, duration id.Duration) RoomBan {
		return RoomBan{c.session[alice], c.token[alice], "#r", what, bob, duration, "spam"}
	}
	c.wantRefused(incA, RoomBan{c.session[bob], c.token[bob], "#r", ban.Out, clara, 0, ""}, NotOperator)
	c.wantRefused(incA, RoomBan{c.session[alice], c.token[alice], "#r", ban.Out, alice, 0, ""}, BadName)
	c.wantRefused(incA, by(9, 0), BadName)
	c.wantRefused(incA, by(ban.Out, -1), BadName)
	c.wantRefused(incA, by(ban.Out, MaxBan+1), BadName)
	c.mustApply(incA, by(ban.Out, 5*id.Second))
	c.wantEvents(turn.Banned, turn.RoomParted)
	a := c.wantRefused(incA, c.joinCommand(bob, "#r"), Banned)
	if b := a.Refusal.Ban; b.ByNick != "alice" || b.Reason != "spam" || b.Until != c.now.Add(5*id.Second) {
		t.Fatalf("he is refused with %+v", b)
	}
	c.wantRefused(incA, Invite{c.session[alice], c.token[alice], "#r", bob}, Banned)
	if due, ok := c.s.Due(); !ok || due != c.now.Add(5*id.Second) {
		t.Fatalf("a Tick is due at %d, %v", due, ok)
	}
	c.reloadFromSnapshot()
	c.advanceTime(5*id.Second - 1)
	c.tick()
	c.wantRefused(incA, c.joinCommand(bob, "#r"), Banned)
	c.advanceTime(1)
	c.tick()
	c.wantEvents(turn.Unbanned)
	c.mustApply(incA, c.joinCommand(bob, "#r"))
	c.mustApply(incA, by(ban.Mute, 0))
	c.mustApply(incA, by(ban.Mute, id.Hour)) // replaces the first mute
	c.wantRefused(incA, c.postCommand(bob, "#r"), Muted)
	c.mustApply(incA, c.postCommand(bob, "#lobby"))
	c.mustApply(incA, RoomUnban{c.session[alice], c.token[alice], "#r", ban.Mute, bob})
	c.wantRefused(incA, RoomUnban{c.session[alice], c.token[alice], "#r", ban.Mute, bob}, NotThere)
	c.mustApply(incA, c.postCommand(bob, "#r"))
}

func TestRoomBanRevokesInvitation(t *testing.T) {
	c := newRoomHarness(t)
	c.mustApply(incA, c.partCommand(bob, "#r"))
	c.mustApply(incA, SetPrivate{c.session[alice], c.token[alice], "#r", true})
	c.mustApply(incA, Invite{c.session[alice], c.token[alice], "#r", bob})
	c.mustApply(incA, RoomBan{c.session[alice], c.token[alice], "#r", ban.Out, bob, 0, ""})
	c.mustApply(incA, RoomUnban{c.session[alice], c.token[alice], "#r", ban.Out, bob})
	c.wantRefused(incA, c.joinCommand(bob, "#r"), Uninvited)
	c.mustApply(incA, Invite{c.session[alice], c.token[alice], "#r", bob})
	c.mustApply(incA, RoomBan{c.session[alice], c.token[alice], "#r", ban.Mute, bob, 0, ""}) // a mute does not revoke the invitation
	c.mustApply(incA, c.joinCommand(bob, "#r"))
}

func TestDeletingRoomFreesItsLookAlikeNames(t *testing.T) {
	for _, left := range []string{"strasse", "straße"} {
		c := newRoomHarness(t)
		c.mustApply(incA, Join{c.session[alice], c.token[alice], "#straße", [2]string{"strasse", "straße"}})
		c.wantRefused(incA, Join{c.session[bob], c.token[bob], "#other", [2]string{left, left}}, Alike)
		c.mustApply(incA, c.partCommand(alice, "#straße"))
		c.mustApply(incA, Join{c.session[bob], c.token[bob], "#other", [2]string{left, left}})
	}
}

func TestBansAreDeletedWithTheRoom(t *testing.T) {
	c := newRoomHarness(t)
	c.mustApply(incA, RoomBan{c.session[alice], c.token[alice], "#r", ban.Out, bob, 0, ""})
	c.mustApply(incA, c.partCommand(clara, "#r"))
	c.mustApply(incA, c.partCommand(alice, "#r"))
	c.mustApply(incA, c.joinCommand(bob, "#r"))
	c.wantOperators("#r", bob)
}

// When the last member leaves a room, the room and its messages are deleted. The messages stay deleted even if the
// same log entry recreates the room.
func TestRoomDeletedAndRecreatedInSameLogEntryIsEmpty(t *testing.T) {
	c := newRoomHarness(t)
	c.mustApply(incA, c.partCommand(bob, "#r"))
	c.mustApply(incA, c.partCommand(clara, "#r"))
	obs := newObserver(c.s)
	c.applyObserved(obs, c.nextProposal(incA, c.postCommand(alice, "#r")))
	c.applyObserved(obs, c.nextProposal(incA, c.partCommand(alice, "#r")), c.nextProposal(incA, c.joinCommand(bob, "#r")))
	if posted := c.s.History().Last("#r", 10); len(posted) > 0 {
		t.Fatalf("in the new #r there is %+v", posted)
	}
	c.applyObserved(obs, c.nextProposal(incA, c.postCommand(bob, "#r")))
	c.wantOperators("#r", bob)
}

func TestSlowModeAppliesPerUser(t *testing.T) {
	c := newRoomHarness(t)
	c.wantRefused(incA, SetSlow{c.session[alice], c.token[alice], "#r", MaxSlow + 1}, BadName)
	c.mustApply(incA, SetSlow{c.session[alice], c.token[alice], "#r", 30 * id.Second})
	c.mustApply(incA, c.postCommand(bob, "#r"))
	c.advanceTime(10 * id.Second)
	if a := c.wantRefused(incA, c.postCommand(bob, "#r"), TooSoon); a.Refusal.Wait != 20*id.Second {
		t.Fatalf("he is to wait %d", a.Refusal.Wait)
	}
	c.mustApply(incA, c.postCommand(clara, "#r"))
	c.mustApply(incA, c.postCommand(bob, "#lobby"))
	c.mustApply(incA, c.postCommand(alice, "#r")) // operators are exempt from slow mode
	c.mustApply(incA, c.postCommand(alice, "#r"))
	c.mustApply(incA, c.partCommand(bob, "#r")) // rejoining does not bypass slow mode
	c.mustApply(incA, c.joinCommand(bob, "#r"))
	c.wantRefused(incA, c.postCommand(bob, "#r"), TooSoon)
	c.reloadFromSnapshot()
	c.advanceTime(30*id.Second - 1)
	c.renew(incA, incB)
	c.wantRefused(incA, c.postCommand(bob, "#r"), TooSoon)
	c.advanceTime(1)
	c.mustApply(incA, c.postCommand(bob, "#r"))
	c.mustApply(incA, SetSlow{c.session[alice], c.token[alice], "#r", 0})
	c.mustApply(incA, c.postCommand(bob, "#r"))
}

func TestBanEndsSessionsAndBlocksLogin(t *testing.T) {
	c := newRoomHarness(t)
	c.attach(sessionID(incB, 1), bob, nick("bob"))
	c.mustApply(incA, AddOperator{alice, "", ""})
	c.wantRefused(incA, Ban{ban.Out, string(alice), 0, "", ""}, IsOperator)
	c.wantRefused(incA, Ban{ban.Mute, "192.0.2.0/24", 0, "", ""}, BadName)
	c.mustApply(incA, Ban{ban.Out, string(bob), id.Hour, "spam", alice})
	c.wantEvents(turn.Banned, turn.Detached, turn.Detached, turn.Graced)
	if e := c.last.Events[1]; e.Cause != turn.WasBanned || e.By != alice {
		t.Fatalf("he is out because of %+v", e)
	}
	c.wantNick("bob", lease.Grace, bob)
	if a := c.wantRefused(incA, Attach{Session: sessionID(incA, 9), Identity: bob, Nick: nick("bob")}, Banned); a.Refusal.Ban.Reason != "spam" {
		t.Fatalf("he is refused with %+v", a.Refusal)
	}
	c.wantRefused(incA, c.postCommand(bob, "#r"), NoSession)
	c.mustApply(incA, Unban{ban.Out, string(bob), alice})
	c.attach(sessionID(incA, 9), bob, nick("bob"))
	c.mustApply(incA, Ban{ban.Mute, string(clara), 0, "", ""})
	c.wantRefused(incA, c.postCommand(clara, "#r"), Muted)
	c.wantRefused(incA, Post{Session: c.session[clara], Token: c.token[clara], To: "bob", Text: "x"}, Muted)
	c.mustApply(incA, AddOperator{clara, "", ""}) // mutes do not apply to operators
	c.mustApply(incA, c.postCommand(clara, "#r"))
	c.mustApply(incA, RemoveOperator{clara})
	c.wantRefused(incA, c.postCommand(clara, "#r"), Muted)
}

func TestBanTakesEffectWhenBannedUserLosesOperatorRights(t *testing.T) {
	c := newRoomHarness(t)
	c.mustApply(incA, RoomBan{c.session[alice], c.token[alice], "#r", ban.Out, bob, 0, ""})
	c.mustApply(incA, Ban{ban.Out, string(bob), 0, "", ""})
	c.mustApply(incA, AddOperator{bob, "", ""})
	c.attach(sessionID(incA, 9), bob, nick("bob"))
	c.mustApply(incA, joinCommand(sessionID(incA, 9), c.s.Lease().Nick("bob").Token, "#r"))
	c.mustApply(incA, RemoveOperator{bob})
	c.wantEvents(turn.OperatorRemoved, turn.Detached, turn.Graced, turn.RoomParted)
}

func TestAllowlistAdmitsOnlyListedUsersAndOperators(t *testing.T) {
	c := newRoomHarness(t)
	c.mustApply(incA, Allow{bob, "a friend", alice})
	c.mustApply(incA, AddOperator{clara, "", ""})
	c.setSetting(setting.Allowlist, 1)
	c.wantRefused(incB, Attach{Session: sessionID(incB, 1), Identity: alice, Nick: nick("alice")}, NotAllowed)
	c.attach(sessionID(incB, 2), bob, nick("bob"))
	c.attach(sessionID(incB, 3), clara, nick("clara"))
	// alice can still post, because the state machine does not end the existing sessions of users who are not
	// allowlisted
	c.mustApply(incA, c.postCommand(alice, "#r"))
	c.reloadFromSnapshot()
	c.mustApply(incA, Disallow{bob, ""})
	c.wantRefused(incA, Disallow{bob, ""}, NotThere)
	c.wantRefused(incB, Attach{Session: sessionID(incB, 4), Identity: bob, Nick: nick("bob")}, NotAllowed)
	c.setSetting(setting.LimitAllowed, 1)
	c.mustApply(incA, Allow{bob, "", ""})
	c.wantLimitExceeded(incA, Allow{alice, "", ""}, 1)
	c.wantRefused(incA, Allow{"", "", ""}, BadName)
}

func TestBanAndInvitationLimitsAreEnforced(t *testing.T) {
	c := newRoomHarness(t)
	c.setSetting(setting.LimitBans, 2)
	c.setSetting(setting.LimitRoomBans, 1)
	c.setSetting(setting.LimitInvitations, 1)
	for i := range 2 {
		c.mustApply(incA, Ban{ban.Out, fmt.Sprintf("192.0.%d.0/24", i), 0, "", ""})
	}
	c.wantLimitExceeded(incA, Ban{ban.Out, "192.0.9.0/24", 0, "", ""}, 2)
	c.mustApply(incA, Ban{ban.Out, "192.0.0.0/24", id.Hour, "", ""}) // replacing an existing ban is allowed at the limit
	c.mustApply(incA, RoomBan{c.session[alice], c.token[alice], "#r", ban.Mute, bob, 0, ""})
	c.wantLimitExceeded(incA, RoomBan{c.session[alice], c.token[alice], "#r", ban.Mute, clara, 0, ""}, 1)
	c.attach(sessionID(incB, 1), "SHA256:d", nick("d"))
	c.attach(sessionID(incB, 2), "SHA256:e", nick("e"))
	c.mustApply(incA, Invite{c.session[alice], c.token[alice], "#r", "SHA256:d"})
	c.wantLimitExceeded(incA, Invite{c.session[alice], c.token[alice], "#r", "SHA256:e"}, 1)
	if got := c.s.Bans().Networks().List; !slices.Equal(got, []string{"192.0.0.0/24", "192.0.1.0/24"}) {
		t.Fatalf("networks are %v", got)
	}
}

func TestOperatorRenamesUser(t *testing.T) {
	c := newRoomHarness(t)
	c.attach(sessionID(incB, 1), bob, nick("bob"))
	c.mustApply(incA, KeepNick{c.session[bob], c.token[bob], true})
	c.wantRefused(incA, RenameNick{"zed", nick("robert"), ""}, NoSuchNick)
	c.wantRefused(incA, RenameNick{"bob", nick("alice"), ""}, Taken)
	a := c.mustApply(incA, RenameNick{"bob", nick("robert"), alice})
	c.wantNick("bob", lease.Free, "")
	now := c.wantNick("robert", lease.Held, bob)
	if !now.Registered || len(now.Live) != 2 || now.Token != a.Token || a.Token <= c.token[bob] {
		t.Fatalf("%+v under token %d", now, a.Token)
	}
	c.wantRefused(incA, c.postCommand(bob, "#r"), Fenced) // the post still carries the old fencing token
	c.token[bob] = a.Token
	c.mustApply(incA, c.postCommand(bob, "#r"))
	c.mustApply(incA, RenameNick{"robert", lease.Nick{Display: "Robert", Key: "robert", Skeletons: [2]string{"robert", "robert"}}, ""})
	c.wantEvents(turn.Renamed)
	for _, s := range now.Live {
		c.mustApply(s.Incarnation, Detach{Session: s})
	}
	c.wantRefused(incA, RenameNick{"robert", nick("bob"), ""}, NotThere)
}

func TestMutedUserCanDeleteButNotEditOrReact(t *testing.T) {
	c := newRoomHarness(t)
	posted := c.mustApply(incA, c.postCommand(bob, "#r")).Event
	direct := c.mustApply(incA, Post{Session: c.session[bob], Token: c.token[bob], To: "alice", Text: "psst"}).Event
	amend := func(place string, of id.Event, text string) Amend {
		return Amend{c.session[bob], c.token[bob], place, of, text}
	}
	react := func(on bool) React { return React{c.session[bob], c.token[bob], "#r", posted, "+1", on} }
	c.mustApply(incA, react(true))
	c.mustApply(incA, RoomBan{c.session[alice], c.token[alice], "#r", ban.Mute, bob, 0, "spam"})
	c.wantRefused(incA, amend("#r", posted, "more"), Muted)
	c.wantRefused(incA, React{c.session[bob], c.token[bob], "#r", posted, "-1", true}, Muted)
	c.mustApply(incA, react(false))
	conversation := room.Conversation(alice, bob)
	c.mustApply(incA, amend(conversation, direct, "in private he is free to"))
	c.mustApply(incA, Ban{ban.Mute, string(bob), 0, "", ""})
	c.wantRefused(incA, amend(conversation, direct, "no more"), Muted)
	c.mustApply(incA, amend(conversation, direct, ""))
	c.mustApply(incA, amend("#r", posted, ""))
	c.mustApply(incA, joinCommand(c.session[bob], c.token[bob], "#mine")) // a muted user cannot set a topic, ban or invite even in their own room
	c.wantRefused(incA, SetTopic{c.session[bob], c.token[bob], "#mine", "hear me"}, Muted)
	c.wantRefused(incA, RoomBan{c.session[bob], c.token[bob], "#mine", ban.Mute, clara, 0, "hear me"}, Muted)
	c.wantRefused(incA, Invite{c.session[bob], c.token[bob], "#mine", clara}, Muted)
}

func TestRoomOperatorCanDeleteMessages(t *testing.T) {
	c := newRoomHarness(t)
	posted, ours := c.mustApply(incA, c.postCommand(bob, "#r")).Event, c.mustApply(incA, c.postCommand(bob, "#lobby")).Event
	by := func(who id.Identity, place string, of id.Event, text string) Amend {
		return Amend{c.session[who], c.token[who], place, of, text}
	}
	c.wantRefused(incA, by(clara, "#r", posted, ""), NotAuthor)
	c.wantRefused(incA, by(alice, "#r", posted, "x"), NotAuthor) // operators can delete but not edit
	c.wantRefused(incA, by(alice, "#lobby", ours, ""), NotAuthor)
	c.mustApply(incA, by(alice, "#r", posted, ""))
	if e := c.last.Events[0]; e.By != alice || e.Old != "alice" || e.Identity != bob {
		t.Fatalf("it is told as %+v", e)
	}
}

func TestBanningAndAllowlistingFindUserByAnyOfTheirKeys(t *testing.T) {
	atNewestAndLevel1(t, func(t *testing.T, st *harness) {
		c := startRoom(st)
		c.mustApply(incA, OpenCode{c.session[bob], c.token[bob], keyring.Proof{7}})
		c.mustApply(incA, AddKey{"SHA256:second", keyring.Proof{7}})
		c.mustApply(incA, Ban{ban.Out, "SHA256:second", 0, "", ""})
		c.wantEvents(turn.Banned, turn.Detached, turn.Graced)
		c.wantRefused(incA, Attach{Session: sessionID(incA, 9), Identity: bob, Nick: nick("bob")}, Banned)
		c.mustApply(incA, Unban{ban.Out, "SHA256:second", ""})
		c.mustApply(incA, Ban{ban.Out, string(bob), 0, "", ""})
		c.mustApply(incA, Unban{ban.Out, "SHA256:second", ""})
		c.setSetting(setting.Allowlist, 1)
		c.wantRefused(incA, Attach{Session: sessionID(incA, 9), Identity: bob, Nick: nick("bob")}, NotAllowed)
		c.mustApply(incA, Allow{"SHA256:second", "bob's laptop", ""})
		login := Attach{Session: sessionID(incA, 9), Identity: bob, Nick: nick("bob")}
		if c.s.Level() >= KeyListLevel { // only the listed key is admitted
			c.wantRefused(incA, login, NotAllowed)
			login.By = "SHA256:second"
		}
		c.mustApply(incA, login)
		c.mustApply(incA, Disallow{"SHA256:second", ""})
		c.wantRefused(incA, Disallow{"SHA256:second", ""}, NotThere)
		c.mustApply(incA, RemoveKey{sessionID(incA, 9), c.s.Lease().Nick("bob").Token, "SHA256:second"})
		c.wantRefused(incA, Ban{ban.Out, "SHA256:second", 0, "", ""}, KeyDenied)
	})
}

func TestGuestMutesAreRemovedWhenGuestLeaves(t *testing.T) {
	c := newRoomHarness(t)
	c.setSetting(setting.Guests, 1)
	guest := id.Guest("zoe")
	at := sessionID(incA, 9)
	token := c.attach(at, guest, nick("zoe")).Token
	c.mustApply(incA, joinCommand(at, token, "#r"))
	c.wantRefused(incA, RoomBan{c.session[alice], c.token[alice], "#r", ban.Out, guest, 0, ""}, NoKey)
	c.mustApply(incA, RoomBan{c.session[alice], c.token[alice], "#r", ban.Mute, guest, 0, ""})
	c.wantRefused(incA, Ban{ban.Out, string(guest), 0, "", ""}, NoKey)
	c.wantRefused(incA, Ban{ban.Mute, string(id.Guest("none")), 0, "", ""}, NotThere)
	c.wantRefused(incA, Allow{guest, "", ""}, NoKey)
	c.mustApply(incA, Ban{ban.Mute, string(guest), 0, "", ""})
	c.wantRefused(incA, Post{Session: at, Token: token, Room: "#lobby", Text: "x"}, Muted)
	c.reloadFromSnapshot()
	c.mustApply(incA, Detach{Session: at})
	if all := append(c.s.Bans().In(""), c.s.Bans().In("#r")...); len(all) > 0 {
		t.Fatalf("it has gone, and %+v is kept", all)
	}
	c.setSetting(setting.Allowlist, 1)
	c.wantRefused(incA, Attach{Session: sessionID(incA, 10), Identity: id.Guest("y"), Nick: nick("y")}, NotAllowed)
}

func TestSafeLeaveIsRefusedIfItWouldDeleteRoomHistory(t *testing.T) {
	u := newUpgradedHarness(t).addUsersToChessRoom("hana", "ivo")
	hana, ivo := u[0], u[1]
	hana.mustApply(Post{Room: chess, Text: "e4"})
	ivo.mustApply(PartSafely{Room: chess})
	ivo.wantRefused(PartSafely{Room: chess}, NotInRoom)
	hana.wantRefused(PartSafely{Room: chess}, InUse)
	hana.mustApply(Part{Room: chess})
	hana.mustApply(Join{Room: chess, Skeletons: [2]string{"chess", "chess"}})
	hana.mustApply(PartSafely{Room: chess})
}
