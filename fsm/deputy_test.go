package fsm

import (
	"slices"
	"testing"

	"moniker/fsm/id"
	"moniker/fsm/setting"
)

// chessIsLedBy checks who runs the room, as a deputy or as an operator.
func (st *story) chessIsLedBy(want ...id.Identity) {
	st.t.Helper()
	st.reload()
	if got := st.s.RoomOperators(chess); !slices.Equal(got, want) {
		st.t.Errorf("%s is run by %v, want %v", chess, got, want)
	}
}

func TestDeputyRunsARoomWhileItsOperatorsHaveNoAccess(t *testing.T) {
	for _, giveAccess := range []Command{
		Allow{Identity: alice}, AddOperator{Identity: alice}, SetSetting{setting.Allowlist, 0, ""},
	} {
		st := storyAt(t, 3)
		u := st.inChess("alice", "gone", "troll", "zoe", "ivo")
		u[0].ok(SetPrivate{Room: chess, On: true})
		u[0].mutes(u[2], 0)
		invite := Invite{Room: chess, Who: st.visitor("new", ForUser).who}
		st.admitOnly(u[2:]...)
		u[3].refused(SetTopic{Room: chess}, NotOperator)
		st.ok(0, RaiseLevel{Level: 4})
		st.chessIsLedBy(u[3].who)
		u[3].ok(invite)
		u[3].ok(SetTopic{Room: chess})
		u[4].refused(SetTopic{Room: chess}, NotOperator)
		u[3].ok(Part{Room: chess})
		st.chessIsLedBy(u[4].who)

		st.ok(newA, giveAccess)
		st.chessIsLedBy(alice)
		u[4].refused(SetTopic{Room: chess}, NotOperator)
	}
}

func TestDeputyWhoNamesAnOperatorBecomesOne(t *testing.T) {
	st := storyAt(t, 4)
	u := st.inChess("hana", "ivo", "zoe")
	st.admitOnly(u[1:]...)
	name := RoomOperator{Room: chess, Who: u[2].who, On: true}
	st.ok(newA, SetSetting{setting.LimitRoomOps, 2, ""})
	u[1].refused(name, TooMany)
	st.ok(newA, SetSetting{setting.LimitRoomOps, 3, ""})
	u[1].ok(name)
	st.chessIsLedBy(u[0].who, u[1].who, u[2].who)
}

func TestDeputyCannotResign(t *testing.T) {
	st := storyAt(t, 4)
	u := st.inChess("hana", "ivo")
	st.admitOnly(u[1])
	u[1].refused(RoomOperator{Room: chess, Who: u[1].who}, LastOperator)
}

func TestHeirOfARoomHasAccess(t *testing.T) {
	for level, heir := range map[uint64]int{3: 1, 4: 2} {
		st := storyAt(t, level)
		u := st.inChess("hana", "gone", "zoe")
		st.admitOnly(u[0], u[2])
		u[0].ok(Part{Room: chess})
		st.chessIsRunBy(u[heir].who)
	}
}

func TestRoomOfUnlistedMembersIsRunByTheFirstWhoReturns(t *testing.T) {
	st := storyAt(t, 4)
	u := st.inChess("hana", "gone", "zoe")
	st.admitOnly(u[0])
	u[0].ok(Part{Room: chess})
	st.ok(newA, Allow{Identity: u[2].who})
	st.chessIsLedBy(u[2].who)
}

func TestBotIsTheDeputyOnlyWithoutAPerson(t *testing.T) {
	st := storyAt(t, 4)
	u := st.inChess("hana", "ci", "ivo")
	st.ok(newA, MarkBot{Who: u[1].who, Bot: true})
	st.admitOnly(u[1:]...)
	st.chessIsLedBy(u[2].who)
	u[2].ok(Part{Room: chess})
	st.chessIsLedBy(u[1].who)
}
