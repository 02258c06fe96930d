package gate

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"net"
	"os"
	"regexp"

	"github.com/pires/go-proxyproto"
)

// A load balancer passes on a client's address in a header of version 1 or 2 of the PROXY protocol:
// https://www.haproxy.org/download/3.4/doc/proxy-protocol.txt.
//
// This file uses only the parser of the proxyproto library. The library's connection type is unsuitable, because it
// reads the header lazily, which can block RemoteAddr, and it holds a buffer for as long as it is open.

const (
	maxV1HeaderBytes = 107

	// proxySignatureBytes is how many bytes isProxyHeader needs at most.
	proxySignatureBytes = 12
)

// These errors are returned by ReadProxyHeader.
var (
	ErrClosedBeforeProxyHeader = errors.New("the connection ended before its first byte")
	ErrMissingProxyHeader      = errors.New("it sent no PROXY header")
	ErrMalformedProxyHeader    = errors.New("its PROXY header is malformed")
)

// isProxyHeader reports whether the first bytes of a connection are the start of a PROXY header.
func isProxyHeader(first []byte) bool {
	return bytes.HasPrefix(first, proxyproto.SIGV1) || bytes.HasPrefix(first, proxyproto.SIGV2)
}

// ProxiedConn is a connection through a load balancer whose PROXY header has been read.
type ProxiedConn struct {
	net.Conn // the connection to the load balancer
	client   net.Addr
	rest     []byte // buffered bytes that followed the header
}

// ReadProxyHeader reads the PROXY header from a connection, waiting until the connection's deadline. If the header has
// no TCP client address, as in a health check, the load balancer counts as the client. Extra fields (TLVs) are ignored.
func ReadProxyHeader(nc net.Conn) (*ProxiedConn, error) {
	r := bufio.NewReaderSize(nc, 2*maxV1HeaderBytes)
	from := r
	first, err := r.Peek(1)
	switch {
	case errors.Is(err, os.ErrDeadlineExceeded):
		return nil, ErrMissingProxyHeader
	case err != nil:
		return nil, ErrClosedBeforeProxyHeader
	case first[0] == proxyproto.SIGV1[0]:
		from = bufferV1Header(r)
	}
	header, err := proxyproto.Read(from)
	switch {
	case errors.Is(err, proxyproto.ErrNoProxyProtocol):
		return nil, ErrMissingProxyHeader
	case err != nil:
		return nil, fmt.Errorf("%w: %w", ErrMalformedProxyHeader, err)
	}
	rest, _ := r.Peek(r.Buffered())
	c := &ProxiedConn{Conn: nc, client: nc.RemoteAddr(), rest: bytes.Clone(rest)}
	if client, _, ok := header.TCPAddrs(); ok && header.Command.IsProxy() {
		c.client = client
	}
	return c, nil
}

// bufferV1Header reads a complete version 1 header into a buffer, because the parser rejects a header that arrives in
// pieces.
func bufferV1Header(r *bufio.Reader) *bufio.Reader {
	var line []byte
	for len(line) < maxV1HeaderBytes && !bytes.HasSuffix(line, []byte("\n")) {
		b, err := r.ReadByte()
		if err != nil {
			break
		}
		line = append(line, b)
	}
	if bytes.HasPrefix(line, []byte("PROXY TCP6 ")) { // nginx puts an IPv4 address in a TCP6 header if the two ends have different address families
		line = plainIPv4.ReplaceAll(line, []byte(" ::ffff:$1"))
	}
	return bufio.NewReader(bytes.NewReader(line))
}

var plainIPv4 = regexp.MustCompile(` (\d+\.)`)

// RemoteAddr returns the address of the client.
func (c *ProxiedConn) RemoteAddr() net.Addr { return c.client }

// Read reads the connection's data that follows the PROXY header.
func (c *ProxiedConn) Read(b []byte) (int, error) {
	if len(c.rest) == 0 {
		return c.Conn.Read(b)
	}
	n := copy(b, c.rest)
	c.rest = c.rest[n:]
	return n, nil
}

// Socket returns the underlying connection if nc is a *ProxiedConn, and nc otherwise. Callers use it to set socket
// options.
func Socket(nc net.Conn) net.Conn {
	if c, ok := nc.(*ProxiedConn); ok {
		return c.Conn
	}
	return nc
}
