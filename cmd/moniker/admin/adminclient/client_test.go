package adminclient

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/creack/pty"

	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/cli/cmdio"
	"moniker/sshfront"
	"moniker/test/support/cmdtest"
)

// A call is retried on another node only if it has read no input, because the input cannot be read twice.
func TestCallIsNotRetriedAfterReadingStdin(t *testing.T) {
	for _, c := range []struct {
		reads bool
		exit  int
		out   string
	}{{false, cli.Done, "n2"}, {true, cli.NoLeader, ""}} {
		dir := t.TempDir()
		cmdtest.StartFakeNode(t, dir, "n1", func(_ context.Context, r sshfront.AdminRequest, _ func(string)) int {
			if c.reads {
				io.ReadFull(r.Stdin, make([]byte, 2))
			}
			return cli.NoLeader
		})
		cmdtest.StartFakeNode(t, dir, "n2", func(_ context.Context, r sshfront.AdminRequest, _ func(string)) int {
			io.WriteString(r.Stdout, "n2")
			return cli.Done
		})
		var out bytes.Buffer
		exit := runAdmin(t.Context(), []string{"--dir", dir, "status"}, cmdio.Streams{In: strings.NewReader("input"), Out: &out, Err: io.Discard})
		if exit != c.exit || out.String() != c.out {
			t.Errorf("input read: %v; exit status %d, %q", c.reads, exit, out.String())
		}
	}
}

func TestExitStatusAfterLossOfNodeSaysWhetherToRepeatTheCommand(t *testing.T) {
	t.Chdir(t.TempDir())
	for i, c := range []struct {
		line, output string
		exit         int
	}{
		{"status", "", cli.NoLeader},
		{"backup", "", cli.NoLeader},
		{"backup --to file", "a part", cli.NoLeader},
		{"motd clear", "", cli.Unknown},

		// A repeated command would append its output to the part that is already printed.
		{"backup", "a part", cli.Failed},
		{"room export lobby", "a part", cli.Failed},
		{"archive check", "a part", cli.Failed},
	} {
		dir := fmt.Sprint(i)
		if err := os.Mkdir(dir, 0o700); err != nil {
			t.Fatal(err)
		}
		startDyingNode(t, dir, "n1", c.output)
		exit, _, errs := adminOutput(t, strings.Fields("--dir "+dir+" "+c.line)...)
		if exit != c.exit || !strings.Contains(errs, "the node ended before it answered") {
			t.Errorf("%s after the output %q: exit status %d, want %d: %s", c.line, c.output, exit, c.exit, errs)
		}
		if strings.Contains(errs, "The output is incomplete.") != (c.exit == cli.Failed) {
			t.Errorf("%s after the output %q has the wrong hint: %s", c.line, c.output, errs)
		}
	}
}

func TestNoPromptOnZeroWidthTerminal(t *testing.T) {
	keyboard, tty, err := pty.Open()
	if err != nil {
		t.Fatal(err)
	}
	defer keyboard.Close()
	defer tty.Close()
	for width, want := range map[uint16]bool{0: false, 80: true} {
		if err := pty.Setsize(tty, &pty.Winsize{Cols: width}); err != nil {
			t.Fatal(err)
		}
		if asks := newPrompter(cmdio.Streams{In: tty, Err: tty}) != nil; asks != want {
			t.Errorf("with %d columns it asks: %v", width, asks)
		}
	}
}

func TestDirOptionIsAcceptedAtAnyPosition(t *testing.T) {
	for _, c := range []struct{ line, dir, words string }{
		{"nick list", "", "nick list"},
		{"--dir x nick list", "x", "nick list"},
		{"nick list --dir=x --json", "x", "nick list --json"},
		{"setting set -- --dir x", "", "setting set -- --dir x"},
	} {
		dir, words, err := extractDirOption(strings.Fields(c.line))
		if err != nil || dir != c.dir || !slices.Equal(words, strings.Fields(c.words)) {
			t.Errorf("%s: %s %q %v", c.line, dir, words, err)
		}
	}
}

func TestWithoutTerminalOutputHasNoWidthOrColor(t *testing.T) {
	file, err := os.Open(os.DevNull)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	env := func(name string) string { return map[string]string{"TERM": "xterm"}[name] }
	for _, out := range []any{file, &strings.Builder{}} {
		if width, color := terminalCapabilities(out, env); width != 0 || color {
			t.Errorf("%T: %d, %v", out, width, color)
		}
	}
}
