package e2e

import (
	"fmt"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"moniker/test/support/long"
	"moniker/test/support/rig"
)

const exitRemoved = 5

// fleet is a cluster whose nodes join, leave and move between machines.
type fleet struct {
	*faultCluster
	t             *testing.T
	sshAddrs      map[string]string // the address at which users reach each member
	router        *router
	clientMachine *machine // the machine that users connect from
	posted        []string
}

// TestFiveNodesJoinChangeAddressAndLeave takes one cluster through the membership changes and maintenance of a
// long-lived deployment. After each step, every node must accept a message and have all earlier messages.
func TestFiveNodesJoinChangeAddressAndLeave(t *testing.T) {
	rig.RequireTools(t, "strace")
	if !long.Race {
		parallelUnlessMeasuring(t) // Do not wait for a demo slot, because the longest test must start immediately.
	}
	f := newFleet(t)
	for _, step := range []struct {
		name string
		run  func()
	}{
		{"join", f.joinAndPromote},
		{"twin", f.checkClonedNodeIsRejected},
		{"move one", f.restartNodeOnNewMachine},
		{"rotate", f.rotateSecrets},
		{"replace", f.replaceBootstrapNode},
		{"move all", f.moveAllBehindSlowNAT},
		{"slow disk", f.checkSlowDiskIsReported},
		{"clock", f.checkClockSkewIsReported},
	} {
		began := time.Now()
		step.run()
		f.checkAllNodesServe()
		t.Logf("%s: %s", step.name, time.Since(began).Round(time.Second/10))
	}
}

func newFleet(t *testing.T) *fleet {
	n := newNetwork(t)
	f := &fleet{
		faultCluster: &faultCluster{demoCluster: newDemo(n.dir, false), net: n, machines: map[string]*machine{}},
		t:            t, sshAddrs: map[string]string{},
	}
	t.Cleanup(func() {
		f.checkLogs(t)
		for _, p := range f.processes {
			p.Kill() // Kill the node, because a graceful stop would wait for a majority.
		}
		if err := f.shutdown(); err != nil {
			t.Error(err)
		}
	})
	f.router, f.clientMachine = &router{machine: n.addMachine(t, "router")}, n.addMachine(t, "desk")
	return f
}

func (f *fleet) memberNames() []string { return slices.Sorted(maps.Keys(f.sshAddrs)) }

func (f *fleet) await(what string, ok func() bool) {
	f.t.Helper()
	if !rig.WaitUntil(waitTimeout, ok) {
		f.t.Fatalf("not within %s: %s\n%s", waitTimeout, what, f.runAdmin(f.t, "n2", "status"))
	}
}

// retry repeats a command until ok accepts its result, because a busy machine can cause an election
// at any time.
func (f *fleet) retry(command func() rig.Result, ok func(rig.Result) bool) (r rig.Result) {
	f.t.Helper()
	if !rig.WaitUntil(waitTimeout, func() bool { r = command(); return ok(r) }) {
		f.t.Fatalf("after %s the result is still %s", waitTimeout, r)
	}
	return r
}

// awaitAdminOutput repeats an admin command until its output contains text.
func (f *fleet) awaitAdminOutput(text string, args ...string) {
	f.t.Helper()
	f.retry(func() rig.Result { return f.runAdmin(f.t, args...) }, func(r rig.Result) bool { return strings.Contains(r.Out+r.Err, text) })
}

func (f *fleet) awaitLogLine(name, text string) {
	f.t.Helper()
	f.await(name+" logs: "+text, func() bool {
		log, _ := os.ReadFile(f.path(name, "log"))
		return strings.Contains(string(log), text)
	})
}

// writeFile writes a file in the test's directory and returns its path.
func (f *fleet) writeFile(name, text string) string {
	path := filepath.Join(f.base, name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		f.t.Fatal(err)
	}
	return path
}

// assignMachine puts a member on a new machine and replaces its flags.
func (f *fleet) assignMachine(name string, flags ...string) *rig.Node {
	n := f.placeNode(f.t, name)
	n.Flags = append(n.Flags, flags...)
	f.sshAddrs[name] = n.SSH
	return n
}

// retryJoinFlags returns the flags that a new node needs to join through member. It retries until it gets a token.
func (f *fleet) retryJoinFlags(member string, options ...string) []string {
	n := f.node(member)
	return n.JoinFlags(f.t, n.RetryAdmin(f.t, append([]string{"token", "create"}, options...)...))
}

func (f *fleet) run(line ...string) rig.Result { return run(f.t, f.env, "", line[0], line[1:]...) }

