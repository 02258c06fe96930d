package fsm

import (
	"fmt"
	"reflect"
	"testing"

	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/fsm/keyring"
	"moniker/fsm/lease"
	"moniker/fsm/profile"
	"moniker/fsm/room"
	"moniker/fsm/setting"
	"moniker/fsm/turn"
	"moniker/fsm/users"
)

// tapScene is a closed server whose team is in the chess room. hana runs that room and calls. ivo has push.
type tapScene struct {
	*harness
	hana, ivo testUser
}

const topicOfIvo = "topic-of-ivo"

func newTapScene(t *testing.T, level uint64) tapScene {
	st := newHarnessAtLevel(t, level)
	s := tapScene{st, st.logInTeamMember("hana"), st.logInTeamMember("ivo")}
	st.enableAllowlistFor(s.hana, s.ivo)
	s.hana.joinChessRoom()
	s.ivo.joinChessRoom()
	s.ivo.mustApply(SetPush{Value: profile.On, Topic: topicOfIvo})
	return s
}

// inRoomAndConversation runs a test for a call of the room, and for a call of ivo alone.
func inRoomAndConversation(t *testing.T, test func(t *testing.T, s tapScene, place string)) {
	for name, place := range map[string]string{"room": chess, "conversation": room.Conversation("SHA256:hana", "SHA256:ivo")} {
		t.Run(name, func(t *testing.T) { test(t, newTapScene(t, Newest), place) })
	}
}

// post posts in a room, or in the conversation of hana and ivo.
func (s tapScene) post(u testUser, place string, c Post) id.Event {
	s.t.Helper()
	switch {
	case room.Valid(place):
		c.Room = place
	case u == s.hana:
		c.To = "ivo"
	default:
		c.To = "hana"
	}
	return u.mustApply(c).Event
}

// call lets hana call, and returns the tap with which ivo answers.
func (s tapScene) call(place string) Tap {
	s.t.Helper()
	return Tap{Who: s.ivo.who, Topic: topicOfIvo, Place: place, Call: s.post(s.hana, place, Post{Text: "@all look", Form: Call})}
}

func (s tapScene) logOut(u testUser) {
	s.t.Helper()
	s.mustApply(u.s.Incarnation, Detach{Session: u.s})
}

// wantPosted proposes a tap through a node that has none of ivo's sessions, and returns the message that it posts.
func (s tapScene) wantPosted(c Tap) turn.Event {
	s.t.Helper()
	if !s.s.MayTap(c) || s.s.HasTapped(c.Who, c.Call) {
		s.t.Fatalf("the state does not expect %+v to post", c)
	}
	a := s.mustApply(upgradedIncB, c)
	s.wantEvents(turn.Said)
	if e := s.last.Events[0]; a.Event != e.ID {
		s.t.Fatalf("the answer names %v, and the message is %v", a.Event, e.ID)
	}
	return s.last.Events[0]
}

// wantNotPostedAgain checks that a tap is accepted and posts nothing, also after a snapshot.
func (s tapScene) wantNotPostedAgain(c Tap) {
	s.t.Helper()
	for _, from := range []id.Incarnation{upgradedIncA, upgradedIncB} {
		s.mustApply(from, c)
		s.wantEvents()
		s.reloadFromSnapshot()
		if !s.s.HasTapped(c.Who, c.Call) {
			s.t.Fatalf("the state does not know of %+v", c)
		}
	}
}

func (s tapScene) wantTapRefused(c Tap, code Code) {
	s.t.Helper()
	if s.s.MayTap(c) {
		s.t.Errorf("MayTap accepts %+v", c)
	}
	s.wantRefused(s.liveIncarnation(), c, code)
}

func TestTapPostsEmoteWithoutSession(t *testing.T) {
	inRoomAndConversation(t, func(t *testing.T, s tapScene, place string) {
		s.logOut(s.ivo)
		c := s.call(place)
		s.logOut(s.hana)
		got := s.wantPosted(c)
		want := turn.Event{
			Kind: turn.Said, ID: got.ID, At: got.At, Wall: got.Wall, Place: place, Emote: true, Text: "is coming",
			Identity: s.ivo.who, Key: "ivo", Nick: "ivo", Token: s.ivo.token,
		}
		if place != chess {
			want.To, want.ToNick = s.hana.who, "hana"
		}
		if got != want {
			t.Errorf("the event is %+v, want %+v", got, want)
		}
		m, _ := s.s.History().Find(place, got.ID)
		if rows := s.last.Archive.Rows; !IsComing(&m) || len(rows) != 1 || !reflect.DeepEqual(rows[0].Message, m) {
			t.Errorf("the history has %+v, and the archive %+v", m, rows)
		}
	})
}

