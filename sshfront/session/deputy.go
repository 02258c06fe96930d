package session

import (
	"sync/atomic"

	"moniker/sshfront/internal/screen"
)

// deputy is a goroutine that runs the loop of a session while its own goroutine is in a write.
//
// A session writes by itself, because a second goroutine would cost a wake-up for each line and
// user. But a write can be stuck, and a ban or a stopping server must end the session all the same.
// So news that comes during a write starts a deputy, which runs until the write has ended.
type deputy struct {
	inbox *inbox
	out   *screen.Outbox
	wait  func()      // waits for the next wake-up
	step  func() bool // does one turn, and reports whether the session continues

	vacant   atomic.Bool // no goroutine runs the loop; the one that resets this has to
	recalled bool        // the write has ended
	done     chan bool   // receives whether the session continues
}

// write writes what has been drawn, and reports whether the session continues. typing reports that
// input waits, for which no wake-up will come.
func (d *deputy) write(typing bool) bool {
	if typing {
		d.out.Start()
		return true
	}
	if !d.out.Claim() {
		return true
	}
	d.vacant.Store(true)
	if d.inbox.news.Load() != 0 {
		d.call()
	}
	d.out.Run()
	if d.vacant.CompareAndSwap(true, false) {
		return true
	}
	d.inbox.post(func() { d.recalled = true })
	return <-d.done
}

// call starts a deputy if no goroutine runs the loop. Any goroutine may call it.
func (d *deputy) call() {
	if !d.vacant.CompareAndSwap(true, false) {
		return
	}
	go func() {
		continues := true
		for d.recalled = false; continues && !d.recalled; {
			d.wait()
			continues = d.step()
			d.out.Start()
		}
		d.done <- continues
	}()
}
