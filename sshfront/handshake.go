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
	"moniker/sshfront/chat/host"
	"moniker/sshfront/chat/pubkey"
	"moniker/sshfront/chat/texts"
	"moniker/sshfront/limit/budget"
	"moniker/sshfront/limit/gate"
)

const (
	version      = "SSH-2.0-moniker"
	maxAuthTries = 100 // high because SSH agents offer many keys

	rekeyInterval = 5 * time.Second // a connection may do one key exchange per interval
	rekeyBurst    = 10              // key exchanges allowed in a burst

	howToMakeAKey = "moniker knows users by their SSH key. To create one: " + texts.MakeKey + "\r\n"
)

var (
	errEvicted          = errors.New("it was evicted at a limit")
	errHandshakeTimeout = errors.New("it took too long")
	errHealthCheck      = errors.New("it was closed before its first byte, as a health check is")
	errHungUp           = errors.New("it hung up")
	errTurnedAway       = errors.New("none of its keys is on the allowlist")
	errRetryLater       = errors.New("it is asked to try again") // reported together with errEvicted if the key exchange has not begun
)

// serverConfig returns the base SSH configuration. It lists every algorithm explicitly, because the library's
// defaults still include SHA-1. Each connection adds the host key to its own copy.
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
		PublicKeyAuthAlgorithms: pubkey.LoginAlgorithms(),
		ServerVersion:           version,
		MaxAuthTries:            maxAuthTries,
	}
}

// authenticateWithoutKey handles keyboard-interactive authentication for clients that have no key left to offer. It
// admits them as guests, or explains how to generate a key. The "none" method is unsuitable, because clients try it
// first and a user with a key would become a guest.
func (s *Server) authenticateWithoutKey(ssh.ConnMetadata, ssh.KeyboardInteractiveChallenge) (*ssh.Permissions, error) {
	guests := fsm.QuerySetting(s.View, setting.Guests) > 0
	if !guests && s.Health().State != host.Starting && !s.LoginsSuspended() { // otherwise the session refuses the guest
		return nil, &ssh.BannerError{Err: errors.New("no key"), Message: howToMakeAKey}
	}
	return credential{key: id.Fingerprint(id.Guest(rand.Text()))}.permissions(), nil
}

// rateLimitedSigner signs the key exchanges of one connection with the host key. A key exchange costs as much as a
// login, so signing fails if the client starts too many exchanges. The failure ends the connection.
type rateLimitedSigner struct {
	ssh.Signer
	limiter  *rate.Limiter
	exceeded *atomic.Bool
}

func (s rateLimitedSigner) Sign(r io.Reader, data []byte) (*ssh.Signature, error) {
	if !s.limiter.Allow() {
		s.exceeded.Store(true)
		return nil, errors.New("new keys are asked for too often")
	}
	return s.Signer.Sign(r, data)
}

