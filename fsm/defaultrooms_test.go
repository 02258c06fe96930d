package fsm

import (
	"fmt"
	"slices"
	"testing"

	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/fsm/setting"
	"moniker/fsm/turn"
)

func defaultRoomCommand(name string, on bool) SetDefaultRoom {
	return SetDefaultRoom{Room: name, Skeletons: roomSkeletons(name), On: on}
}

func (st *harness) addDefaultRooms(names ...string) *harness {
	st.t.Helper()
	for _, name := range names {
		st.mustApply(upgradedIncA, defaultRoomCommand(name, true))
	}
	return st
}

func (u testUser) wantRooms(want ...string) {
	u.st.t.Helper()
	if got := u.st.s.Rooms().OfUser(u.who); !slices.Equal(got, want) {
		u.st.t.Errorf("%s is in %v, want %v", u.who, got, want)
	}
}

func TestOnlyNewUsersJoinDefaultRooms(t *testing.T) {
	for _, purpose := range []Purpose{ForUser, ForCommand, ForBot, ForPipe} {
		st := newUpgradedHarness(t)
		st.logIn("old", purpose)
		st.mustApply(upgradedIncA, JoinTeam{Nick: nick("alice"), Owner: alice})
		st.addDefaultRooms("#zoo", chess, chess).reloadFromSnapshot()
		st.logIn("old", purpose).wantRooms(room.Lobby)
		for _, name := range []string{"alice", "bob"} {
			u := st.logIn(name, purpose)
			u.wantRooms(chess, room.Lobby, "#zoo")
			if !st.s.rooms.ReadAt(participant(room.Lobby, u.who)).After(st.s.rooms.ReadAt(participant("#zoo", u.who))) {
				t.Error("the lobby was not joined last")
			}
			st.wantEffectiveRoomOperators()
			u.mustApply(Part{Room: chess})
			st.logIn(name, purpose).wantRooms(room.Lobby, "#zoo")
		}
	}
}

func TestLoginSkipsDefaultRoomsThatJoinWouldRefuse(t *testing.T) {
	st := newUpgradedHarness(t)
	u := st.addUsersToChessRoom("hana", "troll")
	st.addDefaultRooms(chess, "#x", "#y")
	u[1].mustApply(Part{Room: room.Lobby})
	u[0].mustApply(RoomBan{Room: chess, What: ban.Out, Who: u[1].who})
	u[1].wantRooms(room.Lobby)
	u[1].mustApply(Part{Room: room.Lobby})
	st.logIn("troll", ForUser).wantRooms(room.Lobby, "#x", "#y")

	u[0].mustApply(SetRegistered{Room: chess, On: true})
	st.mustApply(upgradedIncA, SetSetting{setting.LimitRooms, 2, ""})
	st.logIn("unregistered", ForCommand).wantRooms(room.Lobby, "#x")

	st.mustApply(upgradedIncA, JoinTeam{Nick: nick("late"), Owner: "SHA256:late"})
	st.mustApply(upgradedIncA, SetSetting{setting.LimitPeopleBytes, 16 << 10, ""})
	for i := 0; !st.s.isUserDataFull(); i++ {
		st.logIn(fmt.Sprint("user", i), ForUser)
	}
	st.logIn("late", ForUser).wantRooms(room.Lobby)
}

func TestDefaultRoomPromotesNoMember(t *testing.T) {
	st := newUpgradedHarness(t)
	u := st.addUsersToChessRoom("hana", "ivo")
	st.addDefaultRooms(chess)
	st.enableAllowlistFor(u[1])
	st.wantEffectiveRoomOperators(u[0].who)
	st.mustApply(upgradedIncA, SetSetting{setting.Allowlist, 0, ""})
	u[0].mustApply(Part{Room: chess})
	u[0].joinChessRoom()
	st.wantEffectiveRoomOperators()

	st.mustApply(upgradedIncA, AddOperator{Identity: u[0].who})
	u[0].mustApply(RoomOperator{Room: chess, Who: u[1].who, On: true})
	st.wantEffectiveRoomOperators(u[1].who)
	u[0].mustApply(RoomOperator{Room: chess, Who: u[1].who})
	st.wantEffectiveRoomOperators()
}

