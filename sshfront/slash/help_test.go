package slash

import (
	"slices"
	"strings"
	"testing"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/setting"

	"github.com/clipperhouse/displaywidth"
)

func TestEachNameBelongsToOneCommand(t *testing.T) {
	owners := map[string]string{}
	for _, cmd := range Commands() {
		for _, name := range slices.Concat([]string{cmd.Name}, cmd.Also, cmd.Synonyms) {
			if owner, taken := owners[name]; taken {
				t.Errorf("%q is a name, an alias or a synonym of both /%s and /%s", name, owner, cmd.Name)
			}
			owners[name] = cmd.Name
		}
	}
}

func TestEveryCommandIsListedAndExplained(t *testing.T) {
	w := newTestCluster(t, 1)
	w.connect("alice", 1)
	w.setSetting(setting.Forget, 1)
	list := strings.Fields(w.run("alice", "/help").Answer)
	for _, cmd := range Commands() {
		got := w.run("alice", "/help /"+cmd.Name)
		if cmd.Help == "" || cmd.Run == nil || !strings.HasPrefix(got.Answer, "/"+cmd.Name) || got.Refused || !slices.Contains(list, "/"+cmd.Name) {
			t.Errorf("%s: %+v", cmd.Name, got)
		}
	}
}

// newTeamServer returns a server with an allowlist, on which alice is a team member and vera is only listed.
func newTeamServer(t *testing.T) *testCluster {
	w := newTestCluster(t, 1)
	for _, name := range []string{"alice", "vera"} {
		w.connect(name, 1)
		w.mustApply(w.incs[0], fsm.Allow{Identity: identityOf(name)})
	}
	w.mustApply(w.incs[0], fsm.JoinTeam{Nick: mustParseNick(t, "alice"), Owner: identityOf("alice")})
	w.setSetting(setting.Allowlist, 1)
	return w
}

func TestUselessCommandsAreExplainedButNotOffered(t *testing.T) {
	w := newTeamServer(t)
	check := func(name, want string) {
		t.Helper()
		list := strings.Fields(w.run(name, "/help").Answer)
		var hidden []string
		for _, cmd := range Commands() {
			slash := "/" + cmd.Name
			isListed := slices.Contains(list, slash)
			if !isListed {
				hidden = append(hidden, slash)
			}
			if completions := w.complete(name, slash); strings.Contains(completions, slash+" ") != isListed {
				t.Errorf("%s: %s completes to %q", name, slash, completions)
			}
			if got := w.run(name, "/help "+cmd.Name); got.Refused {
				t.Errorf("%s: /help %s: %s", name, cmd.Name, got.Answer)
			}
		}
		if got := strings.Join(hidden, " "); got != want {
			t.Errorf("/help hides %q from %s, want %q", got, name, want)
		}
	}
	check("alice", "/register /unregister /release /forget /registered")
	check("vera", "/forget")
	w.wantAnswer("alice", "/register", "alice is your nickname in the team, and does not expire.")
	w.setSetting(setting.Forget, 1)
	w.setSetting(setting.Allowlist, 0)
	check("alice", "")
}

func TestKeyAddIsAdvisedOnlyWhereItWorks(t *testing.T) {
	w := newTeamServer(t)
	for name, works := range map[string]bool{"alice": false, "vera": true} {
		if got := w.run(name, "/key add"); got.Refused == works {
			t.Errorf("%s: /key add: %+v", name, got)
		}
		for line, advice := range map[string]string{"/key": "/key add", "/key remove SHA256:": "/key add", "/help key": "add:"} {
			if got := w.run(name, line).Answer; strings.Contains(got, advice) != works {
				t.Errorf("%s: %s: %q", name, line, got)
			}
		}
		if got := w.complete(name, "/key "); strings.Contains(got, "add") != works {
			t.Errorf("%s: /key completes to %q", name, got)
		}
	}
}

