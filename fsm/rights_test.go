package fsm

import (
	"slices"
	"strings"
	"testing"

	"moniker/fsm/ban"
	"moniker/fsm/bot"
	"moniker/fsm/id"
	"moniker/fsm/profile"
	"moniker/fsm/room"
)

const chess = "#chess"

// addUsersToChessRoom logs in the named users and joins them to #chess in order. The first user creates the room if
// it does not exist.
func (st *harness) addUsersToChessRoom(names ...string) (all []testUser) {
	st.t.Helper()
	for _, name := range names {
		v := st.logIn(name, ForUser)
		v.joinChessRoom()
		all = append(all, v)
	}
	return all
}

func (u testUser) joinChessRoom() {
	u.st.t.Helper()
	u.mustApply(joinCommand(id.Session{}, 0, chess))
}

func (u testUser) muteInChessRoom(other testUser, duration id.Duration) {
	u.st.t.Helper()
	u.mustApply(RoomBan{Room: chess, What: ban.Mute, Who: other.who, For: duration})
}

func (st *harness) wantStoredRoomOperators(want ...id.Identity) {
	st.t.Helper()
	st.reloadFromSnapshot()
	if got := st.s.Rooms().Operators(chess); !slices.Equal(got, want) {
		st.t.Errorf("%s is run by %v, want %v", chess, got, want)
	}
}

func TestMutedMemberIsNotPromotedToRoomOperator(t *testing.T) {
	byAdmin := func(st *harness, c sessionCommand) {
		admin := st.logIn("admin", ForUser)
		st.mustApply(admin.s.Incarnation, AddOperator{Identity: admin.who})
		admin.mustApply(c)
	}
	for way, leave := range map[string]func(*harness, testUser){
		"part": func(_ *harness, v testUser) { v.mustApply(Part{Room: chess}) },
		"kick": func(st *harness, v testUser) { byAdmin(st, RoomKick{Room: chess, Who: v.who}) },
		"ban":  func(st *harness, v testUser) { byAdmin(st, RoomBan{Room: chess, What: ban.Out, Who: v.who}) },
		"key given to another user": func(st *harness, v testUser) {
			st.mustApply(v.s.Incarnation, AssignKey{Who: st.logIn("other", ForUser).who, Key: v.who.First()})
		},
	} {
		for _, level := range []uint64{2, 3} {
			t.Run(way, func(t *testing.T) {
				st := newHarnessAtLevel(t, level)
				u := st.addUsersToChessRoom("hana", "troll", "spammer", "zoe", "ivo")
				u[0].muteInChessRoom(u[1], 0)
				st.mustApply(u[0].s.Incarnation, Ban{What: ban.Mute, Subject: string(u[2].who)})
				leave(st, u[0])
				st.wantStoredRoomOperators(map[uint64]id.Identity{2: u[1].who, 3: u[3].who}[level])
			})
		}
	}
}

func TestRoomOfMutedMembersHasNoOperatorUntilFormerOperatorRejoins(t *testing.T) {
	st := newUpgradedHarness(t)
	u := st.addUsersToChessRoom("hana", "troll", "spammer")
	hana, troll, spammer := u[0], u[1], u[2]
	hana.muteInChessRoom(troll, id.Second)
	hana.muteInChessRoom(spammer, 0)
	hana.mustApply(Part{Room: chess})
	st.wantStoredRoomOperators()

	st.advanceTime(id.Second)
	st.mustApply(0, Tick{})
	troll.mustApply(Post{Room: chess, Text: "I may speak again"})
	spammer.mustApply(Part{Room: chess})
	spammer.joinChessRoom()
	troll.mustApply(Part{Room: chess})
	troll.joinChessRoom()
	st.addUsersToChessRoom("second")
	troll.wantRefused(RoomBan{Room: chess, What: ban.Out, Who: hana.who}, NotOperator)
	st.wantStoredRoomOperators()

	hana.joinChessRoom()
	st.addUsersToChessRoom("ivo")
	st.wantStoredRoomOperators(hana.who)
}

