package e2e

import (
	"strings"
	"testing"

	"moniker/test/support/rig"
)

// firstExamples says where the first example of each page for users and operators runs, and what it must print. The
// first example of install.md builds the program, so .ci/package runs it. outage_test.go plays calls.md.
var firstExamples = []struct {
	page, host, output string
	quitKeys           string // the keys that end an example that keeps running
	newKey             string // the nickname and the file of a key that the example creates, and that an operator must list
}{
	{page: "chat", host: "laptop", output: "#lobby alice>", quitKeys: "/quit\r"},
	{page: "commands", host: "laptop", output: "#lobby alice>", quitKeys: "/quit\r"},
	{page: "connect", host: "laptop", output: "#lobby alice>", quitKeys: "/quit\r"},
	{page: "scripts", host: "laptop", output: "Build 214 is done"},
	{page: "bots", host: "laptop", output: `"text":"The build is green."`, newKey: "builds bot.key.pub"},
	{page: "irc", host: "laptop", output: "Connect your IRC client", quitKeys: "\x03"},
	{page: "webhooks", host: "laptop", output: "Listening on", quitKeys: "\x03", newKey: "alerts alerts.key.pub"},
	{page: "access", host: "chat1", output: "alice"},
	{page: "nodes", host: "chat1", output: "chat3"},
	{page: "retention", host: "chat1", output: "retention.age"},
	{page: "backup", host: "chat1", output: "The backup is complete"},
	{page: "troubleshooting", host: "chat1", output: "3 of 3 voters up"},
	{page: "upgrade", host: "chat1", output: "RELEASE"},
	{page: "reference", host: "chat1", output: "lease.grace"},
}

// TestFirstExampleOfEveryPageWorks runs the examples in a terminal, exactly as the pages have them.
func TestFirstExampleOfEveryPageWorks(t *testing.T) {
	hosts := setUpClusterByManual(t)
	hosts["laptop"].run("ssh -p 2222 alice@chat1", "hello\n").Want(t, exitOK)
	hosts["chat2"].run("ssh -p 2222 bob@chat1 send lobby @alice the disk is full", "").Want(t, exitOK)
	for _, query := range []string{"mentions", "search disk"} { // They come first, because a login marks the mention as read.
		line := mustFindInOutput(t, readRepoFile(t, "docs/scripts.md"), "ssh .* "+query)
		hosts["laptop"].run(line, "").Want(t, exitOK, "the disk is full")
	}
	for _, example := range firstExamples {
		t.Run(example.page, func(t *testing.T) {
			host := hosts[example.host]
			script, _ := cutFirstExample(readRepoFile(t, "docs/"+example.page+".md"))
			host.writeFile("example", "trap : INT\n"+script) // The shell survives Ctrl-C, and reports the command's status.
			if nick, file, found := strings.Cut(example.newKey, " "); found {
				if r := host.run("sh -e example", "").Want(t, exitRefused); !strings.Contains(r.Out+r.Err, notAllowlistedText) {
					t.Errorf("the first run does not say that the key is unlisted: %s", r)
				}
				hosts["chat1"].addToTeam(nick, host, file)
			}
			term := newTerminal(t, example.page, host.demo.env, host.shellCommandLine("sh -e example")...)
			if example.quitKeys != "" {
				term.waitFor(example.output, waitTimeout)
				term.typeKeys(example.quitKeys)
			}
			if exit := term.waitForExit(); exit != exitOK || !term.transcriptContains(example.output) {
				t.Errorf("%sexit status %d, want 0 and %q in\n%s", script, exit, example.output, term.transcript())
			}
		})
	}
	t.Run("a team and its cards", func(t *testing.T) {
		follow := func(heading string) rig.Result {
			script := strings.Join(shellLines(installSection(t, heading)), "\n")
			return hosts["chat1"].runScript(script, "")
		}
		follow("Admit the team").Want(t, exitOK)
		hosts["chat2"].run("ssh -p 2222 bob@chat1 admin operator list", "").Want(t, exitOK, "alice", "bob")
		follow("Hand out cards").Want(t, exitOK, "Host moniker-chat1")
		list := mustFindInOutput(t, installSection(t, "Turn push on"), "moniker admin [^`]+")
		hosts["chat1"].run(list, "").Want(t, exitOK, "Without push")
	})
	t.Run("calls of a script", func(t *testing.T) {
		hosts["laptop"].run("ssh -p 2222 alice@chat1 join ops", "").Want(t, exitOK)
		hosts["chat2"].run("ssh -p 2222 bob@chat1 join ops", "").Want(t, exitOK)
		for _, line := range shellLines(readSection(t, "docs/scripts.md", "Calls")) {
			if call, _, _ := strings.Cut(line, " || "); strings.Contains(call, " send --call ") { // The fallback is the reader's own.
				hosts["laptop"].run(call, "").Want(t, exitRefused, "phone them") // bob is offline and has no push.
			}
		}
	})
	t.Run("a bot whose key is missing does not log in as its author", func(t *testing.T) {
		script, _ := cutFirstExample(readRepoFile(t, "docs/bots.md"))
		_, withoutKeygen, _ := strings.Cut(script, "\n")
		hosts["laptop"].writeFile("example", "cd /\n"+strings.ReplaceAll(withoutKeygen, "builds@", "other@"))
		hosts["laptop"].writeFile(".ssh/config", "StrictHostKeyChecking accept-new\nIdentityFile ~/.ssh/id_ed25519\n")
		if r := hosts["laptop"].run("sh -e example", ""); r.Exit == exitOK || strings.Contains(r.Out, `"hello"`) {
			t.Error(r)
		}
	})
	t.Run("printed ssh_config", func(t *testing.T) {
		script, _ := cutFirstExample(readSection(t, "docs/connect.md", "When a node fails"))
		hosts["laptop"].runScript(script, "hello again\n").Want(t, exitOK, "alice  hello again")
	})
}