func TestHelpFitsTerminal(t *testing.T) {
	w := newTestCluster(t, 1)
	w.connect("alice", 1)
	c := w.newCall("alice")
	for _, c.Width = range []int{30, 40, 59, 60, 80, 120} {
		for _, line := range append([]string{"/help"}, helpLinesForAllCommands()...) {
			text := Parse(line).Run(c).Answer
			for row := range strings.SplitSeq(text, "\n") {
				if displaywidth.String(row) > c.Width {
					t.Errorf("%s at %d: %q", line, c.Width, row)
				}
			}
			if strings.ContainsAny(text, "{}!") || strings.HasSuffix(text, ".") {
				t.Errorf("%s: %q", line, text)
			}
		}
	}
}

func helpLinesForAllCommands() []string {
	var all []string
	for _, cmd := range Commands() {
		all = append(all, "/help "+cmd.Name)
	}
	return all
}

func TestHelpShowsCurrentLimits(t *testing.T) {
	w := newTestCluster(t, 1)
	w.connect("alice", 1)
	w.setSetting(setting.LimitRooms, 7)
	w.setSetting(setting.LeaseGrace, int64(72*id.Minute))
	for line, want := range map[string]string{"/help join": "At most 7\n", "/help quit": "at least 1 h\n        12 min", "/help nick x": "/nick NAME   change"} {
		if got := w.run("alice", line).Answer; !strings.Contains(got, want) {
			t.Errorf("%s: %q", line, got)
		}
	}
	for _, cmd := range Commands() {
		for rest := cmd.Help; strings.Contains(rest, "{"); {
			_, after, _ := strings.Cut(rest, "{")
			name, tail, _ := strings.Cut(after, "}")
			if _, ok := setting.Define(setting.Name(name)); !ok {
				t.Errorf("/%s: there is no setting %q", cmd.Name, name)
			}
			rest = tail
		}
	}
}

func TestHelpWrapsOnNarrowTerminal(t *testing.T) {
	w := newTestCluster(t, 1)
	w.connect("alice", 1)
	c := w.newCall("alice")
	c.Width = 40
	if got := Parse("/help me").Run(c).Answer; got != "/me TEXT\n  describe what you do: /me pours\n  coffee. At most 4,000 characters" {
		t.Errorf("/help me = %q, want the usage and the wrapped description", got)
	}
}

func TestUnknownCommandErrorSuggestsMostSimilarCommand(t *testing.T) {
	w := newTestCluster(t, 1)
	w.connect("alice", 1)
	for line, want := range map[string]string{
		"/nmaes":      "/nmaes is not a command. Do you mean /names?",
		"/hlep nick":  "/hlep is not a command. Do you mean /help?",
		"/hist":       "/hist is not a command. Do you mean /history?",
		"/clear":      "/clear is not a command. Ctrl-L clears the screen.",
		"/frobnicate": "/frobnicate is not a command. /help lists the commands. To send it as a message, type two slashes: //frobnicate",
		"/":           "/ is not a command. /help lists the commands. To send it as a message, type two slashes: //",
	} {
		w.wantRefusal("alice", line, want)
	}
}

func TestUnrelatedWordGetsNoCommandSuggestion(t *testing.T) {
	for _, word := range []string{"quote", "pin", "foo", "poll", "gif", "star"} {
		if suggestion, ok := nearestCommandName(word); ok {
			t.Errorf("/%s is taken for /%s", word, suggestion)
		}
	}
}

func TestIntendedCommandIsSuggestedForTypoOrSynonym(t *testing.T) {
	w := newTestCluster(t, 1)
	w.connect("alice", 1)
	for typed, want := range map[string]string{
		"wohis": "whois", "nmaes": "names", "jion": "join", "qiut": "quit", "hlep": "help", "chat": "query", "correct": "edit", "tz": "set",
		"NMAES": "names", "CHAT": "query", "hist": "history", "status": "away",
		"clsuter": "cluster", "rooom": "rooms", "mgs": "msg", "replay": "reply", "aprt": "part", "em": "me", "nik": "nick",
	} {
		want := "/" + typed + " is not a command. Do you mean /" + want + "?"
		if got := w.run("alice", "/"+typed+" bob"); got.Answer != want || !got.Refused {
			t.Errorf("/%s = %q, want the refusal %q", typed, got.Answer, want)
		}
	}
}

