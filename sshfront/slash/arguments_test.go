package slash

import (
	"fmt"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/setting"
	"moniker/test/support/long"
)

// newBusyRoom returns a cluster in which alice is viewing #crew and is its operator. bob and carol are members of
// #crew, and alice is also in #dev.
func newBusyRoom(t *testing.T) *testCluster {
	w := newTestCluster(t, 1)
	w.connect("alice", 1)
	w.runAndApply("alice", "/join #dev")
	w.mustRunAndApply("alice", "/topic builds")
	w.runAndApply("alice", "/join #crew")
	for _, name := range []string{"bob", "carol"} {
		w.connect(name, 1)
		w.join(name, "#crew")
		w.post(name, "#crew", "hello")
	}
	w.setSetting(setting.Forget, 1)
	w.connect("dave", 1)
	w.sendDirectMessage("bob", "alice", "psst")
	w.post("alice", "#crew", "one")
	w.post("alice", "#crew", "a b a")
	return w
}

// describeOutcome runs a line as alice without applying it, and returns the outcome as a comparable string.
func (w *testCluster) describeOutcome(line string) string {
	out := w.run("alice", line)
	var proposed fsm.Command
	if out.Command != nil {
		proposed = out.Command(id.Session{}, 0)
	}
	answer := out.Answer
	if strings.HasPrefix(out.ConfirmationKey, "/forget ") { // the confirmation has a random code
		answer = strings.Replace(answer, out.ConfirmationKey, "/forget CODE", 1)
	}
	return fmt.Sprintf("%T%+[1]v %v %v %v %v %v %v %q", proposed, out.Refused, out.Shown, out.ClaimNick, out.Go, out.Focus, out.Quit, answer)
}

// wantRefusalsContaining takes a map from an expected text to input lines. It runs each line as alice and checks that
// the line is refused with a reason that contains the expected text.
func (w *testCluster) wantRefusalsContaining(causes map[string][]string) {
	w.t.Helper()
	for cause, lines := range causes {
		for _, line := range lines {
			if out := w.run("alice", line); !out.Refused || !strings.Contains(out.Answer, cause) {
				w.t.Errorf("%q: %s, want a refusal with %q", line, w.describeOutcome(line), cause)
			}
		}
	}
}

// wantSameOutcome takes a map from a canonical input line to its variants. It runs them all as alice, and checks that
// the canonical line is accepted and that each variant has the same outcome.
func (w *testCluster) wantSameOutcome(same map[string][]string) {
	w.t.Helper()
	for canonical, lines := range same {
		for _, line := range lines {
			if got, want := w.describeOutcome(line), w.describeOutcome(canonical); got != want || w.run("alice", canonical).Refused {
				w.t.Errorf("%q: %s, want %s", line, got, want)
			}
		}
	}
}

// sampleArguments are tried with every command.
var sampleArguments = []string{"", "bob", "dave", "#dev", "@bob", "1", "off", "10m", "bell", "list", "bob 1", "bob 10m", "bob all", "dave #dev", "bell off"}

func TestExtraArgumentIsNeverSilentlyIgnored(t *testing.T) {
	w := newBusyRoom(t)
	for _, cmd := range Commands() {
		for _, args := range sampleArguments {
			line := "/" + cmd.Name + " " + args
			if cmd.Name == "help" && args != "" { // /help deliberately ignores the arguments of the command that it explains
				continue
			}
			out := w.run("alice", line+" surplus")
			if !out.Refused && w.describeOutcome(line+" surplus") == w.describeOutcome(line) &&
				(out.Note == nil || !strings.Contains(out.Note(), "surplus")) && cmd.Name != "search" {
				t.Errorf("%s surplus: %s", line, w.describeOutcome(line))
			}
		}
	}
}

