package transport

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/time/rate"
)

const (
	defaultHandshakeTimeout = 5 * time.Second
	defaultMaxHandshakes    = 64
)

// Config is the configuration of a Port.
type Config struct {
	Network     Network
	Addr        string // address to listen on
	Credentials Credentials
	// Denied reports whether a node was removed. It is called concurrently and must not block.
	// If it is nil, no node is denied.
	Denied func(nodeID string) bool
	// IsUnknownPeer reports whether a node is not yet known as a member. Such a node is refused but may retry.
	// IsUnknownPeer is called concurrently and must not block. If it is nil, any node with a certificate of this cluster
	// is accepted.
	IsUnknownPeer func(nodeID string) bool
	// Logger gets messages about rejected connections. If it is nil, nothing is logged.
	Logger hclog.Logger
	// HandshakeTimeout is the time limit for authentication, on both sides. Zero means 5 s.
	HandshakeTimeout time.Duration
	// MaxHandshakes is the maximum number of connections that are not authenticated yet. Zero
	// means 64.
	MaxHandshakes int
}

// Validate returns an error if the configuration is invalid.
func (c Config) Validate() error {
	switch {
	case c.Network == nil:
		return errors.New("transport config: Network is not set")
	case c.Addr == "":
		return errors.New("transport config: Addr is not set")
	case c.HandshakeTimeout < 0:
		return fmt.Errorf("transport config: handshake timeout %v is negative", c.HandshakeTimeout)
	case c.MaxHandshakes < 0:
		return fmt.Errorf("transport config: MaxHandshakes %d is negative", c.MaxHandshakes)
	}
	return c.Credentials.Validate()
}

// Port is a node's endpoint for connections to and from other nodes. Handle, Layer and HandleJoin must be called
// before Run, and panic otherwise. All other methods are safe for concurrent use at any time.
type Port struct {
	config     Config
	identity   atomic.Pointer[tlsIdentity]
	roster     Roster
	observer   Observer
	listener   net.Listener
	routes     map[string]func(ctx context.Context, conn *Conn)
	layers     []*Layer
	joins      *joinHandler
	handshakes *handshakeSlots
	conns      *connTable
	logLimit   rate.Sometimes // limits log lines about rejected connections
	logRemoved rate.Sometimes // limits log lines about connections from removed nodes

	mu      sync.Mutex
	started bool
}

// NewPort starts listening on config.Addr, and fails if the address is in use. Incoming connections wait until Run is
// called. A port that is never run must be closed with Close.
func NewPort(config Config) (*Port, error) {
	if err := config.Validate(); err != nil {
		return nil, err
	}
	if config.Denied == nil {
		config.Denied = func(string) bool { return false }
	}
	if config.IsUnknownPeer == nil {
		config.IsUnknownPeer = func(string) bool { return false }
	}
	if config.Logger == nil {
		config.Logger = hclog.NewNullLogger()
	}
	if config.HandshakeTimeout == 0 {
		config.HandshakeTimeout = defaultHandshakeTimeout
	}
	if config.MaxHandshakes == 0 {
		config.MaxHandshakes = defaultMaxHandshakes
	}
	ident, err := newTLSIdentity(config.Credentials)
	if err != nil {
		return nil, err
	}
	listener, err := config.Network.Listen(config.Addr)
	if err != nil {
		return nil, fmt.Errorf("open the node port: %w", err)
	}
	p := &Port{
		config:     config,
		roster:     emptyRoster{},
		observer:   nopObserver{},
		listener:   listener,
		routes:     make(map[string]func(context.Context, *Conn)),
		handshakes: &handshakeSlots{limit: config.MaxHandshakes},
		conns:      newConnTable(),
		logLimit:   rate.Sometimes{First: 10, Interval: 10 * time.Second},
		logRemoved: rate.Sometimes{Interval: time.Minute},
	}
	p.identity.Store(ident)
	return p, nil
}

// ID returns the ID of this node.
func (p *Port) ID() string { return p.identity.Load().id }

// Addr returns the address on which the port listens.
func (p *Port) Addr() net.Addr { return p.listener.Addr() }

