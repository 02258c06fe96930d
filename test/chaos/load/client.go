package load

import (
	"context"
	"math/rand/v2"
	"os/exec"
	"sync"
	"sync/atomic"
	"time"

	"moniker/test/chaos/record"
)

const (
	lobby      = "#lobby"
	actEvery   = 1200 * time.Millisecond // average time between two actions of a client
	sessionMax = 20 * time.Second
	pauseMax   = 3 * time.Second
	silentFor  = 25 * time.Second // how long a dead connection is left open
)

// client is one simulated user with a key, a name and one or more terminals.
type client struct {
	crowd    *Crowd
	number   int
	key      clientKey
	ownName  string
	openSSH  bool         // it uses OpenSSH instead of the Go client
	messages atomic.Int64 // number of messages, so that each text is unique
	count    atomic.Int64 // number of sessions

	mu       sync.Mutex
	sessions map[*session]bool
}

// sessionEnd is how a session ends.
type sessionEnd int

const (
	ended   sessionEnd = iota // by the server or the network
	byQuit                    // /release
	byEOF                     // end of input (Ctrl-D)
	byClose                   // the client closes the connection
	silent                    // the client stops responding but leaves the connection open
)

func (c *client) randomEnd(rng *rand.Rand) sessionEnd {
	return []sessionEnd{byQuit, byQuit, byEOF, byClose, byClose, silent, silent}[rng.IntN(7)]
}

// runTerminal runs one session after the other until ctx ends.
func (c *client) runTerminal(ctx context.Context, seed uint64) {
	rng := rand.New(rand.NewPCG(uint64(c.crowd.cfg.Seed), seed))
	name := c.ownName
	for ctx.Err() == nil {
		if rng.IntN(3) == 0 {
			name = c.ownName
			if rng.IntN(2) == 0 {
				name = c.crowd.contested[rng.IntN(len(c.crowd.contested))]
			}
		}
		back := c.runSession(ctx, rng, name)
		pause := time.Duration(rng.Float64() * float64(pauseMax))
		if back {
			pause = 0 // an owner whose session was lost reconnects at once
		}
		select {
		case <-time.After(pause + 50*time.Millisecond):
		case <-ctx.Done():
		}
	}
}

// runSession runs one session under a name and reports whether the client should reconnect at
// once.
func (c *client) runSession(ctx context.Context, rng *rand.Rand, name string) bool {
	nodes := c.crowd.cfg.Nodes()
	if len(nodes) == 0 {
		return false
	}
	n := nodes[rng.IntN(len(nodes))]
	begun := c.crowd.recorder.now()
	w, err := dial(ctx, n)
	if err != nil {
		return false
	}
	s := &session{
		c: c, number: int(c.count.Add(1)), node: n.Name, rng: rng, name: name,
		closed: make(chan struct{}), changed: make(chan struct{}), abandoned: make(chan struct{}),
		patience: patienceLeast + time.Duration(rng.Float64()*float64(patienceMore)),
	}
	// From here on, the server may have received the claim.
	op := record.Op{
		Kind: record.Claim, Name: name, Client: c.number, Identity: c.key.fingerprint, Session: s.number, Node: n.Name, Began: begun,
	}
	if c.openSSH {
		s.pending = c.crowd.recorder.begin(op)
		if s.shell, err = openSSH(w, name, c.key, begun); err != nil {
			c.crowd.recorder.complete(s.pending, record.Unsent, nil)
			return false
		}
	} else {
		client, err := handshake(w, name, c.key.signer, c.crowd.cfg.HostKey)
		if err != nil {
			return false
		}
		s.pending = c.crowd.recorder.begin(op)
		if s.shell, err = openNative(w, client, c.crowd.recorder, begun); err != nil {
			client.Close()
			return false
		}
	}
	claim := s.pending
	c.setLive(s, true)
	go s.readOutput() // ends with the connection, which leave closes
	end := ended
	if s.awaitAnswer(ctx) && c.crowd.recorder.outcome(claim) == record.OK {
		end = s.chat(ctx, time.Second+time.Duration(rng.Float64()*float64(sessionMax)))
	} else if ctx.Err() != nil {
		end = byClose
	}
	c.setLive(s, false)
	if c.crowd.recorder.outcome(claim) == record.Refused {
		s.shell.end()
		<-s.closed
		return false // the session never started
	}
	s.leave(end)
	return end == silent || end == byClose || (end == ended && rng.IntN(2) == 0)
}

func (c *client) setLive(s *session, in bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if in {
		c.sessions[s] = true
		return
	}
	delete(c.sessions, s)
}

// leave ends the session and records how. The connection of a silent session is closed later.
func (s *session) leave(how sessionEnd) {
	b := s.c.crowd.recorder
	s.mu.Lock()
	under, name := s.pending, s.name
	s.pending = nil
	s.mu.Unlock()
	if under != nil && how == byQuit {
		how = byClose // /release would wait for the pending command
	}
	if under != nil {
		b.countFailure(under)
	}
	if m, _ := s.shell.conn.current(); m == unreachable {
		how = silent // a fault has cut off the client already
	}
	op := record.Op{
		Kind: record.Drop, Client: s.c.number, Identity: s.c.key.fingerprint, Session: s.number, Node: s.node, Name: name,
		Proof: time.Duration(s.shell.proof.Load()), Why: record.Closed,
	}
	switch how {
	case byQuit:
		op.Kind, op.Why = record.Quit, ""
		o := b.begin(op)
		s.send("/release")
		outcome := record.Unknown
		if s.awaitExit() && s.shell.exit == 0 {
			outcome = record.OK
		}
		s.shell.end()
		<-s.closed
		b.complete(o, outcome, nil)
	case byEOF:
		o := b.begin(op)
		s.shell.in.Close()
		s.awaitExit()
		s.shell.end()
		<-s.closed
		b.complete(o, record.OK, nil)
	case silent:
		op.Why = record.Silent
		s.shell.conn.setState(unreachable)
		o := b.begin(op)
		if since, ok := s.shell.conn.unreachableSince(); ok { // a fault cut it off earlier
			b.backdate(o, since)
		}
		s.c.crowd.endLater(silentFor, func() {
			s.shell.end()
			<-s.closed
			b.complete(o, record.OK, nil)
		})
	case ended:
		op.Why = record.Ended
		o := b.begin(op)
		heard := time.Duration(s.shell.heard.Load())
		s.shell.end()
		<-s.closed
		b.complete(o, record.OK, func(op *record.Op) { op.Call = min(op.Call, max(heard, op.Proof)) })
	case byClose:
		o := b.begin(op)
		s.shell.end()
		<-s.closed
		b.complete(o, record.OK, nil)
	}
}

// awaitExit waits until the SSH client has exited and reports whether it did in time.
func (s *session) awaitExit() bool {
	late := time.NewTimer(exitWithin)
	defer late.Stop()
	select {
	case <-s.shell.done:
		return true
	case <-late.C:
		return false
	}
}

// haveOpenSSH reports whether OpenSSH is installed.
func haveOpenSSH() bool {
	_, err := exec.LookPath("ssh")
	return err == nil
}
