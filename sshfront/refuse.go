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

	"moniker/sshfront/gate"
	"moniker/sshfront/internal/proxy"
)

const (
	maxRefusals = 32 // clients that get a reason at a time; others are just closed
	// refusalTime is how long a refused client has to read the reason and to close.
	refusalTime = time.Second

	disconnect         = 1  // SSH_MSG_DISCONNECT
	protocolError      = 2  // SSH_DISCONNECT_PROTOCOL_ERROR
	tooManyConnections = 12 // SSH_DISCONNECT_TOO_MANY_CONNECTIONS
)

// refuse tells a client in SSH why its connection is not admitted, and closes it. This
// happens before the key exchange, so it costs nothing. refuse does not block.
func (s *Server) refuse(ctx context.Context, wg *sync.WaitGroup, nc net.Conn, why gate.Refusal, l gate.Limits) {
	s.LogSeldom(hclog.Info, "connection refused", why, "from", nc.RemoteAddr())
	s.sendRefusal(ctx, wg, nc, disconnectPacket(tooManyConnections, why.Message(s.NodeName, l)))
}

// refuseBalancer is refuse for a connection of a load balancer that has no valid header. err is from proxy.Read.
func (s *Server) refuseBalancer(ctx context.Context, wg *sync.WaitGroup, nc net.Conn, err error) {
	hint, needs := "this address is in --proxy-from: turn on the PROXY protocol in the load balancer, or list only balancers", " needs a"
	if errors.Is(err, proxy.ErrMalformed) {
		hint, needs = "try the other version of the PROXY protocol in the load balancer", " cannot read the"
	}
	s.LogSeldom(hclog.Warn, "connection refused", err, "from", nc.RemoteAddr(), "hint", hint)
	s.sendRefusal(ctx, wg, nc, disconnectPacket(protocolError, s.NodeName+needs+" PROXY header from this address (serve --proxy-from)."))
}

// refuseHeader is refuse for a connection with a header that it may not have. The server has sent its version.
func (s *Server) refuseHeader(ctx context.Context, wg *sync.WaitGroup, nc net.Conn) {
	s.LogSeldom(hclog.Warn, "connection refused", gate.ErrProxyHeader, "from", nc.RemoteAddr(),
		"hint", "if this address is your load balancer's, add it to serve --proxy-from")
	packet := disconnectPacket(protocolError, s.NodeName+" takes no PROXY header from this address (serve --proxy-from).")
	s.sendRefusal(ctx, wg, nc, packet[len(version+"\r\n"):])
}

// sendRefusal counts a refusal, sends its bytes and closes the connection. It does not block.
func (s *Server) sendRefusal(ctx context.Context, wg *sync.WaitGroup, nc net.Conn, refusal []byte) {
	s.counts.refused.Add(1)
	select {
	case s.refusals <- struct{}{}:
	default:
		nc.Close()
		return
	}
	wg.Go(func() {
		defer func() { <-s.refusals }()
		defer nc.Close()
		unhook := context.AfterFunc(ctx, func() { nc.Close() })
		defer unhook()
		if nc.SetDeadline(time.Now().Add(refusalTime)) != nil {
			return
		}
		if _, err := nc.Write(refusal); err != nil {
			return
		}
		// Closing with bytes unread would make TCP take back what was written.
		if half, ok := proxy.Socket(nc).(interface{ CloseWrite() error }); ok && half.CloseWrite() == nil {
			_, _ = io.CopyN(io.Discard, nc, gate.LongestOpening)
		}
	})
}

// disconnectPacket returns the bytes by which a server ends a connection before the key
// exchange: its version, and one packet that is not encrypted (RFC 4253, 4.2, 6 and 11.1).
func disconnectPacket(code uint32, message string) []byte {
	payload := ssh.Marshal(struct {
		Type     byte
		Code     uint32
		Message  string
		Language string
	}{disconnect, code, message, ""})
	const block = 8
	padding := block - (4+1+len(payload))%block
	if padding < 4 {
		padding += block
	}
	b := []byte(version + "\r\n")
	b = binary.BigEndian.AppendUint32(b, uint32(1+len(payload)+padding))
	b = append(b, byte(padding))
	b = append(b, payload...)
	return append(b, make([]byte, padding)...)
}