// Handle registers the handler for a protocol. The handler runs in a new goroutine for each connection. When the port
// stops, it cancels the handler's context and closes the connection, and the handler must return. The connection is
// also closed when the handler returns.
func (p *Port) Handle(proto string, handler func(ctx context.Context, conn *Conn)) {
	p.addRoute(proto, func(ctx context.Context, conn *Conn) {
		defer conn.Close()
		handler(ctx, conn)
	})
}

// Layer returns a Layer that accepts the connections of a protocol.
func (p *Port) Layer(proto string) *Layer {
	l := newLayer(p, proto)
	p.addRoute(proto, l.deliver)
	p.layers = append(p.layers, l)
	return l
}

func (p *Port) addRoute(proto string, deliver func(context.Context, *Conn)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.started {
		panic("transport: protocol " + proto + " added to a running port")
	}
	if proto == "" || proto == joinProto || len(proto) > 255 || p.routes[proto] != nil {
		panic("transport: protocol " + proto + " is invalid or already added")
	}
	p.routes[proto] = deliver
}

// Run handles connections until ctx ends. It then closes all connections of the port,
// including those it dialled, and returns nil after all its goroutines have ended. The port
// cannot be used again. An error means that the listener failed.
func (p *Port) Run(ctx context.Context) error {
	p.mu.Lock()
	alreadyStarted := p.started
	p.started = true
	p.mu.Unlock()
	if alreadyStarted {
		return errors.New("transport: a port can run only once")
	}
	ctx, cancel := context.WithCancel(ctx)
	var children sync.WaitGroup
	defer children.Wait()
	defer cancel()
	children.Go(func() {
		<-ctx.Done()
		p.closeAll()
	})
	return p.acceptLoop(ctx, &children)
}

// Close closes a port that was never run. A running port is stopped by the context of Run.
func (p *Port) Close() error {
	p.mu.Lock()
	p.started = true
	p.mu.Unlock()
	p.closeAll()
	return nil
}

// Drop closes all incoming and outgoing connections with a node, and returns how many it closed. Config.Denied must
// already return true for the node, or the node can reconnect.
func (p *Port) Drop(nodeID string) int { return p.conns.drop(nodeID) }

// Peers returns the IDs of all nodes with open connections.
func (p *Port) Peers() []string { return p.conns.peers() }

func (p *Port) closeAll() {
	p.listener.Close()
	for _, l := range p.layers {
		l.Close()
	}
	p.handshakes.close()
	p.conns.close()
}

func (p *Port) acceptLoop(ctx context.Context, children *sync.WaitGroup) error {
	server := p.serverTLSConfig()
	const shortest, longest = 5 * time.Millisecond, time.Second
	pause := shortest
	for {
		raw, err := p.listener.Accept()
		switch {
		case ctx.Err() != nil:
			if err == nil {
				raw.Close()
			}
			return nil
		case err == nil:
			pause = shortest
			children.Go(func() { p.serveConn(ctx, raw, server) })
			continue
		case errors.Is(err, net.ErrClosed):
			return fmt.Errorf("the listener of the node port failed: %w", err)
		}
		// The process probably has no free file descriptors. Try again after a pause.
		p.config.Logger.Error("cannot accept connections from other nodes, trying again", "wait", pause, "error", err)
		timer := time.NewTimer(pause)
		select {
		case <-timer.C:
		case <-ctx.Done():
			timer.Stop()
		}
		pause = min(2*pause, longest)
	}
}

// serverTLSConfig returns a TLS server config that selects its settings by the protocol that the client requests. The
// join protocol needs different settings than the member protocols, because a joining node has no member certificate
// yet.
func (p *Port) serverTLSConfig() *tls.Config {
	protos := slices.Sorted(maps.Keys(p.routes))
	outer := p.identity.Load().baseTLSConfig()
	outer.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		if p.joins != nil && len(hello.SupportedProtos) == 1 && hello.SupportedProtos[0] == joinProto {
			return p.identity.Load().joinServerConfig(), nil
		}
		return p.identity.Load().memberServerConfig(protos), nil
	}
	return outer
}