func TestTapPostsOncePerCall(t *testing.T) {
	const inMemory = 20
	for name, meanwhile := range map[string]func(s tapScene, place string, tap id.Event){
		"at once": func(tapScene, string, id.Event) {},
		"edited": func(s tapScene, place string, tap id.Event) {
			s.ivo.mustApply(Amend{Place: place, Of: tap, Text: "is late"})
		},
		"deleted":  func(s tapScene, place string, tap id.Event) { s.ivo.mustApply(Amend{Place: place, Of: tap}) },
		"new call": func(s tapScene, place string, _ id.Event) { s.call(place) },
		"evicted": func(s tapScene, place string, tap id.Event) {
			s.setSetting(setting.LimitRoomMessages, inMemory)
			for _, found := s.s.History().Find(place, tap); found; _, found = s.s.History().Find(place, tap) {
				s.post(s.hana, place, Post{Text: "more"})
			}
		},
		"key evicted": func(s tapScene, _ string, _ id.Event) {
			for i := range users.MaxKeyedPosts {
				s.post(s.ivo, room.Lobby, Post{Text: "more", IdempotencyKey: fmt.Sprint(i)})
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			inRoomAndConversation(t, func(_ *testing.T, s tapScene, place string) {
				c := s.call(place)
				meanwhile(s, place, s.wantPosted(c).ID)
				s.wantNotPostedAgain(c)
				s.wantPosted(s.call(place))
			})
		})
	}
}

func TestTapThatTwoNodesProposeInOneEntryPostsOnce(t *testing.T) {
	s := newTapScene(t, Newest)
	c := s.call(chess)
	s.applyEntry(s.nextProposal(upgradedIncA, c), s.nextProposal(upgradedIncB, c))
	s.wantEvents(turn.Said)
}

func TestOneMessageAnswersAllEarlierCallsOfItsPlace(t *testing.T) {
	inRoomAndConversation(t, func(_ *testing.T, s tapScene, place string) {
		older, elsewhere := s.call(place), s.call(room.Lobby)
		message := s.wantPosted(s.call(place))
		s.wantNotPostedAgain(older)
		s.ivo.mustApply(Amend{Place: place, Of: message.ID})
		s.wantNotPostedAgain(older)
		s.wantPosted(elsewhere)

		typed := s.call(place)
		s.post(s.ivo, place, Post{Text: ComingText, Emote: true})
		s.wantNotPostedAgain(typed)

		open := s.call(place)
		s.post(s.ivo, place, Post{Text: ComingText})
		s.post(s.hana, place, Post{Text: ComingText, Emote: true})
		s.wantPosted(open)
	})
}

func TestKeyOfEveryTapFitsInSnapshot(t *testing.T) {
	if key := tapKey(id.Event{Index: ^id.Index(0), Sub: ^uint32(0)}); len(key) > users.MaxIdempotencyKey {
		t.Errorf("%q has more than %d bytes", key, users.MaxIdempotencyKey)
	}
}

func TestTapNeedsLevel8(t *testing.T) {
	s := newTapScene(t, 7)
	c := s.call(chess)
	s.wantTapRefused(c, NeedsLevel)
	s.mustApply(0, RaiseLevel{Level: 8})
	s.wantPosted(c)
}

func TestTapIsFencedByPushTopic(t *testing.T) {
	const laptop, ivo = "SHA256:laptop", "SHA256:ivo"
	off, again := SetPush{Value: profile.Off}, SetPush{Value: profile.On, Topic: "new"}
	for name, c := range map[string]struct {
		changes  []Command
		newTopic bool
	}{
		"push is off":           {[]Command{off}, false},
		"replaced":              {[]Command{off, again}, true},
		"exposed":               {[]Command{RevokeKey{Who: ivo, Key: laptop}}, false},
		"exposed and replaced":  {[]Command{RevokeKey{Who: ivo, Key: laptop}, again}, true},
		"banned":                {[]Command{Ban{What: ban.Out, Subject: ivo}}, false},
		"banned and unbanned":   {[]Command{Ban{What: ban.Out, Subject: ivo}, Unban{What: ban.Out, Subject: ivo}}, false},
		"removed from the team": {[]Command{LeaveTeam{Who: ivo}}, false},
		"back on the team":      {[]Command{LeaveTeam{Who: ivo}, JoinTeam{Nick: nick("ivo"), Owner: ivo}, Allow{Identity: ivo}}, false},
		"erased":                {[]Command{ForgetUser{Who: ivo}}, false},
	} {
		t.Run(name, func(t *testing.T) {
			s := newTapScene(t, Newest)
			s.mustApply(upgradedIncA, AssignKey{Who: ivo, Key: laptop})
			s.hana.mustApply(SetPush{Value: profile.On, Topic: "topic-of-hana"})
			tap := s.call(chess)
			for _, change := range c.changes {
				s.ivo.mustApplyWithOutcome(change)
			}
			for _, tap.Topic = range []string{topicOfIvo, "", "topic-of-hana"} {
				s.wantTapRefused(tap, Fenced)
			}
			if c.newTopic {
				tap.Topic = again.Topic
				s.wantPosted(tap)
			}
		})
	}
}

