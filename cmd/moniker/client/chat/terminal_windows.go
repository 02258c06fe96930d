package chat

import (
	"cmp"
	"time"

	"golang.org/x/sys/windows"
)

const sizePollInterval = 500 * time.Millisecond // interval for polling the window size, because Windows has no resize signal

// termName returns the terminal type. It defaults to xterm-256color, because Windows consoles behave like xterm but
// do not set TERM.
func termName(name string) string { return cmp.Or(name, "xterm-256color") }

// watchSize returns a channel that receives a value periodically, so that the caller polls the window size.
func (t *terminal) watchSize() (resized <-chan struct{}, stop func()) {
	out, done := make(chan struct{}, 1), make(chan struct{})
	go func() {
		ticks := time.NewTicker(sizePollInterval)
		defer ticks.Stop()
		for {
			select {
			case <-ticks.C:
				select {
				case out <- struct{}{}:
				default:
				}
			case <-done:
				return
			}
		}
	}()
	return out, func() { done <- struct{}{} }
}

// enableEscapeSequences makes the console interpret escape sequences.
func (t *terminal) enableEscapeSequences() (restoreMode func()) {
	console := windows.Handle(t.out.Fd())
	var savedState uint32
	if windows.GetConsoleMode(console, &savedState) != nil {
		return func() {}
	}
	_ = windows.SetConsoleMode(console, savedState|windows.ENABLE_VIRTUAL_TERMINAL_PROCESSING|windows.DISABLE_NEWLINE_AUTO_RETURN)
	return func() { _ = windows.SetConsoleMode(console, savedState) }
}
