// Package proxy reads the header by which a load balancer names the client of a connection: the
// PROXY protocol, versions 1 and 2, of https://www.haproxy.org/download/3.4/doc/proxy-protocol.txt.
//
// It uses only the parser of the library. The library's connection reads the header at its first
// use, so that RemoteAddr can block, and it keeps a buffer for as long as it is open.
package proxy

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

const (
	longestLine = 107 // bytes of a header of version 1

	// SignatureBytes is how many bytes IsHeader needs at most.
	SignatureBytes = 12
)

// Errors of Read.
var (
	ErrClosed    = errors.New("the connection ended before its first byte")
	ErrMissing   = errors.New("it sent no PROXY header")
	ErrMalformed = errors.New("its PROXY header is malformed")
)

// IsHeader reports whether the first bytes of a connection are those of a header.
func IsHeader(first []byte) bool {
	return bytes.HasPrefix(first, proxyproto.SIGV1) || bytes.HasPrefix(first, proxyproto.SIGV2)
}

// Conn is a connection through a load balancer, after its header.
type Conn struct {
	net.Conn // to the balancer
	client   net.Addr
	rest     []byte // what came with the header
}

// Read waits for the header of a connection, until its deadline. If the header names no TCP client,
// as that of a health check does, the balancer counts as the client. Further fields (TLVs) are ignored.
func Read(nc net.Conn) (*Conn, error) {
	r := bufio.NewReaderSize(nc, 2*longestLine)
	from := r
	first, err := r.Peek(1)
	switch {
	case errors.Is(err, os.ErrDeadlineExceeded):
		return nil, ErrMissing
	case err != nil:
		return nil, ErrClosed
	case first[0] == proxyproto.SIGV1[0]:
		from = wholeLine(r)
	}
	header, err := proxyproto.Read(from)
	switch {
	case errors.Is(err, proxyproto.ErrNoProxyProtocol):
		return nil, ErrMissing
	case err != nil:
		return nil, fmt.Errorf("%w: %w", ErrMalformed, err)
	}
	rest, _ := r.Peek(r.Buffered())
	c := &Conn{Conn: nc, client: nc.RemoteAddr(), rest: bytes.Clone(rest)}
	if client, _, ok := header.TCPAddrs(); ok && header.Command.IsProxy() {
		c.client = client
	}
	return c, nil
}

// wholeLine reads a header of version 1 and returns it for the parser, which refuses one that comes in pieces.
func wholeLine(r *bufio.Reader) *bufio.Reader {
	var line []byte
	for len(line) < longestLine && !bytes.HasSuffix(line, []byte("\n")) {
		b, err := r.ReadByte()
		if err != nil {
			break
		}
		line = append(line, b)
	}
	if bytes.HasPrefix(line, []byte("PROXY TCP6 ")) { // nginx writes an IPv4 address there if the families of the two ends differ
		line = plainIPv4.ReplaceAll(line, []byte(" ::ffff:$1"))
	}
	return bufio.NewReader(bytes.NewReader(line))
}

var plainIPv4 = regexp.MustCompile(` (\d+\.)`)

// RemoteAddr returns the address of the client.
func (c *Conn) RemoteAddr() net.Addr { return c.client }

// Read reads what follows the header.
func (c *Conn) Read(b []byte) (int, error) {
	if len(c.rest) == 0 {
		return c.Conn.Read(b)
	}
	n := copy(b, c.rest)
	c.rest = c.rest[n:]
	return n, nil
}

// Socket returns the connection that the system knows, for its options. That is nc, unless it is a Conn.
func Socket(nc net.Conn) net.Conn {
	if c, ok := nc.(*Conn); ok {
		return c.Conn
	}
	return nc
}
