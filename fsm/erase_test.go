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
	"moniker/test/support/memarchive"
)

// newArchiveHarness returns a cluster at the newest feature level that applies every entry's changes to an in-memory
// archive.
func newArchiveHarness(t testing.TB) *harness {
	st := newUpgradedHarness(t)
	st.archive = &memarchive.Archive{}
	return st
}

func allArchiveRows(a *memarchive.Archive) []archival.Row {
	p, _ := a.Select(context.Background(), archival.Query{Everywhere: true, Forward: true, Limit: math.MaxInt})
	return p.Rows
}

// wantArchivedTexts checks that the archive contains exactly these message texts, oldest first.
func (st *harness) wantArchivedTexts(want ...string) {
	st.t.Helper()
	var got []string
	for _, r := range allArchiveRows(st.archive) {
		got = append(got, r.Text)
	}
	if !slices.Equal(got, want) {
		st.t.Fatalf("the archive has %q, want %q", got, want)
	}
}

// diffStateAndArchive describes the first inconsistency between a state and its archive, or returns "". The in-memory
// messages of each place must equal its newest archived rows.
func diffStateAndArchive(s *State, a *memarchive.Archive) string {
	rows := map[string][]history.Message{}
	for _, r := range allArchiveRows(a) {
		rows[r.Place] = append(rows[r.Place], r.Message)
	}
	for _, l := range s.Logs() {
		all := rows[l.Place]
		if newest := all[max(0, len(all)-len(l.Messages)):]; !reflect.DeepEqual(newest, l.Messages) {
			return fmt.Sprintf("the state has of %s\n%+v, the archive\n%+v", l.Place, l.Messages, newest)
		}
	}
	for place := range rows {
		if one, other, _ := room.Partners(place); one.Guest() && !s.isKnownUser(one) || other.Guest() && !s.isKnownUser(other) {
			return "the archive has " + place + ", whose guest has left"
		}
	}
	return ""
}

