package fsm

import (
	"bytes"
	"context"
	"fmt"
	"math"
	"reflect"
	"slices"
	"testing"

	"moniker/fsm/archival"
	"moniker/fsm/ban"
	"moniker/fsm/bot"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/keyring"
	"moniker/fsm/lease"
	"moniker/fsm/profile"
	"moniker/fsm/room"
	"moniker/fsm/setting"
	"moniker/fsm/turn"
	"moniker/test/memarchive"
)

// archivedStory returns a story of the newest level whose entries go into an archive.
func archivedStory(t testing.TB) *story {
	st := newestStory(t)
	st.archive = &memarchive.Archive{}
	return st
}

func allRows(a *memarchive.Archive) []archival.Row {
	p, _ := a.Select(context.Background(), archival.Query{Everywhere: true, Forward: true, Limit: math.MaxInt})
	return p.Rows
}

// archived returns the texts of the story's archive, oldest first.
func (st *story) archived(want ...string) {
	st.t.Helper()
	var got []string
	for _, r := range allRows(st.archive) {
		got = append(got, r.Text)
	}
	if !slices.Equal(got, want) {
		st.t.Fatalf("the archive has %q, want %q", got, want)
	}
}

// disagreement says how a state differs from its archive. The state has the newest rows of each place, and no others.
func disagreement(s *State, a *memarchive.Archive) string {
	rows := map[string][]history.Message{}
	for _, r := range allRows(a) {
		rows[r.Place] = append(rows[r.Place], r.Message)
	}
	for _, l := range s.Logs() {
		all := rows[l.Place]
		if newest := all[max(0, len(all)-len(l.Messages)):]; !reflect.DeepEqual(newest, l.Messages) {
			return fmt.Sprintf("the state has of %s\n%+v, the archive\n%+v", l.Place, l.Messages, newest)
		}
	}
	for place := range rows {
		if one, other, _ := room.Partners(place); one.Guest() && !s.knows(one) || other.Guest() && !s.knows(other) {
			return "the archive has " + place + ", whose guest has left"
		}
	}
	return ""
}

// traces returns the sections of the state that have one of some texts.
func traces(s *State, texts ...string) (found []string) {
	for _, t := range s.tables() {
		for _, p := range t.parts {
			s.scratch.Reset()
			p.Code(s.scratch.Coder())
			for _, text := range texts {
				if bytes.Contains(s.scratch.Bytes(), []byte(text)) {
					found = append(found, fmt.Sprint(p.Section, ":", text))
				}
			}
		}
	}
	return found
}

// ofErasure draws a command that erases.
func (c *chaos) ofErasure(s id.Session) Command {
	switch c.pick(8, "of erasure") {
	case 0:
		return ForgetPerson{c.who(), ""}
	case 1:
		return ForgetSelf{s, c.token(s)}
	case 2:
		return DeleteRoom{c.room(), c.one(2), ""}
	case 3:
		return Clear{c.room(), c.who(), alice, uint64(c.pick(3, "counted"))}
	}
	r := archival.Row{Place: c.room(), Message: history.Message{ID: id.Event{Index: c.s.Applied() + 1, Sub: 1}, From: c.who()}}
	if len(c.rows) > 0 && !c.one(8) { // it may have been erased since
		r = c.rows[c.pick(len(c.rows), "row")]
	}
	return DeleteMessage{s, c.token(s), r.Place, r.ID, r.Wall, r.From, r.Nick, r.To, r.ToNick}
}

func TestStateAndArchiveAgreeAndHaveNothingThatWasErased(t *testing.T) {
	t.Parallel()
	accepted := map[Kind]int{}
	for seed := range uint64(24) {
		st := archivedStory(t)
		st.ok(newA, SetSetting{setting.Guests, 1, ""})
		st.ok(newA, SetSetting{setting.LimitRoomMessages, 20, ""})
		c := newChaos(seeded(seed), st)
		var erasures []archival.Erasure
		for index := st.index + 1; index < st.index+300; index++ {
			c.mood = []mood{moderated, chatty, chatty, anything}[index/10%4]
			term, data, ps, _ := c.entry()
			out, err := c.s.Apply(index, term, data)
			if err == nil && index%10 == 0 {
				err = c.s.Invariants()
			}
			if err != nil {
				t.Fatalf("seed %d: %v", seed, err)
			}
			for i, a := range out.Answers {
				if a.Code == OK {
					accepted[ps[i].Command.Kind()]++
				}
			}
			st.archive.Apply(index, out.Archive)
			c.rows, erasures = append(c.rows, out.Archive.Rows...), append(erasures, out.Archive.Erasures...)
			if d := disagreement(c.s, st.archive); d != "" {
				t.Fatalf("seed %d, entry %d: %s", seed, index, d)
			}
		}
		for _, r := range allRows(st.archive) {
			if i := slices.IndexFunc(erasures, func(e archival.Erasure) bool { return e.Covers(&r) }); i >= 0 {
				t.Fatalf("seed %d: %+v is left of %+v", seed, r, erasures[i])
			}
		}
	}
	for _, k := range []Kind{KindPost, KindReact, KindForgetPerson, KindForgetSelf, KindDeleteRoom, KindDeleteMessage, KindClear} {
		if accepted[k] == 0 {
			t.Errorf("no command of kind %d was accepted", k)
		}
	}
}

