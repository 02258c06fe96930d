package demo

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"os"
	"slices"
	"strings"
	"time"

	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/folder"
	"moniker/cmd/moniker/socket"
)

const (
	lookEvery = 20 * time.Millisecond
	tokenFile = "join-token"
)

// start starts all nodes and returns the first screen. Nodes that are members already start
// first. New nodes join through one of them.
func (d *demo) start(ctx context.Context) (string, error) {
	if err := d.makeKeys(); err != nil {
		return "", err
	}
	d.nodes = make([]*process, len(d.plan.Nodes))
	var old, fresh []int
	for i, n := range d.plan.Nodes {
		if isOut(d.path(n.Name)) {
			d.nodes[i] = removedProcess(n.Name)
			continue
		}
		r, _, err := folder.ReadRecord(d.path(n.Name))
		if err != nil {
			return "", err
		}
		if r.Initialised {
			old = append(old, i)
		} else {
			fresh = append(fresh, i)
		}
	}
	options := func(int) ([]string, error) { return nil, nil }
	if len(old) == 0 && d.notices() == "" {
		old, fresh = fresh[:1], fresh[1:]
		options = func(int) ([]string, error) { return []string{"--init", "--init-wait=0"}, nil }
	}
	if err := d.startEach(ctx, old, options); err != nil {
		return "", err
	}
	defer func() {
		for _, i := range fresh {
			os.Remove(d.path(d.plan.Nodes[i].Name, tokenFile))
		}
	}()
	old = slices.DeleteFunc(old, func(i int) bool { return d.nodes[i].out })
	if len(old) == 0 {
		return "", cli.Failf("To make a new cluster, use another folder: --dir OTHER", "all nodes of %s were removed from their cluster.", cli.Path(d.Dir))
	}
	through := old[0]
	err := d.startEach(ctx, fresh, func(i int) ([]string, error) { return d.invite(ctx, through, i) })
	if err != nil {
		return "", err
	}
	s, err := d.awaitCluster(ctx, through, fresh)
	if err != nil {
		return "", err
	}
	screen, err := d.prepareUser(ctx, through, s)
	return d.notices() + screen, err
}

// startEach starts nodes and waits until all of them serve users. options returns additional
// options for a node.
func (d *demo) startEach(ctx context.Context, which []int, options func(i int) ([]string, error)) error {
	for _, i := range which {
		n := d.plan.Nodes[i]
		if err := os.MkdirAll(d.path(n.Name), 0o700); err != nil {
			return cli.Failf("", "cannot create %s.", cli.Path(d.path(n.Name)))
		}
		more, err := options(i)
		if err != nil {
			return err
		}
		linkCommand := ""
		if d.tty != nil {
			linkCommand = cuts{}.command(d.plan, i)
		}
		if d.nodes[i], err = d.launch(i, more, linkCommand); err != nil {
			return err
		}
	}
	for _, i := range which {
		if err := d.awaitOrLeaveOut(ctx, i); err != nil {
			return err
		}
	}
	return nil
}

// awaitOrLeaveOut returns when node i serves users, or has ended because it was removed from
// the cluster.
func (d *demo) awaitOrLeaveOut(ctx context.Context, i int) error {
	for !d.nodes[i].out {
		err := d.await(ctx, d.nodes, d.nodes[i])
		if err == nil {
			return nil
		}
		if !d.takeOut() {
			return err
		}
	}
	return nil
}

// launch starts node i with additional options. linkCommand is the first command for its
// links, or "" if they cannot be cut.
func (d *demo) launch(i int, more []string, linkCommand string) (*process, error) {
	n, config := d.plan.Nodes[i], "off" // users with a key of their own need no ssh_config
	if len(ownKeys(d.Home, d.Agent)) == 0 {
		config = d.path(configFile)
	}
	args := []string{
		"serve", "--dir", d.path(n.Name), "--name", n.Name, "--ssh", n.sshAddr(), "--peer", n.peerAddr(), "--until-eof-of-fd", "3",
		"--ssh-config", config,
	}
	if linkCommand != "" {
		args = append(args, "--switch-fd", "4")
	}
	if others := d.planWithoutRemoved().Nodes; len(more) == 0 && len(others) > 1 {
		other := others[0]
		if other.Name == n.Name {
			other = others[1]
		}
		more = []string{"--join", other.peerAddr()} // its port may have changed since this node last ran
	}
	p, err := launch(n.Name, d.Program, append(args, more...), d.env, d.path(n.Name, stderrFile), d.path(n.Name, folder.LogFile), linkCommand)
	if err != nil {
		return nil, cli.Failf("", "cannot start %s.", n.Name)
	}
	return p, nil
}

// await returns when p serves users, or when one of the processes in among has ended.
func (d *demo) await(ctx context.Context, among []*process, p *process) error {
	return d.poll(ctx, among, p.name+" is not ready", func(ctx context.Context) bool {
		conn, ok := socket.Dial(d.path(p.name))
		return ok && socket.AwaitReady(ctx, conn) == nil
	})
}

