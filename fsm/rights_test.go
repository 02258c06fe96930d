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

// inChess returns users who have entered a room in this order. The first has made it.
func (st *story) inChess(names ...string) (all []visitor) {
	st.t.Helper()
	for _, name := range names {
		v := st.visitor(name, ForUser)
		v.enters()
		all = append(all, v)
	}
	return all
}

func (v visitor) enters() {
	v.st.t.Helper()
	v.ok(join(id.Session{}, 0, chess))
}

func (v visitor) mutes(other visitor, span id.Duration) {
	v.st.t.Helper()
	v.ok(RoomBan{Room: chess, What: ban.Mute, Who: other.who, For: span})
}

func (st *story) chessIsRunBy(want ...id.Identity) {
	st.t.Helper()
	st.reload()
	if got := st.s.Rooms().Operators(chess); !slices.Equal(got, want) {
		st.t.Errorf("%s is run by %v, want %v", chess, got, want)
	}
}

func TestMutedMemberInheritsNoRoom(t *testing.T) {
	byAdmin := func(st *story, c spoken) {
		admin := st.visitor("admin", ForUser)
		st.ok(admin.s.Incarnation, AddOperator{Identity: admin.who})
		admin.ok(c)
	}
	for way, leave := range map[string]func(*story, visitor){
		"part": func(_ *story, v visitor) { v.ok(Part{Room: chess}) },
		"kick": func(st *story, v visitor) { byAdmin(st, RoomKick{Room: chess, Who: v.who}) },
		"ban":  func(st *story, v visitor) { byAdmin(st, RoomBan{Room: chess, What: ban.Out, Who: v.who}) },
		"key given to another user": func(st *story, v visitor) {
			st.ok(v.s.Incarnation, AssignKey{Who: st.visitor("other", ForUser).who, Key: v.who.First()})
		},
	} {
		for _, level := range []uint64{2, 3} {
			t.Run(way, func(t *testing.T) {
				st := storyAt(t, level)
				u := st.inChess("hana", "troll", "spammer", "zoe", "ivo")
				u[0].mutes(u[1], 0)
				st.ok(u[0].s.Incarnation, Ban{What: ban.Mute, Subject: string(u[2].who)})
				leave(st, u[0])
				st.chessIsRunBy(map[uint64]id.Identity{2: u[1].who, 3: u[3].who}[level])
			})
		}
	}
}

func TestRoomOfMutedMembersWaitsForItsOperator(t *testing.T) {
	st := newestStory(t)
	u := st.inChess("hana", "troll", "spammer")
	hana, troll, spammer := u[0], u[1], u[2]
	hana.mutes(troll, id.Second)
	hana.mutes(spammer, 0)
	hana.ok(Part{Room: chess})
	st.chessIsRunBy()

	st.pass(id.Second)
	st.ok(0, Tick{})
	troll.ok(Post{Room: chess, Text: "I may speak again"})
	spammer.ok(Part{Room: chess})
	spammer.enters()
	troll.ok(Part{Room: chess})
	troll.enters()
	st.inChess("second")
	troll.refused(RoomBan{Room: chess, What: ban.Out, Who: hana.who}, NotOperator)
	st.chessIsRunBy()

	hana.enters()
	st.inChess("ivo")
	st.chessIsRunBy(hana.who)
}

func TestClosedRoomLetsInTheOperatorWhomItAwaits(t *testing.T) {
	st := newestStory(t)
	u := st.inChess("hana", "troll", "admin")
	hana, troll, admin := u[0], u[1], u[2]
	admin.ok(Part{Room: chess})
	st.ok(admin.s.Incarnation, AddOperator{Identity: admin.who})
	hana.mutes(troll, 0)
	hana.ok(SetPrivate{Room: chess, On: true})
	hana.ok(SetRegistered{Room: chess, On: true})
	hana.ok(Part{Room: chess})
	st.chessIsRunBy()
	hana.enters()
	st.chessIsRunBy(hana.who)

	admin.ok(RoomBan{Room: chess, What: ban.Out, Who: hana.who})
	hana.refused(join(id.Session{}, 0, chess), Barred)
	admin.ok(RoomUnban{Room: chess, What: ban.Out, Who: hana.who})
	admin.ok(RoomOperator{Room: chess, Who: troll.who, On: true})
	hana.refused(join(id.Session{}, 0, chess), Uninvited)
	st.chessIsRunBy(troll.who)
}

func TestUserStaysKnownWhenTheHistoryDropsTheMessageToThem(t *testing.T) {
	st := newestStory(t)
	u := st.inChess("hana", "ci")
	hana, ci := u[0], u[1]
	hana.ok(SetOwn{Name: profile.Private, Value: profile.Known})
	place, asked := room.Conversation(hana.who, ci.who), hana.ok(Post{To: "ci", Text: "send me the failures"}).Event
	st.s.rooms.ReadTo(&st.s.turn, room.Read{Participant: roomSeat(place, hana.who), At: asked})
	for st.s.History().After(place, id.Event{})[0].ID == asked {
		ci.ok(Post{To: "hana", Text: strings.Repeat("x", 2_000)})
	}
	st.reload()
	ci.ok(Post{To: "hana", Text: "one more"})
}

func TestRoomWithoutAnOperatorIsAFaultBelowLevel3(t *testing.T) {
	st := storyAt(t, 2)
	hana := st.inChess("hana")[0]
	st.s.rooms.SetOperator(&st.s.turn, roomSeat(chess, hana.who), false, "", room.Actor{})
	if st.s.Invariants() == nil {
		t.Error("the invariants hold")
	}
}

