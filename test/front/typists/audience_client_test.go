package typists

import (
	"context"
	"io"

	"golang.org/x/crypto/ssh"

	"moniker/sshfront/terminal/resume"
)

const (
	plainSSH    = "ssh"
	withoutPty  = "ssh -T"
	monikerChat = "moniker chat"
)

// terminalModel is a kind of terminal emulator. The same invariants hold for all of them.
type terminalModel struct {
	name          string
	term          string // the value of TERM
	reportsCursor bool
}

var (
	xterm          = terminalModel{"xterm", "xterm-256color", true}
	dumbTerminal   = terminalModel{"dumb", "dumb", false}
	silentTerminal = terminalModel{"silent", "xterm-256color", false}
	terminalModels = []terminalModel{xterm, dumbTerminal, silentTerminal}
)

// nextModel returns the models in turn. The seed chooses the first one.
func (d *simulation) nextModel() terminalModel {
	d.models++
	return terminalModels[(d.seed+d.models+1)%uint64(len(terminalModels))]
}

// simTerminal is a simulated keyboard and screen on which a client runs.
type simTerminal struct {
	*actor
	d       *simulation
	screen  *scrollScreen
	keys    chan []byte // buffers keystrokes while no client is reading, as a real terminal does
	resized chan struct{}
}

func newSimTerminal(d *simulation, a *actor, model terminalModel, width, height int) *simTerminal {
	p := &simTerminal{actor: a, d: d, keys: make(chan []byte, 1000), resized: make(chan struct{}, 100)}
	p.screen = &scrollScreen{model: model, answers: p.keys, cooked: a.clientKind == withoutPty, width: width, height: height}
	a.screenText = func() string { return "(" + model.name + ")\n" + p.screen.String() }
	return p
}

func (p *simTerminal) runChat(ctx context.Context, nodes []string) {
	_, _ = resume.Run(ctx, resume.Config{ // the error is ignored, because other checks fail if the client exits early
		Nodes: nodes,
		Dial:  func(_ context.Context, node string) (*ssh.Client, error) { return p.d.dial(p.actor, p.login, node) },
		Open: func(string) (resume.Terminal, error) {
			return resume.Terminal{
				Keys: p.keys, Screen: p.screen, Term: p.screen.model.term, Env: map[string]string{"NO_COLOR": "1"},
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
	p.requestPty(s)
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

// requestPty asks for the pty that OpenSSH would ask for. It ignores errors, because starting the shell would fail too.
func (p *simTerminal) requestPty(s *ssh.Session) {
	switch p.clientKind {
	case withoutPty:
	case scriptWithPty: // OpenSSH sends neither a size nor modes if its input is a pipe
		_ = s.RequestPty(p.screen.model.term, 0, 0, nil)
	default:
		width, height := p.screen.size()
		_ = s.RequestPty(p.screen.model.term, height, width, nil)
	}
}

// start runs the client until the test ends. Other checks fail if it exits early.
func (p *simTerminal) start() {
	ctx := p.d.t.Context()
	if p.clientKind == monikerChat {
		p.d.running.Go(func() { p.runChat(ctx, []string{"n1", "n2"}) })
	} else {
		p.d.running.Go(func() { _ = p.runSSH(ctx, p.login, "n1") })
	}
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
