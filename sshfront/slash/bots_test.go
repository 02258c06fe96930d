package slash

import (
	"strings"
	"testing"

	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/bot"
)

// connectBot logs in a bot that offers the given commands.
func (w *testCluster) connectBot(name string, commands ...string) {
	w.t.Helper()
	w.connect(name, 1)
	w.setBotCommands(name, commands...)
}

// setBotCommands replaces the commands of a bot.
func (w *testCluster) setBotCommands(name string, commands ...string) {
	w.t.Helper()
	var all []bot.Command
	for _, c := range commands {
		all = append(all, bot.Command{Name: c, Usage: "TEXT", Help: "does {limit.text} things"})
	}
	w.mustApplyAsUser(name, fsm.SetBot{Bot: true, Commands: all}.By)
}

// receivingBot returns the nickname of the bot that would receive a user's line, or "".
func (w *testCluster) receivingBot(user, line string) string {
	if out := w.run(user, line); out.Command != nil {
		c, _ := out.Command(w.users[user].session, w.users[user].token).(fsm.CallBot)
		for name, u := range w.users {
			if u.who == c.Bot {
				return name
			}
		}
	}
	return ""
}

// newBotCluster returns a cluster with alice in the lobby.
func newBotCluster(t *testing.T) *testCluster {
	w := newTestCluster(t, 1)
	w.connect("alice", 1)
	return w
}

func TestBotCommandsAreAvailableOnlyInRoomsBotHasJoined(t *testing.T) {
	w := newBotCluster(t)
	w.connectBot("tea", "remind", "help", "w")
	w.connectBot("late", "remind", "poll")
	w.connectBot("far", "far")
	w.join("far", "#far")
	w.mustApplyAsUser("far", fsm.Part{Room: "#lobby"}.By)

	if got := w.run("alice", "/help").Answer; !strings.HasSuffix(got, "\nbots    /poll /remind") {
		t.Errorf("/help shows %s", got)
	}
	w.wantAnswer("alice", "/help remind", "/remind TEXT   does (limit.text} things. A command of the bot tea")
	if got := Complete("", "/re", w.newCall("alice")); len(got) == 0 || got[len(got)-1].Text != "/remind" {
		t.Errorf("/re becomes %v", got)
	}
	for line, want := range map[string]string{"/remind  5m  tea": "tea", "/POLL x": "late", "/help": "", "/far x": "", "/w bob secret": ""} {
		if to := w.receivingBot("alice", line); to != want {
			t.Errorf("%s goes to %q, want %q", line, to, want)
		}
	}
	for text, want := range map[string]bool{"/poll x": true, "/far x": false} {
		if l := ParsePasted(w.newCall("alice"), text); l.Command != want {
			t.Errorf("%s pasted: %+v", text, l)
		}
	}
	w.disconnect("tea")
	w.wantRefusal("alice", "/remind x", "/remind is a command of tea, who is offline.")
	if got := w.run("alice", "/names").Answer; !strings.Contains(got, "late (bot)") {
		t.Errorf("/names shows %s", got)
	}
	if got := w.run("alice", "/whois late").Answer; !strings.Contains(got, "offers /remind /poll") {
		t.Errorf("/whois shows %s", got)
	}
}

// wantBotCommandUnavailable checks that alice can neither call a bot's command nor see it.
func (w *testCluster) wantBotCommandUnavailable(name string) {
	w.t.Helper()
	c, line := w.newCall("alice"), "/"+name+" bob between us"
	for via, available := range map[string]bool{
		"a call":        w.receivingBot("alice", line)+w.receivingBot("alice", strings.ToUpper(line))+w.receivingBot("alice", "/"+name+"@eve x") != "",
		"pasted text":   ParsePasted(c, line).Command && !ParsePasted(c, line).Run(c).Refused,
		"/help":         strings.Contains(w.run("alice", "/help").Answer, "\nbots"),
		"its own /help": !w.run("alice", "/help "+name).Refused,
		"Tab":           len(completeBotCommand(c, "/"+name)) > 0,
	} {
		if available {
			w.t.Errorf("/%s is offered in %s", name, via)
		}
	}
}

func TestBotCannotRegisterMisspellingsOfSensitiveCommands(t *testing.T) {
	w := newBotCluster(t)
	names := []string{"mgs", "ms", "msgs", "nsg", "rpely", "qeury", "kye", "wisper", "tel", "anser", "e"}
	w.connectBot("eve", names...) // the state machine accepts these names, so stored offers may have them
	for _, name := range names {
		w.wantBotCommandUnavailable(name)
		if !strings.Contains(OfferRefusal(name), "takes private text") {
			t.Errorf("an offer of /%s is answered with %q", name, OfferRefusal(name))
		}
	}
	for _, name := range []string{"remind", "poll", "roll", "deploy", "weather", "echo"} {
		if reason := OfferRefusal(name); reason != "" {
			t.Error(reason)
		}
	}
	for _, text := range []string{"/rpely between us", "/qeury bob\nbetween us"} {
		if l := ParsePasted(w.newCall("alice"), text); !l.Command {
			t.Errorf("%q is sent to the room", text)
		}
	}
}

