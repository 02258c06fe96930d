package e2e

import (
	"bufio"
	"cmp"
	"crypto/sha256"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"moniker/test/support/long"
	"moniker/test/support/rig"
)

func TestDemoStartsThreeNodes(t *testing.T) {
	d := sharedDemo(t)
	output := strings.TrimPrefix(d.main.Out.String(), "starting n1, n2, n3\n")
	quoted := regexp.QuoteMeta(d.dir)
	lines := []string{`Three nodes, ready in \d+\.\d s\. Run each command below in another terminal\.`}
	for i, n := range nodeNames() {
		lines = append(lines, fmt.Sprintf(`  %s   127\.0\.0\.1:%d   pid (\d+)(   leader)?`, n, d.port+i))
	}
	moniker := regexp.QuoteMeta(program)
	lines = append(lines,
		`Talk   `+moniker+` chat -F `+quoted+`/ssh_config alice@n1`,
		`       ssh -F `+quoted+`/ssh_config bob@n2`,
		`Watch  `+moniker+` admin --dir `+quoted+` watch`,
		fmt.Sprintf(`Break  Type half a line as alice, and then run: kill -9 %d`, d.pids()["n1"]),
		`       She moves to another node, and keeps her nickname and her draft\.`,
		`       To restart n1: `+moniker+` serve --dir `+quoted+`/n1`,
		`Look   `+moniker+` admin --dir `+quoted+` nick list`,
		`Keys   alice and bob use the demo's keys\.`,
		`       Any other nickname uses your own key, .*`,
		`Stop   Press Ctrl-C\. Nicknames and messages are kept for the next run\.`,
		`Data   `+quoted+` \(new\)`,
		`Check  (SHA256:\S+)  host key of all three`)
	m := regexp.MustCompile(`^` + strings.Join(lines, "\n") + "\n").FindStringSubmatch(output)
	if m == nil {
		t.Fatalf("the first screen is\n%s\nwant\n%s", output, strings.Join(lines, "\n"))
	}
	if n := strings.Count(output, "   leader\n"); n != 1 {
		t.Errorf("%d leaders are shown", n)
	}
	pids := d.pids()
	for i, n := range nodeNames() {
		if got := strconv.Itoa(pids[n]); got != m[1+2*i] {
			t.Errorf("%s has pid %s, the screen says %s", n, got, m[1+2*i])
		}
		if group, err := syscall.Getpgid(pids[n]); err != nil || group != pids[n] {
			t.Errorf("%s is in process group %d, %v; want its own", n, group, err)
		}
	}
	hosts := d.path("known_hosts")
	if got, want := fingerprint(t, hosts), m[len(m)-1]; got != want {
		t.Errorf("known_hosts has %s, the screen says %s", got, want)
	}
	checkLoopbackOnly(t, pids)
	checkPermissions(t, d.dir)
	checkSSHConfig(t, d, hosts)
}

// checkLoopbackOnly checks that the processes listen only on loopback.
func checkLoopbackOnly(t *testing.T, pids map[string]int) {
	t.Helper()
	sockets := map[string]bool{}
	for _, pid := range pids {
		fds, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", pid))
		for _, fd := range fds {
			to, _ := os.Readlink(fd)
			if inode, ok := strings.CutPrefix(to, "socket:["); ok {
				sockets[strings.TrimSuffix(inode, "]")] = true
			}
		}
	}
	listening := 0
	for _, table := range []string{"/proc/net/tcp", "/proc/net/tcp6"} {
		file, err := os.Open(table)
		if err != nil {
			continue
		}
		defer file.Close()
		for lines := bufio.NewScanner(file); lines.Scan(); {
			f := strings.Fields(lines.Text())
			const localAddress, state, inode, listen, loopback = 1, 3, 9, "0A", "0100007F:"
			if len(f) <= inode || f[state] != listen || !sockets[f[inode]] {
				continue
			}
			listening++
			if !strings.HasPrefix(f[localAddress], loopback) {
				t.Errorf("a node listens on %s", f[localAddress])
			}
		}
	}
	if listening != 2*len(pids) {
		t.Errorf("%d listening sockets found, want one for people and one for nodes each", listening)
	}
}

