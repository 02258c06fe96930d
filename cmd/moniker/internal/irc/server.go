package irc

import (
	"context"
	"errors"
	"io"
	"net"
	"slices"
	"sync"
	"time"

	"moniker/sshfront/bot/client"
)

const (
	maxStrangers = 32 // connections that have not given the password yet
	acceptPause  = 100 * time.Millisecond
)

// Server says how connections are served.
type Server struct {
	// Cluster is the configuration of each session. If it has a Nick, that replaces the one of the IRC client.
	Cluster client.Config
	// Password is required of clients, by PASS or SASL PLAIN. It is empty if the listener keeps other users out.
	Password string
	// Unsent is called when a session ends before all its lines were sent, because its client may be gone and miss the
	// notices. It may be nil.
	Unsent func(lines int)

	delivered ledger
}

// Serve serves the connections of a listener until ctx ends, and closes it.
func (srv *Server) Serve(ctx context.Context, l net.Listener) {
	var running sync.WaitGroup
	defer running.Wait()
	defer context.AfterFunc(ctx, func() { l.Close() })()
	var waiting strangers
	for {
		conn, err := l.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		} else if err != nil { // such as too many open files
			<-time.After(acceptPause)
			continue
		}
		known := waiting.add(conn)
		running.Go(func() {
			defer known()
			srv.serve(ctx, conn, known)
		})
	}
}

// ServeConn serves one connection until it ends or ctx does, and closes it. The error says why the cluster has
// ended or refused the session.
func (srv *Server) ServeConn(ctx context.Context, conn io.ReadWriteCloser) error {
	return srv.serve(ctx, conn, func() {})
}

// strangers are the connections that have not given the password. The oldest gives way, so that other users of
// the machine cannot keep its owner out.
type strangers struct {
	mu  sync.Mutex
	all []net.Conn
}

// add returns a function that removes the connection from the list.
func (s *strangers) add(conn net.Conn) (remove func()) {
	s.mu.Lock()
	s.all = append(s.all, conn)
	var oldest net.Conn
	if len(s.all) > maxStrangers {
		oldest, s.all = s.all[0], s.all[1:]
	}
	s.mu.Unlock()
	if oldest != nil {
		oldest.Close()
	}
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.all = slices.DeleteFunc(s.all, func(other net.Conn) bool { return other == conn })
	}
}
