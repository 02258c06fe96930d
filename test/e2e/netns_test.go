package e2e

import (
	"bufio"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"

	"moniker/test/rig"
)

// network is a simulated network: each machine is a network namespace, connected to a bridge in
// another namespace. Nothing is created in the namespace of the test, so several networks can
// exist side by side.
//
// Packets are dropped silently in the switch. ARP is never dropped, because an unknown neighbour
// would cause an error at once.
type network struct {
	prefix  string
	dir     string // deleted with the network
	janitor *exec.Cmd
	hold    io.Closer // the network exists while this is open

	mu    sync.Mutex
	ports int
}

// machine is a namespace with one address, on one port of the switch.
type machine struct {
	net  *network
	ns   string
	port string
	ip   string
	mac  string
}

// janitor waits for the end of its standard input, which is the end of the test even if that
// panics or is killed. Then it ends all processes in the namespaces whose names begin with $0, and
// deletes these namespaces and the folder $1.
const janitor = `trap '' INT TERM HUP; cat >/dev/null
for ns in $(ip netns list | cut -d' ' -f1); do
  case $ns in "$0"*) ;; *) continue ;; esac
  for pid in $(ip netns pids "$ns"); do kill -9 "$pid"; done
  ip netns del "$ns"
done
rm -rf "$1"`

const chaos = `table bridge chaos {
  set mute { type ifname; }
  set deaf { type ifname; }
  set cut { type ifname . ifname; }
  chain forward {
    type filter hook forward priority 0; policy accept;
    ether type arp accept
    iifname @mute drop
    oifname @deaf drop
    iifname . oifname @cut drop
  }
}
`

// newNetwork creates a network. It skips the test if that is not possible, and fails in CI.
func newNetwork(t *testing.T) *network {
	t.Helper()
	needsNetworks(t)
	n, err := openNetwork()
	if err != nil {
		rig.Unavailable(t, "no network namespaces: "+err.Error())
	}
	return n
}

func needsNetworks(t *testing.T) {
	t.Helper()
	rig.RequireTools(t, "ssh", "ssh-keygen", "sh", "ip", "nft")
	switch {
	case runtime.GOOS != "linux":
		rig.Unavailable(t, "network namespaces are Linux's")
	case os.Geteuid() != 0:
		rig.Unavailable(t, "network namespaces want root")
	}
}

func openNetwork() (*network, error) {
	salt := make([]byte, 4)
	rand.Read(salt)
	n := &network{prefix: "moniker-" + strconv.Itoa(os.Getpid()) + "-" + hex.EncodeToString(salt) + "-"}
	var err error
	if n.dir, err = os.MkdirTemp("", "e2e-"); err != nil {
		return nil, err
	}
	n.janitor = exec.Command("sh", "-c", janitor, n.prefix, n.dir)
	n.janitor.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if n.hold, err = n.janitor.StdinPipe(); err != nil {
		return nil, err
	}
	if err := n.janitor.Start(); err != nil {
		return nil, err
	}
	err = errors.Join(
		ip("netns", "add", n.sw()),
		ip("-n", n.sw(), "link", "set", "lo", "up"),
		ip("-n", n.sw(), "link", "add", "switch", "type", "bridge"),
		ip("-n", n.sw(), "link", "set", "switch", "up"),
		n.nft(chaos))
	if err != nil {
		return nil, errors.Join(err, n.close())
	}
	return n, nil
}

// close ends all processes on the network and removes it.
func (n *network) close() error {
	n.hold.Close()
	return n.janitor.Wait()
}

func (n *network) sw() string { return n.prefix + "switch" }

func (n *network) nft(rules string) error {
	cmd := exec.Command("ip", "netns", "exec", n.sw(), "nft", "-f", "-")
	cmd.Stdin = strings.NewReader(rules)
	if said, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("nft: %w: %s", err, said)
	}
	return nil
}

// ip runs the ip command.
func ip(args ...string) error {
	if said, err := exec.Command("ip", args...).CombinedOutput(); err != nil {
		return fmt.Errorf("ip %s: %w: %s", strings.Join(args, " "), err, said)
	}
	return nil
}

// machine adds a machine to the network.
func (n *network) machine(t *testing.T, name string) *machine {
	t.Helper()
	n.mu.Lock()
	n.ports++
	i := n.ports
	n.mu.Unlock()
	m := &machine{
		net: n, ns: fmt.Sprintf("%s%d-%s", n.prefix, i, name), port: "p" + strconv.Itoa(i),
		ip:  fmt.Sprintf("10.77.%d.%d", i/200, i%200+1),
		mac: fmt.Sprintf("02:00:00:00:%02x:%02x", i/200, i%200+1),
	}
	m.start(t)
	return m
}

func (m *machine) start(t *testing.T) {
	t.Helper()
	sw := m.net.sw()
	err := errors.Join(
		ip("netns", "add", m.ns),
		ip("-n", sw, "link", "add", m.port, "type", "veth", "peer", "name", "eth0", "address", m.mac, "netns", m.ns),
		ip("-n", sw, "link", "set", m.port, "master", "switch", "up"),
		ip("-n", m.ns, "link", "set", "lo", "up"),
		ip("-n", m.ns, "addr", "add", m.ip+"/16", "dev", "eth0"),
		ip("-n", m.ns, "link", "set", "eth0", "up"))
	if err != nil {
		t.Fatal(err)
	}
}

