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
	"testing/synctest"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/crypto/ssh"

	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/setting"
	"moniker/sshfront"
	"moniker/sshfront/chat/host"
	"moniker/sshfront/chat/pubkey"
	"moniker/test/support/fake"
	"moniker/test/support/fakecluster"
	"moniker/test/support/fronttest"
	"moniker/test/support/rig"
	"moniker/test/support/testkey"
)

// logInWithKeys connects with the given client version and offers the keys in order. It returns the identity that the
// server selected.
func logInWithKeys(h *fronttest.Server, version, user string, keys ...string) (id.Identity, error) {
	h.T.Helper()
	var signers []ssh.Signer
	for _, keyName := range keys {
		signers = append(signers, testkey.Signer(keyName))
	}
	return logInWithSigners(h, version, user, signers)
}

func logInWithSigners(h *fronttest.Server, version, user string, signers []ssh.Signer) (id.Identity, error) {
	h.T.Helper()
	// Like OpenSSH, the client starts with the next key after each partial success.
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
	fakecluster.WaitUntil(h.T, "open", func() bool {
		who = h.Srv.IdentityForAddr(c.LocalAddr())
		return who != ""
	})
	return who, nil
}

func TestServerSelectsAgentKeyThatOwnsNickname(t *testing.T) {
	const openSSH, other = "SSH-2.0-OpenSSH_9.2p1", "SSH-2.0-Go"
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	h.LogInToLobby("alice")
	w.MustApply(w.N1.Inc, fsm.AddOperator{Identity: testkey.ID("root")})
	for _, c := range []struct {
		version, user string
		keys          []string
		want          string
	}{
		{openSSH, "alice", []string{"k1", "k2", "alice", "k3"}, "alice"},
		{openSSH, "ALICE", []string{"k1", "alice"}, "alice"},
		{openSSH, "alice", []string{"alice", "k1"}, "alice"},
		{openSSH, "alice", []string{"k1", "k2"}, "k1"},     // neither key owns the nickname, so the user is asked for another nickname
		{openSSH, "bob", []string{"k1", "alice"}, "k1"},    // the nickname is free
		{openSSH, "a b", []string{"k1", "alice"}, "k1"},    // the nickname is invalid
		{openSSH, "alice", []string{"root", "k1"}, "root"}, // an operator's key is accepted for any nickname
		{openSSH, "alice", []string{"k1", "root"}, "root"},
		{openSSH, "alice", []string{"root", "alice"}, "alice"}, // but it does not displace the nickname's owner
		{other, "alice", []string{"k1", "alice"}, "k1"},        // an unknown client might abort after a partial success
	} {
		if got, err := logInWithKeys(h, c.version, c.user, c.keys...); err != nil || got != testkey.ID(c.want) {
			t.Errorf("%s of %v with %s: %s, %v; want %s", c.user, c.keys, c.version, got, err, c.want)
		}
	}
}

func TestServerSelectsAgentKeyThatIsAllowedToLogIn(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	h.LogInToLobby("alice")
	w.MustApply(w.N1.Inc, fsm.Allow{Identity: testkey.ID("alice")})
	w.MustApply(w.N1.Inc, fsm.SetKept{Key: "alice", Keep: true})
	for _, only := range []setting.Name{setting.Allowlist, setting.Registered} {
		w.MustApply(w.N1.Inc, fsm.SetSetting{Name: only, Value: 1})
		if got, err := logInWithKeys(h, "SSH-2.0-OpenSSH_9.2p1", "free", "k1", "alice"); err != nil || got != testkey.ID("alice") {
			t.Errorf("with %s the client is known as %s, %v", only, got, err)
		}
		w.MustApply(w.N1.Inc, fsm.SetSetting{Name: only})
	}
}

// newCertSigner wraps a key in a new certificate, and returns the certificate's signer and fingerprint.
func newCertSigner(t testing.TB, s ssh.Signer) (ssh.Signer, id.Fingerprint) {
	t.Helper()
	cert := &ssh.Certificate{Key: s.PublicKey(), CertType: ssh.UserCert, ValidBefore: ssh.CertTimeInfinity}
	if err := rig.SignCertificate(cert, fronttest.CompanyCA()); err != nil {
		t.Fatal(err)
	}
	with, err := ssh.NewCertSigner(cert, s)
	if err != nil {
		t.Fatal(err)
	}
	return with, id.Fingerprint(ssh.FingerprintSHA256(cert))
}

