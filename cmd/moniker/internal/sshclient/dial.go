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
	"sync/atomic"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/cmd/moniker/cli"
	"moniker/sshfront/lang"
	"moniker/sshfront/resume"
	"moniker/sshfront/safe"
)

const (
	connectTimeout = 5 * time.Second // to open a connection
	authTimeout    = 5 * time.Second // to authenticate, without the time that the user takes
	version        = "SSH-2.0-moniker_chat"
)

// Prompter talks to the user until Dialer.Settle. One that cannot ask returns errors.
type Prompter interface {
	Ask(question string) (string, error)
	AskSecret(question string) (string, error) // does not show the answer
	Warn(text string)
}

// prompter is a Prompter that gives each warning once, and none after Dialer.Settle.
type prompter struct {
	Prompter
	lang    lang.Lang
	settled atomic.Bool
	warned  sync.Map

	refusals []error // of the nodes that were passed over before Settle
}

// showRefusals is called before a question and after the login, because Dial's errors are shown only if all nodes fail.
func (p *prompter) showRefusals() {
	for _, err := range p.refusals {
		p.warn("%s.", err)
	}
}

func (p *prompter) warn(format string, args ...any) {
	text := p.lang.Text(format, args...)
	if _, again := p.warned.LoadOrStore(text, true); !again && !p.settled.Load() {
		p.Warn(text)
	}
}

// Dialer connects to nodes. Until Settle it dials one at a time, because the user may be asked. After that its
// methods are safe for concurrent use.
type Dialer struct {
	user   *prompter
	known  *hostKeys
	keys   *keyring
	pacers map[proxyOption]*pacer

	running sync.WaitGroup

	mu      sync.Mutex
	learned []*host
	banner  string
}

// Dialer returns a Dialer for the nodes. It fails if the key of -i cannot be used.
func (n *Nodes) Dialer(p Prompter) (*Dialer, error) {
	user := &prompter{Prompter: p, lang: n.Lang}
	d := &Dialer{user: user, known: &hostKeys{hosts: n.hosts, user: user}, keys: &keyring{named: n.key, user: user, files: map[string]*keyFile{}}}
	d.pacers = newPacers(n.hosts)
	if err := d.keys.checkNamed(n.hosts[0]); err != nil {
		return nil, cli.Failf("", "%s", n.Lang.Text("%s.", err))
	}
	if path := n.hosts[0].unread; path != "" {
		user.warn("%s is not used, because only OpenSSH can read it, and it is not installed.", path)
	}
	return d, nil
}

// Settle ends the first login. From now on the Prompter is not used, and each node gets the name and the key
// that the last one has let in.
func (d *Dialer) Settle() {
	d.user.showRefusals()
	d.user.settled.Store(true)
}

// Banner returns the last text that a node has sent during a login, which says why it refuses the user.
func (d *Dialer) Banner() string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.banner
}

func (d *Dialer) keepBanner(text string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.banner = strings.TrimSpace(safe.Text(text))
	return nil
}

// host returns the host of a name that Nodes.Names or Learned has returned, or nil.
func (d *Dialer) host(name string) *host {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, h := range slices.Concat(d.known.hosts, d.learned) {
		if h.typed == name {
			return h
		}
	}
	return nil
}

// Dial connects to a node and authenticates. The errors that would come again are resume.RefusedErrors.
func (d *Dialer) Dial(ctx context.Context, name string) (*ssh.Client, error) {
	client, err := d.dial(ctx, name)
	if errors.As(err, new(*resume.RefusedError)) && !d.user.settled.Load() {
		d.user.refusals = append(d.user.refusals, &resume.NodeError{Node: name, Err: err})
	}
	return client, err
}

func (d *Dialer) dial(ctx context.Context, name string) (*ssh.Client, error) {
	h := d.host(name)
	if h == nil {
		return nil, lang.New("is no node of the cluster any more")
	}
	if o, ok := h.proxy(); ok {
		return d.dialProxy(ctx, h, o)
	}
	tcp := net.Dialer{Timeout: connectTimeout}
	if h.voucher != nil {
		tcp.Control = h.voucher.control
	}
	nc, err := tcp.DialContext(ctx, "tcp", h.address())
	if err != nil {
		return nil, short(err)
	}
	remote := nc.RemoteAddr().(*net.TCPAddr).AddrPort().Addr().Unmap()
	return d.logIn(ctx, h, route{conn: nc, remote: remote, local: remote.IsLoopback(), timeout: authTimeout, answered: func() {}})
}

// route is a connection to a node before the handshake.
type route struct {
	conn     net.Conn
	remote   netip.Addr    // not valid through a proxy
	local    bool          // the node is reached on loopback
	timeout  time.Duration // for the node to show its host key
	answered func()        // called when it has, before the user is asked
}

// logIn runs the handshake until ctx ends. It closes the connection after an error.
func (d *Dialer) logIn(ctx context.Context, h *host, r route) (*ssh.Client, error) {
	defer context.AfterFunc(ctx, func() { r.conn.Close() })()
	client, err := d.handshake(h, r)
	if err != nil {
		r.conn.Close()
	}
	return client, err
}

