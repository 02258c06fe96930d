package fsm

import (
	"fmt"
	"reflect"
	"testing"

	"moniker/fsm/id"
	"moniker/fsm/room"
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

func TestClosedServerHasNoIntervalBetweenCallsFromLevel8(t *testing.T) {
	st := newHarnessAtLevel(t, 8)
	u := st.addUsersToChessRoom("hana", "ivo", "tea")
	moderator, member, bot := u[0], u[1], u[2]
	st.enableAllowlistFor(u...)
	bot.mustApply(SetBot{Bot: true})
	for _, caller := range []testUser{bot, bot, member, member, moderator} {
		caller.wantCall(OK, true)
	}
	member.mustApply(Post{Room: chess, Text: "@here", Form: Here})
	if code := st.s.MayAlert(chess, member.who).Code; code != TooSoon {
		t.Errorf("a second @here: %v", code)
	}

	st.mustApply(member.s.Incarnation, SetSetting{Name: setting.Allowlist})
	moderator.wantCall(TooSoon, false)
	st.advanceTime(61 * id.Second)
	moderator.wantCall(OK, true)
	moderator.mustApply(SetBot{Bot: true})
	moderator.wantCall(TooSoon, false)
}

func TestCallsOfPeopleAndBotsHaveSeparateIntervalsAtLevel7(t *testing.T) {
	st := newHarnessAtLevel(t, 7)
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

func TestDirectMessageIsCallOnlyOnClosedServerFromLevel7(t *testing.T) {
	for _, c := range []struct {
		level           uint64
		allowlist, here int64
		want            Code
	}{
		{6, 1, 1, NeedsLevel},
		{7, 0, 1, NotOperator},
		{7, 1, 0, NotAllowed},
		{7, 1, 1, OK},
	} {
		st := newHarnessAtLevel(t, c.level)
		u := st.addUsersToChessRoom("hana", "ivo")
		hana, place := u[0], room.Conversation(u[0].who, u[1].who)
		st.enableAllowlistFor(u...)
		st.mustApply(hana.s.Incarnation, SetSetting{Name: setting.Allowlist, Value: c.allowlist})
		st.mustApply(hana.s.Incarnation, SetSetting{Name: setting.Here, Value: c.here})
		rooms := st.s.Rooms().Rooms()

		hana.mustApply(Post{To: "ivo", Text: "no call", Form: Here})
		hana.mustApply(Post{To: "ivo", Text: "wake up", Form: Here | Call})
		again := hana.mustApply(Post{To: "ivo", Text: "a second call needs no interval", Form: Call}).Event
		hana.mustApply(Amend{Place: place, Of: again, Text: "an edit keeps the flag"})
		st.reloadFromSnapshot()

		if got := st.s.MayCallUser().Code; got != c.want {
			t.Errorf("%+v: the verdict is %v", c, got)
		}
		for i, m := range st.s.History().Last(place, 3) {
			if m.Here || m.Call != (i > 0 && c.want == OK) {
				t.Errorf("%+v: %+v", c, m)
			}
		}
		if after := st.s.Rooms().Rooms(); !reflect.DeepEqual(after, rooms) {
			t.Errorf("%+v: the rooms were %+v, and are %+v", c, rooms, after)
		}
	}
}

func TestDefaultOfHereMembersDoesNotLimitClosedServerFromLevel7(t *testing.T) {
	st := newHarnessAtLevel(t, 6)
	var names []string
	for i := range 51 {
		names = append(names, fmt.Sprint("u", i))
	}
	member := st.addUsersToChessRoom(names...)[1]
	st.mustApply(upgradedIncA, Allow{Identity: member.who})
	st.mustApply(upgradedIncA, Allow{Identity: "SHA256:u0"}) // or else the member would act for the moderator
	closed, open := SetSetting{setting.Allowlist, 1, ""}, SetSetting{setting.Allowlist, 0, ""}
	limit := func(n int64) SetSetting { return SetSetting{setting.HereMembers, n, ""} }
	for _, c := range []struct {
		level    uint64
		settings []SetSetting
		want     Code
	}{
		{6, nil, NotOperator},
		{6, []SetSetting{closed}, NotOperator},
		{6, []SetSetting{closed, limit(50)}, NotOperator},
		{6, []SetSetting{closed, limit(51)}, OK},
		{7, nil, NotOperator},
		{7, []SetSetting{closed}, OK},
		{7, []SetSetting{closed, open}, NotOperator},
		{7, []SetSetting{closed, limit(50)}, NotOperator},
		{7, []SetSetting{closed, limit(51)}, OK},
		{7, []SetSetting{open, limit(50)}, NotOperator},
	} {
		t.Run(fmt.Sprint("level ", c.level, c.settings), func(t *testing.T) {
			u := member
			u.st = st.fork(t)
			for _, set := range c.settings {
				u.st.mustApply(upgradedIncA, set)
			}
			u.st.mustApply(0, RaiseLevel{Level: c.level})
			if got := u.st.s.MayAlert(chess, u.who).Code; got != c.want {
				t.Errorf("@here is answered %v, want %v", got, c.want)
			}
			u.wantCall(c.want, c.want == OK)
		})
	}
}