// handshake authenticates the client. It fails when ctx ends or after Limits.Handshake, which includes any time spent
// waiting for a slot.
func (s *Server) handshake(ctx context.Context, nc net.Conn, admitted *gate.Connection, account *budget.Account) (*conn, error) {
	limit := s.Limits.Handshake
	if err := nc.SetDeadline(time.Now().Add(limit)); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeoutCause(ctx, limit, errHandshakeTimeout)
	defer cancel()
	starting := s.Health().State == host.Starting
	hc := s.gate.Conn(ctx, nc, admitted)
	signer := rateLimitedSigner{s.hostKeys()[0], rate.NewLimiter(rate.Every(rekeyInterval), rekeyBurst), new(atomic.Bool)}
	conf := *s.ssh
	conf.PreAuthConnCallback = func(ssh.ServerPreAuthConn) { hc.SetExchanged() }
	keys := &keySelector{view: s.View, acceptsUnlisted: starting || s.LoginsSuspended(), withoutKey: s.authenticateWithoutKey}
	conf.PublicKeyCallback, conf.VerifiedPublicKeyCallback = keys.checkOfferedKey, keys.checkVerifiedKey
	conf.KeyboardInteractiveCallback = keys.handleNoKeysLeft
	conf.AddHostKey(signer)
	unhook := context.AfterFunc(ctx, func() { hc.Close() })
	sc, chans, reqs, err := ssh.NewServerConn(account.WrapConn(hc), &conf)
	if err == nil {
		hc.SetDone()
	}
	if !s.gate.Authenticated(admitted) && err == nil {
		err = errEvicted
	}
	if !unhook() {
		err = context.Cause(ctx)
	} else if err != nil && !hc.Heard() && !errors.Is(err, os.ErrDeadlineExceeded) {
		return nil, errHealthCheck
	} else if !hc.Exchanged() && isHangUp(err) {
		err = errHungUp
	}
	if err == nil {
		err = nc.SetDeadline(time.Time{})
	}
	if errors.Is(err, errEvicted) && hc.Refusable() {
		return nil, fmt.Errorf("%s: %w; %w", hc.Stage(), err, errRetryLater)
	}
	if sc == nil && keys.unlisted != "" && ctx.Err() == nil {
		s.logRefusedCertificate(nc.RemoteAddr(), keys.unlisted, keys.fault)
		s.NewClient(keys.unlisted, "", nc.RemoteAddr()).TurnedAway()
		return nil, errTurnedAway
	}
	if sc == nil {
		return nil, fmt.Errorf("%s: %w", hc.Stage(), err)
	}
	chosen := credentialOf(sc.Permissions)
	sc.Permissions = nil // its maps would stay in memory for as long as the connection
	c := &conn{
		srv: s, net: nc, ssh: sc, credential: chosen, certificateFault: keys.faultFor(chosen.key), chans: chans,
		reqs: reqs, tooManyRekeys: signer.exceeded, startTime: time.Now(),
		account: account, probe: make(chan struct{}, 1), cameDuringStart: starting,
	}
	c.hostKeys = newHostKeyAnnouncer(c, signer.PublicKey())
	if err == nil && c.key == "" {
		err = errors.New("it authenticated as nobody")
	}
	if err != nil {
		nc.Close()
		c.drain()
		return nil, fmt.Errorf("%s: %w", hc.Stage(), err)
	}
	c.logCertificate()
	return c, nil
}

// logCertificate logs a login through an authority, or the certificate of a client that is not admitted.
func (c *conn) logCertificate() {
	if c.cert == nil {
		c.srv.logRefusedCertificate(c.net.RemoteAddr(), c.key, c.certificateFault)
		return
	}
	fields := []any{"from", c.net.RemoteAddr(), "key", c.key, "principal", c.pair.Principal}
	c.srv.Logger.Info("certificate accepted", append(fields, pubkey.CertificateLogFields(c.cert)...)...)
}

// logRefusedCertificate logs why a certificate does not admit a client. It does nothing if the fault is nil.
func (s *Server) logRefusedCertificate(from net.Addr, key id.Fingerprint, f *pubkey.CertificateFault) {
	if f != nil {
		s.LogSeldom(hclog.Info, "certificate refused", f.Cause.Error(), append([]any{"from", from, "key", key}, f.Fields...)...)
	}
}

// isHangUp reports whether an error of the SSH library means that the client has closed the connection. The
// library closes the socket if a write fails, and then returns the error of its reader.
func isHangUp(err error) bool {
	return slices.ContainsFunc([]error{io.EOF, io.ErrUnexpectedEOF, syscall.ECONNRESET, syscall.EPIPE, net.ErrClosed},
		func(gone error) bool { return errors.Is(err, gone) })
}

// recordHandshakeFailure counts and logs a handshake that did not complete.
func (s *Server) recordHandshakeFailure(ctx context.Context, nc net.Conn, err error) {
	if errors.Is(err, errHealthCheck) || errors.Is(err, errTurnedAway) {
		return
	}
	s.counts.failed.Add(1)
	msg := "handshake given up"
	switch {
	case errors.Is(err, errEvicted): // fail2ban must not count an evicted handshake, because a full node also evicts legitimate users
		msg = "connection refused"
		s.counts.handshakesEvicted.Add(1)
	case errors.Is(err, errHandshakeTimeout) || errors.Is(err, os.ErrDeadlineExceeded):
		s.counts.timedOut.Add(1)
	case errors.Is(err, errHungUp): // a hang-up has its own log message, because legitimate users hang up too and fail2ban must not ban them
		msg = "hung up in the handshake"
	case errors.As(err, new(*ssh.AlgorithmNegotiationError)): // ssh-keyscan asks for each type of host key, and the fail2ban filters of operators must not ban it
		msg = "handshake mismatch"
	default: // port scanners, and clients whose keys were refused
		msg = "handshake failed"
	}
	if ctx.Err() == nil { // do not log a handshake that was aborted by shutdown
		s.LogSeldom(hclog.Info, msg, fmt.Sprintf("%.140s", err), "from", nc.RemoteAddr()) // truncate the error, because it may contain text from the client
	}
}
