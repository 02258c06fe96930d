package sshclient

import (
	"context"
	"errors"
	"io"
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/cmd/moniker/cli"
	"moniker/sshfront/terminal/resume"
	"moniker/sshfront/text/lang"
	"moniker/sshfront/text/safe"
	"moniker/transport"
	"moniker/transport/dnscache"
)

const (
	connectTimeout = 5 * time.Second // time allowed to open a TCP connection
	authTimeout    = 5 * time.Second // time allowed to authenticate, excluding time spent waiting for the user
	clientVersion  = "SSH-2.0-moniker_chat"
)

// Dialer connects to nodes. Its methods are safe for concurrent use. Until Settle marks the first login as complete, a
// Dial may prompt the user.
type Dialer struct {
	prompter  *prompter
	verifier  *hostKeyVerifier
	keys      *keyring
	loginHost func() *host // chooses at its first call
	dials     *parallelDials
	routes    *routes
	refused   recentRefusals
	addresses *dnscache.Cache

	running sync.WaitGroup

	mu        sync.Mutex
	learned   []*host
	preferred string // the node that accepted the first login
	banner    string
	proxies   map[proxyOption]*proxyState
}

// Dialer returns a Dialer for the nodes. It fails if the key given with -i cannot be used.
func (n *Nodes) Dialer(p Prompter) (*Dialer, error) {
	user := &prompter{user: p, lang: n.Lang}
	d := &Dialer{prompter: user, verifier: &hostKeyVerifier{hosts: n.hosts, prompter: user},
		keys: &keyring{explicitKey: n.key, onlyExplicit: n.options.OnlyKey && n.key != "", prompter: user, files: map[string]*keyFile{}}}
	d.loginHost = sync.OnceValue(func() *host { return d.keys.chooseLoginHost(n.hosts) })
	d.dials = newParallelDials()
	d.routes = &routes{options: n.options, found: map[target]*host{}}
	d.addresses = dnscache.New(net.DefaultResolver)
	d.proxies = map[proxyOption]*proxyState{}
	if err := d.keys.checkExplicitKey(n.hosts[0]); err != nil {
		return nil, cli.Failf("", "%s", n.Lang.Text("%s.", err))
	}
	if path := n.hosts[0].ignoredConfig; path != "" {
		user.warn("%s is not used, because only OpenSSH can read it, and it is not installed.", path)
	}
	return d, nil
}

// Settle marks the login at the named node as the first login. Later dials do not use the Prompter, and authenticate
// with the user name and key of that login. If it went through a certificate authority, they use any certificate that
// logs in to the same account.
func (d *Dialer) Settle(name string) {
	d.prompter.warnAboutSkippedNodes()
	d.prompter.firstLoginDone.Store(true)
	d.mu.Lock()
	defer d.mu.Unlock()
	d.preferred = name
}

// Names returns the names of all nodes, given and learned. The node that accepted the first login comes first, so that
// the next login does not wait again for a node that is off.
func (d *Dialer) Names() []string {
	d.mu.Lock()
	defer d.mu.Unlock()
	var names []string
	for _, h := range slices.Concat(d.verifier.hosts, d.learned) {
		if h.label == d.preferred {
			names = slices.Insert(names, 0, h.label)
		} else {
			names = append(names, h.label)
		}
	}
	return names
}

// Banner returns the last authentication banner that a node sent. Nodes use the banner to explain why they refuse a
// login.
func (d *Dialer) Banner() string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.banner
}

func (d *Dialer) storeBanner(text string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.banner = strings.TrimSpace(safe.Text(text))
	return nil
}

// hostByName returns the host for a name returned by Nodes.Names or Dialer.Learned, or nil if there is none.
func (d *Dialer) hostByName(name string) *host {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, h := range slices.Concat(d.verifier.hosts, d.learned) {
		if h.label == name {
			return h
		}
	}
	return nil
}

// Dial connects to a node and authenticates. Errors that a retry would not fix have type *resume.RefusedError.
func (d *Dialer) Dial(ctx context.Context, name string) (*ssh.Client, error) {
	if d.prompter.firstLoginDone.Load() {
		return d.dial(ctx, name)
	}
	return d.dialFirst(ctx, name)
}

func (d *Dialer) dial(ctx context.Context, name string) (*ssh.Client, error) {
	h := d.hostByName(name)
	if h == nil {
		return nil, lang.New("is no node of the cluster any more")
	}
	if last := d.keys.settledLogin(); last.account != "" {
		return d.redialAccount(ctx, h, last)
	}
	return d.connect(ctx, h, nil)
}

