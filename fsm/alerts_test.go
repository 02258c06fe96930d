package fsm

import (
	"testing"

	"moniker/fsm/id"
	"moniker/fsm/setting"
)

// wantCall posts a call in the chess room, and checks its verdict and whether it has at least counted as @here.
func (u testUser) wantCall(want Code, here bool) {
	u.st.t.Helper()
	u.mustApply(Post{Room: chess, Text: "an entry advances the time"})
	code := u.st.s.MayCall(chess, u.who).Code
	u.mustApply(Post{Room: chess, Text: "@all look", Form: Here | Call})
	u.st.reloadFromSnapshot()
	if m := u.st.s.History().Last(chess, 1)[0]; code != want || m.Call != (want == OK) || m.Here != here {
		u.st.t.Errorf("%v, want %v: %+v", code, want, m)
	}
}

func TestCallsOfPeopleAndBotsHaveSeparateIntervals(t *testing.T) {
	st := newUpgradedHarness(t)
	u := st.addUsersToChessRoom("hana", "ivo", "tea")
	hana, ivo, bot := u[0], u[1], u[2]
	st.enableAllowlistFor(u...)
	bot.mustApply(SetBot{Bot: true})
	hana.mustApply(Post{Room: chess, Text: "@here", Form: Here})
	bot.wantCall(OK, true)
	ivo.wantCall(OK, true)
	st.advanceTime(59 * id.Second)
	hana.wantCall(TooSoon, false)
	st.advanceTime(2 * id.Second)
	hana.wantCall(OK, true)
	bot.wantCall(TooSoon, false)
	st.advanceTime(9 * id.Minute)
	bot.wantCall(OK, true)
	bot.wantCall(TooSoon, true)
}

func TestCallThatIsNotAllowedCountsAsHere(t *testing.T) {
	newHarnessAtLevel(t, 5).addUsersToChessRoom("hana")[0].wantCall(NeedsLevel, true)

	st := newUpgradedHarness(t)
	u := st.addUsersToChessRoom("hana", "ivo")
	moderator, member := u[0], u[1]
	member.wantCall(NotOperator, true)
	st.enableAllowlistFor(u...)
	st.mustApply(member.s.Incarnation, SetSetting{Name: setting.HereMembers, Value: 1})
	member.wantCall(NotOperator, false)
	moderator.wantCall(OK, true)
	st.mustApply(member.s.Incarnation, SetSetting{Name: setting.Here})
	moderator.wantCall(NotAllowed, false)
}
