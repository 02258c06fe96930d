package demo

import (
	"context"
	"io"
	"os"
	"sync"

	"golang.org/x/sys/unix"
	"golang.org/x/term"
)

// terminal is the user's terminal. It is in raw mode between makeRaw and restore.
type terminal struct {
	in         int // file descriptor
	out        *os.File
	savedState *term.State

	mu       sync.Mutex
	raw      bool
	restored bool
}

// openTerminal returns the terminal connected to in and out, without changing its settings. It returns nil if either
// is not a terminal or this process is not in the foreground.
func openTerminal(in io.Reader, out io.Writer) *terminal {
	keys, ok := in.(*os.File)
	screen, also := out.(*os.File)
	if !ok || !also || keys == nil || screen == nil || !term.IsTerminal(int(screen.Fd())) {
		return nil
	}
	t := &terminal{in: int(keys.Fd()), out: screen}
	var err error
	if t.savedState, err = term.GetState(t.in); err != nil {
		return nil
	}
	if group, err := unix.IoctlGetInt(t.in, unix.TIOCGPGRP); err != nil || group != unix.Getpgrp() {
		return nil
	}
	return t
}

// makeRaw puts the terminal into raw mode. It is called again after SIGCONT. It does nothing once restore has been
// called.
func (t *terminal) makeRaw() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.restored {
		return nil
	}
	if _, err := term.MakeRaw(t.in); err != nil {
		return err
	}
	t.raw = true
	return nil
}

// restore writes finalOutput and restores the terminal's original settings. Later calls do nothing.
func (t *terminal) restore(finalOutput []byte) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.raw || t.restored {
		return
	}
	t.restored = true
	t.out.Write(finalOutput)
	term.Restore(t.in, t.savedState)
}

// restoreOnPanic restores the terminal if the goroutine panics. It must be deferred.
func (t *terminal) restoreOnPanic(finalOutput []byte) {
	if p := recover(); p != nil {
		t.restore(finalOutput)
		panic(p)
	}
}

// size returns the terminal's size in cells, or zeros if that is not known.
func (t *terminal) size() (width, height int) {
	width, height, err := term.GetSize(int(t.out.Fd()))
	if err != nil {
		return 0, 0
	}
	return width, height
}

// readKeys sends the user's input on the keys channel until ctx is done or the terminal is closed. It closes the
// channel when it returns.
func (t *terminal) readKeys(ctx context.Context, keys chan<- []byte) {
	defer close(keys)
	ended, end, err := os.Pipe()
	if err != nil {
		return
	}
	defer ended.Close()
	once := sync.OnceFunc(func() { end.Close() })
	defer once()
	defer context.AfterFunc(ctx, once)()
	wake := int(ended.Fd())
	buf := make([]byte, 1024)
	for {
		ready := []unix.PollFd{{Fd: int32(t.in), Events: unix.POLLIN}, {Fd: int32(wake), Events: unix.POLLIN}}
		if _, err := unix.Poll(ready, -1); err != nil && err != unix.EINTR {
			return
		}
		if ready[1].Revents != 0 {
			return
		}
		if ready[0].Revents == 0 {
			continue
		}
		n, err := unix.Read(t.in, buf)
		switch {
		case err == unix.EINTR || err == unix.EAGAIN:
			continue
		case n <= 0:
			return
		}
		select {
		case keys <- append([]byte(nil), buf[:n]...):
		case <-ctx.Done():
			return
		}
	}
}