// connect opens one connection and logs in. If offer is nil, the keyring chooses the keys.
func (d *Dialer) connect(ctx context.Context, h *host, offer *keyOffer) (*ssh.Client, error) {
	if o, ok := h.proxy(); ok {
		return d.dialProxy(ctx, h, o, offer)
	}
	tcp := net.Dialer{Control: h.prepareSocket}
	connectCtx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	nc, err := d.addresses.Dial(connectCtx, &tcp, h.network(), h.address())
	if err != nil {
		return nil, simplifyNetError(err)
	}
	remote := nc.RemoteAddr().(*net.TCPAddr).AddrPort().Addr().Unmap()
	return d.logIn(ctx, h, offer, pendingConn{conn: nc, remote: remote, local: remote.IsLoopback(), timeout: authTimeout, onHostKey: func() {}})
}

// prepareSocket is the net.Dialer.Control function for connections to the host.
func (h *host) prepareSocket(network, address string, raw syscall.RawConn) error {
	if h.referrer != nil && !h.hasOwnRoute {
		if err := h.referrer.checkDialAddress(address); err != nil {
			return err
		}
	}
	return transport.LimitSegmentSize(network, address, raw)
}

// pendingConn is a connection to a node before the SSH handshake.
type pendingConn struct {
	conn      net.Conn
	remote    netip.Addr    // the node's IP address; the zero value if a proxy is used
	local     bool          // whether the node is reached through a loopback address
	timeout   time.Duration // time allowed for the node to present its host key
	onHostKey func()        // called when the host key arrives, before any prompt
}

// logIn performs the SSH handshake and aborts it when ctx is done. It closes the connection on error.
func (d *Dialer) logIn(ctx context.Context, h *host, offer *keyOffer, r pendingConn) (client *ssh.Client, err error) {
	defer context.AfterFunc(ctx, func() { r.conn.Close() })()
	if offer == nil {
		var done func()
		offer, done, err = d.keys.newKeyOffer(d.loginHost())
		defer done()
		defer context.AfterFunc(ctx, done)() // an agent may be waiting for the user's consent
	}
	if err == nil {
		client, err = d.handshake(ctx, h, offer, r)
	}
	if err != nil {
		r.conn.Close()
	}
	return client, err
}

// handshake verifies the host and authenticates the user.
func (d *Dialer) handshake(ctx context.Context, h *host, offer *keyOffer, r pendingConn) (client *ssh.Client, _ error) {
	nc := r.conn
	progress := &handshakeProgress{dialer: d}
	defer func() { progress.end(client) }()
	extendDeadline := func() { _ = nc.SetDeadline(time.Now().Add(authTimeout)) }
	// the client's deadline is lifted while the user answers a prompt; the node still enforces its own timeout
	clearDeadline := func() { _ = nc.SetDeadline(time.Time{}) }
	_ = nc.SetDeadline(time.Now().Add(r.timeout))
	var hostKeyErr, signErr error
	offer.aroundSign = func(signer ssh.Signer, sign func() error) error {
		clearDeadline()
		defer extendDeadline()
		signErr = progress.sign(ctx, signer, sign)
		return signErr
	}
	var acceptedKey ssh.PublicKey // nil until the host key is accepted
	conn, chans, reqs, err := ssh.NewClientConn(nc, h.address(), &ssh.ClientConfig{
		User: offer.host.user, ClientVersion: clientVersion, Auth: offer.authMethods(), BannerCallback: d.storeBanner,
		Config:            ssh.Config{KeyExchanges: h.config.list("kexalgorithms"), Ciphers: h.config.list("ciphers"), MACs: h.config.list("macs")},
		HostKeyAlgorithms: hostKeyAlgorithms(h.config),
		HostKeyCallback: func(_ string, _ net.Addr, key ssh.PublicKey) error {
			if keysEqual(key, acceptedKey) { // a rekey with the same host key
				return nil
			} else if acceptedKey != nil {
				return errHostKey
			}
			r.onHostKey()
			progress.recordHostKey()
			clearDeadline()
			defer extendDeadline()
			hostKeyErr = d.verifier.verify(h, r.remote, key)
			if hostKeyErr == nil {
				acceptedKey = key
			}
			return hostKeyErr
		},
	})
	var netErr net.Error
	var negotiationErr *ssh.AlgorithmNegotiationError
	switch {
	case hostKeyErr != nil:
		return nil, &resume.RefusedError{Err: hostKeyErr}
	case signErr != nil: // signing failed, so a successful handshake can only be a guest login, which the user did not intend
		_ = d.storeBanner("") // discard the banner, which refers to the guest login
		err = lang.New("%s: %s", resume.ErrKey, signErr)
		if d.prompter.firstLoginDone.Load() {
			return nil, err // not a RefusedError, because the agent may sign on the next attempt
		}
		return nil, &resume.RefusedError{Err: lang.New("%s. -i KEY selects another one", err)}
	case err == nil:
	case errors.As(err, &negotiationErr) && negotiationErr.What == "host key":
		return nil, &resume.RefusedError{Err: lang.New("HostKeyAlgorithms in ssh_config does not allow the type of its key")}
	case negotiationErr != nil:
		return nil, &resume.RefusedError{Err: lang.New("Ciphers, MACs or KexAlgorithms allows none of its algorithms")}
	case errors.As(err, &netErr) || isClosedByPeer(err) || errors.Is(err, net.ErrClosed) || acceptedKey == nil:
		return nil, simplifyNetError(err)
	case d.keys.settledLogin().account != "":
		return nil, errOtherAccount // not a RefusedError, because the next certificate may be accepted
	case len(offer.keys) == 0:
		return nil, &resume.RefusedError{Err: lang.New("you have no usable SSH key. Select one with -i KEY, or create one with ssh-keygen -t ed25519")}
	default:
		return nil, &resume.RefusedError{Err: lang.New("none of your keys is let in as %s", offer.host.user)}
	}
	isAdmitted := d.startDiscovery(h, conn, &referringNode{routes: d.routes, host: h.configuredHost(), key: acceptedKey, local: r.local}, reqs)
	if err := d.keys.confirmLogin(conn, offer, isAdmitted); err != nil {
		return nil, err
	}
	clearDeadline()
	none := make(chan *ssh.Request)
	close(none)
	return ssh.NewClient(conn, chans, none), nil
}

