package admin

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"moniker/cmd/moniker/cli"
	"moniker/fsm"
	"moniker/sshfront/text/plain"
	"moniker/sshfront/text/safe"
)

const (
	// maxTextBytes is the maximum size of free-form text input, including escape sequences.
	maxTextBytes = 256 << 10
	// stdinNoticeDelay is how long a command waits for standard input before it prints stdinNotice.
	stdinNoticeDelay = time.Second
)

// ReadText reads free-form text from r. It returns an error if the text has no visible characters.
func ReadText(r io.Reader) (string, error) {
	text, err := plain.Read(r, maxTextBytes)
	switch {
	case err != nil:
		return "", cli.Failf("", "cannot read standard input: %s.", err)
	case strings.TrimSpace(safe.Text(text)) == "":
		return "", &cli.Error{Exit: cli.Usage, What: "TEXT is missing, and standard input has none.", Do: "Nothing was changed."}
	}
	return text, nil
}

// readInput passes standard input to the callback, after checking that the caller is authorized and that there is a
// leader.
func (c *call) readInput(cmd *cobra.Command, read func(io.Reader) error) error {
	ctx := cmd.Context()
	if err := c.checkBeforeInput(ctx); err != nil {
		return err
	}
	if !c.local && c.Width > 0 {
		err := missingOperandError(cmd)
		err.Do += "\nThe node does not read it when ssh asks for a terminal. Use ssh -T."
		return err
	}
	err := read(Announce(c.stdin(), c.Stderr))
	if err != nil {
		return c.preferShutdownError(err)
	}
	return nil
}

// preferShutdownError returns a shutdown error if the node is stopping, and err otherwise. It is used for errors that
// the shutdown may have caused, such as an interrupted wait for input.
func (c *call) preferShutdownError(err error) error {
	select {
	case <-c.config.Stopping:
		return &cli.Error{Exit: cli.NoLeader, What: c.config.Self + " is stopping.", Do: "Nothing was changed. Use another node."}
	default:
		return err
	}
}

// stdinNotice tells the operator that the command is waiting for standard input.
const stdinNotice = "Reading standard input. At a terminal, Ctrl-D ends it and Ctrl-C cancels."

// Announce wraps standard input in a reader that writes a notice to w if the first read blocks for more than a
// second.
func Announce(in io.Reader, w io.Writer) io.Reader {
	return &stdinNoticeReader{in: in, w: w}
}

type stdinNoticeReader struct {
	in    io.Reader
	w     io.Writer
	begun bool
}

func (r *stdinNoticeReader) Read(p []byte) (int, error) {
	if r.begun {
		return r.in.Read(p)
	}
	r.begun = true
	written := make(chan struct{})
	timer := time.AfterFunc(stdinNoticeDelay, func() {
		defer close(written)
		fmt.Fprintln(r.w, stdinNotice)
	})
	n, err := r.in.Read(p)
	if !timer.Stop() {
		<-written
	}
	return n, err
}

// checkBeforeInput returns an error if the command would fail regardless of its input, because there is no leader, the
// caller is not authorized, or the data is from an older release.
func (c *call) checkBeforeInput(ctx context.Context) error {
	if !c.stale {
		if err := c.awaitReadBarrier(ctx, statusHint); err != nil {
			return err
		}
	}
	return c.viewState(ctx, func(*fsm.State) {})
}
