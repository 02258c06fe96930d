package typists

import (
	"context"
	"io"

	"golang.org/x/crypto/ssh"

	"moniker/sshfront/resume"
)

const (
	plainSSH    = "ssh"
	withoutPty  = "ssh -T"
	monikerChat = "moniker chat"
)

// simTerminal is a simulated keyboard and screen on which a client runs.
type simTerminal struct {
	*actor
	d       *simulation
	screen  *scrollScreen
	keys    chan []byte // buffers keystrokes while no client is reading, as a real terminal does
	resized chan struct{}
}

func newSimTerminal(d *simulation, a *actor, width, height int) *simTerminal {
	p := &simTerminal{actor: a, d: d, keys: make(chan []byte, 1000), resized: make(chan struct{}, 100)}
	p.screen = &scrollScreen{answers: p.keys, cooked: a.clientKind == withoutPty, width: width, height: height}
	a.screenText = p.screen.String
	return p
}

func (p *simTerminal) runChat(ctx context.Context, nodes []string) {
	_, _ = resume.Run(ctx, resume.Config{ // the error is ignored, because other checks fail if the client exits early
		Nodes: nodes,
		Dial:  func(_ context.Context, node string) (*ssh.Client, error) { return p.d.dial(p.actor, p.login, node) },
		Open: func() (resume.Terminal, error) {
			return resume.Terminal{
				Keys: p.keys, Screen: p.screen, Term: "xterm-256color", Env: map[string]string{"NO_COLOR": "1"},
				Size: p.screen.size, Resized: p.resized,
			}, nil
		},
	})
}

func (p *simTerminal) runSSH(ctx context.Context, name, node string) error {
	conn, err := p.d.dial(p.actor, name, node)
	if err != nil {
		return err
	}
	defer conn.Close()
	s, err := conn.NewSession()
	if err != nil {
		return err
	}
	s.Stdout, s.Stderr = p.screen, p.screen
	in, _ := s.StdinPipe() // errors are ignored here, because starting the shell would fail too
	_ = s.Setenv("NO_COLOR", "1")
	if p.clientKind != withoutPty {
		width, height := p.screen.size()
		_ = s.RequestPty("xterm-256color", height, width, nil)
	}
	// OpenSSH sends what was typed ahead without waiting for an answer to its request for a shell.
	var ahead []byte
	for len(p.keys) > 0 {
		ahead = append(ahead, <-p.keys...)
	}
	_, _ = in.Write(ahead)
	if err := s.Shell(); err != nil {
		return err
	}
	p.d.running.Go(func() { p.forwardInput(ctx, s, in) })
	return s.Wait()
}

func (p *simTerminal) forwardInput(ctx context.Context, s *ssh.Session, to io.Writer) {
	for {
		select {
		case keys := <-p.keys:
			_, _ = to.Write(keys) // the error is ignored, because the node may be dead
		case <-p.resized:
			width, height := p.screen.size()
			_ = s.WindowChange(height, width)
		case <-ctx.Done():
			return
		}
	}
}