// startAndJoin starts a new node and waits until the node serves users. If the node exits, startAndJoin restarts it
// with the same command line. A join can fail during an election, and the restart resumes the join.
func (f *fleet) startAndJoin(name string) {
	n := f.node(name)
	n.Launch(f.t)
	f.await(name+" is ready", func() bool {
		if n.Ended() {
			f.t.Logf("%s: %s", name, &n.Err)
			n.Launch(f.t)
		}
		return n.Out.Has(name + " is ready")
	})
}

// awaitVoters waits until all members are voters and have advertised their SSH addresses.
func (f *fleet) awaitVoters() {
	f.t.Helper()
	f.await("all nodes vote", func() bool {
		s := decodeStrictJSON[statusJSON](f.t, f.node("n2").RetryAdmin(f.t, "status", "-o", "json"))
		return s.Quorum && len(s.Nodes) == len(f.sshAddrs) &&
			!slices.ContainsFunc(s.Nodes, func(n nodeJSON) bool { return !n.Voter || !n.Reachable || n.SSH != f.sshAddrs[n.Name] })
	})
}

// clientCommandLine returns an ssh command line that accepts only known host keys and learns new ones through
// UpdateHostKeys.
func (f *fleet) clientCommandLine(who, node string, command ...string) []string {
	host, port, _ := net.SplitHostPort(f.sshAddrs[node])
	return append(f.clientMachine.wrapCommand("ssh", "-F", f.path("ssh_config"), "-o", "UpdateHostKeys=yes", "-i", f.keyPath(f.t, who), "-p", port, who+"@"+host), command...)
}

// post sends a message through a node.
func (f *fleet) post(node string) (text string) {
	f.t.Helper()
	text = fmt.Sprintf("message %d through %s", len(f.posted), node)
	f.retry(func() rig.Result { return f.run(f.clientCommandLine("alice", node, "send", "lobby", text)...) }, func(r rig.Result) bool { return r.Exit == exitOK })
	f.posted = append(f.posted, text)
	return text
}

func (f *fleet) checkAllNodesServe() {
	f.t.Helper()
	f.awaitVoters()
	for _, node := range f.memberNames() {
		f.post(node)
		f.retry(func() rig.Result {
			return f.run(f.clientCommandLine("alice", node, "history", "-n", "200", "lobby")...)
		},
			func(r rig.Result) bool { return r.Exit == exitOK }).Want(f.t, exitOK, f.posted...)
	}
}

// joinAndPromote bootstraps the cluster, adds four nodes and promotes them. They join as non-voters, so that they
// receive the CA key only on promotion.
func (f *fleet) joinAndPromote() {
	f.assignMachine("n1", "--init")
	f.startAndJoin("n1")
	f.node("n1").AllowAnyKey(f.t)
	f.node("n1").RetryAdmin(f.t, "setting", "set", "rate.lines", "60000")
	for _, name := range []string{"n2", "n3", "n4", "n5"} {
		f.assignMachine(name, f.retryJoinFlags("n1", "--non-voter")...)
		wrong := f.router.ip + ":1"
		f.retry(func() rig.Result {
			return rig.Run(f.t, f.node(name).ServeCommand("--advertise-peer", wrong), waitTimeout)
		},
			func(r rig.Result) bool { return strings.Contains(r.Err, "n1 cannot reach "+name+" at "+wrong) })
		f.startAndJoin(name) // The failed join did not use up the token.
	}
	f.writeSSHConfig(f.t)
	for _, name := range f.memberNames()[1:] {
		f.node("n1").RetryAdmin(f.t, "node", "promote", name)
	}
}

// checkClonedNodeIsRejected checks that a copy of a running node's data directory cannot be started on another
// machine.
func (f *fleet) checkClonedNodeIsRejected() {
	f.node("n5").Kill()
	f.run("cp", "-a", f.path("n5"), f.path("twin")).Want(f.t, 0)
	f.node("n5").Launch(f.t)
	f.post("n5")
	f.awaitVoters()
	m := f.net.addMachine(f.t, "twin")
	f.run(m.wrapCommand(program, "serve", "--dir", f.path("twin"), "--ssh", m.ip+":"+sshPort, "--peer", m.ip+":"+peerPort)...).
		Want(f.t, exitRefused, "another process runs with the key of this node")
}

func (f *fleet) restartNodeOnNewMachine() {
	f.node("n3").Kill()
	f.assignMachine("n3")
	f.node("n3").Launch(f.t)
}

