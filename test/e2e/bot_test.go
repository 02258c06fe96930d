package e2e

import (
	"context"
	"fmt"
	"sync"
	"syscall"
	"testing"

	"moniker/sshfront/bot/examples/client" // deprecated, but bots that use it must keep working
	"moniker/test/support/rig"
)

// One bot posts numbered messages and another bot reads them, while the nodes are killed one after another.
func TestBotsLoseNoMessagesWhileNodesAreKilled(t *testing.T) {
	const lines = 500
	d := startDemo(t)
	d.mustAdmin(t, "setting", "set", "rate.lines", "3000")
	d.mustAdmin(t, "setting", "set", "rate.burst", "10")

	var mu sync.Mutex
	var received []string
	receivedCount := func() int {
		mu.Lock()
		defer mu.Unlock()
		return len(received)
	}
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	t.Cleanup(func() { cancel(); running.Wait() })
	connected := make(chan struct{})
	bot := func(name string, onEvent func(client.Event)) *client.Client {
		args := d.sshArgs(t, name, name, "n1")
		c := &client.Client{SSH: append(args[:len(args)-3], name+"@n1,n2,n3"), Told: onEvent} // The node list replaces the last three arguments, -l NAME n1.
		c.First = sync.OnceFunc(func() { connected <- struct{}{} })
		running.Go(func() { c.Run(ctx) })
		<-connected
		return c
	}
	bot("reader", func(e client.Event) {
		if e.Event == "message" {
			mu.Lock()
			defer mu.Unlock()
			received = append(received, e.Text)
		}
	})
	counter := bot("counter", func(client.Event) {})
	for i := range lines {
		counter.Do(client.Request{Do: "say", Room: "#lobby", Text: fmt.Sprint("line ", i)})
	}
	for i, node := range nodeNames() {
		rig.Eventually(t, waitTimeout, "lines are said", func() bool { return receivedCount() > (i+1)*lines/8 })
		d.kill(t, node, syscall.SIGKILL)
		rig.Eventually(t, waitTimeout, "lines are said without "+node, func() bool { return receivedCount() > (i+1)*lines/8+lines/16 })
		d.restartNode(t, node)
	}
	rig.Eventually(t, waitTimeout, "all lines are said", func() bool { return receivedCount() >= lines })
	mu.Lock()
	defer mu.Unlock()
	for i, text := range received {
		if text != fmt.Sprint("line ", i) {
			t.Fatalf("%q is number %d of %d", text, i, len(received))
		}
	}
}
