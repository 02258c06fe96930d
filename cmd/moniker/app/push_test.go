package app

import (
	"context"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"moniker/test/support/cmdtest"
)

// resolveOnce returns a transport that has looked up its server, and whose DNS has then failed.
func resolveOnce(t *testing.T, dns *cmdtest.Resolver, server string, proxy *url.URL) (transport pushTransport) {
	synctest.Test(t, func(t *testing.T) {
		transport = newPushTransport(dns)
		transport.Proxy = http.ProxyURL(proxy)
		dns.Down.Store(true) // as on a machine that is still booting
		time.AfterFunc(time.Second, func() { dns.Down.Store(false) })
		ctx, cancel := context.WithTimeout(t.Context(), pushResolveInterval+time.Second)
		defer cancel()
		transport.keepResolving(ctx, server)
		dns.Down.Store(true)
	})
	t.Cleanup(transport.CloseIdleConnections)
	return transport
}

func TestFirstPushWorksWithoutDNSAndChecksName(t *testing.T) {
	server := httptest.NewTLSServer(http.NotFoundHandler()) // its certificate is for example.com
	defer server.Close()
	for name, valid := range map[string]bool{"example.com": true, "other.invalid": false} {
		address := strings.Replace(server.URL, "127.0.0.1", name, 1)
		transport := resolveOnce(t, new(cmdtest.Resolver), address, nil)
		transport.TLSClientConfig = server.Client().Transport.(*http.Transport).TLSClientConfig
		response, err := (&http.Client{Transport: transport}).Get(address)
		if err == nil {
			response.Body.Close()
		}
		if (err == nil) != valid || errors.As(err, new(x509.HostnameError)) == valid {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestOnlyProxyOfPushServerIsResolved(t *testing.T) {
	var dns cmdtest.Resolver
	resolveOnce(t, &dns, "https://ntfy.invalid", &url.URL{Host: "proxy.invalid:3128"})
	if dns.HasResolved("ntfy.invalid") || !dns.HasResolved("proxy.invalid") {
		t.Error("the wrong name was resolved")
	}
}

func TestSilentHTTP2ConnectionIsClosedBeforePushTimesOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client, server := net.Pipe()
		defer time.AfterFunc(10*time.Second, func() {
			t.Error("the connection is still open")
			server.Close()
		}).Stop()
		transport := newPushTransport(nil)
		transport.Proxy = nil
		transport.Protocols = new(http.Protocols)
		transport.Protocols.SetUnencryptedHTTP2(true)
		transport.DialContext = func(context.Context, string, string) (net.Conn, error) { return client, nil }
		go (&http.Client{Transport: transport}).Get("http://ntfy.invalid")
		io.Copy(io.Discard, server)
	})
}
