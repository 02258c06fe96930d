package load

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/test/chaos/record"
)

const (
	pollInterval   = 150 * time.Millisecond
	commandTimeout = 8 * time.Second
	operatorClient = 0 // client number of the operator
)

// raisedLimits returns settings that allow many clients from one address and keep the whole history
// until the end of the run.
func raisedLimits() map[string]string {
	return map[string]string{
		"rate.lines": "600000", "rate.burst": "10000",
		"limit.address": "100000", "limit.address.unproven": "1000", "limit.handshakes": "256",
		"limit.names": "100", "limit.sessions": "100",
		"limit.history.messages": "100000", "limit.history.bytes": "16777216",
	}
}

func splitWords(s string) []string { return strings.Fields(s) }

// applySettings changes the cluster settings through any node that answers.
func (c *Generator) applySettings() error {
	if c.cfg.Operator == nil {
		return nil
	}
	all := raisedLimits()
	maps.Copy(all, c.cfg.Settings)
	return c.ChangeSettings(all)
}

// ChangeSettings changes cluster settings as the operator. It tries for up to a minute.
func (c *Generator) ChangeSettings(all map[string]string) error {
	ctx, cancel := withAnswerTimeout(c.ctx, setUpTimeout)
	defer cancel()
	o := c.operatorConn()
	defer o.close()
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if err := o.execUntilDone(ctx, "admin setting set "+name+" "+all[name]); err != nil {
			return err
		}
	}
	return nil
}

// withAnswerTimeout returns a context that ends after the timeout, with a cause that names the timeout.
func withAnswerTimeout(ctx context.Context, timeout time.Duration) (context.Context, context.CancelFunc) {
	return context.WithTimeoutCause(ctx, timeout, fmt.Errorf("no answer within %s", timeout))
}

// commandConn is the connection of an operator or a user to one node. It is reused for several commands.
type commandConn struct {
	generator  *Generator
	user       string
	key        ssh.Signer
	pinnedNode string // if set, the only node to connect to
	node       string
	conn       *faultyConn
	client     *ssh.Client
}

func (c *Generator) operatorConn() *commandConn {
	return &commandConn{generator: c, user: "operator", key: c.cfg.Operator}
}

func (d *commandConn) identity() string { return ssh.FingerprintSHA256(d.key.PublicKey()) }

// run runs a command without input and returns its standard output. If the command fails, its standard error is
// appended.
func (d *commandConn) run(ctx context.Context, attempt int, command string) (out string, exit int, err error) {
	r, err := d.exec(ctx, attempt, command, "")
	if r.exit != 0 {
		r.stdout += r.stderr
	}
	return r.stdout, r.exit, err
}

// commandResult is the output and exit status of a command.
type commandResult struct {
	stdout, stderr string
	exit           int
}

// exec runs a command under load, and waits at most commandTimeout for its end.
func (d *commandConn) exec(ctx context.Context, attempt int, command, input string) (commandResult, error) {
	if err := d.connect(ctx, attempt); err != nil {
		return commandResult{}, err
	}
	ctx, cancel := withAnswerTimeout(ctx, commandTimeout)
	defer cancel()
	return d.execConnected(ctx, command, input)
}

// execUntilDone repeats a command until it succeeds, the node refuses it, or ctx is done. The command must be
// idempotent. After a success, the connection is open.
func (d *commandConn) execUntilDone(ctx context.Context, command string) error {
	for attempt := 0; ; attempt++ {
		var r commandResult
		err := d.connect(ctx, attempt)
		if err == nil {
			r, err = d.execConnected(ctx, command, "")
		}
		failure := commandFailure(command, r, err)
		if failure == nil || r.exit == 1 || r.exit == 2 {
			return failure
		}
		select {
		case <-time.After(pollInterval):
		case <-ctx.Done():
			return failure
		}
	}
}

// commandFailure returns an error that says why a command failed, or nil if it succeeded.
func commandFailure(command string, r commandResult, err error) error {
	switch {
	case err != nil:
		return fmt.Errorf("%s: %w", command, err)
	case r.exit != 0:
		return fmt.Errorf("%s: exit status %d: %s", command, r.exit, strings.TrimSpace(r.stderr))
	}
	return nil
}

