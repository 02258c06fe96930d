package sshfront_test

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
	"moniker/sshfront/fake"
	"moniker/sshfront/internal/fakecluster"
	"moniker/sshfront/internal/fronttest"
	"moniker/sshfront/internal/testkey"
)

// logsIn connects as a client of some version that offers its keys in this order, and returns
// whose key it is known by.
func logsIn(h *fronttest.Server, version, user string, keys ...string) (id.Identity, error) {
	h.T.Helper()
	var signers []ssh.Signer
	for _, somebody := range keys {
		signers = append(signers, testkey.Of(somebody))
	}
	// Like OpenSSH, it begins behind the first key after each partial success.
	inTurn := func() ([]ssh.Signer, error) {
		now := signers
		signers = append(slices.Clone(signers[1:]), signers[0])
		return now, nil
	}
	conf := testkey.ClientConfig(user, ssh.PublicKeysCallback(inTurn), ssh.KeyboardInteractive(
		func(_, _ string, questions []string, _ []bool) ([]string, error) {
			return make([]string, len(questions)), nil
		}))
	conf.ClientVersion = version
	c, err := ssh.Dial("tcp", h.Addr, conf)
	if err != nil {
		return "", err
	}
	defer c.Close()
	var who id.Identity
	fakecluster.Until(h.T, "open", func() bool {
		who = h.Srv.IdentityAt(c.LocalAddr())
		return who != ""
	})
	return who, nil
}

func TestOwnerIsFoundAmongTheKeysOfAnAgent(t *testing.T) {
	const openSSH, other = "SSH-2.0-OpenSSH_9.2p1", "SSH-2.0-Go"
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	h.InLobby("alice")
	w.OK(w.N1.Inc, fsm.AddOperator{Identity: testkey.ID("root")})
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
		if got, err := logsIn(h, c.version, c.user, c.keys...); err != nil || got != testkey.ID(c.want) {
			t.Errorf("%s of %v with %s: %s, %v; want %s", c.user, c.keys, c.version, got, err, c.want)
		}
	}
}

func TestAdmittedKeyIsFoundAmongTheKeysOfAnAgent(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	h.InLobby("alice")
	w.OK(w.N1.Inc, fsm.Allow{Identity: testkey.ID("alice")})
	w.OK(w.N1.Inc, fsm.SetKept{Key: "alice", Keep: true})
	for _, only := range []setting.Name{setting.Allowlist, setting.Registered} {
		w.OK(w.N1.Inc, fsm.SetSetting{Name: only, Value: 1})
		if got, err := logsIn(h, "SSH-2.0-OpenSSH_9.2p1", "free", "k1", "alice"); err != nil || got != testkey.ID("alice") {
			t.Errorf("with %s the client is known as %s, %v", only, got, err)
		}
		w.OK(w.N1.Inc, fsm.SetSetting{Name: only})
	}
}

// certificate returns somebody's key in a new certificate.
func certificate(t testing.TB, s ssh.Signer) (ssh.Signer, id.Fingerprint) {
	t.Helper()
	cert := &ssh.Certificate{Key: s.PublicKey(), CertType: ssh.UserCert, ValidBefore: ssh.CertTimeInfinity}
	if err := cert.SignCert(rand.Reader, testkey.Of("the company's CA")); err != nil {
		t.Fatal(err)
	}
	with, err := ssh.NewCertSigner(cert, s)
	if err != nil {
		t.Fatal(err)
	}
	return with, id.Fingerprint(ssh.FingerprintSHA256(cert))
}

func withCertificate(h *fronttest.Server, user string, s ssh.Signer) *fronttest.User {
	h.T.Helper()
	c, err := ssh.Dial("tcp", h.Addr, testkey.ClientConfig(user, ssh.PublicKeys(s)))
	h.Must(err)
	h.T.Cleanup(func() { c.Close() })
	return h.Open(c, true, 80, 24)
}

func TestCertificateCountsAsItsKey(t *testing.T) {
	h := fronttest.StartServer(t, fakecluster.New(t).N1, nil)
	for range 2 {
		daily, _ := certificate(t, testkey.Of("alice"))
		p := withCertificate(h, "alice", daily)
		p.Sees("#lobby alice> ")
		p.Types("\x04")
		p.Ends()
	}
	if got := h.Owner("alice"); got != testkey.ID("alice") {
		t.Errorf("alice is %s's", got)
	}
	small, err := rsa.GenerateKey(rand.Reader, 1024)
	h.Must(err)
	weak, err := ssh.NewSignerFromKey(small)
	h.Must(err)
	in, _ := certificate(t, weak)
	if c, err := ssh.Dial("tcp", h.Addr, testkey.ClientConfig("bob", ssh.PublicKeys(in))); err == nil {
		c.Close()
		t.Error("a short RSA key got in with a certificate")
	}
}

