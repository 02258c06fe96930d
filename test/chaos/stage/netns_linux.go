package stage

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

const (
	mtu       = 9000
	queueMax  = 2000 // packets queued on a slow link; more are dropped, as in a router
	packetMax = 65536
)

// switchedNetwork connects network namespaces through a simulated switch. One dedicated, long-lived thread performs
// all namespace operations, because a child process is killed when the thread that started it exits.
type switchedNetwork struct {
	links  *linkTable
	homeNS int // the namespace of this process
	// nsCalls carries the functions to run on the dedicated thread.
	nsCalls chan func()

	mu       sync.RWMutex
	machines map[[4]byte]*nsMachine
	count    byte
}

// nsMachine is a network namespace. The switch reads and writes its packets through a TUN device.
type nsMachine struct {
	network    *switchedNetwork
	name       string
	addr       [4]byte
	ns         int
	tun        *os.File
	portOffset atomic.Int64 // offset of the node's peer port from peerPort

	mu        sync.Mutex
	slowLinks map[string]*slowLink // keyed by the name of the destination machine
}

// slowLink delivers delayed packets to one machine.
type slowLink struct {
	schedule deliverySchedule
	queue    chan delayedData
}

// newSwitchedNetwork returns an empty network and starts its dedicated thread. It returns an error if it cannot open
// the current network namespace.
func newSwitchedNetwork(w *linkTable) (network, error) {
	l := &switchedNetwork{links: w, nsCalls: make(chan func()), machines: map[[4]byte]*nsMachine{}}
	started := make(chan error)
	go func() {
		runtime.LockOSThread() // The thread is never unlocked, so that no other goroutine runs on it while it is in a node's namespace.
		var err error
		l.homeNS, err = unix.Open("/proc/thread-self/ns/net", unix.O_RDONLY|unix.O_CLOEXEC, 0)
		started <- err
		for f := range l.nsCalls {
			f()
		}
	}()
	if err := <-started; err != nil {
		return nil, err
	}
	return l, nil
}

func (l *switchedNetwork) describe() string {
	return "each node in a network namespace, connected by a simulated switch"
}

// inNamespace runs f inside the network namespace ns, on the OS thread that is reserved for namespace operations.
func (l *switchedNetwork) inNamespace(ns int, f func() error) error {
	done := make(chan error)
	l.nsCalls <- func() {
		if err := unix.Setns(ns, unix.CLONE_NEWNET); err != nil {
			done <- err
			return
		}
		err := f()
		if back := unix.Setns(l.homeNS, unix.CLONE_NEWNET); back != nil {
			panic("stage: cannot leave the network namespace: " + back.Error())
		}
		done <- err
	}
	return <-done
}

func (l *switchedNetwork) addMachine(name string) (machine, error) {
	l.count++
	p := &nsMachine{network: l, name: name, addr: [4]byte{10, 77, 0, l.count}, slowLinks: map[string]*slowLink{}}
	done := make(chan error)
	l.nsCalls <- func() { done <- p.open(l.homeNS) }
	if err := <-done; err != nil {
		return nil, fmt.Errorf("create a network namespace: %w", err)
	}
	l.mu.Lock()
	l.machines[p.addr] = p
	l.mu.Unlock()
	go p.forward()
	return p, nil
}

// open creates the machine's network namespace and TUN device. It must run on the OS thread that switchedNetwork
// reserves for namespace operations.
func (p *nsMachine) open(home int) (err error) {
	if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, unix.Setns(home, unix.CLONE_NEWNET)) }()
	if p.ns, err = unix.Open("/proc/thread-self/ns/net", unix.O_RDONLY|unix.O_CLOEXEC, 0); err != nil {
		return err
	}
	fd, err := unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_CLOEXEC|unix.O_NONBLOCK, 0)
	if err != nil {
		return fmt.Errorf("/dev/net/tun: %w", err)
	}
	device, err := unix.NewIfreq("eth0")
	if err != nil {
		return err
	}
	device.SetUint16(unix.IFF_TUN | unix.IFF_NO_PI)
	if err := unix.IoctlIfreq(fd, unix.TUNSETIFF, device); err != nil {
		return fmt.Errorf("create a network device: %w", err)
	}
	p.tun = os.NewFile(uintptr(fd), "tun")
	return configureInterfaces(p.addr)
}

