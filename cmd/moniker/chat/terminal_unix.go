//go:build !windows

package chat

import (
	"os"
	"os/signal"
	"syscall"

	"golang.org/x/term"
)

func termName(name string) string { return name }

// watchSize returns a channel that has a value when the window's size may have changed. A program
// that was stopped and continues sets raw mode again.
func (t *terminal) watchSize() (resized <-chan struct{}, stop func()) {
	signals := make(chan os.Signal, 4)
	out := make(chan struct{}, 1)
	over := make(chan struct{})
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
			case <-over:
				return
			}
		}
	}()
	return out, func() {
		signal.Stop(signals)
		over <- struct{}{}
	}
}

// takeColours does nothing, because terminals understand control sequences here.
func (t *terminal) takeColours() (giveBack func()) { return func() {} }