func TestForgottenPersonLeavesOnlyTheRecordOfTheErasure(t *testing.T) {
	st := archivedStory(t)
	early := st.visitor("zphone", ForUser)
	early.ok(Post{Room: room.Lobby, Text: "zsecret before the key was added"})
	zoe, al, bo := st.visitor("zoe", ForUser), st.visitor("alice", ForUser), st.visitor("bob", ForUser)
	zoe.ok(OpenCode{Proof: keyring.Proof{1}})
	st.ok(newA, AddKey{early.who.First(), keyring.Proof{1}})
	st.ok(newA, Attach{Session: sess(newA, 900), Identity: zoe.who, Nick: nick("zoe2"), Address: "192.0.2.77"})
	st.ok(newA, RenameName{"zoe2", nick("zoe3"), ""})
	st.ok(newB, Attach{Session: sess(newB, 900), Identity: zoe.who, Nick: nick("zoe")})
	st.ok(0, Exit{newB}) // its session waits for a Tick
	st.ok(newA, LearnHostKey{early.who.First(), "SHA256:h", "n1"})
	st.ok(newA, Allow{zoe.who, "zsecret", ""})
	enter := join(id.Session{}, 0, "#r")
	zoe.ok(enter)
	al.ok(enter)
	bo.ok(enter)
	st.ok(newA, Detach{Session: bo.s})
	al.ok(join(id.Session{}, 0, "#other"))
	al.ok(Invite{Room: "#other", Who: zoe.who})
	stays := al.ok(Post{Room: "#r", Text: "stays"}).Event
	said := zoe.ok(Post{Room: "#r", Text: "zsecret", Line: "zsecret"}).Event
	al.ok(Post{Room: "#r", Text: "a reply", ReplyTo: said})
	al.ok(React{Place: "#r", Of: stays, Text: "+1", On: true})
	al.ok(Post{To: "zoe", Text: "zsecret to her"})
	al.ok(KeepDraft{Draft: lines(room.Conversation(al.who, zoe.who), "zsecret")})
	al.ok(SetIgnored{Who: zoe.who, On: true})
	for _, c := range []spoken{
		React{Place: "#r", Of: stays, Text: "+1", On: true}, React{Place: "#r", Of: stays, Text: "zsecret", On: true},
		KeepName{Keep: true}, OpenCode{Proof: keyring.Proof{2}}, SetOwn{Name: profile.Bio, Value: "zsecret"}, SetIgnored{Who: bo.who, On: true},
		SetAway{Away: true, Text: "zsecret"}, SetIdle{Idle: true}, KeepDraft{Draft: lines("#r", "zsecret")},
		SetBot{Bot: true, Commands: []bot.Command{{Name: "zsecret"}}}, SetTopic{Room: "#r", Text: "zsecret"},
		RoomKick{Room: "#r", Who: bo.who, Reason: "zsecret"}, Invite{Room: "#r", Who: bo.who},
		RoomBan{Room: "#r", What: ban.Mute, Who: al.who, Reason: "zsecret"}, // so the room has no heir
	} {
		zoe.ok(c)
	}

	st.ok(newA, ForgetPerson{Who: early.who})
	st.reload()
	record := fmt.Sprint(st.s.forgotten.Parts()[0].Section, ":")
	if got, want := traces(st.s, "zoe", "zphone", "zsecret", "192.0.2.77"), []string{record + "zoe", record + "zphone"}; !slices.Equal(got, want) {
		t.Errorf("the sections %v have traces, want %v", got, want)
	}
	st.archived("stays", "a reply")
	if rows := fmt.Sprint(allRows(st.archive)); bytes.Contains([]byte(rows), []byte("zoe")) {
		t.Errorf("the archive has %s", rows)
	}
	al.refused(Post{Room: "#r", Text: "her mute stays"}, Silenced)
	zoe.refused(Post{Room: room.Lobby, Text: "late"}, NoSession)
	st.is("zoe", lease.Free, "")
	again := st.visitor("zoe", ForUser)
	again.ok(Post{Room: room.Lobby, Text: "anew", Line: "zsecret"})
	st.archived("stays", "a reply", "anew")
	if !st.s.Forgotten(zoe.who, zoe.token) || st.s.Forgotten(zoe.who, again.token) || st.s.Forgotten(al.who, al.token) {
		t.Error("the state does not tell the erased sessions from the others")
	}
}

