package e2e

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"moniker/test/support/rig"
)

// faultCluster is a cluster on a simulated network. Each of the three nodes and each client runs
// on a machine of its own. Its nodes were started by moniker serve and not by the demo.
type faultCluster struct {
	*demoCluster
	net      *network
	machines map[string]*machine // by node name

	mu          sync.Mutex
	nickWaiters []chan nickSnapshot // callers waiting for the next nickname snapshot
}

const sshPort, peerPort = "2222", "7222"

// clusterStartMu serializes cluster startup. Startup takes more CPU time than the rest of most tests, and all fault
// tests begin at the same moment.
var clusterStartMu sync.Mutex

// newFaultCluster starts a cluster that the caller must shut down. env is added to the environment of its processes.
func newFaultCluster(t *testing.T, env ...string) *faultCluster {
	t.Helper()
	clusterStartMu.Lock()
	defer clusterStartMu.Unlock()
	n := newNetwork(t)
	w := &faultCluster{demoCluster: newDemo(n.dir, false), net: n, machines: map[string]*machine{}}
	w.env = append(w.env, env...)
	ok := false
	defer func() {
		if !ok {
			w.checkLogs(t)
			w.shutdown()
		}
	}()
	for _, name := range nodeNames() {
		w.placeNode(t, name)
	}
	w.node("n1").Start(t, "--init")
	w.node("n1").AllowAnyKey(t)
	w.node("n2").Start(t, w.joinFlags(t, "n1")...)
	w.node("n3").Start(t, w.joinFlags(t, "n1")...)
	w.mustAdmin(t, "n1", "setting", "set", "keepalive.hold", "0s") // Do not hold unresponsive connections open, because they never resume in these tests.
	w.awaitConvergence(t)
	rig.Eventually(t, waitTimeout, "all vote", func() bool {
		for _, n := range runAdminJSON[statusJSON](t, w.demoCluster, "status").Nodes {
			if !n.Voter {
				return false
			}
		}
		return true
	})
	w.writeSSHConfig(t)
	ok = true
	return w
}

// startDedicatedFaultCluster starts a cluster that only the calling test uses, so the test is free to damage the
// cluster.
func startDedicatedFaultCluster(t *testing.T, env ...string) *faultCluster {
	t.Helper()
	w := newFaultCluster(t, env...)
	t.Cleanup(func() {
		w.checkLogs(t)
		if err := w.shutdown(); err != nil {
			t.Error(err)
		}
	})
	return w
}

// placeNode assigns a node to a new machine, on which it runs from its next start.
func (w *faultCluster) placeNode(t *testing.T, name string) *rig.Node {
	t.Helper()
	m := w.net.addMachine(t, name)
	w.machines[name] = m
	n := w.node(name)
	n.Wrapper = m.wrapCommand()
	n.Flags = []string{"--backup-dir", "off"}
	n.SSH, n.Peer = m.ip+":"+sshPort, m.ip+":"+peerPort
	return n
}

// checkLogs fails the test for errors in the nodes' logs, and prints the logs if the test failed.
func (w *faultCluster) checkLogs(t *testing.T) {
	w.scanLogs()
	for _, what := range w.logErrors {
		t.Error(what)
	}
	w.logErrors = nil
	if t.Failed() {
		t.Log(w.logTails())
	}
}

// shutdown stops the nodes, checks their logs and removes the network.
func (w *faultCluster) shutdown() error { return errors.Join(w.demoCluster.shutdown(), w.net.close()) }

func (w *faultCluster) writeSSHConfig(t *testing.T) {
	t.Helper()
	key := run(t, os.Environ(), "", "ssh-keygen", "-y", "-f", w.path("n1", "ssh_host_key")).Want(t, 0).Out
	known := filepath.Join(w.base, "known_hosts")
	var config strings.Builder
	for _, n := range nodeNames() {
		fmt.Fprintf(&config, "Host %s\n  HostName %s\n  Port %s\n", n, w.machines[n].ip, sshPort)
	}
	fmt.Fprintf(&config, "Match all\n  HostKeyAlias moniker\n  UserKnownHostsFile %s\n  GlobalKnownHostsFile /dev/null\n"+
		"  StrictHostKeyChecking yes\n  UpdateHostKeys no\n  IdentitiesOnly yes\n  IdentityAgent none\n"+
		"  PreferredAuthentications publickey\n  ControlPath none\n  ConnectTimeout 20\n", known)
	err := errors.Join(os.WriteFile(known, []byte("moniker "+key), 0o600), os.WriteFile(w.path("ssh_config"), []byte(config.String()), 0o600))
	if err != nil {
		t.Fatal(err)
	}
}

