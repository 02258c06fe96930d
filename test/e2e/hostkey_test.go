package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"moniker/test/support/rig"
)

// sshUser is a user with a separate home directory, who reaches each node by its port and without a HostKeyAlias.
type sshUser struct {
	t          *testing.T
	d          *demoCluster
	name, home string
}

// newSSHUser creates a user and logs that user in to each of the given nodes. The user's ssh_config sets the path of
// known_hosts, because ssh ignores $HOME. It also enables UpdateHostKeys, which ssh turns off by default when that
// path is set.
func (d *demoCluster) newSSHUser(t *testing.T, name string, nodes ...int) sshUser {
	t.Helper()
	u := sshUser{t, d, name, t.TempDir()}
	config := fmt.Sprintf("User %s\nIdentityFile %s\nUserKnownHostsFile %s/.ssh/known_hosts\nUpdateHostKeys yes\nHashKnownHosts yes\n"+
		"StrictHostKeyChecking accept-new\nGlobalKnownHostsFile /dev/null\nIdentitiesOnly yes\nIdentityAgent none\n", name, d.keyPath(t, name), u.home)
	if err := os.Mkdir(filepath.Join(u.home, ".ssh"), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(u.home, "config"), []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, node := range nodes {
		u.run(node, "send", "lobby", "hello").Want(t, exitOK)
	}
	return u
}

// args returns the arguments that connect ssh or `moniker chat` to a node. Nodes are numbered from 1.
func (u sshUser) args(node int) []string {
	return []string{"-F", filepath.Join(u.home, "config"), "-p", strconv.Itoa(u.d.port + node - 1), "127.0.0.1"}
}

func (u sshUser) run(node int, command ...string) rig.Result {
	u.t.Helper()
	return run(u.t, u.d.env, "", "ssh", append(u.args(node), command...)...)
}

// logIn runs the given client in a terminal and waits for the chat prompt.
func (u sshUser) logIn(node int, client ...string) *terminal {
	u.t.Helper()
	p := newTerminal(u.t, u.name, u.d.env, append(client, u.args(node)...)...)
	p.waitFor("#lobby "+u.name+">", waitTimeout)
	return p
}

var addHostKeyCommand = regexp.MustCompile(`(?m)^sed .*`)

// quitAndAssertNoHostKeyNotice ends the session and checks that it never showed the command for adding a host key.
func (p *terminal) quitAndAssertNoHostKeyNotice() {
	p.t.Helper()
	p.runStep(commandStep{"/hostkey " + p.name, `\[done\]`}) // This round trip ensures that the node has received the client's earlier requests.
	p.sendLine("/quit")
	if exit := p.waitForExit(); exit != exitOK || p.transcriptContains("sed -i") {
		p.t.Errorf("%s has the exit status %d and was shown\n%s", p.name, exit, p.transcript())
	}
}

func TestHostKeyRotationWorksWithRealSSHClients(t *testing.T) {
	d := startDemo(t)
	var (
		two    = d.newSSHUser(t, "two", 1, 2)
		one    = d.newSSHUser(t, "one", 1)
		script = d.newSSHUser(t, "script", 1)
		absent = d.newSSHUser(t, "absent", 1)
		stays  = d.newSSHUser(t, "stays", 1)
		chat   = d.newSSHUser(t, "chat", 3)
	)
	wantPending := func(want ...string) {
		t.Helper()
		var got []string
		rig.WaitUntil(waitTimeout, func() bool {
			got = nil
			for _, p := range runAdminJSON[[]map[string]any](t, d, "n1", "hostkey", "pending") {
				got = append(got, fmt.Sprint(p["nick"]))
			}
			return slices.Equal(got, want)
		})
		shown := d.mustAdmin(t, "n1", "hostkey", "show").Out
		if !slices.Equal(got, want) || !strings.Contains(shown, fmt.Sprintf("Of 6 users in the last 30 days, %d have", len(want))) {
			t.Fatalf("%v are pending, want %v:\n%s", got, want, shown)
		}
	}
	open, chatClient := stays.logIn(1, "ssh"), chat.logIn(3, program, "chat")

	d.mustAdmin(t, "n1", "hostkey", "rotate")
	open.waitForMatch(0, `sed -i`, waitTimeout)
	wantPending("absent", "one", "script", "stays", "two")

	script.run(1, "help").Want(t, exitOK)
	one.logIn(1, "ssh").quitAndAssertNoHostKeyNotice()
	wantPending("absent", "stays", "two")
	one.logIn(1, "ssh").quitAndAssertNoHostKeyNotice() // This time ssh already knows the new key.
	failedOver := one.logIn(2, "ssh")                  // For this node, ssh records only the old key.
	failedOver.waitForMatch(0, `sed -i`, waitTimeout)
	failedOver.sendLine("/quit")
	failedOver.waitForExit()

	narrow := d.startTmuxPane(t, "two", 44, 50, two.args(1))
	var command string
	rig.Eventually(t, waitTimeout, "the user of two nodes is told", func() bool {
		command = addHostKeyCommand.FindString(narrow.capture("-J")) // Join wrapped lines, as copying a selection does.
		return strings.Contains(command, "known_hosts")
	})
	wantPending("absent", "stays", "two")
	if added := run(t, append(slices.Clip(d.env), "HOME="+two.home), "", "sh", "-c", command).Want(t, 0).Out; strings.Count(added, "\n") != 2 {
		t.Fatalf("%s prints\n%s", command, added)
	}
	narrow.typeText("/hostkey done\r")
	wantPending("absent", "stays")
	two.logIn(2, "ssh").quitAndAssertNoHostKeyNotice()

	d.mustAdmin(t, "n1", "hostkey", "rotate", "--finish").Want(t, exitOK, "2 have not learned", "absent")
	for _, r := range []rig.Result{two.run(1, "help"), two.run(2, "help"), one.run(1, "help"), script.run(1, "help")} {
		r.Want(t, exitOK)
	}
	absent.run(1, "help").Want(t, 255, "HOST IDENTIFICATION HAS CHANGED")
	lines := regexp.MustCompile(`(?m)^.* ssh-ed25519 .*`).FindAllString(d.mustAdmin(t, "n1", "hostkey", "show").Out, -1)
	if err := os.WriteFile(filepath.Join(absent.home, ".ssh", "known_hosts"), []byte(strings.Join(lines, "\n")+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	absent.run(2, "-o", "StrictHostKeyChecking=yes", "help").Want(t, exitOK)

	d.kill(t, "n3", syscall.SIGKILL)
	chatClient.sendLine("at another node")
	open.waitForMessage("chat", "at another node", waitTimeout)
	chatClient.quitAndAssertNoHostKeyNotice()
}
