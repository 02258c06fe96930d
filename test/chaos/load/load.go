// Package load simulates the users of a chaos run with real SSH clients. They claim names, post,
// disconnect and return, and record what they requested and what the server showed them. The
// package parses the server's output but does not judge it.
//
//	load.go       starts and stops all clients
//	client.go     one client, and how its sessions begin and end
//	session.go    commands of a session and their answers
//	screen.go     parses standard output
//	shell.go      connections with the Go client and with OpenSSH
//	conn.go       a connection that can be paused, slowed down and cut off
//	operator.go   an operator who changes settings and reads the owners of names
//	scribe.go     users and an operator who edit, erase and read the archives
//	faults.go     clients that misbehave
//	recorder.go   records everything
package load

import (
	"context"
	"crypto/ed25519"
	"encoding/pem"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/test/chaos/record"
)

// Node is a node that clients can connect to.
type Node struct {
	Name string
	SSH  string                                      // its address
	Dial func(ctx context.Context) (net.Conn, error) // if nil, TCP to SSH is used
}

// Config is the configuration of a Crowd.
type Config struct {
	Nodes    func() []Node // returns the current nodes
	Clients  int
	Seed     int64
	Rooms    []string          // must include the lobby; if empty, the lobby and two more
	HostKey  ssh.PublicKey     // if nil, any key is accepted
	Operator ssh.Signer        // if nil, no settings are changed and no owners are read
	Settings map[string]string // cluster settings to change before the start, besides the limits
	Scribe   bool              // there is a Scribe; it needs Operator
	Began    time.Time         // start of the run; all times are relative to it
	Lasts    time.Duration     // approximate length of the run, which limits the rate of posts
}

// Validate returns an error if a required field is missing.
func (c Config) Validate() error {
	switch {
	case c.Nodes == nil:
		return errors.New("load: Nodes is missing")
	case c.Clients < 1:
		return errors.New("load: Clients must be at least 1")
	case c.Began.IsZero():
		return errors.New("load: Began is missing")
	case c.Lasts <= 0:
		return errors.New("load: Lasts must be positive")
	}
	return nil
}

const (
	clientsPerName = 4  // clients for each contested name
	openSSHOneIn   = 10 // one client in this many uses OpenSSH
	setWithin      = 60 * time.Second
	contestedNames = "nova orion lyra vega rigel altair deneb mira atlas electra maia merope"
)

// Crowd is a set of simulated users.
type Crowd struct {
	Scribe *Scribe // nil unless the configuration asks for it

	cfg       Config
	recorder  *recorder
	clients   []*client
	contested []string
	rng       *rand.Rand // for Inject
	keys      string     // folder with keys for OpenSSH; may be empty
	ctx       context.Context
	cancel    context.CancelFunc
	wg        sync.WaitGroup // terminals, the operator and faults

	mu          sync.Mutex
	delayedEnds []*delayedEnd
}

// delayedEnd closes a silent connection after a while.
type delayedEnd struct {
	timer *time.Timer
	end   func()
	once  sync.Once
	done  chan struct{}
}

// Start raises the limits that the test would exceed, and starts the clients.
func Start(ctx context.Context, cfg Config) (*Crowd, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	if len(cfg.Rooms) == 0 {
		cfg.Rooms = []string{lobby, "#ops", "#dev"}
	}
	c := &Crowd{cfg: cfg, recorder: newRecorder(cfg.Began, cfg.Lasts), rng: rand.New(rand.NewPCG(uint64(cfg.Seed), 1))}
	c.ctx, c.cancel = context.WithCancel(ctx)
	if err := c.prepare(); err != nil {
		c.cancel()
		c.removeKeys()
		return nil, err
	}
	for _, one := range c.clients {
		for t := range 1 + one.number%3%2 + one.number%5/4 { // one to three terminals
			c.wg.Go(func() { one.runTerminal(c.ctx, uint64(one.number*10+t)) })
		}
	}
	if cfg.Operator != nil {
		c.wg.Go(func() { c.pollNames(c.ctx) })
	}
	return c, nil
}