// rotateSecrets rotates the host key, and then rotates the CA while a node is down. A user stays connected
// throughout.
func (f *fleet) rotateSecrets() {
	bob := newTerminal(f.t, "bob", f.env, f.clientCommandLine("bob", "n3")...)
	defer bob.Close()
	bob.waitForPrompt("#lobby bob>")
	old := fingerprint(f.t, f.path("n2", "ssh_host_key"))
	f.awaitAdminOutput("there is a new host key already", "n2", "hostkey", "rotate")
	f.await("OpenSSH has learned the new host key", func() bool {
		f.post("n2")
		known, _ := os.ReadFile(filepath.Join(f.base, "known_hosts"))
		return strings.Count(string(known), "ssh-ed25519") == 2
	})
	f.awaitAdminOutput("there is no new host key yet", "n2", "hostkey", "rotate", "--finish")

	f.node("n4").Kill()
	ca := decodeStrictJSON[struct {
		Fingerprint string   `json:"fingerprint"`
		NotReached  []string `json:"not_reached"`
	}](f.t, f.node("n2").RetryAdmin(f.t, "ca", "rotate", "-o", "json"))
	if !slices.Contains(ca.NotReached, "n4") {
		f.t.Errorf("n4 is down, and the answer is %+v", ca)
	}
	f.node("n4").Launch(f.t)
	f.await("all nodes have the new CA", func() bool {
		return strings.Count(f.node("n2").RetryAdmin(f.t, "ca", "show", "-o", "json"), ca.Fingerprint) == 5
	})
	for _, name := range f.memberNames() {
		f.await(name+" has the new host key", func() bool { return fingerprint(f.t, f.path(name, "ssh_host_key")) != old })
	}
	bob.waitFor(f.post("n4"), waitTimeout)
}

// replaceBootstrapNode removes n1 and joins a new n1. The join goes through n4, which started as a non-voter and was
// down during the CA rotation.
func (f *fleet) replaceBootstrapNode() {
	f.retry(func() rig.Result {
		f.runAdmin(f.t, "n2", "node", "lead", "n2")
		return f.runAdmin(f.t, "n2", "node", "remove", "n1")
	}, func(r rig.Result) bool { return r.Exit == exitOK || strings.Contains(r.Err, "there is no node") })
	if exit, ok := f.node("n1").Wait(waitTimeout); !ok || exit != exitRemoved {
		f.t.Fatalf("the removed node has ended: %t, with status %d", ok, exit)
	}
	rig.Run(f.t, f.node("n1").ServeCommand(), waitTimeout).Want(f.t, exitRemoved, "removed")
	f.node("n1").Wipe(f.t)
	f.assignMachine("n1", f.retryJoinFlags("n4")...)
	f.startAndJoin("n1")
}

// moveAllBehindSlowNAT starts all nodes on new machines behind NAT, with round trips of 300 ms.
func (f *fleet) moveAllBehindSlowNAT() {
	hint := ""
	for _, name := range f.memberNames() {
		f.node(name).Kill()
		n := f.assignMachine(name)
		peer := f.router.forwardPort(f.t, n.Peer)
		if name == "n1" {
			hint = peer
		}
		f.sshAddrs[name] = f.router.forwardPort(f.t, f.sshAddrs[name])
		n.Flags = []string{"--advertise-peer", peer, "--advertise-ssh", f.sshAddrs[name], "--join", hint}
	}
	f.router.delay.Store(int64(150 * time.Millisecond))
	defer f.router.delay.Store(0)
	f.node("n1").Launch(f.t)
	f.awaitLogLine("n1", "this node waits for a leader: no other node answers")
	for _, name := range f.memberNames()[1:] {
		f.node(name).Launch(f.t)
	}
	f.awaitVoters()
	f.post("n3")
	f.awaitLogLine("n2", "messages take long to be accepted")
	f.awaitAdminOutput("and back takes", "n2", "status")
}

// checkSlowDiskIsReported delays each fsync of a node and waits until `admin status` reports the slow disk.
func (f *fleet) checkSlowDiskIsReported() {
	tracer := f.launch(f.t, "strace", "-f", "-qq", "-o", "/dev/null", "-e", "trace=fdatasync,fsync", "-e", "inject=fdatasync,fsync:delay_enter=200000",
		"-p", strconv.Itoa(f.node("n5").Pid()))
	f.await("status names the disk", func() bool {
		f.post("n5")
		return strings.Contains(f.node("n5").RetryAdmin(f.t, "status"), "the disk of n5 takes")
	})
	tracer.Kill()
}

// checkClockSkewIsReported restarts a node with a skewed clock, using the binary from test/chaos, and waits for the
// warnings. The binary runs in a terminal, because it exits when its stdin is closed.
func (f *fleet) checkClockSkewIsReported() {
	node := rig.BuildForTest(f.t, "moniker/test/chaos/node")
	f.node("n4").Kill()
	newTerminal(f.t, "n4", f.env, f.machines["n4"].wrapCommand("env", "MONIKER_CHAOS_CLOCK="+f.writeFile("clock", "1h"), node, "--dir", f.path("n4"))...)
	f.awaitLogLine("n4", "the clock of this node differs")
	f.awaitAdminOutput("The clock of n4 is ", "n4", "status")
}
