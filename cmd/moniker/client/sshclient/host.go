package sshclient

import (
	"bytes"
	"cmp"
	"errors"
	"net"
	"os"
	"os/exec"
	"os/user"
	"slices"
	"strings"

	"moniker/cmd/moniker/cli"
)

const (
	sshPort    = "22"
	userConfig = "~/.ssh/config"
)

// host holds the resolved SSH configuration for one node. It is immutable.
type host struct {
	target     target
	label      string // HOST or HOST:PORT, as the user wrote it
	config     config
	configFile string // the file given with -F, or ""

	name string // the resolved HostName
	port string
	user string
	home string // the directory that ~ expands to

	keys        []string // IdentityFile paths
	certs       []string // CertificateFile paths
	agent       string   // the SSH agent's socket, or "" for no agent
	userFiles   []string // the user's known_hosts files; new keys are added to the first
	globalFiles []string // the system-wide known_hosts files

	ignoredConfig string         // the path of the user's ssh_config if it is ignored because OpenSSH is not installed
	hasOwnRoute   bool           // the host was learned, and ssh_config gives it a HostName or a proxy
	referrer      *referringNode // the node that reported this host's address; nil for a host given on the command line
}

// config is the parsed output of ssh -G. It maps each lower-case option name to its values.
type config map[string][]string

// getRaw returns the first value of an option, without treating "none" as unset.
func (c config) getRaw(option string) string {
	if values := c[option]; len(values) > 0 {
		return values[0]
	}
	return ""
}

// get returns the value of an option, or "" if it is unset or "none".
func (c config) get(option string) string {
	if value := c.getRaw(option); value != "none" {
		return value
	}
	return ""
}

// list returns the items of a comma-separated option, or nil if it is unset.
func (c config) list(option string) []string {
	if c[option] == nil {
		return nil
	}
	return strings.Split(c.getRaw(option), ",")
}

// isOn and isOff report whether a boolean option is enabled or disabled. ssh -G prints some options as yes or no, and
// others as true or false.
func (c config) isOn(option string) bool  { return c.get(option) == "yes" || c.get(option) == "true" }
func (c config) isOff(option string) bool { return c.get(option) == "no" || c.get(option) == "false" }

// allows reports whether the algorithm list in an option includes any of the given names. An unset option allows
// every algorithm.
func (c config) allows(option string, names ...string) bool {
	list := c.get(option)
	return list == "" || slices.ContainsFunc(names, func(name string) bool { return matchList(list, name) })
}

// fallbackConfig returns the configuration to use when OpenSSH is not installed.
func fallbackConfig(t target, o Options) config {
	c := config{
		"hostname": {t.name}, "port": {cmp.Or(t.port, sshPort)}, "user": {cmp.Or(t.user, localUser())},
		"userknownhostsfile": {"~/.ssh/known_hosts ~/.ssh/known_hosts2"}, "globalknownhostsfile": {globalHosts + " " + globalHosts + "2"},
		"stricthostkeychecking": {"ask"}, "updatehostkeys": {"yes"},
	}
	if o.Key() == "" { // this is not OpenSSH's order, and it must not change, because a user with several keys would then log in as another user
		c["identityfile"] = []string{"~/.ssh/id_ed25519", "~/.ssh/id_ecdsa", "~/.ssh/id_rsa", "~/.ssh/id_mldsa44_ed25519"}
	}
	return c
}

// resolveHost determines a node's SSH configuration, using ssh -G if OpenSSH is installed.
func resolveHost(t target, o Options) (*host, error) {
	home, _ := os.UserHomeDir()
	ssh, err := exec.LookPath("ssh")
	if err != nil {
		if o.Config != "" {
			return nil, cli.Failf("Install it, or leave -F out.", "Only OpenSSH can read %s, and it is not installed.", cli.Path(o.Config))
		}
		if len(o.sshArgs()) > 0 {
			return nil, cli.Failf("Install it, or leave them out.", "-o, -J, -4 and -6 need OpenSSH, and it is not installed.")
		}
		h, err := newHost(t, fallbackConfig(t, o), "", home)
		if path := expandHome(userConfig, home); err == nil && fileExists(path) {
			h.ignoredConfig = path
		}
		return h, err
	}
	c, err := queryOpenSSHConfig(ssh, t, o)
	if err != nil {
		return nil, err
	}
	for _, option := range commandLineOptions {
		if !o.sets(option) {
			delete(c, option)
		}
	}
	if me, err := user.Current(); err == nil {
		home = cmp.Or(me.HomeDir, home) // prefer the home directory from the user database, because OpenSSH ignores $HOME
	}
	return newHost(t, c, o.Config, home)
}

