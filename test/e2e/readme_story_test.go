package e2e

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"moniker/test/support/rig"
)

// publicPushServer is the ntfy server that the README names. Tests replace it with their own.
const publicPushServer = "https://ntfy.sh"

// TestReadmeDemoDoesWhatItsPictureShows logs alice and bob in with the README's first commands, and kills alice's node
// at the demo's prompt.
func TestReadmeDemoDoesWhatItsPictureShows(t *testing.T) {
	readme := readRepoFile(t, "README.md")
	d := prepareDemo(t)
	prompt := d.startOnTerminal(t)
	logIn := func(user string) *terminal {
		line := mustFindInOutput(t, readme, `(?m)^.* -F moniker-demo/ssh_config `+user+`@n\d$`)
		line = strings.NewReplacer("go run ./cmd/moniker", program, "moniker-demo", d.dir).Replace(line)
		term := newTerminal(t, user, d.env, strings.Fields(line)...)
		term.waitForPrompt("#lobby " + user + ">")
		return term
	}
	alice, bob := logIn("alice"), logIn("bob")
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
	prompt.typeKeys("\x03")
	prompt.waitForExit()
}

// TestReadmeLeadsTeamToRollCallWithNtfy follows "Run it for your team". An ntfy server with its default settings stands
// in for the public one.
func TestReadmeLeadsTeamToRollCallWithNtfy(t *testing.T) {
	requireNtfy(t, "curl", "ssh", "ssh-keygen")
	section := readSection(t, "README.md", "Run it for your team")
	hosts := newNamedHosts(t, "chat1", "laptop", "ntfy")
	server, laptop, ntfy := hosts[0], hosts[1], hosts[2]
	ntfy.serveNtfy("--listen-http :8080")

	server.start(strings.Replace(mustFindInOutput(t, section, "moniker serve .*"), publicPushServer, outageNtfy, 1), " is ready")
	var team strings.Builder
	for _, user := range []string{"alice", "bob", "carol"} {
		keygen(t, filepath.Join(laptop.home, user))
		fmt.Fprint(&team, user, " ", laptop.run("cat "+user+".pub", "").Want(t, exitOK).Out)
	}
	laptop.run(loginLine("ssh -p 2222", "bob", "chat1"), "").Want(t, exitRefused, notAllowlistedText)
	server.writeFile("team", team.String())
	server.run(mustFindInOutput(t, section, "moniker admin .*"), "").Want(t, exitOK)

	login := func(user string) string {
		return loginLine(mustFindInOutput(t, section, `ssh -p \d+`), user, "chat1")
	}
	var phones []*rig.Process
	for _, user := range []string{"bob", "carol"} {
		answer := laptop.run(login(user), mustFindInOutput(t, section, `/set push \w+`)+"\n").Want(t, exitOK)
		phone := laptop.start("curl -sSN "+outageNtfy+"/"+findTopic(t, outageNtfy, answer.Out)+"/json", `"open"`)
		laptop.run(login(user), mustFindInOutput(t, section, `/notify \w+`)+"\n").Want(t, exitOK)
		phone.Out.Await(t, `"event":"message"`)
		phones = append(phones, phone)
	}

	const prompt = "#lobby alice>"
	_, screen, _ := strings.Cut(section, prompt+" ")
	screen, _, _ = strings.Cut(screen, "```")
	call, rollCall, _ := strings.Cut(screen, prompt+" ")
	tapped := mustFindInOutput(t, call, `.* bob is coming\n`)
	alice := newTerminal(t, "alice", laptop.demo.env, laptop.shellCommandLine(login("alice"))...)
	alice.waitForPrompt(prompt)
	alice.playExample(strings.TrimSuffix(call, tapped))
	for _, phone := range phones {
		awaitCall(t, &phone.Out)
		if phone.Out.Has("please answer") {
			t.Errorf("ntfy has seen the text: %s", &phone.Out)
		}
	}
	laptop.tap(androidApp, &phones[0].Out)
	alice.waitForMatch(0, examplePattern(tapped), waitTimeout)
	alice.playExample(rollCall)
}

// playExample types the first line of an example, and waits for its other lines.
func (p *terminal) playExample(example string) {
	p.t.Helper()
	typed, shown, _ := strings.Cut(example, "\n")
	p.runStep(commandStep{typed, examplePattern(shown)})
}

// examplePattern returns a pattern for the lines of an example. They may show another time of day.
func examplePattern(lines string) string {
	pattern := regexp.MustCompile(`\d\d:\d\d`).ReplaceAllLiteralString(regexp.QuoteMeta(strings.TrimSpace(lines)), `\d\d:\d\d`)
	return strings.ReplaceAll(pattern, "\n", `\s+`)
}
