package e2e

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"moniker/test/ports"
	"moniker/test/rig"
)

const readyWithin = 40 * time.Second * slower

// demo is a folder with nodes and their processes.
type demo struct {
	base   string // the test's folder
	dir    string // the demo's folder
	port   int    // SSH port of n1
	free   func() // releases the ports; nil if there are none or the test releases them
	env    []string
	own    string       // path of the user's key; empty if there is none
	main   *rig.Process // moniker demo
	serves []*rig.Process
	found  []string // errors found in logs
}

// nodes returns the names of the demo's nodes.
func nodes() []string { return []string{"n1", "n2", "n3"} }

// newDemo returns a demo that is not started yet. withKey gives the user a key, which makes them
// an operator.
func newDemo(base string, withKey bool) *demo {
	d := &demo{base: base, dir: filepath.Join(base, "d")}
	home := filepath.Join(base, "home")
	d.env = environment(home, filepath.Join(base, "race"))
	if withKey {
		d.own = filepath.Join(home, ".ssh", "id_ed25519")
	}
	return d
}

// startDemo starts a demo for one test, which runs in a lane from then on.
func startDemo(t *testing.T) *demo {
	t.Helper()
	d := unstartedDemo(t)
	if err := d.start(); err != nil {
		t.Fatal(err)
	}
	return d
}

// unstartedDemo is startDemo for a test that starts the demo itself.
func unstartedDemo(t *testing.T) *demo {
	t.Helper()
	rig.RequireTools(t, "ssh", "ssh-keygen")
	inLane(t)
	return demoOfTest(t)
}

// demoOfTest returns a demo that is not started yet, and ends with the test.
func demoOfTest(t *testing.T) *demo {
	t.Helper()
	d := newDemo(t.TempDir(), false)
	t.Cleanup(func() {
		if err := d.end(); err != nil {
			t.Error(err)
		}
		d.report(t)
	})
	return d
}

// sharedDemo returns a demo that all tests share and must not damage. Its user has a key. These
// tests run one after the other.
func sharedDemo(t *testing.T) *demo {
	t.Helper()
	rig.RequireTools(t, "ssh", "ssh-keygen")
	shared.once.Do(func() {
		var base string
		base, shared.err = os.MkdirTemp("", "e2e-")
		if shared.err != nil {
			return
		}
		d := newDemo(base, true)
		keygen(t, d.own)
		shared.demo, shared.err = d, d.start()
	})
	if shared.err != nil {
		t.Fatal(shared.err)
	}
	t.Cleanup(func() { shared.demo.report(t) })
	return shared.demo
}

// start runs moniker demo and waits until it is ready. An existing folder keeps its ports.
func (d *demo) start() error {
	args := []string{"demo", "--dir", d.dir}
	if d.port == 0 {
		var err error
		if d.port, d.free, err = ports.Take(); err != nil {
			return err
		}
		args = append(args, "--ssh-port", strconv.Itoa(d.port))
	}
	c, err := spawn(program, d.env, args...)
	if err != nil {
		return err
	}
	d.main = c
	if err := c.AwaitOutput("Check  ", readyWithin); err != nil || !c.Out.Has("ready in") {
		return fmt.Errorf("the demo is not ready: %v\n%s\n%s", err, &c.Out, d.logs())
	}
	return nil
}

// stop ends the demo with a signal and returns its exit status.
func (d *demo) stop(t *testing.T, sig syscall.Signal) int {
	t.Helper()
	d.main.Signal(sig)
	exit, ok := d.main.Wait(waitMax)
	if !ok {
		t.Fatalf("the demo did not end within %s of %v", waitMax, sig)
	}
	d.scan()
	return exit
}

// end stops all processes.
func (d *demo) end() error {
	var errs []error
	pids := d.pids()
	for _, c := range d.serves {
		errs = append(errs, interrupt(c))
	}
	if d.main != nil {
		errs = append(errs, interrupt(d.main))
	}
	for node, pid := range pids {
		if !rig.Holds(waitMax, func() bool { return !alive(pid) }) {
			syscall.Kill(pid, syscall.SIGKILL)
			errs = append(errs, fmt.Errorf("%s (pid %d) outlived the demo", node, pid))
		}
	}
	if d.free != nil {
		d.free()
	}
	d.scan()
	for _, what := range d.found {
		errs = append(errs, errors.New(what))
	}
	d.found = nil
	return errors.Join(errs...)
}