// handshake verifies the host and authenticates the user.
func (d *Dialer) handshake(h *host, r route) (*ssh.Client, error) {
	nc := r.conn
	offer, done, err := d.keys.offerFor(h)
	defer done()
	if err != nil {
		return nil, err
	}
	extend := func() { _ = nc.SetDeadline(time.Now().Add(authTimeout)) }
	wait := func() { _ = nc.SetDeadline(time.Time{}) } // for the user, as long as the node does
	_ = nc.SetDeadline(time.Now().Add(r.timeout))
	var wrongKey, notSigned error
	offer.signs, offer.signed = wait, func(err error) {
		notSigned = err
		extend()
	}
	var shown ssh.PublicKey // nil until the host key is accepted
	conn, chans, reqs, err := ssh.NewClientConn(nc, h.address(), &ssh.ClientConfig{
		User: offer.host.user, ClientVersion: version, Auth: offer.methods(), BannerCallback: d.keepBanner,
		HostKeyAlgorithms: hostKeyAlgorithms(h.config),
		HostKeyCallback: func(_ string, _ net.Addr, key ssh.PublicKey) error {
			if same(key, shown) { // a later exchange of keys
				return nil
			} else if shown != nil {
				return errHostKey
			}
			r.answered()
			wait()
			defer extend()
			wrongKey = d.known.judge(h, r.remote, key)
			if wrongKey == nil {
				shown = key
			}
			return wrongKey
		},
	})
	var broken net.Error
	var disagree *ssh.AlgorithmNegotiationError
	switch {
	case wrongKey != nil:
		return nil, &resume.RefusedError{Err: wrongKey}
	case notSigned != nil: // also without an error, because the user would be a guest
		_ = d.keepBanner("") // it is the node's answer to a guest
		err = lang.New("%s: %s", resume.ErrKey, notSigned)
		if d.user.settled.Load() {
			return nil, err // no refusal, because the agent may sign the next time
		}
		return nil, &resume.RefusedError{Err: lang.New("%s. -i KEY selects another one", err)}
	case err == nil:
	case errors.As(err, &disagree) && disagree.What == "host key":
		return nil, &resume.RefusedError{Err: lang.New("HostKeyAlgorithms in ssh_config does not allow the type of its key")}
	case errors.As(err, &broken) || isEnd(err) || errors.Is(err, net.ErrClosed) || shown == nil:
		return nil, short(err)
	default:
		return nil, &resume.RefusedError{Err: lang.New("none of your %d keys is let in as %s", len(offer.keys), offer.host.user)}
	}
	d.keys.succeeded(offer)
	d.serve(h, conn, &voucher{host: h.named(), key: shown, local: r.local}, reqs)
	wait()
	none := make(chan *ssh.Request)
	close(none)
	return ssh.NewClient(conn, chans, none), nil
}

// serve learns the other nodes and the next host key from a node. Its goroutines end with the connection.
func (d *Dialer) serve(h *host, conn ssh.Conn, v *voucher, reqs <-chan *ssh.Request) {
	if h.config.get("updatehostkeys") == "ask" {
		d.user.warn("UpdateHostKeys ask counts as no, because only ssh can ask during a session.")
	}
	over := make(chan struct{})
	d.running.Go(func() {
		defer close(over)
		d.known.answer(h, conn, v, reqs)
	})
	d.learnNodes(conn, v)
	d.running.Go(func() { d.relearnNodes(conn, v, over) })
}

// Wait returns when all connections are closed, their proxies have ended, and nothing writes to known_hosts any more.
func (d *Dialer) Wait() { d.running.Wait() }

// hostKeyAlgorithms returns those that the configuration allows. Nodes have no certificates.
func hostKeyAlgorithms(c config) []string {
	var allowed []string
	for _, name := range []string{ssh.KeyAlgoED25519, ssh.KeyAlgoECDSA256, ssh.KeyAlgoECDSA384, ssh.KeyAlgoECDSA521, ssh.KeyAlgoRSASHA512, ssh.KeyAlgoRSASHA256} {
		if c.allows("hostkeyalgorithms", name) {
			allowed = append(allowed, name)
		}
	}
	if allowed == nil {
		return []string{"none"} // an empty list would allow all
	}
	return allowed
}

// disconnected matches the library's error for a node that refuses a connection, which has no exported type.
var disconnected = regexp.MustCompile(`ssh: disconnect, reason \d+: (".+")$`)

var (
	errSilent error = lang.New("does not answer")
	errEnded  error = lang.New("ended the connection")
)

// isEnd reports whether an error means that the other side has closed the connection.
func isEnd(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, io.ErrClosedPipe)
}

// short returns the reason in an error of the network, without the operation and the address.
func short(err error) error {
	var op *net.OpError
	var dns *net.DNSError
	var late net.Error
	switch {
	case errors.As(err, &dns):
		return lang.New("unknown host")
	case errors.As(err, &late) && late.Timeout():
		return errSilent
	case errors.As(err, &op):
		text := op.Err.Error()
		return errors.New(strings.TrimSpace(text[strings.LastIndex(text, ":")+1:]))
	case isEnd(err):
		return errEnded
	}
	if m := disconnected.FindStringSubmatch(err.Error()); m != nil {
		if reason, err := strconv.Unquote(m[1]); err == nil {
			return resume.DisconnectError(strings.TrimSuffix(safe.Line(reason), "."))
		}
	}
	return errors.New(strings.TrimPrefix(err.Error(), "ssh: handshake failed: "))
}
