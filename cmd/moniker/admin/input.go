package admin

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"moniker/cmd/moniker/cli"
	"moniker/sshfront/plain"
	"moniker/sshfront/safe"
)

const (
	// maxText is how many bytes of free text are read, with escape sequences.
	maxText = 256 << 10
	// inputWithin is how long a command waits for standard input before it says so.
	inputWithin = time.Second
)

// ReadText returns the free text of a stream. It has visible characters.
func ReadText(r io.Reader) (string, error) {
	text, err := plain.Read(r, maxText)
	switch {
	case err != nil:
		return "", cli.Failf("", "cannot read standard input: %s.", err)
	case strings.TrimSpace(safe.Text(text)) == "":
		return "", &cli.Error{Exit: cli.Usage, What: "TEXT is missing, and standard input has none.", Do: "Nothing was changed."}
	}
	return text, nil
}

// readInput passes standard input to read, if the caller is permitted and there is a leader.
func (c *call) readInput(cmd *cobra.Command, read func(io.Reader) error) error {
	ctx := cmd.Context()
	if err := c.mayRead(ctx); err != nil {
		return err
	}
	if !c.local && c.Width > 0 {
		err := missing(cmd)
		err.Do += "\nThe node does not read it when ssh asks for a terminal. Use ssh -T."
		return err
	}
	err := read(Announce(c.stdin(), c.Stderr))
	if err != nil {
		return c.unlessStopping(err)
	}
	return nil
}

// unlessStopping returns err, which has ended a wait for the operator, or says that the node is stopping.
func (c *call) unlessStopping(err error) error {
	select {
	case <-c.config.Stopping:
		return &cli.Error{Exit: cli.NoLeader, What: c.config.Self + " is stopping.", Do: "Nothing was changed. Use another node."}
	default:
		return err
	}
}

// awaitsInput is the notice of a command that reads a terminal, or may do so.
const awaitsInput = "Reading standard input. At a terminal, Ctrl-D ends it and Ctrl-C cancels."

// Announce returns a reader of standard input that writes a notice to w if nothing comes within a second.
func Announce(in io.Reader, w io.Writer) io.Reader {
	return &announcer{in: in, w: w}
}

type announcer struct {
	in    io.Reader
	w     io.Writer
	begun bool
}

func (a *announcer) Read(p []byte) (int, error) {
	if a.begun {
		return a.in.Read(p)
	}
	a.begun = true
	written := make(chan struct{})
	timer := time.AfterFunc(inputWithin, func() {
		defer close(written)
		fmt.Fprintln(a.w, awaitsInput)
	})
	n, err := a.in.Read(p)
	if !timer.Stop() {
		<-written
	}
	return n, err
}

// mayRead returns an error if the command will fail whatever its input is.
func (c *call) mayRead(ctx context.Context) error {
	if !c.stale {
		if err := c.barrier(ctx, seeNodes); err != nil {
			return err
		}
	}
	return c.permitted()
}
