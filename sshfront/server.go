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
	"moniker/sshfront/gate"
	"moniker/sshfront/internal/budget"
	"moniker/sshfront/internal/proxy"
	"moniker/sshfront/session"
)

// headerTime is how long a load balancer has for its PROXY header. It is enough for TCP to send a lost
// packet again.
const headerTime = 5 * time.Second

// withheld is the part of its allowance that a connection gets only when it has authenticated. The rest is
// enough for an ordinary handshake.
const withheld = budget.Allowance - 128<<10

// How many open files a node needs beside those of SSH clients.
const minNodeFiles, maxNodeFiles = 128, 1024

// Server accepts SSH connections. Its methods are safe for concurrent use.
type Server struct {
	*session.Host
	admin  func(context.Context, AdminRequest) int
	ssh    *ssh.ServerConfig
	gate   *gate.Gate
	memory *budget.Node
	counts counters
	open   connections

	balancers       []netip.Prefix
	hostKeys        func() []ssh.Signer
	hostKeysChanged <-chan struct{}

	sockets int // for admitted connections; zero: any number
	refused lingering
}

// New returns a server with a valid Config.
func New(cfg Config) (*Server, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	s := &Server{
		Host: session.NewHost(cfg.Config), admin: cfg.Admin, hostKeys: cfg.HostKeys, ssh: serverConfig(),
		balancers:       cfg.ProxyFrom,
		hostKeysChanged: cfg.HostKeysChanged,
	}
	s.sockets, s.refused.limit = shareFiles(cfg.OpenFiles)
	s.gate = gate.New(s.admissionLimits)
	s.gate.Scheduler = s.Scheduler
	s.memory = budget.NewNode(cmp.Or(cfg.ClientMemory, defaultClientMemory))
	return s, nil
}

// shareFiles returns how many of a process's open files are for admitted connections, and how many for
// refused ones. The rest is the node's, so that no crowd keeps it from its disk or from other nodes.
func shareFiles(files int) (admitted, refused int) {
	if files == 0 {
		return 0, maxRefusals
	}
	refused = min(max(files/8, 1), maxRefusals)
	return max(files-refused-min(max(files/4, minNodeFiles), maxNodeFiles), 1), refused
}

// Serve accepts connections from ln until ctx ends. Then it closes ln, notifies the users, detaches
// their sessions, and returns nil after all its goroutines, within about Limits.Goodbye. It
// returns an error if ln fails for good before that.
func (s *Server) Serve(ctx context.Context, ln net.Listener) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	unhook := context.AfterFunc(ctx, func() { ln.Close() })
	defer unhook()
	var wg sync.WaitGroup
	defer wg.Wait()
	defer cancel()
	wg.Go(func() { s.enforceBans(ctx) })
	wg.Go(func() { s.followHostKeys(ctx) })
	for pause := time.Duration(0); ; {
		nc, err := ln.Accept()
		switch {
		case err == nil:
			pause = 0
			if s.isBalancer(nc.RemoteAddr()) {
				s.awaitHeader(ctx, &wg, nc)
			} else {
				s.admit(ctx, &wg, nc)
			}
		case ctx.Err() != nil:
			return nil
		case errors.Is(err, net.ErrClosed):
			return fmt.Errorf("ssh on %s: %w", ln.Addr(), err)
		default: // such as too many open files, which may pass
			pause = min(max(2*pause, 5*time.Millisecond), time.Second)
			s.Logger.Warn("cannot accept a connection", "error", err, "again in", pause)
			wait(ctx, pause)
		}
	}
}

// followHostKeys passes changes of the host keys on to all connections, until ctx ends.
func (s *Server) followHostKeys(ctx context.Context) {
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

// admissionLimits returns the settings of the gate.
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

// awaitHeader has a goroutine read the PROXY header of a load balancer's connection, and then admits
// the connection as one of the client. It counts as unauthenticated meanwhile.
func (s *Server) awaitHeader(ctx context.Context, wg *sync.WaitGroup, nc net.Conn) {
	ours, end := context.WithCancelCause(ctx)
	admitted, why, limits := s.gate.AdmitBalancer(gate.SourceOf(nc.RemoteAddr()), func() { end(errGaveWay) })
	if why != 0 {
		end(nil)
		s.refuse(ctx, wg, nc, why, limits)
		return
	}
	wg.Go(func() {
		defer end(nil)
		_ = nc.SetDeadline(time.Now().Add(min(headerTime, s.Limits.Handshake))) // if it fails, so does the read
		unhook := context.AfterFunc(ours, func() { _ = nc.SetReadDeadline(time.Now()) })
		client, err := proxy.Read(nc)
		s.gate.Leave(admitted)
		switch {
		case ctx.Err() != nil:
			nc.Close()
		case !unhook():
			s.sendAndClose(ctx, wg, nc, append([]byte(version+"\r\n"), s.retryPacket()...))
			s.handshakeFailed(ctx, nc, fmt.Errorf("its PROXY header was not read yet: %w", errGaveWay))
		case errors.Is(err, proxy.ErrClosed): // a health check
			nc.Close()
		case err != nil:
			s.refuseBalancer(ctx, wg, nc, err)
		default:
			s.admit(ctx, wg, client)
		}
	})
}

// admit gives a connection its goroutines, if the gate admits it.
func (s *Server) admit(ctx context.Context, wg *sync.WaitGroup, nc net.Conn) {
	ours, end := context.WithCancelCause(ctx)
	admitted, why, limits := s.gate.Admit(gate.SourceOf(nc.RemoteAddr()), func() { end(errGaveWay) })
	if why != 0 {
		end(nil)
		s.refuse(ctx, wg, nc, why, limits)
		return
	}
	s.counts.accepted.Add(1)
	setTCPTimeouts(nc, s.tcpTimeout())
	var proven atomic.Pointer[conn]
	var account *budget.Account
	account = s.memory.Open(func(why budget.Reason, held int64) {
		if c := proven.Load(); c != nil {
			c.shed(why, held)
			return
		}
		s.overBudget(why, held, "from", nc.RemoteAddr())
		nc.Close()
		account.Close()
	})
	wg.Go(func() {
		account.Keep(withheld)
		c, err := s.handshake(ours, nc, admitted, account)
		account.Keep(-withheld)
		end(nil)
		if err != nil {
			account.Close()
			s.gate.Leave(admitted)
			switch {
			case errors.Is(err, gate.ErrProxyHeader):
				s.refuseHeader(ctx, wg, nc)
				return
			case errors.Is(err, errRetryLater):
				s.sendAndClose(ctx, wg, nc, s.retryPacket())
			default:
				nc.Close()
			}
			s.handshakeFailed(ctx, nc, err)
			return
		}
		proven.Store(c)
		s.counts.proven.Add(1)
		// This is another goroutine, because a handshake needs a large stack that an
		// idle connection must not keep.
		wg.Go(func() {
			defer s.gate.Leave(admitted)
			defer account.Close()
			c.serve(ctx)
		})
	})
}

// wait waits for d or the end of ctx.
func wait(ctx context.Context, d time.Duration) {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-ctx.Done():
	case <-t.C:
	}
}