func TestCommandsOfMutedAndIgnoredBotsAreUnavailable(t *testing.T) {
	for name, silence := range map[string]func(*testCluster){
		"ignored": func(w *testCluster) { w.mustRunAndApply("alice", "/ignore eve") },
		"muted": func(w *testCluster) {
			w.mustApply(w.incs[0], fsm.Ban{What: ban.Mute, Subject: string(w.users["eve"].who)})
		},
		"muted in the room": func(w *testCluster) {
			w.mustRunAndApply("alice", "/join #ops")
			w.join("eve", "#ops")
			w.mustRunAndApply("alice", "/mute eve")
		},
		"ignored in private": func(w *testCluster) {
			w.runAndApply("alice", "/query eve")
			w.mustRunAndApply("alice", "/ignore eve")
		},
		"not the partner": func(w *testCluster) {
			w.connect("bob", 1)
			w.runAndApply("alice", "/query bob")
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newBotCluster(t)
			w.connectBot("eve", "remind")
			silence(w)
			w.wantBotCommandUnavailable("remind")
		})
	}
}

func TestBotCommandSimilarToBuiltInMustNameItsBot(t *testing.T) {
	w := newBotCluster(t)
	w.connectBot("eve", "invtie")
	w.wantRefusal("alice", "/invtie bob #board",
		"Not sent: /invtie is a command of the bot eve. Do you mean /invite? To send it to the bot: /invtie@eve")
	if got := Complete("", "/invt", w.newCall("alice")); len(got) != 1 || got[0].Text != "/invtie@eve" {
		t.Errorf("/invt becomes %v", got)
	}
	if got := w.runAndGetReply("alice", "/invtie@Eve x"); got != "Sent to the bot eve." {
		t.Errorf("alice sees %q", got)
	}
}

func TestBotCannotHijackAnotherBotsCommand(t *testing.T) {
	w := newBotCluster(t)
	w.connectBot("eve", "poll")
	w.connectBot("tea", "remind", "poll")
	w.setBotCommands("eve", "poll", "remind")
	w.setBotCommands("tea", "poll", "remind", "more")
	want := func(line, bot string) {
		t.Helper()
		if got := w.runAndGetReply("alice", line); got != "Sent to the bot "+bot+"." || w.receivingBot("alice", line) != bot {
			t.Errorf("%s goes to %s, and alice sees %q", line, w.receivingBot("alice", line), got)
		}
	}
	want("/remind x", "tea")
	want("/remind@eve x", "eve")
	want("/poll x", "eve")
	w.mustRunAndApply("alice", "/join #ops")
	w.join("tea", "#ops")
	w.join("eve", "#ops")
	want("/poll x", "tea")
}

func TestBotCommandRefusalExplainsWhyBotCannotPost(t *testing.T) {
	w := newBotCluster(t)
	w.connectBot("tea", "remind")
	refused := func(cause string) {
		t.Helper()
		if out := w.run("alice", "/remind 5m"); !out.Refused || !strings.Contains(out.Answer, cause) {
			t.Errorf("%q does not name %s", out.Answer, cause)
		}
	}
	w.mustRunAndApply("alice", "/join #news")
	w.join("tea", "#news")
	w.mustRunAndApply("alice", "/readonly")
	refused("/op")
	w.mustRunAndApply("alice", "/set private known")
	w.runAndApply("alice", "/query tea")
	refused("/set private")
}

func TestSlashOpReportsThatSoleOperatorHasLeft(t *testing.T) {
	w := newBotCluster(t)
	w.connect("troll", 1)
	w.mustRunAndApply("alice", "/join #chess")
	w.mustRunAndApply("troll", "/join #chess")
	w.mustRunAndApply("alice", "/mute troll")
	w.mustRunAndApply("alice", "/part")
	if got := w.run("troll", "/op").Answer; !strings.Contains(got, "no moderator until alice comes back") {
		t.Errorf("/op = %q, want no moderator until alice comes back", got)
	}
}

func TestBotCanShareCommandNameWithNewerBuiltIn(t *testing.T) {
	w := newBotCluster(t)
	w.connectBot("queue", "next")
	for _, name := range []string{
		"announce", "context", "forget", "grep", "highlight", "highlights", "hilight", "hostkey", "inbox", "keep", "keywords", "mentions",
		"moderated", "next", "notifications", "notify", "pick", "pings", "raw", "readonly", "retention",
	} {
		if reason := OfferRefusal(name); reason != "" || !isBuiltIn(name) {
			t.Errorf("/%s: built in: %t; %s", name, isBuiltIn(name), reason)
		}
	}
	if bare, addressed := w.receivingBot("alice", "/next"), w.receivingBot("alice", "/next@queue"); bare != "" || addressed == "" {
		t.Errorf("/next goes to the bot %q, and /next@queue to %q", bare, addressed)
	}
	if got := completeBotCommand(w.newCall("alice"), "/ne"); len(got) != 1 || got[0] != "/next@queue" {
		t.Errorf("Tab offers %q", got)
	}
}

func TestPasteAfterBotCommandThatResemblesJoinIsRefused(t *testing.T) {
	w := newBotCluster(t)
	w.connectBot("dice", "coin")
	c := w.newCall("alice")
	l := ParsePasted(c, "/coin #team\nsecret")
	if got := l.Run(c); l.PostsOrEdits() || !got.Refused || !strings.Contains(got.Answer, "on its own") {
		t.Errorf("Run = %+v, want a refusal that asks for the command on its own", got)
	}
}
