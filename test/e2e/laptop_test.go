package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"moniker/test/support/rig"
)

const sshdPath = "/usr/sbin/sshd"

// operatorPublicKey is the file of alice's own key on an operatorLaptop.
const operatorPublicKey = ".ssh/work.pub"

// operatorConfig is alice's ~/.ssh/config. MACHINES stands for the names of the nodes' machines.
const operatorConfig = `Include work.conf
StrictHostKeyChecking accept-new

Host MACHINES
  ProxyJump bastion

Host *
  IdentityFile ~/.ssh/work
`

// operatorInclude is the file that operatorConfig includes. A login to a node fails if the Include is lost.
const operatorInclude = `Host bastion
  HostName BASTION
  User root

Host prod
  HostName 192.0.2.9
`

// operatorLaptop is the machine of the operator alice, with a home directory as operators have it. Her agent holds her
// key, and "Host *" names that key too. Her configuration begins with an Include. She reaches the nodes only through
// a bastion.
//
// The methods run, start and shellCommandLine run ssh, moniker and scripts as alice. Her key is not in the team until a
// test passes operatorPublicKey to addToTeam.
type operatorLaptop struct {
	*namedHost
	machines []string // the names in the block for the bastion
}

// newOperatorLaptop turns the host h into alice's laptop, and starts an sshd on the host bastion.
func newOperatorLaptop(h, bastion *namedHost, nodes ...*namedHost) *operatorLaptop {
	h.t.Helper()
	l := &operatorLaptop{namedHost: h}
	for _, node := range nodes {
		l.machines = append(l.machines, node.name)
		h.machine.addDropRules(h.t, partitionRules(h.machine, node.machine)...)
	}
	h.writeFile("passwd", "alice:x:0:0::"+h.home+":/bin/sh\n")
	h.writeFile(".ssh/config", l.ownConfig(l.machines))
	h.writeFile(".ssh/work.conf", strings.Replace(operatorInclude, "BASTION", bastion.machine.ip, 1))
	h.run("rm .ssh/id_ed25519 "+defaultPublicKey, "").Want(h.t, exitOK)
	keygen(h.t, filepath.Join(h.home, ".ssh", "work"))

	env := h.demo.startAgent(h.t)
	h.variables = append(h.variables, env[len(env)-1]) // SSH_AUTH_SOCK
	h.run("ssh-add .ssh/work", "").Want(h.t, exitOK)

	bastion.startSSHD(filepath.Join(h.home, operatorPublicKey))
	h.run("ssh bastion true", "").Want(h.t, exitOK) // She knows its host key.
	return l
}

// ownConfig returns alice's configuration without a card. The given hosts are reached through the bastion.
func (l *operatorLaptop) ownConfig(hosts []string) string {
	return strings.Replace(operatorConfig, "MACHINES", strings.Join(hosts, " "), 1)
}

// install puts a card at the top of alice's configuration, and adds its names to the block for the bastion. It replaces
// an earlier card, and any other change to the configuration.
func (l *operatorLaptop) install(c card) {
	l.t.Helper()
	paragraphs := strings.Split(string(c), "\n\n")
	config, knownHosts := paragraphs[0], paragraphs[1]
	names := strings.Split(strings.TrimPrefix(c.chatCommand(l.t), "moniker chat "), ",")
	l.writeFile(".ssh/config", config+"\n"+l.ownConfig(append(names, l.machines...)))
	l.writeFile(mustFindInOutput(l.t, knownHosts, `\.ssh/[^\s,]+`), knownHosts+"\n")
}

// installExampleBot builds one of the example bots, such as "remind", as a program in the home directory.
func (l *operatorLaptop) installExampleBot(name string) {
	l.t.Helper()
	built := rig.BuildForTest(l.t, "moniker/sshfront/bot/examples/"+name)
	if err := os.Symlink(built, filepath.Join(l.home, name)); err != nil {
		l.t.Fatal(err)
	}
}

// openTerminal runs a command in a terminal, and waits for alice's prompt.
func (l *operatorLaptop) openTerminal(command string) *terminal {
	l.t.Helper()
	term := newTerminal(l.t, "alice", l.demo.env, l.shellCommandLine(command)...)
	term.waitForPrompt("#lobby alice>")
	return term
}

// requireSSHD skips the test if sshd is missing, and creates what sshd needs.
func requireSSHD(t *testing.T) {
	t.Helper()
	rig.RequireTools(t, sshdPath)
	if os.Geteuid() == 0 { // An sshd that runs as root needs this directory for privilege separation.
		if err := os.MkdirAll("/run/sshd", 0o755); err != nil {
			t.Fatal(err)
		}
	}
}

// startSSHD starts the machine's own sshd on port 22. It gives the keys in a file a shell as root.
func (h *namedHost) startSSHD(authorizedKeys string) {
	h.t.Helper()
	requireSSHD(h.t)
	h.writeFile("passwd", "root:x:0:0::"+h.home+":/bin/sh\nsshd:x:65534:65534::/run/sshd:/bin/false\n")
	hostKey := filepath.Join(h.home, "sshd_key")
	keygen(h.t, hostKey)
	h.writeFile("sshd_config", "HostKey "+hostKey+"\nAuthorizedKeysFile "+authorizedKeys+
		"\nAuthenticationMethods publickey\nPidFile none\nStrictModes no\n")
	sshd, err := rig.Start(rig.Command(h.demo.env, h.shellCommandLine(sshdPath+" -D -e -f sshd_config")...))
	if err != nil {
		h.t.Fatal(err)
	}
	h.t.Cleanup(sshd.Kill)
	sshd.Err.Await(h.t, "Server listening")
}

// serverWithLaptop is a single server, and the laptop of its operator alice, who is in the team.
type serverWithLaptop struct {
	*testing.T
	server *namedHost
	laptop *operatorLaptop
}

func startServerWithLaptop(t *testing.T) serverWithLaptop {
	hosts := newNamedHosts(t, "chat1", "bastion", "laptop")
	s := serverWithLaptop{T: t, server: hosts[0], laptop: newOperatorLaptop(hosts[2], hosts[1], hosts[0])}
	s.server.start("moniker serve --init --init-wait 0 --advertise-ssh chat1:2222", " is ready")
	s.server.addToTeam("alice", s.laptop.namedHost, operatorPublicKey)
	s.admin("operator add alice")
	return s
}

// startServerWithCard also installs the card on the laptop, and lets alice join #lobby.
func startServerWithCard(t *testing.T) serverWithLaptop {
	s := startServerWithLaptop(t)
	s.installCard()
	s.laptop.run("ssh moniker-chat1 join lobby", "").Want(t, exitOK)
	return s
}

func (s serverWithLaptop) installCard() card {
	c := s.server.printCard("moniker admin card")
	s.laptop.install(c)
	return c
}

func (s serverWithLaptop) admin(command string) rig.Result {
	s.Helper()
	return s.server.run("moniker admin "+command, "").Want(s.T, exitOK)
}
