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
	"moniker/sshfront/fake"
	"moniker/sshfront/internal/fakecluster"
	"moniker/sshfront/internal/testkey"
)

// Balancer is the address of the load balancer. LocalV2 and UnknownV1 are headers that name no client.
const (
	Balancer  = "10.0.0.9"
	LocalV2   = "\r\n\r\n\x00\r\nQUIT\n\x20\x00\x00\x00"
	UnknownV1 = "PROXY UNKNOWN\r\n"
)

// Balanced is a server in virtual time that lists the network of balancer. Its admin prints the client's address.
type Balanced struct {
	*Server
	Log *fake.Tape
}

// BehindBalancer runs a test in virtual time, with a server behind a load balancer.
func BehindBalancer(t *testing.T, test func(t *testing.T, h Balanced)) {
	synctest.Test(t, func(t *testing.T) {
		log := &fake.Tape{}
		test(t, Balanced{StartServer(t, fakecluster.New(t).N1, func(c *sshfront.Config) {
			c.ProxyFrom = []netip.Prefix{netip.MustParsePrefix("10.0.0.0/24")}
			c.Logger = hclog.New(&hclog.LoggerOptions{Output: log})
			c.Admin = func(_ context.Context, r sshfront.AdminRequest) int {
				fmt.Fprint(r.Stdout, r.Address)
				return 0
			}
		}), log})
	})
}

// HeaderOf returns a header that names a client. One of version 2 has a further field.
func HeaderOf(version byte, client string) string {
	from := net.TCPAddrFromAddrPort(netip.AddrPortFrom(netip.MustParseAddr(client), 40000))
	h := proxyproto.HeaderProxyFromAddrs(version, from, from)
	if strings.Contains(client, ":") {
		h.TransportProtocol = proxyproto.TCPv6
	}
	_ = h.SetTLVs([]proxyproto.TLV{{Type: proxyproto.PP2_TYPE_NOOP, Value: make([]byte, 600)}})
	b, _ := h.Format()
	return string(b)
}

// Sends connects from an address, and lets the server read each piece by itself.
func (h Balanced) Sends(from string, pieces ...string) net.Conn {
	nc, err := h.ln.(*fake.Listener).Dial(netip.MustParseAddr(from))
	h.Must(err)
	h.T.Cleanup(func() { nc.Close() })
	for _, piece := range pieces {
		_, _ = io.WriteString(nc, piece)
		synctest.Wait()
	}
	return nc
}

// Over makes a user's SSH handshake on a connection.
func (h Balanced) Over(nc net.Conn, name string) (*ssh.Client, error) {
	sc, chans, reqs, err := ssh.NewClientConn(nc, h.Addr, testkey.ClientConfig(name, ssh.PublicKeys(testkey.Of(name))))
	if err != nil {
		return nil, err
	}
	return ssh.NewClient(sc, chans, reqs), nil
}

// LogsInFrom connects a user through the load balancer, from the address client.
func (h Balanced) LogsInFrom(client, name string) *ssh.Client {
	h.T.Helper()
	c, err := h.Over(h.Sends(Balancer, HeaderOf(2, client)), name)
	h.Must(err)
	return c
}
