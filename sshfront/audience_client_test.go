package sshfront_test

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

// workdayTerminal is a keyboard and a screen, on which a client runs.
type workdayTerminal struct {
	*actor
	d       *workday
	screen  *scrollScreen
	keys    chan []byte // keeps what is typed while no client reads, as a terminal does
	resized chan struct{}
}

func newWorkdayTerminal(d *workday, a *actor, width, height int) *workdayTerminal {
	p := &workdayTerminal{actor: a, d: d, keys: make(chan []byte, 1000), resized: make(chan struct{}, 100)}
	p.screen = &scrollScreen{answers: p.keys, cooked: a.way == withoutPty, width: width, height: height}
	a.shows = p.screen.String
	return p
}

func (p *workdayTerminal) runChat(ctx context.Context, nodes []string) {
	_, _ = resume.Run(ctx, resume.Config{ // the tests notice an early end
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

func (p *workdayTerminal) runSSH(ctx context.Context, name, node string) error {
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
	in, _ := s.StdinPipe() // if one of these fails, Shell fails
	_ = s.Setenv("NO_COLOR", "1")
	if p.way != withoutPty {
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

func (p *workdayTerminal) forwardInput(ctx context.Context, s *ssh.Session, to io.Writer) {
	for {
		select {
		case keys := <-p.keys:
			_, _ = to.Write(keys) // the node may be dead
		case <-p.resized:
			width, height := p.screen.size()
			_ = s.WindowChange(height, width)
		case <-ctx.Done():
			return
		}
	}
}
