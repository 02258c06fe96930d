package sshclient

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/sshfront/reconnect"
	"moniker/sshfront/terminal/resume"
)

// parallelDials lets dials run side by side, and still ask the user once. The answers about a host key and a passphrase
// are remembered. An agent's and a proxy's questions are not, so the dials take turns at those. Only an agent may still
// ask after the first login.
type parallelDials struct {
	answering atomic.Int64           // the number of open connections whose node has presented its host key
	awaited   atomic.Pointer[string] // the first node that had not answered after a second
	terminal  turn                   // held by the dial whose proxy may prompt
	signing   turn                   // held by the dial that signs
	signErr   error                  // why a signature of the first login has failed; guarded by signing
}

func newParallelDials() *parallelDials {
	return &parallelDials{terminal: make(turn, 1), signing: make(turn, 1)}
}

// turn is a lock for which a dial waits only until its context ends.
type turn chan struct{}

func (t turn) take(ctx context.Context) error {
	select {
	case t <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (t turn) takeWithin(ctx context.Context, limit time.Duration) bool {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	return t.take(ctx) == nil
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
	case d.prompter.answers.Load() != answers: // the node may have timed out while the user was answering
		return d.dialFirst(ctx, name)
	}
	return client, err
}

// Waiting tells the user that the first login waits for these nodes, unless the login is progressing.
func (d *Dialer) Waiting(names []string) {
	d.dials.awaited.Store(&names[0])
	d.reportWait()
}

func (d *Dialer) reportWait() {
	if name := d.dials.awaited.Load(); name != nil && !d.isLoginProgressing() {
		d.prompter.warn("%s has not answered yet.", *name)
	}
}

// isLoginProgressing reports whether a node has begun to answer, or the user is typing a proxy's password.
func (d *Dialer) isLoginProgressing() bool {
	return d.dials.answering.Load() > 0 || d.proxyHidesInput()
}

// handshakeProgress records how far one handshake has come, for the dials that run beside it.
type handshakeProgress struct {
	dialer     *Dialer
	hasHostKey bool
	holdsTurn  bool // the turn to sign
}

func (p *handshakeProgress) recordHostKey() {
	if !p.hasHostKey {
		p.hasHostKey = true
		p.dialer.dials.answering.Add(1)
	}
}

// sign calls sign when no other handshake is signing, because a signature may ask the user. An agent may also ask after
// the first login. During the first login, one refusal of the user or the agent counts for all nodes.
func (p *handshakeProgress) sign(ctx context.Context, signer ssh.Signer, sign func() error) error {
	dials := p.dialer.dials
	settled := p.dialer.prompter.firstLoginDone.Load()
	if _, inFile := signer.(*keyFile); !p.holdsTurn && !(inFile && settled) {
		if err := dials.signing.take(ctx); err != nil {
			return err
		}
		p.holdsTurn = true
	}
	if settled {
		return sign()
	}
	if dials.signErr == nil {
		dials.signErr = sign()
	}
	return dials.signErr
}

// end is called after the handshake. The client is nil if the handshake has failed.
func (p *handshakeProgress) end(client *ssh.Client) {
	d := p.dialer
	if p.holdsTurn {
		d.passOn(d.dials.signing, client)
	}
	switch {
	case client != nil:
		d.running.Go(func() {
			_ = client.Wait()
			d.dials.answering.Add(-1)
		})
	case p.hasHostKey:
		d.dials.answering.Add(-1)
	}
}
