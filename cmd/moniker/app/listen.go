package app

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"runtime"
	"strings"
	"sync"
	"syscall"

	"github.com/hashicorp/go-hclog"

	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/node/datadir"
	"moniker/transport"
)

// listen opens a listener on addr. Its errors suggest changing the given command-line flag.
func listen(network transport.Network, addr, flag string) (net.Listener, error) {
	l, err := network.Listen(addr)
	if errors.Is(err, syscall.EADDRINUSE) {
		return nil, cli.Failf("To use another address: "+flag+" HOST:PORT", "%s is in use by another program.", addr)
	}
	if errors.Is(err, syscall.EACCES) {
		return nil, cli.Failf(privilegedPortHint(flag), "cannot listen on %s: %s.", addr, cli.Reason(err))
	}
	if err != nil {
		return nil, cli.Failf("To use another address: "+flag+" HOST:PORT", "cannot listen on %s: %s.", addr, cli.Reason(err))
	}
	return l, nil
}

// warnIfResolvedToLoopback logs a warning if addr contains a hostname other than localhost, but l is bound to a
// loopback address. This is common on Debian, whose /etc/hosts maps the hostname to loopback. l may be nil.
func warnIfResolvedToLoopback(log hclog.Logger, l net.Listener, addr, flag string) {
	host, port, _ := net.SplitHostPort(addr)
	if l == nil || net.ParseIP(host) != nil || strings.Contains(strings.ToLower(host), "localhost") {
		return
	}
	if bound, err := netip.ParseAddrPort(l.Addr().String()); err == nil && bound.Addr().IsLoopback() {
		hint := flag + " :" + port
		if flag != "--metrics" {
			hint += " --advertise-" + strings.TrimPrefix(flag, "--") + " " + addr
		}
		log.Warn(fmt.Sprintf("%s is %s here, so other machines cannot connect to %s. To listen on all addresses: %s", host, bound.Addr(), addr, hint))
	}
}

// listenForMetrics opens the listener for --metrics. It returns nil if the option is not set.
func listenForMetrics(r datadir.Record) (net.Listener, error) {
	if r.Metrics == "" {
		return nil, nil
	}
	return listen(transport.TCP{}, r.Metrics, "--metrics")
}

func closeIfOpen(l net.Listener) {
	if l != nil {
		l.Close()
	}
}

// privilegedPortHint returns advice for a failure to bind a privileged port, such as 22.
func privilegedPortHint(flag string) string {
	const other = "Or use a port from 1024 on: "
	program, err := os.Executable()
	if runtime.GOOS != "linux" || err != nil {
		return "Only root may use ports below 1024. " + other + flag + " HOST:PORT"
	}
	return "Ports below 1024 need a capability: sudo setcap cap_net_bind_service=+ep " + cli.QuoteArg(program) +
		"\n" + other + flag + " HOST:PORT"
}

// boundNetwork is a transport.Network whose listener is opened in advance, so that a port conflict is reported at the
// very beginning of startup.
type boundNetwork struct {
	transport.Network
	mu sync.Mutex
	l  net.Listener
}

// listener returns the open listener without transferring ownership. It must be called before Listen.
func (b *boundNetwork) listener() net.Listener {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.l
}

// Listen hands the open listener over to the caller. Later calls return net.ErrClosed.
func (b *boundNetwork) Listen(string) (net.Listener, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.l == nil {
		return nil, net.ErrClosed
	}
	l := b.l
	b.l = nil
	return l, nil
}

// Close closes the listener if Listen was not called.
func (b *boundNetwork) Close() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.l != nil {
		b.l.Close()
	}
}
