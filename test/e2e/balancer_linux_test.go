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

	"moniker/test/ports"
	"moniker/test/rig"
)

// balanced is two nodes that list 127.0.0.1 in --proxy-from. They listen on 127.0.0.2 and 127.0.0.3, and
// stand for the second and third machine of the manual. The first machine is down.
type balanced struct {
	*demo
	ssh, peer, metrics string // ports
	running            []*rig.Process
}

func startBalanced(t *testing.T) *balanced {
	d := unstartedDemo(t)
	rig.RequireTools(t, "haproxy")
	port := ports.Free(t)
	b := &balanced{demo: d, ssh: strconv.Itoa(port), metrics: strconv.Itoa(port + 1), peer: strconv.Itoa(port + ports.Offset)}
	serve := func(name, host string, more ...string) {
		b.running = append(b.running, d.startNode(t, name+" is ready", append([]string{
			program, "serve", "--dir", d.path(name), "--name", name, "--ssh", host + ":" + b.ssh, "--peer", host + ":" + b.peer,
			"--metrics", host + ":" + b.metrics, "--proxy-from", "127.0.0.1", "--advertise-ssh", "chat.example.org:2222",
		}, more...)...))
	}
	serve("n2", "127.0.0.2", "--init", "--init-wait", "0")
	token := filepath.Join(d.base, "token")
	if err := os.WriteFile(token, []byte(d.change(t, "n2", "token", "create").Want(t, exitDone).Out), 0o600); err != nil {
		t.Fatal(err)
	}
	serve("n3", "127.0.0.3", "--join", "127.0.0.2:"+b.peer, "--token", "@"+token)
	return b
}

// haproxy runs the manual's configuration at an address, with the given replacements.
func (b *balanced) haproxy(t *testing.T, host string, changes ...string) {
	t.Helper()
	page, _ := os.ReadFile(filepath.Join("..", "..", "docs", "deploy.md"))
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
	rig.Eventually(t, waitMax, "HAProxy listens", func() bool {
		if p.Ended() {
			t.Fatalf("HAProxy has ended:\n%s", p.Err.String())
		}
		c, err := net.Dial("tcp", host+":"+b.ssh)
		return err == nil && c.Close() == nil
	})
}

// login returns the command line by which a user connects from an address to a host.
func (b *balanced) login(t *testing.T, name, from, host string, more ...string) []string {
	return append([]string{
		"ssh", "-F", "none", "-i", b.key(t, name), "-o", "IdentitiesOnly=yes", "-o", "IdentityAgent=none", "-o", "StrictHostKeyChecking=no",
		"-o", "UserKnownHostsFile=/dev/null", "-b", from, "-p", b.ssh, name + "@" + host,
	}, more...)
}

func (b *balanced) enters(t *testing.T, name, from, host string) *terminal {
	t.Helper()
	p := newPerson(t, name, b.env, b.login(t, name, from, host)...)
	p.waitFor("#lobby "+name+">", waitMax)
	return p
}

func (b *balanced) runs(t *testing.T, name, from, host string, command ...string) rig.Result {
	t.Helper()
	return run(t, b.env, "", "ssh", b.login(t, name, from, host, command...)[1:]...)
}

func (b *balanced) logged() (all string) {
	for _, name := range []string{"n2", "n3"} {
		log, _ := os.ReadFile(b.path(name, "log"))
		all += string(log)
	}
	return all
}

func TestUsersKeepTheirAddressesBehindHAProxy(t *testing.T) {
	b := startBalanced(t)
	b.change(t, "n2", "operator", "add", b.key(t, "olga")+".pub").Want(t, exitDone)
	for i, protocol := range []string{"send-proxy", "send-proxy-v2"} {
		host, from := fmt.Sprintf("127.0.9.%d", i+1), fmt.Sprintf("127.0.%d.", i+1)
		good, bad := fmt.Sprint("carol", i), fmt.Sprint("mallory", i)
		b.haproxy(t, host, "send-proxy-v2", protocol)
		carol, mallory := b.enters(t, good, from+"1", host), b.enters(t, bad, from+"2", host)
		b.change(t, "n2", "session", "list").Want(t, exitDone, from+"1", from+"2")
		b.runs(t, "olga", from+"3", host, "admin", "ban", "add", bad, "--address").Want(t, exitDone, from+"2/32 is banned. No other user")
		mallory.waitFor("banned", waitMax)
		b.change(t, "n2", "audit").Want(t, exitDone, from+"3")
		rig.Eventually(t, waitMax, "a new key does not help", func() bool {
			return strings.Contains(b.runs(t, "eve", from+"2", host, "who").Err, "which is your network, is banned")
		})
		carol.say("still here")
		carol.hears(good, "still here", waitMax)
	}

	// This balancer checks the port for users, with a header.
	b.haproxy(t, "127.0.9.3", "option httpchk GET /readyz", "", " port 7202", "")
	b.runs(t, "dave", "127.0.3.1", "127.0.9.3", "who").Want(t, exitDone)
	if log := b.logged(); strings.Contains(log, "PROXY") {
		t.Errorf("a header was refused:\n%s", log)
	}

	b.haproxy(t, "127.0.9.4", "send-proxy-v2", "")
	b.runs(t, "dave", "127.0.3.1", "127.0.9.4", "who").Want(t, 255, "needs a PROXY header from this address")
	b.haproxy(t, "127.0.9.5", "send-proxy-v2", "send-proxy-v2 source 127.0.9.5")
	b.runs(t, "dave", "127.0.3.1", "127.0.9.5", "who").Want(t, 255, "takes no PROXY header from this address")
	rig.Eventually(t, waitMax, "both refusals are logged", func() bool {
		return strings.Contains(b.logged(), "it sent no PROXY header") && strings.Contains(b.logged(), "from=127.0.9.5:")
	})

	dave := b.enters(t, "dave", "127.0.3.1", "127.0.0.3") // past the balancer
	if err := interrupt(b.running[1]); err != nil {
		t.Fatal(err)
	}
	dave.waitFor("ssh -p 2222 dave@chat.example.org", waitMax)
}