func TestTapNeedsRightToPost(t *testing.T) {
	const ivo = "SHA256:ivo"
	conversation := room.Conversation("SHA256:hana", ivo)
	for name, c := range map[string]struct {
		place   string
		changes []Command // by hana
		want    Code
	}{
		"muted":                   {chess, []Command{Ban{What: ban.Mute, Subject: ivo}}, Muted},
		"muted in a conversation": {conversation, []Command{Ban{What: ban.Mute, Subject: ivo}}, Muted},
		"muted in the room":       {chess, []Command{RoomBan{Room: chess, What: ban.Mute, Who: ivo}}, Muted},
		"muted and read-only":     {chess, []Command{SetReadOnly{Room: chess, On: true}, RoomBan{Room: chess, What: ban.Mute, Who: ivo}}, Muted},
		"banned from the room":    {chess, []Command{RoomBan{Room: chess, What: ban.Out, Who: ivo}}, NotInRoom},
		"kicked":                  {chess, []Command{RoomKick{Room: chess, Who: ivo}}, NotInRoom},
		"deleted room":            {chess, []Command{DeleteRoom{Room: chess}}, NotInRoom},
		"erased caller":           {conversation, []Command{ForgetUser{Who: "SHA256:hana"}}, NotInRoom},
	} {
		t.Run(name, func(t *testing.T) {
			s := newTapScene(t, Newest)
			tap := s.call(c.place)
			for _, change := range c.changes {
				s.hana.mustApplyWithOutcome(change)
			}
			s.wantTapRefused(tap, c.want)
		})
	}
}

func TestTapNeedsPlaceThatUserCanRead(t *testing.T) {
	s := newTapScene(t, Newest)
	tea := s.logInTeamMemberWithAccess("tea")
	s.hana.mustApply(Post{To: "tea", Text: "look", Form: Call})
	s.hana.mustApply(joinCommand(id.Session{}, 0, "#other"))
	tap := s.call("#other")
	for _, tap.Place = range []string{"#other", "#none", "", room.Conversation(s.hana.who, tea.who), room.Conversation(s.ivo.who, tea.who)} {
		s.wantTapRefused(tap, NotInRoom)
	}
}

func (s tapScene) logInTeamMemberWithAccess(name string) testUser {
	s.t.Helper()
	s.mustApply(upgradedIncA, Allow{Identity: id.Identity("SHA256:" + name)})
	return s.logInTeamMember(name)
}

func TestTapDoesNotReachRecreatedRoom(t *testing.T) {
	s := newTapScene(t, Newest)
	old := s.call(chess)
	s.mustApply(upgradedIncA, DeleteRoom{Room: chess})
	s.hana.joinChessRoom()
	s.ivo.joinChessRoom()
	s.wantTapRefused(old, NotThere)
	s.wantPosted(s.call(chess))
}

func TestTapIsRefusedWhileUserCannotLogIn(t *testing.T) {
	s := newTapScene(t, Newest)
	s.setSetting(setting.Allowlist, 0)
	tea := s.addUsersToChessRoom("tea")[0]
	tea.mustApply(SetPush{Value: profile.On, Topic: "topic-of-tea"})
	s.setSetting(setting.Allowlist, 1)
	tap := s.call(chess)
	s.wantTapRefused(Tap{Who: tea.who, Topic: "topic-of-tea", Place: chess, Call: tap.Call}, NotAllowed)

	s.restoreAs("c2", true)
	s.wantTapRefused(tap, NotAllowed)
	s.setSetting(setting.Allowlist, 1)
	s.mustApply(restoredInc, tap)
	s.wantEvents(turn.Said)
}

