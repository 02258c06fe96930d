//go:build unix

package scheduler

import (
	"errors"
	"os"
	"runtime"
	"syscall"
)

// poller waits for Go's network poller, by a pipe that it opens at its first use.
type poller struct{ r, w *os.File }

// await returns after Go has polled the network, which it does when a core's run queue is empty, and
// otherwise only every 10 to 20 ms (findRunnable and sysmon in runtime/proc.go). A goroutine that merely yields stays
// runnable, so each of raft's messages would wait that long.
func (p *poller) await() {
	if err := p.roundTrip(); err != nil { // such as too many open files
		runtime.Gosched()
	}
}

func (p *poller) close() {
	if p.r != nil {
		p.r.Close()
		p.w.Close()
	}
}

// roundTrip writes a byte, and reads it when Go's poller has reported it.
func (p *poller) roundTrip() (err error) {
	if p.r == nil {
		if p.r, p.w, err = os.Pipe(); err != nil {
			return err
		}
	}
	raw, err := p.r.SyscallConn()
	if err != nil {
		return err
	}
	var one [1]byte
	written := false
	pollErr := raw.Read(func(fd uintptr) (done bool) {
		if written {
			_, err = syscall.Read(int(fd), one[:])
			return true
		}
		written = true
		_, err = p.w.Write(one[:]) // only now, because Read forgets what the poller has reported before
		return err != nil
	})
	return errors.Join(pollErr, err)
}
