package chat

import (
	"bytes"
	"errors"
	"net"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strings"

	"moniker/cmd/moniker/cli"
)

const sshPort = "22"

// host is what is known of a node before it is dialled.
type host struct {
	typed   string // as the user wrote it, without a name before it
	name    string // of the machine
	port    string
	user    string
	alias   string   // under which its key is known; "" if that is its address
	keys    []string // files
	only    bool     // of the agent's keys, only those in files count
	agent   string   // its socket; "" for none
	known   []string // files with host keys; new ones are added to the first
	hashed  bool     // names in that file are hashed
	frozen  bool     // its next key is not added to that file
	strict  string   // what to do with an unknown key: "yes", "ask" or "accept-new"
	proxied bool     // it can be reached only through another program
}

// address returns where to connect to.
func (h *host) address() string { return net.JoinHostPort(h.name, h.port) }

// knownAs returns the address under which the host's key is known.
func (h *host) knownAs() string {
	if h.alias != "" {
		return net.JoinHostPort(h.alias, sshPort)
	}
	return h.address()
}

// options are those of the command line.
type options struct {
	key    string // a file; may be empty
	config string // for ssh -F; may be empty
	print  bool
}

// parseHosts splits [USER@]HOST[:PORT],... into hosts with their ports, if they have one. Each
// host may repeat the user of the first.
func parseHosts(arg string) (user string, hosts [][2]string, err error) {
	first, _, _ := strings.Cut(arg, ",")
	if i := strings.LastIndexByte(first, '@'); i >= 0 {
		user = first[:i]
	}
	for typed := range strings.SplitSeq(arg, ",") {
		typed = strings.TrimPrefix(typed, user+"@")
		name, port := strings.Trim(typed, "[]"), ""
		if h, p, err := net.SplitHostPort(typed); err == nil {
			name, port = h, p
		}
		// A name that begins with - would be an option of ssh.
		if name == "" || strings.Contains(name, "@") ||
			strings.HasPrefix(name, "-") || strings.HasPrefix(user, "-") || strings.ContainsAny(user+name, " \t\r\n") {
			return "", nil, &cli.Error{Exit: cli.Usage, What: "This is no list of nodes: " + arg + ".", Do: "For example: moniker chat alice@chat1,chat2,chat3:2222"}
		}
		hosts = append(hosts, [2]string{name, port})
	}
	return user, hosts, nil
}

// look finds out what is known of a host.
func look(as, name, port string, o options) (host, error) {
	h := host{typed: name, name: name, port: port, user: as, agent: os.Getenv("SSH_AUTH_SOCK"), strict: "ask"}
	if port != "" {
		h.typed = net.JoinHostPort(name, port)
	}
	ssh, err := exec.LookPath("ssh")
	switch {
	case err == nil:
		if err := h.ask(ssh, o.config); err != nil {
			return h, err
		}
	case o.config != "":
		return h, cli.Failf("Install it, or leave -F out.", "Only OpenSSH can read %s, and it is not installed.", cli.Path(o.config))
	}
	h.fillIn()
	return h, nil
}

// ask applies the output of ssh -G.
func (h *host) ask(ssh, config string) error {
	args := []string{"-G"}
	if config != "" {
		args = append(args, "-F", config)
	}
	if h.port != "" {
		args = append(args, "-p", h.port)
	}
	if h.user != "" {
		args = append(args, "-l", h.user)
	}
	var errs bytes.Buffer
	cmd := exec.Command(ssh, append(args, h.name)...)
	cmd.Stderr = &errs
	out, err := cmd.Output()
	if err != nil {
		var failed *exec.ExitError
		if !errors.As(err, &failed) {
			return cli.Failf("", "ssh cannot be run: %s.", err)
		}
		return cli.Failf(strings.TrimSpace(errs.String()), "ssh cannot read its configuration.")
	}
	for line := range strings.Lines(string(out)) {
		option, value, _ := strings.Cut(strings.TrimSpace(line), " ")
		h.set(strings.ToLower(option), value)
	}
	return nil
}

func (h *host) set(option, value string) {
	switch option {
	case "hostname":
		h.name = value
	case "port":
		h.port = value
	case "user":
		h.user = value
	case "hostkeyalias":
		h.alias = value
	case "identityfile":
		h.keys = append(h.keys, value)
	case "identitiesonly":
		h.only = value == "yes"
	case "identityagent":
		switch name, isVariable := strings.CutPrefix(value, "$"); {
		case value == "none":
			h.agent = ""
		case isVariable:
			h.agent = os.Getenv(strings.Trim(name, "{}"))
		case value != "SSH_AUTH_SOCK":
			h.agent = value
		}
	case "userknownhostsfile":
		h.known = append(strings.Fields(value), h.known...)
	case "globalknownhostsfile":
		h.known = append(h.known, strings.Fields(value)...)
	case "hashknownhosts":
		h.hashed = value == "yes"
	case "updatehostkeys":
		h.frozen = value != "true" && value != "yes"
	case "stricthostkeychecking":
		switch value {
		case "yes", "true":
			h.strict = "yes"
		case "no", "off", "false", "accept-new":
			h.strict = "accept-new"
		}
	case "proxycommand", "proxyjump":
		h.proxied = h.proxied || value != "none"
	}
}

// fillIn adds what ssh -G did not print, and the paths that it leaves to its caller.
func (h *host) fillIn() {
	home, _ := os.UserHomeDir()
	if h.port == "" {
		h.port = sshPort
	}
	if h.user == "" {
		if me, err := user.Current(); err == nil {
			h.user = me.Username[strings.LastIndexByte(me.Username, '\\')+1:] // without a Windows domain
		}
	}
	if h.keys == nil {
		h.keys = []string{"~/.ssh/id_ed25519", "~/.ssh/id_ecdsa", "~/.ssh/id_rsa"}
	}
	if h.known == nil {
		h.known = []string{"~/.ssh/known_hosts"}
	}
	tokens := strings.NewReplacer("%%", "%", "%d", home, "%h", h.name, "%p", h.port, "%r", h.user)
	for _, paths := range [][]string{h.keys, h.known} {
		for i, p := range paths {
			if rest, ok := strings.CutPrefix(p, "~/"); ok {
				p = filepath.Join(home, rest)
			}
			paths[i] = tokens.Replace(p)
		}
	}
	if rest, ok := strings.CutPrefix(h.agent, "~/"); ok {
		h.agent = filepath.Join(home, rest)
	}
}
