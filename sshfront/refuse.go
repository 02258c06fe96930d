package sshfront

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/crypto/ssh"

	"moniker/sshfront/limit/gate"
)

const (
	maxLingeringConns = 1024 // max refused connections held open so that their clients can read the reason
	// refusalTimeout is how long a refused client has to read the reason and to close.
	refusalTimeout = time.Second

	msgDisconnect      = 1  // SSH_MSG_DISCONNECT
	protocolError      = 2  // SSH_DISCONNECT_PROTOCOL_ERROR
	tooManyConnections = 12 // SSH_DISCONNECT_TOO_MANY_CONNECTIONS
)

// refuse sends the client an SSH disconnect message with the reason for the refusal, and closes the connection. This
// is cheap because it happens before the key exchange. refuse does not block.
func (s *Server) refuse(ctx context.Context, wg *sync.WaitGroup, nc net.Conn, reason gate.Refusal, l gate.Limits) {
	level, args := hclog.Info, []any{"from", nc.RemoteAddr()}
	if reason == gate.TooMany && l.Connections == l.Sockets {
		level, args = hclog.Warn, append(args, "hint", "raise the limit of open files (ulimit -Hn), which allows fewer than limit.connections")
	}
	s.LogSeldom(level, "connection refused", reason, args...)
	s.sendRefusal(ctx, wg, nc, disconnectPacket(tooManyConnections, reason.Message(s.NodeName, l)))
}

// tryAgainDisconnectPacket returns the disconnect packet that asks an evicted client to try again.
func (s *Server) tryAgainDisconnectPacket() []byte {
	return disconnectPacket(tooManyConnections, s.NodeName+" has too many logins in progress. Try again in a moment, or another node.")
}

// refuseBalancer refuses a load balancer's connection that has no valid PROXY header. err is the error from
// gate.ReadProxyHeader.
func (s *Server) refuseBalancer(ctx context.Context, wg *sync.WaitGroup, nc net.Conn, err error) {
	hint, needs := "this address is in --proxy-from: turn on the PROXY protocol in the load balancer, or list only balancers", " needs a"
	if errors.Is(err, gate.ErrMalformedProxyHeader) {
		hint, needs = "try the other version of the PROXY protocol in the load balancer", " cannot read the"
	}
	s.LogSeldom(hclog.Warn, "connection refused", err, "from", nc.RemoteAddr(), "hint", hint)
	s.sendRefusal(ctx, wg, nc, disconnectPacket(protocolError, s.NodeName+needs+" PROXY header from this address (serve --proxy-from)."))
}

// refuseUnexpectedHeader refuses a connection that sent a PROXY header but does not come from a load balancer. The
// server must already have sent its version string.
func (s *Server) refuseUnexpectedHeader(ctx context.Context, wg *sync.WaitGroup, nc net.Conn) {
	s.LogSeldom(hclog.Warn, "connection refused", gate.ErrUnexpectedProxyHeader, "from", nc.RemoteAddr(),
		"hint", "if this address is your load balancer's, add it to serve --proxy-from")
	packet := disconnectPacket(protocolError, s.NodeName+" takes no PROXY header from this address (serve --proxy-from).")
	s.counts.refused.Add(1)
	s.sendAndClose(ctx, wg, nc, packet)
}

// sendRefusal counts a refusal, sends the server's version string and the packet, and closes the connection. It does
// not block.
func (s *Server) sendRefusal(ctx context.Context, wg *sync.WaitGroup, nc net.Conn, packet []byte) {
	s.counts.refused.Add(1)
	s.sendAndClose(ctx, wg, nc, append([]byte(version+"\r\n"), packet...))
}

// sendAndClose writes the final bytes of a connection and closes it in the background. It does not block, because the
// bytes fit into the nearly empty socket buffer.
func (s *Server) sendAndClose(ctx context.Context, wg *sync.WaitGroup, nc net.Conn, last []byte) {
	_ = nc.SetDeadline(time.Now().Add(refusalTimeout)) // if setting the deadline fails, the write fails too
	if _, err := nc.Write(last); err != nil {
		nc.Close()
		return
	}
	s.refused.add(nc)
	wg.Go(func() {
		defer nc.Close()
		unhook := context.AfterFunc(ctx, func() { nc.Close() })
		defer unhook()
		// Closing with unread input would cause a TCP reset, which discards the data just written.
		if half, ok := gate.Socket(nc).(interface{ CloseWrite() error }); ok && half.CloseWrite() == nil {
			_, _ = io.CopyN(io.Discard, nc, gate.LongestOpening)
		}
	})
}

// lingeringConns holds the most recently refused connections. Its methods are safe for concurrent use.
type lingeringConns struct {
	limit int
	mu    sync.Mutex
	conns []net.Conn // oldest first; most of these connections are already closed
}

// add adds a connection to the list. If the list exceeds its limit, add closes the oldest connection, whose client
// has had the most time to read the refusal.
func (l *lingeringConns) add(nc net.Conn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.conns = append(l.conns, nc)
	if len(l.conns) > l.limit {
		l.conns[0].Close()
		l.conns = l.conns[1:]
	}
}

// disconnectPacket returns the unencrypted SSH disconnect packet that ends a connection before the key exchange (RFC
// 4253, 6 and 11.1).
func disconnectPacket(code uint32, message string) []byte {
	payload := ssh.Marshal(struct {
		Type     byte
		Code     uint32
		Message  string
		Language string
	}{msgDisconnect, code, message, ""})
	const block = 8
	padding := block - (4+1+len(payload))%block
	if padding < 4 {
		padding += block
	}
	b := binary.BigEndian.AppendUint32(nil, uint32(1+len(payload)+padding))
	b = append(b, byte(padding))
	b = append(b, payload...)
	return append(b, make([]byte, padding)...)
}