func TestCommandAliasesWork(t *testing.T) {
	w := newTestCluster(t, 1)
	w.connect("alice", 1)
	w.connect("bob", 1)
	for typed, same := range map[string]string{"/list": "/rooms", "/USERS": "/who", "/finger bob": "/whois bob",
		"/seen bob": "/whois bob", "/help dm": "/help msg", "/? nick": "/help nick"} {
		got, want := w.run("alice", typed), w.run("alice", same)
		if got.Refused || got.Answer != want.Answer {
			t.Errorf("%s: %q, and %s: %q", typed, got.Answer, same, want.Answer)
		}
	}
	for _, line := range []string{"/dm bob hello", "/TELL bob hello"} {
		if got := w.proposedPostForCommand("alice", line); got.To != "bob" || got.Text != "hello" {
			t.Errorf("%s: %+v", line, got)
		}
	}
}

// A synonym must not equal a command name or belong to two commands, because it would then resolve to the wrong
// command.
func TestSynonymsAreUnique(t *testing.T) {
	seen := map[string]string{}
	for _, cmd := range Commands() {
		for _, word := range slices.Concat(cmd.Also, cmd.Synonyms) {
			if c, ok := findCommand(word); ok && !slices.Contains(cmd.Also, word) || ok && c.Name != cmd.Name {
				t.Errorf("/%s is a command, and a synonym of /%s", word, cmd.Name)
			}
			if other := seen[word]; other != "" || word != strings.ToLower(word) {
				t.Errorf("%q stands for /%s and /%s", word, other, cmd.Name)
			}
			seen[word] = cmd.Name
		}
	}
}

func TestHelpListsKeyBindings(t *testing.T) {
	w := newTestCluster(t, 1)
	w.connect("alice", 1)
	for _, line := range []string{"/help keys", "/help KEYS", "/help　ｋｅｙｓ"} {
		got := w.run("alice", line)
		if got.Refused || !strings.Contains(got.Answer, "\nCtrl-L       clears the screen\n") {
			t.Errorf("%s: %+v", line, got)
		}
	}
	c := w.newCall("alice")
	c.Width = 40
	for row := range strings.SplitSeq(Parse("/help keys").Run(c).Answer, "\n") {
		if len(row) > c.Width {
			t.Errorf("%q is too long", row)
		}
	}
}

func TestLongUnknownCommandIsShortened(t *testing.T) {
	w := newTestCluster(t, 1)
	w.connect("alice", 1)
	for line, want := range map[string]string{
		"/" + strings.Repeat("x", 4000): "/" + strings.Repeat("x", 60) + " ... is not a command. /help lists the commands. To send it as a message, type two slashes: //" + strings.Repeat("x", 59) + " ...",
		"/a/b c":                        "/a/b is not a command. /help lists the commands. To send it as a message, type two slashes: //a/b c",
	} {
		if got := w.run("alice", line).Answer; got != want {
			t.Errorf("%s = %q, want %q", line, got, want)
		}
	}
}

func TestHelpLeadsWithKeysAndCommonCommands(t *testing.T) {
	w := newTestCluster(t, 1)
	w.connect("alice", 1)
	top, _, _ := strings.Cut(w.run("alice", "/help").Answer, "\ntalk ")
	if !strings.Contains(top, "/help keys") {
		t.Errorf("/help keys is missing in %q", top)
	}
	for _, name := range commonCommands {
		if _, ok := findCommand(name[1:]); !ok || !strings.Contains(top, name) {
			t.Errorf("%s is not a command, or is missing in %q", name, top)
		}
	}
}
