package dnscache

import (
	"context"
	"net"
	"time"
)

// headStart is how long an address is tried alone, as in net.Dialer. See RFC 8305, "Happy Eyeballs".
const headStart = 300 * time.Millisecond

// Dialer connects to IP addresses. It is implemented by *net.Dialer.
type Dialer interface {
	DialContext(ctx context.Context, network, address string) (net.Conn, error)
}

// Dial connects to HOST:PORT over "tcp", "tcp4" or "tcp6". If the name has no known address, the error is a
// *net.DNSError.
func (c *Cache) Dial(ctx context.Context, d Dialer, network, address string) (net.Conn, error) {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	ips, err := c.resolve(ctx, host)
	if err != nil {
		return nil, err
	}
	var addresses []string
	for _, ip := range ips {
		if isV4 := ip.IP.To4() != nil; network == "tcp" || isV4 == (network == "tcp4") {
			addresses = append(addresses, net.JoinHostPort(ip.String(), port))
		}
	}
	if len(addresses) == 0 {
		return nil, &net.OpError{Op: "dial", Net: network, Err: &net.AddrError{Addr: host, Err: "no suitable address found"}}
	}
	return dialAny(ctx, d, addresses)
}

// dialAny returns the first connection to any of the addresses, or else the error of the first address. It tries the
// next address when a dial fails or has had its head start.
func dialAny(ctx context.Context, d Dialer, addresses []string) (net.Conn, error) {
	if len(addresses) == 1 {
		return d.DialContext(ctx, "tcp", addresses[0])
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var first net.Conn
	var firstErr error
	done := make(chan struct{})
	go func() {
		defer close(done)
		first, firstErr = d.DialContext(ctx, "tcp", addresses[0])
		if firstErr == nil {
			cancel()
		}
	}()
	select {
	case <-done:
	case <-time.After(headStart):
	}
	other, err := dialAny(ctx, d, addresses[1:]) // fails at once if the first dial has succeeded
	if err != nil {
		<-done
		return first, firstErr
	}
	cancel()
	<-done
	if firstErr == nil {
		first.Close()
	}
	return other, nil
}