func openTerminalWithSigner(h *fronttest.Server, user string, s ssh.Signer) *fronttest.User {
	h.T.Helper()
	c := h.DialWithConfig(testkey.ClientConfig(user, ssh.PublicKeys(s)))
	return h.OpenShell(c, true, 80, 24)
}

func TestCertificateIsTreatedAsUnderlyingKey(t *testing.T) {
	h := fronttest.StartServer(t, fakecluster.New(t).N1, nil)
	for range 2 {
		daily, _ := newCertSigner(t, testkey.Signer("alice"))
		p := openTerminalWithSigner(h, "alice", daily)
		p.WaitForText("#lobby alice> ")
		p.Type("\x04")
		p.WaitExit()
	}
	if got := h.Owner("alice"); got != testkey.ID("alice") {
		t.Errorf("alice is %s's", got)
	}
	small, err := rsa.GenerateKey(rand.Reader, 1024)
	h.Must(err)
	weak, err := ssh.NewSignerFromKey(small)
	h.Must(err)
	in, _ := newCertSigner(t, weak)
	if c, err := ssh.Dial("tcp", h.Addr, testkey.ClientConfig("bob", ssh.PublicKeys(in))); err == nil {
		c.Close()
		t.Error("a short RSA key got in with a certificate")
	}
}

func TestPostQuantumKeyAndItsCertificatesLogIn(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	key, authority := rig.PostQuantumKey("alice"), rig.PostQuantumKey("authority")
	plain, pair := pubkey.Of(key.PublicKey()).Print, pubkey.PairFingerprint(authority.PublicKey(), "alice")
	commands := fronttest.CertifiedTeamCommands("alice")
	for _, listed := range []id.Fingerprint{plain, pair} {
		commands = append(commands, fsm.AssignKey{Who: testkey.ID("alice"), Key: listed}, fsm.Allow{Identity: listed.Own()})
	}
	for _, c := range commands {
		w.MustApply(w.N1.Inc, c)
	}
	daily := rig.PostQuantumKey("monday")
	cert := &ssh.Certificate{Key: daily.PublicKey(), CertType: ssh.UserCert, ValidPrincipals: []string{"alice"}, ValidBefore: ssh.CertTimeInfinity}
	h.Must(rig.SignCertificate(cert, authority))
	certified, err := ssh.NewCertSigner(cert, daily)
	h.Must(err)
	for want, signer := range map[id.Fingerprint]ssh.Signer{plain: key, pair: certified, fronttest.PairKey("alice"): fronttest.Certify(t, daily)} {
		if got, err := logInWithSigners(h, "SSH-2.0-OpenSSH_10.7", "alice", []ssh.Signer{signer}); err != nil || got != want.Own() {
			t.Errorf("%s is known as %s, want %s: %v", signer.PublicKey().Type(), got, want, err)
		}
	}
}

func TestNewPostQuantumKeyDoesNotDisplaceOlderKey(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	h.LogInToLobby("alice")
	h.LogInToLobby("bob")
	signers := map[string]ssh.Signer{"alice": testkey.Signer("alice"), "stranger": testkey.Signer("stranger")}
	for _, name := range []string{"new", "newer", "used", "operator"} {
		signers[name] = rig.PostQuantumKey(name)
	}
	signers["certified"], _ = newCertSigner(t, signers["new"])
	identity := func(name string) id.Identity { return pubkey.Of(signers[name].PublicKey()).Print.Own() }
	openTerminalWithSigner(h, "carol", signers["used"]).WaitForText("#lobby carol> ")
	w.MustApply(w.N1.Inc, fsm.AddOperator{Identity: identity("operator")})
	expect := func(want, user string, keys ...string) {
		t.Helper()
		var offered []ssh.Signer
		for _, name := range keys {
			offered = append(offered, signers[name])
		}
		if got, err := logInWithSigners(h, "SSH-2.0-OpenSSH_10.7", user, offered); err != nil || got != identity(want) {
			t.Errorf("%s with the keys %v is known as %s, want the key %s: %v", user, keys, got, want, err)
		}
	}
	for _, user := range []string{"alice", "free", "bob"} {
		expect("alice", user, "new", "alice")
		expect("alice", user, "certified", "alice")
		expect("alice", user, "new", "newer", "alice")
		expect("new", user, "new")
	}
	expect("operator", "free", "operator", "alice")
	expect("operator", "bob", "operator", "alice")
	expect("used", "free", "used", "alice")
	expect("used", "free", "new", "used")

	h.LogInToLobby("job")
	signers["removed"] = testkey.Signer("job")
	job := identity("removed")
	w.MustApply(w.N1.Inc, fsm.AssignKey{Who: job, Key: testkey.ID("spare").First()})
	w.MustApply(w.N1.Inc, fsm.RevokeKey{Who: job, Key: job.First()})
	expect("removed", "job", "new", "removed", "alice") // the session then refuses the key
	expect("removed", "free", "new", "removed")
	expect("removed", "free", "removed", "new")

	w.MustApply(w.N1.Inc, fsm.Allow{Identity: identity("alice")})
	w.MustApply(w.N1.Inc, fsm.Allow{Identity: identity("new")})
	w.MustApply(w.N1.Inc, fsm.SetSetting{Name: setting.Allowlist, Value: 1})
	expect("alice", "free", "new", "alice")
	expect("new", "free", "new", "stranger")
	expect("new", "free", "newer", "new")
	expect("new", "free", "stranger", "new")
	expect("stranger", "bob", "stranger", "alice") // as for a job whose key is no longer listed
	expect("operator", "bob", "stranger", "operator")
}

