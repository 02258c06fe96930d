package chat

import (
	"cmp"
	"time"

	"golang.org/x/sys/windows"
)

const sizePause = 500 * time.Millisecond // Windows does not signal a new size

// termName returns the type of the terminal. Consoles do not set TERM, and are like xterm.
func termName(name string) string { return cmp.Or(name, "xterm-256color") }

// watchSize returns a channel that has a value from time to time, so that the size is looked at.
func (t *terminal) watchSize() (resized <-chan struct{}, stop func()) {
	out, over := make(chan struct{}, 1), make(chan struct{})
	go func() {
		ticks := time.NewTicker(sizePause)
		defer ticks.Stop()
		for {
			select {
			case <-ticks.C:
				select {
				case out <- struct{}{}:
				default:
				}
			case <-over:
				return
			}
		}
	}()
	return out, func() { over <- struct{}{} }
}

// takeColours has the console understand control sequences.
func (t *terminal) takeColours() (giveBack func()) {
	console := windows.Handle(t.out.Fd())
	var was uint32
	if windows.GetConsoleMode(console, &was) != nil {
		return func() {}
	}
	_ = windows.SetConsoleMode(console, was|windows.ENABLE_VIRTUAL_TERMINAL_PROCESSING|windows.DISABLE_NEWLINE_AUTO_RETURN)
	return func() { _ = windows.SetConsoleMode(console, was) }
}
