package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"time"

	"moniker/test/support/rig"
)

const (
	columns = 80
	rows    = 13

	pollInterval = 10 * time.Millisecond

	// darkBackground is a dark terminal's response to the background colour query (OSC 11).
	darkBackground = "\x1b]11;rgb:0d0d/1111/1717\x1b\\"
)

// user is a chat user who runs a client in an emulated terminal.
type user struct {
	*rig.Terminal
	name string
}

// connect starts a client and waits until the user is logged in.
func connect(ctx context.Context, name string, client *exec.Cmd) (*user, error) {
	client.Env = append(os.Environ(), "TERM=xterm-256color")
	term, err := rig.StartInTerminal(client, columns, rows)
	if err != nil {
		return nil, err
	}
	u := &user{term, name}
	err = u.waitFor(ctx, "Welcome, "+name)
	if err == nil {
		_, err = u.Keyboard.WriteString(darkBackground)
	}
	if err != nil {
		u.Close()
		return nil, err
	}
	return u, nil
}

// waitFor waits until text and the prompt are on the screen.
func (u *user) waitFor(ctx context.Context, text string) error {
	var screen string
	shown := func() bool {
		screen = u.Screen.Text()
		return strings.Contains(screen, text) && strings.Contains(screen, "#lobby "+u.name+">")
	}
	if err := rig.Poll(ctx, pollInterval, func() bool { return shown() || u.Ended() }); err != nil {
		return fmt.Errorf("%s does not see %q: %w\n%s", u.name, text, context.Cause(ctx), screen)
	}
	if u.Ended() {
		return fmt.Errorf("the client of %s ended with status %d:\n%s", u.name, u.ExitCode(), u.Screen.Text())
	}
	return nil
}
