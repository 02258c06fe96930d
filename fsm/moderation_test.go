package fsm

import (
	"fmt"
	"testing"

	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/room"
	"moniker/fsm/setting"
	"moniker/fsm/turn"
)

const upgradedIncA, upgradedIncB = incA + 200, incB + 200 // the node incarnations in a cluster from newHarnessAtLevel

// createRoomWithAliceAndBob logs in alice and bob, who join #r in that order. It returns their sessions and fencing
// tokens.
func (st *harness) createRoomWithAliceAndBob() (a, b id.Session, at, bt id.Token) {
	a, b = sessionID(upgradedIncA, 1), sessionID(upgradedIncB, 1)
	at, bt = st.attach(a, alice, nick("alice")).Token, st.attach(b, bob, nick("bob")).Token
	st.mustApply(upgradedIncA, joinCommand(a, at, "#r"))
	st.mustApply(upgradedIncB, joinCommand(b, bt, "#r"))
	return a, b, at, bt
}

func TestBulkMessageDeletionRunsInBatchesAtLevel2(t *testing.T) {
	st := newHarnessAtLevel(t, 2)
	a, b, at, bt := st.createRoomWithAliceAndBob()
	st.mustApply(upgradedIncA, Post{Session: a, Token: at, Room: "#r", Text: "stays"})
	for i := range maxEvictedRows + 9 {
		st.mustApply(upgradedIncB, Post{Session: b, Token: bt, Room: "#r", Text: fmt.Sprint("buy ", i)})
	}
	st.wantRefused(upgradedIncB, RoomClear{b, bt, "#r", alice, 0}, NotOperator)
	left := func() (n int) {
		for _, m := range st.s.History().Last("#r", 2*maxEvictedRows) {
			if !m.Deleted() && m.From == bob {
				n++
			}
		}
		return n
	}
	st.mustApply(upgradedIncA, RoomClear{a, at, "#r", bob, 0})
	st.wantEvents(turn.Cleared)
	if e := st.last.Events[0]; left() != 9 || e.Text != fmt.Sprint(maxEvictedRows) || e.Nick != "bob" || e.ByNick != "alice" {
		t.Errorf("%d are left, told as %+v", left(), e)
	}
	st.reloadFromSnapshot()
	st.mustApply(upgradedIncA, Clear{"#r", bob, "", 0}) // issued by a cluster operator
	if kept := st.s.History().Last("#r", 2*maxEvictedRows)[0]; left() != 0 || kept.Text != "stays" {
		t.Errorf("%d are left, and %+v", left(), kept)
	}
	st.wantRefused(upgradedIncA, Clear{"#r", bob, "", 0}, NotThere)
	st.mustApply(upgradedIncB, Post{Session: b, Token: bt, To: "alice", Text: "in private"})
	st.wantRefused(upgradedIncA, Clear{room.Conversation(alice, bob), bob, "", 0}, NotThere)
}

func TestRegisteredOnlyModeRefusesUnregisteredUsers(t *testing.T) {
	st := newUpgradedHarness(t)
	a, b, at, bt := st.createRoomWithAliceAndBob()
	st.mustApply(upgradedIncA, SetRegistered{a, at, "#r", true})
	st.reloadFromSnapshot()
	st.wantRefused(upgradedIncB, Post{Session: b, Token: bt, Room: "#r", Text: "buy"}, Unregistered)
	st.mustApply(upgradedIncA, Post{Session: a, Token: at, Room: "#r", Text: "an operator may"})
	c, carol := sessionID(upgradedIncB, 2), id.Identity("SHA256:carol")
	ct := st.attach(c, carol, nick("carol")).Token
	st.wantRefused(upgradedIncB, joinCommand(c, ct, "#r"), Unregistered)
	st.mustApply(upgradedIncB, Post{Session: b, Token: bt, Room: room.Lobby, Text: "elsewhere"})
	st.mustApply(upgradedIncB, KeepNick{b, bt, true})
	st.mustApply(upgradedIncB, Post{Session: b, Token: bt, Room: "#r", Text: "registered"})
	st.wantRefused(upgradedIncB, SetRegistered{b, bt, "#r", false}, NotOperator)
	st.mustApply(upgradedIncA, SetRegistered{a, at, "#r", false})
	st.mustApply(upgradedIncB, joinCommand(c, ct, "#r"))

	st.mustApply(upgradedIncA, SetSetting{setting.Registered, 1, ""})
	st.wantRefused(upgradedIncB, Attach{Session: sessionID(upgradedIncB, 3), Identity: "SHA256:dave", Nick: nick("dave")}, Unregistered)
	st.attach(sessionID(upgradedIncB, 4), bob, nick("bob"))
	st.mustApply(upgradedIncB, Post{Session: c, Token: ct, Room: "#r", Text: "open sessions stay"})
}