// sshCommandLine returns the command line that connects from a machine to a node.
func (w *faultCluster) sshCommandLine(t *testing.T, from *machine, user, node string, options ...string) []string {
	t.Helper()
	line := append([]string{"ssh", "-F", w.path("ssh_config"), "-i", w.keyPath(t, user), "-l", user}, options...)
	return from.wrapCommand(append(line, node)...)
}

// openTerminalFrom connects a user with a terminal and does not wait for the prompt.
func (w *faultCluster) openTerminalFrom(t *testing.T, from *machine, user, node string) *terminal {
	t.Helper()
	return newTerminal(t, user, w.env, w.sshCommandLine(t, from, user, node)...)
}

// logInTimed connects a user, waits for the prompt and returns how long the login took. It discards any draft
// restored from the previous connection.
func (w *faultCluster) logInTimed(t *testing.T, from *machine, user, node string) (*terminal, time.Duration) {
	t.Helper()
	began := time.Now()
	p := w.openTerminalFrom(t, from, user, node)
	prompt := "#lobby " + user + ">"
	if !rig.WaitUntilWithInterval(waitTimeout, 4*time.Millisecond*slower, func() bool { return strings.HasPrefix(p.lastRow(), prompt) }) {
		t.Fatalf("%s has no prompt on %s within %s; the screen is\n%s", user, node, waitTimeout, p.screenText())
	}
	took := time.Since(began)
	if p.lastRow() != prompt {
		p.typeKeys("\x15")
		p.waitForPrompt(prompt)
	}
	return p, took
}

// nickPollInterval returns the time between two reads of the nickname list. Each read starts a process, so the
// interval is long unless the -fault.runs flag requests precise measurements.
func nickPollInterval() time.Duration {
	if *faultRuns > 1 {
		return 20 * time.Millisecond
	}
	return 100 * time.Millisecond
}

// nickSnapshot is the state of all nicknames, with the start and end times of the read that returned it.
type nickSnapshot struct {
	began, ended time.Time
	names        map[string]nickJSON
	err          error
}

// mustSnapshotNicks returns a nickname snapshot taken after the call began. It fails the test on error.
func (w *faultCluster) mustSnapshotNicks(t *testing.T) nickSnapshot {
	t.Helper()
	g := w.snapshotNicks()
	if g.err != nil {
		t.Fatal(g.err)
	}
	return g
}

// snapshotNicks returns the state of all nicknames, read after the call began. It is safe for concurrent use.
// Concurrent callers share a single read, to limit the load from parallel tests.
func (w *faultCluster) snapshotNicks() nickSnapshot {
	c := make(chan nickSnapshot, 1)
	w.mu.Lock()
	w.nickWaiters = append(w.nickWaiters, c)
	if len(w.nickWaiters) == 1 {
		time.AfterFunc(nickPollInterval(), w.readNicksForWaiters)
	}
	w.mu.Unlock()
	return <-c
}

func (w *faultCluster) readNicksForWaiters() {
	w.mu.Lock()
	waiting := w.nickWaiters
	w.nickWaiters = nil
	w.mu.Unlock()
	// Retry, because a busy or leaderless cluster may time out without violating an invariant.
	var g nickSnapshot
	rig.WaitUntil(waitTimeout, func() bool {
		g = w.readNicks()
		return g.err == nil
	})
	for _, c := range waiting {
		c <- g
	}
}

func (w *faultCluster) readNicks(at ...string) nickSnapshot {
	g := nickSnapshot{began: time.Now(), names: map[string]nickJSON{}}
	cmd := exec.Command(program, "admin", "--dir", w.path(at...), "nick", "list", "-o", "json")
	cmd.Env = w.env
	out, err := cmd.Output()
	g.ended = time.Now()
	var list []nickJSON
	g.err = err
	if err == nil {
		g.err = json.Unmarshal(out, &list)
	}
	for _, n := range list {
		g.names[n.Nick] = n
	}
	return g
}

// timeBounds holds the earliest and the latest possible time of an event that was detected by polling.
type timeBounds struct{ after, by time.Time }

// since returns upper and lower bounds on the time from t until the observed event. Checks of a time limit must use
// the lower bound, because the upper bound includes the polling delay.
func (b timeBounds) since(t time.Time) (upper, lower time.Duration) {
	return b.by.Sub(t), max(b.after.Sub(t), 0)
}

