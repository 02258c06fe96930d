package fsm

import (
	"testing"

	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/fsm/profile"
	"moniker/fsm/room"
	"moniker/fsm/setting"
)

func TestLevelOfARoomLastsAsLongAsTheMembership(t *testing.T) {
	st := newestStory(t)
	u := st.inChess("hana", "ivo", "tea")
	hana, ivo, tea := u[0], u[1], u[2]
	ivo.refused(SetNotify{Room: "#elsewhere", Level: profile.NotifyNothing}, NotInRoom)
	ivo.refused(SetNotify{Room: chess, Level: profile.NotifyNothing + 1}, BadValue)
	ivo.ok(SetNotify{Room: chess, Level: profile.NotifyNothing})
	ivo.ok(SetNotify{Room: room.Lobby, Level: profile.NotifyNothing})
	ivo.ok(SetNotify{Room: chess, Level: profile.NotifyMentions})
	tea.ok(SetNotify{Room: chess, Level: profile.NotifyNothing})
	st.reload()
	if r := st.s.Profiles().Of(ivo.who); r.Notify(chess) != profile.NotifyMentions || r.Notify(room.Lobby) != profile.NotifyNothing {
		t.Errorf("ivo has %v", r.Quiet)
	}
	ivo.ok(Part{Room: chess})
	ivo.ok(SetNotify{Room: room.Lobby})
	hana.ok(RoomKick{Room: chess, Who: tea.who})
	if left := st.s.Profiles().Rows(); len(left) > 0 {
		t.Errorf("left over: %v", left)
	}
}

func TestHereAlertsWithinTheLimitsAndIsSaidAnyway(t *testing.T) {
	st := newestStory(t)
	u := st.inChess("hana", "ivo", "tea")
	set := func(name setting.Name, value int64) { st.ok(u[0].s.Incarnation, SetSetting{Name: name, Value: value}) }
	say := func(writer int, want Code) {
		t.Helper()
		why := st.s.MayAlert(chess, u[writer].who).Code
		u[writer].ok(Post{Room: chess, Text: "@here lunch", Form: Here | Verbatim})
		st.reload()
		if m := st.s.History().Last(chess, 1)[0]; why != want || m.Here != (want == OK) || !m.Verbatim {
			t.Errorf("%v, want %v: %+v", why, want, m)
		}
	}
	set(setting.HereInterval, int64(2*id.Second))
	say(1, OK)
	say(0, TooSoon)
	st.pass(3 * id.Second)
	set(setting.HereMembers, 2)
	say(1, NotOperator)
	say(0, OK)
	st.pass(3 * id.Second)
	set(setting.Here, 0)
	say(0, NotAllowed)
}

func TestHereIsForSessionsThatWereThere(t *testing.T) {
	st := newestStory(t)
	hana, script := st.visitor("hana", ForUser), st.visitor("ci", ForCommand)
	at := hana.ok(Post{Room: room.Lobby, Text: "@here", Form: Here}).Event
	late := st.visitor("ivo", ForUser)
	st.reload()
	for who, want := range map[id.Identity]bool{hana.who: true, script.who: false, late.who: false, "SHA256:gone": false} {
		if st.s.ConnectedSince(who, at) != want {
			t.Errorf("%s: want %v", who, want)
		}
	}
}

func TestHereOutlastsTheConnectionFromLevel4On(t *testing.T) {
	const inc, next = incA + 200, incA + 300
	restart := func(st *story, _ []visitor) { st.upgrade(nodeA, next, inc) }
	each := func(end func(visitor) Command) func(*story, []visitor) {
		return func(st *story, all []visitor) {
			for _, v := range all {
				st.ok(inc, end(v))
			}
		}
	}
	for name, end := range map[string]func(*story, []visitor){
		"lost link":    each(func(v visitor) Command { return Detach{Session: v.s} }),
		"release":      each(func(v visitor) Command { return Release{Session: v.s} }),
		"ban":          each(func(v visitor) Command { return Ban{ban.Out, string(v.who), id.Minute, "why", ""} }),
		"before sweep": restart,
		"after sweep": func(st *story, all []visitor) {
			restart(st, all)
			st.tick()
		},
		"back before sweep": func(st *story, all []visitor) {
			restart(st, all)
			for _, v := range all {
				p, _ := st.s.People().Get(v.who)
				st.attach(sess(next, v.s.Number), v.who, nick(p.Nick))
			}
		},
	} {
		for _, level := range []uint64{3, 4} {
			st := storyAt(t, level)
			st.ok(inc, SetSetting{Name: setting.HereInterval})
			here := Post{Room: room.Lobby, Text: "@here", Form: Here}
			hana, early, script := st.visitor("hana", ForUser), st.visitor("tea", ForUser), st.visitor("ci", ForCommand)
			hana.ok(here)
			st.ok(inc, Detach{Session: early.s})
			st.pass(id.Second)
			at := hana.ok(here).Event
			late := st.visitor("ivo", ForUser)
			st.reload()
			end(st, []visitor{hana, script, late})
			st.reload()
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
	st := storyAt(t, 2)
	st.visitor("hana", ForUser).ok(Post{Room: room.Lobby, Text: "@here", Form: Here})
	if st.s.History().Last(room.Lobby, 1)[0].Here || Here.At(2) != Markdown {
		t.Error("@here alerts at level 2")
	}
}
