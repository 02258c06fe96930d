package e2e

import (
	"flag"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"moniker/test/support/ports"
	"moniker/test/support/rig"
)

var stallLength = flag.Duration("stall", 12*time.Second, "how long all file systems stay frozen; the default outlasts a lease")

// freezableCluster has nodes that each run on a file system of their own.
type freezableCluster struct {
	*demoCluster
	all     []*rig.Node
	metrics map[*rig.Node]string
	systemd map[*rig.Node]*rig.Output // what each node has sent to systemd's socket
}

func startFreezableCluster(t *testing.T, nodes int) *freezableCluster {
	t.Helper()
	rig.RequireTools(t, "mkfs.ext4", "mount", "fsfreeze")
	c := &freezableCluster{demoCluster: prepareDemo(t), metrics: map[*rig.Node]string{}, systemd: map[*rig.Node]*rig.Output{}}
	for _, name := range nodeNames()[:nodes] {
		n := &rig.Node{
			Name: name, Dir: filepath.Join(c.mountImage(t, name), "data"), SSH: ports.FreeAddr(t), Peer: ports.FreeAddr(t),
			Program: program, Timeout: waitTimeout,
		}
		c.metrics[n] = ports.FreeAddr(t)
		n.Flags = []string{"--metrics", c.metrics[n], "--backup-dir", "off"}
		n.Env = append(c.listenAsSystemd(t, n), c.env...)
		if len(c.all) == 0 {
			n.Start(t, "--init")
			n.AllowAnyKey(t)
		} else {
			n.Start(t, c.all[0].JoinFlags(t, c.all[0].CreateToken(t))...)
		}
		c.all = append(c.all, n)
	}
	c.awaitAllServing(t)
	return c
}

// mountImage mounts a new file system, and returns its mount point.
func (c *freezableCluster) mountImage(t *testing.T, name string) string {
	t.Helper()
	dir := filepath.Join(c.base, name)
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	run(t, c.env, "", "mkfs.ext4", "-q", dir+".img", "1G").Want(t, exitOK)
	if r := run(t, c.env, "", "mount", "-o", "loop", dir+".img", dir); r.Exit != exitOK {
		rig.SkipUnavailable(t, "only root can mount an image: "+r.Err)
	}
	t.Cleanup(func() {
		if err := syscall.Unmount(dir, syscall.MNT_DETACH); err != nil {
			t.Error(err)
		}
	})
	return dir
}

// listenAsSystemd returns the environment with which the node sends its status and its watchdog pings to the test.
func (c *freezableCluster) listenAsSystemd(t *testing.T, n *rig.Node) (env []string) {
	t.Helper()
	addr := &net.UnixAddr{Name: "@moniker-notify-" + n.SSH}
	socket, err := net.ListenUnixgram("unixgram", addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { socket.Close() })
	c.systemd[n] = new(rig.Output)
	go io.Copy(c.systemd[n], socket)
	return []string{"NOTIFY_SOCKET=" + addr.Name, "WATCHDOG_USEC=3000000"}
}

// freeze freezes the file systems of the nodes until thaw is called or the test ends.
//
// It first waits for the archives to be written. A freeze within such a write can pause the whole process, because
// SQLite then touches a mapped file. That loses nothing, but the node cannot name its disk.
func (c *freezableCluster) freeze(t *testing.T, nodes ...*rig.Node) (thaw func()) {
	t.Helper()
	for _, n := range nodes {
		n.RetryAdmin(t, "room", "export", "lobby")
	}
	fsfreeze := func(option string) {
		for _, n := range nodes {
			run(t, c.env, "", "fsfreeze", option, filepath.Dir(n.Dir)).Want(t, exitOK)
		}
	}
	thaw = sync.OnceFunc(func() { fsfreeze("--unfreeze") })
	t.Cleanup(thaw)
	fsfreeze("--freeze")
	return thaw
}

func (c *freezableCluster) awaitAllServing(t *testing.T) {
	t.Helper()
	want := fmt.Sprintf("quorum yes, %d of %[1]d voters up", len(c.all))
	rig.Eventually(t, waitTimeout, want, func() bool { return strings.Contains(c.all[0].Admin(t, "status").Out, want) })
}