// findSectionsContaining returns the snapshot sections that contain any of the texts, formatted as "section:text".
func findSectionsContaining(s *State, texts ...string) (found []string) {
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

// randomErasureCommand returns a random command that erases a user, a room or messages.
func (g *logGenerator) randomErasureCommand(s id.Session) Command {
	switch g.intN(8, "of erasure") {
	case 0:
		return ForgetUser{g.randomIdentity(), ""}
	case 1:
		return ForgetSelf{s, g.randomToken(s)}
	case 2:
		return DeleteRoom{g.randomRoom(), g.oneIn(2), ""}
	case 3:
		return Clear{g.randomRoom(), g.randomIdentity(), alice, uint64(g.intN(3, "counted"))}
	}
	r := archival.Row{Place: g.randomRoom(), Message: history.Message{ID: id.Event{Index: g.s.Applied() + 1, Sub: 1}, From: g.randomIdentity()}}
	if len(g.rows) > 0 && !g.oneIn(8) { // the selected row may already have been erased
		r = g.rows[g.intN(len(g.rows), "row")]
	}
	return DeleteMessage{s, g.randomToken(s), r.Place, r.ID, r.Wall, r.From, r.Nick, r.To, r.ToNick}
}

func TestStateAndArchiveAgreeAfterRandomErasures(t *testing.T) {
	t.Parallel()
	accepted := map[Kind]int{}
	for seed := range uint64(24) {
		st := newArchiveHarness(t)
		st.mustApply(upgradedIncA, SetSetting{setting.Forget, 1, ""})
		st.mustApply(upgradedIncA, SetSetting{setting.Guests, 1, ""})
		st.mustApply(upgradedIncA, SetSetting{setting.LimitRoomMessages, 20, ""})
		c := newLogGenerator(seededSource(seed), st)
		var erasures []archival.Erasure
		for index := st.index + 1; index < st.index+300; index++ {
			c.mix = []commandMix{mixModeration, mixMessages, mixMessages, mixAll}[index/10%4]
			term, data, ps, _ := c.randomEntry()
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
			if d := diffStateAndArchive(c.s, st.archive); d != "" {
				t.Fatalf("seed %d, entry %d: %s", seed, index, d)
			}
		}
		for _, r := range allArchiveRows(st.archive) {
			if i := slices.IndexFunc(erasures, func(e archival.Erasure) bool { return e.Covers(&r) }); i >= 0 {
				t.Fatalf("seed %d: %+v is left of %+v", seed, r, erasures[i])
			}
		}
	}
	for _, k := range []Kind{KindPost, KindTap, KindReact, KindForgetUser, KindForgetSelf, KindDeleteRoom, KindDeleteMessage, KindClear} {
		if accepted[k] == 0 {
			t.Errorf("no command of kind %d was accepted", k)
		}
	}
}

func TestOnlyErasureRecordRemainsAfterUserIsErased(t *testing.T) {
	st := newArchiveHarness(t)
	early := st.logIn("zphone", ForUser)
	early.mustApply(Post{Room: room.Lobby, Text: "zsecret before the key was added"})
	zoe, al, bo := st.logIn("zoe", ForUser), st.logIn("alice", ForUser), st.logIn("bob", ForUser)
	zoe.mustApply(OpenCode{Proof: keyring.Proof{1}})
	st.mustApply(upgradedIncA, AddKey{early.who.First(), keyring.Proof{1}})
	st.mustApply(upgradedIncA, Attach{Session: sessionID(upgradedIncA, 900), Identity: zoe.who, Nick: nick("zoe2"), Address: "192.0.2.77"})
	st.mustApply(upgradedIncA, RenameNick{"zoe2", nick("zoe3"), ""})
	st.mustApply(upgradedIncB, Attach{Session: sessionID(upgradedIncB, 900), Identity: zoe.who, Nick: nick("zoe")})
	st.mustApply(0, Exit{upgradedIncB}) // the session on this node remains until the next Tick
	st.mustApply(upgradedIncA, LearnHostKey{early.who.First(), "SHA256:h", "n1"})
	st.mustApply(upgradedIncA, Allow{zoe.who, "zsecret", ""})
	enter := joinCommand(id.Session{}, 0, "#r")
	zoe.mustApply(enter)
	al.mustApply(enter)
	bo.mustApply(enter)
	st.mustApply(upgradedIncA, Detach{Session: bo.s})
	al.mustApply(joinCommand(id.Session{}, 0, "#other"))
	al.mustApply(Invite{Room: "#other", Who: zoe.who})
	stays := al.mustApply(Post{Room: "#r", Text: "stays"}).Event
	posted := zoe.mustApply(Post{Room: "#r", Text: "zsecret", IdempotencyKey: "zsecret"}).Event
	al.mustApply(Post{Room: "#r", Text: "a reply", ReplyTo: posted})
	al.mustApply(React{Place: "#r", Of: stays, Text: "+1", On: true})
	al.mustApply(Post{To: "zoe", Text: "zsecret to her"})
	al.mustApply(KeepDraft{Draft: draftText(room.Conversation(al.who, zoe.who), "zsecret")})
	al.mustApply(SetIgnored{Who: zoe.who, On: true})
	for _, c := range []sessionCommand{
		React{Place: "#r", Of: stays, Text: "+1", On: true}, React{Place: "#r", Of: stays, Text: "zsecret", On: true},
		KeepNick{Keep: true}, OpenCode{Proof: keyring.Proof{2}}, SetOwn{Name: profile.Bio, Value: "zsecret"}, SetIgnored{Who: bo.who, On: true},
		SetAway{Away: true, Text: "zsecret"}, SetIdle{Idle: true}, KeepDraft{Draft: draftText("#r", "zsecret")},
		SetBot{Bot: true, Commands: []bot.Command{{Name: "zsecret"}}}, SetTopic{Room: "#r", Text: "zsecret"},
		RoomKick{Room: "#r", Who: bo.who, Reason: "zsecret"}, Invite{Room: "#r", Who: bo.who},
		RoomBan{Room: "#r", What: ban.Mute, Who: al.who, Reason: "zsecret"}, // the mute leaves no member eligible to become operator
	} {
		zoe.mustApply(c)
	}

	st.mustApply(upgradedIncA, ForgetUser{Who: early.who})
	st.reloadFromSnapshot()
	record := fmt.Sprint(st.s.forgotten.Parts()[0].Section, ":")
	if got, want := findSectionsContaining(st.s, "zoe", "zphone", "zsecret", "192.0.2.77"), []string{record + "zoe", record + "zphone"}; !slices.Equal(got, want) {
		t.Errorf("the sections %v have traces, want %v", got, want)
	}
	st.wantArchivedTexts("stays", "a reply")
	if rows := fmt.Sprint(allArchiveRows(st.archive)); bytes.Contains([]byte(rows), []byte("zoe")) {
		t.Errorf("the archive has %s", rows)
	}
	al.wantRefused(Post{Room: "#r", Text: "her mute stays"}, Muted)
	zoe.wantRefused(Post{Room: room.Lobby, Text: "late"}, NoSession)
	st.wantNick("zoe", lease.Free, "")
	again := st.logIn("zoe", ForUser)
	again.mustApply(Post{Room: room.Lobby, Text: "anew", IdempotencyKey: "zsecret"})
	st.wantArchivedTexts("stays", "a reply", "anew")
	if !st.s.Forgotten(zoe.who, zoe.token) || st.s.Forgotten(zoe.who, again.token) || st.s.Forgotten(al.who, al.token) {
		t.Error("the state does not tell the erased sessions from the others")
	}
}

func TestAllKeysOfUserStayMutedAfterSelfErasure(t *testing.T) {
	st := newArchiveHarness(t)
	st.mustApply(upgradedIncA, SetSetting{setting.Forget, 1, ""})
	v := st.logIn("bob", ForUser)
	st.mustApply(upgradedIncA, AssignKey{bob, "SHA256:phone", ""})
	st.mustApply(upgradedIncA, Ban{What: ban.Mute, Subject: string(bob)})
	v.mustApply(ForgetSelf{})
	st.wantRefused(upgradedIncA, Attach{Session: sessionID(upgradedIncA, 900), Identity: "SHA256:phone", Nick: nick("new")}, NotByKey)
	st.logIn("bob", ForUser).wantRefused(Post{Room: room.Lobby, Text: "x"}, Muted)
}

func TestInvalidErasuresAreRefused(t *testing.T) {
	st := newHarnessAtLevel(t, 2)
	v := st.logIn("alice", ForUser)
	st.wantRefused(upgradedIncA, ForgetUser{Who: alice}, NeedsLevel)
	st.wantRefused(upgradedIncA, DeleteRoom{Room: room.Lobby}, NeedsLevel)
	st.mustApply(0, RaiseLevel{Level: 3})
	st.mustApply(upgradedIncA, AddOperator{alice, "", ""})
	st.wantRefused(upgradedIncA, ForgetUser{Who: alice}, IsOperator)
	v.wantRefused(ForgetSelf{}, IsOperator)
	st.wantRefused(upgradedIncA, ForgetUser{}, BadName) // an empty identity would make the archives erase everything
	st.wantRefused(upgradedIncA, Clear{Room: room.Lobby}, BadName)
	st.wantRefused(upgradedIncA, DeleteRoom{}, BadName)
}

func TestSelfErasureIsRateLimited(t *testing.T) {
	st := newArchiveHarness(t)
	st.mustApply(upgradedIncA, SetSetting{setting.Forget, 1, ""})
	st.logIn("alice", ForUser).mustApply(ForgetSelf{})
	other, again := st.logIn("bob", ForUser), st.logIn("alice", ForUser)
	other.wantRefused(ForgetSelf{}, TooSoon)
	st.advanceTime(selfEraseGlobalInterval)
	again.wantRefused(ForgetSelf{}, TooSoon)
	other.mustApply(ForgetSelf{})
	st.mustApply(upgradedIncA, ForgetUser{Who: "SHA256:carol"})
	st.advanceTime(selfEraseUserInterval)
	again.mustApply(ForgetSelf{})
}

func TestDepartedGuestCanBeErasedFromArchive(t *testing.T) {
	st := newArchiveHarness(t)
	st.mustApply(upgradedIncA, SetSetting{setting.Guests, 1, ""})
	s, guest := sessionID(upgradedIncA, 900), id.Guest("1")
	st.mustApply(upgradedIncA, Post{Session: s, Token: st.attach(s, guest, nick("g")).Token, Room: room.Lobby, Text: "x"})
	st.mustApply(upgradedIncA, Detach{Session: s})
	st.wantArchivedTexts("x")
	st.mustApply(upgradedIncA, ForgetUser{Who: guest})
	st.wantArchivedTexts()
}

func TestErasingEvictedUserRemovesTheirConversations(t *testing.T) {
	st := newArchiveHarness(t)
	st.mustApply(upgradedIncA, SetSetting{setting.LimitAllMessages, 100, ""})
	v, zoe := st.logIn("alice", ForUser), st.logIn("zoe", ForUser)
	zoe.mustApply(Post{To: "alice", Text: "private"})
	for range 100 {
		v.mustApply(Post{Room: room.Lobby, Text: "x"})
	}
	st.mustApply(upgradedIncA, Release{Session: zoe.s})
	st.mustApply(upgradedIncA, SetSetting{setting.LimitPeople, 10, ""})
	for i := 0; st.s.isKnownUser(zoe.who); i++ {
		st.logIn(fmt.Sprint("user", i), ForUser)
	}
	st.mustApply(upgradedIncA, ForgetUser{Who: zoe.who})
	st.wantArchivedTexts(slices.Repeat([]string{"x"}, 100)...)
	if len(findSectionsContaining(st.s, "zoe")) != 1 {
		t.Errorf("the sections %v have traces", findSectionsContaining(st.s, "zoe"))
	}
}

func TestGuestDisconnectErasesTheirArchivedDirectMessages(t *testing.T) {
	st := newArchiveHarness(t)
	st.mustApply(upgradedIncA, SetSetting{setting.Guests, 1, ""})
	st.mustApply(upgradedIncA, SetSetting{setting.LimitAllMessages, 100, ""})
	s, v := sessionID(upgradedIncA, 900), st.logIn("alice", ForUser)
	st.mustApply(upgradedIncA, Post{Session: s, Token: st.attach(s, id.Guest("1"), nick("g")).Token, To: "alice", Text: "private"})
	for range 100 {
		v.mustApply(Post{Room: room.Lobby, Text: "x"})
	}
	st.mustApply(upgradedIncA, Detach{Session: s})
	st.wantArchivedTexts(slices.Repeat([]string{"x"}, 100)...)
}

func TestDeleteRoomErasesEarlierRoomsWithSameName(t *testing.T) {
	st := newArchiveHarness(t)
	al, bo, enter := st.logIn("alice", ForUser), st.logIn("bob", ForUser), joinCommand(id.Session{}, 0, "#r")
	closed := func() {
		al.mustApply(enter)
		al.mustApply(Post{Room: "#r", Text: "closed"})
		al.mustApply(Part{Room: "#r"})
	}
	closed()
	st.mustApply(upgradedIncA, DeleteRoom{Room: "#r"})
	st.wantArchivedTexts()
	closed()
	al.mustApply(enter)
	bo.mustApply(enter)
	bo.mustApply(Post{Room: room.Lobby, Text: "lobby"})
	bo.mustApply(Part{Room: room.Lobby})
	bo.mustApply(Post{Room: "#r", Text: "open"})
	st.mustApply(upgradedIncA, DeleteRoom{Room: "#r", Closed: true})
	st.wantEvents(turn.ClosedDeleted)
	st.wantArchivedTexts("lobby", "open")

	st.mustApply(upgradedIncA, Detach{Session: bo.s})
	st.mustApply(upgradedIncA, DeleteRoom{Room: "#r"})
	st.wantEvents(turn.RoomParted, turn.RoomJoined, turn.RoomParted, turn.RoomDeleted)
	st.wantArchivedTexts("lobby")
	st.reloadFromSnapshot()
	if _, exists := st.s.Rooms().Room("#r"); exists || !st.s.RemovalNotices(bob)[0].Deleted {
		t.Errorf("the room exists: %v, and bob's news are %+v", exists, st.s.RemovalNotices(bob))
	}
	st.wantRefused(upgradedIncA, DeleteRoom{Room: room.Lobby, Closed: true}, NotThere)
	st.mustApply(upgradedIncA, DeleteRoom{Room: room.Lobby})
	al.mustApply(Post{Room: room.Lobby, Text: "still in it"})
	st.wantArchivedTexts("still in it")
}

func TestMessagesOfAnyAgeCanBeDeleted(t *testing.T) {
	st := newArchiveHarness(t)
	st.mustApply(upgradedIncA, SetSetting{setting.LimitRoomMessages, AmendOwn + 2, ""})
	al, bo, enter := st.logIn("alice", ForUser), st.logIn("bob", ForUser), joinCommand(id.Session{}, 0, "#r")
	bo.mustApply(enter)
	bo.mustApply(Post{Room: "#r", Text: "closed"})
	bo.mustApply(Part{Room: "#r"})
	al.mustApply(enter)
	bo.mustApply(enter)
	al.mustApply(Post{Room: "#r", Text: "hers"})
	for range AmendOwn + 4 {
		bo.mustApply(Post{Room: "#r", Text: "his"})
	}
	rows := allArchiveRows(st.archive)
	del := func(i int) DeleteMessage {
		return DeleteMessage{Place: "#r", Of: rows[i].ID, Wall: rows[i].Wall, From: rows[i].From, Nick: rows[i].Nick}
	}
	bo.wantRefused(del(0), NotThere) // the message belongs to an earlier room with the same name
	bo.wantRefused(del(1), NotAuthor)
	bo.wantRefused(Amend{Place: "#r", Of: rows[2].ID, Text: "edited"}, NotThere)
	st.logIn("carol", ForUser).wantRefused(del(2), NotInRoom)
	future := del(2)
	future.Of.Index = st.index + 9
	bo.wantRefused(future, NotThere)
	bo.mustApply(del(2))
	al.mustApply(del(3))
	if e := st.last.Events[0]; e.Kind != turn.Amended || e.Of != rows[3].ID || e.Nick != "bob" || e.By != alice {
		t.Errorf("the event is %+v", e)
	}
	bo.wantRefused(Amend{Place: "#r", Of: rows[4].ID, Text: "edited"}, TooOld)
	bo.mustApply(Amend{Place: "#r", Of: rows[4].ID})
	bo.wantRefused(del(4), NotThere)
	st.wantArchivedTexts(append([]string{"closed", "hers", "", "", ""}, slices.Repeat([]string{"his"}, AmendOwn+1)...)...)

	al.mustApply(RoomClear{Room: "#r", Who: bob})
	st.wantArchivedTexts("closed", "hers")
	st.mustApply(upgradedIncA, Clear{Room: "#r", Who: alice, Counted: 1}) // alice's message is only in the archive
	st.wantArchivedTexts("closed")
	if e := st.last.Events[0]; e.Kind != turn.Cleared || e.Text != "1" {
		t.Errorf("the event is %+v", e)
	}
}
