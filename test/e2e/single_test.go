package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"moniker/test/support/rig"
)

// installSection returns the section of docs/install.md with the given heading.
func installSection(t *testing.T, heading string) string {
	t.Helper()
	return readSection(t, "docs/install.md", heading)
}

// singleServerCommand returns the README's command that starts one server, for a program on the PATH.
func singleServerCommand(t *testing.T) string {
	t.Helper()
	return mustFindInOutput(t, strings.Join(readmeTrial(t), "\n"), "moniker serve .*")
}

// growSteps has the commands with which the manual grows one server to three nodes.
type growSteps struct {
	createSecret, restartFirst, startOther, check string
}

func readGrowSteps(t *testing.T) growSteps {
	t.Helper()
	install := shellLines(installSection(t, "Start three nodes"))
	restart := shellLines(readSection(t, "docs/nodes.md", "Grow to three nodes"))
	if len(install) != 4 || len(restart) != 1 {
		t.Fatalf("the pages have other steps: %q, %q", install, restart)
	}
	return growSteps{createSecret: install[1], restartFirst: restart[0], startOther: install[2], check: install[3]}
}

// namedHost is a machine with its own host name and home directory, so that documented commands can run on it
// unmodified.
type namedHost struct {
	t          *testing.T
	demo       *demoCluster // stops the processes when the test ends
	machine    *machine
	name, home string
	variables  []string // NAME=VALUE for each of its commands
}

// newNamedHosts returns machines that can resolve each other's names. A machine's own name resolves to a loopback
// address, as on Debian.
func newNamedHosts(t *testing.T, names ...string) (all []*namedHost) {
	t.Helper()
	rig.RequireTools(t, "unshare", "mount")
	acquireDemoSlot(t)
	n := newNetwork(t)
	t.Cleanup(func() { n.close() })
	d := newDemoWithCleanup(t)
	for _, name := range names {
		all = append(all, &namedHost{t: t, demo: d, machine: n.addMachine(t, name), name: name, home: filepath.Join(d.base, name)})
	}
	for _, h := range all {
		keygen(t, filepath.Join(h.home, ".ssh", "id_ed25519"))
		hosts := "127.0.0.1 localhost\n127.0.1.1 " + h.name + "\n"
		for _, other := range all {
			if other != h {
				hosts += other.machine.ip + " " + other.name + "\n"
			}
		}
		h.writeFile("hosts", hosts)
		h.writeFile("passwd", "root:x:0:0::"+h.home+":/bin/sh\n") // ssh ignores HOME
		h.writeFile(".ssh/config", "StrictHostKeyChecking accept-new\n")
	}
	return all
}

func (h *namedHost) writeFile(file, text string) {
	h.t.Helper()
	if err := os.WriteFile(filepath.Join(h.home, file), []byte(text), 0o600); err != nil {
		h.t.Fatal(err)
	}
}

// shellCommandLine returns the arguments that run a shell command in the host's home directory.
func (h *namedHost) shellCommandLine(line string) []string {
	const prepare = `unset MONIKER_INIT_WAIT; HOME=$1; PATH=$2:$PATH; cd; echo "$0" >/proc/sys/kernel/hostname
		mount --bind hosts /etc/hosts; mount --bind passwd /etc/passwd; exec `
	shell := []string{"unshare", "--uts", "--mount", "sh", "-ec", prepare + line, h.name, h.home, filepath.Dir(program)}
	return h.machine.wrapCommand(slices.Concat([]string{"env"}, h.variables, shell)...)
}

func (h *namedHost) run(line, input string) rig.Result {
	h.t.Helper()
	words := h.shellCommandLine(line)
	return run(h.t, h.demo.env, input, words[0], words[1:]...)
}

func (h *namedHost) start(line, awaited string) *rig.Process {
	h.t.Helper()
	return h.demo.launchAndAwaitOutput(h.t, awaited, h.shellCommandLine(line)...)
}

// runScript runs shell commands in the host's home directory, as if they were pasted.
func (h *namedHost) runScript(script, input string) rig.Result {
	h.t.Helper()
	h.writeFile("script", script)
	return h.run("sh -e script", input)
}

// defaultPublicKey is the file of the key that ssh offers on each namedHost.
const defaultPublicKey = ".ssh/id_ed25519.pub"

// addToTeam adds a key file of any host to this host's team file, and syncs the team.
func (h *namedHost) addToTeam(nick string, owner *namedHost, keyFile string) {
	h.t.Helper()
	h.run("cat >> team", nick+" "+owner.run("cat "+keyFile, "").Want(h.t, exitOK).Out).Want(h.t, exitOK)
	h.run("moniker admin team sync team", "").Want(h.t, exitOK)
}

