package e2e

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"moniker/test/support/ports"
	"moniker/test/support/rig"
)

// demoCluster is a local test cluster, usually started by `moniker demo`. It holds the cluster's directory and
// processes.
type demoCluster struct {
	base         string // the test's temporary directory
	dir          string // parent of the nodes' data directories
	port         int    // SSH port of n1
	releasePorts func() // releases the reserved ports; nil if there are none or if the test releases them itself
	env          []string
	operatorKey  string               // path of the local user's key, or empty
	main         *rig.Process         // the `moniker demo` process
	nodes        map[string]*rig.Node // see the node method
	processes    []*rig.Process
	logErrors    []string // errors found in logs
}

// nodeNames returns the names of the demo's nodes.
func nodeNames() []string { return []string{"n1", "n2", "n3"} }

// newDemo returns a demo that is not started yet. If withKey is set, it sets the path for the local user's SSH key,
// which the demo registers as an operator.
func newDemo(base string, withKey bool) *demoCluster {
	d := &demoCluster{base: base, dir: filepath.Join(base, "d"), nodes: map[string]*rig.Node{}}
	home := filepath.Join(base, "home")
	d.env = isolatedEnv(home, filepath.Join(base, "race"))
	if withKey {
		d.operatorKey = filepath.Join(home, ".ssh", "id_ed25519")
	}
	return d
}

// startDemo marks the test as parallel and starts a demo cluster for it. It first waits if too many demo clusters are
// running.
func startDemo(t *testing.T) *demoCluster {
	t.Helper()
	d := prepareDemo(t)
	if err := d.start(); err != nil {
		t.Fatal(err)
	}
	return d
}

// prepareDemo returns a demo cluster that the test must start itself. It first waits if too many demo clusters are
// running.
func prepareDemo(t *testing.T) *demoCluster {
	t.Helper()
	rig.RequireTools(t, "ssh", "ssh-keygen")
	acquireDemoSlot(t)
	return newDemoWithCleanup(t)
}

// newDemoWithCleanup returns a demo that is not started yet and is shut down when the test ends.
func newDemoWithCleanup(t *testing.T) *demoCluster {
	t.Helper()
	d := newDemo(t.TempDir(), false)
	t.Cleanup(func() {
		if err := d.shutdown(); err != nil {
			t.Error(err)
		}
		d.checkLogs(t)
	})
	return d
}

// sharedDemo returns a demo that several tests share. They run sequentially and must not damage it. The demo's local
// user has an operator key.
func sharedDemo(t *testing.T) *demoCluster {
	t.Helper()
	rig.RequireTools(t, "ssh", "ssh-keygen")
	shared.once.Do(func() {
		var base string
		base, shared.err = os.MkdirTemp("", "e2e-")
		if shared.err != nil {
			return
		}
		d := newDemo(base, true)
		keygen(t, d.operatorKey)
		shared.demo, shared.err = d, d.start()
	})
	if shared.err != nil {
		t.Fatal(shared.err)
	}
	t.Cleanup(func() { shared.demo.checkLogs(t) })
	return shared.demo
}

// start runs `moniker demo` and waits until it is ready. A restarted demo keeps its ports.
func (d *demoCluster) start() error {
	args := []string{"demo", "--dir", d.dir}
	if d.port == 0 {
		var err error
		if d.port, d.releasePorts, err = ports.Reserve(); err != nil {
			return err
		}
		args = append(args, "--ssh-port", strconv.Itoa(d.port))
	}
	c, err := spawn(program, d.env, args...)
	if err != nil {
		return err
	}
	d.main = c
	if err := c.AwaitOutput("Check  ", waitTimeout); err != nil || !c.Out.Has("ready in") {
		return fmt.Errorf("the demo is not ready: %v\n%s\n%s", err, &c.Out, d.logTails())
	}
	return nil
}

// stop ends the demo with a signal and returns its exit status.
func (d *demoCluster) stop(t *testing.T, sig syscall.Signal) int {
	t.Helper()
	d.main.Signal(sig)
	exit, ok := d.main.Wait(stopLimit)
	if !ok {
		t.Fatalf("the demo did not end within %s of %v", stopLimit, sig)
	}
	d.scanLogs()
	return exit
}

// shutdown stops all processes. It returns an error if a process does not stop or a log shows a crash or a data race.
func (d *demoCluster) shutdown() error {
	var errs []error
	pids := d.pids()
	for _, c := range d.processes {
		errs = append(errs, interrupt(c))
	}
	if d.main != nil {
		errs = append(errs, interrupt(d.main))
	}
	for node, pid := range pids {
		if !rig.WaitUntil(stopLimit, func() bool { return !isAlive(pid) }) {
			syscall.Kill(pid, syscall.SIGKILL)
			errs = append(errs, fmt.Errorf("%s (pid %d) outlived the demo", node, pid))
		}
	}
	if d.releasePorts != nil {
		d.releasePorts()
	}
	d.scanLogs()
	for _, what := range d.logErrors {
		errs = append(errs, errors.New(what))
	}
	d.logErrors = nil
	return errors.Join(errs...)
}