// awaitNicks polls the nickname list until ok returns true, and returns bounds on when the change happened.
func (w *faultCluster) awaitNicks(t *testing.T, within time.Duration, what string, ok func(map[string]nickJSON) bool) timeBounds {
	t.Helper()
	m := timeBounds{after: time.Now()}
	for began := time.Now(); ; {
		g := w.mustSnapshotNicks(t)
		if ok(g.names) {
			m.by = g.ended
			return m
		}
		m.after = g.began
		if time.Since(began) > within {
			t.Fatalf("not within %s: %s; the names are %+v", within, what, g.names)
		}
	}
}

// awaitNicksOnNode polls the nickname list on one node until ok returns true, and returns bounds on when the change
// happened. It is for clusters in which some nodes cannot answer. The since argument is the earliest possible time of
// the change.
func (w *faultCluster) awaitNicksOnNode(t *testing.T, node string, since time.Time, within time.Duration, ok func(map[string]nickJSON) bool) timeBounds {
	t.Helper()
	for m := (timeBounds{after: since}); ; <-time.After(nickPollInterval()) {
		switch g := w.readNicks(node); {
		case g.err == nil && ok(g.names):
			m.by = g.ended
			return m
		case time.Since(since) > within:
			t.Fatalf("%v: names are %+v", g.err, g.names)
		case g.err == nil:
			m.after = g.began
		}
	}
}

// hasSession reports whether the session with the given ID holds the nickname.
func (n nickJSON) hasSession(session string) bool {
	for _, s := range n.Sessions {
		if s.ID == session {
			return true
		}
	}
	return false
}

// observerClient is an ssh client that never posts and records when each message arrives.
type observerClient struct {
	*rig.Process
	in  io.Closer
	Out rig.Output // shadows Process.Out, which stays empty

	mu           sync.Mutex
	tail         []byte // trailing output that may be the start of a sequence number
	arrivalTimes map[int]time.Time
	seq          []int // sequence numbers in order of arrival
}

// numberedLine returns a test message that begins with its number.
func numberedLine(i int, filler string) string { return fmt.Sprintf("L%06dx%s", i, filler) }

var seqNumberPattern = regexp.MustCompile(`L(\d{6})x`)

const seqNumberLen = len("L000000x")

// startObserver connects an observerClient from a machine. options are arguments for ssh, such as -T or -tt.
func (w *faultCluster) startObserver(t *testing.T, from *machine, user, node string, options ...string) *observerClient {
	t.Helper()
	e := &observerClient{arrivalTimes: map[int]time.Time{}}
	cmd := rig.Command(w.env, w.sshCommandLine(t, from, user, node, options...)...)
	cmd.Stdout = e
	e.Process, e.in = startPiped(t, cmd)
	rig.Eventually(t, waitTimeout, user+" listens", func() bool { return e.Out.Has("Here: ") || e.Ended() })
	if e.Ended() {
		t.Fatalf("%s: %s%s", user, &e.Out, &e.Err)
	}
	return e
}

// Write records output of ssh.
func (c *observerClient) Write(p []byte) (int, error) {
	now := time.Now()
	c.Out.Write(p)
	c.mu.Lock()
	defer c.mu.Unlock()
	tail := append(c.tail, p...)
	for _, m := range seqNumberPattern.FindAllSubmatch(tail, -1) {
		i, _ := strconv.Atoi(string(m[1]))
		if _, twice := c.arrivalTimes[i]; !twice {
			c.arrivalTimes[i] = now
		}
		c.seq = append(c.seq, i)
	}
	keep := min(len(tail), seqNumberLen-1)
	if last := bytes.LastIndexByte(tail, 'x'); last >= 0 {
		keep = min(keep, len(tail)-last-1)
	}
	c.tail = append(tail[:0], tail[len(tail)-keep:]...)
	return len(p), nil
}

// count returns how often a message arrived.
func (c *observerClient) count(author, text string) int {
	line := regexp.MustCompile(`(?m)^\d\d:\d\d[ >] *` + regexp.QuoteMeta(author) + `  ` + regexp.QuoteMeta(text) + `\r?$`)
	return len(line.FindAllString(c.Out.String(), -1))
}

// hasOnce returns a condition that is true if a message has arrived exactly once.
func (c *observerClient) hasOnce(author, text string) func() bool {
	return func() bool { return c.count(author, text) == 1 }
}

// waitForMessage waits until a message of the terminal's user has arrived exactly once.
func (c *observerClient) waitForMessage(from *terminal, text string) {
	from.t.Helper()
	from.waitUntil("the observer receives "+text, c.hasOnce(from.name, text))
}

// seqNumbers returns the sequence numbers of the received messages in order of arrival.
func (c *observerClient) seqNumbers() []int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return append([]int(nil), c.seq...)
}

// disconnect closes the connection.
func (c *observerClient) disconnect() {
	c.in.Close()
	c.Wait(waitTimeout)
	c.Kill()
}
