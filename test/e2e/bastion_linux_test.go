package e2e

import (
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"moniker/test/support/ports"
	"moniker/test/support/rig"
)

const bastionPassphrase = "open sesame"

// bastion is an sshd on loopback that allows only port forwarding. It accepts two keys, "plain" and the
// passphrase-protected "locked".
type bastion struct {
	*rig.Process
	dir, port string
}

func startBastion(t *testing.T) *bastion {
	t.Helper()
	requireSSHD(t)
	rig.RequireTools(t, "pgrep")
	dir := rig.SocketDir(t)
	b, address := &bastion{dir: dir}, ports.FreeAddr(t)
	_, b.port, _ = net.SplitHostPort(address)
	keygen(t, dir+"/host")
	keygen(t, dir+"/plain")
	run(t, os.Environ(), "", "ssh-keygen", "-t", "ed25519", "-a", "1", "-N", bastionPassphrase, "-f", dir+"/locked").Want(t, 0)
	config := b.writeFile(t, "sshd_config", "ListenAddress "+address, "HostKey "+dir+"/host", "PidFile none", "StrictModes no",
		"AuthorizedKeysFile "+dir+"/plain.pub "+dir+"/locked.pub", "AuthenticationMethods publickey", "MaxSessions 0", "PermitOpen 127.0.0.1:*")
	var err error
	b.Process, err = spawn(sshdPath, os.Environ(), "-D", "-e", "-f", config)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(b.Kill)
	b.Err.Await(t, "Server listening")
	return b
}