// scanLogs searches the logs for panics and data races.
func (d *demoCluster) scanLogs() {
	var files []string
	for _, pattern := range []string{"d/n*/log", "d/n*/log.old", "d/n*/stderr", "race.*"} {
		found, _ := filepath.Glob(filepath.Join(d.base, pattern))
		files = append(files, found...)
	}
	for _, f := range files {
		data, _ := os.ReadFile(f)
		d.scanLogText(f, string(data))
	}
	for _, c := range append(d.processes, d.main) {
		if c != nil {
			d.scanLogText("a process", c.Err.String())
		}
	}
}

func (d *demoCluster) scanLogText(where, text string) {
	for _, bad := range []string{"panic", "DATA RACE", "fatal error"} {
		if i := strings.Index(text, bad); i >= 0 {
			d.logErrors = append(d.logErrors, fmt.Sprintf("%s has %q:\n%s", where, bad, text[max(0, i-200):min(len(text), i+4000)]))
			return
		}
	}
}

// checkLogs fails the test for errors in the nodes' logs, and prints the logs if the test failed.
func (d *demoCluster) checkLogs(t *testing.T) {
	if d.releasePorts != nil {
		d.releasePorts()
	}
	d.scanLogs()
	for _, what := range d.logErrors {
		t.Error(what)
	}
	d.logErrors = nil
	if t.Failed() && d.main != nil {
		t.Logf("demo:\n%s%s\n%s", d.main.Out.String(), d.main.Err.String(), d.logTails())
	}
}

// logTails returns the last lines of each node's logs.
func (d *demoCluster) logTails() string {
	const maxLines = 25 // maximum number of lines taken from each log
	var out strings.Builder
	for _, n := range nodeNames() {
		for _, f := range []string{"log", "stderr"} {
			data, _ := os.ReadFile(d.path(n, f))
			lines := strings.Split(strings.TrimSpace(string(data)), "\n")
			fmt.Fprintf(&out, "--- %s/%s\n", n, f)
			for _, l := range lines[max(0, len(lines)-maxLines):] {
				fmt.Fprintf(&out, "%.300s\n", l)
			}
		}
	}
	return out.String()
}

func (d *demoCluster) path(parts ...string) string {
	return filepath.Join(append([]string{d.dir}, parts...)...)
}

// pids returns the process IDs of the running nodes, read from their pid files.
func (d *demoCluster) pids() map[string]int {
	pids := map[string]int{}
	for _, n := range nodeNames() {
		data, err := os.ReadFile(d.path(n, "pid"))
		if err != nil {
			continue
		}
		pid, err := strconv.Atoi(strings.TrimSpace(string(data)))
		// The process ID may have been reused.
		line, readErr := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
		if err == nil && isAlive(pid) && (readErr != nil || strings.Contains(string(line), d.path(n))) {
			pids[n] = pid
		}
	}
	return pids
}

// kill sends a signal to a node. For SIGKILL, it waits until the process has exited.
func (d *demoCluster) kill(t *testing.T, node string, sig syscall.Signal) {
	t.Helper()
	pid, ok := d.pids()[node]
	if !ok {
		t.Fatalf("%s does not run", node)
	}
	if err := syscall.Kill(pid, sig); err != nil {
		t.Fatal(err)
	}
	if sig == syscall.SIGKILL {
		rig.Eventually(t, waitTimeout, node+" is dead", func() bool { return !isAlive(pid) })
	}
}

// node returns the named node, for a test that starts the node itself. Its processes are stopped when the demo shuts
// down. If d.port is set, the node has the addresses that the demo would give it, so the demo's ssh_config reaches it.
func (d *demoCluster) node(name string) *rig.Node {
	if n, ok := d.nodes[name]; ok {
		return n
	}
	n := &rig.Node{
		Name: name, Dir: d.path(name), Program: program, Env: d.env, Timeout: waitTimeout,
		OnLaunch: func(p *rig.Process) { d.processes = append(d.processes, p) },
	}
	if d.port != 0 {
		port := d.port + slices.Index(nodeNames(), name)
		n.SSH = fmt.Sprint("127.0.0.1:", port)
		n.Peer = fmt.Sprint("127.0.0.1:", port+ports.PeerOffset)
	}
	d.nodes[name] = n
	return n
}

// joinFlags creates a join token on member and returns the flags that a new node needs to join.
func (d *demoCluster) joinFlags(t *testing.T, member string) []string {
	t.Helper()
	return d.node(member).JoinFlags(t, d.mustAdmin(t, member, "token", "create").Out)
}