// scan searches the logs for panics and data races.
func (d *demo) scan() {
	var files []string
	for _, pattern := range []string{"d/n*/log", "d/n*/log.old", "d/n*/stderr", "race.*"} {
		found, _ := filepath.Glob(filepath.Join(d.base, pattern))
		files = append(files, found...)
	}
	for _, f := range files {
		data, _ := os.ReadFile(f)
		d.find(f, string(data))
	}
	for _, c := range append(d.serves, d.main) {
		if c != nil {
			d.find("a process", c.Err.String())
		}
	}
}

func (d *demo) find(where, said string) {
	for _, bad := range []string{"panic", "DATA RACE", "fatal error"} {
		if i := strings.Index(said, bad); i >= 0 {
			d.found = append(d.found, fmt.Sprintf("%s has %q:\n%s", where, bad, said[max(0, i-200):min(len(said), i+4000)]))
			return
		}
	}
}

// report fails the test for errors in the nodes' logs, and prints the logs if the test failed.
func (d *demo) report(t *testing.T) {
	if d.free != nil {
		d.free()
	}
	d.scan()
	for _, what := range d.found {
		t.Error(what)
	}
	d.found = nil
	if t.Failed() && d.main != nil {
		t.Logf("demo:\n%s%s\n%s", d.main.Out.String(), d.main.Err.String(), d.logs())
	}
}

// logs returns the ends of the nodes' logs.
func (d *demo) logs() string {
	const most = 25 // lines of each log
	var out strings.Builder
	for _, n := range nodes() {
		for _, f := range []string{"log", "stderr"} {
			data, _ := os.ReadFile(d.path(n, f))
			lines := strings.Split(strings.TrimSpace(string(data)), "\n")
			fmt.Fprintf(&out, "--- %s/%s\n", n, f)
			for _, l := range lines[max(0, len(lines)-most):] {
				fmt.Fprintf(&out, "%.300s\n", l)
			}
		}
	}
	return out.String()
}

func (d *demo) path(parts ...string) string {
	return filepath.Join(append([]string{d.dir}, parts...)...)
}

// pids returns the recorded process ids of the nodes that run.
func (d *demo) pids() map[string]int {
	pids := map[string]int{}
	for _, n := range nodes() {
		data, err := os.ReadFile(d.path(n, "pid"))
		if err != nil {
			continue
		}
		pid, err := strconv.Atoi(strings.TrimSpace(string(data)))
		// Another process may have the number by now.
		line, readErr := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
		if err == nil && alive(pid) && (readErr != nil || strings.Contains(string(line), d.path(n))) {
			pids[n] = pid
		}
	}
	return pids
}

// kill sends a signal to a node. For SIGKILL it waits for the end of the process.
func (d *demo) kill(t *testing.T, node string, sig syscall.Signal) {
	t.Helper()
	pid, ok := d.pids()[node]
	if !ok {
		t.Fatalf("%s does not run", node)
	}
	if err := syscall.Kill(pid, sig); err != nil {
		t.Fatal(err)
	}
	if sig == syscall.SIGKILL {
		rig.Eventually(t, waitMax, node+" is dead", func() bool { return !alive(pid) })
	}
}

// serve restarts a killed node with only its folder as an argument, and waits until it serves
// users.
func (d *demo) serve(t *testing.T, node string) *rig.Process {
	t.Helper()
	return d.startNode(t, node+" is ready", program, "serve", "--dir", d.path(node))
}

// launch starts a process that ends with the demo.
func (d *demo) launch(t *testing.T, line ...string) *rig.Process {
	t.Helper()
	p, err := rig.Start(command(d.env, line...))
	if err != nil {
		t.Fatal(err)
	}
	d.serves = append(d.serves, p)
	return p
}

// startNode launches a node and waits until it has printed a text.
func (d *demo) startNode(t *testing.T, ready string, line ...string) *rig.Process {
	t.Helper()
	p := d.launch(t, line...)
	if err := p.AwaitOutput(ready, readyWithin); err != nil {
		t.Fatal(err)
	}
	return p
}

