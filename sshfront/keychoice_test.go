package sshfront

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"io"
	"slices"
	"strings"
	"testing"

	"golang.org/x/crypto/ssh"

	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/setting"
)

// logsIn connects as a client of some version that offers its keys in this order, and returns
// whose key it is known by.
func (h *testServer) logsIn(version, user string, keys ...string) (id.Identity, error) {
	h.t.Helper()
	var signers []ssh.Signer
	for _, somebody := range keys {
		signers = append(signers, key(somebody))
	}
	// Like OpenSSH, it begins behind the first key after a partial success.
	again := append(slices.Clone(signers[1:]), signers[0])
	inTurn := func() ([]ssh.Signer, error) {
		now := signers
		signers = again
		return now, nil
	}
	conf := clientConfig(user, ssh.PublicKeysCallback(inTurn), ssh.KeyboardInteractive(
		func(_, _ string, questions []string, _ []bool) ([]string, error) {
			return make([]string, len(questions)), nil
		}))
	conf.ClientVersion = version
	c, err := ssh.Dial("tcp", h.addr, conf)
	if err != nil {
		return "", err
	}
	defer c.Close()
	var who id.Identity
	until(h.t, "open", func() bool {
		for _, open := range h.srv.open.list() {
			if open.net.RemoteAddr().String() == c.LocalAddr().String() {
				who = open.key.Own()
			}
		}
		return who != ""
	})
	return who, nil
}

func TestOwnerIsFoundAmongTheKeysOfAnAgent(t *testing.T) {
	const openSSH, other = "SSH-2.0-OpenSSH_9.2p1", "SSH-2.0-Go"
	w := newWorld(t)
	h := startServer(t, w.n1, nil)
	h.inLobby("alice")
	w.ok(w.n1.inc, fsm.AddOperator{Identity: idOf("root")})
	for _, c := range []struct {
		version, user string
		keys          []string
		want          string
	}{
		{openSSH, "alice", []string{"k1", "k2", "alice", "k3"}, "alice"},
		{openSSH, "ALICE", []string{"k1", "alice"}, "alice"},
		{openSSH, "alice", []string{"alice", "k1"}, "alice"},
		{openSSH, "alice", []string{"k1", "k2"}, "k1"},     // who is asked for another name
		{openSSH, "bob", []string{"k1", "alice"}, "k1"},    // the name is free
		{openSSH, "a b", []string{"k1", "alice"}, "k1"},    // it is no name
		{openSSH, "alice", []string{"root", "k1"}, "root"}, // an operator comes to work
		{openSSH, "alice", []string{"k1", "root"}, "root"},
		{other, "alice", []string{"k1", "alice"}, "k1"}, // it may give up after a partial success
	} {
		if got, err := h.logsIn(c.version, c.user, c.keys...); err != nil || got != idOf(c.want) {
			t.Errorf("%s of %v with %s: %s, %v; want %s", c.user, c.keys, c.version, got, err, c.want)
		}
	}
}

func TestAdmittedKeyIsFoundAmongTheKeysOfAnAgent(t *testing.T) {
	w := newWorld(t)
	h := startServer(t, w.n1, nil)
	h.inLobby("alice")
	w.ok(w.n1.inc, fsm.Allow{Identity: idOf("alice")})
	w.ok(w.n1.inc, fsm.SetKept{Key: "alice", Keep: true})
	for _, only := range []setting.Name{setting.Allowlist, setting.Registered} {
		w.ok(w.n1.inc, fsm.SetSetting{Name: only, Value: 1})
		if got, err := h.logsIn("SSH-2.0-OpenSSH_9.2p1", "free", "k1", "alice"); err != nil || got != idOf("alice") {
			t.Errorf("with %s the client is known as %s, %v", only, got, err)
		}
		w.ok(w.n1.inc, fsm.SetSetting{Name: only})
	}
}

// certificate returns somebody's key in a new certificate.
func certificate(t testing.TB, s ssh.Signer) (ssh.Signer, id.Fingerprint) {
	t.Helper()
	cert := &ssh.Certificate{Key: s.PublicKey(), CertType: ssh.UserCert, ValidBefore: ssh.CertTimeInfinity}
	if err := cert.SignCert(rand.Reader, key("the company's CA")); err != nil {
		t.Fatal(err)
	}
	with, err := ssh.NewCertSigner(cert, s)
	if err != nil {
		t.Fatal(err)
	}
	return with, id.Fingerprint(ssh.FingerprintSHA256(cert))
}

func (h *testServer) withCertificate(user string, s ssh.Signer) *testUser {
	h.t.Helper()
	c, err := ssh.Dial("tcp", h.addr, clientConfig(user, ssh.PublicKeys(s)))
	h.must(err)
	h.t.Cleanup(func() { c.Close() })
	return h.open(c, true, 80, 24)
}

