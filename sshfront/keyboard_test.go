package sshfront_test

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
	"moniker/sshfront"
	"moniker/sshfront/internal/fakecluster"
	"moniker/sshfront/internal/fronttest"
	"moniker/sshfront/internal/testkey"
)

// ptyRequest is the terminal that a client asks for.
type ptyRequest struct {
	width int
	modes ssh.TerminalModes
}

var usersTerminal = &ptyRequest{80, ssh.TerminalModes{ssh.ECHO: 1}}

// operates runs an admin command that asks a question at a terminal, and reads its input otherwise.
func operates(t *testing.T, pty *ptyRequest, test func(h *fronttest.Server, p *fronttest.User)) {
	synctest.Test(t, func(t *testing.T) {
		h := fronttest.StartServer(t, fakecluster.New(t).N1, func(c *sshfront.Config) {
			c.Admin = func(ctx context.Context, r sshfront.AdminRequest) int {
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
		h.World.OK(h.World.N1.Inc, fsm.AddOperator{Identity: testkey.ID("alice")})
		p := h.Session(h.Dial("alice", "alice"))
		if pty != nil {
			h.Must(p.Session.RequestPty("xterm", 24, pty.width, pty.modes))
		}
		h.Must(p.Session.Start("admin"))
		test(h, p)
	})
}

func TestAnswerIsTypedAtTheTerminal(t *testing.T) {
	for keys, want := range map[string]string{
		"y\r": "Sure? y\r\ngot \"y\", <nil>.", "y\x7fno\n": `got "no", <nil>.`, "\x04": "Sure? \r\ngot \"\", EOF.", "y\x03": `got "", `,
	} {
		operates(t, usersTerminal, func(_ *fronttest.Server, p *fronttest.User) {
			p.Sees("Sure? ")
			p.Types(keys)
			p.Sees(want)
		})
	}
}

func TestScriptWithTerminalIsAskedOnlyIfItHasInput(t *testing.T) {
	for input, want := range map[string]string{"": sshfront.ErrNoKeyboard.Error(), "n\n": `got "n", <nil>.`} {
		operates(t, usersTerminal, func(h *fronttest.Server, p *fronttest.User) {
			p.Types(input)
			h.Must(p.In.Close())
			p.Sees(want)
			if input == "" {
				p.SawNot("Sure?")
			}
		})
	}
}

func TestEndOfInputIsNoAnswerOnceTheQuestionIsShown(t *testing.T) {
	operates(t, usersTerminal, func(h *fronttest.Server, p *fronttest.User) {
		p.Sees("Sure? ")
		h.Must(p.In.Close())
		p.Sees(`got "", EOF.`)
	})
}

func TestStoppingServerDoesNotWaitForAnOperator(t *testing.T) {
	for pty, want := range map[*ptyRequest]string{usersTerminal: `got "", `, nil: "read: " + io.ErrClosedPipe.Error()} {
		operates(t, pty, func(h *fronttest.Server, p *fronttest.User) {
			time.Sleep(time.Second) // in the bubble's time
			began := time.Now()
			h.Must(h.Stop())
			if time.Since(began) > sshfront.CloseTime {
				t.Errorf("the server stopped after %s", time.Since(began))
			}
			p.Sees(want)
		})
	}
}

func TestTerminalWithoutSizeOrModesIsNotAsked(t *testing.T) {
	for _, pty := range []*ptyRequest{{0, nil}, {80, nil}, {0, usersTerminal.modes}} {
		operates(t, pty, func(_ *fronttest.Server, p *fronttest.User) { p.Sees("read: <nil>.") })
	}
}

// closeEarly closes the only channel of a server. Its context lasts, as it may for a moment on a busy machine.
func closeEarly(h *fronttest.Server, p *fronttest.User) {
	synctest.Wait()
	h.Srv.DisableFirstHangUp()
	h.Must(p.Session.Close())
	synctest.Wait()
}

// A command that finds no keyboard continues without its question.
func TestClosedTerminalIsNotTakenForAScript(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		closed, asked := make(chan struct{}), make(chan error)
		h := fronttest.StartServer(t, fakecluster.New(t).N1, func(c *sshfront.Config) {
			c.Admin = func(ctx context.Context, r sshfront.AdminRequest) int {
				<-closed
				_, err := r.Ask(ctx, "Sure? ")
				asked <- err
				return 0
			}
		})
		h.World.OK(h.World.N1.Inc, fsm.AddOperator{Identity: testkey.ID("alice")})
		p := h.Session(h.Dial("alice", "alice"))
		h.Must(p.Session.RequestPty("xterm", 24, usersTerminal.width, usersTerminal.modes))
		h.Must(p.Session.Start("admin"))
		closeEarly(h, p)
		close(closed)
		if err := <-asked; err == nil || errors.Is(err, sshfront.ErrNoKeyboard) {
			t.Errorf("the question ended with %v, want the error of a closed channel", err)
		}
	})
}

// ssh's ControlMaster closes the channel of a window, and keeps the connection.
func TestDraftOfAClosedChannelIsKept(t *testing.T) {
	fronttest.InOffice(t, func(o fronttest.Office) {
		h := fronttest.StartServer(o.T, o.N1, nil)
		alice := h.InLobby("alice")
		o.Press(alice, "half a thought")
		closeEarly(h, alice)
		if !o.KeptDraft("alice") {
			o.T.Error("the cluster has no draft")
		}
	})
}
