package fronttest

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/go-hclog"
	"github.com/pires/go-proxyproto"
	"golang.org/x/crypto/ssh"

	"moniker/sshfront"
	"moniker/test/support/fake"
	"moniker/test/support/fakecluster"
	"moniker/test/support/testkey"
)

// Balancer is the address of the load balancer. LocalV2 and UnknownV1 are PROXY headers without a client address.
const (
	Balancer  = "10.0.0.9"
	LocalV2   = "\r\n\r\n\x00\r\nQUIT\n\x20\x00\x00\x00"
	UnknownV1 = "PROXY UNKNOWN\r\n"
)

// ProxiedServer is a server in virtual time that expects PROXY headers from Balancer's network. Its admin command
// prints the client's address.
type ProxiedServer struct {
	*Server
	Log *fake.Tape
}

// WithProxiedServer runs a test in virtual time, with a server behind a load balancer.
func WithProxiedServer(t *testing.T, test func(t *testing.T, h ProxiedServer)) {
	synctest.Test(t, func(t *testing.T) {
		log := &fake.Tape{}
		test(t, ProxiedServer{StartServer(t, fakecluster.New(t).N1, func(c *sshfront.Config) {
			c.ProxyFrom = []netip.Prefix{netip.MustParsePrefix("10.0.0.0/24")}
			c.Logger = hclog.New(&hclog.LoggerOptions{Output: log})
			c.Admin = func(_ context.Context, r sshfront.AdminRequest) int {
				fmt.Fprint(r.Stdout, r.Address)
				return 0
			}
		}), log})
	})
}

// ProxyHeader returns a PROXY header for the given client address. A version 2 header includes an extra TLV field.
func ProxyHeader(version byte, client string) string {
	from := net.TCPAddrFromAddrPort(netip.AddrPortFrom(netip.MustParseAddr(client), 40000))
	h := proxyproto.HeaderProxyFromAddrs(version, from, from)
	if strings.Contains(client, ":") {
		h.TransportProtocol = proxyproto.TCPv6
	}
	_ = h.SetTLVs([]proxyproto.TLV{{Type: proxyproto.PP2_TYPE_NOOP, Value: make([]byte, 600)}})
	b, _ := h.Format()
	return string(b)
}

// DialAndSend connects from an address and writes the pieces so that the server reads each one separately.
func (s ProxiedServer) DialAndSend(from string, pieces ...string) net.Conn {
	nc, err := s.ln.(*fake.Listener).Dial(netip.MustParseAddr(from))
	s.Must(err)
	s.T.Cleanup(func() { nc.Close() })
	for _, piece := range pieces {
		_, _ = io.WriteString(nc, piece)
		synctest.Wait()
	}
	return nc
}

// Handshake performs the named user's SSH handshake on an existing connection.
func (s ProxiedServer) Handshake(nc net.Conn, name string) (*ssh.Client, error) {
	return testkey.Handshake(nc, testkey.Login(name, name))
}

// DialViaBalancer connects a user through the load balancer, from the given client address.
func (s ProxiedServer) DialViaBalancer(client, name string) *ssh.Client {
	s.T.Helper()
	c, err := s.Handshake(s.DialAndSend(Balancer, ProxyHeader(2, client)), name)
	s.Must(err)
	return c
}