// restartNode restarts a killed node with only --dir as an argument, and waits until it serves users.
func (d *demoCluster) restartNode(t *testing.T, name string) {
	t.Helper()
	d.node(name).Relaunch(t)
	d.node(name).AwaitReady(t)
}

// launch starts a process that is stopped when the demo shuts down.
func (d *demoCluster) launch(t *testing.T, line ...string) *rig.Process {
	t.Helper()
	p, err := rig.Start(rig.Command(d.env, line...))
	if err != nil {
		t.Fatal(err)
	}
	d.processes = append(d.processes, p)
	return p
}

// launchAndAwaitOutput starts a node or another process and waits until it has printed readyText.
func (d *demoCluster) launchAndAwaitOutput(t *testing.T, readyText string, line ...string) *rig.Process {
	t.Helper()
	p := d.launch(t, line...)
	if err := p.AwaitOutput(readyText, waitTimeout); err != nil {
		t.Fatal(err)
	}
	return p
}

// runAdmin runs an admin command on the demo. If the first argument is a node name such as "n2", the command runs on
// that node.
func (d *demoCluster) runAdmin(t *testing.T, args ...string) rig.Result {
	t.Helper()
	dir := d.dir
	if len(args) > 0 && len(args[0]) == 2 && args[0][0] == 'n' {
		dir, args = d.path(args[0]), args[1:]
	}
	return runMoniker(t, d.env, append([]string{"admin", "--dir", dir}, args...)...)
}

// mustAdmin runs an admin command and fails the test unless it succeeds. It retries while there is no leader, which
// can happen on a busy machine.
func (d *demoCluster) mustAdmin(t *testing.T, args ...string) rig.Result {
	t.Helper()
	var r rig.Result
	rig.Eventually(t, waitTimeout, "there is a leader", func() bool {
		r = d.runAdmin(t, args...)
		return r.Exit != exitNoLeader
	})
	return r.Want(t, exitOK)
}

// makeLeader makes a node the leader. It tries again if another node has become the leader meanwhile.
func (d *demoCluster) makeLeader(t *testing.T, node string) {
	t.Helper()
	rig.Eventually(t, waitTimeout, node+" leads", func() bool {
		if d.awaitLeaderStatus(t).Leader == node {
			return true
		}
		d.runAdmin(t, "node", "lead", node)
		return false
	})
}

// runAdminJSON runs an admin command and decodes its JSON output.
func runAdminJSON[T any](t *testing.T, d *demoCluster, args ...string) T {
	t.Helper()
	r := d.runAdmin(t, append(args, "-o", "json")...).Want(t, 0)
	return decodeStrictJSON[T](t, r.Out)
}

