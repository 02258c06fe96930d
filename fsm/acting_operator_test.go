package fsm

import (
	"slices"
	"testing"

	"moniker/fsm/id"
	"moniker/fsm/setting"
)

// wantEffectiveRoomOperators checks which members have operator rights in #chess, including an acting operator.
func (st *harness) wantEffectiveRoomOperators(want ...id.Identity) {
	st.t.Helper()
	st.reloadFromSnapshot()
	if got := st.s.RoomOperators(chess); !slices.Equal(got, want) {
		st.t.Errorf("%s is run by %v, want %v", chess, got, want)
	}
}

func TestRoomHasActingOperatorWhileOperatorsAreLockedOut(t *testing.T) {
	for _, giveAccess := range []Command{
		Allow{Identity: alice}, AddOperator{Identity: alice}, SetSetting{setting.Allowlist, 0, ""},
	} {
		st := newHarnessAtLevel(t, 3)
		u := st.addUsersToChessRoom("alice", "gone", "troll", "zoe", "ivo")
		u[0].mustApply(SetPrivate{Room: chess, On: true})
		u[0].muteInChessRoom(u[2], 0)
		invite := Invite{Room: chess, Who: st.logIn("new", ForUser).who}
		st.enableAllowlistFor(u[2:]...)
		u[3].wantRefused(SetTopic{Room: chess}, NotOperator)
		st.mustApply(0, RaiseLevel{Level: 4})
		st.wantEffectiveRoomOperators(u[3].who)
		u[3].mustApply(invite)
		u[3].mustApply(SetTopic{Room: chess})
		u[4].wantRefused(SetTopic{Room: chess}, NotOperator)
		u[3].mustApply(Part{Room: chess})
		st.wantEffectiveRoomOperators(u[4].who)

		st.mustApply(upgradedIncA, giveAccess)
		st.wantEffectiveRoomOperators(alice)
		u[4].wantRefused(SetTopic{Room: chess}, NotOperator)
	}
}

func TestAppointingOperatorMakesActingOperatorPermanent(t *testing.T) {
	st := newUpgradedHarness(t)
	u := st.addUsersToChessRoom("hana", "ivo", "zoe")
	st.enableAllowlistFor(u[1:]...)
	name := RoomOperator{Room: chess, Who: u[2].who, On: true}
	st.mustApply(upgradedIncA, SetSetting{setting.LimitRoomOps, 2, ""})
	u[1].wantRefused(name, TooMany)
	st.mustApply(upgradedIncA, SetSetting{setting.LimitRoomOps, 3, ""})
	u[1].mustApply(name)
	st.wantEffectiveRoomOperators(u[0].who, u[1].who, u[2].who)
}

func TestActingOperatorCannotResign(t *testing.T) {
	st := newUpgradedHarness(t)
	u := st.addUsersToChessRoom("hana", "ivo")
	st.enableAllowlistFor(u[1])
	u[1].wantRefused(RoomOperator{Room: chess, Who: u[1].who}, LastOperator)
}

func TestOperatorSuccessionPrefersAllowlistedMembers(t *testing.T) {
	for level, successor := range map[uint64]int{3: 1, 4: 2} {
		st := newHarnessAtLevel(t, level)
		u := st.addUsersToChessRoom("hana", "gone", "zoe")
		st.enableAllowlistFor(u[0], u[2])
		u[0].mustApply(Part{Room: chess})
		st.wantStoredRoomOperators(u[successor].who)
	}
}

func TestFirstMemberToRegainAccessBecomesActingOperator(t *testing.T) {
	st := newUpgradedHarness(t)
	u := st.addUsersToChessRoom("hana", "gone", "zoe")
	st.enableAllowlistFor(u[0])
	u[0].mustApply(Part{Room: chess})
	st.mustApply(upgradedIncA, Allow{Identity: u[2].who})
	st.wantEffectiveRoomOperators(u[2].who)
}

func TestBotIsActingOperatorOnlyIfNoHumanIsEligible(t *testing.T) {
	st := newUpgradedHarness(t)
	u := st.addUsersToChessRoom("hana", "ci", "ivo")
	st.mustApply(upgradedIncA, MarkBot{Who: u[1].who, Bot: true})
	st.enableAllowlistFor(u[1:]...)
	st.wantEffectiveRoomOperators(u[2].who)
	u[2].mustApply(Part{Room: chess})
	st.wantEffectiveRoomOperators(u[1].who)
}