// registerByCertificate creates a certificate for a user's key and claims the user's nickname under the certificate's
// fingerprint. The cluster does not learn the underlying key.
func registerByCertificate(h *fronttest.Server, user string) (ssh.Signer, id.Fingerprint) {
	h.T.Helper()
	cert, fingerprint := newCertSigner(h.T, testkey.Signer(user))
	seat := h.Cluster.N1.Open(fingerprint.Own(), fingerprint, func() {})
	if a, err := seat.Claim(context.Background(), fake.Name(user)); err != nil || a.Code != fsm.OK {
		h.T.Fatal(a, err)
	}
	_, err := seat.Leave(context.Background(), fsm.LinkLost)
	h.Must(err)
	return cert, fingerprint
}

// The cluster initially identifies the user by the certificate's fingerprint, which changes with each renewal.
func TestUserKeepsNicknameAfterCertificateRenewal(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	day1, fingerprint := registerByCertificate(h, "alice")
	p := openTerminalWithSigner(h, "alice", day1)
	p.WaitForText("#lobby alice> ")
	fakecluster.WaitUntil(t, "the key is hers", func() bool {
		var who id.Identity
		w.N1.View(func(st *fsm.State) { who, _ = st.Keys().Who(id.Fingerprint(testkey.ID("alice"))) })
		return who == fingerprint.Own()
	})
	p.Type("\x04")
	p.WaitExit()
	day2, _ := newCertSigner(t, testkey.Signer("alice"))
	for _, s := range []ssh.Signer{day2, testkey.Signer("alice"), day1} {
		p := openTerminalWithSigner(h, "alice", s)
		p.WaitForText("Welcome back, alice.")
		p.WaitForText("#lobby alice> ")
	}
	if got := w.NickStatus("alice"); got.Owner != fingerprint.Own() || got.State != lease.Held {
		t.Errorf("alice is %+v", got)
	}
}

func TestKnownCertificateIsRefusedIfItsKeyIsBanned(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	cert, _ := registerByCertificate(h, "mallory")
	w.MustApply(w.N1.Inc, fsm.Ban{What: ban.Out, Subject: string(testkey.ID("mallory"))})
	p := openTerminalWithSigner(h, "mallory", cert)
	screen, _ := p.Out.Await(func(s string) bool { return strings.Contains(s, "You are banned") || strings.Contains(s, "mallory> ") })
	if !strings.Contains(screen, "You are banned") || strings.Contains(screen, "mallory> ") {
		t.Errorf("mallory was shown\n%s", screen)
	}
}

// securityKey signs as a security key does (see OpenSSH's PROTOCOL.u2f).
type securityKey struct {
	ssh.Signer
	pub   ssh.PublicKey
	flags byte
}

// The flags of a securityKey.
const (
	untouched byte = 0
	touched   byte = 1
)

func newSecurityKey(t testing.TB, flags byte) securityKey {
	t.Helper()
	signer := testkey.Signer("token")
	point := signer.PublicKey().(ssh.CryptoPublicKey).CryptoPublicKey().(ed25519.PublicKey)
	pub, err := ssh.ParsePublicKey(ssh.Marshal(struct{ Type, Point, Application string }{ssh.KeyAlgoSKED25519, string(point), "ssh:"}))
	if err != nil {
		t.Fatal(err)
	}
	return securityKey{signer, pub, flags}
}

