package chat

import (
	"strings"
	"testing"

	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/bot"
)

// offers logs a bot in that offers commands.
func (w *testCluster) offers(name string, commands ...string) {
	w.t.Helper()
	w.connect(name, 1)
	w.offersAgain(name, commands...)
}

// offersAgain replaces the commands of a bot.
func (w *testCluster) offersAgain(name string, commands ...string) {
	w.t.Helper()
	var all []bot.Command
	for _, c := range commands {
		all = append(all, bot.Command{Name: c, Usage: "TEXT", Help: "does {limit.text} things"})
	}
	w.applyFor(name, fsm.SetBot{Bot: true, Commands: all}.By)
}

// botOf returns the bot that gets a user's line, or "".
func (w *testCluster) botOf(user, line string) string {
	if out := w.run(user, line); out.Propose != nil {
		c, _ := out.Propose(w.users[user].session, w.users[user].token).(fsm.CallBot)
		for name, u := range w.users {
			if u.who == c.Bot {
				return name
			}
		}
	}
	return ""
}

// withBots returns a cluster at the newest level with alice in the lobby.
func withBots(t *testing.T) *testCluster {
	w := newTestCluster(t, 1)
	w.apply(0, fsm.RaiseLevel{Level: fsm.Newest})
	w.connect("alice", 1)
	return w
}

func TestCommandsOfBotsInTheRoom(t *testing.T) {
	w := withBots(t)
	w.offers("tea", "remind", "help", "w")
	w.offers("late", "remind", "poll")
	w.offers("far", "far")
	w.join("far", "#far")
	w.applyFor("far", fsm.Part{Room: "#lobby"}.By)

	if got := w.run("alice", "/help").Answer; !strings.HasSuffix(got, "\nbots    /poll /remind") {
		t.Errorf("/help shows %s", got)
	}
	w.wantAnswer("alice", "/help remind", "/remind TEXT   does (limit.text} things. A command of the bot tea")
	if got := Complete("", "/re", w.callOf("alice")); len(got) == 0 || got[len(got)-1].Text != "/remind" {
		t.Errorf("/re becomes %v", got)
	}
	for line, want := range map[string]string{"/remind  5m  tea": "tea", "/POLL x": "late", "/help": "", "/far x": "", "/w bob secret": ""} {
		if to := w.botOf("alice", line); to != want {
			t.Errorf("%s goes to %q, want %q", line, to, want)
		}
	}
	for text, want := range map[string]bool{"/poll x": true, "/far x": false} {
		if l := ParsePasted(w.callOf("alice"), text); l.Command != want {
			t.Errorf("%s pasted: %+v", text, l)
		}
	}
	w.disconnect("tea")
	w.wantRefusal("alice", "/remind x", "/remind is a command of tea, who is not connected.")
	if got := w.run("alice", "/names").Answer; !strings.Contains(got, "late (bot)") {
		t.Errorf("/names shows %s", got)
	}
	if got := w.run("alice", "/whois late").Answer; !strings.Contains(got, "offers /remind /poll") {
		t.Errorf("/whois shows %s", got)
	}
}

// wantNoOffer checks that alice can neither call a bot's command nor see it.
func (w *testCluster) wantNoOffer(name string) {
	w.t.Helper()
	c, line := w.callOf("alice"), "/"+name+" bob between us"
	for way, is := range map[string]bool{
		"a call":        w.botOf("alice", line)+w.botOf("alice", strings.ToUpper(line))+w.botOf("alice", "/"+name+"@eve x") != "",
		"pasted text":   ParsePasted(c, line).Command && !ParsePasted(c, line).Run(c).Refused,
		"/help":         strings.Contains(w.run("alice", "/help").Answer, "\nbots"),
		"its own /help": !w.run("alice", "/help "+name).Refused,
		"Tab":           len(offeredNames(c, "/"+name)) > 0,
	} {
		if is {
			w.t.Errorf("/%s is offered in %s", name, way)
		}
	}
}

func TestNoBotCatchesMistypedPrivateText(t *testing.T) {
	w := withBots(t)
	names := []string{"mgs", "ms", "msgs", "nsg", "rpely", "qeury", "kye", "wisper", "tel", "anser", "e"}
	w.offers("eve", names...) // as an older node would have accepted them
	for _, name := range names {
		w.wantNoOffer(name)
		if !strings.Contains(OfferRefusal(name), "takes private text") {
			t.Errorf("an offer of /%s is answered with %q", name, OfferRefusal(name))
		}
	}
	for _, name := range []string{"remind", "poll", "roll", "deploy", "weather", "echo"} {
		if why := OfferRefusal(name); why != "" {
			t.Error(why)
		}
	}
	for _, text := range []string{"/rpely between us", "/qeury bob\nbetween us"} {
		if l := ParsePasted(w.callOf("alice"), text); !l.Command {
			t.Errorf("%q is sent to the room", text)
		}
	}
}

