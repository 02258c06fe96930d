package app

import (
	"bytes"
	"context"
	"io"
	"strings"
	"syscall"
	"testing"

	"github.com/creack/pty"

	"moniker/cmd/moniker/admin"
	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/internal/cmdtest"
)

// full is an output on a full disk.
type full struct{}

func (full) Write([]byte) (int, error) { return 0, syscall.ENOSPC }

func TestLostAnswerHasNoUsageStatus(t *testing.T) {
	dir := t.TempDir()
	cmdtest.FakeNode(t, dir, "n1", func(_ context.Context, r admin.Request, _ func(string)) int {
		io.WriteString(r.Stdout, "the answer\n")
		return cli.Done
	})
	const lost = "moniker: cannot write to standard output: no space left on device.\n"
	const look = lost + "  If the command changes something, check the current state before you repeat it.\n"
	for line, want := range map[string]struct {
		exit int
		err  string
	}{
		"admin --dir DIR token create":       {cli.Unknown, look},
		"admin --dir DIR/n1 ban add mallory": {cli.Unknown, look},
		"admin --dir DIR --json nick list":   {cli.Failed, lost},
		"admin --dir DIR/n1 status":          {cli.Failed, lost},
		"admin --dir DIR watch":              {cli.Failed, lost},
		"admin --help":                       {cli.Failed, lost},
		"admin nick list --help":             {cli.Failed, lost},
		"--help":                             {cli.Failed, lost},
		"version":                            {cli.Failed, lost},
	} {
		var errs bytes.Buffer
		var args []string
		for word := range strings.FieldsSeq(line) {
			args = append(args, strings.ReplaceAll(word, "DIR", dir))
		}
		exit := Main(t.Context(), args, Streams{Out: full{}, Err: &errs})
		if exit != want.exit || errs.String() != want.err {
			t.Errorf("%s: exit status %d\n%s", line, exit, errs.String())
		}
	}
}

// A call is repeated through another node only if it has read no input, because the input
// cannot be read twice.
func TestCallThatReadInputIsNotRepeated(t *testing.T) {
	for _, c := range []struct {
		reads bool
		exit  int
		out   string
	}{{false, cli.Done, "n2"}, {true, cli.NoLeader, ""}} {
		dir := t.TempDir()
		cmdtest.FakeNode(t, dir, "n1", func(_ context.Context, r admin.Request, _ func(string)) int {
			if c.reads {
				io.ReadFull(r.Stdin, make([]byte, 2))
			}
			return cli.NoLeader
		})
		cmdtest.FakeNode(t, dir, "n2", func(_ context.Context, r admin.Request, _ func(string)) int {
			io.WriteString(r.Stdout, "n2")
			return cli.Done
		})
		var out bytes.Buffer
		exit := runAdmin(t.Context(), []string{"--dir", dir, "status"}, Streams{In: strings.NewReader("input"), Out: &out, Err: io.Discard})
		if exit != c.exit || out.String() != c.out {
			t.Errorf("input read: %v; exit status %d, %q", c.reads, exit, out.String())
		}
	}
}

func TestTerminalWithoutASizeIsNotAsked(t *testing.T) {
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
		if asks := questioner(Streams{In: tty, Err: tty}) != nil; asks != want {
			t.Errorf("with %d columns it asks: %v", width, asks)
		}
	}
}