func (s securityKey) PublicKey() ssh.PublicKey { return s.pub }

func (s securityKey) Sign(random io.Reader, data []byte) (*ssh.Signature, error) {
	application, message, flagsAndCounter := sha256.Sum256([]byte("ssh:")), sha256.Sum256(data), []byte{s.flags, 0, 0, 0, 0}
	sig, err := s.Signer.Sign(random, slices.Concat(application[:], flagsAndCounter, message[:]))
	if err != nil {
		return nil, err
	}
	return &ssh.Signature{Format: s.pub.Type(), Blob: sig.Blob, Rest: flagsAndCounter}, nil
}

func waiveTouch(c *ssh.Certificate) { c.Extensions = map[string]string{"no-touch-required": ""} }

func TestListedSecurityKeyNeedsTouchUnlessListedAuthorityWaivesIt(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	withTouch, without := newSecurityKey(t, touched), newSecurityKey(t, untouched)
	key := id.Fingerprint(ssh.FingerprintSHA256(without.pub))
	for _, c := range append(fronttest.CertifiedTeamCommands("alice", "bob"), fsm.AssignKey{Who: testkey.ID("alice"), Key: key}, fsm.Allow{Identity: key.Own()}) {
		w.MustApply(w.N1.Inc, c)
	}
	principal := func(name string) func(*ssh.Certificate) {
		return func(c *ssh.Certificate) { c.ValidPrincipals = []string{name} }
	}
	forged := fronttest.Certify(t, without)
	waiveTouch(forged.PublicKey().(*ssh.Certificate))
	for name, c := range map[string]struct {
		offered  []ssh.Signer
		admitted bool
	}{
		"touched":                   {[]ssh.Signer{withTouch}, true},
		"untouched":                 {[]ssh.Signer{without}, false},
		"no waiver":                 {[]ssh.Signer{fronttest.Certify(t, without)}, false},
		"a valid waiver":            {[]ssh.Signer{fronttest.Certify(t, without, waiveTouch)}, true},
		"a forged waiver":           {[]ssh.Signer{forged}, false},
		"an expired waiver":         {[]ssh.Signer{fronttest.Certify(t, without, waiveTouch, fronttest.ExpireCertificate)}, false},
		"an unlisted waiver":        {[]ssh.Signer{fronttest.Certify(t, without, waiveTouch, principal("eve"))}, false},
		"another user's waiver":     {[]ssh.Signer{fronttest.Certify(t, without, waiveTouch, principal("bob@example.org"))}, false},
		"touched, after a bad one":  {[]ssh.Signer{forged, withTouch}, true},
		"a waiver for another type": {[]ssh.Signer{fronttest.Certify(t, testkey.Signer("alice"), waiveTouch, principal("eve"))}, true},
	} {
		client, err := ssh.Dial("tcp", h.Addr, testkey.ClientConfig("alice", ssh.PublicKeys(c.offered...)))
		if err == nil {
			client.Close()
		}
		if (err == nil) != c.admitted {
			t.Errorf("%s: the login returns %v", name, err)
		}
	}
}

func TestServerPrefersTeamMembersKeyOverUnknownKey(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	for _, c := range fronttest.TeamCommands("alice", "bob") {
		w.MustApply(w.N1.Inc, c)
	}
	for keys, want := range map[string]string{"alice": "alice", "k1 alice": "alice", "alice bob": "bob", "k1 alice bob": "bob"} {
		if got, err := logInWithKeys(h, "SSH-2.0-OpenSSH_9.2p1", "bob", strings.Fields(keys)...); err != nil || got != testkey.ID(want) {
			t.Errorf("with %s the client is known as %s, %v; want %s", keys, got, err, want)
		}
	}
}

func TestAllowlistedCertificateKeepsAccessAfterRenewal(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	day1, fingerprint := registerByCertificate(h, "alice")
	w.MustApply(w.N1.Inc, fsm.Allow{Identity: fingerprint.Own()})
	w.Set(setting.Allowlist, 1)
	openTerminalWithSigner(h, "alice", day1).WaitForText("#lobby alice> ")
	fakecluster.WaitUntil(t, "the key is listed", func() (listed bool) {
		w.N1.View(func(st *fsm.State) { _, listed = st.Listing(testkey.ID("alice").First()) })
		return listed
	})
	day2, _ := newCertSigner(t, testkey.Signer("alice"))
	for _, s := range []ssh.Signer{day1, day2} {
		openTerminalWithSigner(h, "alice", s).WaitForText("#lobby alice> ")
	}
}