// checkPermissions checks that other OS users cannot enter the directory or read any file in it.
func checkPermissions(t *testing.T, dir string) {
	t.Helper()
	files := 0
	err := filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err != nil || strings.HasPrefix(e.Name(), ".new-") {
			return nil // Skip temporary files, which exist only for a moment.
		}
		info, err := e.Info()
		if err != nil {
			return nil
		}
		switch {
		case e.Name() == "snapshots": // protected by its parent directory
		case e.IsDir() && info.Mode().Perm() != 0o700, !e.IsDir() && info.Mode().Perm() != 0o600:
			t.Errorf("%s has mode %s", path, info.Mode())
		}
		files++
		return nil
	})
	if err != nil || files < 30 {
		t.Errorf("%d files looked at, %v", files, err)
	}
}

// checkSSHConfig checks that ssh -F connects to every node without a prompt, without output on stderr, and without
// changing known_hosts.
func checkSSHConfig(t *testing.T, d *demoCluster, hosts string) {
	t.Helper()
	before, err := os.ReadFile(hosts)
	if err != nil {
		t.Fatal(err)
	}
	for _, n := range nodeNames() {
		for _, who := range []string{"alice", "bob", "mallory"} {
			r := run(t, d.env, "", "ssh", "-F", d.path("ssh_config"), "-o", "BatchMode=yes", who+"@"+n, "who").Want(t, 0, "NAME")
			if r.Err != "" {
				t.Errorf("%s@%s is told %q", who, n, r.Err)
			}
		}
	}
	if after, _ := os.ReadFile(hosts); string(after) != string(before) {
		t.Errorf("known_hosts was %s, and is %s", before, after)
	}
}

func TestDemoKeepsDataAcrossRestart(t *testing.T) {
	d := startDemo(t)
	alice := d.logIn(t, "alice", "n1")
	alice.sendLine("this stays")
	alice.waitForMessage("alice", "this stays", waitTimeout)
	alice.typeKeys("\x04")
	alice.waitFor("Bye. alice stays yours", waitTimeout)
	alice.waitForExit()
	bob := d.logIn(t, "bob", "n2")
	before := runAdminJSON[nickJSON](t, d, "nick", "show", "alice")
	bobBefore := runAdminJSON[nickJSON](t, d, "nick", "show", "bob")
	hostKey := fingerprint(t, d.path("known_hosts"))
	ids, peers := map[string]string{}, map[string]string{}
	for _, n := range d.awaitLeaderStatus(t).Nodes {
		ids[n.Name], peers[n.Name] = n.ID, n.Peer
	}
	if exit := d.stop(t, syscall.SIGINT); exit != 0 || !d.main.Out.Has("stopped. To continue, run the same command again.") {
		t.Errorf("exit %d, %s", exit, d.main.Out.String())
	}
	bob.waitFor(" is stopping. bob stays yours", waitTimeout)
	bob.waitForExit()
	d.runAdmin(t, "status").Want(t, 3, "moniker: none of the 3 nodes in "+d.dir+" is running.\n  Nothing was changed.")

	for _, addr := range peers { // Occupy the old peer ports, so that the nodes must find each other on new ones.
		l, err := net.Listen("tcp", addr)
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()
	}
	if err := d.start(); err != nil {
		t.Fatal(err)
	}
	if !d.main.Out.Has("(2 nicknames, 1 message, since ") {
		t.Errorf("the first screen does not count the data:\n%s", &d.main.Out)
	}
	after := runAdminJSON[nickJSON](t, d, "nick", "show", "alice")
	bobAfter := runAdminJSON[nickJSON](t, d, "nick", "show", "bob")
	if after.Token != before.Token || after.Owner != before.Owner || after.State != "grace" {
		t.Errorf("alice was %+v, and is %+v", before, after)
	}
	if bobAfter.Token != bobBefore.Token || bobAfter.Owner != bobBefore.Owner || bobAfter.State != "grace" {
		t.Errorf("bob was %+v, and is %+v", bobBefore, bobAfter)
	}
	if got := fingerprint(t, d.path("known_hosts")); got != hostKey {
		t.Errorf("the host key was %s, and is %s", hostKey, got)
	}
	for _, n := range d.awaitLeaderStatus(t).Nodes {
		if ids[n.Name] != n.ID || peers[n.Name] == n.Peer {
			t.Errorf("%s was %s at %s, and is %s at %s", n.Name, ids[n.Name], peers[n.Name], n.ID, n.Peer)
		}
	}
	alice = d.logIn(t, "alice", "n3")
	alice.assertShown("Welcome back, alice.")
	alice.assertMessageOnce("alice", "this stays")
	d.awaitConvergence(t)
}