func TestBlockedNickCannotBeClaimedUntilPermitted(t *testing.T) {
	st := newUpgradedHarness(t)
	a, b, _, _ := st.createRoomWithAliceAndBob()
	bad := nickWithSkeletons("sh1thead", "shithead")
	st.mustApply(upgradedIncB, Claim{b, bad})
	st.mustApply(upgradedIncA, RenameNick{"sh1thead", nick("guest7"), ""})
	st.wantRefused(upgradedIncB, Claim{b, bad}, Unwanted) // this claim would undo the operator's rename
	st.wantRefused(upgradedIncB, Claim{b, nickWithSkeletons("shithead", "shithead")}, Unwanted)
	st.mustApply(upgradedIncA, Claim{a, bad}) // the nickname is blocked only for bob
	st.mustApply(upgradedIncA, RefuseNick{bad, alice})
	st.reloadFromSnapshot()
	st.mustApply(upgradedIncA, Attach{Session: sessionID(upgradedIncA, 2), Identity: alice, Nick: bad}) // the current owner retains a blocked nickname
	st.mustApply(upgradedIncA, FreeNick{"sh1thead", ""})
	st.wantRefused(upgradedIncA, Attach{Session: sessionID(upgradedIncA, 3), Identity: alice, Nick: bad}, Unwanted)
	st.mustApply(upgradedIncA, ReserveNick{bad, "SHA256:carol", ""}) // an operator can reserve a blocked nickname
	st.mustApply(upgradedIncA, FreeNick{"sh1thead", ""})
	st.mustApply(upgradedIncA, PermitNick{"sh1thead", ""})
	st.wantRefused(upgradedIncA, PermitNick{"sh1thead", ""}, NotThere)
	st.mustApply(upgradedIncB, Claim{b, bad})
}

func TestLoginAddressesAreRecorded(t *testing.T) {
	st := newUpgradedHarness(t)
	login := func(n uint64, address string) {
		t.Helper()
		st.mustApply(upgradedIncA, Attach{Session: sessionID(upgradedIncA, n), Identity: alice, Nick: nick("alice"), Address: address})
	}
	login(1, "192.0.2.1")
	login(2, "192.0.2.2")
	st.mustApply(upgradedIncA, Detach{Session: sessionID(upgradedIncA, 1)})
	login(3, "192.0.2.3")
	st.reloadFromSnapshot()
	origins := st.s.Origins().OfUser(alice)
	if got := fmt.Sprintln(origins.Addresses(), origins.Address(sessionID(upgradedIncA, 2)),
		origins.Address(sessionID(upgradedIncA, 9))); got != "[192.0.2.2 192.0.2.3] 192.0.2.2 192.0.2.3\n" {
		t.Errorf("the addresses are %q, want 192.0.2.2 and 192.0.2.3", got)
	}
}

// A nickname was claimed under an earlier release, which did not treat 張偉 and 张伟 as look-alikes. The owner
// retains the nickname. The owner's next login updates its skeletons, and from then on no other user can claim the
// look-alike.
func TestNickSkeletonsAreUpdatedWhenOwnerLogsIn(t *testing.T) {
	st := newUpgradedHarness(t)
	st.attach(sessionID(upgradedIncA, 1), alice, nick("張偉"))
	st.attach(sessionID(upgradedIncA, 2), alice, lease.Nick{Display: "張偉", Key: "張偉", Skeletons: [2]string{"张伟", "张伟"}})
	st.wantRefused(upgradedIncB, Attach{Session: sessionID(upgradedIncB, 1), Identity: bob, Nick: nick("张伟")}, Taken)
}
