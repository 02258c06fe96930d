package dnscache

import (
	"context"
	"errors"
	"net"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// fakeNetwork has one name. A dial to an address that ends in 8 is refused, and one that ends in 9 gets no answer.
type fakeNetwork struct {
	mu    sync.Mutex
	ips   string
	delay time.Duration
}

func (n *fakeNetwork) answer(ips string, delay time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.ips, n.delay = ips, delay
}

func (n *fakeNetwork) LookupIPAddr(ctx context.Context, host string) (all []net.IPAddr, _ error) {
	n.mu.Lock()
	ips, delay := n.ips, n.delay
	n.mu.Unlock()
	select {
	case <-time.After(delay):
	case <-ctx.Done():
		ips = ""
	}
	if ips == "" {
		return nil, &net.DNSError{Name: host, Err: "no such host"}
	}
	for ip := range strings.FieldsSeq(ips) {
		all = append(all, net.IPAddr{IP: net.ParseIP(ip)})
	}
	return all, nil
}

type fakeConn struct {
	net.Conn
	ip string
}

func (n *fakeNetwork) DialContext(ctx context.Context, _, address string) (net.Conn, error) {
	ip, _, _ := net.SplitHostPort(address)
	switch ip[len(ip)-1] {
	case '8':
		return nil, errors.New("refused")
	case '9':
		<-ctx.Done()
	}
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	return fakeConn{ip: ip}, nil
}

// wantDial checks the address or the error of a dial, and how long it takes.
func (n *fakeNetwork) wantDial(t *testing.T, c *Cache, network, want string, after time.Duration) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
	defer cancel()
	began := time.Now()
	conn, err := c.Dial(ctx, n, network, "chat:22")
	if (conn != fakeConn{ip: want} && (err == nil || !strings.Contains(err.Error(), want))) || time.Since(began) != after {
		t.Errorf("got %v, %v after %v, want %s after %v", conn, err, time.Since(began), want, after)
	}
}

func TestLastAddressIsUsedOnlyWhileLookupFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := new(fakeNetwork)
		c := New(n)
		defer c.Stop()
		for _, step := range []struct {
			ips   string
			delay time.Duration
			want  string
			after time.Duration
		}{
			{"", 0, "no such host", 0},
			{"192.0.2.1", 7 * time.Second, "no answer", 5 * time.Second},
			{"", 0, "192.0.2.1", 2 * time.Second}, // the last lookup is still in flight
			{"", 0, "192.0.2.1", 0},
			{"192.0.2.2", 0, "192.0.2.2", 0},
			{"192.0.2.3", 1500 * time.Millisecond, "192.0.2.2", time.Second},
			{"", 0, "192.0.2.3", 500 * time.Millisecond},
			{"", time.Hour, "192.0.2.3", time.Second},
		} {
			n.answer(step.ips, step.delay)
			n.wantDial(t, c, "tcp", step.want, step.after)
		}
	})
}

func TestAllRememberedAddressesAreTried(t *testing.T) {
	for _, c := range []struct {
		ips, network, want string
		after              time.Duration
	}{
		{"192.0.2.1 192.0.2.2", "tcp", "192.0.2.1", 0},
		{"2001:db8::9 192.0.2.8 192.0.2.1", "tcp", "192.0.2.1", headStart},
		{"192.0.2.8 192.0.2.9", "tcp", "refused", 5 * time.Second},
		{"2001:db8::1 192.0.2.1", "tcp4", "192.0.2.1", 0},
		{"192.0.2.1", "tcp6", "no suitable address", 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			n := &fakeNetwork{ips: c.ips}
			cache := New(n)
			cache.Refresh("chat")
			synctest.Wait()
			n.answer("", 0)
			n.wantDial(t, cache, c.network, c.want, c.after)
		})
	}
}
