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

	"moniker/test/support/rig"
)

// network is a simulated network: each machine is a network namespace, connected to a bridge in
// another namespace. Nothing is created in the namespace of the test, so several networks can
// exist side by side.
//
// The switch drops packets silently. It never drops ARP, because a failed neighbour lookup would give the sender an
// immediate error.
type network struct {
	prefix       string
	dir          string // temporary directory that is deleted with the network
	janitor      *exec.Cmd
	janitorStdin io.Closer // closing it removes the network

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

// janitorScript waits for EOF on its stdin, which arrives even if the test panics or is killed. It then kills all
// processes in the namespaces whose names begin with $0, and deletes those namespaces and the directory $1.
const janitorScript = `trap '' INT TERM HUP; cat >/dev/null
for ns in $(ip netns list | cut -d' ' -f1); do
  case $ns in "$0"*) ;; *) continue ;; esac
  for pid in $(ip netns pids "$ns"); do kill -9 "$pid"; done
  ip netns del "$ns"
done
rm -rf "$1"`

const packetDropRuleset = `table bridge chaos {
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

// newNetwork creates a network. If network namespaces are unavailable, it skips the test, or fails the test in CI.
func newNetwork(t *testing.T) *network {
	t.Helper()
	requireNetworkNamespaces(t)
	n, err := openNetwork()
	if err != nil {
		rig.SkipUnavailable(t, "no network namespaces: "+err.Error())
	}
	return n
}

func requireNetworkNamespaces(t *testing.T) {
	t.Helper()
	rig.RequireTools(t, "ssh", "ssh-keygen", "sh", "ip", "nft")
	switch {
	case runtime.GOOS != "linux":
		rig.SkipUnavailable(t, "network namespaces are Linux's")
	case os.Geteuid() != 0:
		rig.SkipUnavailable(t, "network namespaces want root")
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
	n.janitor = exec.Command("sh", "-c", janitorScript, n.prefix, n.dir)
	n.janitor.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if n.janitorStdin, err = n.janitor.StdinPipe(); err != nil {
		return nil, err
	}
	if err := n.janitor.Start(); err != nil {
		return nil, err
	}
	err = errors.Join(
		runIP("netns", "add", n.switchNamespace()),
		runIP("-n", n.switchNamespace(), "link", "set", "lo", "up"),
		runIP("-n", n.switchNamespace(), "link", "add", "switch", "type", "bridge"),
		runIP("-n", n.switchNamespace(), "link", "set", "switch", "up"),
		n.runNFT(packetDropRuleset))
	if err != nil {
		return nil, errors.Join(err, n.close())
	}
	return n, nil
}

// close ends all processes on the network and removes it.
func (n *network) close() error {
	n.janitorStdin.Close()
	return n.janitor.Wait()
}

func (n *network) switchNamespace() string { return n.prefix + "switch" }

func (n *network) runNFT(rules string) error {
	cmd := exec.Command("ip", "netns", "exec", n.switchNamespace(), "nft", "-f", "-")
	cmd.Stdin = strings.NewReader(rules)
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("nft: %w: %s", err, out)
	}
	return nil
}

// runIP runs the ip command.
func runIP(args ...string) error {
	if out, err := exec.Command("ip", args...).CombinedOutput(); err != nil {
		return fmt.Errorf("ip %s: %w: %s", strings.Join(args, " "), err, out)
	}
	return nil
}

// addMachine adds a machine to the network.
func (n *network) addMachine(t *testing.T, name string) *machine {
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
	sw := m.net.switchNamespace()
	err := errors.Join(
		runIP("netns", "add", m.ns),
		runIP("-n", sw, "link", "add", m.port, "type", "veth", "peer", "name", "eth0", "address", m.mac, "netns", m.ns),
		runIP("-n", sw, "link", "set", m.port, "master", "switch", "up"),
		runIP("-n", m.ns, "link", "set", "lo", "up"),
		runIP("-n", m.ns, "addr", "add", m.ip+"/16", "dev", "eth0"),
		runIP("-n", m.ns, "link", "set", "eth0", "up"))
	if err != nil {
		t.Fatal(err)
	}
}

// wrapCommand returns a command line that runs the given command in the machine's network namespace. The wrapper, `ip
// netns exec`, replaces itself with the command, so the process ID that the caller sees is the command's.
func (m *machine) wrapCommand(command ...string) []string {
	return append([]string{"ip", "netns", "exec", m.ns}, command...)
}

// updateDropRules changes the nftables sets that determine which packets the switch drops. op is "add" or "delete".
func (n *network) updateDropRules(t *testing.T, op string, elements ...string) {
	t.Helper()
	var rules strings.Builder
	for _, e := range elements {
		set, ports, _ := strings.Cut(e, " ")
		fmt.Fprintf(&rules, "%s element bridge chaos %s { %s }\n", op, set, ports)
	}
	if err := n.runNFT(rules.String()); err != nil {
		t.Fatal(err)
	}
}

// outboundRule returns the drop rule for the packets that the machine sends.
func (m *machine) outboundRule() string { return fmt.Sprintf("mute %q", m.port) }
func (m *machine) inboundRule() string  { return fmt.Sprintf("deaf %q", m.port) }

// partitionRules returns the drop rules for all packets between two machines.
func partitionRules(a, b *machine) []string {
	return []string{fmt.Sprintf("cut %q . %q", a.port, b.port), fmt.Sprintf("cut %q . %q", b.port, a.port)}
}

func (m *machine) addDropRules(t *testing.T, rules ...string) {
	t.Helper()
	m.net.updateDropRules(t, "add", rules...)
}
func (m *machine) removeDropRules(t *testing.T, rules ...string) {
	t.Helper()
	m.net.updateDropRules(t, "delete", rules...)
}

// unplug takes the machine's network interface down. Unlike packet loss, this is visible to the machine. plug brings
// the interface up again.
func (m *machine) unplug(t *testing.T) { t.Helper(); m.setLinkState(t, "down") }
func (m *machine) plug(t *testing.T)   { t.Helper(); m.setLinkState(t, "up") }

func (m *machine) setLinkState(t *testing.T, state string) {
	t.Helper()
	if err := runIP("-n", m.ns, "link", "set", "eth0", state); err != nil {
		t.Fatal(err)
	}
}

// cutPower simulates a power failure. It removes the network link before killing the machine's processes, so that
// peers do not see the connections close. Call start to boot the machine again at its old address.
func (m *machine) cutPower(t *testing.T) {
	t.Helper()
	if err := runIP("-n", m.net.switchNamespace(), "link", "del", m.port); err != nil {
		t.Fatal(err)
	}
	out, err := exec.Command("ip", "netns", "pids", m.ns).Output()
	if err != nil {
		t.Fatal(err)
	}
	for f := range strings.FieldsSeq(string(out)) {
		if pid, err := strconv.Atoi(f); err == nil {
			syscall.Kill(pid, syscall.SIGKILL)
		}
	}
	if err := runIP("netns", "del", m.ns); err != nil {
		t.Fatal(err)
	}
}

// countConnections returns how many connections a process has open to a machine. The kernel still lists recently
// closed connections, but without an inode, so countConnections skips entries that have none.
func countConnections(t *testing.T, pid int, to *machine) int {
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

func TestClosingNetworkRemovesItsNamespacesAndProcesses(t *testing.T) {
	t.Parallel()
	n := newNetwork(t)
	a, b := n.addMachine(t, "a"), n.addMachine(t, "b")
	sleeper, err := spawn("ip", os.Environ(), a.wrapCommand("sleep", "1000")[1:]...)
	if err != nil {
		t.Fatal(err)
	}
	listener, err := spawn("ip", os.Environ(), b.wrapCommand("sleep", "1000")[1:]...)
	if err != nil {
		t.Fatal(err)
	}
	rig.Eventually(t, waitTimeout, "both run", func() bool {
		for m, c := range map[*machine]*rig.Process{a: sleeper, b: listener} {
			out, _ := exec.Command("ip", "netns", "pids", m.ns).Output()
			if strings.TrimSpace(string(out)) != strconv.Itoa(c.Pid()) {
				return false
			}
		}
		return true
	})
	if err := n.close(); err != nil {
		t.Error(err)
	}
	for _, c := range []*rig.Process{sleeper, listener} {
		if _, ok := c.Wait(waitTimeout); !ok {
			t.Errorf("process %d outlived its machine", c.Pid())
		}
	}
	out, err := exec.Command("ip", "netns", "list").Output()
	if err != nil || strings.Contains(string(out), n.prefix) {
		t.Errorf("%v, and there is still\n%s", err, out)
	}
	if _, err := os.Stat(n.dir); err == nil {
		t.Errorf("%s is still there", n.dir)
	}
}
