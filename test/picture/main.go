// Command picture generates the chat screenshot in the README. Run it from the root of the repository:
//
//	go run ./test/picture > docs/chat.svg
//
// It builds moniker, starts a three-node demo in a temporary directory, connects three users with OpenSSH and runs a
// scripted conversation. The SVG shows alice's terminal at the end. The timestamps differ from run to run. So do the
// colours of the nicknames, which depend on the users' keys.
package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strconv"
	"syscall"
	"time"

	"moniker/test/ports"
	"moniker/test/rig"
)

const (
	maxDuration = 2 * time.Minute // limit for one run, excluding the build
	stopTimeout = 10 * time.Second
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	svg, err := generateScreenshot(ctx)
	if err != nil {
		fmt.Fprintln(os.Stderr, "picture:", err)
		os.Exit(1)
	}
	os.Stdout.Write(svg)
}

// generateScreenshot runs the demo and the conversation, and returns the SVG.
func generateScreenshot(ctx context.Context) ([]byte, error) {
	tmp, err := os.MkdirTemp("", "moniker-picture-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(tmp)
	program := filepath.Join(tmp, "moniker")
	if err := rig.Build(ctx, program, rig.Moniker); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, maxDuration)
	defer cancel()
	dir := filepath.Join(tmp, "demo")
	port, release, err := ports.Reserve()
	if err != nil {
		return nil, err
	}
	defer release()
	demo, err := rig.Start(exec.Command(program, "demo", "--dir", dir, "--ssh-port", strconv.Itoa(port)))
	if err != nil {
		return nil, err
	}
	defer demo.Stop(os.Interrupt, stopTimeout) // If the demo has to be killed, its nodes exit too.
	// This is the last line of the demo's first screen.
	if err := demo.AwaitOutput("Check  ", maxDuration); err != nil {
		return nil, err
	}
	return runConversation(ctx, dir)
}

// runConversation connects each user to a different node, runs the scripted conversation, and returns alice's screen
// as an SVG.
func runConversation(ctx context.Context, dir string) ([]byte, error) {
	var users []*user
	for i, name := range []string{"alice", "bob", "carol"} {
		u, err := connect(dir, name, "n"+strconv.Itoa(i+1))
		if err != nil {
			return nil, err
		}
		defer u.Close()
		if err := u.waitFor(ctx, "Welcome, "+name); err != nil {
			return nil, err
		}
		if _, err := u.Keyboard.WriteString(darkBackground); err != nil {
			return nil, err
		}
		users = append(users, u)
	}
	alice, bob, carol := users[0], users[1], users[2]
	for _, m := range []struct {
		from  *user
		input string
		shown string // text that the recipients must see before the next message is sent
		to    []*user
	}{
		{bob, "morning! the restore test is **green** on all three nodes :tada:", "morning!", users},
		{bob, "and it takes 4 s instead of 40, see `restore.log`", "restore.log", users},
		{alice, "nice! what did you change?", "nice!", users},
		{carol, "@alice one sync for each batch, not for each line:", "one sync", users},
		{carol, bracketedPaste("```go\nfor batch := range batches {\n\twrite(batch) // up to 256 lines\n\tfile.Sync()\n}\n```"), "file.Sync", users},
		{alice, "looks good to me, ship it", "ship it", users},
		{carol, "/react alice :rocket:", "carol 🚀", users},
		{carol, "/me gets a coffee", "coffee", users},
		{bob, "/msg alice lunch at 12?", "lunch", []*user{alice}},
		{alice, "/reply yes, see you there", "see you", []*user{alice, bob}},
		{alice, "/cluster", "voters up", []*user{alice}},
	} {
		if err := m.from.sendLine(m.input); err != nil {
			return nil, err
		}
		for _, u := range m.to {
			if err := u.waitFor(ctx, m.shown); err != nil {
				return nil, err
			}
		}
	}
	return drawSVG("ssh alice@n1", alice.Screen.Cells(), alice.Screen.Cursor()), nil
}
