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

// switchedNetwork connects network namespaces through a simulated switch. One dedicated thread
// does everything that needs a namespace, because processes that it started are killed when it
// ends.
type switchedNetwork struct {
	links  *linkTable
	homeNS int // the namespace of this process
	// functions for the dedicated thread
	nsCalls chan func()

	mu       sync.RWMutex
	machines map[[4]byte]*nsMachine
	count    byte
}

// nsMachine is a network namespace. The switch reads and writes its packets through a TUN device.
type nsMachine struct {
	network *switchedNetwork
	name    string
	addr    [4]byte
	ns      int
	tun     *os.File
	moves   atomic.Int64 // how far the port of its node has moved

	mu        sync.Mutex
	slowLinks map[string]*slowLink // by name of the destination
}

// slowLink delivers delayed packets to one machine.
type slowLink struct {
	schedule schedule
	queue    chan delayedData
}

// newSwitchedNetwork returns an error if network namespaces or TUN devices are not available.
func newSwitchedNetwork(w *linkTable) (network, error) {
	l := &switchedNetwork{links: w, nsCalls: make(chan func()), machines: map[[4]byte]*nsMachine{}}
	started := make(chan error)
	go func() {
		runtime.LockOSThread() // never unlocked, because other goroutines must not run in a namespace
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

// inNamespace runs f in a namespace, on the dedicated thread.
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

// open creates the namespace and its device. It must run on the dedicated thread.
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
	return configure(p.addr)
}

func configure(addr [4]byte) error {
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
	way := p.slowLinks[to.name]
	if l.delay == 0 && l.jitter == 0 && l.tail == 0 && l.rate == 0 && (way == nil || len(way.queue) == 0) {
		to.tun.Write(data)
		return
	}
	if way == nil {
		way = &slowLink{queue: make(chan delayedData, queueMax)}
		p.slowLinks[to.name] = way
		go p.deliver(to, way.queue)
	}
	if len(way.queue) == cap(way.queue) {
		return
	}
	way.queue <- delayedData{append([]byte(nil), data...), way.schedule.due(time.Now(), l, len(data))}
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
		for _, way := range p.slowLinks {
			close(way.queue)
		}
		p.slowLinks = map[string]*slowLink{}
		p.mu.Unlock()
	}
	l.machines = nil
	close(l.nsCalls)
}

func (p *nsMachine) ip() string  { return net.IP(p.addr[:]).String() }
func (p *nsMachine) ssh() string { return net.JoinHostPort(p.ip(), sshPort) }
func (p *nsMachine) peer() string {
	return net.JoinHostPort(p.ip(), strconv.Itoa(peerPort+int(p.moves.Load())))
}
func (p *nsMachine) move(by int)   { p.moves.Add(int64(by)) }
func (p *nsMachine) env() []string { return nil }

func (p *nsMachine) start(cmd *exec.Cmd) error {
	return p.network.inNamespace(p.ns, cmd.Start)
}

// dial connects from inside the namespace. Package net creates a socket outside of it, and dial
// replaces that with one created inside, so that no thread stays in the namespace while
// connecting.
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
