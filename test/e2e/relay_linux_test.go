package e2e

import (
	"context"
	"net"
	"os"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// runInNamespace calls f in the machine's network namespace. Sockets that f opens remain in that namespace after f
// returns.
func (m *machine) runInNamespace(f func() error) error {
	ns, err := os.Open("/run/netns/" + m.ns)
	if err != nil {
		return err
	}
	defer ns.Close()
	done := make(chan error)
	go func() {
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		// Never move the main thread into the namespace. The cleanup script (janitorScript) kills every process whose main
		// thread is in a machine's namespace, and would kill this test.
		if unix.Gettid() == unix.Getpid() {
			done <- m.runInNamespace(f)
			return
		}
		done <- withThreadNamespace(ns, f)
	}()
	return <-done
}

// withThreadNamespace moves the locked thread to a network namespace while f runs.
func withThreadNamespace(ns *os.File, f func() error) error {
	home, err := os.Open("/proc/thread-self/ns/net")
	if err != nil {
		return err
	}
	defer home.Close()
	if err := unix.Setns(int(ns.Fd()), unix.CLONE_NEWNET); err != nil {
		return err
	}
	defer func() {
		if err := unix.Setns(int(home.Fd()), unix.CLONE_NEWNET); err != nil {
			panic("cannot leave the network namespace: " + err.Error())
		}
	}()
	return f()
}

// router is a machine that forwards ports, like a NAT gateway in front of the nodes. It also adds latency itself,
// because not every kernel has netem.
type router struct {
	*machine
	delay atomic.Int64 // one-way delay, as a time.Duration
}

// forwardPort opens a port on the router that forwards to the given address until the test ends, and returns the
// port's address.
func (r *router) forwardPort(t *testing.T, dst string) string {
	t.Helper()
	var l net.Listener
	if err := r.runInNamespace(func() (err error) { l, err = net.Listen("tcp4", r.ip+":0"); return err }); err != nil {
		t.Fatal(err)
	}
	var running sync.WaitGroup
	running.Go(func() {
		for {
			in, err := l.Accept()
			if err != nil {
				return
			}
			running.Go(func() { r.proxyConn(t.Context(), in, dst) })
		}
	})
	t.Cleanup(func() {
		l.Close()
		running.Wait()
	})
	return l.Addr().String()
}

func (r *router) proxyConn(ctx context.Context, in net.Conn, dst string) {
	defer in.Close()
	defer context.AfterFunc(ctx, func() { in.Close() })()
	var out net.Conn
	if r.runInNamespace(func() (err error) { out, err = new(net.Dialer).DialContext(ctx, "tcp4", dst); return err }) != nil {
		return
	}
	var both sync.WaitGroup
	both.Go(func() { r.copyWithDelay(in, out) })
	both.Go(func() { r.copyWithDelay(out, in) })
	both.Wait()
}

// copyWithDelay copies from src to dst with the router's delay, and then closes dst.
func (r *router) copyWithDelay(src, dst net.Conn) {
	defer dst.Close()
	type packet struct {
		data []byte
		due  <-chan time.Time
	}
	queue := make(chan packet, 1024)
	go func() {
		defer close(queue)
		for {
			data := make([]byte, 4096)
			n, err := src.Read(data)
			if err != nil {
				return
			}
			queue <- packet{data[:n], time.After(time.Duration(r.delay.Load()))}
		}
	}()
	for p := range queue {
		<-p.due
		dst.Write(p.data) // If the write fails, the copy in the other direction closes src.
	}
}
