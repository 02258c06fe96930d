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

// inside calls f in the network namespace of the machine. Sockets that f opens stay there.
func (m *machine) inside(f func() error) error {
	ns, err := os.Open("/run/netns/" + m.ns)
	if err != nil {
		return err
	}
	defer ns.Close()
	done := make(chan error)
	go func() {
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		if unix.Gettid() == unix.Getpid() { // the janitor ends processes whose main thread is on a machine
			done <- m.inside(f)
			return
		}
		done <- visit(ns, f)
	}()
	return <-done
}

// visit moves the locked thread to a network namespace while f runs.
func visit(ns *os.File, f func() error) error {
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

// router is a machine that forwards ports, as in front of nodes behind NAT. It also delays data,
// because not every kernel has netem.
type router struct {
	*machine
	delay atomic.Int64 // in each direction, a time.Duration
}

// forward returns an address of the router that leads to another address until the test ends.
func (r *router) forward(t *testing.T, to string) string {
	t.Helper()
	var l net.Listener
	if err := r.inside(func() (err error) { l, err = net.Listen("tcp4", r.ip+":0"); return err }); err != nil {
		t.Fatal(err)
	}
	var running sync.WaitGroup
	running.Go(func() {
		for {
			in, err := l.Accept()
			if err != nil {
				return
			}
			running.Go(func() { r.connect(t.Context(), in, to) })
		}
	})
	t.Cleanup(func() {
		l.Close()
		running.Wait()
	})
	return l.Addr().String()
}

func (r *router) connect(ctx context.Context, in net.Conn, to string) {
	defer in.Close()
	defer context.AfterFunc(ctx, func() { in.Close() })()
	var out net.Conn
	if r.inside(func() (err error) { out, err = new(net.Dialer).DialContext(ctx, "tcp4", to); return err }) != nil {
		return
	}
	var both sync.WaitGroup
	both.Go(func() { r.carry(in, out) })
	both.Go(func() { r.carry(out, in) })
	both.Wait()
}

// carry copies one direction of a connection with the router's delay, and then closes to.
func (r *router) carry(from, to net.Conn) {
	defer to.Close()
	type packet struct {
		data []byte
		due  <-chan time.Time
	}
	way := make(chan packet, 1024)
	go func() {
		defer close(way)
		for {
			data := make([]byte, 4096)
			n, err := from.Read(data)
			if err != nil {
				return
			}
			way <- packet{data[:n], time.After(time.Duration(r.delay.Load()))}
		}
	}()
	for p := range way {
		<-p.due
		to.Write(p.data) // if it fails, the other direction closes from
	}
}