// setUpClusterByManual starts one server and grows it to three nodes, with the commands of the manual. It returns
// the three machines and a laptop, by name. alice has the keys of chat1 and the laptop, and bob has the key of chat2.
func setUpClusterByManual(t *testing.T) map[string]*namedHost {
	t.Helper()
	rig.RequireTools(t, "ssh", "ssh-keygen")
	hosts := map[string]*namedHost{}
	for _, h := range newNamedHosts(t, "chat1", "chat2", "chat3", "laptop") {
		hosts[h.name] = h
	}
	startNodesByManual(t, hosts)
	hosts["chat1"].addToTeam("alice", hosts["chat1"], defaultPublicKey)
	hosts["chat1"].addToTeam("alice", hosts["laptop"], defaultPublicKey)
	hosts["chat1"].addToTeam("bob", hosts["chat2"], defaultPublicKey)
	return hosts
}

// startNodesByManual starts the nodes on chat1, chat2 and chat3, and returns their processes by name.
func startNodesByManual(t *testing.T, hosts map[string]*namedHost) map[string]*rig.Process {
	t.Helper()
	single := hosts["chat1"].start(singleServerCommand(t), " is ready")
	node := restartWithPeers(t, single, hosts["chat1"], " is starting") // A server without users is ready only with its peers.
	others := startOtherNodes(t, hosts["chat1"], hosts["chat2"], hosts["chat3"])
	node.Out.Await(t, " is ready")
	return map[string]*rig.Process{"chat1": node, "chat2": others[0], "chat3": others[1]}
}

// cutFirstExample returns the content of a page's first sh block, and the text after that block.
func cutFirstExample(page string) (script, rest string) {
	_, rest, _ = strings.Cut(page, "```sh\n")
	script, rest, _ = strings.Cut(rest, "```")
	return script, rest
}
