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

	"moniker/test/rig"
)

// faultCluster is a cluster on a simulated network. Each of the three nodes and each client runs
// on a machine of its own. Its nodes were started by moniker serve and not by the demo.
type faultCluster struct {
	*demo
	net   *network
	nodes map[string]*machine

	mu    sync.Mutex
	fresh []chan glance // callers that wait for the next read of all names
}

const peoplePort, peersPort = "2222", "7222"

// starting is held while a cluster starts. That takes more CPU time than the rest of most tests, and
// all tests of faults begin at the same moment.
var starting sync.Mutex

// newFaultCluster starts a cluster that the caller must end. env is added to the environment of its programs.
func newFaultCluster(t *testing.T, env ...string) *faultCluster {
	t.Helper()
	starting.Lock()
	defer starting.Unlock()
	n := newNetwork(t)
	w := &faultCluster{demo: newDemo(n.dir, false), net: n, nodes: map[string]*machine{}}
	w.env = append(w.env, env...)
	ok := false
	defer func() {
		if !ok {
			w.report(t)
			w.end()
		}
	}()
	for _, name := range nodes() {
		w.nodes[name] = n.machine(t, name)
	}
	w.join(t, "n1", "--init")
	for _, name := range []string{"n2", "n3"} {
		path := filepath.Join(w.base, "token-"+name)
		token := w.change(t, "n1", "token", "create").Out
		if err := os.WriteFile(path, []byte(token), 0o600); err != nil {
			t.Fatal(err)
		}
		w.join(t, name, "--join", w.nodes["n1"].ip+":"+peersPort, "--token", "@"+path)
	}
	w.change(t, "n1", "setting", "set", "keepalive.hold", "0s") // clients that are gone do not come back here
	w.settled(t)
	rig.Eventually(t, waitMax, "all vote", func() bool {
		for _, n := range ask[statusAnswer](t, w.demo, "status").Nodes {
			if !n.Voter {
				return false
			}
		}
		return true
	})
	w.writeConfig(t)
	ok = true
	return w
}

// ownFaultCluster starts a cluster for one test, which may break it.
func ownFaultCluster(t *testing.T, env ...string) *faultCluster {
	t.Helper()
	w := newFaultCluster(t, env...)
	t.Cleanup(func() {
		w.report(t)
		if err := w.end(); err != nil {
			t.Error(err)
		}
	})
	return w
}

// join starts a node for the first time.
func (w *faultCluster) join(t *testing.T, name string, how ...string) {
	t.Helper()
	m := w.nodes[name]
	w.serve(t, name, append([]string{"--name", name, "--ssh", m.ip + ":" + peoplePort, "--peer", m.ip + ":" + peersPort}, how...)...)
}

// serve starts a node on its machine and waits until it serves users.
func (w *faultCluster) serve(t *testing.T, name string, how ...string) *rig.Process {
	t.Helper()
	return w.startNode(t, name+" is ready", w.nodes[name].on(append([]string{program, "serve", "--dir", w.path(name)}, how...)...)...)
}

// report fails the test for errors in the nodes' logs, and prints the logs if the test failed.
func (w *faultCluster) report(t *testing.T) {
	w.scan()
	for _, what := range w.found {
		t.Error(what)
	}
	w.found = nil
	if t.Failed() {
		t.Log(w.logs())
	}
}

// end stops the nodes, checks their logs and removes the network.
func (w *faultCluster) end() error { return errors.Join(w.demo.end(), w.net.close()) }

