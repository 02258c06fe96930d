package rig

import (
	"io"
	"os"
	"os/exec"
	"os/signal"
	"syscall"

	"github.com/creack/pty"
)

// Terminal is a process on a pseudo-terminal. Its output is rendered on an emulated screen and copied unmodified to
// Process.Out.
type Terminal struct {
	*Process
	Screen   *Screen
	Keyboard *os.File // bytes written to Keyboard become the input of the process
}

// StartInTerminal starts a command on a terminal of its own, which the caller must close.
func StartInTerminal(cmd *exec.Cmd, width, height int) (*Terminal, error) {
	// Under nohup the command would inherit an ignored SIGHUP and outlive its terminal. A caught signal is not inherited.
	if signal.Ignored(syscall.SIGHUP) {
		signal.Notify(make(chan os.Signal, 1), syscall.SIGHUP)
	}
	t := &Terminal{Process: &Process{}, Screen: NewScreen(width, height)}
	start := func(cmd *exec.Cmd) (err error) {
		t.Keyboard, err = pty.StartWithSize(cmd, &pty.Winsize{Cols: uint16(width), Rows: uint16(height)})
		return err
	}
	// Write to t.Out first, so that it always contains everything that the screen shows.
	draw := func() { io.Copy(io.MultiWriter(&t.Out, t.Screen), t.Keyboard) }
	if err := t.start(cmd, start, draw); err != nil {
		t.Screen.Close()
		return nil, err
	}
	return t, nil
}

// Close kills the process and frees the terminal. It is safe to call more than once.
func (t *Terminal) Close() {
	t.Kill()
	t.Keyboard.Close()
	t.Screen.Close()
}