func TestTapUsesNickThatUserOwns(t *testing.T) {
	s := newTapScene(t, Newest)
	wantNick := func(want string) {
		t.Helper()
		if e := s.wantPosted(s.call(chess)); e.Nick != want || e.Token != s.s.Lease().Nick(want).Token {
			t.Errorf("the tap is by %s under token %d, want %s", e.Nick, e.Token, want)
		}
	}
	s.mustApply(upgradedIncA, Claim{s.ivo.s, nick("away")})
	wantNick("ivo")

	s.mustApply(upgradedIncA, Attach{Session: sessionID(upgradedIncA, 999), Identity: s.ivo.who, Nick: nick("zed")})
	s.setSetting(setting.Allowlist, 0)
	s.mustApply(upgradedIncA, LeaveTeam{Who: s.ivo.who})
	s.ivo.token = s.s.Lease().Nick("away").Token
	s.ivo.mustApply(SetPush{Value: profile.On, Topic: topicOfIvo})
	wantNick("zed")

	for _, key := range []string{"zed", "away"} {
		s.mustApply(upgradedIncA, FreeNick{Key: key})
	}
	s.mustApply(upgradedIncA, Attach{Session: sessionID(upgradedIncA, 998), Identity: bob, Nick: nick("zed")})
	wantNick("ivo")

	s.mustApply(upgradedIncA, FreeNick{Key: "ivo"})
	s.wantNick("ivo", lease.Free, "")
	s.wantTapRefused(s.call(chess), Fenced)
}

func TestTapNeedsCallerWithNickInConversation(t *testing.T) {
	s := newTapScene(t, Newest)
	tap := s.call(room.Conversation(s.hana.who, s.ivo.who))
	s.mustApply(upgradedIncA, LeaveTeam{Who: s.hana.who})
	s.mustApply(upgradedIncA, FreeNick{Key: "hana"})
	s.wantTapRefused(tap, NoSuchNick)
}

func TestTapPassesSlowModeAndLeavesItsSlot(t *testing.T) {
	s := newTapScene(t, Newest)
	s.advanceTime(id.Second)
	s.hana.mustApply(SetSlow{Room: chess, Span: id.Minute})
	s.wantPosted(s.call(chess))
	s.ivo.mustApply(Post{Room: chess, Text: "here"})
	s.wantPosted(s.call(chess))
	s.ivo.wantRefused(Post{Room: chess, Text: "again"}, TooSoon)
}

func TestTapPassesReadOnlyRoomAndCannotBeEditedThere(t *testing.T) {
	s := newTapScene(t, Newest)
	s.hana.mustApply(SetReadOnly{Room: chess, On: true})
	e := s.wantPosted(s.call(chess))
	s.ivo.wantRefused(Amend{Place: chess, Of: e.ID, Text: "has any text"}, ReadOnly)
}

// traces is all that the state records about a user's presence and reading.
type traces struct {
	User     users.User
	Nick     lease.Status
	Sessions []lease.Session
	Keys     []keyring.Key
	Owners   int
	Rest     string
}

func (s tapScene) tracesOfIvo(place string) traces {
	user, _ := s.s.Users().Get(s.ivo.who)
	user.KeyedPosts = nil
	member, _ := s.s.Rooms().Member(participant(place, s.ivo.who))
	read := func(u testUser) id.Event { return s.s.Rooms().ReadAt(participant(place, u.who)) }
	return traces{
		User: user, Nick: s.s.Lease().Nick("ivo"), Sessions: s.s.Lease().Sessions(), Keys: s.s.Keys().OfUser(s.ivo.who), Owners: s.s.OwnerLog().Len(),
		Rest: fmt.Sprint(read(s.ivo), read(s.hana), member, s.s.Presence().AwayMarks(), s.s.Presence().Idles(), s.s.Bans().Allowances(), s.s.Profiles().Rows()),
	}
}

func TestTapIsNoLoginAndReadsNothing(t *testing.T) {
	for name, leave := range map[string]func(tapScene){
		"offline": func(s tapScene) { s.logOut(s.ivo) },
		"idle and away": func(s tapScene) {
			s.ivo.mustApply(SetAway{Away: true})
			s.mustApply(upgradedIncA, SetIdle{Session: s.ivo.s, Idle: true})
		},
		"with a registration that expires": func(s tapScene) {
			s.mustApply(upgradedIncA, LeaveTeam{Who: s.ivo.who})
			s.enableAllowlistFor(s.ivo)
			s.ivo.mustApply(SetPush{Value: profile.On, Topic: topicOfIvo})
			s.logOut(s.ivo)
			s.advanceTime(id.Hour)
			s.renew(upgradedIncA, upgradedIncB)
			s.tick()
			s.wantNick("ivo", lease.Reserved, s.ivo.who)
		},
	} {
		t.Run(name, func(t *testing.T) {
			inRoomAndConversation(t, func(t *testing.T, s tapScene, place string) {
				leave(s)
				c := s.call(place)
				before := s.tracesOfIvo(place)
				s.advanceTime(5 * id.Second)
				s.wantPosted(c)
				if after := s.tracesOfIvo(place); !reflect.DeepEqual(after, before) || len(s.last.Overtaken) > 0 {
					t.Errorf("the tap has changed\n%+v\nto\n%+v, and has overtaken %v", before, after, s.last.Overtaken)
				}
			})
		})
	}
}
