package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"moniker/test/rig"
)

const (
	columns = 80
	rows    = 22

	pollInterval = 10 * time.Millisecond

	// darkBackground is a dark terminal's response to the background colour query (OSC 11).
	darkBackground = "\x1b]11;rgb:0d0d/1111/1717\x1b\\"
)

// user is a chat user who runs OpenSSH in an emulated terminal.
type user struct {
	*rig.Terminal
	name string
}

// connect starts ssh to a node of the demo in dir.
func connect(dir, name, node string) (*user, error) {
	key := name
	if name == "carol" {
		key = "mallory" // the demo has keys for alice, bob and mallory
	}
	ssh := exec.Command("ssh", "-F", filepath.Join(dir, "ssh_config"), "-i", filepath.Join(dir, "keys", key),
		"-o", "IdentitiesOnly=yes", "-o", "IdentityAgent=none", "-l", name, node)
	ssh.Env = append(os.Environ(), "TERM=xterm-256color")
	term, err := rig.StartInTerminal(ssh, columns, rows)
	if err != nil {
		return nil, err
	}
	return &user{term, name}, nil
}

// sendLine types a line and presses Enter.
func (u *user) sendLine(line string) error {
	_, err := u.Keyboard.WriteString(line + "\r")
	return err
}

// bracketedPaste wraps text in the escape sequences that a terminal sends around pasted text.
func bracketedPaste(text string) string { return "\x1b[200~" + text + "\x1b[201~" }

// waitFor waits until text is on the screen, above an empty prompt.
func (u *user) waitFor(ctx context.Context, text string) error {
	var screen string
	shown := func() bool {
		screen = u.Screen.Text()
		return strings.Contains(screen, text) && strings.HasSuffix(screen, "#lobby "+u.name+">")
	}
	if err := rig.Poll(ctx, pollInterval, func() bool { return shown() || u.Ended() }); err != nil {
		return fmt.Errorf("%s does not see %q: %w\n%s", u.name, text, context.Cause(ctx), screen)
	}
	if u.Ended() {
		return fmt.Errorf("ssh of %s ended with status %d:\n%s", u.name, u.ExitCode(), u.Screen.Text())
	}
	return nil
}
