//go:build !windows

package chat

import (
	"os"
	"os/signal"
	"syscall"

	"golang.org/x/term"
)

func termName(name string) string { return name }

// watchSize returns a channel that receives a value when the window size may have changed. It also sets raw mode
// again when the process resumes after being stopped.
func (t *terminal) watchSize() (resized <-chan struct{}, stop func()) {
	signals := make(chan os.Signal, 4)
	out := make(chan struct{}, 1)
	done := make(chan struct{})
	signal.Notify(signals, syscall.SIGWINCH, syscall.SIGCONT)
	go func() {
		for {
			select {
			case s := <-signals:
				if s == syscall.SIGCONT {
					_, _ = term.MakeRaw(int(t.in.Fd()))
				}
				select {
				case out <- struct{}{}:
				default:
				}
			case <-done:
				return
			}
		}
	}()
	return out, func() {
		signal.Stop(signals)
		done <- struct{}{}
	}
}

// enableEscapeSequences does nothing, because Unix terminals always interpret escape sequences.
func (t *terminal) enableEscapeSequences() (restore func()) { return func() {} }
