// Package load simulates the users of a chaos run with real SSH clients. The clients claim nicknames, post,
// disconnect and reconnect, and record what they requested and what the server showed them. The package parses the
// server's output but does not check it for correctness.
//
//	load.go       starts and stops all clients
//	client.go     one client, and how its sessions begin and end
//	session.go    commands of a session and their answers
//	screen.go     parses standard output
//	shell.go      connections with the Go client and with OpenSSH
//	conn.go       a connection that can be paused, slowed down and cut off
//	operator.go   an operator who changes settings and reads the owners of nicknames
//	archive.go    users and an operator who edit, erase and read the archives
//	faults.go     clients that misbehave
//	recorder.go   records operations and screen contents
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
	SSH  string                                      // the node's SSH address
	Dial func(ctx context.Context) (net.Conn, error) // if nil, clients dial the SSH address over TCP
}

// Config is the configuration of a Generator.
type Config struct {
	Nodes           func() []Node // returns the current nodes
	Clients         int
	Seed            int64
	Rooms           []string          // must include the lobby; defaults to the lobby and two other rooms
	HostKey         ssh.PublicKey     // if nil, any key is accepted
	Operator        ssh.Signer        // the operator's key; if nil, the generator neither changes settings nor reads the owners of nicknames
	Settings        map[string]string // cluster settings to apply before the start, in addition to the raised limits
	ArchiveWorkload bool              // whether to run the archive workload; requires the Operator field
	Began           time.Time         // start of the run; all times are relative to it
	RunLength       time.Duration     // approximate length of the run, which limits the rate of posts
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
	case c.RunLength <= 0:
		return errors.New("load: Lasts must be positive")
	}
	return nil
}

const (
	clientsPerName = 4           // number of clients per contested nickname
	openSSHOneIn   = 10          // one in every openSSHOneIn clients uses OpenSSH
	setUpTimeout   = time.Minute // for each step before the clients start, so that a slow machine gets a verdict too
	contestedNames = "nova orion lyra vega rigel altair deneb mira atlas electra maia merope"
)

// Generator puts load on a cluster with a set of simulated users.
type Generator struct {
	ArchiveWorkload *ArchiveWorkload // nil unless Config.ArchiveWorkload is set

	cfg       Config
	recorder  *recorder
	clients   []*client
	contested []string
	rng       *rand.Rand // random source for Inject
	keyDir    string     // directory with key files for OpenSSH, or "" if there are none
	ctx       context.Context
	cancel    context.CancelFunc
	wg        sync.WaitGroup // tracks the goroutines of terminals, the operator and faults

	mu            sync.Mutex
	delayedCloses []*delayedClose
}

// delayedClose is the scheduled closing of a connection whose client has stopped responding.
type delayedClose struct {
	timer *time.Timer
	end   func()
	once  sync.Once
	done  chan struct{}
}

// Start raises the limits that the test would exceed, and starts the clients.
func Start(ctx context.Context, cfg Config) (*Generator, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	if len(cfg.Rooms) == 0 {
		cfg.Rooms = []string{lobby, "#ops", "#dev"}
	}
	c := &Generator{cfg: cfg, recorder: newRecorder(cfg.Began, cfg.RunLength), rng: rand.New(rand.NewPCG(uint64(cfg.Seed), 1))}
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
		c.wg.Go(func() { c.pollNameOwners(c.ctx) })
	}
	return c, nil
}

