package sshclient

import (
	"cmp"
	"fmt"
	"net"
	"net/url"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"moniker/cmd/moniker/cli"
	"moniker/sshfront/text/lang"
)

// Nodes holds the nodes given on the command line and their SSH configuration.
type Nodes struct {
	Lang lang.Lang // language of the Dialer's prompts and warnings

	hosts       []*host
	options     Options
	key         string   // the absolute path of Options.Key
	earlierKeys []string // the absolute paths of the other values of -i
	config      string   // path of the user's ssh_config
}

// Resolve parses a comma-separated list of nodes and gets each node's configuration from OpenSSH. The returned errors
// are user-facing.
func Resolve(list string, o Options) (*Nodes, error) {
	targets, err := parseNodeList(list, o)
	if err != nil {
		return nil, err
	}
	if err := o.validate(); err != nil {
		return nil, err
	}
	n := &Nodes{options: o, config: userConfig}
	if o.Config != "" {
		n.config, _ = filepath.Abs(o.Config) // the error is ignored, because only SSHConfig uses the path
	}
	n.key, n.earlierKeys, err = o.keyPaths()
	if err != nil {
		return nil, err
	}
	for _, t := range targets {
		h, err := resolveHost(t, o)
		if err != nil {
			return nil, err
		}
		h.keys = slices.Concat(n.earlierKeys, h.keys)
		n.hosts = append(n.hosts, h)
	}
	return n, nil
}

// Names returns the node names as given on the command line. They can be passed to Dialer.Dial.
func (n *Nodes) Names() []string {
	var names []string
	for _, h := range n.hosts {
		names = append(names, h.label)
	}
	return names
}

// User returns the user name given on the command line, or "".
func (n *Nodes) User() string {
	if n.options.sets("User") {
		return n.hosts[0].user
	}
	return n.hosts[0].target.user
}

// Env returns the variables that SetEnv gives for the first node, as NAME=VALUE.
func (n *Nodes) Env() []string { return n.hosts[0].config["setenv"] }

// Destination returns the ssh arguments for connecting to the first node.
func (n *Nodes) Destination() string {
	h := n.hosts[0]
	if h.target.port != "" {
		return "-p " + h.port + " " + h.user + "@" + h.target.name
	}
	return h.user + "@" + h.target.name
}

// target is a node as given on the command line. The user and port may be empty.
type target struct{ user, name, port string }

// parseNodeList parses NODE,NODE,... into targets that all have the same user. Duplicates are dropped.
func parseNodeList(list string, o Options) ([]target, error) {
	usage := func(format string, args ...any) error {
		return &cli.Error{Exit: cli.Usage, What: fmt.Sprintf(format, args...), Do: "For example: alice@chat1,chat2,chat3:2222"}
	}
	var targets []target
	user := o.User
	for text := range strings.SplitSeq(list, ",") {
		t, ok := parseTarget(strings.TrimSpace(text))
		t.port = cmp.Or(t.port, o.Port)
		port, err := strconv.ParseUint(t.port, 10, 16)
		switch {
		case !ok:
			return nil, usage("This is not a list of nodes: %s.", list)
		case t.port != "" && (err != nil || port == 0):
			return nil, usage("%q is not a port.", t.port)
		case t.user != "" && user != "" && t.user != user:
			return nil, usage("There are two nicknames to log in as: %s and %s.", user, t.user)
		}
		user, t.user = cmp.Or(user, t.user), ""
		if !slices.Contains(targets, t) {
			targets = append(targets, t)
		}
	}
	if o.Port != "" && !slices.ContainsFunc(targets, func(t target) bool { return t.port == o.Port }) {
		return nil, usage("-p %s applies to no node, because each has another port.", o.Port)
	}
	for i := range targets {
		targets[i].user = user
	}
	return targets, nil
}

// parseTarget parses [USER@]HOST[:PORT] or the equivalent ssh:// URL.
func parseTarget(text string) (t target, ok bool) {
	text, isLink := strings.CutPrefix(text, "ssh://")
	if user, host, ok := strings.CutLast(text, "@"); ok {
		t.user, text = user, host
	}
	if isLink {
		var err error
		if t.user, err = url.PathUnescape(t.user); err != nil {
			return t, false
		}
		text = strings.TrimSuffix(text, "/")
	}
	t.name = strings.Trim(text, "[]")
	if name, port, err := net.SplitHostPort(text); err == nil {
		t.name, t.port = name, port
	}
	// Reject names that begin with "-", because ssh would parse them as options.
	return t, t.name != "" && !strings.HasPrefix(t.name, "-") && !strings.HasPrefix(t.user, "-") &&
		!strings.Contains(t.user+text, "/") && !strings.ContainsFunc(t.user+text, unicode.IsSpace)
}
