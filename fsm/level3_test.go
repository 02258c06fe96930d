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

func TestPurposeAtEachLevel(t *testing.T) {
	for p, want := range map[Purpose][3]Purpose{
		ForUser: {ForUser, ForUser, ForUser}, ForCommand: {ForUser, ForCommand, ForCommand}, ForBot: {ForUser, ForUser, ForBot},
		ForPipe: {ForUser, ForUser, ForPipe},
	} {
		if got := [3]Purpose{p.At(1), p.At(2), p.At(3)}; got != want {
			t.Errorf("purpose %d is %v, want %v", p, got, want)
		}
	}
}

// A letter is a session of alice, the oldest first: a terminal, a command, a bot, a pipe, or one from before
// the upgrade (u). Those in upper case are on a node that is silent.
func TestProgramNeverEndsATerminal(t *testing.T) {
	const refused = "refused"
	purposes := map[string]Purpose{"t": ForUser, "c": ForCommand, "b": ForBot, "p": ForPipe, "u": ForCommand}
	for _, c := range []struct {
		has   string
		limit int64
		next  string
		ends  string // the places in has
	}{
		{"tt", 3, "c", ""},
		{"tt", 2, "c", refused},
		{"tcbCB", 5, "c", refused},
		{"tc", 2, "b", refused},
		{"uT", 2, "b", refused},
		{"tcbb", 4, "b", "2"},
		{"tbC", 3, "b", "2"},
		{"ttb", 2, "b", refused}, // the limit was lowered, and one bot is not enough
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
			st, here, silent := storyAt(t, 2), incA+200, incB+200
			for i, r := range c.has {
				letter, inc := strings.ToLower(string(r)), here
				if letter != "u" {
					st.ok(0, RaiseLevel{Level: 3})
				}
				if letter != string(r) {
					inc = silent
				}
				st.pass(id.Second / 10)
				st.ok(inc, Attach{Session: sess(inc, uint64(i+1)), Identity: alice, Nick: nick("alice"), For: purposes[letter]})
			}
			st.pass(ttl * 2 / 3)
			st.ok(here, SetSetting{setting.LimitSessions, c.limit, ""})
			st.reload()
			next := Attach{Session: sess(here, 9), Identity: alice, Nick: nick("alice"), For: purposes[c.next]}
			if c.ends == refused {
				if r := st.refused(here, next, TooMany).Refusal; r.Setting != setting.LimitSessions || r.Limit != c.limit {
					t.Errorf("the refusal is %+v", r)
				}
				return
			}
			st.ok(here, next)
			ended := ""
			for _, e := range st.last.Events {
				if e.Kind == turn.Detached && e.Why == turn.GaveWay {
					ended += fmt.Sprint(e.Session.Number - 1)
				}
			}
			if ended != c.ends {
				t.Errorf("sessions %q ended, want %q", ended, c.ends)
			}
		})
	}
}

func TestBotIsAnnouncedAsAUser(t *testing.T) {
	st, s := newestStory(t), sess(incA+200, 1)
	token := st.ok(s.Incarnation, Attach{Session: s, Identity: alice, Nick: nick("alice"), For: ForBot}).Token
	if e := st.last.Events[0]; e.Kind != turn.Granted || e.Why != turn.WasFree {
		t.Errorf("the event is %+v", e)
	}
	st.ok(s.Incarnation, Post{Session: s, Token: token, Room: room.Lobby, Text: "x"})
	st.ok(s.Incarnation, Claim{s, nick("tea")})
	if row, _ := st.s.Lease().Session(s); row.For != lease.ForBot {
		t.Errorf("the session is %+v", row)
	}
}

// visitor is a user of a story with one session.
type visitor struct {
	st    *story
	s     id.Session
	token id.Token
	who   id.Identity
}

func (st *story) visitor(name string, p Purpose) visitor {
	st.t.Helper()
	v := visitor{st: st, s: sess(incA+200, uint64(st.index)), who: id.Identity("SHA256:" + name)}
	v.token = st.ok(v.s.Incarnation, Attach{Session: v.s, Identity: v.who, Nick: nick(name), For: p}).Token
	return v
}

type spoken interface {
	By(id.Session, id.Token) Command
}

func (v visitor) ok(c spoken) Answer {
	v.st.t.Helper()
	return v.st.ok(v.s.Incarnation, c.By(v.s, v.token))
}

func (v visitor) refused(c spoken, code Code) {
	v.st.t.Helper()
	v.st.refused(v.s.Incarnation, c.By(v.s, v.token), code)
}