func TestFormerOperatorCanRejoinPrivateRoomThatHasNoOperator(t *testing.T) {
	st := newUpgradedHarness(t)
	u := st.addUsersToChessRoom("hana", "troll", "admin")
	hana, troll, admin := u[0], u[1], u[2]
	admin.mustApply(Part{Room: chess})
	st.mustApply(admin.s.Incarnation, AddOperator{Identity: admin.who})
	hana.muteInChessRoom(troll, 0)
	hana.mustApply(SetPrivate{Room: chess, On: true})
	hana.mustApply(SetRegistered{Room: chess, On: true})
	hana.mustApply(Part{Room: chess})
	st.wantStoredRoomOperators()
	hana.joinChessRoom()
	st.wantStoredRoomOperators(hana.who)

	admin.mustApply(RoomBan{Room: chess, What: ban.Out, Who: hana.who})
	hana.wantRefused(joinCommand(id.Session{}, 0, chess), Banned)
	admin.mustApply(RoomUnban{Room: chess, What: ban.Out, Who: hana.who})
	admin.mustApply(RoomOperator{Room: chess, Who: troll.who, On: true})
	hana.wantRefused(joinCommand(id.Session{}, 0, chess), Uninvited)
	st.wantStoredRoomOperators(troll.who)
}

func TestDirectMessagePermissionSurvivesHistoryEviction(t *testing.T) {
	st := newUpgradedHarness(t)
	u := st.addUsersToChessRoom("hana", "ci")
	hana, ci := u[0], u[1]
	hana.mustApply(SetOwn{Name: profile.Private, Value: profile.Known})
	place, asked := room.Conversation(hana.who, ci.who), hana.mustApply(Post{To: "ci", Text: "send me the failures"}).Event
	st.s.rooms.AdvanceReadPosition(&st.s.turn, room.Read{Participant: participant(place, hana.who), At: asked})
	for st.s.History().After(place, id.Event{})[0].ID == asked {
		ci.mustApply(Post{To: "hana", Text: strings.Repeat("x", 2_000)})
	}
	st.reloadFromSnapshot()
	ci.mustApply(Post{To: "hana", Text: "one more"})
}

func TestRoomWithoutOperatorViolatesInvariantBelowLevel3(t *testing.T) {
	st := newHarnessAtLevel(t, 2)
	hana := st.addUsersToChessRoom("hana")[0]
	st.s.rooms.SetOperator(&st.s.turn, participant(chess, hana.who), false, "", room.Actor{})
	if st.s.Invariants() == nil {
		t.Error("the invariants hold")
	}
}

func TestRoomIsNotLeftWithOnlyMutedOperator(t *testing.T) {
	st := newUpgradedHarness(t)
	u := st.addUsersToChessRoom("hana", "troll", "ivo")
	hana, troll, ivo := u[0], u[1], u[2]
	posted := ivo.mustApply(Post{Room: chess, Text: "e4"}).Event
	hana.mustApply(RoomOperator{Room: chess, Who: troll.who, On: true})
	hana.muteInChessRoom(troll, 0)
	troll.wantRefused(Amend{Place: chess, Of: posted}, Muted)
	hana.wantRefused(RoomOperator{Room: chess, Who: hana.who}, LastOperator)
	hana.mustApply(Part{Room: chess})
	st.wantStoredRoomOperators(ivo.who)
}

func TestMuteDoesNotRevokeRoomOperatorStatus(t *testing.T) {
	st := newUpgradedHarness(t)
	u := st.addUsersToChessRoom("hana", "ivo", "zoe")
	st.mustApply(u[0].s.Incarnation, Ban{What: ban.Mute, Subject: string(u[0].who), For: id.Minute})
	u[1].mustApply(Part{Room: chess})
	u[1].joinChessRoom()
	st.wantStoredRoomOperators(u[0].who)
}