func (b *bastion) writeFile(t *testing.T, name string, lines ...string) (path string) {
	t.Helper()
	path = filepath.Join(b.dir, name)
	if err := os.WriteFile(path, []byte(strings.Join(lines, "\n")+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// writeSSHConfig writes an ssh_config and returns its path. The file contains the given lines, the aliases "bastion"
// and "outer" for the sshd, and the demo's nodes.
func (b *bastion) writeSSHConfig(t *testing.T, d *demoCluster, key string, lines ...string) string {
	t.Helper()
	return b.writeFile(t, "ssh_config", append(lines, "Host bastion outer", "HostName 127.0.0.1", "Port "+b.port, "IdentityFile "+b.dir+"/"+key,
		"UserKnownHostsFile "+b.dir+"/known_hosts", "Host n1 n2 n3", "Include "+d.path("ssh_config"))...)
}

func (b *bastion) loginCount() int { return strings.Count(b.Err.String(), "Accepted publickey") }

// awaitProxies waits until exactly n ssh processes are forwarding through the bastion.
func (b *bastion) awaitProxies(t *testing.T, n int) {
	t.Helper()
	rig.Eventually(t, waitTimeout, fmt.Sprint(n, " proxies run"), func() bool {
		return len(strings.Fields(run(t, os.Environ(), "", "pgrep", "-f", "^ssh .*"+b.dir).Out)) == n
	})
}

// startChatUntilPassphrasePrompt starts `moniker chat` for alice, accepts the bastion's host key, and waits for the
// passphrase prompt.
func startChatUntilPassphrasePrompt(t *testing.T, d *demoCluster, config, nodes string) *terminal {
	t.Helper()
	const width = 120 // fits ssh's error after the hint in the status row
	alice := newTerminalOfWidth(t, width, "alice", d.env, program, "chat", "-F", config, "alice@"+nodes)
	alice.waitFor("continue connecting", waitTimeout)
	alice.typeKeys("yes\r")
	alice.waitFor("Enter passphrase", waitTimeout)
	return alice
}

func TestBastionPromptsOnlyOnceAcrossFailover(t *testing.T) {
	for hops, jump := range []string{"bastion", "outer,bastion"} {
		t.Run(fmt.Sprint(hops+1, " hops"), func(t *testing.T) { // a comma in the name would split the path in GORACE
			d, b := startDemo(t), startBastion(t)
			_, page, _ := strings.Cut(readRepoFile(t, "docs/connect.md"), "```ssh_config\n")
			page, _, _ = strings.Cut(page, "```")
			page = strings.NewReplacer("chat", "n", "~/.ssh", b.dir, "ProxyJump bastion", "ProxyJump "+jump).Replace(page)
			config := b.writeSSHConfig(t, d, "locked", page, "Host outer", "IdentityFile "+b.dir+"/plain")
			t.Cleanup(func() {
				sockets, _ := filepath.Glob(b.dir + "/control-*")
				for _, socket := range sockets {
					run(t, d.env, "", "ssh", "-F", config, "-S", socket, "-O", "exit", "bastion")
				}
			})
			bob, alice := d.logIn(t, "bob", "n3"), startChatUntilPassphrasePrompt(t, d, config, "n1")
			alice.typeKeys(bastionPassphrase + "\r")
			alice.waitFor("#lobby alice>", waitTimeout)
			alice.typeKeys("all else ")
			d.kill(t, "n1", syscall.SIGKILL)
			alice.typeKeys("is down\r")
			bob.waitForMessage("alice", "all else is down", waitTimeout)
			b.awaitProxies(t, hops+1)
			alice.typeKeys("/quit\r")
			if exit := alice.waitForExit(); exit != exitOK || b.loginCount() != hops+1 || bob.transcriptContains(bastionPassphrase) {
				t.Errorf("exit status %d:\n%s\n%s", exit, alice.screenText(), &b.Err)
			}
			b.awaitProxies(t, 0) // The outer hop of the shared connection exits when the terminal closes.
		})
	}
}

func TestReconnectDoesNotPromptForBastionPassphrase(t *testing.T) {
	d, b := startDemo(t), startBastion(t)
	config := b.writeSSHConfig(t, d, "locked", "Host n1", "ProxyCommand ssh -F "+b.dir+"/ssh_config -W %h:%p bastion")
	bob, alice := d.logIn(t, "bob", "n3"), startChatUntilPassphrasePrompt(t, d, config, "n1")
	alice.typeKeys(bastionPassphrase + "\r")
	alice.waitFor("#lobby alice>", waitTimeout)
	d.kill(t, "n1", syscall.SIGKILL)
	alice.waitFor("reconnecting: n1: ProxyCommand: ", waitTimeout)
	alice.waitFor("Permission denied", waitTimeout)
	alice.typeKeys("for the chat\r")
	alice.waitFor("unsent  for the chat", waitTimeout)
	run(t, d.env, "", "ssh-keygen", "-p", "-P", bastionPassphrase, "-N", "", "-f", b.dir+"/locked").Want(t, 0)
	bob.waitForMessage("alice", "for the chat", waitTimeout)
	alice.typeKeys("/quit\r")
	if exit := alice.waitForExit(); exit != exitOK || strings.Count(alice.transcript(), "Enter passphrase") != 1 {
		t.Errorf("exit status %d:\n%s", exit, alice.transcript())
	}
	b.awaitProxies(t, 0)
}

func TestHalfTypedBastionPassphraseStaysOutOfChatWhenAnotherNodeAnswers(t *testing.T) {
	d, b := startDemo(t), startBastion(t)
	d.kill(t, "n2", syscall.SIGSTOP) // n2 needs no bastion, so on a busy machine it would answer before the prompt
	alice := startChatUntilPassphrasePrompt(t, d, b.writeSSHConfig(t, d, "locked", "Host n1", "ProxyJump outer,bastion", "ConnectTimeout 5"), "n1,n2")
	alice.typeKeys("open ")
	d.kill(t, "n2", syscall.SIGCONT)
	alice.waitFor("Press Enter", waitTimeout)
	b.awaitProxies(t, 0)
	alice.typeKeys("sesame\r")
	alice.waitFor("#lobby alice>", waitTimeout)
	alice.sendLine("hello")
	alice.waitForMessage("alice", "hello", waitTimeout)
	if alice.transcriptContains("alice  open") || alice.transcriptContains("alice  sesame") {
		t.Errorf("the chat has a part of the passphrase:\n%s", alice.screenText())
	}
}

func TestChatClientSkipsUnresponsiveNodeBehindBastion(t *testing.T) {
	d, b := startDemo(t), startBastion(t)
	silent, err := net.Listen("tcp", ports.FreeAddr(t))
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	config := b.writeSSHConfig(t, d, "plain", "Host 127.0.0.1", "ConnectTimeout 2", "Host 127.0.0.1 n2", "ProxyJump bastion",
		"Host bastion", "StrictHostKeyChecking accept-new")
	alice := newTerminal(t, "alice", d.env, program, "chat", "-F", config, "alice@"+silent.Addr().String()+",n2")
	alice.waitFor("#lobby alice>", waitTimeout)
	b.awaitProxies(t, 1)
}

func TestIRCAndWebhookFailOverThroughBastion(t *testing.T) {
	d, b := startDemo(t), startBastion(t)
	jump := "Host n1\nProxyJump outer,bastion"
	config, address := b.writeSSHConfig(t, d, "plain", jump), ports.FreeAddr(t)
	line := []string{"webhook", "alerts@n1", "-F", config, "-i", d.keyPath(t, "alerts"),
		"--room", "lobby", "--listen", address, "--secret-file", b.dir + "/secret"}
	runMoniker(t, d.env, line...).Want(t, 1, "n1: ProxyJump: Host key verification failed")

	b.writeSSHConfig(t, d, "plain", jump, "Host bastion outer", "StrictHostKeyChecking accept-new")
	hook := d.launchAndAwaitOutput(t, "Listening on", append([]string{program}, line...)...)
	secret, _ := os.ReadFile(b.dir + "/secret")
	irc, in := startPiped(t, rig.Command(d.env, program, "irc", "--stdio", "-F", config, "alice@n1"))
	t.Cleanup(irc.Kill)
	fmt.Fprint(in, "NICK alice\r\nUSER alice 0 * :alice\r\nJOIN #lobby\r\n")
	irc.Out.Await(t, " 366 ")
	d.kill(t, "n1", syscall.SIGKILL)
	rig.Eventually(t, waitTimeout, "the webhook posts", func() bool {
		return postJSON("http://"+address+"/"+strings.TrimSpace(string(secret)), `{"text":"n1 is down"}`) == http.StatusOK
	})
	irc.Out.Await(t, "n1 is down")
	b.awaitProxies(t, 4)
	hook.Kill()
	if err := interrupt(irc); err != nil {
		t.Error(err)
	}
	b.awaitProxies(t, 0)
}