func TestRoomMadeAgainHasNothingOfTheOldOne(t *testing.T) {
	const name = "#board"
	enter := join(id.Session{}, 0, name)
	for _, level := range []uint64{2, 3} {
		st := storyAt(t, level)
		var users []visitor
		for _, n := range []string{"owner", "muted", "banned", "invited", "tea"} {
			users = append(users, st.visitor(n, ForUser))
		}
		owner, muted, banned, invited, tea := users[0], users[1], users[2], users[3], users[4]
		for _, u := range []visitor{owner, muted, banned, tea} {
			u.ok(enter)
		}
		tea.ok(SetBot{Bot: true, Commands: []bot.Command{{Name: "remind"}}})
		secret := Post{Room: name, Text: "the offer is 40 million", Line: "line"}
		said := owner.ok(secret).Event
		st.ok(banned.s.Incarnation, Detach{Session: banned.s})
		for _, c := range []spoken{
			SetTopic{Room: name, Text: "merger"}, SetSlow{Room: name, Span: id.Hour}, Invite{Room: name, Who: invited.who},
			RoomOperator{Room: name, Who: tea.who, On: true}, RoomBan{Room: name, What: ban.Mute, Who: muted.who},
			RoomBan{Room: name, What: ban.Out, Who: banned.who}, SetPrivate{Room: name, On: true}, SetRegistered{Room: name, On: true},
			KeepDraft{Draft: lines(name, "and we would pay 50")},
		} {
			owner.ok(c)
		}
		if level >= 3 {
			owner.ok(SetReadOnly{Room: name, On: true})
			owner.ok(RoomRetain{Room: name, Keeps: id.Day})
		}
		old, _ := st.s.Drafts().Of(owner.who)
		if !st.s.DraftFits(old) || len(st.s.News(banned.who)) != 1 {
			t.Fatalf("level %d: the old room has no draft or no news", level)
		}
		for _, u := range []visitor{muted, tea, owner} {
			u.ok(Part{Room: name})
		}
		st.pass(id.Second)
		made := muted.ok(enter).Event
		joined := owner.ok(enter).Event
		st.reload()

		want := room.Room{Name: name, By: muted.who, Wall: id.Wall(st.now) + 1, Skeletons: enter.Skeletons}
		if level >= 3 {
			want.Made = made
		}
		rooms := st.s.Rooms()
		if got, _ := rooms.Room(name); got != want {
			t.Errorf("level %d: the room is %+v, want %+v", level, got, want)
		}
		repeat := owner.ok(secret).Event // a repeat of the old line must not post it here
		for what, kept := range map[string]bool{
			"messages":          len(st.s.History().Last(name, 1)) > 0 || repeat != said,
			"bans or mutes":     len(st.s.Bans().In(name)) > 0,
			"invitations":       len(rooms.Invited(name))+len(rooms.InvitedTo(invited.who)) > 0,
			"registered flag":   rooms.Registered(name),
			"operators":         !slices.Equal(rooms.Operators(name), []id.Identity{muted.who}),
			"slow mode's times": rooms.Spoke(roomSeat(name, owner.who)) != 0,
			"read positions":    rooms.ReadAt(roomSeat(name, owner.who)) != joined || slices.Contains(rooms.Reads(tea.who), name),
			"draft":             st.s.DraftFits(old),
			"news":              len(st.s.News(banned.who)) > 0,
		} {
			if kept {
				t.Errorf("level %d: the new room has the old one's %s", level, what)
			}
		}
		owner.refused(CallBot{Place: name, Bot: tea.who, Name: "remind"}, NotInRoom)
		owner.refused(React{Place: name, Of: said, Text: "x", On: true}, NotThere)
	}
}

func TestRoomsFromBeforeTheUpgradeHaveNoEvent(t *testing.T) {
	st := storyAt(t, 2)
	st.visitor("alice", ForUser).ok(join(id.Session{}, 0, "#old"))
	st.ok(0, RaiseLevel{Level: 3})
	st.visitor("bob", ForUser).ok(join(id.Session{}, 0, "#old"))
	for _, r := range restored(t, st.s).Rooms().Rooms() {
		if !r.Made.IsZero() {
			t.Errorf("%s was made by %v", r.Name, r.Made)
		}
	}
}

func TestUserWithOnlyACommandGetsNews(t *testing.T) {
	st := newestStory(t)
	owner, script := st.visitor("alice", ForUser), st.visitor("bob", ForCommand)
	owner.ok(join(id.Session{}, 0, "#ops"))
	script.ok(join(id.Session{}, 0, "#ops"))
	owner.ok(RoomKick{Room: "#ops", Who: bob})
	if news := st.s.News(bob); len(news) != 1 {
		t.Errorf("the news are %+v", news)
	}
}

func TestMutedBotGetsNoCall(t *testing.T) {
	st := storyAt(t, 2)
	user, tea := st.visitor("alice", ForUser), st.visitor("tea", ForUser)
	tea.ok(SetBot{Bot: true, Commands: []bot.Command{{Name: "remind"}}})
	st.ok(incA+200, Ban{What: ban.Mute, Subject: string(tea.who)})
	call := CallBot{Place: room.Lobby, Bot: tea.who, Name: "remind"}
	user.ok(call)
	st.ok(0, RaiseLevel{Level: 3})
	user.refused(call, NotThere)
}

func TestEndOfACommandIsNoEndOfAVisit(t *testing.T) {
	for name, end := range map[string]func(*story, visitor){
		"kick":      func(st *story, v visitor) { st.ok(v.s.Incarnation, Kick{Session: v.s}) },
		"free name": func(st *story, v visitor) { st.ok(v.s.Incarnation, FreeName{Key: nick("bob").Key}) },
		"node stop": func(st *story, v visitor) { st.ok(0, Exit{Incarnation: v.s.Incarnation}); st.ok(0, Tick{}) },
	} {
		t.Run(name, func(t *testing.T) {
			st := newestStory(t)
			owner, script := st.visitor("alice", ForUser), st.visitor("bob", ForCommand)
			owner.ok(join(id.Session{}, 0, "#ops"))
			script.ok(join(id.Session{}, 0, "#ops"))
			owner.ok(RoomKick{Room: "#ops", Who: bob})
			before, _ := st.s.People().Get(bob)
			st.pass(id.Second)
			end(st, script)
			if after, _ := st.s.People().Get(bob); after.Wall != before.Wall || len(st.s.News(bob)) != 1 {
				t.Errorf("bob was %+v, and is %+v", before, after)
			}
		})
	}
}
