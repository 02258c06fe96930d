package e2e

import (
	"regexp"
	"strings"
	"testing"
)

// readmeDemo returns the README's first commands, which start the demo, log alice and bob in, and watch them.
func readmeDemo(t *testing.T) []string {
	t.Helper()
	script, _ := cutFirstExample(readRepoFile(t, "README.md"))
	return strings.Split(strings.TrimSpace(script), "\n")
}

// readmeTrial returns the commands of the README's trial for a team.
func readmeTrial(t *testing.T) []string {
	t.Helper()
	return shellLines(readSection(t, "README.md", "Run it for your team"))
}

// TestReadmeDemoDoesWhatItsPictureShows runs the README's first commands, and kills alice's node at the demo's prompt.
// The watch must print the rows that the README shows.
func TestReadmeDemoDoesWhatItsPictureShows(t *testing.T) {
	readme := readRepoFile(t, "README.md")
	d := prepareDemo(t)
	prompt := d.startOnTerminal(t)
	commands := readmeDemo(t)
	if len(commands) != 4 {
		t.Fatalf("the README begins with other commands: %q", commands)
	}
	adapt := strings.NewReplacer("go run ./cmd/moniker", program, "moniker-demo", d.dir, " admin ", " admin --dir "+d.dir+" ")
	start := func(name, line string) *terminal {
		return newTerminal(t, name, d.env, strings.Fields(adapt.Replace(line))...)
	}
	alice := start("alice", commands[1])
	alice.waitForPrompt("#lobby alice>")
	bob := start("bob", commands[2])
	bob.waitForPrompt("#lobby bob>")
	watch := start("watch", commands[3])
	watch.waitFor("bob", waitTimeout)

	bob.sendLine("are you ready")
	alice.waitForMessage("bob", "are you ready", waitTimeout)
	alice.typeKeys("half a li")
	alice.waitForPrompt("#lobby alice> half a li")

	prompt.runStep(commandStep{mustFindInOutput(t, readme, `kill \d`), `killed\. .*leader`})
	alice.waitForMatch(0, "reconnected to n[23]", waitTimeout)
	bob.sendLine("your node is dead")
	alice.waitForMessage("bob", "your node is dead", waitTimeout)
	alice.sendLine("ne")

	for _, user := range []*terminal{alice, bob} {
		user.waitForMessage("alice", "half a line", waitTimeout)
		user.assertMessageOnce("bob", "are you ready")
		user.assertMessageOnce("bob", "your node is dead")
	}
	bob.runStep(commandStep{mustFindInOutput(t, readme, `/nick \w+`), "belongs to another key"})
	for row := range strings.Lines(mustFindInOutput(t, readme, "TIME \\(UTC\\)[^`]+")) {
		watch.waitForMatch(0, watchRowPattern(row), waitTimeout)
	}
	prompt.typeKeys("\x03")
	prompt.waitForExit()
}

// watchRowPattern returns a pattern for a row of `admin watch`. The time, the key and the surviving node may differ.
func watchRowPattern(row string) string {
	pattern := regexp.QuoteMeta(strings.TrimSpace(row))
	for _, varying := range []string{`\d\d:\d\d:\d\d`, `SHA256:\S+`, ` n[23] `} {
		pattern = regexp.MustCompile(varying).ReplaceAllLiteralString(pattern, varying)
	}
	return pattern
}

// TestReadmeTeamTrialRunsAsPasted runs the trial on a machine whose user has another SSH key too.
func TestReadmeTeamTrialRunsAsPasted(t *testing.T) {
	machine := newNamedHosts(t, "laptop")[0]
	trial := readmeTrial(t)
	serve, rest := trial[1], trial[2:] // TestReadmeCommandsWork runs the first command, which builds the program.
	machine.run("ln -s "+program+" moniker", "").Want(t, exitOK)
	machine.start(serve, " is ready")
	machine.runScript(strings.Join(rest, "\n"), "hello\n").Want(t, exitOK, "alice  hello")
	machine.run("ssh -p 2222 bob@localhost", "").Want(t, exitRefused, notAllowlistedText)
}