// admin runs an admin command on the demo or on one node, as in admin(t, "n2", ...).
func (d *demo) admin(t *testing.T, args ...string) rig.Result {
	t.Helper()
	dir := d.dir
	if len(args) > 0 && len(args[0]) == 2 && args[0][0] == 'n' {
		dir, args = d.path(args[0]), args[1:]
	}
	return moniker(t, d.env, append([]string{"admin", "--dir", dir}, args...)...)
}

// change is admin with retries while there is no leader, which can happen on a busy machine.
func (d *demo) change(t *testing.T, args ...string) rig.Result {
	t.Helper()
	var r rig.Result
	rig.Eventually(t, waitMax, "there is a leader", func() bool {
		r = d.admin(t, args...)
		return r.Exit != exitNoLeader
	})
	return r.Want(t, exitDone)
}

// lead makes a node the leader. It tries again if another node has become the leader meanwhile.
func (d *demo) lead(t *testing.T, node string) {
	t.Helper()
	rig.Eventually(t, waitMax, node+" leads", func() bool {
		if d.status(t).Leader == node {
			return true
		}
		d.admin(t, "node", "lead", node)
		return false
	})
}

// ask runs an admin command and decodes its JSON output.
func ask[T any](t *testing.T, d *demo, args ...string) T {
	t.Helper()
	r := d.admin(t, append(args, "-o", "json")...).Want(t, 0)
	return decode[T](t, r.Out)
}

// decode decodes one JSON value and fails on unknown fields.
func decode[T any](t *testing.T, s string) T {
	t.Helper()
	var v T
	dec := json.NewDecoder(strings.NewReader(s))
	dec.DisallowUnknownFields()
	if err := dec.Decode(&v); err != nil {
		t.Fatalf("%v in %s", err, s)
	}
	if strings.Count(s, "\n") != 1 || !strings.HasSuffix(s, "\n") {
		t.Fatalf("JSON is not on one line: %q", s)
	}
	return v
}

// Answers of admin -o json, as the contract has them.
type (
	statusAnswer struct {
		Leader      string       `json:"leader"`
		Term        int64        `json:"term"`
		Quorum      bool         `json:"quorum"`
		ClusterTime int64        `json:"cluster_time_ms"`
		Nodes       []nodeAnswer `json:"nodes"`
		Level       int          `json:"feature_level"`
		Next        int          `json:"possible_feature_level"`
		Behind      []string     `json:"held_back_by"`
		Cluster     string       `json:"cluster_id"`
		Calls       any          `json:"other_cluster_calls"`
		Taken       any          `json:"other_cluster_addresses"`
		Slow        any          `json:"slow"`
		Degraded    bool         `json:"degraded"`
		Refuses     bool         `json:"refuses_messages"`
		Waits       string       `json:"waits_for_leader"`
	}
	nodeAnswer struct {
		Name      string `json:"name"`
		ID        string `json:"id"`
		Leader    bool   `json:"leader"`
		Voter     bool   `json:"voter"`
		Reachable bool   `json:"reachable"`
		Applied   *int64 `json:"applied_index"`
		Sessions  *int   `json:"sessions"`
		SSH       string `json:"ssh"`
		Peer      string `json:"peer"`
		Release   string `json:"release"`
		Knows     int    `json:"known_feature_level"`
		Ahead     int64  `json:"clock_ahead_ms"`
		Lag       int64  `json:"lag_ms"`
		Leaving   bool   `json:"leaving"`
		Stale     bool   `json:"stale_configuration"`

		NotServing string `json:"not_serving"`
		Archive    any    `json:"archive"`
		Disk       any    `json:"disk"`

		ErasedSince   *string `json:"erased_text_since"`
		ErasedOverdue bool    `json:"erased_text_overdue"`
	}
	nickAnswer struct {
		Nick       string       `json:"nick"`
		Owner      string       `json:"owner"`
		State      string       `json:"state"`
		Registered bool         `json:"registered"`
		Team       bool         `json:"team"`
		Token      string       `json:"token"`
		Expires    *int64       `json:"expires_in_ms"`
		Sessions   []seatAnswer `json:"sessions"`
	}
	seatAnswer struct {
		ID    string    `json:"id"`
		Node  string    `json:"node"`
		Since time.Time `json:"since"`
	}
	sessionAnswer struct {
		ID       string    `json:"id"`
		Nick     string    `json:"nick"`
		Identity string    `json:"identity"`
		Key      string    `json:"key"` // by which it came: one of the identity\'s
		Node     string    `json:"node"`
		Since    time.Time `json:"since"`
		Heard    int64     `json:"last_heard_ms"`
		Purpose  *string   `json:"purpose"`
		Away     *int64    `json:"away_ms"`
		Address  string    `json:"address"`
	}
)

