package stage

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/test/support/rig"
)

const (
	crowdSize = 300
	// maxConcurrentLogins limits how many of the crowd's clients log in at once. The limit is high enough to keep a
	// node busy. A higher limit would overload this process, which also forwards the packets between the nodes.
	maxConcurrentLogins = 24

	readOnlyLogMessage = "read-only: the lease of this node may have ended" // what a node logs when it becomes read-only
)

func crowdFaults() []FaultKind {
	return []FaultKind{
		newCrowdFaultKind("crowd-rush", "300 newcomers log in to the leader as fast as it takes them, and quit at once", (*clientCrowd).loginAndQuitAll),
		newCrowdFaultKind("crowd-graces", "half of 300 users in the lobby lose their links at once, and their graces end together",
			(*clientCrowd).loginAndDisconnectHalf),
	}
}

// clientCrowd is a large group of terminal users in the lobby, all connected to the leader. They post no messages and
// do not appear in the record.
type clientCrowd struct {
	scenario *scenario
	prefix   string // common prefix of the users' nicknames
	clients  [crowdSize]*ssh.Client
	inputs   [crowdSize]io.Writer
}

// newCrowdFaultKind returns a scenario whose only fault is a large crowd of clients. The scenario records how many
// elections took place and which nodes became read-only.
func newCrowdFaultKind(name, summary string, run func(*clientCrowd, context.Context, *node) error) FaultKind {
	k := newScenarioFaultKind(name, summary, nil, func(s *scenario, ctx context.Context) error {
		s.fault.Nodes = nil // mark this as a client fault, so that no invariant is relaxed for it
		leader, _, err := s.leaderAndFollowers(ctx)
		if err != nil {
			return err
		}
		c := &clientCrowd{scenario: s, prefix: fmt.Sprintf("crowd%d-", s.rng.IntN(1e6))}
		defer closeClients(c.clients[:])
		term, readOnly := c.termAndReadOnlyCounts(ctx)
		err = run(c, ctx, leader)
		termAfter, readOnlyAfter := c.termAndReadOnlyCounts(context.WithoutCancel(ctx))
		if term == 0 || termAfter == 0 {
			return errors.Join(err, errors.New("no node has reported its term"))
		}
		s.fault.impact.Elections = int(termAfter - term)
		for _, n := range s.members() {
			if readOnlyAfter[n] > readOnly[n] {
				s.fault.impact.ReadOnly = append(s.fault.impact.ReadOnly, n.name)
			}
		}
		return err
	})
	k.MinDuration, k.MaxDuration, k.ClientsOnly = 0, 0, true
	return k
}

// termAndReadOnlyCounts returns the highest term, and how often each node has become read-only.
func (c *clientCrowd) termAndReadOnlyCounts(ctx context.Context) (term uint64, readOnly map[*node]int) {
	term = c.scenario.highestTerm(ctx)
	readOnly = map[*node]int{}
	for _, n := range c.scenario.members() {
		for _, file := range []string{"log", "log.old"} {
			text, _ := os.ReadFile(filepath.Join(n.dir, file)) // log.old does not exist until the log is rotated
			readOnly[n] += bytes.Count(text, []byte(readOnlyLogMessage))
		}
	}
	return term, readOnly
}

func (c *clientCrowd) loginAndQuitAll(ctx context.Context, target *node) error {
	if err := c.loginAll(ctx, target); err != nil {
		return err
	}
	for _, in := range c.inputs {
		_, _ = io.WriteString(in, "/quit\r") // the check of the nicknames below detects a failed write
	}
	c.scenario.logStep("they quit at once")
	return c.awaitNameCount(ctx, "held", 0)
}

func (c *clientCrowd) loginAndDisconnectHalf(ctx context.Context, target *node) error {
	const half = crowdSize / 2
	if err := c.loginAll(ctx, target); err != nil {
		return err
	}
	closeClients(c.clients[:half])
	c.scenario.logStep("%d of them lose their links at once", half)
	if err := c.awaitNameCount(ctx, "held", half); err != nil {
		return err
	}
	sleep(ctx, c.scenario.cfg.Grace)
	if err := c.awaitNameCount(ctx, "grace", 0); err != nil {
		return err
	}
	c.scenario.logStep("their graces end")
	sleep(ctx, time.Second) // give the server time to notify the remaining users
	return nil
}

// loginAll logs in all users and waits until they hold their nicknames.
func (c *clientCrowd) loginAll(ctx context.Context, target *node) error {
	slots, errs := make(chan struct{}, maxConcurrentLogins), make([]error, crowdSize)
	var all sync.WaitGroup
	for i := range crowdSize {
		slots <- struct{}{}
		all.Go(func() { errs[i] = c.login(ctx, target, i); <-slots })
	}
	all.Wait()
	c.scenario.logStep("%d newcomers log in to the leader %s", crowdSize, target.name)
	if err := cmp.Or(errs...); err != nil {
		return err
	}
	return c.awaitNameCount(ctx, "held", crowdSize)
}

// login opens a terminal session for one user. The session's output is read and discarded until the connection ends.
func (c *clientCrowd) login(ctx context.Context, target *node, i int) error {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	conn, err := target.machine.dial(ctx, target.machine.sshAddress()) // bypass the simulated switch, whose queues also carry raft traffic
	if err != nil {
		return err
	}
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	name := fmt.Sprint(c.prefix, i)
	if c.clients[i], err = (rig.Login{User: name, Key: rig.Key(name), HostKey: c.scenario.hostKey, Timeout: stepTimeout}).Handshake(conn); err != nil {
		return err
	}
	s, err := c.clients[i].NewSession()
	if err != nil {
		return err
	}
	c.inputs[i], err = s.StdinPipe()
	return errors.Join(err, s.RequestPty("xterm-256color", 24, 80, nil), s.Shell())
}

// awaitNameCount waits until the wanted number of the crowd's nicknames are in the given state.
func (c *clientCrowd) awaitNameCount(ctx context.Context, state string, want int) error {
	type name struct{ Nick, State string }
	var names []name
	if !awaitStep(ctx, func(ctx context.Context) bool {
		data, err := c.scenario.runAdminOnAnyNode(ctx, nil, "nick", "list", "-o", "json")
		if err != nil || json.Unmarshal(data, &names) != nil {
			return false
		}
		names = slices.DeleteFunc(names, func(n name) bool { return n.State != state || !strings.HasPrefix(n.Nick, c.prefix) })
		return len(names) == want
	}) {
		return fmt.Errorf("%d of their names have the state %s instead of %d", len(names), state, want)
	}
	return nil
}

func closeClients(clients []*ssh.Client) {
	for _, client := range clients {
		if client != nil {
			client.Close()
		}
	}
}
