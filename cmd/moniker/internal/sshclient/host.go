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

// host has the configuration of a node before it is dialled. It does not change.
type host struct {
	target     target
	typed      string // HOST or HOST:PORT, as the user wrote it
	config     config
	configFile string // of -F, or ""

	name string // of the machine
	port string
	user string
	home string // the folder that ~ stands for

	keys        []string // the files of IdentityFile
	certs       []string // the files of CertificateFile
	agent       string   // its socket; "" for none
	userFiles   []string // with host keys; new ones are added to the first
	globalFiles []string // with host keys

	unread  string   // the user's ssh_config, if there is one and no OpenSSH
	voucher *voucher // nil unless another node has named this one
}

// config is the output of ssh -G: the values of each option, whose name is in lower case.
type config map[string][]string

// name returns the value of an option for which "none" is a name like any other.
func (c config) name(option string) string {
	if values := c[option]; len(values) > 0 {
		return values[0]
	}
	return ""
}

// get returns the value of an option, or "" if it has none.
func (c config) get(option string) string {
	if value := c.name(option); value != "none" {
		return value
	}
	return ""
}

// on and off report whether an option is set so. ssh -G prints some as yes or no, and others as true or false.
func (c config) on(option string) bool  { return c.get(option) == "yes" || c.get(option) == "true" }
func (c config) off(option string) bool { return c.get(option) == "no" || c.get(option) == "false" }

// allows reports whether an option with a list of algorithms has one of these. An option that is not set allows all.
func (c config) allows(option string, names ...string) bool {
	list := c.get(option)
	return list == "" || slices.ContainsFunc(names, func(name string) bool { return matchList(list, name) })
}

// withoutOpenSSH returns the configuration that is used where ssh is not installed.
func withoutOpenSSH(t target, o Options) config {
	c := config{
		"hostname": {t.name}, "port": {cmp.Or(t.port, sshPort)}, "user": {cmp.Or(t.user, localUser())},
		"userknownhostsfile": {"~/.ssh/known_hosts ~/.ssh/known_hosts2"}, "globalknownhostsfile": {globalHosts + " " + globalHosts + "2"},
		"stricthostkeychecking": {"ask"}, "updatehostkeys": {"yes"},
	}
	if o.Key == "" { // not in the order of ssh, because users of 0.2.0 would get another key, and so be another user
		c["identityfile"] = []string{"~/.ssh/id_ed25519", "~/.ssh/id_ecdsa", "~/.ssh/id_rsa"}
	}
	return c
}

// look finds out what is known of a node.
func look(t target, o Options) (*host, error) {
	home, _ := os.UserHomeDir()
	ssh, err := exec.LookPath("ssh")
	if err != nil {
		if o.Config != "" {
			return nil, cli.Failf("Install it, or leave -F out.", "Only OpenSSH can read %s, and it is not installed.", cli.Path(o.Config))
		}
		h, err := newHost(t, withoutOpenSSH(t, o), "", home)
		if path := expandHome(userConfig, home); err == nil && exists(path) {
			h.unread = path
		}
		return h, err
	}
	c, err := askOpenSSH(ssh, t, o)
	if err != nil {
		return nil, err
	}
	if me, err := user.Current(); err == nil {
		home = cmp.Or(me.HomeDir, home) // ssh does not read $HOME
	}
	return newHost(t, c, o.Config, home)
}

// askOpenSSH runs ssh -G.
func askOpenSSH(ssh string, t target, o Options) (config, error) {
	args := []string{"-G", "-T"}
	for _, option := range [][2]string{{"-F", o.Config}, {"-p", t.port}, {"-l", t.user}} {
		if option[1] != "" {
			args = append(args, option[:]...)
		}
	}
	if o.Key != "" {
		args = append(args, "-o", "IdentityFile=none") // as with ssh -i, the usual files are left out
	}
	var errs bytes.Buffer
	cmd := exec.Command(ssh, append(args, t.name)...)
	cmd.Stderr = &errs
	out, err := cmd.Output()
	if err != nil {
		var failed *exec.ExitError
		if !errors.As(err, &failed) {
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

// newHost expands the paths that ssh -G prints as they are written.
func newHost(t target, c config, configFile, home string) (*host, error) {
	h := &host{target: t, typed: t.name, config: c, configFile: configFile, name: c.name("hostname"), port: c.get("port"), user: c.name("user"), home: home}
	if t.port != "" {
		h.typed = net.JoinHostPort(t.name, t.port)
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

// named returns the host of the user's list whose configuration applies.
func (h *host) named() *host {
	if h.voucher != nil {
		return h.voucher.host
	}
	return h
}

// address returns where to connect to.
func (h *host) address() string { return net.JoinHostPort(h.name, h.port) }

func (h *host) sameAddress(o *host) bool { return h.address() == o.address() }

// alias returns HostKeyAlias, or "".
func (h *host) alias() string { return h.config.name("hostkeyalias") }

// knownAs returns the name under which known_hosts has the host's key.
func (h *host) knownAs() string { return strings.ToLower(cmp.Or(h.alias(), withPort(h.name, h.port))) }

// withPort returns a name and a port as known_hosts has them.
func withPort(name, port string) string {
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