func TestSpacesAndQuotesDoNotChangeCommandOutcome(t *testing.T) {
	w := newBusyRoom(t)
	blank := rapid.SampledFrom([]string{" ", "   ", "\t", "\u00a0", "\u3000", " \u200b"})
	long.ReduceRandomCases()
	rapid.Check(t, func(t *rapid.T) {
		for _, cmd := range Commands() {
			args := rapid.SampledFrom(sampleArguments).Draw(t, "arguments")
			if cmd.FreeText { // spaces inside free text are significant
				args, _, _ = strings.Cut(args, " ")
			}
			line := rapid.SampledFrom([]string{"", "\ufeff"}).Draw(t, "mark") + "/" + cmd.Name
			for word := range strings.FieldsSeq(args) {
				if !cmd.FreeText {
					word = fmt.Sprintf(rapid.SampledFrom([]string{"%s", `"%s"`, "'%s'", "“%s”"}).Draw(t, "quotes"), word)
				}
				line += blank.Draw(t, "blank") + word
			}
			line += blank.Draw(t, "end") + rapid.SampledFrom([]string{"", "\r"}).Draw(t, "line end")
			if got, want := w.describeOutcome(line), w.describeOutcome("/"+cmd.Name+" "+args); got != want {
				t.Fatalf("%q: %s, want %s", line, got, want)
			}
		}
	})
}

func TestFreeTextStaysAsTyped(t *testing.T) {
	w := newBusyRoom(t)
	for _, text := range []string{`"2" is it`, `"#dev" is over`, `don't "go`, `a\ b --for 'x'`, `“quoted”`} {
		for _, head := range []string{"/me", "/msg bob", "/msg\u00a0“bob”\t", "/reply", "/edit", "/edit 2", "/topic", "/away", "/set bio"} {
			if out := w.run("alice", head+" "+text); out.Command == nil || commandText(out.Command(id.Session{}, 0)) != text {
				t.Errorf("%s %s: %s", head, text, w.describeOutcome(head+" "+text))
			}
		}
	}
}

func TestBanAndMuteCommandsReportParsedDuration(t *testing.T) {
	w := newBusyRoom(t)
	for args, want := range map[string]struct {
		d            id.Duration
		said, reason string
	}{
		"":                         {0, "without an end", ""},
		"again and again":          {0, "without an end", "again and again"},
		"- rude":                   {0, "without an end", "- rude"},
		"for good":                 {0, "without an end", ""},
		"for good reason":          {0, "without an end", "for good reason"},
		"ever since noon":          {0, "without an end", "ever since noon"},
		"a second account":         {0, "without an end", "a second account"},
		"forever spam for 2 hours": {0, "without an end", "spam for 2 hours"},
		"--for 10m --reason spam":  {10 * id.Minute, "for 10 min", "spam"},
		"--for=10m":                {10 * id.Minute, "for 10 min", ""},
		"For 10m":                  {10 * id.Minute, "for 10 min", ""},
		"10 minutes, spam":         {10 * id.Minute, "for 10 min", "spam"},
		`"10 minutes" "spam"`:      {10 * id.Minute, "for 10 min", `"spam"`},
		"１０分钟　刷屏！":                 {10 * id.Minute, "for 10 min", "刷屏！"},
		"10m 2 hours straight":     {10 * id.Minute, "for 10 min", "2 hours straight"},
		"one hour":                 {id.Hour, "for 1 h", ""},
		"1h 10 minutes of spam":    {id.Hour, "for 1 h", "10 minutes of spam"},
		"1h 30m spam":              {90 * id.Minute, "for 1 h 30 min", "spam"},
		"90s":                      {90 * id.Second, "for 1 min 30 s", ""},
		"for 1w no reason":         {7 * id.Day, "for 7 d", "no reason"},
	} {
		for _, line := range []string{"/mute bob " + args, "/ban bob " + args} {
			out := w.run("alice", line)
			if out.Command == nil {
				t.Errorf("%s: %s", line, out.Answer)
				continue
			}
			got := out.Command(id.Session{}, 0).(fsm.RoomBan)
			if got.For != want.d || got.Reason != want.reason || !strings.HasSuffix(out.Note(), " #crew "+want.said+".") {
				t.Errorf("%s: %+v, %q", line, got, out.Note())
			}
		}
	}
}

