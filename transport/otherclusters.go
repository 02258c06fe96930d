package transport

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"time"
)

// Nodes of different clusters cannot authenticate each other. So everything in this file is a
// claim of the other side, and anyone who reaches the port can make it.

// clusterPrefix begins an ALPN name that no node selects. A node that dials adds its cluster's ID
// to it, because it ends the handshake with another cluster before it sends its certificate.
const clusterPrefix = "moniker-cluster:"

// Caller is a node that has dialled this address, and does not accept the node that it finds.
type Caller struct {
	Host    string // from which it dialled
	Cluster string // its cluster's ID; empty for releases 0.1.0 and 0.2.0, which do not send it
}

// callerOf returns the sender of a ClientHello. ok is false unless it dials as a member, so a port
// scan, a health check and a node that joins are no callers.
func callerOf(hello *tls.ClientHelloInfo) (c Caller, ok bool) {
	if hello.ServerName != serverName || len(hello.SupportedProtos) == 0 {
		return c, false
	}
	c.Host, _, _ = net.SplitHostPort(hello.Conn.RemoteAddr().String())
	for _, proto := range hello.SupportedProtos {
		if id, named := strings.CutPrefix(proto, clusterPrefix); named && checkClusterID(id) == nil {
			c.Cluster = id
		}
	}
	return c, slices.ContainsFunc(hello.SupportedProtos, func(proto string) bool { return strings.HasPrefix(proto, "moniker-") })
}

// clusterOf returns the ID of the cluster that a node's certificate names, or "".
func clusterOf(cert *x509.Certificate) string {
	if len(cert.URIs) != 1 || cert.URIs[0].Scheme != uriScheme || checkClusterID(cert.URIs[0].Host) != nil {
		return ""
	}
	return cert.URIs[0].Host
}

// OtherClusterError is the error of Dial if a node of another cluster answers.
type OtherClusterError struct{ Addr, Cluster string }

func (e OtherClusterError) Error() string {
	return fmt.Sprintf("%s belongs to another cluster, %s. The node there has lost its folder, or the address is wrong", e.Addr, e.Cluster)
}

// Observer learns of other clusters. Its methods are called concurrently and must not block.
type Observer interface {
	// Called reports a caller of another cluster, or one that does not name its cluster. That one may
	// also be a member that expects another member at this address.
	Called(Caller)
	// Dialled reports each Dial for a certain node. otherCluster is empty unless a node of that
	// cluster has answered.
	Dialled(nodeID, addr, otherCluster string)
}

// SetObserver sets the observer. Call it before Run and Dial.
func (p *Port) SetObserver(o Observer) { p.observer = o }

// noObserver is the observer of a port without one.
type noObserver struct{}

// Called implements Observer.
func (noObserver) Called(Caller) {}

// Dialled implements Observer.
func (noObserver) Dialled(_, _, _ string) {}

// handshake accepts a TLS connection, and reports a caller that refuses this node's certificate.
func (p *Port) handshake(ctx context.Context, raw net.Conn, config *tls.Config) (*tls.Conn, error) {
	var caller Caller
	var isNode bool
	own := config.Clone()
	own.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		caller, isNode = callerOf(hello)
		return config.GetConfigForClient(hello)
	}
	secure := tls.Server(raw, own)
	err := secure.HandshakeContext(ctx)
	if isNode && isRemoteAlert(err) && caller.Cluster != p.identity.Load().clusterID {
		p.observer.Called(caller)
	}
	return secure, err
}

// isRemoteAlert reports whether the other side has ended a handshake with an alert.
func isRemoteAlert(err error) bool {
	var remote *net.OpError
	return errors.As(err, &remote) && remote.Op == "remote error"
}

// AwaitCaller returns the first member of any cluster that dials l. called is false if none does
// before ctx ends. It closes all connections that it accepts, and l stays open. It returns at once
// if l cannot be interrupted, which TCP can.
func AwaitCaller(ctx context.Context, l net.Listener) (first Caller, called bool) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var once sync.Once
	stop, ok := handshakeAll(l, nil, func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		if caller, isNode := callerOf(hello); isNode {
			once.Do(func() { first, called = caller, true })
			cancel()
		}
		return nil, errors.New("no node runs here yet")
	})
	if ok {
		<-ctx.Done()
	}
	stop()
	return first, called
}

// ClusterAt returns the ID of the cluster whose node answers at addr.
func ClusterAt(ctx context.Context, network Network, addr string, key NodeKey) (string, error) {
	_, cluster, err := NodeAt(ctx, network, addr, key)
	if err == nil && cluster == "" {
		err = fmt.Errorf("%s answered with a certificate that names no cluster", addr)
	}
	return cluster, err
}

// NodeAt returns the ID of the node that answers at addr, and that of its cluster, which is empty for a
// Newcomer. It begins to join with key and leaves after the handshake, so the other node takes it for no Caller.
func NodeAt(ctx context.Context, network Network, addr string, key NodeKey) (node, cluster string, err error) {
	config, err := joinClient(key)
	if err != nil {
		return "", "", err
	}
	raw, secure, err := joinDial(ctx, network, addr, config)
	if err != nil {
		return "", "", err
	}
	defer raw.Close()
	raw.SetDeadline(time.Now().Add(defaultHandshakeTimeout))
	_ = secure.Close() // an orderly end is not logged there
	state := secure.ConnectionState()
	pub, err := peerKey(state)
	return NodeID(pub), clusterOf(state.PeerCertificates[0]), err
}
