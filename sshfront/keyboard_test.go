package sshfront

import (
	"context"
	"errors"
	"fmt"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/fsm"
)

// ptyRequest is the terminal that a client asks for.
type ptyRequest struct {
	width int
	modes ssh.TerminalModes
}

var usersTerminal = &ptyRequest{80, ssh.TerminalModes{ssh.ECHO: 1}}

// operates runs an admin command that asks a question at a terminal, and reads its input otherwise.
func operates(t *testing.T, pty *ptyRequest, test func(h *testServer, p *testUser)) {
	synctest.Test(t, func(t *testing.T) {
		h := startServer(t, newWorld(t).n1, func(c *Config) {
			c.Admin = func(ctx context.Context, r AdminRequest) int {
				if r.Ask == nil {
					_, err := io.ReadAll(r.Stdin)
					fmt.Fprintf(r.Stdout, "read: %v.", err)
					return 0
				}
				answer, err := r.Ask(ctx, "Sure? ")
				fmt.Fprintf(r.Stdout, "got %q, %v.", answer, err)
				return 0
			}
		})
		h.w.ok(h.w.n1.inc, fsm.AddOperator{Identity: idOf("alice")})
		p := h.session(h.dial("alice", "alice"))
		if pty != nil {
			h.must(p.session.RequestPty("xterm", 24, pty.width, pty.modes))
		}
		h.must(p.session.Start("admin"))
		test(h, p)
	})
}

func TestAnswerIsTypedAtTheTerminal(t *testing.T) {
	for keys, want := range map[string]string{
		"y\r": "Sure? y\r\ngot \"y\", <nil>.", "y\x7fno\n": `got "no", <nil>.`, "\x04": "Sure? \r\ngot \"\", EOF.", "y\x03": `got "", `,
	} {
		operates(t, usersTerminal, func(_ *testServer, p *testUser) {
			p.sees("Sure? ")
			p.types(keys)
			p.sees(want)
		})
	}
}

func TestScriptWithTerminalIsAskedOnlyIfItHasInput(t *testing.T) {
	for input, want := range map[string]string{"": ErrNoKeyboard.Error(), "n\n": `got "n", <nil>.`} {
		operates(t, usersTerminal, func(h *testServer, p *testUser) {
			p.types(input)
			h.must(p.in.Close())
			if p.sees(want); input == "" {
				p.sawNot("Sure?")
			}
		})
	}
}

func TestEndOfInputIsNoAnswerOnceTheQuestionIsShown(t *testing.T) {
	operates(t, usersTerminal, func(h *testServer, p *testUser) {
		p.sees("Sure? ")
		h.must(p.in.Close())
		p.sees(`got "", EOF.`)
	})
}

func TestStoppingServerDoesNotWaitForAnOperator(t *testing.T) {
	for pty, want := range map[*ptyRequest]string{usersTerminal: `got "", `, nil: "read: " + io.ErrClosedPipe.Error()} {
		operates(t, pty, func(h *testServer, p *testUser) {
			time.Sleep(time.Second) // in the bubble's time
			began := time.Now()
			if h.must(h.stop()); time.Since(began) > closeTime {
				t.Errorf("the server stopped after %s", time.Since(began))
			}
			p.sees(want)
		})
	}
}

func TestTerminalWithoutSizeOrModesIsNotAsked(t *testing.T) {
	for _, pty := range []*ptyRequest{{0, nil}, {80, nil}, {0, usersTerminal.modes}} {
		operates(t, pty, func(_ *testServer, p *testUser) { p.sees("read: <nil>.") })
	}
}

// closeEarly closes the only channel of a server. Its context lasts, as it may for a moment on a busy machine.
func (h *testServer) closeEarly(p *testUser) {
	synctest.Wait()
	h.srv.open.list()[0].channels[0].hangUp = func() {}
	h.must(p.session.Close())
	synctest.Wait()
}

// A command that finds no keyboard continues without its question.
func TestClosedTerminalIsNotTakenForAScript(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		closed, asked := make(chan struct{}), make(chan error)
		h := startServer(t, newWorld(t).n1, func(c *Config) {
			c.Admin = func(ctx context.Context, r AdminRequest) int {
				<-closed
				_, err := r.Ask(ctx, "Sure? ")
				asked <- err
				return 0
			}
		})
		h.w.ok(h.w.n1.inc, fsm.AddOperator{Identity: idOf("alice")})
		p := h.session(h.dial("alice", "alice"))
		h.must(p.session.RequestPty("xterm", 24, usersTerminal.width, usersTerminal.modes))
		h.must(p.session.Start("admin"))
		h.closeEarly(p)
		close(closed)
		if err := <-asked; err == nil || errors.Is(err, ErrNoKeyboard) {
			t.Errorf("the question ended with %v, want the error of a closed channel", err)
		}
	})
}