func TestAmbiguousDurationIsRefused(t *testing.T) {
	newBusyRoom(t).wantRefusalsContaining(map[string][]string{
		"/mute bob TIME REASON. Without an end: /mute bob forever REASON": {"/mute bob spam 10m", "/mute bob spam --for 10m",
			"/mute bob spam (10m) please", "/mute bob a few minutes", "/mute bob forty-five minutes"},
		"The reason names a time: 2 hours": {"/ban bob posted for 2 hours straight", "/ban bob 2 hours of spam"},
		"is not a duration": {"/ban bob -3d rude", "/ban bob −3d",
			"/ban bob --for spam", "/ban bob --for", "/ban bob 3x", "/slow on"},
		"without a unit":    {"/mute bob 10", "/mute bob 10 spam", "/slow 30"},
		"minutes or months": {"/mute bob 30M", "/slow 5M"},
		"The time is 0":     {"/mute bob 0", "/mute bob 0 minutes", "/mute bob 0.0000001s"},
		"too long":          {"/slow forever"},
	})
}

func TestBooleanAndNumberArgumentsAcceptCommonSpellings(t *testing.T) {
	w := newBusyRoom(t)
	w.mustRunAndApply("alice", "/slow 5s")
	w.wantSameOutcome(map[string][]string{
		"/slow off": {"/slow No", "/slow 0", "/slow 0s"}, "/slow 90s": {"/slow 1.5 minutes", "/slow 1m 30s"},
		"/registered": {"/registered on", "/registered yes"}, "/registered off": {"/registered false"},
		"/focus": {"/focus on"}, "/focus off": {"/focus OFF", "/focus no"}, "/history 1000": {"/history 1,000"},
		"/set bell on": {"/set bell yes", `/set "bell" "True"`}, "/set joins off": {"/set joins 0"}, "/set zone new york": {`/set zone "New York"`},
	})
	w.wantRefusalsContaining(map[string][]string{"neither on nor off": {"/registered maybe"}, "not a whole number": {"/history all"}, "not yes": {"/set theme yes"}})
}

func TestLikelyMistakenArgumentsAreRefused(t *testing.T) {
	newBusyRoom(t).wantRefusalsContaining(map[string][]string{
		"one nickname at a time": {
			"/kick bob carol", "/kick bob and @carol", "/ban bob 1h carol", "/kick bob,carol", "/msg bob,carol hi", "/msg bob, carol hi",
			"/whois bob carol", "/ignore bob,carol",
		},
		"Left over: all":             {"/delete 2 bob all"},
		"Left over: carol":           {"/ignore bob carol", "/op bob carol", "/deop bob carol", "/unban bob carol", "/react bob ok carol"},
		"/join #dev":                 {"/msg #dev hi", "/query #dev", "/kick #dev bob", "/kick bob #dev", "/mute #dev bob 10m", "/slow #dev 5s", "/topic #dev text"},
		"/delete NAME all":           {"/delete all"},
		"/msg bob TEXT":              {"/query bob hi"},
		"nothing between the quotes": {`/release ""`, `/delete ''`},
	})
}