// startDiscovery starts learning the other nodes' addresses and the next host key from a connected node. Its
// goroutines exit when the connection closes. The returned function reports whether the node lists the addresses,
// which it does only for an admitted user. Only the first login waits for that list.
func (d *Dialer) startDiscovery(h *host, conn ssh.Conn, v *referringNode, reqs <-chan *ssh.Request) (isAdmitted func() bool) {
	if h.config.get("updatehostkeys") == "ask" {
		d.prompter.warn("UpdateHostKeys ask counts as no, because only ssh can ask during a session.")
	}
	closed := make(chan struct{})
	d.running.Go(func() {
		defer close(closed)
		d.verifier.handleGlobalRequests(h, conn, v, reqs)
	})
	learnOnce := sync.OnceValue(func() bool { return d.learnNodes(conn, v) })
	d.running.Go(func() {
		if !waitForClose(closed, firstRefreshDelay) {
			learnOnce()
		}
		for !waitForClose(closed, nodeRefreshInterval) {
			d.learnNodes(conn, v)
		}
	})
	if !d.prompter.firstLoginDone.Load() {
		learnOnce()
	}
	return learnOnce
}

// Wait blocks until all connections are closed, their proxies have exited, and all writes to known_hosts have
// finished. It aborts the lookups of names.
func (d *Dialer) Wait() {
	d.running.Wait()
	d.addresses.Stop()
}

// hostKeyAlgorithms returns the host key algorithms that c allows. It omits certificate algorithms, because nodes
// have no host certificates. If c allows none, the result is an algorithm that no node offers.
func hostKeyAlgorithms(c config) []string {
	var allowed []string
	for _, name := range []string{
		ssh.KeyAlgoED25519, ssh.KeyAlgoECDSA256, ssh.KeyAlgoECDSA384, ssh.KeyAlgoECDSA521, ssh.KeyAlgoRSASHA512, ssh.KeyAlgoRSASHA256,
		ssh.KeyAlgoMLDSA44Ed25519,
	} {
		if c.allows("hostkeyalgorithms", name) {
			allowed = append(allowed, name)
		}
	}
	if allowed == nil {
		// An empty list would allow every algorithm, and the library rejects an unknown name before it negotiates.
		return []string{ssh.CertAlgoED25519v01}
	}
	return allowed
}

// disconnectPattern matches the error text that x/crypto/ssh returns when a node refuses a connection with a
// disconnect message. That error has no exported type.
var disconnectPattern = regexp.MustCompile(`ssh: disconnect, reason \d+: (".+")$`)

var (
	errNoResponse   error = lang.New("does not answer")
	errClosedByPeer error = lang.New("ended the connection")
)

// isClosedByPeer reports whether an error means that the other side has closed the connection.
func isClosedByPeer(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, io.ErrClosedPipe)
}

// simplifyNetError reduces a network error to its cause, without the operation and the address.
func simplifyNetError(err error) error {
	var op *net.OpError
	var dns *net.DNSError
	var netErr net.Error
	switch {
	case errors.As(err, &dns):
		return lang.New("unknown host")
	case errors.As(err, &netErr) && netErr.Timeout():
		return errNoResponse
	case errors.As(err, &op):
		text := op.Err.Error()
		return errors.New(strings.TrimSpace(text[strings.LastIndex(text, ":")+1:]))
	case isClosedByPeer(err):
		return errClosedByPeer
	}
	if m := disconnectPattern.FindStringSubmatch(err.Error()); m != nil {
		if reason, err := strconv.Unquote(m[1]); err == nil {
			return resume.DisconnectError(strings.TrimSuffix(safe.Line(reason), "."))
		}
	}
	return errors.New(strings.TrimPrefix(err.Error(), "ssh: handshake failed: "))
}