func (w *faultCluster) writeConfig(t *testing.T) {
	t.Helper()
	key := run(t, os.Environ(), "", "ssh-keygen", "-y", "-f", w.path("n1", "ssh_host_key")).Want(t, 0).Out
	known := filepath.Join(w.base, "known_hosts")
	var config strings.Builder
	for _, n := range nodes() {
		fmt.Fprintf(&config, "Host %s\n  HostName %s\n  Port %s\n", n, w.nodes[n].ip, peoplePort)
	}
	fmt.Fprintf(&config, "Match all\n  HostKeyAlias moniker\n  UserKnownHostsFile %s\n  GlobalKnownHostsFile /dev/null\n"+
		"  StrictHostKeyChecking yes\n  UpdateHostKeys no\n  IdentitiesOnly yes\n  IdentityAgent none\n"+
		"  PreferredAuthentications publickey\n  ControlPath none\n  ConnectTimeout 20\n", known)
	err := errors.Join(os.WriteFile(known, []byte("moniker "+key), 0o600), os.WriteFile(w.path("ssh_config"), []byte(config.String()), 0o600))
	if err != nil {
		t.Fatal(err)
	}
}

// ssh returns the command line that connects from a machine to a node.
func (w *faultCluster) ssh(t *testing.T, from *machine, who, node string, options ...string) []string {
	t.Helper()
	line := append([]string{"ssh", "-F", w.path("ssh_config"), "-i", w.key(t, who), "-l", who}, options...)
	return from.on(append(line, node)...)
}

// openTerminal connects a user with a terminal and does not wait for the prompt.
func (w *faultCluster) openTerminal(t *testing.T, from *machine, who, node string) *terminal {
	t.Helper()
	return newPerson(t, who, w.env, w.ssh(t, from, who, node)...)
}

// openPrompt connects a user, waits for the prompt and returns how long that took. It drops a draft
// that was kept from the last connection.
func (w *faultCluster) openPrompt(t *testing.T, from *machine, who, node string) (*terminal, time.Duration) {
	t.Helper()
	began := time.Now()
	p := w.openTerminal(t, from, who, node)
	prompt := "#lobby " + who + ">"
	if !rig.HoldsEvery(waitMax, 4*time.Millisecond*slower, func() bool { return strings.HasPrefix(p.last(), prompt) }) {
		t.Fatalf("%s has no prompt on %s within %s; the screen is\n%s", who, node, waitMax, p.text())
	}
	took := time.Since(began)
	if p.last() != prompt {
		p.press("\x15")
		p.waitForPrompt(prompt)
	}
	return p, took
}

// glancePause returns the time between two reads of all names. Each read starts a process, so only a
// run that measures reads often.
func glancePause() time.Duration {
	if *faultRuns > 1 {
		return 20 * time.Millisecond
	}
	return 100 * time.Millisecond
}

// glance is the state of all names, read at some moment between two times.
type glance struct {
	began, ended time.Time
	names        map[string]nickAnswer
	err          error
}

// nextGlance returns a state that is read from now on.
func (w *faultCluster) nextGlance(t *testing.T) glance {
	t.Helper()
	g := w.glance()
	if g.err != nil {
		t.Fatal(g.err)
	}
	return g
}

// glance is nextGlance for any goroutine. Callers at the same time share one read, so that many
// parallel tests cost no more than one.
func (w *faultCluster) glance() glance {
	c := make(chan glance, 1)
	w.mu.Lock()
	w.fresh = append(w.fresh, c)
	if len(w.fresh) == 1 {
		time.AfterFunc(glancePause(), w.lookForAll)
	}
	w.mu.Unlock()
	return <-c
}

func (w *faultCluster) lookForAll() {
	w.mu.Lock()
	waiting := w.fresh
	w.fresh = nil
	w.mu.Unlock()
	// A busy cluster, or one without a leader, may not answer in time. That breaks no law.
	var g glance
	rig.Holds(waitMax, func() bool {
		g = w.lookOnce()
		return g.err == nil
	})
	for _, c := range waiting {
		c <- g
	}
}

func (w *faultCluster) lookOnce(at ...string) glance {
	g := glance{began: time.Now(), names: map[string]nickAnswer{}}
	cmd := exec.Command(program, "admin", "--dir", w.path(at...), "nick", "list", "-o", "json")
	cmd.Env = w.env
	said, err := cmd.Output()
	g.ended = time.Now()
	var list []nickAnswer
	g.err = err
	if err == nil {
		g.err = json.Unmarshal(said, &list)
	}
	for _, n := range list {
		g.names[n.Nick] = n
	}
	return g
}