func TestIRCStyleArgumentsAreAcceptedOrExplained(t *testing.T) {
	w := newBusyRoom(t)
	w.wantSameOutcome(map[string][]string{
		"/msg bob hi": {"/msg bob: hi", "/msg @bob： hi"}, "/kick bob go away": {"/kick #crew bob go away", "/kick ＃Crew bob: go away"},
		"/mute bob 1h": {"/mute #crew bob 1h"}, "/op bob": {"/op #crew bob"}, "/bans": {"/bans #crew"}, "/whois bob": {"/whois bob bob"},
		"/invite dave #dev": {"/invite #dev dave"}, "/topic new": {"/topic #crew new"}, "/part #dev": {"/part dev", "/part #dev bye", "/leave #dev"},
		"/edit c b c": {"/edit s/a/c/g"}, "/delete bob 1": {"/delete 1 bob"}, "/help key": {"/help key add"},
	})
	w.wantAnswer("alice", "/topic #dev", "Topic: builds (alice)")
	for line, want := range map[string]string{"/topic #1 is speed": "#1 is speed", "/topic #crew #dev is closed": "#dev is closed"} {
		if out := w.run("alice", line); out.Command == nil || commandText(out.Command(id.Session{}, 0)) != want {
			t.Errorf("%s: %s", line, w.describeOutcome(line))
		}
	}
	w.wantRefusalsContaining(map[string][]string{
		"/join #a, then /join #b":          {"/join #a,#b", "/j #a #b", "/join a, #b", "/join #a，#b,#c"},
		"/part #crew, then /part #dev":     {"/part #crew,#dev", "/part #crew #dev"},
		"a room has no key":                {"/join #a secret"},
		"To leave #crew: /part":            {"/part bye", "/part see you!", "/part dev is dull"},
		"Do you mean /part?":               {"/close"},
		"For +o: /op":                      {"/mode #crew +o bob"},
		"To keep your nickname: /register": {"/ns identify secret"},
		"For one room: /names":             {"/who #crew"},
		"/rooms takes no arguments":        {"/list #c*"},
		"You are not in #nowhere":          {"/topic #nowhere", "/names #nowhere"},
		"explains one command at a time":   {"/help /kick /ban"},
	})
}

func TestUserIsWarnedThatQuitOrPartMessageIsNotSent(t *testing.T) {
	w := newBusyRoom(t)
	const note = "Your parting words were not sent, because moniker shows none: see you"
	if out := w.run("alice", "/quit see you"); !out.Quit || out.Answer != note {
		t.Errorf("/quit = %+v, want it to quit with %q", out, note)
	}
	if got := w.runAndGetReply("alice", "/part #crew see you"); got != note {
		t.Errorf("/part = %q, want %q", got, note)
	}
	for _, pasted := range []string{"/quit\nand more", "/part\nand more"} {
		if Parse(pasted).Command {
			t.Errorf("%q is a command", pasted)
		}
	}
}

func TestIndentedCommandIsNeverPostedAsMessage(t *testing.T) {
	w := newBusyRoom(t)
	c := w.newCall("alice")
	for _, indent := range []string{" ", "    ", "\t", "\u00a0", "\u3000", "\ufeff  "} {
		w.wantSameOutcome(map[string][]string{"/msg bob 4711": {indent + "/msg bob 4711", indent + "、w bob 4711"}, "/reply 4711": {indent + "/r 4711"}})
		w.wantRefusalsContaining(map[string][]string{"remove the space": {indent + "/quit", indent + "/release", indent + "/join #dev", indent + "/me waves"}})
		for _, text := range []string{"/msg bob 4711", "/msg bob 47\n11", "/mgs bob 4711", "/notice bob 4711", "/ns identify 4711", "/msg\u00a0bob 4711"} {
			if !Parse(indent+text).Command || !ParsePasted(c, indent+text).Command || !ParsePasted(c, text).Command {
				t.Errorf("%q is said", indent+text)
			}
		}
		for _, text := range []string{"/usr/bin/env", "// help", "/ set", "//set x", "/* x */", "/", "/set x\n/set y", "/msg/index.html", "text"} {
			for _, l := range []Line{Parse(indent + text), ParsePasted(c, indent+text)} {
				if l.Command || l.Text != indent+text || l.Typed != l.Text {
					t.Errorf("%q: %+v", indent+text, l)
				}
			}
		}
	}
}
