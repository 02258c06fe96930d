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

// growCommands returns the commands with which docs/nodes.md grows one server to three nodes.
func growCommands(t *testing.T) []string {
	t.Helper()
	return shellLines(readSection(t, "docs/nodes.md", "Grow to three nodes"))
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

// defaultPublicKey is the file of the key that ssh offers on each namedHost.
const defaultPublicKey = ".ssh/id_ed25519.pub"

// listOwnKeyByManual runs the commands of "One server" that create a team with the host's own key as alice.
func listOwnKeyByManual(t *testing.T, h *namedHost) {
	t.Helper()
	for _, line := range shellLines(installSection(t, "One server"))[1:3] {
		h.run(line, "").Want(t, exitOK)
	}
}

// addToTeam adds a key file of another host to this host's team file, and syncs the team.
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
	line := shellLines(installSection(t, "One server"))[0]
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

// restartWithPeers follows the first two steps of "Grow to three nodes" for the server that runs as node on first. It
// returns the new process when that has printed awaited.
func restartWithPeers(t *testing.T, node *rig.Process, first *namedHost, awaited string) *rig.Process {
	t.Helper()
	grow := growCommands(t)
	first.run(grow[0], "").Want(t, exitOK)
	stopNode(t, node, syscall.SIGINT)
	return first.start(grow[1], awaited)
}

// startOtherNodes follows the last two steps of "Grow to three nodes", and returns the processes of the others.
func startOtherNodes(t *testing.T, first *namedHost, others ...*namedHost) []*rig.Process {
	t.Helper()
	grow := growCommands(t)
	var nodes []*rig.Process
	for _, h := range others {
		h.writeFile("secret", first.run("cat secret", "").Out)
		nodes = append(nodes, h.demo.launch(t, h.shellCommandLine(grow[2])...))
	}
	for i, node := range nodes {
		if err := node.AwaitOutput(others[i].name+" is ready", waitTimeout); err != nil {
			t.Fatal(err)
		}
	}
	first.run(grow[3], "").Want(t, exitOK, "3 of 3 voters up", "chat1:2222")
	return nodes
}

func TestOneServerGrowsToThree(t *testing.T) {
	hosts := newNamedHosts(t, "chat1", "chat2", "chat3", "laptop")
	first, laptop := hosts[0], hosts[3]
	one, grow := shellLines(installSection(t, "One server")), growCommands(t)
	if len(one) != 4 || len(grow) != 4 {
		t.Fatalf("the page has other steps: %q, %q", one, grow)
	}
	node := first.start(one[0], " is ready")
	first.run(one[3], "").Want(t, exitRefused, notAllowlistedText)
	listOwnKeyByManual(t, first)
	first.run(one[3], "").Want(t, exitOK)
	first.addToTeam("alice", laptop, defaultPublicKey)
	laptop.run(one[3], "said on one server\n").Want(t, exitOK)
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
	first.start(one[0], "chat1 is ready: ssh -p 2222 chat1\n") // The original --init command must not bootstrap a second cluster.
	laptop.run(fmt.Sprintf(login, 1, "history lobby"), "").Want(t, exitOK, "said on one server", "said without chat1")
}

func TestServerBehindNATSuggestsAdvertisePeerFlag(t *testing.T) {
	hosts := newNamedHosts(t, "chat1", "router")
	server := hosts[0]
	server.writeFile("hosts", hosts[1].machine.ip+" chat1 chat2 chat3\n")
	grow := growCommands(t)
	server.run(grow[0], "").Want(t, exitOK)
	stopNode(t, server.start("moniker serve --init --init-wait 0", " is ready"), syscall.SIGINT)
	short, _, _ := strings.Cut(grow[1], " --advertise-peer")
	server.start(short, " is starting").Err.Await(t, "its address stays 127.0.0.1:7201. To name its entry: --advertise-peer")
}
