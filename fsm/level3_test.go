package fsm

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"moniker/fsm/ban"
	"moniker/fsm/bot"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/room"
	"moniker/fsm/setting"
	"moniker/fsm/turn"
)

// Each letter in a test case is one of alice's sessions, oldest first: terminal (t), exec command (c), bot (b), pipe
// (p), or a session from before the upgrade (u). Upper case means that the session's node has missed a renewal.
func TestNonTerminalSessionNeverEvictsTerminalSession(t *testing.T) {
	const refused = "refused"
	purposes := map[string]Purpose{"t": ForUser, "c": ForCommand, "b": ForBot, "p": ForPipe, "u": ForCommand}
	for _, c := range []struct {
		has   string
		limit int64
		next  string
		ends  string // the indexes of the sessions that must be evicted
	}{
		{"tt", 3, "c", ""},
		{"tt", 2, "c", refused},
		{"tcbCB", 5, "c", refused},
		{"tc", 2, "b", refused},
		{"uT", 2, "b", refused},
		{"tcbb", 4, "b", "2"},
		{"tbC", 3, "b", "2"},
		{"ttb", 2, "b", refused}, // the limit was lowered, and evicting the only bot is not enough
		{"btb", 2, "b", "02"},
		{"Tbp", 3, "p", refused},
		{"tbP", 3, "p", "2"},
		{"tp", 2, "b", refused},
		{"tp", 2, "t", "1"},
		{"tt", 2, "t", "0"},
		{"tcb", 3, "t", "1"},
		{"utb", 3, "t", "2"},
		{"cT", 2, "t", "1"},
		{"TC", 2, "t", "1"},
		{"ttcT", 2, "t", "320"},
	} {
		t.Run(fmt.Sprint(c.has, "+", c.next, "/", c.limit), func(t *testing.T) {
			st, here, silent := newHarnessAtLevel(t, 2), incA+200, incB+200
			for i, r := range c.has {
				letter, inc := strings.ToLower(string(r)), here
				if letter != "u" {
					st.mustApply(0, RaiseLevel{Level: 3})
				}
				if letter != string(r) {
					inc = silent
				}
				st.advanceTime(id.Second / 10)
				st.mustApply(inc, Attach{Session: sessionID(inc, uint64(i+1)), Identity: alice, Nick: nick("alice"), For: purposes[letter]})
			}
			st.advanceTime(ttl * 2 / 3)
			st.mustApply(here, SetSetting{setting.LimitSessions, c.limit, ""})
			st.reloadFromSnapshot()
			next := Attach{Session: sessionID(here, 9), Identity: alice, Nick: nick("alice"), For: purposes[c.next]}
			if c.ends == refused {
				if r := st.wantRefused(here, next, TooMany).Refusal; r.Setting != setting.LimitSessions || r.Limit != c.limit {
					t.Errorf("the refusal is %+v", r)
				}
				return
			}
			st.mustApply(here, next)
			ended := ""
			for _, e := range st.last.Events {
				if e.Kind == turn.Detached && e.Cause == turn.Evicted {
					ended += fmt.Sprint(e.Session.Number - 1)
				}
			}
			if ended != c.ends {
				t.Errorf("sessions %q ended, want %q", ended, c.ends)
			}
		})
	}
}

func TestBotLoginIsAnnouncedLikeUserLogin(t *testing.T) {
	st, s := newUpgradedHarness(t), sessionID(incA+200, 1)
	token := st.mustApply(s.Incarnation, Attach{Session: s, Identity: alice, Nick: nick("alice"), For: ForBot}).Token
	if e := st.last.Events[0]; e.Kind != turn.Granted || e.Cause != turn.WasFree {
		t.Errorf("the event is %+v", e)
	}
	st.mustApply(s.Incarnation, Post{Session: s, Token: token, Room: room.Lobby, Text: "x"})
	st.mustApply(s.Incarnation, Claim{s, nick("tea")})
	if row, _ := st.s.Lease().Session(s); row.For != lease.ForBot {
		t.Errorf("the session is %+v", row)
	}
}

