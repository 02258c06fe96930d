//go:build !windows

package chat

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/creack/pty"
	"golang.org/x/term"

	"moniker/test/support/rig"
)

func TestInterruptCancelsPromptAndRestoresEcho(t *testing.T) {
	keys, tty, err := pty.Open()
	if err != nil {
		t.Fatal(err)
	}
	read := make(chan struct{})
	defer func() { keys.Close(); <-read; tty.Close() }() // the read is still blocked after the prompt is cancelled
	mode := func() term.State {
		state, err := term.GetState(int(tty.Fd()))
		if err != nil {
			t.Fatal(err)
		}
		return *state
	}
	before := mode()
	ctx, interrupt := context.WithCancel(t.Context())
	user, _ := openTerminal(ctx, tty, tty)
	ended := make(chan error, 1)
	go func() {
		_, err := user.prompt("Passphrase: ", func() (string, error) {
			defer close(read)
			secret, err := term.ReadPassword(int(tty.Fd()))
			return string(secret), err
		})
		ended <- err
	}()
	rig.Eventually(t, time.Minute, "the echo is off", func() bool { return mode() != before })
	interrupt()
	rig.Eventually(t, time.Minute, "the question ends", func() bool { return len(ended) > 0 })
	if err := <-ended; !errors.Is(err, context.Canceled) || mode() != before {
		t.Errorf("%v, and the mode is restored: %t", err, mode() == before)
	}
}

func TestLaterVariablesOverrideEnvironment(t *testing.T) {
	keys, tty, err := pty.Open()
	if err != nil {
		t.Fatal(err)
	}
	defer tty.Close()
	user, _ := openTerminal(t.Context(), tty, tty)
	got, err := user.enterRawMode([]string{"TERM=xterm-kitty", "TZ=UTC", "TOKEN=x", "TERM=xterm", "TZ=Asia/Tokyo"})
	if err != nil {
		t.Fatal(err)
	}
	user.restoreMode()
	keys.Close()
	<-got.Keys
	if got.Term != "xterm" || len(got.Env) != 1 || got.Env["TZ"] != "Asia/Tokyo" {
		t.Errorf("the terminal is %s with the environment %v, want xterm with only TZ", got.Term, got.Env)
	}
}