// decodeStrictJSON decodes one JSON value and fails on unknown fields.
func decodeStrictJSON[T any](t *testing.T, s string) T {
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

// These types mirror the documented output of `admin -o json`.
type (
	statusJSON struct {
		Leader                string     `json:"leader"`
		Term                  int64      `json:"term"`
		Quorum                bool       `json:"quorum"`
		ClusterTime           int64      `json:"cluster_time_ms"`
		Nodes                 []nodeJSON `json:"nodes"`
		Level                 int        `json:"feature_level"`
		PossibleLevel         int        `json:"possible_feature_level"`
		HeldBackBy            []string   `json:"held_back_by"`
		Cluster               string     `json:"cluster_id"`
		OtherClusterCalls     any        `json:"other_cluster_calls"`
		OtherClusterAddresses any        `json:"other_cluster_addresses"`
		Slow                  any        `json:"slow"`
		Degraded              bool       `json:"degraded"`
		NodesHealthy          bool       `json:"nodes_healthy"`
		SafeToStop            bool       `json:"safe_to_stop"`
		RefusesMessages       bool       `json:"refuses_messages"`
		WaitsForLeader        string     `json:"waits_for_leader"`
	}
	nodeJSON struct {
		Name               string `json:"name"`
		ID                 string `json:"id"`
		Leader             bool   `json:"leader"`
		Voter              bool   `json:"voter"`
		Reachable          bool   `json:"reachable"`
		Applied            *int64 `json:"applied_index"`
		Sessions           *int   `json:"sessions"`
		SSH                string `json:"ssh"`
		Peer               string `json:"peer"`
		Release            string `json:"release"`
		SupportedLevel     int    `json:"known_feature_level"`
		ClockAheadMillis   int64  `json:"clock_ahead_ms"`
		Lag                int64  `json:"lag_ms"`
		Leaving            bool   `json:"leaving"`
		StaleConfiguration bool   `json:"stale_configuration"`

		NotServing string `json:"not_serving"`
		Archive    any    `json:"archive"`
		Disk       any    `json:"disk"`
		TapFailure any    `json:"tap_failure"`

		ErasedSince   *string `json:"erased_text_since"`
		ErasedOverdue bool    `json:"erased_text_overdue"`
	}
	nickJSON struct {
		Nick       string     `json:"nick"`
		Owner      string     `json:"owner"`
		State      string     `json:"state"`
		Registered bool       `json:"registered"`
		Team       bool       `json:"team"`
		Token      string     `json:"token"`
		Expires    *int64     `json:"expires_in_ms"`
		Sessions   []seatJSON `json:"sessions"`
	}
	seatJSON struct {
		ID    string    `json:"id"`
		Node  string    `json:"node"`
		Since time.Time `json:"since"`
	}
	sessionJSON struct {
		ID              string    `json:"id"`
		Nick            string    `json:"nick"`
		Identity        string    `json:"identity"`
		Key             string    `json:"key"` // the identity's key that the session logged in with
		Node            string    `json:"node"`
		Since           time.Time `json:"since"`
		LastHeardMillis int64     `json:"last_heard_ms"`
		Purpose         *string   `json:"purpose"`
		Away            *int64    `json:"away_ms"`
		Address         string    `json:"address"`
	}
)

// awaitLeaderStatus polls `admin status` until there is a leader with a quorum, and returns that status.
func (d *demoCluster) awaitLeaderStatus(t *testing.T, args ...string) statusJSON {
	t.Helper()
	var s statusJSON
	rig.Eventually(t, waitTimeout, "there is a leader", func() bool {
		s = runAdminJSON[statusJSON](t, d, append(args, "status")...)
		return s.Leader != "" && s.Quorum
	})
	return s
}

// otherNodes returns the names of all nodes except the given one.
func otherNodes(node string) []string {
	var rest []string
	for _, n := range nodeNames() {
		if n != node {
			rest = append(rest, n)
		}
	}
	return rest
}

// awaitConvergence waits until all nodes are running, have applied the same log entries and agree on all nicknames.
func (d *demoCluster) awaitConvergence(t *testing.T) {
	t.Helper()
	rig.Eventually(t, waitTimeout, "all nodes have the same", func() bool {
		s := runAdminJSON[statusJSON](t, d, "status")
		for _, n := range s.Nodes {
			if !n.Reachable || n.Applied == nil || *n.Applied != *s.Nodes[0].Applied {
				return false
			}
		}
		return len(s.Nodes) == len(nodeNames()) && s.Quorum
	})
	// Retry, because the nodes are queried one after another and nicknames may change in between.
	names := map[string]string{}
	same := func() bool {
		for _, n := range nodeNames() {
			var got strings.Builder
			for _, name := range runAdminJSON[[]nickJSON](t, d, n, "nick", "list", "--stale") {
				fmt.Fprintln(&got, name.Nick, name.Owner, name.State, name.Token)
			}
			names[n] = got.String()
		}
		return names["n2"] == names["n1"] && names["n3"] == names["n1"]
	}
	if !rig.WaitUntil(waitTimeout, same) {
		t.Fatalf("names differ for %s: %v", waitTimeout, names)
	}
}

// keyPath returns the path of a user's private key and creates it if necessary.
func (d *demoCluster) keyPath(t *testing.T, keyOwner string) string {
	t.Helper()
	for _, path := range []string{d.path("keys", keyOwner), filepath.Join(d.base, "keys", keyOwner)} {
		if _, err := os.Stat(path); err == nil {
			return path
		}
	}
	path := filepath.Join(d.base, "keys", keyOwner)
	keygen(t, path)
	return path
}

// keylessConfig returns the path of a copy of the demo's ssh_config that omits the demo users' keys. With the
// original file, ssh would offer those keys in addition to the test's key, and the server would choose whichever key
// owns the nickname.
func (d *demoCluster) keylessConfig(t *testing.T) string {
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

// sshArgs returns the ssh arguments to log in to node with the given nickname, using the key of keyOwner.
func (d *demoCluster) sshArgs(t *testing.T, keyOwner, name, node string, more ...string) []string {
	t.Helper()
	args := []string{"-F", d.path("ssh_config")}
	if keyOwner != name || keyOwner != "alice" && keyOwner != "bob" && keyOwner != "mallory" {
		args = []string{"-F", d.keylessConfig(t), "-i", d.keyPath(t, keyOwner), "-o", "IdentitiesOnly=yes", "-o", "IdentityAgent=none"}
	}
	return append(append(args, "-l", name, node), more...)
}

// runSSH runs ssh without a terminal, with the given stdin and optional remote command, and waits for it to exit.
func (d *demoCluster) runSSH(t *testing.T, keyOwner, name, node, stdin string, command ...string) rig.Result {
	t.Helper()
	args := append([]string{"-T"}, d.sshArgs(t, keyOwner, name, node, command...)...)
	return run(t, d.env, stdin, "ssh", args...)
}
