//go:build unix

package scheduler

import (
	"errors"
	"os"
	"runtime"
	"syscall"
)

// poller waits for Go's network poller to run. It uses a pipe, which it opens on first use.
type poller struct{ r, w *os.File }

// await blocks until the Go runtime has polled the network. The runtime polls when a core's run queue is empty, and
// otherwise only every 10 to 20 ms (see findRunnable and sysmon in runtime/proc.go). A goroutine that only yielded
// would stay runnable, so the run queue would never empty, and each Raft message would wait for the periodic poll.
func (p *poller) await() {
	if err := p.roundTrip(); err != nil { // for example, too many open files
		runtime.Gosched()
	}
}

func (p *poller) close() {
	if p.r != nil {
		p.r.Close()
		p.w.Close()
	}
}

// roundTrip writes a byte to the pipe and reads it back once Go's network poller reports the pipe as readable.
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
		_, err = p.w.Write(one[:]) // write inside the callback, because raw.Read discards earlier readiness events
		return err != nil
	})
	return errors.Join(pollErr, err)
}
