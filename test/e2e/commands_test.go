package e2e

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"moniker/test/support/ports"
	"moniker/test/support/rig"
)

// commandStep is a command line that a user types, and a pattern that matches the end of its output.
type commandStep struct{ line, wantPattern string }

// TestEveryListedCommandRuns runs every command listed by /help, by `ssh HOST help` and by the demo's help. It parses
// the help texts, so a command that is added there without a step here fails the test. The scripts in
// cmd/moniker/testdata/script cover the subcommands of moniker itself.
func TestEveryListedCommandRuns(t *testing.T) {
	d := prepareDemo(t)
	prompt := d.startOnTerminal(t)
	t.Run("ssh host help", func(t *testing.T) { runSSHHelpCommands(t, d) })
	t.Run("chat help", func(t *testing.T) { runChatHelpCommands(t, d) })
	t.Run("demo help", func(t *testing.T) { runDemoHelpCommands(t, prompt) })
	prompt.typeKeys("\x03")
	prompt.waitFor("stopped. To continue, run the same command again.", waitTimeout)
	if exit := prompt.waitForExit(); exit != 0 {
		t.Errorf("the demo ended with status %d", exit)
	}
}

// startOnTerminal starts the demo in a terminal and waits for its prompt.
func (d *demoCluster) startOnTerminal(t *testing.T) *terminal {
	t.Helper()
	var err error
	if d.port, d.releasePorts, err = ports.Reserve(); err != nil {
		t.Fatal(err)
	}
	p := newTerminal(t, "the demo's user", d.env, program, "demo", "--dir", d.dir, "--ssh-port", strconv.Itoa(d.port))
	p.waitForMatch(0, `n1( leader)?, n2( leader)?, n3( leader)?> `, waitTimeout)
	return p
}

// waitForMatch waits until the terminal's output after the given offset matches pattern, and returns the match.
func (p *terminal) waitForMatch(offset int, pattern string, within time.Duration) string {
	p.t.Helper()
	re, found := regexp.MustCompile(pattern), ""
	if !rig.WaitUntil(within, func() bool {
		found = re.FindString(p.transcript()[offset:])
		return found != ""
	}) {
		p.t.Errorf("%s is not shown %q within %s, but\n%s", p.name, pattern, within, p.transcript()[offset:])
	}
	return found
}

// runStep types a step's command and waits for its output.
func (p *terminal) runStep(s commandStep) string {
	p.t.Helper()
	begin := len(p.transcript())
	p.sendLine(s.line)
	return p.waitForMatch(begin, s.wantPattern, waitTimeout)
}

// assertStepsCover checks that steps contains a step for each of the listed commands.
func assertStepsCover(t *testing.T, steps []commandStep, shown []string) {
	t.Helper()
	if len(shown) == 0 {
		t.Error("no command was found in the help text")
	}
	for _, command := range shown {
		if !slices.ContainsFunc(steps, func(s commandStep) bool { return s.line == command || strings.HasPrefix(s.line, command+" ") }) {
			t.Errorf("no test runs %q, which the help text shows", command)
		}
	}
}