func configureInterfaces(addr [4]byte) error {
	s, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer unix.Close(s)
	for _, step := range []struct {
		device  string
		request uint
		set     func(*unix.Ifreq) error
	}{
		{"lo", unix.SIOCSIFFLAGS, func(r *unix.Ifreq) error { r.SetUint16(unix.IFF_UP); return nil }},
		{"eth0", unix.SIOCSIFADDR, func(r *unix.Ifreq) error { return r.SetInet4Addr(addr[:]) }},
		{"eth0", unix.SIOCSIFNETMASK, func(r *unix.Ifreq) error { return r.SetInet4Addr([]byte{255, 255, 0, 0}) }},
		{"eth0", unix.SIOCSIFMTU, func(r *unix.Ifreq) error { r.SetUint32(mtu); return nil }},
		{"eth0", unix.SIOCSIFFLAGS, func(r *unix.Ifreq) error { r.SetUint16(unix.IFF_UP); return nil }},
	} {
		r, err := unix.NewIfreq(step.device)
		if err == nil {
			err = step.set(r)
		}
		if err == nil {
			err = unix.IoctlIfreq(s, step.request, r)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", step.device, err)
		}
	}
	return nil
}

// forward reads the packets that a machine sends and delivers or drops them.
func (p *nsMachine) forward() {
	buf := make([]byte, packetMax)
	for {
		n, err := p.tun.Read(buf)
		if err != nil {
			return
		}
		if n < 20 || buf[0]>>4 != 4 {
			continue
		}
		p.network.mu.RLock()
		to := p.network.machines[[4]byte(buf[16:20])]
		p.network.mu.RUnlock()
		if to == nil {
			continue
		}
		l := p.network.links.state(p.name, to.name)
		if l.cut || (l.loss > 0 && rand.IntN(100) < l.loss) {
			continue
		}
		p.send(to, l, buf[:n])
	}
}

func (p *nsMachine) send(to *nsMachine, l linkState, data []byte) {
	p.mu.Lock()
	defer p.mu.Unlock()
	link := p.slowLinks[to.name]
	if l.delay == 0 && l.jitter == 0 && l.tailLatency == 0 && l.rate == 0 && (link == nil || len(link.queue) == 0) {
		to.tun.Write(data)
		return
	}
	if link == nil {
		link = &slowLink{queue: make(chan delayedData, queueMax)}
		p.slowLinks[to.name] = link
		go p.deliver(to, link.queue)
	}
	if len(link.queue) == cap(link.queue) {
		return
	}
	link.queue <- delayedData{append([]byte(nil), data...), link.schedule.deliveryTime(time.Now(), l, len(data))}
}

// deliver sends delayed packets when they are due. Packets are lost if the link is cut by then.
func (p *nsMachine) deliver(to *nsMachine, queue chan delayedData) {
	for x := range queue {
		if wait := time.Until(x.due); wait > 0 {
			<-time.After(wait)
		}
		if !p.network.links.state(p.name, to.name).cut {
			to.tun.Write(x.data)
		}
	}
}

func (l *switchedNetwork) close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, p := range l.machines {
		p.tun.Close()
		unix.Close(p.ns)
		p.mu.Lock()
		for _, link := range p.slowLinks {
			close(link.queue)
		}
		p.slowLinks = map[string]*slowLink{}
		p.mu.Unlock()
	}
	l.machines = nil
	close(l.nsCalls)
}

func (p *nsMachine) ip() string         { return net.IP(p.addr[:]).String() }
func (p *nsMachine) sshAddress() string { return net.JoinHostPort(p.ip(), sshPort) }
func (p *nsMachine) peerAddress() string {
	return net.JoinHostPort(p.ip(), strconv.Itoa(peerPort+int(p.portOffset.Load())))
}
func (p *nsMachine) shiftPeerPort(offset int) { p.portOffset.Add(int64(offset)) }
func (p *nsMachine) env() []string            { return nil }

func (p *nsMachine) start(cmd *exec.Cmd) error {
	return p.network.inNamespace(p.ns, cmd.Start)
}

// dial connects from inside the namespace. It replaces the socket that package net created with a socket created
// inside the namespace, so that no thread stays in the namespace while connecting.
func (p *nsMachine) dial(ctx context.Context, addr string) (net.Conn, error) {
	d := net.Dialer{Control: func(_, _ string, raw syscall.RawConn) (err error) {
		outer := raw.Control(func(fd uintptr) {
			err = p.network.inNamespace(p.ns, func() error {
				s, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
				if err != nil {
					return err
				}
				defer unix.Close(s)
				return unix.Dup3(s, int(fd), unix.O_CLOEXEC)
			})
		})
		return errors.Join(outer, err)
	}}
	return d.DialContext(ctx, "tcp4", addr)
}
