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
	lobby              = "#lobby"
	meanActionInterval = 1200 * time.Millisecond // average time between two actions of a client
	sessionMax         = 20 * time.Second
	pauseMax           = 3 * time.Second
	silentCloseDelay   = 25 * time.Second // how long a dead connection is left open
)

// client is one simulated user with a key, a nickname and one or more terminals.
type client struct {
	generator    *Generator
	number       int
	key          clientKey
	ownName      string
	openSSH      bool         // whether the client uses OpenSSH instead of the Go client
	messages     atomic.Int64 // message counter that makes each text unique
	sessionCount atomic.Int64 // number of sessions

	mu       sync.Mutex
	sessions map[*session]bool
}

// sessionEnd is how a session ends.
type sessionEnd int

const (
	endedRemotely  sessionEnd = iota // the server or the network ends the session
	endedByRelease                   // the client sends /release
	endedByEOF                       // the client closes its input (Ctrl-D)
	endedByClose                     // the client closes the connection
	endedBySilence                   // the client stops responding but leaves the connection open
)

func (c *client) randomSessionEnd(rng *rand.Rand) sessionEnd {
	return []sessionEnd{endedByRelease, endedByRelease, endedByEOF, endedByClose, endedByClose, endedBySilence, endedBySilence}[rng.IntN(7)]
}

// runTerminal simulates one terminal of the client. It runs sessions one after another until ctx is done.
func (c *client) runTerminal(ctx context.Context, seed uint64) {
	rng := rand.New(rand.NewPCG(uint64(c.generator.cfg.Seed), seed))
	name := c.ownName
	for ctx.Err() == nil {
		if rng.IntN(3) == 0 {
			name = c.ownName
			if rng.IntN(2) == 0 {
				name = c.generator.contested[rng.IntN(len(c.generator.contested))]
			}
		}
		reconnect := c.runSession(ctx, rng, name)
		pause := time.Duration(rng.Float64() * float64(pauseMax))
		if reconnect {
			pause = 0 // a client that owned its nickname and lost its session reconnects immediately
		}
		select {
		case <-time.After(pause + 50*time.Millisecond):
		case <-ctx.Done():
		}
	}
}

// runSession runs one session under a nickname and reports whether the client should reconnect immediately.
func (c *client) runSession(ctx context.Context, rng *rand.Rand, name string) bool {
	nodes := c.generator.cfg.Nodes()
	if len(nodes) == 0 {
		return false
	}
	n := nodes[rng.IntN(len(nodes))]
	begun := c.generator.recorder.now()
	w, err := dial(ctx, n)
	if err != nil {
		return false
	}
	s := &session{
		c: c, number: int(c.sessionCount.Add(1)), node: n.Name, rng: rng, name: name,
		closed: make(chan struct{}), changed: make(chan struct{}), abandoned: make(chan struct{}),
		answerTimeout: minAnswerTimeout + time.Duration(rng.Float64()*float64(answerTimeoutJitter)),
	}
	// From here on, the server may have received the client's claim of the nickname.
	op := record.Op{
		Kind: record.Claim, Name: name, Client: c.number, Identity: c.key.fingerprint, Session: s.number, Node: n.Name, Began: begun,
	}
	if c.openSSH {
		s.pending = c.generator.recorder.begin(op)
		if s.shell, err = startOpenSSHShell(w, name, c.key, begun); err != nil {
			c.generator.recorder.complete(s.pending, record.Unsent, nil)
			return false
		}
	} else {
		client, err := handshake(w, name, c.key.signer, c.generator.cfg.HostKey)
		if err != nil {
			return false
		}
		s.pending = c.generator.recorder.begin(op)
		if s.shell, err = startGoShell(w, client, c.generator.recorder, begun); err != nil {
			client.Close()
			return false
		}
	}
	claim := s.pending
	c.setSessionActive(s, true)
	go s.readOutput() // returns when session.leave closes the connection
	end := endedRemotely
	if s.awaitAnswer(ctx) && c.generator.recorder.outcome(claim) == record.OK {
		end = s.runRandomActions(ctx, time.Second+time.Duration(rng.Float64()*float64(sessionMax)))
	} else if ctx.Err() != nil {
		end = endedByClose
	}
	c.setSessionActive(s, false)
	if c.generator.recorder.outcome(claim) == record.Refused {
		s.shell.end()
		<-s.closed
		return false // the session never started
	}
	s.leave(end)
	return end == endedBySilence || end == endedByClose || (end == endedRemotely && rng.IntN(2) == 0)
}

func (c *client) setSessionActive(s *session, active bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if active {
		c.sessions[s] = true
		return
	}
	delete(c.sessions, s)
}

// leave ends the session in the given way and records the disconnect. If the client goes silent, its connection is
// closed only after a delay.
func (s *session) leave(how sessionEnd) {
	b := s.c.generator.recorder
	s.mu.Lock()
	pending, name := s.pending, s.name
	s.pending = nil
	s.mu.Unlock()
	if pending != nil && how == endedByRelease {
		how = endedByClose // Close the connection instead, because /release would wait for the pending command.
	}
	if pending != nil {
		b.countFailure(pending)
	}
	if m, _ := s.shell.conn.currentState(); m == unreachable {
		how = endedBySilence // a fault has cut off the client already
	}
	op := record.Op{
		Kind: record.Drop, Client: s.c.number, Identity: s.c.key.fingerprint, Session: s.number, Node: s.node, Name: name,
		LastAcked: time.Duration(s.shell.lastAcked.Load()), Reason: record.Closed,
	}
	switch how {
	case endedByRelease:
		op.Kind, op.Reason = record.Quit, ""
		o := b.begin(op)
		s.send("/release")
		outcome := record.Unknown
		if s.awaitExit() && s.shell.exit == 0 {
			outcome = record.OK
		}
		s.shell.end()
		<-s.closed
		b.complete(o, outcome, nil)
	case endedByEOF:
		o := b.begin(op)
		s.shell.in.Close()
		s.awaitExit()
		s.shell.end()
		<-s.closed
		b.complete(o, record.OK, nil)
	case endedBySilence:
		op.Reason = record.Silent
		s.shell.conn.setState(unreachable)
		o := b.begin(op)
		if since, ok := s.shell.conn.unreachableSince(); ok { // a fault cut off the connection earlier
			b.backdate(o, since)
		}
		s.c.generator.scheduleClose(silentCloseDelay, func() {
			s.shell.end()
			<-s.closed
			b.complete(o, record.OK, nil)
		})
	case endedRemotely:
		op.Reason = record.Ended
		o := b.begin(op)
		heard := time.Duration(s.shell.lastReceived.Load())
		s.shell.end()
		<-s.closed
		b.complete(o, record.OK, func(op *record.Op) { op.Call = min(op.Call, max(heard, op.LastAcked)) })
	case endedByClose:
		o := b.begin(op)
		s.shell.end()
		<-s.closed
		b.complete(o, record.OK, nil)
	}
}

// awaitExit waits until the SSH client has exited and reports whether it did in time.
func (s *session) awaitExit() bool {
	timeout := time.NewTimer(exitTimeout)
	defer timeout.Stop()
	select {
	case <-s.shell.done:
		return true
	case <-timeout.C:
		return false
	}
}

// haveOpenSSH reports whether OpenSSH is installed.
func haveOpenSSH() bool {
	_, err := exec.LookPath("ssh")
	return err == nil
}