// knownByCertificate returns a certificate of a user's key. The cluster knows the user by the
// fingerprint of the certificate, and does not know the key.
func knownByCertificate(h *fronttest.Server, user string) (ssh.Signer, id.Fingerprint) {
	h.T.Helper()
	cert, print := certificate(h.T, testkey.Of(user))
	seat := h.World.N1.Open(print.Own(), print, func() {})
	if a, err := seat.Take(context.Background(), fake.Name(user)); err != nil || a.Code != fsm.OK {
		h.T.Fatal(a, err)
	}
	_, err := seat.Leave(context.Background(), fsm.LinkLost)
	h.Must(err)
	return cert, print
}

// Such a user was known by the fingerprint of the certificate, which changes with each renewal.
func TestUserOfACertificateKeepsTheName(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	day1, print := knownByCertificate(h, "alice")
	p := withCertificate(h, "alice", day1)
	p.Sees("#lobby alice> ")
	fakecluster.Until(t, "the key is hers", func() bool {
		var who id.Identity
		w.N1.View(func(st *fsm.State) { who, _ = st.Keys().Who(id.Fingerprint(testkey.ID("alice"))) })
		return who == print.Own()
	})
	p.Types("\x04")
	p.Ends()
	day2, _ := certificate(t, testkey.Of("alice"))
	for _, s := range []ssh.Signer{day2, testkey.Of("alice"), day1} {
		p := withCertificate(h, "alice", s)
		p.Sees("Welcome back, alice.")
		p.Sees("#lobby alice> ")
	}
	if got := w.State("alice"); got.Owner != print.Own() || got.State != lease.Held {
		t.Errorf("alice is %+v", got)
	}
}

func TestBannedKeyIsRefusedInAKnownCertificate(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	cert, _ := knownByCertificate(h, "mallory")
	w.OK(w.N1.Inc, fsm.Ban{What: ban.Out, Subject: string(testkey.ID("mallory"))})
	p := withCertificate(h, "mallory", cert)
	screen, _ := p.Out.Await(func(s string) bool { return strings.Contains(s, "You are banned") || strings.Contains(s, "mallory> ") })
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
	h := fronttest.StartServer(t, fakecluster.New(t).N1, nil)
	point := testkey.Of("alice").PublicKey().(ssh.CryptoPublicKey).CryptoPublicKey().(ed25519.PublicKey)
	pub, err := ssh.ParsePublicKey(ssh.Marshal(struct{ Type, Point, Application string }{ssh.KeyAlgoSKED25519, string(point), "ssh:"}))
	h.Must(err)
	c, err := ssh.Dial("tcp", h.Addr, testkey.ClientConfig("alice", ssh.PublicKeys(untouched{testkey.Of("alice"), pub})))
	h.Must(err)
	c.Close()
}

func TestTeamKeyIsFoundUnderTheNameOfAnotherUser(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	for _, c := range team("alice", "bob") {
		w.OK(w.N1.Inc, c)
	}
	for keys, want := range map[string]string{"alice": "alice", "k1 alice": "alice", "alice bob": "bob", "k1 alice bob": "bob"} {
		if got, err := logsIn(h, "SSH-2.0-OpenSSH_9.2p1", "bob", strings.Fields(keys)...); err != nil || got != testkey.ID(want) {
			t.Errorf("with %s the client is known as %s, %v; want %s", keys, got, err, want)
		}
	}
}

func TestListedCertificateKeepsItsAccess(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	day1, print := knownByCertificate(h, "alice")
	w.OK(w.N1.Inc, fsm.Allow{Identity: print.Own()})
	w.Set(setting.Allowlist, 1)
	withCertificate(h, "alice", day1).Sees("#lobby alice> ")
	fakecluster.Until(t, "the key is listed", func() (listed bool) {
		w.N1.View(func(st *fsm.State) { _, listed = st.Listing(aliceKey) })
		return listed
	})
	day2, _ := certificate(t, testkey.Of("alice"))
	for _, s := range []ssh.Signer{day1, day2} {
		withCertificate(h, "alice", s).Sees("#lobby alice> ")
	}
}
