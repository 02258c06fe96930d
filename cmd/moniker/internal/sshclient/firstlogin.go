package sshclient

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/sshfront/reconnect"
	"moniker/sshfront/resume"
)

// firstLogin lets the dials of the first login run side by side, and still ask the user once. The answers about a host
// key and a passphrase are remembered. An agent's and a proxy's questions are not, so the dials take turns at those.
type firstLogin struct {
	answering atomic.Int64 // the number of handshakes that have received a host key, and have not failed
	terminal  turn         // held by the dial whose proxy may prompt
	signing   turn         // held by the dial that signs
	signErr   error        // why a signature has failed; guarded by signing
}

func newFirstLogin() *firstLogin { return &firstLogin{terminal: make(turn, 1), signing: make(turn, 1)} }

// turn is held by the dial that has sent to it.
type turn chan struct{}

func (t turn) take(ctx context.Context) error {
	select {
	case t <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// passOn releases a turn after a dial, whose client is nil if it has failed. A successful dial keeps the turn for a
// moment, in which its caller either settles on that node or closes the connection.
func (d *Dialer) passOn(t turn, client *ssh.Client) {
	if client == nil {
		<-t
		return
	}
	d.running.Go(func() {
		release := sync.OnceFunc(func() { <-t })
		defer release()
		defer time.AfterFunc(reconnect.Patience, release).Stop()
		_ = client.Wait()
	})
}

// dialFirst dials a node during the first login.
func (d *Dialer) dialFirst(ctx context.Context, name string) (*ssh.Client, error) {
	answers := d.prompter.answers.Load()
	client, err := d.dial(ctx, name)
	switch {
	case err == nil, ctx.Err() != nil:
	case errors.As(err, new(*resume.RefusedError)):
		d.prompter.recordSkippedNode(&resume.NodeError{Node: name, Err: err})
	case d.prompter.answers.Load() != answers: // a node does not wait while the user checks a fingerprint by phone
		return d.dialFirst(ctx, name)
	}
	return client, err
}

// Waiting tells the user that the first login waits for these nodes, unless one of them has begun to answer.
func (d *Dialer) Waiting(names []string) {
	if d.first.answering.Load() == 0 && !d.proxyHidesInput() {
		d.prompter.warn("%s has not answered yet.", names[0])
	}
}

// signingTurn is the part that one handshake plays in the first login.
type signingTurn struct {
	dialer     *Dialer
	first      *firstLogin // nil after the first login
	hasHostKey bool
	holdsTurn  bool
}

func (d *Dialer) newSigningTurn() *signingTurn {
	if d.prompter.firstLoginDone.Load() {
		return &signingTurn{}
	}
	return &signingTurn{dialer: d, first: d.first}
}

func (s *signingTurn) recordHostKey() {
	if s.first != nil && !s.hasHostKey {
		s.hasHostKey = true
		s.first.answering.Add(1)
	}
}

// sign calls sign when no other handshake of the first login signs. After one refusal of the user or the agent, it
// does not ask again.
func (s *signingTurn) sign(ctx context.Context, sign func() error) error {
	if s.first == nil {
		return sign()
	}
	if !s.holdsTurn {
		if err := s.first.signing.take(ctx); err != nil {
			return err
		}
		s.holdsTurn = true
	}
	if s.first.signErr == nil {
		s.first.signErr = sign()
	}
	return s.first.signErr
}

// end is called after the handshake. The client is nil if it has failed.
func (s *signingTurn) end(client *ssh.Client) {
	if s.hasHostKey && client == nil {
		s.first.answering.Add(-1)
	}
	if s.holdsTurn {
		s.dialer.passOn(s.first.signing, client)
	}
}
