package e2e

import (
	"context"
	"fmt"
	"sync"
	"syscall"
	"testing"

	"moniker/sshfront/bot/examples/client" //lint:ignore SA1019 bots that use this package must keep working
	"moniker/test/rig"
)

// A bot says numbered lines and another one reads them, while the nodes are killed in turn.
func TestBotsLoseNothingWhileNodesAreKilled(t *testing.T) {
	const lines = 500
	d := startDemo(t)
	d.change(t, "setting", "set", "rate.lines", "3000")
	d.change(t, "setting", "set", "rate.burst", "10")

	var mu sync.Mutex
	var said []string
	heard := func() int {
		mu.Lock()
		defer mu.Unlock()
		return len(said)
	}
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	t.Cleanup(func() { cancel(); running.Wait() })
	in := make(chan struct{})
	bot := func(name string, told func(client.Event)) *client.Client {
		args := d.sshArgs(t, name, name, "n1")
		c := &client.Client{SSH: append(args[:len(args)-3], name+"@n1,n2,n3"), Told: told} // instead of -l NAME n1
		c.First = sync.OnceFunc(func() { in <- struct{}{} })
		running.Go(func() { c.Run(ctx) })
		<-in
		return c
	}
	bot("reader", func(e client.Event) {
		if e.Event == "message" {
			mu.Lock()
			defer mu.Unlock()
			said = append(said, e.Text)
		}
	})
	counter := bot("counter", func(client.Event) {})
	for i := range lines {
		counter.Do(client.Request{Do: "say", Room: "#lobby", Text: fmt.Sprint("line ", i)})
	}
	for i, node := range nodes() {
		rig.Eventually(t, waitMax, "lines are said", func() bool { return heard() > (i+1)*lines/8 })
		d.kill(t, node, syscall.SIGKILL)
		rig.Eventually(t, waitMax, "lines are said without "+node, func() bool { return heard() > (i+1)*lines/8+lines/16 })
		d.serve(t, node)
	}
	rig.Eventually(t, waitMax, "all lines are said", func() bool { return heard() >= lines })
	mu.Lock()
	defer mu.Unlock()
	for i, text := range said {
		if text != fmt.Sprint("line ", i) {
			t.Fatalf("%q is number %d of %d", text, i, len(said))
		}
	}
}
