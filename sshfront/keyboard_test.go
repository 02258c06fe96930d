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
	"moniker/test/support/fakecluster"
	"moniker/test/support/fronttest"
	"moniker/test/support/testkey"
)

// ptyRequest is the terminal that a client asks for.
type ptyRequest struct {
	width int
	modes ssh.TerminalModes
}

var interactivePTY = &ptyRequest{80, ssh.TerminalModes{ssh.ECHO: 1}}

// withAdminCommand starts an admin command and then calls test. The command asks a question if the terminal is
// interactive, and otherwise reads its input.
func withAdminCommand(t *testing.T, pty *ptyRequest, test func(h *fronttest.Server, p *fronttest.User)) {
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
		h.Cluster.MustApply(h.Cluster.N1.Inc, fsm.AddOperator{Identity: testkey.ID("alice")})
		p := h.NewSession(h.Dial("alice", "alice"))
		if pty != nil {
			h.Must(p.Session.RequestPty("xterm", 24, pty.width, pty.modes))
		}
		h.Must(p.Session.Start("admin"))
		test(h, p)
	})
}

func TestAdminPromptReadsAnswerFromTerminal(t *testing.T) {
	for keys, want := range map[string]string{
		"y\r": "Sure? y\r\ngot \"y\", <nil>.", "y\x7fno\n": `got "no", <nil>.`, "\x04": "Sure? \r\ngot \"\", EOF.", "y\x03": `got "", `,
	} {
		withAdminCommand(t, interactivePTY, func(_ *fronttest.Server, p *fronttest.User) {
			p.WaitForText("Sure? ")
			p.Type(keys)
			p.WaitForText(want)
		})
	}
}

func TestScriptWithPTYIsPromptedOnlyIfItSendsInput(t *testing.T) {
	for input, want := range map[string]string{"": sshfront.ErrNoKeyboard.Error(), "n\n": `got "n", <nil>.`} {
		withAdminCommand(t, interactivePTY, func(h *fronttest.Server, p *fronttest.User) {
			p.Type(input)
			h.Must(p.In.Close())
			p.WaitForText(want)
			if input == "" {
				p.AssertNotShown("Sure?")
			}
		})
	}
}

func TestEOFAfterAdminPromptReturnsError(t *testing.T) {
	withAdminCommand(t, interactivePTY, func(h *fronttest.Server, p *fronttest.User) {
		p.WaitForText("Sure? ")
		h.Must(p.In.Close())
		p.WaitForText(`got "", EOF.`)
	})
}

func TestShutdownDoesNotWaitForAdminInput(t *testing.T) {
	for pty, want := range map[*ptyRequest]string{interactivePTY: `got "", `, nil: "read: " + io.ErrClosedPipe.Error()} {
		withAdminCommand(t, pty, func(h *fronttest.Server, p *fronttest.User) {
			time.Sleep(time.Second) // virtual time
			began := time.Now()
			h.Must(h.Stop())
			if time.Since(began) > sshfront.ClientCloseTimeout {
				t.Errorf("the server stopped after %s", time.Since(began))
			}
			p.WaitForText(want)
		})
	}
}

func TestAdminCommandPromptsOnlyAtPTYWithSizeOrModes(t *testing.T) {
	for pty, want := range map[*ptyRequest]string{{0, nil}: "read: <nil>.", {80, nil}: "Sure? ", {0, interactivePTY.modes}: "Sure? "} {
		withAdminCommand(t, pty, func(_ *fronttest.Server, p *fronttest.User) { p.WaitForText(want) })
	}
}

// closeChannelWithoutCancel closes the server's only channel but leaves its context alive, as can briefly happen on a
// busy machine.
func closeChannelWithoutCancel(h *fronttest.Server, p *fronttest.User) {
	synctest.Wait()
	h.Srv.DisableFirstHangUp()
	h.Must(p.Session.Close())
	synctest.Wait()
}

// Ask must not return ErrNoKeyboard for a closed channel, because the command would then continue without
// confirmation.
func TestClosedTerminalIsNotMistakenForScript(t *testing.T) {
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
		h.Cluster.MustApply(h.Cluster.N1.Inc, fsm.AddOperator{Identity: testkey.ID("alice")})
		p := h.NewSession(h.Dial("alice", "alice"))
		h.Must(p.Session.RequestPty("xterm", 24, interactivePTY.width, interactivePTY.modes))
		h.Must(p.Session.Start("admin"))
		closeChannelWithoutCancel(h, p)
		close(closed)
		if err := <-asked; err == nil || errors.Is(err, sshfront.ErrNoKeyboard) {
			t.Errorf("the question ended with %v, want the error of a closed channel", err)
		}
	})
}

// With ControlMaster, closing a terminal window closes its channel while the connection stays open.
func TestDraftIsSavedWhenChannelCloses(t *testing.T) {
	fronttest.WithTwoNodes(t, func(o fronttest.TwoNodeFixture) {
		h := fronttest.StartServer(o.T, o.N1, nil)
		alice := h.LogInToLobby("alice")
		o.Press(alice, "half a thought")
		closeChannelWithoutCancel(h, alice)
		if !o.HasDraft("alice") {
			o.T.Error("the cluster has no draft")
		}
	})
}