func TestStoppingDemoStopsAllNodes(t *testing.T) {
	d := startDemo(t)
	end := func(t *testing.T, how func()) {
		t.Helper()
		pids := d.pids()
		if len(pids) != len(nodeNames()) {
			t.Fatalf("these run: %v", pids)
		}
		how()
		for n, pid := range pids {
			rig.Eventually(t, stopLimit, fmt.Sprintf("%s (pid %d) is gone", n, pid), func() bool { return !isAlive(pid) })
		}
		if _, ok := d.main.Wait(stopLimit); !ok {
			t.Error("the demo itself is still there")
		}
		d.scanLogs()
	}
	for _, sig := range []syscall.Signal{syscall.SIGINT, syscall.SIGTERM, syscall.SIGKILL} {
		t.Run(sig.String(), func(t *testing.T) {
			if d.main.Ended() {
				if err := d.start(); err != nil {
					t.Fatal(err)
				}
			}
			end(t, func() { d.main.Signal(sig) })
		})
	}
	t.Run("go run killed", func(t *testing.T) {
		args := []string{"run"}
		if long.Race {
			args = append(args, "-race")
		}
		c, err := spawn("go", d.env, append(args, "moniker/cmd/moniker", "demo", "--dir", d.dir)...)
		if err != nil {
			t.Fatal(err)
		}
		d.main = c
		// Linking the program takes longer on a busy machine.
		if err := c.AwaitOutput("Check  ", 4*waitTimeout); err != nil {
			t.Fatal(err)
		}
		if want := "Look   go run moniker/cmd/moniker admin "; !c.Out.Has(want) {
			t.Errorf("the first screen lacks %q:\n%s", want, &c.Out)
		}
		end(t, func() { c.Signal(syscall.SIGKILL) })
	})
}

func TestStartFailsWhenPortIsInUse(t *testing.T) {
	d := prepareDemo(t)
	if err := d.start(); err != nil {
		t.Fatal(err)
	}
	d.stop(t, syscall.SIGINT)
	d.main = nil
	before := hashFiles(t, d.dir)
	for i, n := range nodeNames() {
		l := occupyPort(t, d.port+i)
		runMoniker(t, d.env, "demo", "--dir", d.dir).Want(t, 1,
			fmt.Sprintf("moniker: 127.0.0.1:%d is in use by another program.\n  To use other ports: --ssh-port ", d.port+i))
		runMoniker(t, d.env, "serve", "--dir", d.path(n)).Want(t, 1,
			fmt.Sprintf("moniker: 127.0.0.1:%d is in use by another program.\n  To use another address: --ssh HOST:PORT\n", d.port+i))
		l.Close()
	}
	assertFilesUnchanged(t, before, hashFiles(t, d.dir))

	fresh := filepath.Join(d.base, "fresh")
	l := occupyPort(t, d.port)
	runMoniker(t, d.env, "demo", "--dir", fresh, "--ssh-port", strconv.Itoa(d.port)).Want(t, 1,
		fmt.Sprintf("moniker: 127.0.0.1:%d is in use by another program.\n  To use other ports: --ssh-port ", d.port))
	l.Close()
	if left := hashFiles(t, fresh); len(left) != 0 {
		t.Errorf("a demo that did not start left %v", left)
	}
	if err := d.start(); err != nil {
		t.Errorf("with its ports free again: %v", err)
	}
}

func TestStartFailsWhenDataDirIsInUse(t *testing.T) {
	d := sharedDemo(t)
	written := []string{"raft.db", "archive.db", "archive.db-wal", "archive.db-shm"} // Even an idle node writes these files.
	before := hashFiles(t, d.dir, written...)
	runMoniker(t, d.env, "demo", "--dir", d.dir).Want(t, 1,
		fmt.Sprintf("moniker: %s is in use by a running demo (pid %d).\n  Stop it with Ctrl-C there, or use another directory: --dir OTHER\n", d.dir, d.main.Pid()))
	for n, pid := range d.pids() {
		runMoniker(t, d.env, "serve", "--dir", d.path(n)).Want(t, 1,
			fmt.Sprintf("moniker: %s is in use by a running node (pid %d).\n", d.path(n), pid))
	}
	assertFilesUnchanged(t, before, hashFiles(t, d.dir, written...))
	rig.Eventually(t, waitTimeout, "all three go on", func() bool {
		return strings.Contains(d.runAdmin(t, "status").Want(t, 0).Out, "quorum yes, 3 of 3 voters up")
	})
}