// on returns a command line that runs a command on the machine. The process id is the command's
// own, because ip replaces itself by it.
func (m *machine) on(command ...string) []string {
	return append([]string{"ip", "netns", "exec", m.ns}, command...)
}

// set adds elements to sets of the switch, or deletes them.
func (n *network) set(t *testing.T, how string, elements ...string) {
	t.Helper()
	var rules strings.Builder
	for _, e := range elements {
		set, ports, _ := strings.Cut(e, " ")
		fmt.Fprintf(&rules, "%s element bridge chaos %s { %s }\n", how, set, ports)
	}
	if err := n.nft(rules.String()); err != nil {
		t.Fatal(err)
	}
}

// sends, gets and between name the packets that lose can drop: those that a machine sends, those
// that it receives, and those between two machines.
func (m *machine) sends() string { return fmt.Sprintf("mute %q", m.port) }
func (m *machine) gets() string  { return fmt.Sprintf("deaf %q", m.port) }
func between(a, b *machine) []string {
	return []string{fmt.Sprintf("cut %q . %q", a.port, b.port), fmt.Sprintf("cut %q . %q", b.port, a.port)}
}

func (m *machine) lose(t *testing.T, what ...string) { t.Helper(); m.net.set(t, "add", what...) }
func (m *machine) heal(t *testing.T, what ...string) { t.Helper(); m.net.set(t, "delete", what...) }

// unplug disables the machine's own network device, which the machine notices. plug enables it
// again.
func (m *machine) unplug(t *testing.T) { t.Helper(); m.link(t, "down") }
func (m *machine) plug(t *testing.T)   { t.Helper(); m.link(t, "up") }

func (m *machine) link(t *testing.T, state string) {
	t.Helper()
	if err := ip("-n", m.ns, "link", "set", "eth0", state); err != nil {
		t.Fatal(err)
	}
}

// cutPower ends everything on the machine without the others noticing: first the network link,
// then processes and connections. start boots the machine at its old address.
func (m *machine) cutPower(t *testing.T) {
	t.Helper()
	if err := ip("-n", m.net.sw(), "link", "del", m.port); err != nil {
		t.Fatal(err)
	}
	said, err := exec.Command("ip", "netns", "pids", m.ns).Output()
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range strings.Fields(string(said)) {
		if pid, err := strconv.Atoi(f); err == nil {
			syscall.Kill(pid, syscall.SIGKILL)
		}
	}
	if err := ip("netns", "del", m.ns); err != nil {
		t.Fatal(err)
	}
}

// connections returns how many connections a process has open to a machine. Closed connections
// that the kernel still lists have no inode and do not count.
func connections(t *testing.T, pid int, to *machine) int {
	t.Helper()
	f, err := os.Open(fmt.Sprintf("/proc/%d/net/tcp", pid))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	a := net.ParseIP(to.ip).To4()
	remote := fmt.Sprintf("%02X%02X%02X%02X:", a[3], a[2], a[1], a[0]) // in little-endian order
	n := 0
	for rows := bufio.NewScanner(f); rows.Scan(); {
		const remoteAt, inodeAt = 2, 9
		if cols := strings.Fields(rows.Text()); len(cols) > inodeAt && strings.HasPrefix(cols[remoteAt], remote) && cols[inodeAt] != "0" {
			n++
		}
	}
	return n
}

func TestNetworkIsRemovedAfterTest(t *testing.T) {
	t.Parallel()
	n := newNetwork(t)
	a, b := n.machine(t, "a"), n.machine(t, "b")
	sleeper, err := spawn("ip", os.Environ(), a.on("sleep", "1000")[1:]...)
	if err != nil {
		t.Fatal(err)
	}
	listener, err := spawn("ip", os.Environ(), b.on("sleep", "1000")[1:]...)
	if err != nil {
		t.Fatal(err)
	}
	rig.Eventually(t, waitMax, "both run", func() bool {
		for m, c := range map[*machine]*rig.Process{a: sleeper, b: listener} {
			said, _ := exec.Command("ip", "netns", "pids", m.ns).Output()
			if strings.TrimSpace(string(said)) != strconv.Itoa(c.Pid()) {
				return false
			}
		}
		return true
	})
	if err := n.close(); err != nil {
		t.Error(err)
	}
	for _, c := range []*rig.Process{sleeper, listener} {
		if _, ok := c.Wait(waitMax); !ok {
			t.Errorf("process %d outlived its machine", c.Pid())
		}
	}
	said, err := exec.Command("ip", "netns", "list").Output()
	if err != nil || strings.Contains(string(said), n.prefix) {
		t.Errorf("%v, and there is still\n%s", err, said)
	}
	if _, err := os.Stat(n.dir); err == nil {
		t.Errorf("%s is still there", n.dir)
	}
}
