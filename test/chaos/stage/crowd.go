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

	"moniker/test/rig"
)

const (
	crowdSize = 300
	// This process is also the network between the nodes. More logins at a time would delay their packets, and
	// these keep a node busy.
	crowdLogins = 24

	readOnlyEntry = "read-only: the lease of this node may have ended" // in a node's log
)

func crowdFaults() []Kind {
	return []Kind{
		crowdKind("crowd-rush", "300 newcomers log in to the leader as fast as it takes them, and quit at once", (*crowd).rush),
		crowdKind("crowd-graces", "half of 300 users in the lobby lose their links at once, and their graces end together", (*crowd).vanish),
	}
}

// crowd is users with terminals in the lobby, all on the leader. They say nothing, and the record does not have them.
type crowd struct {
	scene   *scene
	prefix  string // of their names
	clients [crowdSize]*ssh.Client
	inputs  [crowdSize]io.Writer
}

// crowdKind returns a scene in which only a crowd acts. Its fault records the elections meanwhile, and the nodes
// that have become read-only.
func crowdKind(name, summary string, play func(*crowd, context.Context, *node) error) Kind {
	k := sceneKind(name, summary, nil, func(s *scene, ctx context.Context) error {
		s.fault.Nodes = nil // it is a fault by clients, so no law allows for it
		leader, _, err := s.roles(ctx)
		if err != nil {
			return err
		}
		c := &crowd{scene: s, prefix: fmt.Sprintf("crowd%d-", s.d.IntN(1e6))}
		defer hangUp(c.clients[:])
		term, readOnly := c.troubles(ctx)
		err = play(c, ctx, leader)
		termAfter, readOnlyAfter := c.troubles(context.WithoutCancel(ctx))
		if term == 0 || termAfter == 0 {
			return errors.Join(err, errors.New("no node has reported its term"))
		}
		s.fault.harm.Elections = int(termAfter - term)
		for _, n := range s.members() {
			if readOnlyAfter[n] > readOnly[n] {
				s.fault.harm.ReadOnly = append(s.fault.harm.ReadOnly, n.name)
			}
		}
		return err
	})
	k.Shortest, k.Longest, k.ByClients = 0, 0, true
	return k
}

// troubles returns the highest term, and how often each node has become read-only.
func (c *crowd) troubles(ctx context.Context) (term uint64, readOnly map[*node]int) {
	term = c.scene.highestTerm(ctx)
	readOnly = map[*node]int{}
	for _, n := range c.scene.members() {
		for _, file := range []string{"log", "log.old"} {
			text, _ := os.ReadFile(filepath.Join(n.dir, file)) // a short log has no older part
			readOnly[n] += bytes.Count(text, []byte(readOnlyEntry))
		}
	}
	return term, readOnly
}

func (c *crowd) rush(ctx context.Context, at *node) error {
	if err := c.arrive(ctx, at); err != nil {
		return err
	}
	for _, in := range c.inputs {
		_, _ = io.WriteString(in, "/quit\r") // the names show whether it has worked
	}
	c.scene.step("they quit at once")
	return c.awaitNames(ctx, "held", 0)
}

func (c *crowd) vanish(ctx context.Context, at *node) error {
	const half = crowdSize / 2
	if err := c.arrive(ctx, at); err != nil {
		return err
	}
	hangUp(c.clients[:half])
	c.scene.step("%d of them lose their links at once", half)
	if err := c.awaitNames(ctx, "held", half); err != nil {
		return err
	}
	pause(ctx, c.scene.cfg.Grace)
	if err := c.awaitNames(ctx, "grace", 0); err != nil {
		return err
	}
	c.scene.step("their graces end")
	pause(ctx, time.Second) // the others are told
	return nil
}

// arrive logs all users in, and waits until they have their names.
func (c *crowd) arrive(ctx context.Context, at *node) error {
	slots, errs := make(chan struct{}, crowdLogins), make([]error, crowdSize)
	var all sync.WaitGroup
	for i := range crowdSize {
		slots <- struct{}{}
		all.Go(func() { errs[i] = c.login(ctx, at, i); <-slots })
	}
	all.Wait()
	c.scene.step("%d newcomers log in to the leader %s", crowdSize, at.name)
	if err := cmp.Or(errs...); err != nil {
		return err
	}
	return c.awaitNames(ctx, "held", crowdSize)
}

// login opens the terminal of one user, whose screen is read and dropped until the connection ends.
func (c *crowd) login(ctx context.Context, at *node, i int) error {
	ctx, cancel := context.WithTimeout(ctx, stepWithin)
	defer cancel()
	conn, err := at.machine.dial(ctx, at.machine.ssh()) // past the switch, whose queues raft shares
	if err != nil {
		return err
	}
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	name := fmt.Sprint(c.prefix, i)
	if c.clients[i], err = (rig.Login{User: name, Key: rig.Key(name), HostKey: c.scene.hostKey, Within: stepWithin}).Handshake(conn); err != nil {
		return err
	}
	s, err := c.clients[i].NewSession()
	if err != nil {
		return err
	}
	c.inputs[i], err = s.StdinPipe()
	return errors.Join(err, s.RequestPty("xterm-256color", 24, 80, nil), s.Shell())
}

// awaitNames waits until so many of the crowd's names are in a state.
func (c *crowd) awaitNames(ctx context.Context, state string, want int) error {
	type name struct{ Nick, State string }
	var names []name
	if !await(ctx, func(ctx context.Context) bool {
		data, err := c.scene.adminAny(ctx, nil, "nick", "list", "-o", "json")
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

func hangUp(clients []*ssh.Client) {
	for _, client := range clients {
		if client != nil {
			client.Close()
		}
	}
}