func TestStartFailsWhenDataDirIsCorrupt(t *testing.T) {
	d := startDemo(t)
	d.stop(t, syscall.SIGINT)
	garbage := []byte(strings.Repeat("this is no database. ", 2000))
	cut := func(data []byte) []byte { return data[:len(data)/2] }
	flip := func(data []byte) []byte {
		out := append([]byte{}, data...)
		out[len(out)/2] ^= 0x11
		return out
	}
	// Each case damages a file of n2. The demo prints the reason after "n2 ended while it was starting".
	for _, c := range []struct {
		name, file string
		damage     func([]byte) []byte // returns the damaged content; if nil, the file is deleted instead
		want       string
		touched    string // a file that the failed start changes
	}{
		{"record cut", "node.json", cut, "node.json is damaged", ""},
		{"record of another kind", "node.json", func([]byte) []byte { return []byte(`{"name": 7}`) }, "node.json is damaged", ""},
		{"store is garbage", "raft.db", func([]byte) []byte { return garbage }, "raft.db is damaged", ""},
		{"store is empty", "raft.db", func([]byte) []byte { return nil }, "raft.db has lost its data", "raft.db"}, // The database initializes an empty file.
		{"store is gone", "raft.db", nil, "raft.db has lost its data", ""},
		{"node key cut", "node.key", cut, "node.key is damaged", ""},
		{"node key gone", "node.key", nil, "node.key is damaged: it is missing", ""},
		{"node key flipped", "node.key", flip, "node.key is damaged", ""},
		{"certificate cut", "node.crt", cut, "node.crt is damaged", ""},
		{"CA key cut", "ca.key", cut, "ca.key is damaged", ""},
		{"host key cut", "ssh_host_key", cut, "ssh_host_key is damaged", ""},
		{"host key gone", "ssh_host_key", nil, "ssh_host_key is damaged: it is missing", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			path := d.path("n2", c.file)
			original, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			if c.damage == nil {
				err = os.Remove(path)
			} else {
				err = os.WriteFile(path, c.damage(original), 0o600)
			}
			if err != nil {
				t.Fatal(err)
			}
			before := hashFiles(t, d.path("n2"), c.touched)
			runMoniker(t, d.env, "serve", "--dir", d.path("n2")).Want(t, 1, "moniker: "+d.path("n2")+string(filepath.Separator)+c.want)
			assertFilesUnchanged(t, before, hashFiles(t, d.path("n2"), c.touched))
			runMoniker(t, d.env, "demo", "--dir", d.dir).Want(t, 1, "moniker: ", d.path("n2")+string(filepath.Separator)+c.want)
			assertFilesUnchanged(t, before, hashFiles(t, d.path("n2"), c.touched))
			if pids := d.pids(); len(pids) > 0 {
				t.Errorf("these were left running: %v", pids)
			}
			if err := os.WriteFile(path, original, 0o600); err != nil {
				t.Fatal(err)
			}
		})
	}
	t.Run("plan cut", func(t *testing.T) {
		path := d.path("demo.json")
		original, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, cut(original), 0o600); err != nil {
			t.Fatal(err)
		}
		before := hashFiles(t, d.dir)
		runMoniker(t, d.env, "demo", "--dir", d.dir).Want(t, 1, "moniker: "+path+" is damaged")
		assertFilesUnchanged(t, before, hashFiles(t, d.dir))
		if err := os.WriteFile(path, original, 0o600); err != nil {
			t.Fatal(err)
		}
	})
	t.Run("undone", func(t *testing.T) {
		if err := d.start(); err != nil {
			t.Fatal(err)
		}
		d.awaitConvergence(t)
	})
}

// occupyPort occupies a port until the test ends.
func occupyPort(t *testing.T, port int) net.Listener {
	t.Helper()
	l, err := net.Listen("tcp", net.JoinHostPort("127.0.0.1", strconv.Itoa(port)))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return l
}

// hashFiles returns the size and hash of each file in dir. It omits the files that every start changes and the files
// named in skip.
func hashFiles(t *testing.T, dir string, skip ...string) map[string]string {
	t.Helper()
	skip = append(skip, "lock", "log", "stderr", "admin.sock")
	sums := map[string]string{}
	err := filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() || slices.Contains(skip, e.Name()) || !e.Type().IsRegular() {
			return err
		}
		data, err := os.ReadFile(path)
		sums[path] = fmt.Sprintf("%d bytes, %x", len(data), sha256.Sum256(data))
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return sums
}

func assertFilesUnchanged(t *testing.T, before, after map[string]string) {
	t.Helper()
	for path, sum := range before {
		if after[path] != sum {
			t.Errorf("%s was %s, and is %s", path, sum, cmp.Or(after[path], "gone"))
		}
	}
	for path := range after {
		if _, was := before[path]; !was {
			t.Errorf("%s is new", path)
		}
	}
}
