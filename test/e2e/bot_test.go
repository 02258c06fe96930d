package e2e

import (
	"context"
	"fmt"
	"os"
	"sync"
	"syscall"
	"testing"

	"moniker/sshfront/bot/client"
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
	bot := func(name string, onEvent func(client.Event)) *client.Client {
		args := d.sshArgs(t, name, name, "n1")
		config := client.OpenSSH(append(args[:len(args)-3], name+"@n1,n2,n3")...) // The node list replaces the last three arguments, -l NAME n1.
		config.Persist, config.Trouble = true, client.LogTo(os.Stderr)
		c := client.New(config)
		running.Go(func() {
			if err := c.Run(ctx); err != nil {
				t.Errorf("%s: %v", name, err)
			}
		})
		for range c.Events(ctx) { // The first event is the hello.
			break
		}
		running.Go(func() {
			for e := range c.Events(ctx) {
				onEvent(e)
			}
		})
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
		counter.Send(client.Request{Do: "say", Room: "#lobby", Text: fmt.Sprint("line ", i)}, func(_ client.Event, err error) {
			if err != nil && err != client.ErrClosed {
				t.Errorf("line %d: %v", i, err)
			}
		})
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
