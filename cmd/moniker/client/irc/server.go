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
	maxUnauthenticated = 32 // max connections that have not sent the password yet
	acceptRetryDelay   = 100 * time.Millisecond
)

// Server is a single-user IRC server that bridges its connections to the cluster.
type Server struct {
	// Cluster is the client configuration for each session. If its Nick field is set, it overrides the IRC client's
	// nick.
	Cluster client.Config
	// Password is the password that clients must send with PASS or SASL PLAIN. It is empty if the listener itself
	// restricts access.
	Password string
	// OnUnsentLines, if not nil, is called when a session ends before all of the client's lines have reached the
	// cluster. It gives the caller a way to report the loss, because a disconnected IRC client does not see the
	// bridge's notices.
	OnUnsentLines func(lines int)

	delivered sharedDeliveries
}

// Serve serves connections from l until ctx is done, and then closes l.
func (srv *Server) Serve(ctx context.Context, l net.Listener) {
	var running sync.WaitGroup
	defer running.Wait()
	defer context.AfterFunc(ctx, func() { l.Close() })()
	var waiting unauthenticatedConns
	for {
		conn, err := l.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		} else if err != nil { // a temporary error, such as too many open files
			<-time.After(acceptRetryDelay)
			continue
		}
		untrack := waiting.add(conn)
		running.Go(func() {
			defer untrack()
			srv.serve(ctx, conn, untrack)
		})
	}
}

// ServeConn serves one connection until it ends or ctx is done, and then closes it. It returns the reason why the
// cluster ended or refused the session.
func (srv *Server) ServeConn(ctx context.Context, conn io.ReadWriteCloser) error {
	return srv.serve(ctx, conn, func() {})
}

// unauthenticatedConns tracks the connections that have not sent the password. At the limit the oldest connection is
// evicted, so that other local users cannot lock out the bridge's user.
type unauthenticatedConns struct {
	mu  sync.Mutex
	all []net.Conn
}

// add tracks conn and closes the oldest connection if the limit is exceeded. It returns a function that stops
// tracking conn.
func (c *unauthenticatedConns) add(conn net.Conn) (remove func()) {
	c.mu.Lock()
	c.all = append(c.all, conn)
	var oldest net.Conn
	if len(c.all) > maxUnauthenticated {
		oldest, c.all = c.all[0], c.all[1:]
	}
	c.mu.Unlock()
	if oldest != nil {
		oldest.Close()
	}
	return func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.all = slices.DeleteFunc(c.all, func(other net.Conn) bool { return other == conn })
	}
}
