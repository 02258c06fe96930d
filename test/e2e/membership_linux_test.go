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

	"moniker/test/long"
	"moniker/test/rig"
)

const (
	exitRemoved = 5
	stepWithin  = 3 * waitMax // for what takes elections, or several of the nodes' periodic checks
)

// fleet is a cluster whose nodes come, go and move between machines.
type fleet struct {
	*faultCluster
	t       *testing.T
	lines   map[string][]string // the command line of each member
	running map[string]*rig.Process
	doors   map[string]string // where users reach each member
	router  *router
	desk    *machine // of the users
	posted  []string
}

// TestFiveNodesComeMoveAndGo takes one cluster through all that happens to nodes over the years.
// After each step every node accepts a message and has all earlier ones.
func TestFiveNodesComeMoveAndGo(t *testing.T) {
	rig.RequireTools(t, "strace")
	if !long.Race {
		inParallel(t) // not in a lane, because the longest test must start at once
	}
	f := newFleet(t)
	for _, step := range []struct {
		name string
		run  func()
	}{
		{"join", f.joinAndPromote},
		{"twin", f.startTwin},
		{"move one", f.moveOne},
		{"rotate", f.rotateSecrets},
		{"replace", f.replaceFounder},
		{"move all", f.moveAllFarApart},
		{"slow disk", f.slowDisk},
		{"clock", f.wrongClock},
	} {
		began := time.Now()
		step.run()
		f.talk()
		t.Logf("%s: %s", step.name, time.Since(began).Round(time.Second/10))
	}
}

func newFleet(t *testing.T) *fleet {
	n := newNetwork(t)
	f := &fleet{
		faultCluster: &faultCluster{demo: newDemo(n.dir, false), net: n, nodes: map[string]*machine{}},
		t:            t, lines: map[string][]string{}, running: map[string]*rig.Process{}, doors: map[string]string{},
	}
	t.Cleanup(func() {
		f.report(t)
		for _, p := range f.running {
			p.Kill() // a graceful stop waits for a majority
		}
		if err := f.end(); err != nil {
			t.Error(err)
		}
	})
	f.router, f.desk = &router{machine: n.machine(t, "router")}, n.machine(t, "desk")
	return f
}

func (f *fleet) names() []string { return slices.Sorted(maps.Keys(f.lines)) }

func (f *fleet) peer(name string) string { return f.nodes[name].ip + ":" + peersPort }

func (f *fleet) await(what string, ok func() bool) {
	f.t.Helper()
	if !rig.Holds(stepWithin, ok) {
		f.t.Fatalf("not within %s: %s\n%s", stepWithin, what, f.admin(f.t, "n2", "status"))
	}
}

// retry repeats a command until ok accepts its result, because a busy machine can cause an election
// at any time.
func (f *fleet) retry(command func() rig.Result, ok func(rig.Result) bool) (r rig.Result) {
	f.t.Helper()
	if !rig.Holds(stepWithin, func() bool { r = command(); return ok(r) }) {
		f.t.Fatalf("after %s the result is still %s", stepWithin, r)
	}
	return r
}

// says repeats an admin command until it prints a text.
func (f *fleet) says(text string, args ...string) {
	f.t.Helper()
	f.retry(func() rig.Result { return f.admin(f.t, args...) }, func(r rig.Result) bool { return strings.Contains(r.Out+r.Err, text) })
}

// do repeats an admin command until it succeeds, and returns its output.
func (f *fleet) do(args ...string) string {
	f.t.Helper()
	return f.retry(func() rig.Result { return f.admin(f.t, args...) }, func(r rig.Result) bool { return r.Exit == exitDone }).Out
}

func (f *fleet) logged(name, text string) {
	f.t.Helper()
	f.await(name+" logs: "+text, func() bool {
		log, _ := os.ReadFile(f.path(name, "log"))
		return strings.Contains(string(log), text)
	})
}

// write writes a file of the test and returns its path.
func (f *fleet) write(name, text string) string {
	path := filepath.Join(f.base, name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		f.t.Fatal(err)
	}
	return path
}

// place gives a node a new machine and a command line for it.
func (f *fleet) place(name string, more ...string) {
	m := f.net.machine(f.t, name)
	f.nodes[name], f.doors[name] = m, m.ip+":"+peoplePort
	f.lines[name] = append(m.on(program, "serve", "--dir", f.path(name), "--name", name, "--ssh", f.doors[name], "--peer", f.peer(name)), more...)
}