// queryOpenSSHConfig runs ssh -G for a target and parses the output.
func queryOpenSSHConfig(ssh string, t target, o Options) (config, error) {
	args := []string{"-G", "-T"}
	for _, option := range [][2]string{{"-F", o.Config}, {"-p", t.port}, {"-l", t.user}} {
		if option[1] != "" {
			args = append(args, option[:]...)
		}
	}
	if o.Key() != "" {
		args = append(args, "-o", "IdentityFile=none") // as with ssh -i, skip the default key files
	}
	args = append(args, o.sshArgs()...)
	var errs bytes.Buffer
	cmd := exec.Command(ssh, append(args, t.name)...)
	cmd.Stderr = &errs
	out, err := cmd.Output()
	if err != nil {
		if _, ok := errors.AsType[*exec.ExitError](err); !ok {
			return nil, cli.Failf("", "ssh cannot be run: %s.", err)
		}
		return nil, cli.Failf(strings.TrimSpace(errs.String()), "ssh cannot read its configuration.")
	}
	c := config{}
	for line := range strings.Lines(string(out)) {
		option, value, _ := strings.Cut(strings.TrimRight(line, "\r\n"), " ")
		option = strings.ToLower(option)
		c[option] = append(c[option], value)
	}
	return c, nil
}

// newHost builds a host from its configuration. It expands the paths that ssh -G prints unexpanded.
func newHost(t target, c config, configFile, home string) (*host, error) {
	h := &host{target: t, label: t.name, config: c, configFile: configFile, name: c.getRaw("hostname"), port: c.get("port"), user: c.getRaw("user"), home: home}
	if t.port != "" {
		h.label = net.JoinHostPort(t.name, t.port)
	}
	var err error
	if h.keys, err = h.expandPaths("IdentityFile"); err != nil {
		return nil, err
	}
	if h.certs, err = h.expandPaths("CertificateFile"); err != nil {
		return nil, err
	}
	h.userFiles = splitPaths(c.get("userknownhostsfile"), home)
	h.globalFiles = splitPaths(c.get("globalknownhostsfile"), home)
	switch agent := c.get("identityagent"); {
	case c["identityagent"] == nil || agent == "SSH_AUTH_SOCK":
		h.agent = cmp.Or(os.Getenv("SSH_AUTH_SOCK"), defaultAgent)
	case strings.HasPrefix(agent, "$"):
		h.agent = os.Getenv(strings.Trim(agent, "${}"))
	default:
		h.agent = expandHome(agent, home)
	}
	return h, nil
}

// configuredHost returns the command-line host whose configuration applies to h. That is h itself unless h was
// learned from another node.
func (h *host) configuredHost() *host {
	if h.referrer != nil {
		return h.referrer.host
	}
	return h
}

// network returns the network to dial, according to AddressFamily.
func (h *host) network() string {
	switch h.config.get("addressfamily") {
	case "inet":
		return "tcp4"
	case "inet6":
		return "tcp6"
	}
	return "tcp"
}

// address returns the host:port to dial.
func (h *host) address() string { return net.JoinHostPort(h.name, h.port) }

func (h *host) hasSameAddress(o *host) bool { return h.address() == o.address() }

// hostKeyAlias returns the value of the HostKeyAlias option, or "".
func (h *host) hostKeyAlias() string { return h.config.getRaw("hostkeyalias") }

// knownHostsName returns the name under which known_hosts lists the host's key.
func (h *host) knownHostsName() string {
	return strings.ToLower(cmp.Or(h.hostKeyAlias(), formatKnownHostsName(h.name, h.port)))
}

// formatKnownHostsName formats a host name and port in known_hosts syntax.
func formatKnownHostsName(name, port string) string {
	if port == sshPort {
		return name
	}
	return "[" + name + "]:" + port
}

// localUser returns the user's name on this machine, without a Windows domain.
func localUser() string {
	me, err := user.Current()
	if err != nil {
		return ""
	}
	return me.Username[strings.LastIndexByte(me.Username, '\\')+1:]
}