// poll calls try until it returns true, ctx ends, or one of the processes in among has ended.
// what is the beginning of the error for a timeout.
func (d *demo) poll(ctx context.Context, among []*process, what string, try func(context.Context) bool) error {
	trying, cancel := context.WithCancel(ctx)
	defer cancel()
	for _, p := range among {
		if p == nil || p.out {
			continue
		}
		go func() {
			select {
			case <-p.done:
				cancel()
			case <-trying.Done():
			}
		}()
	}
	look := time.NewTicker(lookEvery)
	defer look.Stop()
	for {
		if try(trying) {
			return nil
		}
		select {
		case <-look.C:
		case <-trying.Done():
			return d.startError(ctx, among, what)
		}
	}
}

// startError returns why a node did not start: its last error if one has ended.
func (d *demo) startError(ctx context.Context, among []*process, what string) error {
	for _, p := range among {
		if p == nil || p.out || !p.ended() {
			continue
		}
		last := p.last()
		if last == "" {
			last = "it printed no error."
		}
		head, hint, _ := strings.Cut(last, "\n")
		if hint == "" {
			hint = "Its log: " + cli.Path(d.path(p.name, folder.LogFile))
		}
		return cli.Failf(strings.TrimSpace(hint), "%s ended while it was starting: %s", p.name, head)
	}
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return cli.Failf("Each node has a log, such as "+cli.Path(d.path("n1", folder.LogFile)), "timed out: %s.", what)
	}
	return ctx.Err()
}

// invite makes a join token for node i and returns the options that use it.
func (d *demo) invite(ctx context.Context, through, i int) ([]string, error) {
	token, err := d.ask(ctx, through, "token", "create", "--ttl", "10m")
	if err != nil {
		return nil, err
	}
	path := d.path(d.plan.Nodes[i].Name, tokenFile)
	os.Remove(path) // so that the file is made with the right mode
	if err := os.WriteFile(path, token, 0o600); err != nil {
		return nil, cli.Failf("", "cannot write %s.", cli.Path(path))
	}
	return []string{"--join", d.plan.Nodes[through].peerAddr(), "--token", "@" + path}, nil
}

// ask runs an admin command on a node while the demo is starting.
func (d *demo) ask(ctx context.Context, node int, words ...string) ([]byte, error) {
	out, err := d.call(ctx, node, words...)
	if errors.Is(err, errNoAnswer) {
		return nil, d.startError(ctx, d.nodes, d.plan.Nodes[node].Name+" does not answer")
	}
	return out, err
}

func (d *demo) askJSON(ctx context.Context, node int, into any, words ...string) error {
	data, err := d.ask(ctx, node, append(words, "--json")...)
	if err != nil {
		return err
	}
	return json.Unmarshal(data, into)
}

// errNoAnswer means that a node is not running.
var errNoAnswer = errors.New("the node does not answer")

// call runs an admin command on a node, whichever process started the node.
func (d *demo) call(ctx context.Context, node int, words ...string) ([]byte, error) {
	conn, ok := socket.Dial(d.path(d.plan.Nodes[node].Name))
	if !ok {
		return nil, errNoAnswer
	}
	var out, errs bytes.Buffer
	exit, err := socket.Do(ctx, conn, socket.Call{Args: words}, socket.Streams{Out: &out, Err: &errs})
	if err != nil {
		return nil, err
	}
	if exit != cli.Done {
		what, hint, _ := strings.Cut(strings.TrimPrefix(errs.String(), "moniker: "), "\n")
		return nil, &cli.Error{Exit: cli.Failed, What: what, Do: strings.TrimSpace(hint)}
	}
	return out.Bytes(), nil
}

func (d *demo) callJSON(ctx context.Context, node int, into any, words ...string) error {
	data, err := d.call(ctx, node, append(words, "--json")...)
	if err != nil {
		return err
	}
	return json.Unmarshal(data, into)
}

// status has the fields of `admin status -o json` that the demo needs.
type status struct {
	Leader string
	Quorum bool
	Nodes  []nodeStatus
}

type nodeStatus struct {
	Name      string
	Voter     bool
	Reachable bool
}

// awaitCluster returns when there is a leader and a majority, and every new node is a voter.
// Before that, the loss of one node could be the loss of the majority.
func (d *demo) awaitCluster(ctx context.Context, through int, fresh []int) (status, error) {
	var s status
	err := d.poll(ctx, d.nodes, "there is no leader", func(ctx context.Context) bool {
		s = status{}
		if d.askJSON(ctx, through, &s, "status") != nil || s.Leader == "" || !s.Quorum {
			return false
		}
		counts := map[string]bool{}
		for _, n := range s.Nodes {
			counts[n.Name] = n.Voter && n.Reachable
		}
		for _, i := range fresh {
			if !counts[d.plan.Nodes[i].Name] {
				return false
			}
		}
		return true
	})
	return s, err
}
