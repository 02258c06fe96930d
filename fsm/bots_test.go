package fsm

import (
	"strings"
	"testing"

	"moniker/fsm/ban"
	"moniker/fsm/bot"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/fsm/setting"
	"moniker/fsm/turn"
)

func offer(names ...string) (all []bot.Command) {
	for _, name := range names {
		all = append(all, bot.Command{Name: name, Help: "does it"})
	}
	return all
}

// botStory has alice, and bob, who is a bot with the command remind.
func botStory(t *testing.T) (st *story, a, b id.Session, tokenA, tokenB id.Token) {
	st = newestStory(t)
	a, b = sess(incA+200, 1), sess(incA+200, 2)
	tokenA, tokenB = st.attach(a, alice, nick("alice")).Token, st.attach(b, bob, nick("bob")).Token
	st.ok(incA+200, SetBot{b, tokenB, true, offer("remind")})
	return st, a, b, tokenA, tokenB
}

func TestCommandGoesToTheBotThatOffersIt(t *testing.T) {
	st, a, _, token, _ := botStory(t)
	inc := incA + 200
	st.ok(inc, CallBot{a, token, room.Lobby, bob, "remind", "5m tea"})
	st.told(turn.BotCalled)
	e := st.last.Events[0]
	if e.Identity != alice || e.To != bob || e.Place != room.Lobby || e.Key != "remind" || e.Text != "5m tea" || e.Nick != "alice" || e.ToNick != "bob" {
		t.Errorf("%+v", e)
	}
	if kept := st.s.History().Last(room.Lobby, 9); len(kept) > 0 {
		t.Errorf("%+v is in the history", kept)
	}
	st.ok(inc, CallBot{a, token, room.Conversation(alice, bob), bob, "remind", ""})
	st.refused(inc, CallBot{a, token, room.Conversation(bob, "SHA256:carol"), bob, "remind", ""}, NotInRoom)
	st.refused(inc, CallBot{a, token, "#other", bob, "remind", ""}, NotInRoom)
	st.refused(inc, CallBot{a, token, room.Lobby, bob, "poll", ""}, NotThere)
	st.refused(inc, CallBot{a, token, room.Lobby, alice, "remind", ""}, NotThere)
	st.refused(inc, CallBot{a, token + 1, room.Lobby, bob, "remind", ""}, Fenced)
	st.refused(inc, CallBot{a, token, room.Lobby, bob, "remind", strings.Repeat("x", int(st.s.Settings().Get(setting.LimitText))+1)}, TooLong)
	st.ok(inc, Ban{ban.Mute, string(alice), 0, "", ""})
	st.refused(inc, CallBot{a, token, room.Lobby, bob, "remind", ""}, Silenced)
}

func TestKickedBotGetsNoCommandFromTheRoom(t *testing.T) {
	st, a, b, token, botToken := botStory(t)
	inc := incA + 200
	st.ok(inc, Join{Session: a, Token: token, Room: "#ops", Skeletons: [2]string{"ops", "ops"}})
	st.ok(inc, Join{Session: b, Token: botToken, Room: "#ops", Skeletons: [2]string{"ops", "ops"}})
	call := CallBot{a, token, "#ops", bob, "remind", "5m tea"}
	st.ok(inc, call)
	st.ok(inc, RoomKick{Session: a, Token: token, Room: "#ops", Who: bob})
	st.refused(inc, call, NotInRoom)
}

func TestCommandsOfABotOutliveItsConnectionAndEndWithItsName(t *testing.T) {
	st, a, b, token, _ := botStory(t)
	inc := incA + 200
	st.ok(inc, Detach{Session: b})
	if is, _ := st.s.Bots().Get(bob); len(is.Commands) != 1 {
		t.Fatalf("after its connection was lost, it is %+v", is)
	}
	st.refused(inc, CallBot{a, token, room.Lobby, bob, "remind", ""}, NotThere)
	b = sess(inc, 3)
	st.attach(b, bob, nick("bob"))
	st.ok(inc, CallBot{a, token, room.Lobby, bob, "remind", ""})
	st.ok(inc, Release{Session: b})
	if is, marked := st.s.Bots().Get(bob); !marked || len(is.Commands) > 0 {
		t.Fatalf("without a name it is %+v, %v", is, marked)
	}
}

func TestMarkOfAnOperatorStays(t *testing.T) {
	st, _, b, _, token := botStory(t)
	inc := incA + 200
	st.ok(inc, SetBot{b, token, false, nil})
	if _, is := st.s.Bots().Get(bob); is {
		t.Fatal("the bot cannot remove its own mark")
	}
	st.refused(inc, MarkBot{bob, false, alice}, NotThere)
	st.refused(inc, MarkBot{"SHA256:stranger", true, alice}, NoSuchName)
	st.ok(inc, MarkBot{bob, true, alice})
	st.refused(inc, SetBot{b, token, false, nil}, NotOperator)
	st.ok(inc, SetBot{b, token, true, offer("poll")})
	if is, _ := restored(t, st.s).Bots().Get(bob); !is.Marked || len(is.Commands) != 1 {
		t.Fatalf("%+v", is)
	}
	st.ok(inc, MarkBot{bob, false, alice})
	if _, is := st.s.Bots().Get(bob); is {
		t.Fatal("the mark is still there")
	}
}

func TestBotsThatAreRefused(t *testing.T) {
	st, _, b, _, token := botStory(t)
	inc := incA + 200
	for _, names := range [][]string{{""}, {"Remind"}, {"5m"}, {"re mind"}, {"é"}, {"a", "a"}, {strings.Repeat("a", bot.MaxName+1)}} {
		if c := (SetBot{b, token, true, offer(names...)}); bot.Whole(c.Commands) {
			t.Errorf("%q are names", names)
		} else if Readable(c) {
			st.refused(inc, c, BadName)
		}
	}
	st.refused(inc, SetBot{b, token, false, offer("a")}, BadName)
	st.ok(inc, SetSetting{setting.Guests, 1, ""})
	guest := sess(inc, 9)
	st.refused(inc, SetBot{guest, st.attach(guest, id.Guest("1"), nick("guest")).Token, true, nil}, NoKey)
}
