package sshfront

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/fsm"
	"moniker/fsm/setting"
	"moniker/sshfront/limit/budget"
	"moniker/sshfront/limit/gate"
	"moniker/sshfront/terminal/session"
	"moniker/sshfront/wakeup"
)

// proxyHeaderTimeout is how long a load balancer has to send its PROXY header. It is long enough for TCP to
// retransmit a lost packet.
const proxyHeaderTimeout = 5 * time.Second

// withheldAllowance is the part of a connection's memory allowance that is available only after authentication. The
// remainder is enough for an ordinary handshake.
const withheldAllowance = budget.Allowance - 128<<10

// minNodeFiles and maxNodeFiles bound the number of file descriptors reserved for the node's own use.
const minNodeFiles, maxNodeFiles = 128, 1024

// Server accepts SSH connections. Its methods are safe for concurrent use.
type Server struct {
	*session.Host
	admin  func(context.Context, AdminRequest) int
	ssh    *ssh.ServerConfig
	gate   *gate.Gate
	memory *budget.Pool
	counts counters
	open   connSet

	balancers       []netip.Prefix
	hostKeys        func() []ssh.Signer
	hostKeysChanged <-chan struct{}

	sockets int // max sockets for admitted connections; zero means no limit
	refused lingeringConns
}

// New returns a server, or an error if cfg is invalid.
func New(cfg Config) (*Server, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	s := &Server{
		Host: session.NewHost(cfg.Config), admin: cfg.Admin, hostKeys: cfg.HostKeys, ssh: serverConfig(),
		balancers:       cfg.ProxyFrom,
		hostKeysChanged: cfg.HostKeysChanged,
	}
	s.sockets, s.refused.limit = splitFileLimit(cfg.OpenFiles)
	s.gate = gate.New(s.admissionLimits)
	s.gate.Scheduler = s.Scheduler
	s.memory = budget.NewPool(cmp.Or(cfg.ClientMemory, defaultClientMemory))
	return s, nil
}

// splitFileLimit divides the process's open file limit between admitted and refused connections. The remainder is
// reserved, so that a flood of clients cannot cut the node off from its disk or its peers.
func splitFileLimit(files int) (admitted, refused int) {
	if files == 0 {
		return 0, maxLingeringConns
	}
	refused = min(max(files/8, 1), maxLingeringConns)
	return max(files-refused-min(max(files/4, minNodeFiles), maxNodeFiles), 1), refused
}

// Serve accepts connections from ln until ctx ends. It then closes ln, notifies the users, detaches their sessions,
// and returns nil once all its goroutines have exited, within about Limits.Goodbye. It returns an error if ln fails
// permanently before ctx ends.
func (s *Server) Serve(ctx context.Context, ln net.Listener) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	unhook := context.AfterFunc(ctx, func() { ln.Close() })
	defer unhook()
	var wg sync.WaitGroup
	defer wg.Wait()
	defer cancel()
	wg.Go(func() { s.enforceBans(ctx) })
	wg.Go(func() { s.watchHostKeys(ctx) })
	wg.Go(func() { s.Host.PushNode.Run(ctx) })
	for pause := time.Duration(0); ; {
		nc, err := ln.Accept()
		switch {
		case err == nil:
			pause = 0
			if s.isBalancer(nc.RemoteAddr()) {
				s.admitProxied(ctx, &wg, nc)
			} else {
				s.admit(ctx, &wg, nc)
			}
		case ctx.Err() != nil:
			return nil
		case errors.Is(err, net.ErrClosed):
			return fmt.Errorf("ssh on %s: %w", ln.Addr(), err)
		default: // a possibly temporary error, such as too many open files
			pause = min(max(2*pause, 5*time.Millisecond), time.Second)
			s.Logger.Warn("cannot accept a connection", "error", err, "again in", pause)
			wakeup.Sleep(ctx, pause)
		}
	}
}

// watchHostKeys notifies all connections whenever the host keys change, until ctx ends.
func (s *Server) watchHostKeys(ctx context.Context) {
	for {
		select {
		case <-s.hostKeysChanged:
			for _, c := range s.open.list() {
				c.hostKeys.changed.Raise()
			}
		case <-ctx.Done():
			return
		}
	}
}