// prepare creates keys and names and applies the settings.
func (c *Crowd) prepare() error {
	all := words(contestedNames)
	c.contested = all[:min(len(all), max(2, c.cfg.Clients/clientsPerName))]
	real := haveOpenSSH()
	for i := range c.cfg.Clients {
		one := &client{crowd: c, number: i + 1, ownName: fmt.Sprintf("p%d", i+1), sessions: map[*session]bool{}}
		secret := ed25519.NewKeyFromSeed(seedBytes(c.cfg.Seed, i))
		signer, err := ssh.NewSignerFromKey(secret)
		if err != nil {
			return err
		}
		one.key = clientKey{signer: signer, fingerprint: ssh.FingerprintSHA256(signer.PublicKey())}
		if real && i%openSSHOneIn == openSSHOneIn-1 {
			if one.key.file, err = c.keep(secret, one.ownName); err != nil {
				return err
			}
			one.openSSH = true
		}
		c.clients = append(c.clients, one)
	}
	err := c.applySettings()
	if err == nil && c.cfg.Scribe {
		c.Scribe, err = startScribe(c)
	}
	return err
}

// seedBytes returns the seed of a client's key, which depends only on the seed of the run.
func seedBytes(seed int64, i int) []byte {
	rng := rand.New(rand.NewPCG(uint64(seed), uint64(1000+i)))
	b := make([]byte, ed25519.SeedSize)
	for j := range b {
		b[j] = byte(rng.Uint32())
	}
	return b
}

// keep writes a key to a file for OpenSSH.
func (c *Crowd) keep(secret ed25519.PrivateKey, name string) (string, error) {
	if c.keys == "" {
		dir, err := os.MkdirTemp("", "chaos-keys-")
		if err != nil {
			return "", err
		}
		c.keys = dir
	}
	block, err := ssh.MarshalPrivateKey(secret, name)
	if err != nil {
		return "", err
	}
	file := filepath.Join(c.keys, name)
	return file, os.WriteFile(file, pem.EncodeToMemory(block), 0o600)
}

// randomName returns a name that a client may own.
func (c *Crowd) randomName(rng *rand.Rand) string {
	if rng.IntN(3) == 0 {
		return c.contested[rng.IntN(len(c.contested))]
	}
	return c.clients[rng.IntN(len(c.clients))].ownName
}

// sessions returns the active sessions in a fixed order.
func (c *Crowd) sessions() []*session {
	var all []*session
	for _, one := range c.clients {
		one.mu.Lock()
		for s := range one.sessions {
			all = append(all, s)
		}
		one.mu.Unlock()
	}
	slices.SortFunc(all, func(a, b *session) int {
		return (a.c.number-b.c.number)*1_000_000 + a.number - b.number
	})
	return all
}

// endLater calls end after a while, or when the crowd is stopped.
func (c *Crowd) endLater(after time.Duration, end func()) {
	g := &delayedEnd{end: end, done: make(chan struct{})}
	run := func() { g.once.Do(func() { g.end(); close(g.done) }) }
	g.timer = time.AfterFunc(after, run)
	c.mu.Lock()
	c.delayedEnds = slices.DeleteFunc(c.delayedEnds, func(g *delayedEnd) bool {
		select {
		case <-g.done:
			return true
		default:
			return false
		}
	})
	c.delayedEnds = append(c.delayedEnds, g)
	c.mu.Unlock()
}

// Stop ends all sessions, waits for them and returns the record. It must be called only once.
func (c *Crowd) Stop() ([]record.Op, []record.Line, []record.Skip) {
	c.cancel()
	c.wg.Wait()
	if c.Scribe != nil {
		c.Scribe.Stop()
	}
	c.mu.Lock()
	ghosts := c.delayedEnds
	c.mu.Unlock()
	for _, g := range ghosts {
		if g.timer.Stop() {
			g.once.Do(func() { g.end(); close(g.done) })
		}
		<-g.done
	}
	c.removeKeys()
	return c.recorder.snapshot()
}

func (c *Crowd) removeKeys() {
	if c.keys != "" {
		_ = os.RemoveAll(c.keys)
	}
}

// SoFar returns what has been recorded so far.
func (c *Crowd) SoFar() ([]record.Op, []record.Line, []record.Skip) { return c.recorder.snapshot() }

// Sample returns the counts since the last call. The caller adds the leader and the nodes'
// resources.
func (c *Crowd) Sample() record.Sample { return c.recorder.sample() }