func TestOnlyOperatorsCanPostInReadOnlyRoom(t *testing.T) {
	st := newUpgradedHarness(t)
	u := st.addUsersToChessRoom("hana", "ivo", "tea")
	hana, ivo, tea := u[0], u[1], u[2]
	tea.mustApply(SetBot{Bot: true, Commands: []bot.Command{{Name: "remind"}}})
	hana.mustApply(RoomOperator{Room: chess, Who: tea.who, On: true})
	own := ivo.mustApply(Post{Room: chess, Text: "e4"}).Event
	ivo.wantRefused(SetReadOnly{Room: chess, On: true}, NotOperator)
	hana.mustApply(SetReadOnly{Room: chess, On: true})
	st.reloadFromSnapshot()

	news := hana.mustApply(Post{Room: chess, Text: "round 2 is at noon"}).Event
	writes := []sessionCommand{
		Post{Room: chess, Text: "hello"}, Post{Room: chess, Text: "waves", Emote: true}, React{Place: chess, Of: news, Text: "+1", On: true},
		CallBot{Place: chess, Bot: tea.who, Name: "remind"},
	}
	for _, c := range writes {
		ivo.wantRefused(c, ReadOnly)
		hana.mustApply(c)
	}
	ivo.wantRefused(Amend{Place: chess, Of: own, Text: "d4"}, ReadOnly)
	ivo.wantRefused(SetTopic{Room: chess, Text: "mine"}, NotOperator)
	ivo.mustApply(Amend{Place: chess, Of: own})
	ivo.mustApply(Invite{Room: chess, Who: st.logIn("zoe", ForUser).who})

	hana.mustApply(SetReadOnly{Room: chess})
	for _, c := range writes {
		ivo.mustApply(c)
	}
}

func TestPrivacyPreferenceRestrictsDirectMessageSenders(t *testing.T) {
	for policy, allowed := range map[string][]string{
		profile.Everyone:   {"stranger", "registered", "friend", "colleague", "admin"},
		profile.Registered: {"registered", "friend", "colleague", "admin"},
		profile.Known:      {"friend", "colleague", "admin"},
	} {
		for name, prepare := range map[string]func(hana, v testUser){
			"stranger":   func(_, v testUser) { v.joinChessRoom() },
			"registered": func(_, v testUser) { v.mustApply(KeepNick{Keep: true}) },
			"friend":     func(hana, _ testUser) { hana.mustApply(Post{To: "friend", Text: "hello"}) },
			"colleague":  func(hana, v testUser) { v.joinChessRoom(); hana.mustApply(SetPrivate{Room: chess, On: true}) },
			"admin":      func(_, v testUser) { v.st.mustApply(v.s.Incarnation, AddOperator{Identity: v.who}) },
		} {
			t.Run(policy+"/"+name, func(t *testing.T) {
				st := newUpgradedHarness(t)
				hana, v := st.addUsersToChessRoom("hana")[0], st.logIn(name, ForUser)
				hana.mustApply(SetBot{Bot: true, Commands: []bot.Command{{Name: "remind"}}})
				v.mustApply(joinCommand(id.Session{}, 0, "#other"))
				place, earlier := room.Conversation(hana.who, v.who), v.mustApply(Post{To: "hana", Text: "earlier"}).Event
				prepare(hana, v)
				hana.mustApply(SetOwn{Name: profile.Private, Value: policy})
				st.reloadFromSnapshot()
				for _, c := range []sessionCommand{
					Post{To: "hana", Text: "hello"}, Amend{Place: place, Of: earlier, Text: "later"}, Invite{Room: "#other", Who: hana.who},
					React{Place: place, Of: earlier, Text: "+1", On: true}, CallBot{Place: place, Bot: hana.who, Name: "remind"},
				} {
					if slices.Contains(allowed, name) {
						v.mustApply(c)
					} else {
						v.wantRefused(c, Unwelcome)
					}
				}
				v.mustApply(Amend{Place: place, Of: earlier})
				v.mustApply(Post{Room: room.Lobby, Text: "in public"})
			})
		}
	}
}

func TestReadOnlyRoomsAndPrivacyPreferenceNeedLevel3(t *testing.T) {
	for _, c := range []Command{SetReadOnly{}, SetOwn{Name: profile.Private}} {
		if a, _ := RefuseNewer(c, 2); a.Code != NeedsLevel {
			t.Errorf("%T at level 2: %v", c, a.Code)
		}
	}
	newHarnessAtLevel(t, 2).logIn("hana", ForUser).wantRefused(SetOwn{Name: profile.Private, Value: profile.Known}, BadValue)
}