func TestForgettingIsNoWayAroundAMuteWithAnyKey(t *testing.T) {
	st := archivedStory(t)
	v := st.visitor("bob", ForUser)
	st.ok(newA, AssignKey{bob, "SHA256:phone", ""})
	st.ok(newA, Ban{What: ban.Mute, Subject: string(bob)})
	v.ok(ForgetSelf{})
	st.refused(newA, Attach{Session: sess(newA, 900), Identity: "SHA256:phone", Nick: nick("new")}, NotByKey)
	st.visitor("bob", ForUser).refused(Post{Room: room.Lobby, Text: "x"}, Silenced)
}

func TestWhoCannotBeForgotten(t *testing.T) {
	st := storyAt(t, 2)
	v := st.visitor("alice", ForUser)
	st.refused(newA, ForgetPerson{Who: alice}, NeedsLevel)
	st.refused(newA, DeleteRoom{Room: room.Lobby}, NeedsLevel)
	st.ok(0, RaiseLevel{Level: 3})
	st.ok(newA, AddOperator{alice, "", ""})
	st.refused(newA, ForgetPerson{Who: alice}, IsOperator)
	v.refused(ForgetSelf{}, IsOperator)
	st.refused(newA, ForgetPerson{}, BadName) // the archives would erase everything
	st.refused(newA, Clear{Room: room.Lobby}, BadName)
	st.refused(newA, DeleteRoom{}, BadName)
}

func TestUsersCannotEraseOften(t *testing.T) {
	st := archivedStory(t)
	st.visitor("alice", ForUser).ok(ForgetSelf{})
	other, again := st.visitor("bob", ForUser), st.visitor("alice", ForUser)
	other.refused(ForgetSelf{}, TooSoon)
	st.pass(forgetAny)
	again.refused(ForgetSelf{}, TooSoon)
	other.ok(ForgetSelf{})
	st.ok(newA, ForgetPerson{Who: "SHA256:carol"})
	st.pass(forgetAgain)
	again.ok(ForgetSelf{})
}

func TestGuestThatOnlyTheArchiveKnowsIsForgotten(t *testing.T) {
	st := archivedStory(t)
	st.ok(newA, SetSetting{setting.Guests, 1, ""})
	s, guest := sess(newA, 900), id.Guest("1")
	st.ok(newA, Post{Session: s, Token: st.attach(s, guest, nick("g")).Token, Room: room.Lobby, Text: "x"})
	st.ok(newA, Detach{Session: s})
	st.archived("x")
	st.ok(newA, ForgetPerson{Who: guest})
	st.archived()
}

func TestPartnerKeepsNothingOfAPersonWhomOnlyTheArchiveKnows(t *testing.T) {
	st := archivedStory(t)
	st.ok(newA, SetSetting{setting.LimitAllMessages, 100, ""})
	v, zoe := st.visitor("alice", ForUser), st.visitor("zoe", ForUser)
	zoe.ok(Post{To: "alice", Text: "private"})
	for range 100 {
		v.ok(Post{Room: room.Lobby, Text: "x"})
	}
	st.ok(newA, Release{Session: zoe.s})
	st.ok(newA, SetSetting{setting.LimitPeople, 10, ""})
	for i := 0; st.s.knows(zoe.who); i++ {
		st.visitor(fmt.Sprint("user", i), ForUser)
	}
	st.ok(newA, ForgetPerson{Who: zoe.who})
	st.archived(slices.Repeat([]string{"x"}, 100)...)
	if len(traces(st.s, "zoe")) != 1 {
		t.Errorf("the sections %v have traces", traces(st.s, "zoe"))
	}
}

