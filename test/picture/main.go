// Command picture generates the chat screenshot in the README. Run it from the root of the repository:
//
//	go run ./test/picture > docs/chat.svg
//
// It builds moniker and starts a three-node demo in a temporary directory. Alice connects with `moniker chat` and bob
// with OpenSSH. Alice's node is killed while she types a message. The SVG shows her terminal at the end, and
// that of `admin watch`. The timestamps differ from run to run. So do the keys, and the colours of the nicknames.
package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"moniker/test/support/ports"
	"moniker/test/support/rig"
)

// The titles of the windows are commands of the README.
const (
	chatTitle  = "go run ./cmd/moniker chat -F moniker-demo/ssh_config alice@n1"
	watchTitle = "go run ./cmd/moniker admin watch"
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
	return runConversation(ctx, program, dir)
}

// runConversation runs the scripted conversation, and returns the screens of alice and of the watch as an SVG.
func runConversation(ctx context.Context, program, dir string) ([]byte, error) {
	config := filepath.Join(dir, "ssh_config")
	alice, err := connect(ctx, "alice", exec.Command(program, "chat", "-F", config, "alice@n1"))
	if err != nil {
		return nil, err
	}
	defer alice.Close()
	bob, err := connect(ctx, "bob", exec.Command("ssh", "-F", config, "bob@n2"))
	if err != nil {
		return nil, err
	}
	defer bob.Close()
	watch, err := rig.StartInTerminal(exec.Command(program, "admin", "--dir", dir, "watch"), columns, watchRows)
	if err != nil {
		return nil, err
	}
	defer watch.Close()
	if err := awaitText(ctx, watch, "bob"); err != nil {
		return nil, err
	}
	for _, step := range []struct {
		from  *user
		keys  string
		shown string // text that alice must see before the next step
		kill  bool   // whether alice's node is killed after the step
	}{
		{from: bob, keys: "you are on n1, the leader. Ready for `kill -9`?\r", shown: "Ready"},
		{from: alice, keys: "go ahead, I will keep typing\r", shown: "alice  go ahead"},
		{from: alice, keys: "still alice, and this line ", shown: "and this line", kill: true},
		{from: alice, shown: "reconnected to"},
		{from: bob, keys: "n1 is **dead**. @alice are you there?\r", shown: "are you there"},
		{from: alice, keys: "was half typed when it died :tada:\r", shown: "alice  still alice"},
	} {
		if _, err := step.from.Keyboard.WriteString(step.keys); err != nil {
			return nil, err
		}
		if err := alice.waitFor(ctx, step.shown); err != nil {
			return nil, err
		}
		if step.kill {
			if err := killNode(filepath.Join(dir, "n1")); err != nil {
				return nil, err
			}
		}
	}
	chat := capture(chatTitle, alice.Screen) // now, because the notice of the reconnection does not stay
	if err := awaitText(ctx, watch, "node lease over"); err != nil {
		return nil, err
	}
	return drawSVG(chat, capture(watchTitle, watch.Screen)), nil
}

// awaitText waits until the text is on the terminal's screen.
func awaitText(ctx context.Context, term *rig.Terminal, text string) error {
	if err := rig.Poll(ctx, pollInterval, func() bool { return strings.Contains(term.Screen.Text(), text) }); err != nil {
		return fmt.Errorf("the screen does not show %q: %w\n%s", text, err, term.Screen.Text())
	}
	return nil
}

// capture returns a window with the screen's rows down to the cursor.
func capture(title string, screen *rig.Screen) window {
	cursor := screen.Cursor()
	return window{title, screen.Cells()[:cursor.Y+1], cursor}
}

// killNode kills the process that runs in the given data directory.
func killNode(dir string) error {
	text, err := os.ReadFile(filepath.Join(dir, "pid"))
	if err != nil {
		return err
	}
	pid, err := strconv.Atoi(strings.TrimSpace(string(text)))
	if err != nil {
		return err
	}
	node, err := os.FindProcess(pid)
	if err != nil {
		return err
	}
	return node.Kill()
}
