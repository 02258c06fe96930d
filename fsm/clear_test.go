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

const newA, newB = incA + 200, incB + 200 // the incarnations of newestStory

// inRoom lets alice make #r, and bob enter it. It returns their sessions and tokens.
func (st *story) inRoom() (a, b id.Session, at, bt id.Token) {
	a, b = sess(newA, 1), sess(newB, 1)
	at, bt = st.attach(a, alice, nick("alice")).Token, st.attach(b, bob, nick("bob")).Token
	st.ok(newA, join(a, at, "#r"))
	st.ok(newB, join(b, bt, "#r"))
	return a, b, at, bt
}

func TestAllMessagesOfAUserAreDeletedInSteps(t *testing.T) {
	st := storyAt(t, 2)
	a, b, at, bt := st.inRoom()
	st.ok(newA, Post{Session: a, Token: at, Room: "#r", Text: "stays"})
	for i := range drops + 9 {
		st.ok(newB, Post{Session: b, Token: bt, Room: "#r", Text: fmt.Sprint("buy ", i)})
	}
	st.refused(newB, RoomClear{b, bt, "#r", alice, 0}, NotOperator)
	left := func() (n int) {
		for _, m := range st.s.History().Last("#r", 2*drops) {
			if !m.Deleted() && m.From == bob {
				n++
			}
		}
		return n
	}
	st.ok(newA, RoomClear{a, at, "#r", bob, 0})
	st.told(turn.Cleared)
	if e := st.last.Events[0]; left() != 9 || e.Text != fmt.Sprint(drops) || e.Nick != "bob" || e.ByNick != "alice" {
		t.Errorf("%d are left, told as %+v", left(), e)
	}
	st.reload()
	st.ok(newA, Clear{"#r", bob, "", 0}) // an operator of the cluster
	if kept := st.s.History().Last("#r", 2*drops)[0]; left() != 0 || kept.Text != "stays" {
		t.Errorf("%d are left, and %+v", left(), kept)
	}
	st.refused(newA, Clear{"#r", bob, "", 0}, NotThere)
	st.ok(newB, Post{Session: b, Token: bt, To: "alice", Text: "in private"})
	st.refused(newA, Clear{room.Conversation(alice, bob), bob, "", 0}, NotThere)
}

func TestRoomsForRegisteredUsers(t *testing.T) {
	st := newestStory(t)
	a, b, at, bt := st.inRoom()
	st.ok(newA, SetRegistered{a, at, "#r", true})
	st.reload()
	st.refused(newB, Post{Session: b, Token: bt, Room: "#r", Text: "buy"}, Unregistered)
	st.ok(newA, Post{Session: a, Token: at, Room: "#r", Text: "an operator may"})
	c, carol := sess(newB, 2), id.Identity("SHA256:carol")
	ct := st.attach(c, carol, nick("carol")).Token
	st.refused(newB, join(c, ct, "#r"), Unregistered)
	st.ok(newB, Post{Session: b, Token: bt, Room: room.Lobby, Text: "elsewhere"})
	st.ok(newB, KeepName{b, bt, true})
	st.ok(newB, Post{Session: b, Token: bt, Room: "#r", Text: "registered"})
	st.refused(newB, SetRegistered{b, bt, "#r", false}, NotOperator)
	st.ok(newA, SetRegistered{a, at, "#r", false})
	st.ok(newB, join(c, ct, "#r"))

	st.ok(newA, SetSetting{setting.Registered, 1, ""})
	st.refused(newB, Attach{Session: sess(newB, 3), Identity: "SHA256:dave", Nick: nick("dave")}, Unregistered)
	st.attach(sess(newB, 4), bob, nick("bob"))
	st.ok(newB, Post{Session: c, Token: ct, Room: "#r", Text: "open sessions stay"})
}

func TestRefusedNamesStayRefused(t *testing.T) {
	st := newestStory(t)
	a, b, _, _ := st.inRoom()
	bad := like("sh1thead", "shithead")
	st.ok(newB, Claim{b, bad})
	st.ok(newA, RenameName{"sh1thead", nick("guest7"), ""})
	st.refused(newB, Claim{b, bad}, Unwanted) // it would undo the operator's renaming
	st.refused(newB, Claim{b, like("shithead", "shithead")}, Unwanted)
	st.ok(newA, Claim{a, bad}) // to others it is only free
	st.ok(newA, RefuseName{bad, alice})
	st.reload()
	st.ok(newA, Attach{Session: sess(newA, 2), Identity: alice, Nick: bad}) // who has it keeps it
	st.ok(newA, FreeName{"sh1thead", ""})
	st.refused(newA, Attach{Session: sess(newA, 3), Identity: alice, Nick: bad}, Unwanted)
	st.ok(newA, ReserveName{bad, "SHA256:carol", ""}) // an operator wants it so
	st.ok(newA, FreeName{"sh1thead", ""})
	st.ok(newA, PermitName{"sh1thead", ""})
	st.refused(newA, PermitName{"sh1thead", ""}, NotThere)
	st.ok(newB, Claim{b, bad})
}

func TestAddressesOfLogins(t *testing.T) {
	st := newestStory(t)
	login := func(n uint64, address string) {
		t.Helper()
		st.ok(newA, Attach{Session: sess(newA, n), Identity: alice, Nick: nick("alice"), Address: address})
	}
	login(1, "192.0.2.1")
	login(2, "192.0.2.2")
	st.ok(newA, Detach{Session: sess(newA, 1)})
	login(3, "192.0.2.3")
	st.reload()
	is := st.s.Origins().Of(alice)
	if got := fmt.Sprintln(is.Addresses(), is.Address(sess(newA, 2)), is.Address(sess(newA, 9))); got != "[192.0.2.2 192.0.2.3] 192.0.2.2 192.0.2.3\n" {
		t.Error(got)
	}
}

// An earlier release did not know that 張偉 looks like 张伟. Its owner keeps it, and nobody else can
// have a name like it once the owner was here.
func TestNameIsComparedAnewWhenItsOwnerReturns(t *testing.T) {
	st := newestStory(t)
	st.attach(sess(newA, 1), alice, nick("張偉"))
	st.attach(sess(newA, 2), alice, lease.Nick{Display: "張偉", Key: "張偉", Skeletons: [2]string{"张伟", "张伟"}})
	st.refused(newB, Attach{Session: sess(newB, 1), Identity: bob, Nick: nick("张伟")}, Taken)
}
