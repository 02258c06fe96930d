package sshfront

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/crypto/ssh"
	"golang.org/x/time/rate"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/setting"
	"moniker/sshfront/gate"
	"moniker/sshfront/internal/budget"
	"moniker/sshfront/session"
)

const (
	version      = "SSH-2.0-moniker"
	maxAuthTries = 100 // tried by a client, because agents offer many

	rekeyPause = 5 * time.Second // between key exchanges of one connection
	rekeyBurst = 10              // key exchanges that may come without a pause

	howToMakeAKey = "moniker knows people by their SSH key. To make one: " + session.MakeKey + "\r\n"
)

var (
	errGaveWay    = errors.New("it gave way to another at a limit")
	errLate       = errors.New("it took too long")
	errProbe      = errors.New("it was closed before its first byte, as a health check is")
	errHungUp     = errors.New("it hung up")
	errRetryLater = errors.New("it is asked to try again") // follows errGaveWay before the key exchange
)

// serverConfig names every algorithm, because the defaults of the library still contain SHA-1.
// Each connection adds the host key to its own copy.
func serverConfig() *ssh.ServerConfig {
	return &ssh.ServerConfig{
		Config: ssh.Config{
			KeyExchanges: []string{
				ssh.KeyExchangeMLKEM768X25519, ssh.KeyExchangeCurve25519, "curve25519-sha256@libssh.org", ssh.KeyExchangeECDHP256,
			},
			Ciphers: []string{
				ssh.CipherAES128GCM, ssh.CipherAES256GCM, ssh.CipherChaCha20Poly1305,
				ssh.CipherAES128CTR, ssh.CipherAES192CTR, ssh.CipherAES256CTR,
			},
			MACs: []string{ssh.HMACSHA256ETM, ssh.HMACSHA512ETM, ssh.HMACSHA256, ssh.HMACSHA512},
		},
		PublicKeyAuthAlgorithms: []string{
			ssh.KeyAlgoED25519, ssh.KeyAlgoSKED25519, ssh.KeyAlgoSKECDSA256,
			ssh.KeyAlgoECDSA256, ssh.KeyAlgoECDSA384, ssh.KeyAlgoECDSA521,
			ssh.KeyAlgoRSASHA512, ssh.KeyAlgoRSASHA256,
		},
		ServerVersion: version,
		MaxAuthTries:  maxAuthTries,
	}
}

// withoutKey answers clients that have no key left to offer. It lets them in as guests, or tells
// them how to make a key. The method "none" cannot do that, because clients try it first, so that
// a user with a key would become a guest.
func (s *Server) withoutKey(ssh.ConnMetadata, ssh.KeyboardInteractiveChallenge) (*ssh.Permissions, error) {
	guests := fsm.QuerySetting(s.View, setting.Guests) > 0
	if !guests {
		return nil, &ssh.BannerError{Err: errors.New("no key"), Message: howToMakeAKey}
	}
	return permissionsFor(id.Fingerprint(id.Guest(rand.Text()))), nil
}

// hostKey signs the key exchanges of one connection. Each of them costs as much as a login, so
// it refuses to sign if there are too many, which ends the connection.
type hostKey struct {
	ssh.Signer
	often *rate.Limiter
	over  *atomic.Bool
}

func (k hostKey) Sign(r io.Reader, data []byte) (*ssh.Signature, error) {
	if !k.often.Allow() {
		k.over.Store(true)
		return nil, errors.New("new keys are asked for too often")
	}
	return k.Signer.Sign(r, data)
}

// handshake authenticates the client within Limits.Handshake from now. The time that the
// connection waits for a slot counts as well. It ends with ctx.
func (s *Server) handshake(ctx context.Context, nc net.Conn, admitted *gate.Connection, account *budget.Account) (*conn, error) {
	limit := s.Limits.Handshake
	if err := nc.SetDeadline(time.Now().Add(limit)); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeoutCause(ctx, limit, errLate)
	defer cancel()
	hc := s.gate.Conn(ctx, nc, admitted)
	signs := hostKey{s.hostKeys()[0], rate.NewLimiter(rate.Every(rekeyPause), rekeyBurst), new(atomic.Bool)}
	conf := *s.ssh
	conf.PreAuthConnCallback = func(ssh.ServerPreAuthConn) { hc.SetExchanged() }
	keys := &keyChoice{view: s.View, without: s.withoutKey}
	conf.PublicKeyCallback, conf.VerifiedPublicKeyCallback = keys.offered, keys.signed
	conf.KeyboardInteractiveCallback = keys.noneLeft
	conf.AddHostKey(signs)
	unhook := context.AfterFunc(ctx, func() { hc.Close() })
	sc, chans, reqs, err := ssh.NewServerConn(account.Socket(hc), &conf)
	if err == nil {
		hc.SetDone()
	}
	if !s.gate.Authenticated(admitted) && err == nil {
		err = errGaveWay
	}
	if !unhook() {
		err = context.Cause(ctx)
	} else if err != nil && !hc.Heard() && !errors.Is(err, os.ErrDeadlineExceeded) {
		return nil, errProbe
	} else if !hc.Exchanged() && isHangUp(err) {
		err = errHungUp
	}
	if err == nil {
		err = nc.SetDeadline(time.Time{})
	}
	if errors.Is(err, errGaveWay) && hc.Refusable() {
		return nil, fmt.Errorf("%s: %w; %w", hc.Stage(), err, errRetryLater)
	}
	if sc == nil {
		return nil, fmt.Errorf("%s: %w", hc.Stage(), err)
	}
	key := printIn(sc.Permissions) // for a guest it is random, and takes the place of a key
	c := &conn{
		srv: s, net: nc, ssh: sc, key: key, bare: id.Fingerprint(sc.Permissions.Extensions[bareKey]), chans: chans, reqs: reqs, rekeys: signs.over, began: time.Now(),
		account: account, probe: make(chan struct{}, 1),
	}
	c.hostKeys = newKeyOffers(c, signs.PublicKey())
	if err == nil && key == "" {
		err = errors.New("it authenticated as nobody")
	}
	if err != nil {
		nc.Close()
		c.drain()
		return nil, fmt.Errorf("%s: %w", hc.Stage(), err)
	}
	return c, nil
}

// isHangUp reports whether an error of the SSH library means that the client has closed the connection. The
// library closes the socket if a write fails, and then returns the error of its reader.
func isHangUp(err error) bool {
	return slices.ContainsFunc([]error{io.EOF, io.ErrUnexpectedEOF, syscall.ECONNRESET, syscall.EPIPE, net.ErrClosed},
		func(gone error) bool { return errors.Is(err, gone) })
}

// handshakeFailed counts and logs a handshake that did not complete.
func (s *Server) handshakeFailed(ctx context.Context, nc net.Conn, err error) {
	if errors.Is(err, errProbe) {
		return
	}
	s.counts.failed.Add(1)
	what := "handshake given up"
	switch {
	case errors.Is(err, errGaveWay): // fail2ban must not count it, because a full node also does that to legitimate users
		what = "connection refused"
		s.counts.gaveWay.Add(1)
	case errors.Is(err, errLate) || errors.Is(err, os.ErrDeadlineExceeded):
		s.counts.late.Add(1)
	case errors.Is(err, errHungUp): // has a message of its own, because users whom fail2ban must not ban cause it
		what = "hung up in the handshake"
	default: // scanners, and keys that are refused
		what = "handshake failed"
	}
	if ctx.Err() == nil { // else Serve has ended it
		s.LogSeldom(hclog.Info, what, fmt.Sprintf("%.140s", err), "from", nc.RemoteAddr()) // err may quote the client
	}
}
