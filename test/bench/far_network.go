package main

import (
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"sync"
	"syscall"
	"time"
)

const roundTrip = 150 * time.Millisecond

// farNetwork is the network of a distant client. It has a delaying proxy in front of each node.
type farNetwork struct {
	listeners []net.Listener
	running   sync.WaitGroup

	mu        sync.Mutex
	resumesAt time.Time        // end of the last pause
	open      map[net.Conn]int // the node of each connection that the client has not closed
}

// addProxy starts the proxy of a node, and returns its address.
func (n *farNetwork) addProxy(node int, nodeAddr string) (string, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", err
	}
	n.listeners = append(n.listeners, l)
	n.running.Go(func() {
		for {
			client, err := l.Accept()
			if err != nil {
				return
			}
			n.running.Go(func() { n.serve(client, node, nodeAddr) })
		}
	})
	return l.Addr().String(), nil
}

// close stops the proxies. The caller must have ended the clients.
func (n *farNetwork) close() {
	for _, l := range n.listeners {
		l.Close()
	}
	n.running.Wait()
}

// pause holds back all packets that are sent within the given duration.
func (n *farNetwork) pause(d time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.resumesAt = time.Now().Add(d)
}

// arrival returns when a packet that is sent now reaches the other side.
func (n *farNetwork) arrival() time.Time {
	n.mu.Lock()
	defer n.mu.Unlock()
	return time.Now().Add(max(0, time.Until(n.resumesAt)) + roundTrip/2)
}

// serve relays one connection. The kernel has accepted it at once, so serve adds the delay of TCP's handshake.
func (n *farNetwork) serve(client net.Conn, node int, nodeAddr string) {
	n.mu.Lock()
	n.open[client] = node
	n.mu.Unlock()
	defer func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		delete(n.open, client)
	}()
	<-time.After(time.Until(n.arrival())) // SYN
	<-time.After(time.Until(n.arrival())) // SYN-ACK or RST
	server, err := net.Dial("tcp", nodeAddr)
	if err != nil {
		client.Close()
		return
	}
	n.running.Go(func() {
		<-time.After(time.Until(n.arrival())) // ACK, before which a node sends nothing
		n.forward(client, server)
	})
	n.forward(server, client)
}

// forward copies data with a delay until src ends. It closes dst after the same delay.
func (n *farNetwork) forward(dst, src net.Conn) {
	type packet struct {
		data    []byte
		arrival time.Time
	}
	inFlight := make(chan packet, 1024)
	defer close(inFlight)
	n.running.Go(func() {
		defer dst.Close()
		for p := range inFlight {
			<-time.After(time.Until(p.arrival))
			_, _ = dst.Write(p.data) // the other direction notices that dst has ended
		}
	})
	for buf := make([]byte, 32<<10); ; {
		size, err := src.Read(buf)
		inFlight <- packet{slices.Clone(buf[:size]), n.arrival()}
		if err != nil {
			return
		}
	}
}

// awaitOnlyConnection waits until the client has given up all connections but one, and returns it with its node.
func (n *farNetwork) awaitOnlyConnection() (conn net.Conn, node int, err error) {
	err = retry(func() error {
		n.mu.Lock()
		defer n.mu.Unlock()
		if len(n.open) != 1 {
			return fmt.Errorf("the client has %d connections instead of one", len(n.open))
		}
		conn = slices.Collect(maps.Keys(n.open))[0]
		node = n.open[conn]
		return nil
	})
	return conn, node, err
}

// listenAndDrop returns a listener that answers no SYN, because Linux drops them while the accept queue is full.
func listenAndDrop() (net.Listener, error) {
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		return nil, err
	}
	if err := fillAcceptQueue(l); err != nil {
		l.Close()
		return nil, err
	}
	return l, nil
}

func fillAcceptQueue(l *net.TCPListener) error {
	raw, err := l.SyscallConn()
	if err != nil {
		return err
	}
	var listenErr error
	err = raw.Control(func(fd uintptr) { listenErr = syscall.Listen(int(fd), 0) }) // leaves room for one connection
	if err := errors.Join(err, listenErr); err != nil {
		return err
	}
	conn, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		return err
	}
	return conn.Close() // the connection stays in the queue
}
