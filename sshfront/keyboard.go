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
	typeAhead = 256 // bytes that wait for a question; more are dropped
	ctrlC     = 0x03

	// Before a question, the server waits for one round trip of at most answerTime, and then for
	// settleTime, so that it knows if the client has ended its input at once.
	answerTime = 2 * time.Second
	settleTime = 100 * time.Millisecond
)

// ErrNoKeyboard is the error of AdminRequest.Ask if a script has asked for a terminal like a user's,
// and has ended its input at once. The question was not shown.
var ErrNoKeyboard = errors.New("the terminal has no input")

// keyboard is the input of a command at a terminal.
type keyboard struct {
	link  link
	keys  chan byte
	ended chan struct{}
	used  atomic.Bool
}

func newKeyboard(l link) *keyboard {
	return &keyboard{link: l, keys: make(chan byte, typeAhead), ended: make(chan struct{})}
}

// watch reads in until it ends, and cancels the command when the user presses Ctrl-C. The end of
// input cancels nothing, because `ssh -tt HOST admin status </dev/null` must be answered.
func (k *keyboard) watch(in io.Reader, cancel func()) {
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
	if k.absent() && ctx.Err() == nil {
		return "", ErrNoKeyboard
	}
	if _, err := io.WriteString(out, question); err != nil {
		return "", err
	}
	line, err := term.NewTerminal(answering{out, ctx, k.keys}, "").ReadLine()
	if err != nil {
		_, _ = io.WriteString(out, "\n")
	}
	return line, err
}

// absent reports whether the client has ended its input without a key, and is still there.
func (k *keyboard) absent() bool {
	k.link.Answers(answerTime)
	select {
	case <-k.ended:
		return !k.used.Load() && k.link.Answers(answerTime)
	case <-time.After(settleTime):
		return false
	}
}

// answering is the terminal during a question.
type answering struct {
	io.Writer
	ctx  context.Context
	keys <-chan byte
}

// Read returns one key, so that those after the answer stay for the next question.
func (t answering) Read(b []byte) (int, error) {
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