// invitation returns the options with which a new node joins.
func (f *fleet) invitation(through string, options ...string) []string {
	token := f.do(append([]string{through, "token", "create"}, options...)...)
	return []string{"--join", f.peer(through), "--token", "@" + f.write("token", token)}
}

func (f *fleet) run(line ...string) rig.Result { return run(f.t, f.env, "", line[0], line[1:]...) }

func (f *fleet) start(name string) { f.running[name] = f.launch(f.t, f.lines[name]...) }

func (f *fleet) crash(name string) {
	f.running[name].Kill()
}

// admit starts a new node and waits until it serves. A join fails during an election, and the same
// command line continues it.
func (f *fleet) admit(name string) {
	f.start(name)
	f.await(name+" is ready", func() bool {
		if p := f.running[name]; p.Ended() {
			f.t.Logf("%s: %s", name, p.Err.String())
			f.start(name)
		}
		return f.running[name].Out.Has(name + " is ready")
	})
}

// awaitVoters waits until all members vote and have told the cluster where users reach them.
func (f *fleet) awaitVoters() {
	f.t.Helper()
	f.await("all nodes vote", func() bool {
		s := decode[statusAnswer](f.t, f.do("n2", "status", "-o", "json"))
		return s.Quorum && len(s.Nodes) == len(f.lines) &&
			!slices.ContainsFunc(s.Nodes, func(n nodeAnswer) bool { return !n.Voter || !n.Reachable || n.SSH != f.doors[n.Name] })
	})
}

// login returns the command line of a user who accepts only known host keys, and learns new ones.
func (f *fleet) login(who, node string, command ...string) []string {
	host, port, _ := net.SplitHostPort(f.doors[node])
	return append(f.desk.on("ssh", "-F", f.path("ssh_config"), "-o", "UpdateHostKeys=yes", "-i", f.key(f.t, who), "-p", port, who+"@"+host), command...)
}

// post sends a message through a node.
func (f *fleet) post(node string) (text string) {
	f.t.Helper()
	text = fmt.Sprintf("message %d through %s", len(f.posted), node)
	f.retry(func() rig.Result { return f.run(f.login("alice", node, "send", "lobby", text)...) }, func(r rig.Result) bool { return r.Exit == exitDone })
	f.posted = append(f.posted, text)
	return text
}

func (f *fleet) talk() {
	f.t.Helper()
	f.awaitVoters()
	for _, node := range f.names() {
		f.post(node)
		f.retry(func() rig.Result { return f.run(f.login("alice", node, "history", "-n", "200", "lobby")...) },
			func(r rig.Result) bool { return r.Exit == exitDone }).Want(f.t, exitDone, f.posted...)
	}
}

// joinAndPromote adds four non-voters, so that they get the key of the CA only by their promotion.
func (f *fleet) joinAndPromote() {
	f.place("n1", "--init")
	f.admit("n1")
	f.do("n1", "setting", "set", "rate.lines", "60000")
	for _, name := range []string{"n2", "n3", "n4", "n5"} {
		f.place(name, f.invitation("n1", "--non-voter")...)
		wrong := f.router.ip + ":1"
		f.retry(func() rig.Result { return f.run(slices.Concat(f.lines[name], []string{"--advertise-peer", wrong})...) },
			func(r rig.Result) bool { return strings.Contains(r.Err, "n1 cannot reach "+name+" at "+wrong) })
		f.admit(name) // with the same token
	}
	f.writeConfig(f.t)
	for _, name := range f.names()[1:] {
		f.do("n1", "node", "promote", name)
	}
}

// startTwin starts a copy of a node's folder on another machine.
func (f *fleet) startTwin() {
	f.crash("n5")
	f.run("cp", "-a", f.path("n5"), f.path("twin")).Want(f.t, 0)
	f.start("n5")
	f.post("n5")
	f.awaitVoters()
	m := f.net.machine(f.t, "twin")
	f.run(m.on(program, "serve", "--dir", f.path("twin"), "--ssh", m.ip+":"+peoplePort, "--peer", m.ip+":"+peersPort)...).
		Want(f.t, exitRefused, "another process runs with the key of this node")
}

func (f *fleet) moveOne() {
	f.crash("n3")
	f.place("n3")
	f.start("n3")
}

