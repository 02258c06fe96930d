package sshfront

import (
	"context"
	"errors"
	"io"
	"sync/atomic"
	"time"

	"golang.org/x/term"
)

const (
	typeAhead = 256 // max bytes buffered before a prompt; more are dropped
	ctrlC     = 0x03

	// Before it shows a prompt, the server checks whether the client has closed its input. The check waits up to
	// roundTripTimeout for one round trip, and then up to eofWait for an EOF.
	roundTripTimeout = 2 * time.Second
	eofWait          = 100 * time.Millisecond
)

// ErrNoKeyboard is returned by AdminRequest.Ask if the client requested an interactive terminal but closed its input
// immediately, as a script does. The question has not been shown.
var ErrNoKeyboard = errors.New("the terminal has no input")

// keyboard is the input of a command at a terminal.
type keyboard struct {
	link  channelConn
	keys  chan byte
	ended chan struct{}
	used  atomic.Bool
}

func newKeyboard(l channelConn) *keyboard {
	return &keyboard{link: l, keys: make(chan byte, typeAhead), ended: make(chan struct{})}
}

// readKeys buffers keystrokes until the input ends, and cancels the command when the user presses Ctrl-C. EOF does
// not cancel the command, because `ssh -tt HOST admin status </dev/null` must work.
func (k *keyboard) readKeys(in io.Reader, cancel func()) {
	defer close(k.ended)
	defer close(k.keys)
	buf := make([]byte, 64)
	for {
		n, err := in.Read(buf)
		for _, key := range buf[:n] {
			k.used.Store(true)
			if key == ctrlC {
				cancel()
			}
			select {
			case k.keys <- key:
			default:
			}
		}
		if err != nil {
			return
		}
	}
}

// ask writes a question and returns the line that the user types, with echo and editing.
func (k *keyboard) ask(ctx context.Context, out io.Writer, question string) (string, error) {
	if k.isClosedWithoutInput() && ctx.Err() == nil {
		return "", ErrNoKeyboard
	}
	if _, err := io.WriteString(out, question); err != nil {
		return "", err
	}
	line, err := term.NewTerminal(promptTerminal{out, ctx, k.keys}, "").ReadLine()
	if err != nil {
		_, _ = io.WriteString(out, "\n")
	}
	return line, err
}

// isClosedWithoutInput reports whether the client closed its input without sending a keystroke and is still connected.
func (k *keyboard) isClosedWithoutInput() bool {
	k.link.Answers(roundTripTimeout)
	select {
	case <-k.ended:
		return !k.used.Load() && k.link.Answers(roundTripTimeout)
	case <-time.After(eofWait):
		return false
	}
}

// promptTerminal is the io.ReadWriter that the line editor uses while the user answers a prompt.
type promptTerminal struct {
	io.Writer
	ctx  context.Context
	keys <-chan byte
}

// Read returns one byte at a time, so that input typed after the answer remains for the next prompt.
func (t promptTerminal) Read(b []byte) (int, error) {
	select {
	case key, ok := <-t.keys:
		if !ok {
			return 0, io.EOF
		}
		return copy(b, []byte{key}), nil
	case <-t.ctx.Done():
		return 0, t.ctx.Err()
	}
}