func TestCertificateCountsAsItsKey(t *testing.T) {
	h := startServer(t, newWorld(t).n1, nil)
	for range 2 {
		daily, _ := certificate(t, key("alice"))
		p := h.withCertificate("alice", daily)
		p.sees("#lobby alice> ")
		p.types("\x04")
		p.ends()
	}
	if got := h.owner("alice"); got != idOf("alice") {
		t.Errorf("alice is %s's", got)
	}
	small, err := rsa.GenerateKey(rand.Reader, 1024)
	h.must(err)
	weak, err := ssh.NewSignerFromKey(small)
	h.must(err)
	in, _ := certificate(t, weak)
	if c, err := ssh.Dial("tcp", h.addr, clientConfig("bob", ssh.PublicKeys(in))); err == nil {
		c.Close()
		t.Error("a short RSA key got in with a certificate")
	}
}

// knownByCertificate returns a certificate of a user's key. The cluster knows the user by the
// fingerprint of the certificate, and does not know the key.
func (h *testServer) knownByCertificate(user string) (ssh.Signer, id.Fingerprint) {
	h.t.Helper()
	cert, print := certificate(h.t, key(user))
	seat := h.w.n1.Open(print.Own(), print, func() {})
	if a, err := seat.Take(context.Background(), nameOf(user)); err != nil || a.Code != fsm.OK {
		h.t.Fatal(a, err)
	}
	_, err := seat.Leave(context.Background(), fsm.LinkLost)
	h.must(err)
	return cert, print
}

// Such a user was known by the fingerprint of the certificate, which changes with each renewal.
func TestUserOfACertificateKeepsTheName(t *testing.T) {
	w := newWorld(t)
	h := startServer(t, w.n1, nil)
	day1, print := h.knownByCertificate("alice")
	p := h.withCertificate("alice", day1)
	p.sees("#lobby alice> ")
	until(t, "the key is hers", func() bool {
		var who id.Identity
		w.n1.View(func(st *fsm.State) { who, _ = st.Keys().Who(id.Fingerprint(idOf("alice"))) })
		return who == print.Own()
	})
	p.types("\x04")
	p.ends()
	day2, _ := certificate(t, key("alice"))
	for _, s := range []ssh.Signer{day2, key("alice"), day1} {
		p := h.withCertificate("alice", s)
		p.sees("Welcome back, alice.")
		p.sees("#lobby alice> ")
	}
	if got := w.state("alice"); got.Owner != print.Own() || got.State != lease.Held {
		t.Errorf("alice is %+v", got)
	}
}

func TestBannedKeyIsRefusedInAKnownCertificate(t *testing.T) {
	w := newWorld(t)
	h := startServer(t, w.n1, nil)
	cert, _ := h.knownByCertificate("mallory")
	w.ok(w.n1.inc, fsm.Ban{What: ban.Out, Subject: string(idOf("mallory"))})
	p := h.withCertificate("mallory", cert)
	screen, _ := p.out.Await(func(s string) bool { return strings.Contains(s, "You are banned") || strings.Contains(s, "mallory> ") })
	if !strings.Contains(screen, "You are banned") || strings.Contains(screen, "mallory> ") {
		t.Errorf("mallory was shown\n%s", screen)
	}
}

// untouched is a security key that signs without the flag for the user's presence (PROTOCOL.u2f of OpenSSH).
type untouched struct {
	ssh.Signer
	pub ssh.PublicKey
}

func (u untouched) PublicKey() ssh.PublicKey { return u.pub }

func (u untouched) Sign(random io.Reader, data []byte) (*ssh.Signature, error) {
	application, message, flagsAndCounter := sha256.Sum256([]byte("ssh:")), sha256.Sum256(data), make([]byte, 5)
	sig, err := u.Signer.Sign(random, slices.Concat(application[:], flagsAndCounter, message[:]))
	if err != nil {
		return nil, err
	}
	return &ssh.Signature{Format: u.pub.Type(), Blob: sig.Blob, Rest: flagsAndCounter}, nil
}

func TestSecurityKeyWithoutTouchLogsIn(t *testing.T) {
	h := startServer(t, newWorld(t).n1, nil)
	point := key("alice").PublicKey().(ssh.CryptoPublicKey).CryptoPublicKey().(ed25519.PublicKey)
	pub, err := ssh.ParsePublicKey(ssh.Marshal(struct{ Type, Point, Application string }{ssh.KeyAlgoSKED25519, string(point), "ssh:"}))
	h.must(err)
	c, err := ssh.Dial("tcp", h.addr, clientConfig("alice", ssh.PublicKeys(untouched{key("alice"), pub})))
	h.must(err)
	c.Close()
}
