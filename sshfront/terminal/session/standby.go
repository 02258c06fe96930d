package session

import (
	"sync/atomic"

	"moniker/sshfront/terminal/screen"
)

// standbyLoop runs the session loop on a temporary goroutine while the session's own goroutine is blocked in a write.
//
// A session does its own writes, because a separate writer goroutine would cost one wake-up per line and user.
// However, a ban or a server shutdown must end the session even if a write is blocked. A notification during a write
// therefore starts the standby goroutine, which runs until the write returns.
type standbyLoop struct {
	inbox *inbox
	out   *screen.Outbox
	wait  func()      // waits for the next wake-up
	step  func() bool // runs one iteration and reports whether the session continues

	vacant    atomic.Bool // no goroutine is running the loop; the goroutine that clears the flag must run it
	writeDone bool        // the write has returned, so the standby goroutine must stop
	done      chan bool   // receives the standby goroutine's result, which is true if the session continues
}

// writeOutput writes the pending output and reports whether the session continues. If inputPending is true, the write
// runs in the background. Otherwise a blocked write would leave the pending input unprocessed, because input that has
// already arrived causes no further wake-up.
func (l *standbyLoop) writeOutput(inputPending bool) bool {
	if inputPending {
		l.out.StartWriter()
		return true
	}
	if !l.out.TryBecomeWriter() {
		return true
	}
	l.vacant.Store(true)
	if l.inbox.reasons.Load() != 0 {
		l.startIfNoLoopIsRunning()
	}
	l.out.Run()
	if l.vacant.CompareAndSwap(true, false) {
		return true
	}
	l.inbox.post(func() { l.writeDone = true })
	return <-l.done
}

// startIfNoLoopIsRunning starts the standby goroutine if no goroutine is running the session loop. It is safe for
// concurrent use.
func (l *standbyLoop) startIfNoLoopIsRunning() {
	if !l.vacant.CompareAndSwap(true, false) {
		return
	}
	go func() {
		continues := true
		for l.writeDone = false; continues && !l.writeDone; {
			l.wait()
			continues = l.step()
			l.out.StartWriter()
		}
		l.done <- continues
	}()
}
