package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"time"

	"moniker/sshfront/terminal/line"
	"moniker/test/support/rig"
)

const (
	columns   = 80
	rows      = 8 // of a user's terminal, so that the greeting scrolls away
	watchRows = 24

	pollInterval = 10 * time.Millisecond

	// darkBackground is a dark terminal's response to the background colour query (OSC 11).
	darkBackground = "\x1b]11;rgb:0d0d/1111/1717\x1b\\"
)

// user is a chat user who runs a client in an emulated terminal.
type user struct {
	*rig.Terminal
	name            string
	answeredQueries int // queries for the background colour
}

// connect starts a client and waits until the user is logged in.
func connect(ctx context.Context, name string, client *exec.Cmd) (*user, error) {
	client.Env = append(os.Environ(), "TERM=xterm-256color")
	term, err := rig.StartInTerminal(client, columns, rows)
	if err != nil {
		return nil, err
	}
	u := &user{Terminal: term, name: name}
	if err := u.waitFor(ctx, "Welcome, "+name); err != nil {
		u.Close()
		return nil, err
	}
	return u, nil
}

// waitFor waits until text and the prompt are on the screen. It then answers any new query for the background colour.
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
	return u.answerBackgroundQueries()
}

// answerBackgroundQueries replies as a dark terminal does. Each node asks when a session starts or resumes on it, and
// chooses the colours of nicknames by the reply.
func (u *user) answerBackgroundQueries() error {
	for u.answeredQueries < strings.Count(u.Out.String(), line.AskBackground) {
		if _, err := u.Keyboard.WriteString(darkBackground); err != nil {
			return err
		}
		u.answeredQueries++
	}
	return nil
}
