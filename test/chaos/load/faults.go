package load

import (
	"context"
	"crypto/ed25519"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/test/chaos/record"
)

// FaultKinds returns the names of all client faults.
func FaultKinds() []string {
	return []string{"kill", "pause", "cable", "half-open", "flood", "garbage", "many", "slow"}
}

const (
	floodBytes   = 4 << 20
	manyConns    = 60
	garbageConns = 40 // connections that send garbage
)

// Inject makes some of the connected clients misbehave, or connects unknown clients that misbehave. The kind must be
// one of FaultKinds. Inject returns immediately, and the fault ends by itself at the time in the result's To field.
func (c *Generator) Inject(kind string, seed int64) record.Fault {
	rng := rand.New(rand.NewPCG(uint64(c.cfg.Seed), uint64(seed)))
	duration := 3*time.Second + time.Duration(rng.Float64()*float64(9*time.Second))
	f := record.Fault{Kind: "client-" + kind, From: c.recorder.now()}
	f.To = f.From + duration
	all := c.sessions()
	rng.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	some := all[:(len(all)+3)/4]
	each := func(what string, m connState, back bool) {
		f.What = fmt.Sprintf("%d sessions %s", len(some), what)
		for _, s := range some {
			s.shell.conn.setState(m)
		}
		if back {
			c.scheduleFaultEnd(duration, func() {
				for _, s := range some {
					s.shell.conn.setState(healthy)
				}
			})
		}
	}
	switch kind {
	case "kill":
		f.What, f.To = fmt.Sprintf("%d sessions are killed", len(some)), f.From
		for _, s := range some {
			s.shell.conn.Close()
		}
	case "pause":
		each("are suspended", paused, true)
	case "slow":
		each("read slowly", slow, true)
	case "cable":
		each("lose their network", unreachable, false)
		for _, s := range some {
			c.scheduleFaultEnd(time.Duration(rng.Float64()*float64(6*time.Second)), func() { s.abandonOnce.Do(func() { close(s.abandoned) }) })
		}
	case "half-open":
		f.What = fmt.Sprintf("%d sessions close their sending half", len(some))
		for _, s := range some {
			s.shell.conn.closeWrite()
		}
	case "flood":
		f.What = "an unknown client sends 4 MB of commands and reads nothing"
		c.startUnknownClients(1, func(n Node, rng *rand.Rand) { c.sendFlood(n, rng, duration) }, rng)
	case "garbage":
		f.What = fmt.Sprintf("%d unknown clients send bytes that are not SSH", garbageConns)
		c.startUnknownClients(garbageConns, func(n Node, rng *rand.Rand) { c.sendGarbage(n, rng, duration) }, rng)
	case "many":
		f.What = fmt.Sprintf("%d unknown clients connect at once and send nothing", manyConns)
		c.startUnknownClients(manyConns, func(n Node, rng *rand.Rand) { c.holdConnection(n, duration) }, rng)
	default:
		f.What = "unknown fault: nothing was done"
	}
	return f
}

// Suspend suspends the sessions of a node until resume is called. They then only read for the rest of sessionMax, so
// that their screens show whether they have missed messages.
func (c *Generator) Suspend(node string) (count int, resume func()) {
	some := slices.DeleteFunc(c.sessions(), func(s *session) bool { return s.node != node })
	for _, s := range some {
		s.update(func() { s.idleUntil = time.Now().Add(sessionMax) })
		s.shell.conn.setState(paused)
	}
	return len(some), func() {
		for _, s := range some {
			s.shell.conn.setState(healthy)
		}
	}
}

// scheduleFaultEnd calls end in the background after the duration, or earlier if the generator is stopped.
func (c *Generator) scheduleFaultEnd(duration time.Duration, end func()) {
	c.wg.Go(func() {
		select {
		case <-time.After(duration):
		case <-c.ctx.Done():
		}
		end()
	})
}

// startUnknownClients starts count clients that are not among the simulated users. Each client runs the given
// function against a random node.
func (c *Generator) startUnknownClients(count int, do func(Node, *rand.Rand), rng *rand.Rand) {
	nodes := c.cfg.Nodes()
	if len(nodes) == 0 {
		return
	}
	for range count {
		n, own := nodes[rng.IntN(len(nodes))], rand.New(rand.NewPCG(rng.Uint64(), 3))
		c.wg.Go(func() { do(n, own) })
	}
}

// holdConnection opens a connection and sends nothing.
func (c *Generator) holdConnection(n Node, duration time.Duration) {
	w, err := dial(c.ctx, n)
	if err != nil {
		return
	}
	defer w.Close()
	select {
	case <-time.After(duration):
	case <-c.ctx.Done():
	}
}

// sendGarbage sends random bytes, in half of the cases after a valid SSH version line.
func (c *Generator) sendGarbage(n Node, rng *rand.Rand, duration time.Duration) {
	w, err := dial(c.ctx, n)
	if err != nil {
		return
	}
	defer w.Close()
	defer context.AfterFunc(c.ctx, func() { w.Close() })()
	_ = w.SetDeadline(time.Now().Add(duration))
	if rng.IntN(2) == 0 {
		_, _ = w.Write([]byte("SSH-2.0-load\r\n"))
	}
	b := make([]byte, 1+rng.IntN(64<<10))
	for i := range b {
		b[i] = byte(rng.Uint32())
	}
	_, _ = w.Write(b)
	_, _ = w.Read(b)
}

// sendFlood logs in and sends commands without reading the replies. It uses a key that belongs to none of the
// recorded clients.
func (c *Generator) sendFlood(n Node, rng *rand.Rand, duration time.Duration) {
	w, err := dial(c.ctx, n)
	if err != nil {
		return
	}
	seed := make([]byte, ed25519.SeedSize)
	for i := range seed {
		seed[i] = byte(rng.Uint32())
	}
	signer, err := ssh.NewSignerFromKey(ed25519.NewKeyFromSeed(seed))
	if err != nil {
		w.Close()
		return
	}
	client, err := handshake(w, fmt.Sprintf("flood%d", rng.IntN(1000)), signer, c.cfg.HostKey)
	if err != nil {
		return
	}
	defer client.Close()
	guard := time.AfterFunc(duration, func() { w.Close() })
	defer guard.Stop()
	defer context.AfterFunc(c.ctx, func() { w.Close() })()
	s, err := client.NewSession()
	if err != nil {
		return
	}
	in, _ := s.StdinPipe()
	_, _ = s.StdoutPipe() // the output is deliberately never read
	_, _ = s.StderrPipe()
	if s.Shell() != nil {
		return
	}
	row := []byte("/names\n/no-such-command\n/history 20\n")
	for sent := 0; sent < floodBytes && c.ctx.Err() == nil; sent += len(row) {
		if _, err := in.Write(row); err != nil {
			return
		}
	}
}