// testUser is a logged-in user with one session.
type testUser struct {
	st    *harness
	s     id.Session
	token id.Token
	who   id.Identity
}

func (st *harness) logIn(name string, p Purpose) testUser {
	st.t.Helper()
	v := testUser{st: st, s: sessionID(incA+200, uint64(st.index)), who: id.Identity("SHA256:" + name)}
	v.token = st.mustApply(v.s.Incarnation, Attach{Session: v.s, Identity: v.who, Nick: nick(name), For: p}).Token
	return v
}

type sessionCommand interface {
	By(id.Session, id.Token) Command
}

func (u testUser) mustApply(c sessionCommand) Answer {
	u.st.t.Helper()
	return u.st.mustApply(u.s.Incarnation, c.By(u.s, u.token))
}

func (u testUser) wantRefused(c sessionCommand, code Code) {
	u.st.t.Helper()
	u.st.wantRefused(u.s.Incarnation, c.By(u.s, u.token), code)
}

func TestRecreatedRoomInheritsNoState(t *testing.T) {
	const name = "#board"
	enter := joinCommand(id.Session{}, 0, name)
	for _, level := range []uint64{2, 3} {
		st := newHarnessAtLevel(t, level)
		var users []testUser
		for _, n := range []string{"owner", "muted", "banned", "invited", "tea"} {
			users = append(users, st.logIn(n, ForUser))
		}
		owner, muted, banned, invited, tea := users[0], users[1], users[2], users[3], users[4]
		for _, u := range []testUser{owner, muted, banned, tea} {
			u.mustApply(enter)
		}
		tea.mustApply(SetBot{Bot: true, Commands: []bot.Command{{Name: "remind"}}})
		secret := Post{Room: name, Text: "the offer is 40 million", IdempotencyKey: "line"}
		posted := owner.mustApply(secret).Event
		st.mustApply(banned.s.Incarnation, Detach{Session: banned.s})
		for _, c := range []sessionCommand{
			SetTopic{Room: name, Text: "merger"}, SetSlow{Room: name, Span: id.Hour}, Invite{Room: name, Who: invited.who},
			RoomOperator{Room: name, Who: tea.who, On: true}, RoomBan{Room: name, What: ban.Mute, Who: muted.who},
			RoomBan{Room: name, What: ban.Out, Who: banned.who}, SetPrivate{Room: name, On: true}, SetRegistered{Room: name, On: true},
			KeepDraft{Draft: draftText(name, "and we would pay 50")},
		} {
			owner.mustApply(c)
		}
		if level >= 3 {
			owner.mustApply(SetReadOnly{Room: name, On: true})
			owner.mustApply(RoomRetain{Room: name, Retention: id.Day})
		}
		old, _ := st.s.Drafts().NewestOf(owner.who)
		if !st.s.DraftFits(old) || len(st.s.RemovalNotices(banned.who)) != 1 {
			t.Fatalf("level %d: the old room has no draft or no news", level)
		}
		for _, u := range []testUser{muted, tea, owner} {
			u.mustApply(Part{Room: name})
		}
		st.advanceTime(id.Second)
		made := muted.mustApply(enter).Event
		joined := owner.mustApply(enter).Event
		st.reloadFromSnapshot()

		want := room.Room{Name: name, By: muted.who, Wall: id.Wall(st.now) + 1, Skeletons: enter.Skeletons}
		if level >= 3 {
			want.Made = made
		}
		rooms := st.s.Rooms()
		if got, _ := rooms.Room(name); got != want {
			t.Errorf("level %d: the room is %+v, want %+v", level, got, want)
		}
		repeat := owner.mustApply(secret).Event // a retry of the old post must not appear in the new room
		for what, kept := range map[string]bool{
			"messages":          len(st.s.History().Last(name, 1)) > 0 || repeat != posted,
			"bans or mutes":     len(st.s.Bans().In(name)) > 0,
			"invitations":       len(rooms.Invited(name))+len(rooms.InvitedTo(invited.who)) > 0,
			"registered flag":   rooms.Registered(name),
			"operators":         !slices.Equal(rooms.Operators(name), []id.Identity{muted.who}),
			"slow mode's times": rooms.Spoke(participant(name, owner.who)) != 0,
			"read positions":    rooms.ReadAt(participant(name, owner.who)) != joined || slices.Contains(rooms.Reads(tea.who), name),
			"draft":             st.s.DraftFits(old),
			"news":              len(st.s.RemovalNotices(banned.who)) > 0,
		} {
			if kept {
				t.Errorf("level %d: the new room has the old one's %s", level, what)
			}
		}
		owner.wantRefused(CallBot{Place: name, Bot: tea.who, Name: "remind"}, NotInRoom)
		owner.wantRefused(React{Place: name, Of: posted, Text: "x", On: true}, NotThere)
	}
}

