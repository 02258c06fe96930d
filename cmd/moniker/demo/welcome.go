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

// String renders the welcome screen. It lists the commands in the order in which a new user runs them. Each login
// uses the demo's ssh_config, because a nickname that one key has claimed is refused to another key.
func (s welcomeScreen) String() string {
	var out strings.Builder
	section := func(label string, lines ...string) {
		fmt.Fprintf(&out, "%-7s%s\n", label, strings.Join(lines, "\n       "))
	}
	fmt.Fprintf(&out, "%s, ready in %.1f s. Run each command below in another terminal.\n", s.nodeCountText(), s.took.Seconds())
	for _, n := range s.nodes {
		role := ""
		if n.leader {
			role = "   leader"
		}
		fmt.Fprintf(&out, "  %s   %s:%d   pid %d%s\n", n.name, host, n.port, n.pid, role)
	}
	aliceNode, bobNode := s.nodes[0], s.nodes[1%len(s.nodes)]
	config := cli.QuoteArg(filepath.Join(s.dir, configFile))
	section("Talk", "moniker chat -F "+config+" alice@"+aliceNode.name, "ssh -F "+config+" bob@"+bobNode.name)
	section("Watch", "moniker admin watch")
	section("Break", s.faultHint(aliceNode)...)
	section("Look", "moniker admin nick list")
	if s.hasUserKeys {
		section("Keys", "alice and bob use the demo's keys.", "Any other nickname uses your own key, which is an operator's.")
	}
	section("Stop", "Press Ctrl-C. Nicknames and messages are kept for the next run.")
	section("Data", cli.Path(s.dir)+" "+s.dataSummary())
	section("Check", s.hostKey+"  "+s.hostKeyLabel())
	return out.String()
}

// faultHint returns the lines that explain how to kill and restart alice's node: at the prompt, or in a shell if there
// is no prompt.
func (s welcomeScreen) faultHint(n welcomeNode) []string {
	number := strings.TrimPrefix(n.name, "n")
	kill := fmt.Sprintf("Type half a line as alice, and then type kill %s here.", number)
	restart := fmt.Sprintf("Type start %s to restart %s, or help for other faults.", number, n.name)
	if !s.hasPrompt {
		kill = fmt.Sprintf("Type half a line as alice, and then run: kill -9 %d", n.pid)
		restart = fmt.Sprintf("To restart %s: moniker serve --dir %s", n.name, cli.QuoteArg(filepath.Join(s.dir, n.name)))
	}
	if len(s.nodes) < 3 {
		return []string{kill, "Fewer than three nodes cannot continue without " + n.name + ".", restart}
	}
	return []string{kill, "She moves to another node, and keeps her nickname and her draft.", restart}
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