func TestMutedOperatorIsNotLeftInCharge(t *testing.T) {
	st := newestStory(t)
	u := st.inChess("hana", "troll", "ivo")
	hana, troll, ivo := u[0], u[1], u[2]
	said := ivo.ok(Post{Room: chess, Text: "e4"}).Event
	hana.ok(RoomOperator{Room: chess, Who: troll.who, On: true})
	hana.mutes(troll, 0)
	troll.refused(Amend{Place: chess, Of: said}, Silenced)
	hana.refused(RoomOperator{Room: chess, Who: hana.who}, LastOperator)
	hana.ok(Part{Room: chess})
	st.chessIsRunBy(ivo.who)
}

func TestMuteAloneTakesNoRoomFromItsOperator(t *testing.T) {
	st := newestStory(t)
	u := st.inChess("hana", "ivo", "zoe")
	st.ok(u[0].s.Incarnation, Ban{What: ban.Mute, Subject: string(u[0].who), For: id.Minute})
	u[1].ok(Part{Room: chess})
	u[1].enters()
	st.chessIsRunBy(u[0].who)
}

func TestOnlyOperatorsWriteInAReadOnlyRoom(t *testing.T) {
	st := newestStory(t)
	u := st.inChess("hana", "ivo", "tea")
	hana, ivo, tea := u[0], u[1], u[2]
	tea.ok(SetBot{Bot: true, Commands: []bot.Command{{Name: "remind"}}})
	hana.ok(RoomOperator{Room: chess, Who: tea.who, On: true})
	own := ivo.ok(Post{Room: chess, Text: "e4"}).Event
	ivo.refused(SetReadOnly{Room: chess, On: true}, NotOperator)
	hana.ok(SetReadOnly{Room: chess, On: true})
	st.reload()

	news := hana.ok(Post{Room: chess, Text: "round 2 is at noon"}).Event
	writes := []spoken{
		Post{Room: chess, Text: "hello"}, Post{Room: chess, Text: "waves", Emote: true}, React{Place: chess, Of: news, Text: "+1", On: true},
		CallBot{Place: chess, Bot: tea.who, Name: "remind"},
	}
	for _, c := range writes {
		ivo.refused(c, ReadOnly)
		hana.ok(c)
	}
	ivo.refused(Amend{Place: chess, Of: own, Text: "d4"}, ReadOnly)
	ivo.refused(SetTopic{Room: chess, Text: "mine"}, NotOperator)
	ivo.ok(Amend{Place: chess, Of: own})
	ivo.ok(Invite{Room: chess, Who: st.visitor("zoe", ForUser).who})

	hana.ok(SetReadOnly{Room: chess})
	for _, c := range writes {
		ivo.ok(c)
	}
}

func TestUserChoosesWhoWritesInPrivate(t *testing.T) {
	for takes, welcome := range map[string][]string{
		profile.Everyone:   {"stranger", "registered", "friend", "colleague", "admin"},
		profile.Registered: {"registered", "friend", "colleague", "admin"},
		profile.Known:      {"friend", "colleague", "admin"},
	} {
		for name, prepare := range map[string]func(hana, v visitor){
			"stranger":   func(_, v visitor) { v.enters() },
			"registered": func(_, v visitor) { v.ok(KeepName{Keep: true}) },
			"friend":     func(hana, _ visitor) { hana.ok(Post{To: "friend", Text: "hello"}) },
			"colleague":  func(hana, v visitor) { v.enters(); hana.ok(SetPrivate{Room: chess, On: true}) },
			"admin":      func(_, v visitor) { v.st.ok(v.s.Incarnation, AddOperator{Identity: v.who}) },
		} {
			t.Run(takes+"/"+name, func(t *testing.T) {
				st := newestStory(t)
				hana, v := st.inChess("hana")[0], st.visitor(name, ForUser)
				hana.ok(SetBot{Bot: true, Commands: []bot.Command{{Name: "remind"}}})
				v.ok(join(id.Session{}, 0, "#other"))
				place, earlier := room.Conversation(hana.who, v.who), v.ok(Post{To: "hana", Text: "earlier"}).Event
				prepare(hana, v)
				hana.ok(SetOwn{Name: profile.Private, Value: takes})
				st.reload()
				for _, c := range []spoken{
					Post{To: "hana", Text: "hello"}, Amend{Place: place, Of: earlier, Text: "later"}, Invite{Room: "#other", Who: hana.who},
					React{Place: place, Of: earlier, Text: "+1", On: true}, CallBot{Place: place, Bot: hana.who, Name: "remind"},
				} {
					if slices.Contains(welcome, name) {
						v.ok(c)
					} else {
						v.refused(c, Unwelcome)
					}
				}
				v.ok(Amend{Place: place, Of: earlier})
				v.ok(Post{Room: room.Lobby, Text: "in public"})
			})
		}
	}
}

func TestReadOnlyRoomsAndThePreferencePrivateNeedLevel3(t *testing.T) {
	for _, c := range []Command{SetReadOnly{}, SetOwn{Name: profile.Private}} {
		if a, _ := RefuseNewer(c, 2); a.Code != NeedsLevel {
			t.Errorf("%T at level 2: %v", c, a.Code)
		}
	}
	storyAt(t, 2).visitor("hana", ForUser).refused(SetOwn{Name: profile.Private, Value: profile.Known}, BadValue)
}
