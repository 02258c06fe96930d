package demo

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/node/datadir"
	"moniker/sshfront/text/render"
)

// welcomeScreen holds the information that the demo prints once the cluster is ready.
type welcomeScreen struct {
	dir         string
	isNew       bool
	created     time.Time
	now         time.Time
	zone        *time.Location
	names       int
	messages    int
	took        time.Duration
	nodes       []welcomeNode
	hasUserKeys bool // the user has SSH keys, which were registered as operators
	hasPrompt   bool
	hostKey     string
}

type welcomeNode struct {
	name   string
	port   int
	pid    int
	leader bool
}

// setUpUserAccess writes the ssh_config, opens the cluster, makes the user an operator and returns the text of the
// welcome screen.
func (d *demo) setUpUserAccess(ctx context.Context, viaNode int, s clusterStatus) (string, error) {
	host, err := d.hostKey(viaNode)
	if err != nil {
		return "", err
	}
	if err := d.writeSSHConfig(host); err != nil {
		return "", err
	}
	if err := d.openToAnyKey(ctx, viaNode); err != nil {
		return "", err
	}
	own, err := d.addOperators(ctx, viaNode)
	if err != nil {
		return "", err
	}
	v := welcomeScreen{
		dir: d.Dir, isNew: d.plan.isNew, created: d.plan.Made, now: time.Now(), zone: time.Local,
		hasUserKeys: own, hasPrompt: d.tty != nil, hostKey: ssh.FingerprintSHA256(host),
	}
	if !v.isNew {
		if v.names, v.messages, err = d.countNicksAndMessages(ctx, viaNode); err != nil {
			return "", err
		}
	}
	for i, n := range d.plan.Nodes {
		if d.nodes[i].removed {
			continue
		}
		v.nodes = append(v.nodes, welcomeNode{name: n.Name, port: n.SSH, pid: d.nodes[i].pid(), leader: n.Name == s.Leader})
	}
	v.took = time.Since(d.startedAt)
	return v.String(), nil
}

func (d *demo) countNicksAndMessages(ctx context.Context, viaNode int) (names, messages int, err error) {
	var all []struct{}
	if err := d.runStartupAdminJSON(ctx, viaNode, &all, "nick", "list"); err != nil {
		return 0, 0, err
	}
	var rooms []struct{ Messages int }
	if err := d.runStartupAdminJSON(ctx, viaNode, &rooms, "room", "list"); err != nil {
		return 0, 0, err
	}
	for _, r := range rooms {
		messages += r.Messages
	}
	return len(all), messages, nil
}

func (d *demo) hostKey(node int) (ssh.PublicKey, error) {
	path := d.path(d.plan.Nodes[node].Name, datadir.HostKeyFile)
	data, err := readKeyFile(path)
	if err != nil {
		return nil, cli.Failf("", "cannot read %s.", cli.Path(path))
	}
	signer, err := ssh.ParsePrivateKey(data)
	if err != nil {
		return nil, datadir.DamagedDemo(path, "it is not an SSH key")
	}
	return signer.PublicKey(), nil
}

// String renders the welcome screen.
func (s welcomeScreen) String() string {
	var out strings.Builder
	line := func(format string, args ...any) { fmt.Fprintf(&out, format+"\n", args...) }
	first := s.nodes[0]
	for _, n := range s.nodes {
		if n.leader {
			first = n
		}
	}
	dir := cli.QuoteArg(filepath.Clean(s.dir))
	line("%s on this machine, data in %s %s, ready in %.1f s.", s.nodeCountText(), cli.Path(s.dir), s.dataSummary(), s.took.Seconds())
	for _, n := range s.nodes {
		sshCommand := fmt.Sprintf("ssh -p %d alice@127.0.0.1", n.port)
		if !s.hasUserKeys {
			sshCommand = s.sampleUserLogin("alice", n)
		}
		end := ""
		if n.leader {
			end = "   leader"
		}
		line("  %s   %s   pid %d%s", n.name, sshCommand, n.pid, end)
	}
	if s.hasUserKeys {
		line("Talk   Run an ssh command above in another terminal. Any nickname works.")
	} else {
		line("Talk   Run an ssh command above in another terminal.")
	}
	line("       For a second user: %s", s.sampleUserLogin("bob", s.nodes[1%len(s.nodes)]))
	if len(s.nodes) > 1 {
		line("       Use moniker chat in place of ssh to keep chatting when your node dies.")
	}
	if s.hasPrompt {
		line("Look   Type status here, or run: moniker admin --dir %s status", dir)
	} else {
		line("Look   moniker admin --dir %s status", dir)
	}
	if s.hasUserKeys {
		line("       You are an operator: ssh -p %d 127.0.0.1 admin nick list", s.nodes[0].port)
	}
	line("Break  %s", s.faultHint(first))
	line("Stop   Press Ctrl-C. Nicknames and messages are kept for the next run.")
	line("Check  %s  %s", s.hostKey, s.hostKeyLabel())
	return out.String()
}

// sampleUserLogin returns the command that logs in to a node with one of the demo's own keys.
func (s welcomeScreen) sampleUserLogin(user string, n welcomeNode) string {
	return fmt.Sprintf("ssh -F %s %s@%s", cli.QuoteArg(filepath.Join(s.dir, configFile)), user, n.name)
}

// faultHint explains how to kill and restart a node: at the prompt, or in a shell if there is no prompt.
func (s welcomeScreen) faultHint(n welcomeNode) string {
	if !s.hasPrompt {
		return fmt.Sprintf("kill -9 %-12d  to restart: moniker serve --dir %s", n.pid, cli.QuoteArg(filepath.Join(s.dir, n.name)))
	}
	return fmt.Sprintf("Type kill %[1]s here, and then start %[1]s. Type help for other faults.", strings.TrimPrefix(n.name, "n"))
}

func (s welcomeScreen) dataSummary() string {
	if s.isNew {
		return "(new)"
	}
	since := render.Style{Zone: s.zone}.Clock(s.created, s.now)
	return fmt.Sprintf("(%s, %s, since %s)", render.Plural(s.names, "nickname"), render.Plural(s.messages, "message"), since)
}

func numberWord(n int) string {
	numerals := []string{"no", "one", "two", "three", "four", "five", "six", "seven", "eight", "nine"}
	return numerals[n]
}

func (s welcomeScreen) nodeCountText() string {
	w := numberWord(len(s.nodes))
	w = strings.ToUpper(w[:1]) + w[1:]
	if len(s.nodes) == 1 {
		return w + " node"
	}
	return w + " nodes"
}

func (s welcomeScreen) hostKeyLabel() string {
	switch n := len(s.nodes); n {
	case 1:
		return "its host key"
	case 2:
		return "host key of both"
	default:
		return "host key of all " + numberWord(n)
	}
}
