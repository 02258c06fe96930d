package e2e

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"moniker/test/ports"
	"moniker/test/rig"
)

// step is a command as a user types it, and a pattern of what it shows at its end.
type step struct{ line, shows string }

// TestEveryListedCommandRuns runs every command that the help of the chat, of ssh or of the demo
// lists. The commands come from the texts, so one that is added there and not here fails the test.
// The scripts in cmd/moniker/testdata/script run the commands of the program itself.
func TestEveryListedCommandRuns(t *testing.T) {
	d := unstartedDemo(t)
	prompt := d.startOnTerminal(t)
	t.Run("first screen", func(t *testing.T) { runFirstScreen(t, d, prompt) })
	t.Run("ssh host help", func(t *testing.T) { runSSHHelp(t, d) })
	t.Run("chat help", func(t *testing.T) { runChatHelp(t, d) })
	t.Run("demo help", func(t *testing.T) { runDemoHelp(t, prompt) })
	prompt.press("\x03")
	prompt.waitFor("stopped. To continue, run the same command again.", waitMax)
	if exit := prompt.gone(); exit != 0 {
		t.Errorf("the demo ended with status %d", exit)
	}
}

// startOnTerminal starts the demo with a prompt, and waits for it.
func (d *demo) startOnTerminal(t *testing.T) *terminal {
	t.Helper()
	var err error
	if d.port, d.free, err = ports.Take(); err != nil {
		t.Fatal(err)
	}
	p := newPerson(t, "the demo's user", d.env, program, "demo", "--dir", d.dir, "--ssh-port", strconv.Itoa(d.port))
	p.shows(0, `n1( leader)?, n2( leader)?, n3( leader)?> `, readyWithin)
	return p
}

// shows waits until text that matches the pattern was shown after a position in shown, and returns
// the match.
func (p *terminal) shows(behind int, pattern string, within time.Duration) string {
	p.t.Helper()
	re, found := regexp.MustCompile(pattern), ""
	if !rig.Holds(within, func() bool {
		found = re.FindString(p.shown()[behind:])
		return found != ""
	}) {
		p.t.Errorf("%s is not shown %q within %s, but\n%s", p.name, pattern, within, p.shown()[behind:])
	}
	return found
}

// does types a step's command and waits for its output.
func (p *terminal) does(s step) string {
	p.t.Helper()
	begin := len(p.shown())
	p.say(s.line)
	return p.shows(begin, s.shows, waitMax)
}

// covers checks that there is a step for each command that a text shows.
func covers(t *testing.T, steps []step, shown []string) {
	t.Helper()
	if len(shown) == 0 {
		t.Error("no command was found in the help text")
	}
	for _, command := range shown {
		if !slices.ContainsFunc(steps, func(s step) bool { return s.line == command || strings.HasPrefix(s.line, command+" ") }) {
			t.Errorf("no test runs %q, which the help text shows", command)
		}
	}
}

// runFirstScreen runs the commands that the demo's first screen suggests.
func runFirstScreen(t *testing.T, d *demo, prompt *terminal) {
	for _, n := range nodes() {
		line := regexp.MustCompile(`ssh -F \S+ alice@` + n).FindString(prompt.shown())
		words := strings.Fields(line)
		if len(words) == 0 {
			t.Fatalf("the first screen does not tell how to reach %s:\n%s", n, prompt.shown())
		}
		run(t, d.env, "hello\n", words[0], words[1:]...).Want(t, exitDone, "hello")
	}
	look := regexp.MustCompile(`moniker (admin --dir \S+ status)`).FindStringSubmatch(prompt.shown())
	if look == nil {
		t.Fatalf("the first screen does not tell how to look:\n%s", prompt.shown())
	}
	moniker(t, d.env, strings.Fields(look[1])...).Want(t, exitDone, "leader n")
}

