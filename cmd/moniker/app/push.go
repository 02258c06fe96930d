package app

import (
	"context"
	"net"
	"net/http"
	"time"

	"moniker/transport"
	"moniker/transport/dnscache"
)

const (
	pushDialTimeout     = 5 * time.Second // less than a request's timeout, so that the pusher knows that nothing was sent
	pushPingTimeout     = 4 * time.Second
	pushResolveInterval = time.Minute
)

// pushTransport carries a node's requests to its ntfy server, also while DNS is down.
type pushTransport struct {
	*http.Transport
	addresses *dnscache.Cache
}

func newPushTransport(r dnscache.Resolver) pushTransport {
	t := pushTransport{http.DefaultTransport.(*http.Transport).Clone(), dnscache.New(r)}
	t.MaxIdleConnsPerHost = t.MaxIdleConns // a call has many requests in flight, all to one server
	// A request that times out does not close an HTTP/2 connection, so without pings every retry would use the dead one.
	t.HTTP2 = &http.HTTP2Config{SendPingTimeout: pushPingTimeout, PingTimeout: pushPingTimeout}
	t.DialContext = func(ctx context.Context, network, address string) (net.Conn, error) {
		return t.addresses.Dial(ctx, &net.Dialer{Timeout: pushDialTimeout, Control: transport.LimitSegmentSize}, network, address)
	}
	return t
}

// keepResolving looks up the ntfy server, or the proxy that leads to it, until ctx ends. Followers do so too, because
// they may become the leader when DNS is already down. It does nothing if serverURL is empty.
func (t pushTransport) keepResolving(ctx context.Context, serverURL string) {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, serverURL, nil)
	if serverURL == "" || err != nil {
		return
	}
	host := request.URL.Hostname()
	if proxy, _ := t.Proxy(request); proxy != nil { // each push reports an invalid proxy
		host = proxy.Hostname()
	}
	defer t.CloseIdleConnections()
	defer t.addresses.Stop()
	for {
		t.addresses.Refresh(host)
		select {
		case <-time.After(pushResolveInterval):
		case <-ctx.Done():
			return
		}
	}
}