// moment is the time of an event: after the first time and at the latest at the second.
type moment struct{ after, by time.Time }

// since returns the upper and the lower bound of the time since t. Tests must use the lower one,
// because reading takes time.
func (m moment) since(t time.Time) (most, proven time.Duration) {
	return m.by.Sub(t), max(m.after.Sub(t), 0)
}

// until polls the names until ok returns true.
func (w *faultCluster) until(t *testing.T, within time.Duration, what string, ok func(map[string]nickAnswer) bool) moment {
	t.Helper()
	m := moment{after: time.Now()}
	for began := time.Now(); ; {
		g := w.nextGlance(t)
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

// untilAt is until for a cluster of which only some nodes may be asked. The event is after since.
func (w *faultCluster) untilAt(t *testing.T, node string, since time.Time, within time.Duration, ok func(map[string]nickAnswer) bool) moment {
	t.Helper()
	for m := (moment{after: since}); ; <-time.After(glancePause()) {
		switch g := w.lookOnce(node); {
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

// has reports whether the name has the session.
func (n nickAnswer) has(session string) bool {
	for _, s := range n.Sessions {
		if s.ID == session {
			return true
		}
	}
	return false
}

// listener is a client that only listens and records when each message arrives.
type listener struct {
	*rig.Process
	in  io.Closer
	Out rig.Output // hides that of the process, which stays empty

	mu   sync.Mutex
	tail []byte // the end of the output, if it may be the beginning of a number
	at   map[int]time.Time
	seq  []int // numbers of the numbered lines in order of arrival
}

// numberedLine returns a test message that begins with its number.
func numberedLine(i int, filler string) string { return fmt.Sprintf("L%06dx%s", i, filler) }

var number6 = regexp.MustCompile(`L(\d{6})x`)

const numberLen = len("L000000x")

// startListener connects a listener from a machine. options are arguments for ssh, such as -T or
// -tt.
func (w *faultCluster) startListener(t *testing.T, from *machine, who, node string, options ...string) *listener {
	t.Helper()
	e := &listener{at: map[int]time.Time{}}
	cmd := command(w.env, w.ssh(t, from, who, node, options...)...)
	cmd.Stdout = e
	e.Process, e.in = startPiped(t, cmd)
	rig.Eventually(t, waitMax, who+" listens", func() bool { return e.Out.Has("Here: ") || e.Ended() })
	if e.Ended() {
		t.Fatalf("%s: %s%s", who, &e.Out, &e.Err)
	}
	return e
}

// Write records output of ssh.
func (e *listener) Write(p []byte) (int, error) {
	now := time.Now()
	e.Out.Write(p)
	e.mu.Lock()
	defer e.mu.Unlock()
	tail := append(e.tail, p...)
	for _, m := range number6.FindAllSubmatch(tail, -1) {
		i, _ := strconv.Atoi(string(m[1]))
		if _, twice := e.at[i]; !twice {
			e.at[i] = now
		}
		e.seq = append(e.seq, i)
	}
	keep := min(len(tail), numberLen-1)
	if last := bytes.LastIndexByte(tail, 'x'); last >= 0 {
		keep = min(keep, len(tail)-last-1)
	}
	e.tail = append(tail[:0], tail[len(tail)-keep:]...)
	return len(p), nil
}

// count returns how often a message arrived.
func (e *listener) count(author, text string) int {
	line := regexp.MustCompile(`(?m)^\d\d:\d\d[ >] *` + regexp.QuoteMeta(author) + `  ` + regexp.QuoteMeta(text) + `\r?$`)
	return len(line.FindAllString(e.Out.String(), -1))
}

// numbers returns the numbers of all received messages in order.
func (e *listener) numbers() []int {
	e.mu.Lock()
	defer e.mu.Unlock()
	return append([]int(nil), e.seq...)
}

// disconnect closes the connection.
func (e *listener) disconnect() {
	e.in.Close()
	e.Wait(waitMax)
	e.Kill()
}
