package e2e

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"moniker/test/support/rig"
)

// TestTrialOfPhonesLeadsToRollCallWithNtfy follows the trial with which install.md begins "Ring phones", and plays the
// first example of calls.md. An ntfy server with its default settings stands in for the public one.
func TestTrialOfPhonesLeadsToRollCallWithNtfy(t *testing.T) {
	requireNtfy(t, "curl", "ssh", "ssh-keygen")
	hosts := newNamedHosts(t, "chat1", "laptop", "ntfy")
	server, laptop, ntfy := hosts[0], hosts[1], hosts[2]
	ntfy.serveNtfy("--listen-http :8080")

	option := mustFindInOutput(t, installSection(t, "Ring phones (optional)"), "--push [^`]+")
	server.start(singleServerCommand(t)+" "+replaceInScript(t, option, "https://ntfy.sh", outageNtfy), " is ready")
	for _, user := range []string{"alice", "bob", "carol"} {
		keygen(t, filepath.Join(laptop.home, user))
		server.addToTeam(user, laptop, user+".pub")
	}

	login := func(user string) string { return loginLine("ssh -p 2222", user, "chat1") }
	subscribe := readSection(t, "docs/calls.md", "Subscribe your phone")
	var phones []*rig.Process
	for _, user := range []string{"bob", "carol"} {
		answer := laptop.run(login(user), mustFindInOutput(t, subscribe, `/set push \w+`)+"\n").Want(t, exitOK)
		phone := laptop.start("curl -sSN "+outageNtfy+"/"+findTopic(t, outageNtfy, answer.Out)+"/json", `"open"`)
		laptop.run(login(user), mustFindInOutput(t, subscribe, `/notify \w+`)+"\n").Want(t, exitOK)
		phone.Out.Await(t, `"event":"message"`)
		phones = append(phones, phone)
	}

	const prompt = "#lobby alice>"
	_, screen, _ := strings.Cut(readRepoFile(t, "docs/calls.md"), prompt+" ")
	screen, _, _ = strings.Cut(screen, "```")
	call, rollCall, _ := strings.Cut(screen, prompt+" ")
	tapped := mustFindInOutput(t, call, `.* bob is coming\n`)
	alice := newTerminal(t, "alice", laptop.demo.env, laptop.shellCommandLine(login("alice"))...)
	alice.waitForPrompt(prompt)
	alice.playExample(strings.TrimSuffix(call, tapped))
	for _, phone := range phones {
		awaitCall(t, &phone.Out)
		if phone.Out.Has(mustFindInOutput(t, call, "the database")) {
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
