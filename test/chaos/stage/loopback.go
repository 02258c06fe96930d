package stage

import (
	"context"
	"net"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"time"
)

const (
	chunkSize       = 16 << 10
	chunksQueued    = 256 // queue length per connection and direction; a full queue blocks the sender, as in TCP
	cutPollInterval = 20 * time.Millisecond
)

// loopbackNetwork is a network of machines that share the loopback device. Every connection between two
// machines goes through a proxy.
type loopbackNetwork struct {
	links    *linkTable
	mu       sync.Mutex
	machines []*loopbackMachine
	ctx      context.Context
	stop     context.CancelFunc
	wg       sync.WaitGroup
}

// loopbackMachine is a simulated host on the loopback device. It holds one node's addresses and the proxies through
// which that node reaches its peers.
type loopbackMachine struct {
	network           *loopbackNetwork
	name              string
	sshAddr, peerAddr string
	proxies           map[string]string // maps each peer's address to the address of the proxy that forwards to it
}

func newLoopbackNetwork(w *linkTable) *loopbackNetwork {
	l := &loopbackNetwork{links: w}
	l.ctx, l.stop = context.WithCancel(context.Background())
	return l
}

func (l *loopbackNetwork) describe() string {
	return "nodes on loopback, connected by proxies; a cut stalls connections but loses no data"
}

func (l *loopbackNetwork) addMachine(name string) (machine, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	s := &loopbackMachine{network: l, name: name, proxies: map[string]string{}}
	for _, addr := range []*string{&s.sshAddr, &s.peerAddr} {
		found, free, err := reservePort()
		if err != nil {
			return nil, err
		}
		context.AfterFunc(l.ctx, free)
		*addr = found
	}
	for _, other := range l.machines {
		if err := l.connect(s, other); err != nil {
			return nil, err
		}
	}
	l.machines = append(l.machines, s)
	return s, nil
}

// connect starts the proxies between two machines.
func (l *loopbackNetwork) connect(a, b *loopbackMachine) error {
	for _, w := range []struct {
		from, to *loopbackMachine
		addr     string
	}{{a, b, b.peerAddr}, {b, a, a.peerAddr}, {a, b, b.sshAddr}, {b, a, a.sshAddr}} {
		if (w.from.name == clientMachineName) != (w.addr == w.to.sshAddr) {
			continue
		}
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return err
		}
		w.from.proxies[w.addr] = listener.Addr().String()
		l.wg.Go(func() { l.serve(listener, directedLink{w.from.name, w.to.name}, w.addr) })
	}
	return nil
}

// serve proxies the connections that one machine opens to another, until the network is closed.
func (l *loopbackNetwork) serve(listener net.Listener, w directedLink, addr string) {
	defer context.AfterFunc(l.ctx, func() { listener.Close() })()
	for {
		near, err := listener.Accept()
		if err != nil {
			return
		}
		l.wg.Go(func() {
			defer near.Close()
			if !l.awaitLinkUp(w) {
				return
			}
			far, err := net.Dial("tcp", addr)
			if err != nil {
				near.(*net.TCPConn).SetLinger(0) // Reset the connection, to approximate a refused connection.
				return
			}
			defer far.Close()
			defer context.AfterFunc(l.ctx, func() { near.Close(); far.Close() })()
			var wg sync.WaitGroup
			wg.Go(func() { l.forward(far, near, w) })
			wg.Go(func() { l.forward(near, far, directedLink{w.to, w.from}) })
			wg.Wait()
		})
	}
}

// awaitLinkUp waits while the link is cut. It returns false if the network was closed.
func (l *loopbackNetwork) awaitLinkUp(w directedLink) bool {
	ticker := time.NewTicker(cutPollInterval)
	defer ticker.Stop()
	for l.links.state(w.from, w.to).cut {
		select {
		case <-l.ctx.Done():
			return false
		case <-ticker.C:
		}
	}
	return l.ctx.Err() == nil
}

// forward copies one direction of a connection with the delay of the link.
func (l *loopbackNetwork) forward(to, from net.Conn, w directedLink) {
	queue := make(chan delayedData, chunksQueued)
	var reader sync.WaitGroup
	reader.Go(func() {
		defer close(queue)
		var p deliverySchedule
		for {
			buf := make([]byte, chunkSize)
			n, err := from.Read(buf)
			if n > 0 {
				queue <- delayedData{buf[:n], p.deliveryTime(time.Now(), l.links.state(w.from, w.to), n)}
			}
			if err != nil {
				return
			}
		}
	})
	broken := false
	for x := range queue {
		if wait := time.Until(x.due); wait > 0 && !broken {
			select {
			case <-time.After(wait):
			case <-l.ctx.Done():
			}
		}
		if broken || !l.awaitLinkUp(w) {
			continue
		}
		if _, err := to.Write(x.data); err != nil {
			broken = true
			from.Close()
		}
	}
	reader.Wait()
	if l.awaitLinkUp(w) {
		to.Close()
	}
}

func (l *loopbackNetwork) close() {
	l.stop()
	l.wg.Wait()
}

func (s *loopbackMachine) sshAddress() string  { return s.sshAddr }
func (s *loopbackMachine) peerAddress() string { return s.peerAddr }

func (s *loopbackMachine) env() []string {
	s.network.mu.Lock()
	defer s.network.mu.Unlock()
	var pairs []string
	for addr, at := range s.proxies {
		pairs = append(pairs, addr+"="+at)
	}
	slices.Sort(pairs)
	return []string{"MONIKER_CHAOS_WAYS=" + strings.Join(pairs, ",")}
}

func (s *loopbackMachine) start(cmd *exec.Cmd) error { return cmd.Start() }

func (s *loopbackMachine) dial(ctx context.Context, addr string) (net.Conn, error) {
	s.network.mu.Lock()
	if at, ok := s.proxies[addr]; ok {
		addr = at
	}
	s.network.mu.Unlock()
	var d net.Dialer
	return d.DialContext(ctx, "tcp", addr)
}