// connect logs a user in at a node with the given client, which is ssh or `moniker chat`.
func (c *freezableCluster) connect(t *testing.T, name string, n *rig.Node, client ...string) *terminal {
	t.Helper()
	host, port, _ := net.SplitHostPort(n.SSH)
	config := filepath.Join(c.base, name+".config")
	text := fmt.Sprintf("Port %s\nIdentityFile %s\nStrictHostKeyChecking accept-new\nUserKnownHostsFile %s.hosts\n", port, c.keyPath(t, name), config)
	if err := os.WriteFile(config, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	p := newTerminal(t, name, c.env, append(client, "-F", config, name+"@"+host)...)
	p.waitFor("#lobby "+name+">", waitTimeout)
	return p
}

// page returns a page of the node's metrics port.
func (c *freezableCluster) page(t *testing.T, n *rig.Node, path string) string {
	t.Helper()
	response, err := (&http.Client{Timeout: waitTimeout}).Get("http://" + c.metrics[n] + path)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		t.Fatal(err)
	}
	return string(body)
}

func TestFrozenLeaderDelaysOtherNodesOnlyBriefly(t *testing.T) {
	c := startFreezableCluster(t, 3)
	stalled, healthy := c.all[0], c.all[1]
	alice, bob := c.connect(t, "alice", stalled, program, "chat"), c.connect(t, "bob", healthy, "ssh")
	// A node that leads again within ten minutes falls silent only after 5 s.
	for i, maxWait := range []time.Duration{3 * time.Second, 6500 * time.Millisecond} {
		healthy.RetryAdmin(t, "node", "lead", stalled.Name)
		thaw := c.freeze(t, stalled)
		line := fmt.Sprint("during stall ", i)
		alice.sendLine(line)
		bob.sendLine(line)
		bob.waitFor("bob  "+line, maxWait)
		bob.waitFor("alice  "+line, waitTimeout) // her client has left the stalled node
		healthy.Admin(t, "status", "--strict").Want(t, exitDegraded, "the disk of n1 is stalled")
		thaw()
		c.awaitAllServing(t)
	}
}

func TestNodesOutliveFrozenFileSystems(t *testing.T) {
	t.Parallel()
	for _, nodes := range []int{1, 3} {
		t.Run(fmt.Sprint(nodes), func(t *testing.T) {
			c := startFreezableCluster(t, nodes)
			n := c.all[0]
			alice, bob := c.connect(t, "alice", n, "ssh"), c.connect(t, "bob", c.all[nodes-1], program, "chat")
			alice.sendLine("said before")
			bob.waitFor("alice  said before", waitTimeout)
			token := func() string { return mustFindInOutput(t, n.RetryAdmin(t, "nick", "list", "--json"), `"token":[^,]+`) }
			before := token()

			thaw := c.freeze(t, c.all...)
			alice.sendLine("said during")
			bob.sendLine("also during")
			alice.waitFor("The disk of n1 is stalled. What you type waits here, unsent.", waitTimeout)
			for _, sent := range c.systemd {
				sent.Write([]byte("frozen"))
			}
			for _, sent := range c.systemd {
				rig.Eventually(t, *stallLength+waitTimeout, "the watchdog is pinged once a second throughout the stall", func() bool {
					_, since, _ := strings.Cut(sent.String(), "frozen")
					return strings.Count(since, "WATCHDOG=1") >= int(stallLength.Seconds())
				})
			}
			alice.waitFor("n1 has waited for its disk for ", waitTimeout)
			n.Err.Await(t, "the disk is stalled")
			n.Admin(t, "status").Want(t, exitOK, "The disk of n1 has been stalled for ")
			mustFindInOutput(t, c.page(t, n, "/healthz"), "^ok")
			mustFindInOutput(t, c.page(t, n, "/readyz"), "the disk is stalled")
			mustFindInOutput(t, c.page(t, n, "/metrics"), "\nmoniker_disk_stalled_seconds_total [1-9]")

			thaw()
			c.awaitAllServing(t)
			alice.waitFor("The disk of n1 works again after ", waitTimeout)
			alice.waitFor("bob  also during", waitTimeout)
			bob.waitFor("alice  said during", waitTimeout)
			for _, each := range c.all {
				history := each.RetryAdmin(t, "room", "export", "lobby")
				for _, line := range []string{"said before", "said during", "also during"} {
					if strings.Count(history, line) != 1 {
						t.Errorf("%s should have %q once:\n%s", each.Name, line, history)
					}
				}
			}
			if after := token(); after != before {
				t.Errorf("alice had %s, and has %s", before, after)
			}
		})
	}
}