// prepare creates the clients with their keys and nicknames, and applies the cluster settings.
func (c *Generator) prepare() error {
	all := splitWords(contestedNames)
	c.contested = all[:min(len(all), max(2, c.cfg.Clients/clientsPerName))]
	hasOpenSSH := haveOpenSSH()
	for i := range c.cfg.Clients {
		one := &client{generator: c, number: i + 1, ownName: fmt.Sprintf("p%d", i+1), sessions: map[*session]bool{}}
		secret := ed25519.NewKeyFromSeed(keySeed(c.cfg.Seed, i))
		signer, err := ssh.NewSignerFromKey(secret)
		if err != nil {
			return err
		}
		one.key = clientKey{signer: signer, fingerprint: ssh.FingerprintSHA256(signer.PublicKey())}
		if hasOpenSSH && i%openSSHOneIn == openSSHOneIn-1 {
			if one.key.file, err = c.writeKeyFile(secret, one.ownName); err != nil {
				return err
			}
			one.openSSH = true
		}
		c.clients = append(c.clients, one)
	}
	err := c.applySettings()
	if err == nil && c.cfg.ArchiveWorkload {
		c.ArchiveWorkload, err = startArchiveWorkload(c)
	}
	return err
}

// keySeed returns the Ed25519 seed for the key of client i. It is derived deterministically from the seed of the run.
func keySeed(seed int64, i int) []byte {
	rng := rand.New(rand.NewPCG(uint64(seed), uint64(1000+i)))
	b := make([]byte, ed25519.SeedSize)
	for j := range b {
		b[j] = byte(rng.Uint32())
	}
	return b
}

// writeKeyFile writes a key to a file for OpenSSH.
func (c *Generator) writeKeyFile(secret ed25519.PrivateKey, name string) (string, error) {
	if c.keyDir == "" {
		dir, err := os.MkdirTemp("", "chaos-keys-")
		if err != nil {
			return "", err
		}
		c.keyDir = dir
	}
	block, err := ssh.MarshalPrivateKey(secret, name)
	if err != nil {
		return "", err
	}
	file := filepath.Join(c.keyDir, name)
	return file, os.WriteFile(file, pem.EncodeToMemory(block), 0o600)
}

// randomName returns a random nickname that some client may own.
func (c *Generator) randomName(rng *rand.Rand) string {
	if rng.IntN(3) == 0 {
		return c.contested[rng.IntN(len(c.contested))]
	}
	return c.clients[rng.IntN(len(c.clients))].ownName
}

// sessions returns the active sessions in a fixed order.
func (c *Generator) sessions() []*session {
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

// scheduleClose calls the end function after a delay, or when the generator is stopped. The function closes the
// connection of a client that has stopped responding.
func (c *Generator) scheduleClose(after time.Duration, end func()) {
	g := &delayedClose{end: end, done: make(chan struct{})}
	run := func() { g.once.Do(func() { g.end(); close(g.done) }) }
	g.timer = time.AfterFunc(after, run)
	c.mu.Lock()
	c.delayedCloses = slices.DeleteFunc(c.delayedCloses, func(g *delayedClose) bool {
		select {
		case <-g.done:
			return true
		default:
			return false
		}
	})
	c.delayedCloses = append(c.delayedCloses, g)
	c.mu.Unlock()
}

// Stop ends all sessions, waits for them and returns the record. It must be called only once.
func (c *Generator) Stop() ([]record.Op, []record.ScreenMessage, []record.SkipNotice) {
	c.cancel()
	c.wg.Wait()
	if c.ArchiveWorkload != nil {
		c.ArchiveWorkload.Stop()
	}
	c.mu.Lock()
	pending := c.delayedCloses
	c.mu.Unlock()
	for _, g := range pending {
		if g.timer.Stop() {
			g.once.Do(func() { g.end(); close(g.done) })
		}
		<-g.done
	}
	c.removeKeys()
	return c.recorder.snapshot()
}

func (c *Generator) removeKeys() {
	if c.keyDir != "" {
		_ = os.RemoveAll(c.keyDir)
	}
}

// Recorded returns the operations, messages and skip notices recorded so far.
func (c *Generator) Recorded() ([]record.Op, []record.ScreenMessage, []record.SkipNotice) {
	return c.recorder.snapshot()
}

// Sample returns the post counts and latency since the last call. The caller adds the leader and the nodes' resource
// usage.
func (c *Generator) Sample() record.Sample { return c.recorder.sample() }