func stopNode(t *testing.T, node *rig.Process, sig syscall.Signal) {
	t.Helper()
	node.Signal(sig)
	if _, ok := node.Wait(stopLimit); !ok {
		t.Fatalf("the node does not end at %v", sig)
	}
}

// mustFindInOutput returns the first match of pattern in output, and fails the test if there is none.
func mustFindInOutput(t *testing.T, output, pattern string) string {
	t.Helper()
	found := regexp.MustCompile(pattern).FindString(output)
	if found == "" {
		t.Fatalf("no %s in\n%s", pattern, output)
	}
	return found
}

func TestInitFlagAloneStartsUsableServer(t *testing.T) {
	hosts := newNamedHosts(t, "chat1", "chat2")
	server, friend := hosts[0], hosts[1]
	line := singleServerCommand(t)
	server.run("moniker serve", "").Want(t, 2, line)
	node := server.start(line, "team sync FILE\n")
	login := strings.Replace(mustFindInOutput(t, node.Out.String(), "ssh .*NAME@.*"), "NAME", "bob", 1)
	friend.run(login, "hello\n").Want(t, exitRefused, notAllowlistedText)
	friend.run("ssh-keygen -lf .ssh/known_hosts", "").Want(t, exitOK, mustFindInOutput(t, node.Out.String(), `SHA256:\S+`))
	server.writeFile("FILE", "bob "+friend.run("cat "+defaultPublicKey, "").Out+"alice "+server.run("cat "+defaultPublicKey, "").Out)
	server.run(mustFindInOutput(t, node.Out.String(), "moniker admin .*team sync FILE"), "").Want(t, exitOK)
	friend.run(login, "hello\n").Want(t, exitOK, "bob  hello")
	server.run("moniker admin operator add alice", "").Want(t, exitOK)
	server.run(mustFindInOutput(t, node.Out.String(), "ssh -p .*")+" admin status", "").Want(t, exitOK, "1 of 1 voters")
	server.run(line, "").Want(t, exitRefused, "in use by a running node")
	server.run(line+" --dir other", "").Want(t, exitRefused, ":2222 is in use", "--ssh")

	server.name = "renamed"
	for _, again := range []string{line, "moniker serve"} {
		stopNode(t, node, syscall.SIGKILL)
		node = server.start(again, "NAME@renamed")
		friend.run(login+" history lobby", "").Want(t, exitOK, "hello")
	}
	server.run("mkdir moniker-demo", "").Want(t, exitOK)
	status := server.run("moniker admin status", "").Want(t, exitOK, "leader chat1")
	mustFindInOutput(t, status.Err, "Using .*/chat1/.local/share/moniker/node")

	// Another machine can use a join token only after the server restarts with the flags that `token create`
	// suggests.
	token := server.run("moniker admin token create", "").Want(t, exitOK)
	friend.writeFile("token", token.Out)
	const join = "moniker serve --dir data --name chat2 --ssh :2222 --peer :7201 --advertise-peer chat2:7201 --join chat1:7201 --token @token"
	friend.run(join, "").Want(t, exitRefused, "connection refused")
	stopNode(t, node, syscall.SIGINT)
	if node.Out.Has("team sync") {
		t.Errorf("a server with a team says\n%s", &node.Out)
	}
	server.start(line+strings.Replace(mustFindInOutput(t, token.Err, " --peer .*"), "HOST", "chat1", 1), " is ready")
	friend.start(join, " is ready")
}

// restartWithPeers creates the secret, and restarts the server that runs as node on first. It returns the new process
// when that has printed awaited.
func restartWithPeers(t *testing.T, node *rig.Process, first *namedHost, awaited string) *rig.Process {
	t.Helper()
	grow := readGrowSteps(t)
	first.runScript(grow.createSecret, "").Want(t, exitOK)
	stopNode(t, node, syscall.SIGINT)
	return first.start(grow.restartFirst, awaited)
}

// startOtherNodes copies the secret to the others, and starts them. It returns their processes when all three are voters.
func startOtherNodes(t *testing.T, first *namedHost, others ...*namedHost) []*rig.Process {
	t.Helper()
	grow := readGrowSteps(t)
	var nodes []*rig.Process
	for _, h := range others {
		h.writeFile("secret", first.run("cat secret", "").Out)
		nodes = append(nodes, h.demo.launch(t, h.shellCommandLine(grow.startOther)...))
	}
	for i, node := range nodes {
		if err := node.AwaitOutput(others[i].name+" is ready", waitTimeout); err != nil {
			t.Fatal(err)
		}
	}
	others[0].run(grow.check, "").Want(t, exitOK, "3 of 3 voters up", "chat1:2222")
	return nodes
}

