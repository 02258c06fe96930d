package transport

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"time"
)

// Nodes of different clusters cannot authenticate each other. All information that this file obtains from a peer is
// therefore unverified, and anyone who can reach the port can forge it.

// clusterALPNPrefix is the prefix of a pseudo-protocol name with which a dialling node sends its cluster ID in ALPN.
// The server never selects this name. The server cannot read the ID from the client's certificate instead, because a
// node that reaches another cluster aborts the handshake before sending its certificate. Without the ID, another cluster
// would look like a member that expects a different member at this address.
const clusterALPNPrefix = "moniker-cluster:"

// Caller describes a remote node that dialled the local address expecting a different node, usually a member of
// another cluster.
type Caller struct {
	Host    string // the host from which the caller dialled
	Cluster string // the ID of the caller's cluster
}

// callerFromClientHello identifies the sender of a ClientHello. ok is true only if the sender dials as a cluster
// member, which excludes port scans, health checks and joining nodes.
func callerFromClientHello(hello *tls.ClientHelloInfo) (c Caller, ok bool) {
	if hello.ServerName != serverName {
		return c, false
	}
	c.Host, _, _ = net.SplitHostPort(hello.Conn.RemoteAddr().String())
	for _, proto := range hello.SupportedProtos {
		if id, named := strings.CutPrefix(proto, clusterALPNPrefix); named && checkClusterID(id) == nil {
			c.Cluster = id
		}
	}
	return c, c.Cluster != ""
}

// clusterIDFromCert returns the ID of the cluster that a node's certificate names, or "".
func clusterIDFromCert(cert *x509.Certificate) string {
	if len(cert.URIs) != 1 || cert.URIs[0].Scheme != uriScheme || checkClusterID(cert.URIs[0].Host) != nil {
		return ""
	}
	return cert.URIs[0].Host
}

// OtherClusterError is returned by Dial if the remote node belongs to another cluster.
type OtherClusterError struct{ Addr, Cluster string }

func (e OtherClusterError) Error() string {
	return fmt.Sprintf("%s belongs to another cluster, %s. The node there has lost its data directory, or the address is wrong", e.Addr, e.Cluster)
}

// Observer is notified of contacts with other clusters. Its methods are called concurrently and must not block.
type Observer interface {
	// Called is invoked for a caller that belongs to another cluster.
	Called(Caller)
	// Dialled is invoked for each Dial that expects a specific node. If a node of another cluster answered,
	// otherCluster is that cluster's ID. Otherwise it is empty.
	Dialled(nodeID, addr, otherCluster string)
}

// SetObserver sets the observer. Call it before Run and Dial.
func (p *Port) SetObserver(o Observer) { p.observer = o }

// nopObserver is the default Observer. It does nothing.
type nopObserver struct{}

// Called implements Observer.
func (nopObserver) Called(Caller) {}

// Dialled implements Observer.
func (nopObserver) Dialled(_, _, _ string) {}

// handshake performs the server side of a TLS handshake. If the caller rejects this node's certificate, handshake
// reports the caller to the observer, unless the caller sent this cluster's ID.
func (p *Port) handshake(ctx context.Context, raw net.Conn, config *tls.Config) (*tls.Conn, error) {
	var caller Caller
	var isNode bool
	connConfig := config.Clone()
	connConfig.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		caller, isNode = callerFromClientHello(hello)
		return config.GetConfigForClient(hello)
	}
	secure := tls.Server(raw, connConfig)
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

// AwaitCaller waits until a member of any cluster dials l, and returns that caller. It returns false if ctx ends
// first. It closes every connection that it accepts, but not l. It returns immediately if l lacks the SetDeadline
// method of TCP listeners.
func AwaitCaller(ctx context.Context, l net.Listener) (first Caller, called bool) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var once sync.Once
	stop, ok := serveHandshakes(l, nil, func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		if caller, isNode := callerFromClientHello(hello); isNode {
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

// NodeAt returns the node ID and cluster ID of the node at addr. The cluster ID is empty for a Newcomer. NodeAt
// connects as a joining node and disconnects after the handshake, so the remote node does not report it as a Caller.
func NodeAt(ctx context.Context, network Network, addr string, key NodeKey) (node, cluster string, err error) {
	config, err := joinClientConfig(key)
	if err != nil {
		return "", "", err
	}
	raw, secure, err := dialForJoin(ctx, network, addr, config)
	if err != nil {
		return "", "", err
	}
	defer raw.Close()
	raw.SetDeadline(time.Now().Add(defaultHandshakeTimeout))
	_ = secure.Close() // close cleanly so that the remote node does not log an error
	state := secure.ConnectionState()
	pub, err := peerKey(state)
	return NodeID(pub), clusterIDFromCert(state.PeerCertificates[0]), err
}