// runSSHHelp runs what `ssh HOST help` lists.
func runSSHHelp(t *testing.T, d *demo) {
	help := d.pipe(t, "alice", "alice", "n1", "", "help").Want(t, exitDone)
	key := fingerprint(t, d.path("keys", "alice.pub"))
	d.change(t, "operator", "add", key)
	answers := func(want string, args ...string) func() {
		return func() { d.pipe(t, "alice", "alice", "n2", "", args...).Want(t, exitDone, want) }
	}
	commands := map[string]func(){
		"NAME@HOST":                   func() { d.pipe(t, "alice", "alice", "n2", "by ssh\n").Want(t, exitDone, "by ssh") },
		"HOST send ROOM [TEXT]":       answers(`"text":"by a script"`, "send", "--json", "lobby", "by a script"),
		"HOST join ROOM":              answers("", "join", "scripts"),
		"HOST part ROOM":              answers("", "part", "scripts"),
		"HOST tail [-f] [-n N] ROOM":  answers("alice: by ssh", "tail", "-n", "5", "lobby"),
		"HOST history [-n N] ROOM":    answers(`"text":"by ssh"`, "history", "--json", "lobby"),
		"HOST search [-n N] QUERY":    answers("#lobby alice: by ssh", "search", `"by ssh"`, "from:alice", "in:#lobby"),
		"HOST mentions [-f] [--json]": answers("", "mentions"),
		"HOST rooms [--json]":         answers(`{"room":"#lobby"`, "rooms", "--json"),
		"HOST who [--json]":           answers("[", "who", "--json"),
		"HOST whois [--json] NAME":    answers(`"nick":"alice"`, "whois", "--json", "alice"),
		"HOST export":                 answers(`"text":"by ssh"`, "export"),
		"HOST help [COMMAND]":         answers("--after ID", "help", "tail"),
		"HOST admin ...":              func() { d.pipe(t, "alice", "alice", "n1", "", "admin", "nick", "list").Want(t, exitDone, "alice") },
	}
	found := regexp.MustCompile(`(?m)^  ssh (.+?)   `).FindAllStringSubmatch(help.Out, -1)
	if len(found) < len(commands) {
		t.Errorf("the help text lists %d commands:\n%s", len(found), help.Out)
	}
	for _, m := range found {
		if commands[m[1]] == nil {
			t.Errorf("no test runs ssh %s", m[1])
			continue
		}
		commands[m[1]]()
	}
	d.change(t, "operator", "remove", key)
}

// chatSteps returns a step for each command that /help lists. Bob types the lines that begin with
// "bob: ".
func chatSteps() []step {
	return []step{
		{"/help", `Ctrl-D leaves`},
		{"/me waves", `alice waves`},
		{"/msg bob hello", `\[to bob\]  hello`},
		{"bob: /msg alice hi", `\[to alice\]  hi`},
		{"/dm bob again", `\[to bob\]  again`},
		{"/reply yes", `\[to bob\]  yes`},
		{"/query bob", `Private conversation with bob`},
		{"/query", `#lobby alice> `},
		{"a frist try", `alice  a frist try`},
		{"/edit s/frist/first/", `a first try`},
		{"/delete", `deleted`},
		{"bob: any news?", `bob  any news\?`},
		{"/react bob +1", `alice \+1 to bob`},
		{"/raw bob", `bob at .*, as typed`},
		{"/pick 99", `no such message for you`},
		{"/join #ops", `#ops alice> `},
		{"/topic the disks of n3", `alice set the topic: the disks of n3`},
		{"/private", `alice made #ops private`},
		{"/invite bob", `bob is invited to #ops`},
		{"bob: /join #ops", `#ops bob> `},
		{"/open", `alice opened #ops to everybody`},
		{"/names", `#ops, 2: alice, bob`},
		{"/notify #ops all", `In #ops, all messages are counted`},
		{"/focus #ops", `Only #ops is shown now`},
		{"/focus off", `Messages elsewhere are shown again`},
		{"/op bob", `bob is an operator of #ops now`},
		{"/deop bob", `bob is no longer an operator of #ops`},
		{"/slow 30s", `alice put #ops in slow mode`},
		{"/slow off", `#ops is not in slow mode any more`},
		{"/registered", `alice limited #ops to registered users`},
		{"/registered off", `#ops is not limited to registered users any more`},
		{"/keep 30d", `alice made #ops keep messages for 30 d`},
		{"/keep default", `alice lets #ops keep messages as long as other rooms`},
		{"/readonly", `alice made #ops read-only`},
		{"/readonly off", `#ops is not read-only any more`},
		{"/mute bob 10m", `bob is muted in #ops`},
		{"/unmute bob", `bob is no longer muted in #ops`},
		{"/kick bob enough", `kicked by alice: enough`},
		{"/ban bob 2h again", `bob is banned from #ops for 2 h`},
		{"/bans", `bob +banned`},
		{"/unban bob", `bob is no longer banned from #ops`},
		{"/part", `#lobby on n1`},
		{"/join #den", `#den alice> `},
		{"/leave", `#lobby on n1`},
		{"/next", `(?i)nothing is unread| on n1|Private conversation`},
		{"/join #lobby", `#lobby alice> `},
		{"/rooms", `ROOM +YOU`},
		{"/list", `ROOM +YOU`},
		{"/who", `NAME +CONNECTED`},
		{"/whois bob", `bob +connected`},
		{"/ignore bob", `You .*bob.*\.`},
		{"/unignore bob", `You no longer ignore bob`},
		{"/set tz Europe/Berlin", `it is \d\d:\d\d there`},
		{"/away at lunch", `[\r\n] away `},
		{"/back", `You are back`},
		{"/nick alicia", `#lobby alicia> `},
		{"/register", `alicia is registered`},
		{"/nick alice", `#lobby alice> `},
		{"/release alicia", `alicia is free now`},
		{"/unregister", `yours for 10 min after you leave`},
		{"/key", `SHA256:`},
		{"/hostkey", `No change of the host key is planned`},
		{"/history 5", `any news`},
		{"/mentions", `for you|no message that mentions you`},
		{"/search waves", `alice waves`},
		{"/search news from:bob after:1h", `any news\?.* \[1\]`},
		{"/context 1", `alice waves`},
		{"/forget", `To go on, type as your next line|cannot be erased`},
		{"/motd", `There is no message of the day`},
		{"/cluster", `voters up`},
		{"/quit", `Bye\. alice stays yours for at least 10 min`},
	}
}

