package session

import "sync/atomic"

// deputy is a goroutine that runs a session while its own goroutine is in a write.
//
// A session writes by itself, because a second goroutine would cost a wake-up for each line and
// user. But a write can be stuck, and a ban or a stopping server must end the session all the same.
// So news that comes during a write starts a deputy, which runs until the write has ended.
type deputy struct {
	vacant   atomic.Bool // no goroutine runs the session; the one that resets this has to
	recalled bool        // the write has ended
	done     chan bool   // receives whether the session goes on
}

// write writes what has been drawn, and reports whether the session goes on.
func (s *Session) write() bool {
	if s.typing { // input waits, and will not be told of again
		s.out.start()
		return true
	}
	if !s.out.claim() {
		return true
	}
	if s.deputy.vacant.Store(true); s.inbox.news.Load() != 0 {
		s.callDeputy()
	}
	s.out.run()
	if s.deputy.vacant.CompareAndSwap(true, false) {
		return true
	}
	s.inbox.post(func() { s.deputy.recalled = true })
	return <-s.deputy.done
}

// callDeputy starts a deputy if no goroutine runs the session. Any goroutine may call it.
func (s *Session) callDeputy() {
	if !s.deputy.vacant.CompareAndSwap(true, false) {
		return
	}
	go func() {
		goesOn := true
		for s.deputy.recalled = false; goesOn && !s.deputy.recalled; {
			s.wait()
			goesOn = s.step()
			s.out.start()
		}
		s.deputy.done <- goesOn
	}()
}
