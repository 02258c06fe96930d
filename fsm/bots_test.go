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

func botCommands(names ...string) (all []bot.Command) {
	for _, name := range names {
		all = append(all, bot.Command{Name: name, Help: "does it"})
	}
	return all
}

// newBotHarness returns a cluster with the users alice and bob. bob is a bot that offers the command "remind".
func newBotHarness(t *testing.T) (st *harness, a, b id.Session, tokenA, tokenB id.Token) {
	st = newUpgradedHarness(t)
	a, b = sessionID(incA+200, 1), sessionID(incA+200, 2)
	tokenA, tokenB = st.attach(a, alice, nick("alice")).Token, st.attach(b, bob, nick("bob")).Token
	st.mustApply(incA+200, SetBot{b, tokenB, true, botCommands("remind")})
	return st, a, b, tokenA, tokenB
}

func TestSlashCommandIsDeliveredToBotThatOffersIt(t *testing.T) {
	st, a, _, token, _ := newBotHarness(t)
	inc := incA + 200
	st.mustApply(inc, CallBot{a, token, room.Lobby, bob, "remind", "5m tea"})
	st.wantEvents(turn.BotCalled)
	e := st.last.Events[0]
	if e.Identity != alice || e.To != bob || e.Place != room.Lobby || e.Key != "remind" || e.Text != "5m tea" || e.Nick != "alice" || e.ToNick != "bob" {
		t.Errorf("the event is %+v, want alice's remind command for bob in the lobby", e)
	}
	if kept := st.s.History().Last(room.Lobby, 9); len(kept) > 0 {
		t.Errorf("%+v is in the history", kept)
	}
	st.mustApply(inc, CallBot{a, token, room.Conversation(alice, bob), bob, "remind", ""})
	st.wantRefused(inc, CallBot{a, token, room.Conversation(bob, "SHA256:carol"), bob, "remind", ""}, NotInRoom)
	st.wantRefused(inc, CallBot{a, token, "#other", bob, "remind", ""}, NotInRoom)
	st.wantRefused(inc, CallBot{a, token, room.Lobby, bob, "poll", ""}, NotThere)
	st.wantRefused(inc, CallBot{a, token, room.Lobby, alice, "remind", ""}, NotThere)
	st.wantRefused(inc, CallBot{a, token + 1, room.Lobby, bob, "remind", ""}, Fenced)
	st.wantRefused(inc, CallBot{a, token, room.Lobby, bob, "remind", strings.Repeat("x", int(st.s.Settings().Get(setting.LimitText))+1)}, TooLong)
	st.mustApply(inc, Ban{ban.Mute, string(alice), 0, "", ""})
	st.wantRefused(inc, CallBot{a, token, room.Lobby, bob, "remind", ""}, Muted)
}

func TestKickedBotCannotBeCalledFromRoom(t *testing.T) {
	st, a, b, token, botToken := newBotHarness(t)
	inc := incA + 200
	st.mustApply(inc, Join{Session: a, Token: token, Room: "#ops", Skeletons: [2]string{"ops", "ops"}})
	st.mustApply(inc, Join{Session: b, Token: botToken, Room: "#ops", Skeletons: [2]string{"ops", "ops"}})
	call := CallBot{a, token, "#ops", bob, "remind", "5m tea"}
	st.mustApply(inc, call)
	st.mustApply(inc, RoomKick{Session: a, Token: token, Room: "#ops", Who: bob})
	st.wantRefused(inc, call, NotInRoom)
}

func TestBotCommandsSurviveDisconnectUntilNickIsReleased(t *testing.T) {
	st, a, b, token, _ := newBotHarness(t)
	inc := incA + 200
	st.mustApply(inc, Detach{Session: b})
	if got, _ := st.s.Bots().Get(bob); len(got.Commands) != 1 {
		t.Fatalf("after its connection was lost, it is %+v", got)
	}
	st.wantRefused(inc, CallBot{a, token, room.Lobby, bob, "remind", ""}, NotThere)
	b = sessionID(inc, 3)
	st.attach(b, bob, nick("bob"))
	st.mustApply(inc, CallBot{a, token, room.Lobby, bob, "remind", ""})
	st.mustApply(inc, Release{Session: b})
	if got, marked := st.s.Bots().Get(bob); !marked || len(got.Commands) > 0 {
		t.Fatalf("without a name it is %+v, %v", got, marked)
	}
}

func TestBotCannotClearBotFlagSetByOperator(t *testing.T) {
	st, _, b, _, token := newBotHarness(t)
	inc := incA + 200
	st.mustApply(inc, SetBot{b, token, false, nil})
	if _, got := st.s.Bots().Get(bob); got {
		t.Fatal("the bot cannot remove its own mark")
	}
	st.wantRefused(inc, MarkBot{bob, false, alice}, NotThere)
	st.wantRefused(inc, MarkBot{"SHA256:stranger", true, alice}, NoSuchNick)
	st.mustApply(inc, MarkBot{bob, true, alice})
	st.wantRefused(inc, SetBot{b, token, false, nil}, NotOperator)
	st.mustApply(inc, SetBot{b, token, true, botCommands("poll")})
	if got, _ := cloneViaSnapshot(t, st.s).Bots().Get(bob); !got.Marked || len(got.Commands) != 1 {
		t.Fatalf("the restored bot is %+v, want it marked and with one command", got)
	}
	st.mustApply(inc, MarkBot{bob, false, alice})
	if _, got := st.s.Bots().Get(bob); got {
		t.Fatal("the mark is still there")
	}
}

func TestSetBotRejectsInvalidCommandsAndGuests(t *testing.T) {
	st, _, b, _, token := newBotHarness(t)
	inc := incA + 200
	for _, names := range [][]string{{""}, {"Remind"}, {"5m"}, {"re mind"}, {"é"}, {"a", "a"}, {strings.Repeat("a", bot.MaxName+1)}} {
		if c := (SetBot{b, token, true, botCommands(names...)}); bot.ValidCommands(c.Commands) {
			t.Errorf("%q are names", names)
		} else if Readable(c) {
			st.wantRefused(inc, c, BadName)
		}
	}
	st.wantRefused(inc, SetBot{b, token, false, botCommands("a")}, BadName)
	st.mustApply(inc, SetSetting{setting.Guests, 1, ""})
	guest := sessionID(inc, 9)
	st.wantRefused(inc, SetBot{guest, st.attach(guest, id.Guest("1"), nick("guest")).Token, true, nil}, NoKey)
}