func TestOnlyCertificateWaivesTouchOfSecurityKey(t *testing.T) {
	fronttest.WithFixture(t, func(s *fronttest.Fixture) {
		s.ApplyAdmin(fronttest.CertifiedTeamCommands("alice")...)
		key := newSecurityKey(t, untouched)
		s.Signer = fronttest.Certify(s, key)
		if c, err := s.Dial(); err == nil {
			c.Close()
			t.Error("the key got in without a touch")
		}
		s.Signer = fronttest.Certify(s, key, waiveTouch)
		s.RunCommand("who").AssertExited(0, "")
	})
}

func TestServerSelectsValidCertificateInAnyOrder(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	for _, c := range fronttest.CertifiedTeamCommands("alice") {
		w.MustApply(w.N1.Inc, c)
	}
	bare := testkey.Signer("monday")
	old, renewed := fronttest.Certify(t, bare, fronttest.ExpireCertificate), fronttest.Certify(t, bare)
	for i, order := range [][]ssh.Signer{{bare, old, renewed}, {old, bare, renewed}, {renewed, old, bare}} {
		if got, err := logInWithSigners(h, "SSH-2.0-OpenSSH_9.2p1", "alice", order); err != nil || got != fronttest.PairKey("alice").Own() {
			t.Errorf("order %d: the client is known as %s, %v", i, got, err)
		}
	}
}

func TestClosedServerLetsLibraryTryItsOtherKeys(t *testing.T) {
	w := fakecluster.New(t)
	alice, removed := testkey.ID("alice"), testkey.ID("removed").First()
	commands := append(fronttest.TeamCommands("alice"),
		fsm.AddOperator{Identity: alice},
		fsm.AssignKey{Who: alice, Key: removed},
		fsm.RetireKey{Who: alice, Key: removed})
	for _, c := range commands {
		w.MustApply(w.N1.Inc, c)
	}
	for name, c := range map[string]struct {
		standing      host.HealthState
		version, want string
	}{
		"a serving node":          {host.Serving, "SSH-2.0-Go", "alice"},
		"a node without a leader": {host.ReadOnly, "SSH-2.0-Go", "alice"},
		"a starting node":         {host.Starting, "SSH-2.0-Go", "other"},             // the session then asks it to connect again
		"paramiko":                {host.Serving, "SSH-2.0-paramiko_2.12.0", "other"}, // the session then explains the allowlist
	} {
		h := fronttest.StartServer(t, w.N1, func(config *sshfront.Config) {
			config.Health = func() host.Health { return host.Health{State: c.standing} }
		})
		if got, err := logInWithKeys(h, c.version, "alice", "other", "removed", "alice"); err != nil || got != testkey.ID(c.want) {
			t.Errorf("%s: logged in as %s, want %s: %v", name, got, c.want, err)
		}
	}
}

func TestLibraryWithoutListedKeyLearnsWhy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, log := fakecluster.New(t), new(fake.Tape)
		w.Set(setting.Allowlist, 1)
		w.Set(setting.Guests, 1)
		h := fronttest.StartServer(t, w.N1, func(c *sshfront.Config) { c.Logger = hclog.New(&hclog.LoggerOptions{Output: log}) })
		var banner, instruction string
		config := testkey.Login("eve", "eve")
		config.ClientVersion = "SSH-2.0-Go"
		config.BannerCallback = func(text string) error {
			banner += text
			return nil
		}
		config.Auth = append(config.Auth, ssh.KeyboardInteractive(func(_, text string, _ []string, _ []bool) ([]string, error) {
			instruction = text
			return nil, nil
		}))
		nc, err := h.Connect()
		h.Must(err)
		if _, err := testkey.Handshake(nc, config); err == nil {
			t.Fatal("eve has logged in")
		}
		synctest.Wait()
		key := string(testkey.ID("eve"))
		if !strings.Contains(banner, "your key is not on it: "+key) || instruction != banner {
			t.Errorf("the banner is %q, and the instruction %q", banner, instruction)
		}
		if text := log.String(); !strings.Contains(text, "turned away") || !strings.Contains(text, key) || strings.Contains(text, "handshake") {
			t.Errorf("the log has %s", text)
		}
	})
}