// runSSHHelpCommands runs every command that `ssh HOST help` lists.
func runSSHHelpCommands(t *testing.T, d *demoCluster) {
	help := d.runSSH(t, "alice", "alice", "n1", "", "help").Want(t, exitOK)
	key := fingerprint(t, d.path("keys", "alice.pub"))
	d.mustAdmin(t, "operator", "add", key)
	answers := func(want string, args ...string) func() {
		return func() { d.runSSH(t, "alice", "alice", "n2", "", args...).Want(t, exitOK, want) }
	}
	commands := map[string]func(){
		"NAME@HOST":                   func() { d.runSSH(t, "alice", "alice", "n2", "by ssh\n").Want(t, exitOK, "by ssh") },
		"HOST send ROOM [TEXT]":       answers(`"text":"by a script"`, "send", "--json", "lobby", "by a script"),
		"HOST join ROOM":              answers("", "join", "scripts"),
		"HOST part ROOM":              answers("", "part", "scripts"),
		"HOST tail [-f] [-n N] ROOM":  answers("alice: by ssh", "tail", "-n", "5", "lobby"),
		"HOST history [-n N] ROOM":    answers(`"text":"by ssh"`, "history", "--json", "lobby"),
		"HOST search [-n N] QUERY":    answers("#lobby alice: by ssh", "search", `"by ssh"`, "from:alice", "in:#lobby"),
		"HOST mentions [-f] [--json]": answers("", "mentions"),
		"HOST rooms [--json]":         answers(`{"room":"#lobby"`, "rooms", "--json"),
		"HOST who [--json]":           answers("[", "who", "--json"),
		"HOST members [--json] ROOM":  answers("STATUS", "members", "lobby"),
		"HOST rollcall ROOM [ID]":     func() { runRollcallOfOwnCall(t, d) },
		"HOST whois [--json] NAME":    answers(`"nick":"alice"`, "whois", "--json", "alice"),
		"HOST export":                 answers(`"text":"by ssh"`, "export"),
		"HOST help [COMMAND]":         answers("--after ID", "help", "tail"),
		"HOST admin ...":              func() { d.runSSH(t, "alice", "alice", "n1", "", "admin", "nick", "list").Want(t, exitOK, "alice") },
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
	d.mustAdmin(t, "operator", "remove", key)
}

// runRollcallOfOwnCall calls a room whose only member is the caller, so that no user is missing.
func runRollcallOfOwnCall(t *testing.T, d *demoCluster) {
	d.runSSH(t, "alice", "alice", "n2", "/join #alone\n@all hello\n").Want(t, exitOK)
	d.runSSH(t, "alice", "alice", "n2", "", "rollcall", "alone").Want(t, exitOK, "0 of 0 have answered alice's call")
	d.runSSH(t, "alice", "alice", "n2", "", "part", "alone").Want(t, exitOK)
}

// chatSteps returns a step for each command that /help lists. Bob types the lines that begin with
// "bob: ".
func chatSteps() []commandStep {
	return []commandStep{
		{"/help", `Ctrl-D leaves`},
		{"/me waves", `alice waves`},
		{"/msg bob hello", `\[to bob\]  hello`},
		{"bob: /msg alice hi", `\[to alice\]  hi`},
		{"/dm bob again", `\[to bob\]  again`},
		{"/call bob wake up", `(?s)\[to bob\]  wake up.*rang nobody`},
		{"/reply yes", `\[to bob\]  yes`},
		{"/query bob", `DM with bob`},
		{"/query", `#lobby alice> `},
		{"a frist try", `alice  a frist try`},
		{"/edit s/frist/first/", `a first try`},
		{"/delete", `Deleted: a first try`},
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
		{"/op bob", `bob is a moderator of #ops now`},
		{"/deop bob", `bob is no longer a moderator of #ops`},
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
		{"/part", `Back in #lobby\.`},
		{"/join #db", `#db alice> `},
		{"bob: /join #db", `#db bob> `},
		{"@all the disks are full", `Called 1 member`},
		{"/rollcall", `(?s)0 of 1 have answered alice's call.*Missing: bob\.`},
		{"/part", `Back in #lobby\.`},
		{"/join #den", `#den alice> `},
		{"/leave", `Back in #lobby\.`},
		{"/next", `(?i)nothing is unread| on n1|DM`},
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
		{"/forget", `To continue, type as your next line|cannot be erased`},
		{"/motd", `There is no message of the day`},
		{"/cluster", `voters up`},
		{"/quit", `Bye\. alice stays yours for at least 10 min`},
	}
}

// runChatHelpCommands runs every command that /help lists as alice. Bob takes part where a command needs a second
// user.
func runChatHelpCommands(t *testing.T, d *demoCluster) {
	d.mustAdmin(t, "setting", "set", "forget", "1")
	d.mustAdmin(t, "setting", "set", "rate.lines", "60000") // otherwise only one line per second is sent
	alice, bob := d.logIn(t, "alice", "n1"), d.logIn(t, "bob", "n2")
	alice.waitForMatch(0, `bob joined`, waitTimeout)
	steps := chatSteps()
	var shown []string
	for _, s := range steps {
		who := alice
		if line, ok := strings.CutPrefix(s.line, "bob: "); ok {
			who, s.line = bob, line
		}
		who.runStep(s)
		if s.line == "/help" {
			shown = regexp.MustCompile(`/[a-z]+`).FindAllString(alice.transcript(), -1)
		}
	}
	assertStepsCover(t, steps, shown)
	if exit := alice.waitForExit(); exit != exitOK {
		t.Errorf("/quit ended ssh with status %d", exit)
	}
}

// demoSteps returns a step for each command that help lists at the demo's prompt. The last step is the chaos command.
func demoSteps() []commandStep {
	return []commandStep{
		{"help", `(?s)Ctrl-C stops the demo.*> `},
		{"kill 1", `n1 killed\. .*leader`},
		{"start 1", `n1 is back after \d`},
		{"pause 1", `n1 paused\. .*leader`},
		{"go 1", `n1 continues\.`},
		{"cut 1 2", `n1 cut off from n2\. .*leader`},
		{"cut 2", `n2 cut off from all others\. .*leader`},
		{"heal", `healed\. All running nodes are connected after`},
		{"status", `leader n\d   term`},
		{"chaos 2s 2", `chaos requires|chaos for 2 s`}, // With seed 2, the first fault is a partition.
	}
}

// runDemoHelpCommands types every command that help lists at the demo's prompt.
func runDemoHelpCommands(t *testing.T, prompt *terminal) {
	begin := len(prompt.transcript())
	steps := demoSteps()
	last := len(steps) - 1
	for _, s := range steps[:last] {
		prompt.runStep(s)
	}
	rig.Eventually(t, waitTimeout, "chaos begins", func() bool { // Retry, because the cluster may briefly have no leader.
		return prompt.runStep(steps[last]) != "chaos requires"
	})
	prompt.waitForMatch(begin, `(?s)n3 cut off.*n3 reconnected.*chaos is over, and all nodes are connected`, waitTimeout)
	var shown []string
	for _, m := range regexp.MustCompile(`(?m)^([a-z]+)( \S+)* {2,}\S`).FindAllStringSubmatch(prompt.transcript()[begin:], -1) {
		shown = append(shown, m[1])
	}
	assertStepsCover(t, steps, shown)
}

// TestCommandsMentionedInReadmeAreTested checks that TestEveryListedCommandRuns covers every chat and demo command
// that the README mentions in prose or in a sample screen.
func TestCommandsMentionedInReadmeAreTested(t *testing.T) {
	text := readDocs(t)
	var shown []string
	for _, m := range regexp.MustCompile("`([^`\n]+)`").FindAllStringSubmatch(text, -1) {
		shown = append(shown, m[1])
	}
	for _, m := range regexp.MustCompile(`(?m)^(?:[#@]\S+ \S+|n1.*)> (\S.*)$`).FindAllStringSubmatch(text, -1) {
		shown = append(shown, strings.TrimSuffix(m[1], "_"))
	}
	found := map[string]int{}
	for _, command := range shown {
		kind, name := classifyCommand(command)
		steps := map[string]func() []commandStep{"chat": chatSteps, "demo": demoSteps}[kind]
		if steps == nil || slices.Contains([]string{"/readyz", "/healthz", "/backups"}, name) { // These are paths, not slash commands.
			continue
		}
		found[kind]++
		assertStepsCover(t, steps(), []string{name})
	}
	if len(found) < 2 {
		t.Errorf("README.md names commands of these kinds only: %v", found)
	}
}

// classifyCommand returns the kind of the command in text, "chat" or "demo", and its name without arguments. kind is
// empty if text is neither kind of command.
func classifyCommand(text string) (kind, name string) {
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