// status polls until there is a leader.
func (d *demo) status(t *testing.T, args ...string) statusAnswer {
	t.Helper()
	var s statusAnswer
	rig.Eventually(t, waitMax, "there is a leader", func() bool {
		s = ask[statusAnswer](t, d, append(args, "status")...)
		return s.Leader != "" && s.Quorum
	})
	return s
}

// others returns all nodes except one.
func others(node string) []string {
	var rest []string
	for _, n := range nodes() {
		if n != node {
			rest = append(rest, n)
		}
	}
	return rest
}

// settled waits until all nodes run and have applied the same entries, and no name differs between
// them.
func (d *demo) settled(t *testing.T) {
	t.Helper()
	rig.Eventually(t, waitMax, "all nodes have the same", func() bool {
		s := ask[statusAnswer](t, d, "status")
		for _, n := range s.Nodes {
			if !n.Reachable || n.Applied == nil || *n.Applied != *s.Nodes[0].Applied {
				return false
			}
		}
		return len(s.Nodes) == len(nodes()) && s.Quorum
	})
	// The nodes are asked one after the other, and names may change meanwhile.
	names := map[string]string{}
	same := func() bool {
		for _, n := range nodes() {
			var got strings.Builder
			for _, name := range ask[[]nickAnswer](t, d, n, "nick", "list", "--stale") {
				fmt.Fprintln(&got, name.Nick, name.Owner, name.State, name.Token)
			}
			names[n] = got.String()
		}
		return names["n2"] == names["n1"] && names["n3"] == names["n1"]
	}
	if !rig.Holds(waitMax, same) {
		t.Fatalf("names differ for %s: %v", waitMax, names)
	}
}

// key returns the path of a user's private key and creates it if necessary.
func (d *demo) key(t *testing.T, who string) string {
	t.Helper()
	for _, path := range []string{d.path("keys", who), filepath.Join(d.base, "keys", who)} {
		if _, err := os.Stat(path); err == nil {
			return path
		}
	}
	path := filepath.Join(d.base, "keys", who)
	keygen(t, path)
	return path
}

// keylessConfig returns the path of the demo's ssh_config without the keys of its users. Otherwise ssh
// would offer these as well, and the owner of a name is found among all keys.
func (d *demo) keylessConfig(t *testing.T) string {
	t.Helper()
	data, err := os.ReadFile(d.path("ssh_config"))
	if err != nil {
		t.Fatal(err)
	}
	config := string(data)
	if users := strings.Index(config, "Match user"); users >= 0 {
		config = config[:users] + config[strings.Index(config, "Match all"):]
	}
	path := filepath.Join(t.TempDir(), "ssh_config")
	if err := os.WriteFile(path, []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// sshArgs returns the arguments for ssh to log in as name with the key of who.
func (d *demo) sshArgs(t *testing.T, who, name, node string, more ...string) []string {
	t.Helper()
	args := []string{"-F", d.path("ssh_config")}
	if who != name || who != "alice" && who != "bob" && who != "mallory" {
		args = []string{"-F", d.keylessConfig(t), "-i", d.key(t, who), "-o", "IdentitiesOnly=yes", "-o", "IdentityAgent=none"}
	}
	return append(append(args, "-l", name, node), more...)
}

// pipe connects without a terminal.
func (d *demo) pipe(t *testing.T, who, name, node, stdin string, command ...string) rig.Result {
	t.Helper()
	args := append([]string{"-T"}, d.sshArgs(t, who, name, node, command...)...)
	return run(t, d.env, stdin, "ssh", args...)
}