// runChatHelp lets alice type every command that /help lists. Bob answers where a command needs
// another user.
func runChatHelp(t *testing.T, d *demo) {
	d.change(t, "setting", "set", "rate.lines", "60000") // otherwise only one line per second is sent
	alice, bob := d.person(t, "alice", "n1"), d.person(t, "bob", "n2")
	alice.shows(0, `bob joined`, waitMax)
	steps := chatSteps()
	var shown []string
	for _, s := range steps {
		who := alice
		if line, ok := strings.CutPrefix(s.line, "bob: "); ok {
			who, s.line = bob, line
		}
		who.does(s)
		if s.line == "/help" {
			shown = regexp.MustCompile(`/[a-z]+`).FindAllString(alice.shown(), -1)
		}
	}
	covers(t, steps, shown)
	if exit := alice.gone(); exit != exitDone {
		t.Errorf("/quit ended ssh with status %d", exit)
	}
}

// demoSteps returns a step for each command that help lists at the demo's prompt. The last one is
// chaos.
func demoSteps() []step {
	return []step{
		{"help", `(?s)Ctrl-C stops the demo.*> `},
		{"kill 1", `n1 killed\. .*leader`},
		{"start 1", `n1 is back after \d`},
		{"pause 1", `n1 paused\. .*leader`},
		{"go 1", `n1 continues\.`},
		{"cut 1 2", `n1 cut off from n2\. .*leader`},
		{"cut 2", `n2 cut off from all others\. .*leader`},
		{"heal", `healed\. All running nodes are connected after`},
		{"status", `leader n\d   term`},
		{"chaos 2s 2", `chaos requires|chaos for 2 s`}, // this seed begins with a cut
	}
}

// runDemoHelp types every command that help lists at the demo's prompt.
func runDemoHelp(t *testing.T, prompt *terminal) {
	begin := len(prompt.shown())
	steps := demoSteps()
	last := len(steps) - 1
	for _, s := range steps[:last] {
		prompt.does(s)
	}
	rig.Eventually(t, waitMax, "chaos begins", func() bool { // there may be no leader for a moment
		return prompt.does(steps[last]) != "chaos requires"
	})
	prompt.shows(begin, `(?s)n3 cut off.*n3 reconnected.*chaos is over, and all nodes are connected`, 2*waitMax)
	var shown []string
	for _, m := range regexp.MustCompile(`(?m)^([a-z]+)( \S+)* {2,}\S`).FindAllStringSubmatch(prompt.shown()[begin:], -1) {
		shown = append(shown, m[1])
	}
	covers(t, steps, shown)
}

// TestReadmeTextNamesTestedCommands checks that TestEveryListedCommandRuns runs every command of the
// chat and the demo that the README mentions in a sentence or on a screen.
func TestReadmeTextNamesTestedCommands(t *testing.T) {
	text := readme(t)
	var shown []string
	for _, m := range regexp.MustCompile("`([^`\n]+)`").FindAllStringSubmatch(text, -1) {
		shown = append(shown, m[1])
	}
	for _, m := range regexp.MustCompile(`(?m)^(?:[#@]\S+ \S+|n1.*)> (\S.*)$`).FindAllStringSubmatch(text, -1) {
		shown = append(shown, strings.TrimSuffix(m[1], "_"))
	}
	found := map[string]int{}
	for _, command := range shown {
		kind, name := commandIn(command)
		steps := map[string]func() []step{"chat": chatSteps, "demo": demoSteps}[kind]
		if steps == nil || name == "/readyz" || name == "/healthz" { // pages of the port for metrics
			continue
		}
		found[kind]++
		covers(t, steps(), []string{name})
	}
	if len(found) < 2 {
		t.Errorf("README.md names commands of these kinds only: %v", found)
	}
}

// commandIn returns which list of steps has a command, and its name there without arguments. kind
// is empty if the text is no command of the chat or the demo.
func commandIn(text string) (kind, name string) {
	words := strings.Fields(text)
	if i := slices.Index(words, "admin"); i >= 0 {
		words = words[i+1:]
	}
	if len(words) == 0 {
		return "", ""
	}
	if regexp.MustCompile(`^/[a-z]+$`).MatchString(words[0]) {
		return "chat", words[0]
	}
	for _, s := range demoSteps() {
		if first, _, _ := strings.Cut(s.line, " "); first == words[0] && first != "status" && !strings.Contains(text, " -") {
			return "demo", first
		}
	}
	return "", ""
}
