package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"moniker/test/support/ports"
	"moniker/test/support/rig"
)

// tapCluster is three nodes on loopback with a real ntfy server. alice calls #ops, whose other members have only phones.
type tapCluster struct {
	*demoCluster
	t      *testing.T
	ntfy   ntfyServer
	phones map[string]*rig.Output // the subscriptions, by user
}

// newTapCluster returns a cluster that is not started yet. The caller must hold a demo slot.
func newTapCluster(t *testing.T) *tapCluster {
	d := newDemoWithCleanup(t)
	d.port = ports.Free(t)
	c := &tapCluster{demoCluster: d, t: t, phones: map[string]*rig.Output{}}
	t.Cleanup(func() {
		for _, name := range nodeNames() {
			if n := d.node(name); t.Failed() && n.Process != nil {
				t.Logf("%s:\n%s", name, n.Err.Tail())
			}
		}
	})
	return c
}

// bootstrap starts the nodes with --peers and the given environment variables.
func (c *tapCluster) bootstrap(variables ...string) {
	c.t.Helper()
	var peers []string
	for _, name := range nodeNames() {
		peers = append(peers, c.node(name).Peer)
	}
	variables = append(variables, "MONIKER_PEERS="+strings.Join(peers, ","), "MONIKER_SECRET=the secret of a cluster that is only a test")
	for _, name := range nodeNames() {
		c.node(name).Env = slices.Concat(c.env, variables)
		c.node(name).Launch(c.t)
	}
	for _, name := range nodeNames() {
		c.node(name).AwaitReady(c.t)
	}
}

// startNodes bootstraps the cluster, admits the team, and lets alice create #ops.
func (c *tapCluster) startNodes(variables ...string) {
	c.t.Helper()
	c.bootstrap(variables...)
	syncDevices(c.t, c.node("n1"), "alice", "bob", "carol", "dave", "erin", "frank")
	c.awaitConvergence(c.t)
	pipeLines(c.t, c.node("n1"), "alice", "/join #ops", "#ops")
}

// addPhones lets users join #ops and turn on pushes without text, and subscribes to their addresses.
func (c *tapCluster) addPhones(users ...string) {
	c.t.Helper()
	for _, user := range users {
		c.subscribePhone(user, pipeLines(c.t, c.node("n1"), user, "/join #ops\n/set push on", c.ntfy.url))
	}
}

// subscribePhone subscribes a user's phone to the address in the answer to /set push.
func (c *tapCluster) subscribePhone(user, answer string) {
	c.t.Helper()
	stream := c.ntfy.url + "/" + findTopic(c.t, c.ntfy.url, answer) + "/json"
	c.phones[user] = &c.launchAndAwaitOutput(c.t, `"open"`, "curl", "-sSN", "--noproxy", "*", stream).Out
}

// tryAsCaller runs `ssh HOST command` as alice, and returns its standard output.
func (c *tapCluster) tryAsCaller(node, command string) (string, error) {
	client, err := rig.Dial(c.node(node).SSH, "alice", waitTimeout)
	if err != nil {
		return "", err
	}
	defer client.Close()
	defer time.AfterFunc(waitTimeout, func() { client.Close() }).Stop()
	session, err := client.NewSession()
	if err != nil {
		return "", err
	}
	var stderr rig.Output
	session.Stderr = &stderr
	out, err := session.Output(command)
	if err != nil {
		err = fmt.Errorf("%w: %s", err, &stderr)
	}
	return string(out), err
}

// askAsCaller returns the output of a command of alice, which must succeed.
func (c *tapCluster) askAsCaller(node, command string) string {
	c.t.Helper()
	out, err := c.tryAsCaller(node, command)
	if err != nil {
		c.t.Fatalf("%s on %s: %v\n%s", command, node, err, out)
	}
	return out
}

func (c *tapCluster) call(node string) {
	c.t.Helper()
	c.askAsCaller(node, "send --call ops "+tapCallText)
}

// tryTap presses the button of the first call on a user's phone, and returns the status of ntfy's answer.
func (c *tapCluster) tryTap(app phoneApp, user string) string {
	c.t.Helper()
	line := app.tapCommand(awaitCall(c.t, c.phones[user]).button(c.t))
	return run(c.t, c.env, "", line[0], line[1:]...).Want(c.t, exitOK).Out
}

// tap presses the button of the first call on a user's phone. ntfy must accept the request.
func (c *tapCluster) tap(app phoneApp, user string) {
	c.t.Helper()
	if status := c.tryTap(app, user); status != "200" {
		c.t.Fatalf("the tap of %s has the status %s", user, status)
	}
}

// readTaps returns the author of each tap in a node's history of #ops, sorted. It returns none if the node cannot answer.
func (c *tapCluster) readTaps(node string) (users []string) {
	history, _ := c.tryAsCaller(node, "history --json ops")
	for _, message := range parseHistory(history) {
		if message.Text == "is coming" {
			users = append(users, message.Nick)
		}
	}
	slices.Sort(users)
	return users
}

// awaitTaps waits until a node has exactly one tap of each of the sorted users, and no other.
func (c *tapCluster) awaitTaps(node string, users ...string) {
	c.t.Helper()
	if !rig.WaitUntil(waitTimeout, func() bool { return slices.Equal(c.readTaps(node), users) }) {
		c.t.Fatalf("%s has taps of %q, want %q", node, c.readTaps(node), users)
	}
}