func TestOneServerGrowsToThree(t *testing.T) {
	hosts := newNamedHosts(t, "chat1", "chat2", "chat3", "laptop")
	first, laptop := hosts[0], hosts[3]
	serve, firstLogin := singleServerCommand(t), mustFindInOutput(t, installSection(t, "Admit the team"), "ssh -p [^`]+")
	node := first.start(serve, " is ready")
	laptop.run(firstLogin, "").Want(t, exitRefused, notAllowlistedText)
	first.addToTeam("alice", laptop, defaultPublicKey)
	laptop.run(firstLogin, "said on one server\n").Want(t, exitOK)
	first.run("moniker admin nick list --json", "").Want(t, exitOK, `"registered":true`)
	hostKey := mustFindInOutput(t, laptop.run("cat .ssh/known_hosts", "").Out, "ssh-ed25519 .*")

	node = restartWithPeers(t, node, first, "chat1 is ready: ssh -p 2222 chat1\n")
	startOtherNodes(t, first, hosts[1], hosts[2])
	if node.Err.Has("--peer 127.0.0.1") {
		t.Errorf("the node misses its address on loopback:\n%s", &node.Err)
	}

	stopNode(t, node, syscall.SIGKILL)
	laptop.writeFile(".ssh/known_hosts", "* "+hostKey+"\n")
	const login = "ssh -o StrictHostKeyChecking=yes -p 2222 alice@chat%d %s"
	laptop.run(fmt.Sprintf(login, 2, "send lobby said without chat1"), "").Want(t, exitOK)
	laptop.run(fmt.Sprintf(login, 3, "history lobby"), "").Want(t, exitOK, "said on one server")
	first.start(serve, "chat1 is ready: ssh -p 2222 chat1\n") // The original --init command must not bootstrap a second cluster.
	laptop.run(fmt.Sprintf(login, 1, "history lobby"), "").Want(t, exitOK, "said on one server", "said without chat1")
}

func TestServerBehindNATSuggestsAdvertisePeerFlag(t *testing.T) {
	hosts := newNamedHosts(t, "chat1", "router")
	server := hosts[0]
	server.writeFile("hosts", hosts[1].machine.ip+" chat1 chat2 chat3\n")
	grow := readGrowSteps(t)
	server.runScript(grow.createSecret, "").Want(t, exitOK)
	stopNode(t, server.start("moniker serve --init --init-wait 0", " is ready"), syscall.SIGINT)
	short, _, _ := strings.Cut(grow.restartFirst, " --advertise-peer")
	server.start(short, " is starting").Err.Await(t, "its address stays 127.0.0.1:7201. To name its entry: --advertise-peer")
}

// TestTeamOfTwoChatsOnThreeNewNodes follows the first sections of install.md, without the package and without ntfy.
func TestTeamOfTwoChatsOnThreeNewNodes(t *testing.T) {
	hosts := newNamedHosts(t, "chat1", "chat2", "chat3")
	steps := readGrowSteps(t)
	hosts[0].runScript(steps.createSecret, "").Want(t, exitOK)
	startOtherNodes(t, hosts[0], hosts...)

	alice, bob := hosts[0], hosts[1]
	alice.writeFile("team", "alice "+alice.run("cat "+defaultPublicKey, "").Out+"bob "+bob.run("cat "+defaultPublicKey, "").Out)
	export := mustFindInOutput(t, installSection(t, "Start three nodes"), "export [^`]+")
	admit, _ := cutFirstExample(installSection(t, "Admit the team"))
	answer := mustFindInOutput(t, readSection(t, "docs/nodes.md", "Before you stop a node"), "Safe to .*")
	alice.runScript(export+"\n"+admit, "").Want(t, exitOK)

	alice.run("ssh -p 2222 alice@chat1", "hello bob\n").Want(t, exitOK)
	bob.run("ssh -p 2222 bob@chat3 history lobby", "").Want(t, exitOK, "hello bob")
	rig.Eventually(t, waitTimeout, "the status says "+answer, func() bool {
		return strings.Contains(bob.run("ssh -p 2222 bob@chat2 admin status", "").Out, answer)
	})
}