// admissionLimits returns the gate's limits according to the current cluster settings.
func (s *Server) admissionLimits() (l gate.Limits) {
	s.View(func(st *fsm.State) {
		get := func(name setting.Name) int { return int(st.Settings().Get(name)) }
		l = gate.Limits{
			Connections: get(setting.LimitConnections), Address: get(setting.LimitAddress),
			Handshakes: get(setting.LimitHandshakes), PerAddress: get(setting.LimitKnocks), Sockets: s.sockets,
		}
	})
	return l
}

func (s *Server) isBalancer(addr net.Addr) bool {
	ip, _ := gate.AddressOf(addr)
	return slices.ContainsFunc(s.balancers, func(p netip.Prefix) bool { return p.Contains(ip) })
}

// admitProxied reads the PROXY header of a load balancer's connection in a goroutine, and then admits the connection
// under the client's address. The connection counts as unauthenticated while the header is being read.
func (s *Server) admitProxied(ctx context.Context, wg *sync.WaitGroup, nc net.Conn) {
	connCtx, end := context.WithCancelCause(ctx)
	admitted, reason, limits := s.gate.AdmitBalancer(gate.SourceOf(nc.RemoteAddr()), func() { end(errEvicted) })
	if reason != 0 {
		end(nil)
		s.refuse(ctx, wg, nc, reason, limits)
		return
	}
	wg.Go(func() {
		defer end(nil)
		_ = nc.SetDeadline(time.Now().Add(min(proxyHeaderTimeout, s.Limits.Handshake))) // if setting the deadline fails, the read fails too
		unhook := context.AfterFunc(connCtx, func() { _ = nc.SetReadDeadline(time.Now()) })
		client, err := gate.ReadProxyHeader(nc)
		s.gate.Leave(admitted)
		switch {
		case ctx.Err() != nil:
			nc.Close()
		case !unhook():
			s.sendAndClose(ctx, wg, nc, append([]byte(version+"\r\n"), s.tryAgainDisconnectPacket()...))
			s.recordHandshakeFailure(ctx, nc, fmt.Errorf("its PROXY header was not read yet: %w", errEvicted))
		case errors.Is(err, gate.ErrClosedBeforeProxyHeader): // a health check
			nc.Close()
		case err != nil:
			s.refuseBalancer(ctx, wg, nc, err)
		default:
			s.admit(ctx, wg, client)
		}
	})
}

// admit asks the gate to admit a connection. It then either refuses the connection or starts goroutines that
// authenticate and serve it.
func (s *Server) admit(ctx context.Context, wg *sync.WaitGroup, nc net.Conn) {
	connCtx, end := context.WithCancelCause(ctx)
	admitted, reason, limits := s.gate.Admit(gate.SourceOf(nc.RemoteAddr()), func() { end(errEvicted) })
	if reason != 0 {
		end(nil)
		s.refuse(ctx, wg, nc, reason, limits)
		return
	}
	s.counts.accepted.Add(1)
	setTCPTimeouts(nc, s.tcpTimeout())
	var authenticated atomic.Pointer[conn]
	var account *budget.Account
	account = s.memory.Open(func(reason budget.Reason, held int64) {
		if c := authenticated.Load(); c != nil {
			c.shedChannels(reason, held)
			return
		}
		s.recordOverBudget(reason, held, "from", nc.RemoteAddr())
		nc.Close()
		account.Close()
	})
	wg.Go(func() {
		account.Charge(withheldAllowance)
		c, err := s.handshake(connCtx, nc, admitted, account)
		account.Charge(-withheldAllowance)
		end(nil)
		if err != nil {
			account.Close()
			s.gate.Leave(admitted)
			switch {
			case errors.Is(err, gate.ErrUnexpectedProxyHeader):
				s.refuseUnexpectedHeader(ctx, wg, nc)
				return
			case errors.Is(err, errRetryLater):
				s.sendAndClose(ctx, wg, nc, s.tryAgainDisconnectPacket())
			default:
				nc.Close()
			}
			s.recordHandshakeFailure(ctx, nc, err)
			return
		}
		authenticated.Store(c)
		s.counts.authenticated.Add(1)
		// Serve in a new goroutine, because the handshake grows a large stack that an idle connection should not
		// retain.
		wg.Go(func() {
			defer s.gate.Leave(admitted)
			defer account.Close()
			c.serve(ctx)
		})
	})
}