// rotateSecrets changes the host key, and the CA while a node is down. A user stays connected.
func (f *fleet) rotateSecrets() {
	bob := newPerson(f.t, "bob", f.env, f.login("bob", "n3")...)
	defer bob.Close()
	bob.waitForPrompt("#lobby bob>")
	old := fingerprint(f.t, f.path("n2", "ssh_host_key"))
	f.says("there is a new host key already", "n2", "hostkey", "rotate")
	f.await("OpenSSH has learned the new host key", func() bool {
		f.post("n2")
		known, _ := os.ReadFile(filepath.Join(f.base, "known_hosts"))
		return strings.Count(string(known), "ssh-ed25519") == 2
	})
	f.says("there is no new host key yet", "n2", "hostkey", "rotate", "--finish")

	f.crash("n4")
	ca := decode[struct {
		Fingerprint string   `json:"fingerprint"`
		NotReached  []string `json:"not_reached"`
	}](f.t, f.do("n2", "ca", "rotate", "-o", "json"))
	if !slices.Contains(ca.NotReached, "n4") {
		f.t.Errorf("n4 is down, and the answer is %+v", ca)
	}
	f.start("n4")
	f.await("all nodes have the new CA", func() bool { return strings.Count(f.do("n2", "ca", "show", "-o", "json"), ca.Fingerprint) == 5 })
	for _, name := range f.names() {
		f.await(name+" has the new host key", func() bool { return fingerprint(f.t, f.path(name, "ssh_host_key")) != old })
	}
	bob.waitFor(f.post("n4"), stepWithin)
}

// replaceFounder removes n1. A node that was promoted and missed the rotation admits its successor.
func (f *fleet) replaceFounder() {
	f.retry(func() rig.Result {
		f.admin(f.t, "n2", "node", "lead", "n2")
		return f.admin(f.t, "n2", "node", "remove", "n1")
	}, func(r rig.Result) bool { return r.Exit == exitDone || strings.Contains(r.Err, "there is no node") })
	if exit, ok := f.running["n1"].Wait(stepWithin); !ok || exit != exitRemoved {
		f.t.Fatalf("the removed node has ended: %t, with status %d", ok, exit)
	}
	f.run(f.lines["n1"]...).Want(f.t, exitRemoved, "removed")
	if err := os.RemoveAll(f.path("n1")); err != nil {
		f.t.Fatal(err)
	}
	f.place("n1", f.invitation("n4")...)
	f.admit("n1")
}

// moveAllFarApart starts all nodes on new machines behind NAT, with round trips of 300 ms.
func (f *fleet) moveAllFarApart() {
	hint := ""
	for _, name := range f.names() {
		f.crash(name)
		f.place(name)
		peer := f.router.forward(f.t, f.peer(name))
		if name == "n1" {
			hint = peer
		}
		f.doors[name] = f.router.forward(f.t, f.doors[name])
		f.lines[name] = append(f.lines[name], "--advertise-peer", peer, "--advertise-ssh", f.doors[name], "--join", hint)
	}
	f.router.delay.Store(int64(150 * time.Millisecond))
	defer f.router.delay.Store(0)
	f.start("n1")
	f.logged("n1", "this node waits for a leader: no other node answers")
	for _, name := range f.names()[1:] {
		f.start(name)
	}
	f.awaitVoters()
	f.post("n3")
	f.logged("n2", "lines take long to be accepted")
	f.says("and back takes", "n2", "status")
}

// slowDisk delays each fsync of a node.
func (f *fleet) slowDisk() {
	tracer := f.launch(f.t, "strace", "-f", "-qq", "-o", "/dev/null", "-e", "trace=fdatasync,fsync", "-e", "inject=fdatasync,fsync:delay_enter=200000",
		"-p", strconv.Itoa(f.running["n5"].Pid()))
	f.await("status names the disk", func() bool {
		f.post("n5")
		return strings.Contains(f.do("n5", "status"), "the disk of n5 takes")
	})
	tracer.Kill()
}

// wrongClock runs a node with the program of test/chaos, whose clock can be set. That program ends
// with its input, so it gets a terminal.
func (f *fleet) wrongClock() {
	node := rig.Program(f.t, "moniker/test/chaos/node")
	f.crash("n4")
	newPerson(f.t, "n4", f.env, f.nodes["n4"].on("env", "MONIKER_CHAOS_CLOCK="+f.write("clock", "1h"), node, "--dir", f.path("n4"))...)
	f.logged("n4", "the clock of this node differs")
	f.says("The clock of n4 is ", "n4", "status")
}