func TestRoomsCreatedBeforeLevel3HaveNoCreationEvent(t *testing.T) {
	st := newHarnessAtLevel(t, 2)
	st.logIn("alice", ForUser).mustApply(joinCommand(id.Session{}, 0, "#old"))
	st.mustApply(0, RaiseLevel{Level: 3})
	st.logIn("bob", ForUser).mustApply(joinCommand(id.Session{}, 0, "#old"))
	for _, r := range cloneViaSnapshot(t, st.s).Rooms().Rooms() {
		if !r.Made.IsZero() {
			t.Errorf("%s was made by %v", r.Name, r.Made)
		}
	}
}

func TestNoticeIsQueuedForUserWhoHasOnlyExecSession(t *testing.T) {
	st := newUpgradedHarness(t)
	owner, script := st.logIn("alice", ForUser), st.logIn("bob", ForCommand)
	owner.mustApply(joinCommand(id.Session{}, 0, "#ops"))
	script.mustApply(joinCommand(id.Session{}, 0, "#ops"))
	owner.mustApply(RoomKick{Room: "#ops", Who: bob})
	if news := st.s.RemovalNotices(bob); len(news) != 1 {
		t.Errorf("the news are %+v", news)
	}
}

func TestCallToMutedBotIsRefusedAtLevel3(t *testing.T) {
	st := newHarnessAtLevel(t, 2)
	user, tea := st.logIn("alice", ForUser), st.logIn("tea", ForUser)
	tea.mustApply(SetBot{Bot: true, Commands: []bot.Command{{Name: "remind"}}})
	st.mustApply(incA+200, Ban{What: ban.Mute, Subject: string(tea.who)})
	call := CallBot{Place: room.Lobby, Bot: tea.who, Name: "remind"}
	user.mustApply(call)
	st.mustApply(0, RaiseLevel{Level: 3})
	user.wantRefused(call, NotThere)
}

func TestEndingExecSessionPreservesLastSeenAndNotices(t *testing.T) {
	for name, end := range map[string]func(*harness, testUser){
		"kick":      func(st *harness, v testUser) { st.mustApply(v.s.Incarnation, Kick{Session: v.s}) },
		"free name": func(st *harness, v testUser) { st.mustApply(v.s.Incarnation, FreeNick{Key: nick("bob").Key}) },
		"node stop": func(st *harness, v testUser) {
			st.mustApply(0, Exit{Incarnation: v.s.Incarnation})
			st.mustApply(0, Tick{})
		},
	} {
		t.Run(name, func(t *testing.T) {
			st := newUpgradedHarness(t)
			owner, script := st.logIn("alice", ForUser), st.logIn("bob", ForCommand)
			owner.mustApply(joinCommand(id.Session{}, 0, "#ops"))
			script.mustApply(joinCommand(id.Session{}, 0, "#ops"))
			owner.mustApply(RoomKick{Room: "#ops", Who: bob})
			before, _ := st.s.Users().Get(bob)
			st.advanceTime(id.Second)
			end(st, script)
			if after, _ := st.s.Users().Get(bob); after.LastSeenWall != before.LastSeenWall || len(st.s.RemovalNotices(bob)) != 1 {
				t.Errorf("bob was %+v, and is %+v", before, after)
			}
		})
	}
}
