package e2e

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"moniker/test/support/ports"
	"moniker/test/support/rig"
)

// loadBalancedCluster reproduces the three-machine setup in docs/containers.md, with the first machine down. The other
// two nodes listen on 127.0.0.2 and 127.0.0.3, and trust PROXY headers from 127.0.0.1.
type loadBalancedCluster struct {
	*demoCluster
	ssh, peer, metrics string // the port numbers that the nodes listen on
}

func startLoadBalancedCluster(t *testing.T) *loadBalancedCluster {
	d := prepareDemo(t)
	rig.RequireTools(t, "haproxy")
	port := ports.Free(t)
	b := &loadBalancedCluster{demoCluster: d, ssh: strconv.Itoa(port), metrics: strconv.Itoa(port + 1), peer: strconv.Itoa(port + ports.PeerOffset)}
	serve := func(name, host string, more ...string) {
		n := d.node(name)
		n.SSH, n.Peer = host+":"+b.ssh, host+":"+b.peer
		n.Flags = []string{"--metrics", host + ":" + b.metrics, "--proxy-from", "127.0.0.1", "--advertise-ssh", "chat.example.org:2222"}
		n.Start(t, more...)
	}
	serve("n2", "127.0.0.2", "--init", "--init-wait", "0")
	d.node("n2").AllowAnyKey(t)
	serve("n3", "127.0.0.3", d.joinFlags(t, "n2")...)
	return b
}

// startHAProxy runs HAProxy on host with the configuration from docs/containers.md. changes holds pairs of old and new
// strings to replace in the configuration.
func (b *loadBalancedCluster) startHAProxy(t *testing.T, host string, changes ...string) {
	t.Helper()
	page, _ := os.ReadFile(filepath.Join("..", "..", "docs", "containers.md"))
	block := regexp.MustCompile("(?s)```haproxy\n(.*?)```").FindSubmatch(page)
	if block == nil {
		t.Fatal("the manual has no configuration for HAProxy")
	}
	changes = append(changes, "bind :", "bind "+host+":", "10.0.0.", "127.0.0.", "2222", b.ssh, "7202", b.metrics)
	file := filepath.Join(t.TempDir(), "haproxy.cfg")
	if err := os.WriteFile(file, []byte(strings.NewReplacer(changes...).Replace(string(block[1]))), 0o600); err != nil {
		t.Fatal(err)
	}
	p, err := spawn("haproxy", b.env, "-db", "-f", file)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.Kill)
	rig.Eventually(t, waitTimeout, "HAProxy listens", func() bool {
		if p.Ended() {
			t.Fatalf("HAProxy has ended:\n%s", p.Err.String())
		}
		c, err := net.Dial("tcp", host+":"+b.ssh)
		return err == nil && c.Close() == nil
	})
}

// sshCommandLine returns the ssh command line that connects a user to host from the given source address.
func (b *loadBalancedCluster) sshCommandLine(t *testing.T, name, from, host string, more ...string) []string {
	return append([]string{
		"ssh", "-F", "none", "-i", b.keyPath(t, name), "-o", "IdentitiesOnly=yes", "-o", "IdentityAgent=none", "-o", "StrictHostKeyChecking=no",
		"-o", "UserKnownHostsFile=/dev/null", "-b", from, "-p", b.ssh, name + "@" + host,
	}, more...)
}

func (b *loadBalancedCluster) logInFrom(t *testing.T, name, from, host string) *terminal {
	t.Helper()
	p := newTerminal(t, name, b.env, b.sshCommandLine(t, name, from, host)...)
	p.waitFor("#lobby "+name+">", waitTimeout)
	return p
}

func (b *loadBalancedCluster) execFrom(t *testing.T, name, from, host string, command ...string) rig.Result {
	t.Helper()
	return run(t, b.env, "", "ssh", b.sshCommandLine(t, name, from, host, command...)[1:]...)
}

func (b *loadBalancedCluster) readNodeLogs() (all string) {
	for _, name := range []string{"n2", "n3"} {
		log, _ := os.ReadFile(b.path(name, "log"))
		all += string(log)
	}
	return all
}

func TestClientAddressesArePreservedBehindHAProxy(t *testing.T) {
	b := startLoadBalancedCluster(t)
	b.mustAdmin(t, "n2", "operator", "add", b.keyPath(t, "olga")+".pub").Want(t, exitOK)
	for i, protocol := range []string{"send-proxy", "send-proxy-v2"} {
		host, from := fmt.Sprintf("127.0.9.%d", i+1), fmt.Sprintf("127.0.%d.", i+1)
		good, bad := fmt.Sprint("carol", i), fmt.Sprint("mallory", i)
		b.startHAProxy(t, host, "send-proxy-v2", protocol)
		carol, mallory := b.logInFrom(t, good, from+"1", host), b.logInFrom(t, bad, from+"2", host)
		b.mustAdmin(t, "n2", "session", "list").Want(t, exitOK, from+"1", from+"2")
		b.execFrom(t, "olga", from+"3", host, "admin", "ban", "add", bad, "--address").Want(t, exitOK, from+"2/32 is banned. No other user")
		mallory.waitFor("banned", waitTimeout)
		b.mustAdmin(t, "n2", "audit").Want(t, exitOK, from+"3")
		rig.Eventually(t, waitTimeout, "a new key does not help", func() bool {
			return strings.Contains(b.execFrom(t, "eve", from+"2", host, "who").Err, "which is your network, is banned")
		})
		carol.sendLine("still here")
		carol.waitForMessage(good, "still here", waitTimeout)
	}

	// This load balancer sends its health checks to the SSH port, with a PROXY header.
	b.startHAProxy(t, "127.0.9.3", "option httpchk GET /readyz", "", " port 7202", "")
	b.execFrom(t, "dave", "127.0.3.1", "127.0.9.3", "who").Want(t, exitOK)
	if log := b.readNodeLogs(); strings.Contains(log, "PROXY") {
		t.Errorf("a header was refused:\n%s", log)
	}

	b.startHAProxy(t, "127.0.9.4", "send-proxy-v2", "")
	b.execFrom(t, "dave", "127.0.3.1", "127.0.9.4", "who").Want(t, 255, "needs a PROXY header from this address")
	b.startHAProxy(t, "127.0.9.5", "send-proxy-v2", "send-proxy-v2 source 127.0.9.5")
	b.execFrom(t, "dave", "127.0.3.1", "127.0.9.5", "who").Want(t, 255, "takes no PROXY header from this address")
	rig.Eventually(t, waitTimeout, "both refusals are logged", func() bool {
		return strings.Contains(b.readNodeLogs(), "it sent no PROXY header") && strings.Contains(b.readNodeLogs(), "from=127.0.9.5:")
	})

	dave := b.logInFrom(t, "dave", "127.0.3.1", "127.0.0.3") // This connection bypasses the load balancer.
	if err := interrupt(b.node("n3").Process); err != nil {
		t.Fatal(err)
	}
	dave.waitFor("ssh -p 2222 dave@chat.example.org", waitTimeout)
}
