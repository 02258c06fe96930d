package fsm

import (
	"testing"

	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/fsm/profile"
	"moniker/fsm/room"
	"moniker/fsm/setting"
)

func TestNotificationLevelIsResetOnLeavingRoom(t *testing.T) {
	st := newUpgradedHarness(t)
	u := st.addUsersToChessRoom("hana", "ivo", "tea")
	hana, ivo, tea := u[0], u[1], u[2]
	ivo.wantRefused(SetNotify{Room: "#elsewhere", Level: profile.NotifyNothing}, NotInRoom)
	ivo.wantRefused(SetNotify{Room: chess, Level: profile.NotifyNothing + 1}, BadValue)
	ivo.mustApply(SetNotify{Room: chess, Level: profile.NotifyNothing})
	ivo.mustApply(SetNotify{Room: room.Lobby, Level: profile.NotifyNothing})
	ivo.mustApply(SetNotify{Room: chess, Level: profile.NotifyMentions})
	tea.mustApply(SetNotify{Room: chess, Level: profile.NotifyNothing})
	st.reloadFromSnapshot()
	if r := st.s.Profiles().OfUser(ivo.who); r.Notify(chess) != profile.NotifyMentions || r.Notify(room.Lobby) != profile.NotifyNothing {
		t.Errorf("ivo has %v", r.Quiet)
	}
	ivo.mustApply(Part{Room: chess})
	ivo.mustApply(SetNotify{Room: room.Lobby})
	hana.mustApply(RoomKick{Room: chess, Who: tea.who})
	if left := st.s.Profiles().Rows(); len(left) > 0 {
		t.Errorf("left over: %v", left)
	}
}

func TestAtHereMentionOverLimitIsPostedWithoutAlert(t *testing.T) {
	st := newUpgradedHarness(t)
	u := st.addUsersToChessRoom("hana", "ivo", "tea")
	set := func(name setting.Name, value int64) {
		st.mustApply(u[0].s.Incarnation, SetSetting{Name: name, Value: value})
	}
	post := func(writer int, want Code) {
		t.Helper()
		code := st.s.MayAlert(chess, u[writer].who).Code
		u[writer].mustApply(Post{Room: chess, Text: "@here lunch", Form: Here | Verbatim})
		st.reloadFromSnapshot()
		if m := st.s.History().Last(chess, 1)[0]; code != want || m.Here != (want == OK) || !m.Verbatim {
			t.Errorf("%v, want %v: %+v", code, want, m)
		}
	}
	set(setting.HereInterval, int64(2*id.Second))
	post(1, OK)
	post(0, TooSoon)
	st.advanceTime(3 * id.Second)
	set(setting.HereMembers, 2)
	post(1, NotOperator)
	post(0, OK)
	st.advanceTime(3 * id.Second)
	set(setting.Here, 0)
	post(0, NotAllowed)
}

func TestAtHereMentionReachesOnlyConnectedUsers(t *testing.T) {
	st := newUpgradedHarness(t)
	hana, script := st.logIn("hana", ForUser), st.logIn("ci", ForCommand)
	at := hana.mustApply(Post{Room: room.Lobby, Text: "@here", Form: Here}).Event
	late := st.logIn("ivo", ForUser)
	st.reloadFromSnapshot()
	for who, want := range map[id.Identity]bool{hana.who: true, script.who: false, late.who: false, "SHA256:gone": false} {
		if st.s.ConnectedSince(who, at) != want {
			t.Errorf("%s: want %v", who, want)
		}
	}
}

func TestAtHereMentionSurvivesDisconnectAtLevel4(t *testing.T) {
	const inc, next = incA + 200, incA + 300
	restart := func(st *harness, _ []testUser) { st.upgradeNode(nodeA, next, inc) }
	each := func(end func(testUser) Command) func(*harness, []testUser) {
		return func(st *harness, all []testUser) {
			for _, v := range all {
				st.mustApply(inc, end(v))
			}
		}
	}
	for name, end := range map[string]func(*harness, []testUser){
		"lost link":    each(func(v testUser) Command { return Detach{Session: v.s} }),
		"release":      each(func(v testUser) Command { return Release{Session: v.s} }),
		"ban":          each(func(v testUser) Command { return Ban{ban.Out, string(v.who), id.Minute, "why", ""} }),
		"before sweep": restart,
		"after sweep": func(st *harness, all []testUser) {
			restart(st, all)
			st.tick()
		},
		"back before sweep": func(st *harness, all []testUser) {
			restart(st, all)
			for _, v := range all {
				p, _ := st.s.Users().Get(v.who)
				st.attach(sessionID(next, v.s.Number), v.who, nick(p.Nick))
			}
		},
	} {
		for _, level := range []uint64{3, 4} {
			st := newHarnessAtLevel(t, level)
			st.mustApply(inc, SetSetting{Name: setting.HereInterval})
			here := Post{Room: room.Lobby, Text: "@here", Form: Here}
			hana, early, script := st.logIn("hana", ForUser), st.logIn("tea", ForUser), st.logIn("ci", ForCommand)
			hana.mustApply(here)
			st.mustApply(inc, Detach{Session: early.s})
			st.advanceTime(id.Second)
			at := hana.mustApply(here).Event
			late := st.logIn("ivo", ForUser)
			st.reloadFromSnapshot()
			end(st, []testUser{hana, script, late})
			st.reloadFromSnapshot()
			for who, want := range map[id.Identity]bool{hana.who: level == 4, early.who: false, script.who: false, late.who: false} {
				if st.s.HereMentions(room.Lobby, who, at) != want {
					t.Errorf("%s at level %d: %s: want %v", name, level, who, want)
				}
			}
		}
	}
}

func TestNotificationsNeedLevel3(t *testing.T) {
	for _, c := range []Command{SetNotify{}, SetOwn{Name: profile.Keywords}, SetOwn{Name: profile.Desktop}, SetSetting{Name: setting.Here}} {
		if a, _ := RefuseNewer(c, 2); a.Code != NeedsLevel {
			t.Errorf("%+v at level 2: %v", c, a.Code)
		}
	}
	st := newHarnessAtLevel(t, 2)
	st.logIn("hana", ForUser).mustApply(Post{Room: room.Lobby, Text: "@here", Form: Here})
	if st.s.History().Last(room.Lobby, 1)[0].Here {
		t.Error("@here alerts at level 2")
	}
}