func TestConversationOfAGuestIsErasedWhenTheStateDropsIt(t *testing.T) {
	st := archivedStory(t)
	st.ok(newA, SetSetting{setting.Guests, 1, ""})
	st.ok(newA, SetSetting{setting.LimitAllMessages, 100, ""})
	s, v := sess(newA, 900), st.visitor("alice", ForUser)
	st.ok(newA, Post{Session: s, Token: st.attach(s, id.Guest("1"), nick("g")).Token, To: "alice", Text: "private"})
	for range 100 {
		v.ok(Post{Room: room.Lobby, Text: "x"})
	}
	st.ok(newA, Detach{Session: s})
	st.archived(slices.Repeat([]string{"x"}, 100)...)
}

func TestDeletedRoomTakesItsClosedNamesakesAlong(t *testing.T) {
	st := archivedStory(t)
	al, bo, enter := st.visitor("alice", ForUser), st.visitor("bob", ForUser), join(id.Session{}, 0, "#r")
	closed := func() {
		al.ok(enter)
		al.ok(Post{Room: "#r", Text: "closed"})
		al.ok(Part{Room: "#r"})
	}
	closed()
	st.ok(newA, DeleteRoom{Room: "#r"})
	st.archived()
	closed()
	al.ok(enter)
	bo.ok(enter)
	bo.ok(Post{Room: room.Lobby, Text: "lobby"})
	bo.ok(Part{Room: room.Lobby})
	bo.ok(Post{Room: "#r", Text: "open"})
	st.ok(newA, DeleteRoom{Room: "#r", Closed: true})
	st.told(turn.ClosedDeleted)
	st.archived("lobby", "open")

	st.ok(newA, Detach{Session: bo.s})
	st.ok(newA, DeleteRoom{Room: "#r"})
	st.told(turn.RoomParted, turn.RoomJoined, turn.RoomParted, turn.RoomDeleted)
	st.archived("lobby")
	st.reload()
	if _, exists := st.s.Rooms().Room("#r"); exists || !st.s.News(bob)[0].Deleted {
		t.Errorf("the room exists: %v, and bob's news are %+v", exists, st.s.News(bob))
	}
	st.refused(newA, DeleteRoom{Room: room.Lobby, Closed: true}, NotThere)
	st.ok(newA, DeleteRoom{Room: room.Lobby})
	al.ok(Post{Room: room.Lobby, Text: "still in it"})
	st.archived("still in it")
}

func TestMessagesOfAnyAgeAreDeleted(t *testing.T) {
	st := archivedStory(t)
	st.ok(newA, SetSetting{setting.LimitRoomMessages, AmendOwn + 2, ""})
	al, bo, enter := st.visitor("alice", ForUser), st.visitor("bob", ForUser), join(id.Session{}, 0, "#r")
	bo.ok(enter)
	bo.ok(Post{Room: "#r", Text: "closed"})
	bo.ok(Part{Room: "#r"})
	al.ok(enter)
	bo.ok(enter)
	al.ok(Post{Room: "#r", Text: "hers"})
	for range AmendOwn + 4 {
		bo.ok(Post{Room: "#r", Text: "his"})
	}
	rows := allRows(st.archive)
	del := func(i int) DeleteMessage {
		return DeleteMessage{Place: "#r", Of: rows[i].ID, Wall: rows[i].Wall, From: rows[i].From, Nick: rows[i].Nick}
	}
	bo.refused(del(0), NotThere) // of the earlier room
	bo.refused(del(1), NotAuthor)
	bo.refused(Amend{Place: "#r", Of: rows[2].ID, Text: "edited"}, NotThere)
	st.visitor("carol", ForUser).refused(del(2), NotInRoom)
	future := del(2)
	future.Of.Index = st.index + 9
	bo.refused(future, NotThere)
	bo.ok(del(2))
	al.ok(del(3))
	if e := st.last.Events[0]; e.Kind != turn.Amended || e.Of != rows[3].ID || e.Nick != "bob" || e.By != alice {
		t.Errorf("the event is %+v", e)
	}
	bo.refused(Amend{Place: "#r", Of: rows[4].ID, Text: "edited"}, TooOld)
	bo.ok(Amend{Place: "#r", Of: rows[4].ID})
	bo.refused(del(4), NotThere)
	st.archived(append([]string{"closed", "hers", "", "", ""}, slices.Repeat([]string{"his"}, AmendOwn+1)...)...)

	al.ok(RoomClear{Room: "#r", Who: bob})
	st.archived("closed", "hers")
	st.ok(newA, Clear{Room: "#r", Who: alice, Counted: 1}) // the state has none of hers
	st.archived("closed")
	if e := st.last.Events[0]; e.Kind != turn.Cleared || e.Text != "1" {
		t.Errorf("the event is %+v", e)
	}
}