func TestEmptyDefaultRoomRemainsUntilOperatorClosesIt(t *testing.T) {
	for _, closing := range []Command{defaultRoomCommand(chess, false), DeleteRoom{Room: chess}} {
		st := newUpgradedHarness(t)
		u := st.addUsersToChessRoom("hana", "troll")
		u[0].mustApply(Invite{Room: chess, Who: st.logIn("ivo", ForUser).who})
		st.addDefaultRooms(chess)
		u[0].mustApply(RoomBan{Room: chess, What: ban.Out, Who: u[1].who})
		u[0].mustApply(Post{Room: chess, Text: "hello"})
		u[0].mustApply(PartSafely{Room: chess})
		st.mustApply(upgradedIncA, DeleteRoom{Room: chess, Closed: true})
		if len(st.s.History().Last(chess, 1)) != 1 {
			t.Error("the empty room lost its message")
		}
		st.mustApply(upgradedIncA, closing)
		if st.s.Rooms().Len() != 1 || len(st.s.History().Last(chess, 1)) != 0 {
			t.Errorf("%T left the room or its message", closing)
		}
		st.logIn("new", ForUser).wantRooms(room.Lobby)
	}
}

func TestFormerDefaultRoomGetsNoNewUsers(t *testing.T) {
	st := newUpgradedHarness(t).addDefaultRooms(chess, "#zoo")
	u := st.logIn("hana", ForUser)
	st.mustApply(upgradedIncA, defaultRoomCommand(chess, false))
	st.mustApply(upgradedIncA, DeleteRoom{Room: "#zoo"})
	st.wantEvents(turn.DefaultCleared, turn.RoomParted, turn.RoomDeleted)
	u.wantRooms(chess, room.Lobby)
	st.logIn("new", ForUser).wantRooms(room.Lobby)
}

func TestNewDefaultRoomHidesMessagesOfClosedRoom(t *testing.T) {
	st := newUpgradedHarness(t)
	u := st.addUsersToChessRoom("hana")[0]
	secret := u.mustApply(Post{Room: chess, Text: "secret"}).Event
	u.mustApply(Part{Room: chess})
	if r, _ := st.addDefaultRooms(chess).s.Rooms().Room(chess); !r.Made.After(secret) {
		t.Errorf("the room's history begins at %v, before %v", r.Made, secret)
	}
}

func TestDefaultRoomRefusals(t *testing.T) {
	newHarnessAtLevel(t, 4).wantRefused(upgradedIncA, defaultRoomCommand(chess, true), NeedsLevel)
	st := newUpgradedHarness(t).addDefaultRooms("#r1")
	u := st.addUsersToChessRoom("hana")[0]
	u.mustApply(SetPrivate{Room: chess, On: true})
	st.mustApply(upgradedIncA, SetSetting{setting.LimitAllRooms, 3, ""})
	for name, code := range map[string]Code{room.Lobby: BadName, "#BAD": BadName, "#r3": Alike, chess: Uninvited, "#r2": TooMany} {
		st.wantRefused(upgradedIncA, defaultRoomCommand(name, true), code)
	}
	st.wantRefused(upgradedIncA, defaultRoomCommand("#r2", false), NotThere)
	u.mustApply(SetPrivate{Room: chess})
	st.mustApply(upgradedIncA, SetSetting{setting.LimitRooms, 2, ""})
	st.wantRefused(upgradedIncA, defaultRoomCommand(chess, true), TooMany)
	st.mustApply(upgradedIncA, SetSetting{setting.LimitRooms, 3, ""})
	st.addDefaultRooms(chess)
	u.wantRefused(SetPrivate{Room: chess, On: true}, BadName)
}

func TestDefaultRoomOutlastsItsGuestsInNextEpoch(t *testing.T) {
	st := newHarness(t).allowGuests()
	st.mustApply(incA, defaultRoomCommand(chess, true))
	st.attach(sessionID(incA, 1), id.Guest("1"), nick("guest"))
	testUser{st: st, who: id.Guest("1")}.wantRooms(chess, room.Lobby)
	if _, err := st.s.NextEpoch("c2", survivingNode()); err != nil {
		t.Fatal(err)
	}
	if r, _ := st.s.Rooms().Room(chess); !r.Default || st.s.Rooms().Size(chess) != 0 {
		t.Errorf("the room is %+v, with %v", r, st.s.Rooms().Members(chess))
	}
}