func TestMutedAndIgnoredBotsOfferNothing(t *testing.T) {
	for name, silence := range map[string]func(*testCluster){
		"ignored": func(w *testCluster) { w.mustDo("alice", "/ignore eve") },
		"muted":   func(w *testCluster) { w.apply(w.incs[0], fsm.Ban{What: ban.Mute, Subject: string(w.users["eve"].who)}) },
		"muted in the room": func(w *testCluster) {
			w.mustDo("alice", "/join #ops")
			w.join("eve", "#ops")
			w.mustDo("alice", "/mute eve")
		},
		"ignored in private": func(w *testCluster) {
			w.do("alice", "/query eve")
			w.mustDo("alice", "/ignore eve")
		},
		"not the partner": func(w *testCluster) {
			w.connect("bob", 1)
			w.do("alice", "/query bob")
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := withBots(t)
			w.offers("eve", "remind")
			silence(w)
			w.wantNoOffer("remind")
		})
	}
}

func TestMistypedCommandMustNameItsBot(t *testing.T) {
	w := withBots(t)
	w.offers("eve", "invtie")
	w.wantRefusal("alice", "/invtie bob #board",
		"Not sent: /invtie is a command of the bot eve. Do you mean /invite? To send it to the bot: /invtie@eve")
	if got := Complete("", "/invt", w.callOf("alice")); len(got) != 1 || got[0].Text != "/invtie@eve" {
		t.Errorf("/invt becomes %v", got)
	}
	if got := w.textAfter("alice", "/invtie@Eve x"); got != "Sent to the bot eve." {
		t.Errorf("alice sees %q", got)
	}
}

func TestOlderBotDoesNotTakeACommandOver(t *testing.T) {
	w := withBots(t)
	w.offers("eve", "poll")
	w.offers("tea", "remind", "poll")
	w.offersAgain("eve", "poll", "remind")
	w.offersAgain("tea", "poll", "remind", "more")
	want := func(line, bot string) {
		t.Helper()
		if got := w.textAfter("alice", line); got != "Sent to the bot "+bot+"." || w.botOf("alice", line) != bot {
			t.Errorf("%s goes to %s, and alice sees %q", line, w.botOf("alice", line), got)
		}
	}
	want("/remind x", "tea")
	want("/remind@eve x", "eve")
	want("/poll x", "eve")
	w.mustDo("alice", "/join #ops")
	w.join("tea", "#ops")
	w.join("eve", "#ops")
	want("/poll x", "tea")
}

func TestCommandOfABotThatMayNotWriteNamesTheCause(t *testing.T) {
	w := withBots(t)
	w.offers("tea", "remind")
	refused := func(cause string) {
		t.Helper()
		if out := w.run("alice", "/remind 5m"); !out.Refused || !strings.Contains(out.Answer, cause) {
			t.Errorf("%q does not name %s", out.Answer, cause)
		}
	}
	w.mustDo("alice", "/join #news")
	w.join("tea", "#news")
	w.mustDo("alice", "/readonly")
	refused("/op")
	w.mustDo("alice", "/set private known")
	w.do("alice", "/query tea")
	refused("/set private")
}

func TestRoomWithoutAnOperatorSaysWhomItAwaits(t *testing.T) {
	w := withBots(t)
	w.connect("troll", 1)
	w.mustDo("alice", "/join #chess")
	w.mustDo("troll", "/join #chess")
	w.mustDo("alice", "/mute troll")
	w.mustDo("alice", "/part")
	if got := w.run("troll", "/op").Answer; !strings.Contains(got, "no operator until alice comes back") {
		t.Error(got)
	}
}

func TestBotKeepsANameThatALaterCommandHas(t *testing.T) {
	w := withBots(t)
	w.offers("queue", "next")
	for _, name := range sharedNames {
		if why := OfferRefusal(name); why != "" || !BuiltIn(name) {
			t.Errorf("/%s: built in: %t; %s", name, BuiltIn(name), why)
		}
	}
	if bare, addressed := w.botOf("alice", "/next"), w.botOf("alice", "/next@queue"); bare != "" || addressed == "" {
		t.Errorf("/next goes to the bot %q, and /next@queue to %q", bare, addressed)
	}
	if got := offeredNames(w.callOf("alice"), "/ne"); len(got) != 1 || got[0] != "/next@queue" {
		t.Errorf("Tab offers %q", got)
	}
}