// connect connects to a node, which it selects by the attempt number. It does nothing if there is a connection.
func (d *commandConn) connect(ctx context.Context, attempt int) (err error) {
	if d.client != nil {
		return nil
	}
	nodes := slices.DeleteFunc(d.generator.cfg.Nodes(), func(n Node) bool { return d.pinnedNode != "" && n.Name != d.pinnedNode })
	if len(nodes) == 0 {
		return errors.New("no node")
	}
	n := nodes[attempt%len(nodes)]
	if d.conn, err = dial(ctx, n); err != nil {
		return err
	}
	if d.client, err = handshake(d.conn, d.user, d.key, d.generator.cfg.HostKey); err != nil {
		d.client = nil
		return err
	}
	d.node = n.Name
	return nil
}

// execConnected runs a command on the connected node, or a shell if the command is empty. It closes the connection
// when ctx is done.
func (d *commandConn) execConnected(ctx context.Context, command, input string) (r commandResult, err error) {
	conn := d.conn
	unhook := context.AfterFunc(ctx, func() { conn.Close() })
	defer unhook()
	s, err := d.client.NewSession()
	if err != nil {
		d.close()
		return r, cmp.Or(context.Cause(ctx), err)
	}
	defer s.Close()
	var stdout, stderr bytes.Buffer
	s.Stdin, s.Stdout, s.Stderr = strings.NewReader(input), &stdout, &stderr
	if command != "" {
		err = s.Run(command)
	} else if err = s.Shell(); err == nil {
		err = s.Wait()
	}
	var status *ssh.ExitError
	switch {
	case err == nil:
		return commandResult{stdout.String(), stderr.String(), 0}, nil
	case errors.As(err, &status):
		return commandResult{stdout.String(), stderr.String(), status.ExitStatus()}, nil
	}
	d.close()
	return r, cmp.Or(context.Cause(ctx), err)
}

func (d *commandConn) close() {
	if d.client != nil {
		d.conn.Close()
		d.client.Close()
		d.client = nil
	}
}

// pollNameOwners repeatedly reads the owners of nicknames until ctx is done. It prefers nicknames whose owner has
// just changed.
func (c *Generator) pollNameOwners(ctx context.Context) {
	rng := rand.New(rand.NewPCG(uint64(c.cfg.Seed), 2))
	d := c.operatorConn()
	defer func() { d.close() }()
	for attempt := rng.IntN(3); ctx.Err() == nil; attempt++ {
		if rng.IntN(8) == 0 {
			d.close() // the next read uses another node
		}
		name := c.recorder.popRecentlyChangedNick()
		if name == "" {
			name = c.randomName(rng)
			if rng.IntN(2) == 0 {
				name = c.contested[rng.IntN(len(c.contested))] // contested nicknames change owners more often
			}
		}
		c.readNameOwner(ctx, d, attempt, name)
		select {
		case <-time.After(pollInterval):
		case <-ctx.Done():
		}
	}
}

// readNameOwner reads the owner of one nickname and records the answer.
func (c *Generator) readNameOwner(ctx context.Context, d *commandConn, attempt int, name string) {
	op := c.recorder.begin(record.Op{Kind: record.Read, Client: operatorClient, Identity: "operator", Name: name})
	out, exit, err := d.run(ctx, attempt, "admin nick show "+name+" -o json")
	node := d.node
	if err != nil {
		c.recorder.complete(op, record.Unknown, func(o *record.Op) { o.Node = node })
		return
	}
	var a struct{ Owner, State, Token string }
	switch {
	case exit == 0 && json.Unmarshal([]byte(out), &a) == nil:
		c.recorder.complete(op, record.OK, func(o *record.Op) { o.Node, o.Owner, o.State, o.Token = node, a.Owner, a.State, a.Token })
	case exit == 1 && strings.Contains(out, "no user has the nickname"):
		c.recorder.complete(op, record.OK, func(o *record.Op) { o.Node = node })
	default:
		c.recorder.complete(op, record.Unknown, func(o *record.Op) { o.Node, o.Reason = node, shortReason(out) })
		d.close() // switch to another node, because a partitioned node takes seconds to reject each read
	}
}
