package sshfront_test

import (
	"crypto/ed25519"
	"crypto/rand"
	"strings"
	"testing"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/sshfront/internal/authority"
	"moniker/sshfront/internal/fakecluster"
	"moniker/sshfront/internal/fronttest"
	"moniker/sshfront/internal/testkey"
	"moniker/sshfront/resume"
)

var companyCA = testkey.Signer("the company's CA")

func pairKey(name string) id.Fingerprint {
	return authority.Fingerprint(companyCA.PublicKey(), name+"@example.org")
}

// certifiedTeamCommands creates a team whose members also log in through companyCA.
func certifiedTeamCommands(names ...string) []fsm.Command {
	all := teamSetupCommands(names...)
	for _, name := range names {
		all = append(all, fsm.AssignKey{Who: testkey.ID(name), Key: pairKey(name)},
			fsm.Allow{Identity: pairKey(name).Own(), Note: authority.Note(companyCA.PublicKey(), name+"@example.org")})
	}
	return all
}

// certify returns a certificate of companyCA for alice that is valid for an hour, unless changes say otherwise.
func certify(t testing.TB, key ssh.Signer, changes ...func(*ssh.Certificate)) ssh.Signer {
	t.Helper()
	cert := &ssh.Certificate{
		Key: key.PublicKey(), CertType: ssh.UserCert, KeyId: "sso\n\x1b[2J7", Serial: 42,
		ValidPrincipals: []string{"staff", "alice@example.org"}, ValidBefore: uint64(time.Now().Add(time.Hour).Unix()),
	}
	for _, change := range changes {
		change(cert)
	}
	if err := cert.SignCert(rand.Reader, companyCA); err != nil {
		t.Fatal(err)
	}
	signer, err := ssh.NewCertSigner(cert, key)
	if err != nil {
		t.Fatal(err)
	}
	return signer
}

func expiredCertificate(c *ssh.Certificate) { c.ValidBefore = 86400 }

func useCertificate(changes ...func(*ssh.Certificate)) func(*fronttest.Fixture) {
	return func(s *fronttest.Fixture) {
		s.ApplyAdmin(certifiedTeamCommands("alice")...)
		s.Signer = certify(s, testkey.Signer("monday"), changes...)
	}
}

var (
	pairRemoved = restriction{
		logged: keyRemoved.logged, reason: keyRemoved.reason,
		prepare: useCertificate(), apply: adminAction(fsm.RevokeKey{Who: testkey.ID("alice"), Key: pairKey("alice")}),
	}
	certifiedUserBanned = restriction{logged: userBan.logged, reason: userBan.reason, prepare: useCertificate(), apply: userBan.apply}
)

func checkCertificateLogsInAndItsKeyDoesNot(s *fronttest.Fixture) {
	useCertificate()(s)
	s.PrepareClient(s.Interface, "ops").Do(fronttest.CanPost, "certified")
	s.AssertEqual("alice's messages", s.TextsPostedByAlice("ops"), []string{"certified"})
	s.AssertLogged(`certificate accepted: from=\S+ key=\S+ principal=alice@example.org id="[^\x1b\n]+7" serial=42 authority=`)
	s.Signer = testkey.Signer("monday")
	s.RunCommand("who").AssertExited(1, allowlistOn.reason)
}

func checkExpiredCertificateIsRefused(s *fronttest.Fixture) {
	restriction{
		logged: allowlistOn.logged, reason: "certificate expired at 1970-01-02 00:00:00 UTC",
		prepare: useCertificate(expiredCertificate), apply: adminAction(),
	}.checkNewClientIsRefused(s)
	s.AssertLogged(`certificate refused: .*certificate expired.* serial=42`)
}

func TestOnlyRunningSessionOutlivesItsCertificate(t *testing.T) {
	fronttest.WithFixture(t, func(s *fronttest.Fixture) {
		useCertificate(func(c *ssh.Certificate) { c.ValidBefore = uint64(time.Now().Unix()) + 30 })(s)
		shared := s.MustDial()
		v := s.Open(s.Interface, shared, "ops")
		s.Wait(time.Minute)
		if _, err := shared.NewSession(); err == nil || !strings.Contains(err.Error(), "expired") {
			t.Errorf("another session on the same connection: %v", err)
		}
		assertCommandOutput(v, "/key", `certificates for alice@example.org from SHA256:`)
		s.RunCommand("who").AssertExited(1, "expired")
	})
}

func TestNodeThatWasCutOffDoesNotRefuseNewlyListedAuthority(t *testing.T) {
	fronttest.WithFixture(t, func(s *fronttest.Fixture) {
		s.ApplyAdmin(teamSetupCommands("alice")...)
		s.Signer = certify(s, testkey.Signer("monday"))
		s.SetQuorum(false)
		v := s.RunCommand("who")
		s.SetQuorum(true)
		s.ApplyAdmin(fsm.AssignKey{Who: testkey.ID("alice"), Key: pairKey("alice")})
		s.WaitIdle()
		v.AssertExited(3, "Connect again")
	})
}

func TestCertificateChoosesAccount(t *testing.T) {
	both := func(c *ssh.Certificate) { c.ValidPrincipals = []string{"alice@example.org", "bob@example.org"} }
	unchanged := func(*ssh.Certificate) {}
	for _, c := range []struct {
		name, user, inner string
		change            func(*ssh.Certificate)
		author, refusal   string
	}{
		{"any user name", "ubuntu", "monday", unchanged, "alice", ""},
		{"another member's nickname", "bob", "monday", unchanged, "alice", ""},
		{"two accounts, the first", "alice", "monday", both, "alice", ""},
		{"two accounts, the second", "Bob", "monday", both, "bob", ""},
		{"two accounts, neither", "ubuntu", "monday", both, "", "fits several users"},
		{"an admitted inner key", "alice", "bob", unchanged, "bob", ""},
		{"an admitted inner key, expired", "bob", "bob", expiredCertificate, "bob", ""},
		{"the inner key of an unlisted user", "alice", "carol", unchanged, "alice", ""},
		{"a removed inner key", "alice", "phone", unchanged, "", "certificate for a new key.*was removed"},
		{"a banned inner key", "alice", "stolen", unchanged, "", "You are banned"},
		{"the second of expiry", "alice", "monday", func(c *ssh.Certificate) { c.ValidBefore = uint64(time.Now().Unix()) }, "", "expired"},
		{"the first valid second", "alice", "monday", func(c *ssh.Certificate) { c.ValidAfter = uint64(time.Now().Unix()) }, "alice", ""},
		{"too many principals", "alice", "monday", func(c *ssh.Certificate) {
			c.ValidPrincipals = strings.Fields(strings.Repeat("alice@example.org ", 257))
		}, "", "more than 256"},
	} {
		t.Run(c.name, func(t *testing.T) {
			fronttest.WithFixture(t, func(s *fronttest.Fixture) {
				s.ApplyAdmin(certifiedTeamCommands("alice", "bob")...)
				s.ApplyAdmin(fsm.AssignKey{Who: testkey.ID("alice"), Key: phoneKey}, fsm.RevokeKey{Who: testkey.ID("alice"), Key: phoneKey},
					fsm.Ban{What: ban.Out, Subject: string(testkey.ID("stolen"))})
				s.User, s.Signer = c.user, certify(s, testkey.Signer(c.inner), c.change)
				v := s.RunCommand("send ops hello")
				if c.refusal != "" {
					v.AssertExited(1, c.refusal)
					return
				}
				v.AssertExited(0, "")
				authors := fronttest.JoinFunc(s.InMemoryMessages("ops"), func(m history.Message) string { return m.Nick })
				s.AssertEqual("the author", authors, c.author)
			})
		})
	}
}

func TestOnlyLoginThroughAuthorityLearnsItsAccount(t *testing.T) {
	fronttest.WithFixture(t, func(s *fronttest.Fixture) {
		s.ApplyAdmin(certifiedTeamCommands("alice")...)
		for inner, want := range map[string]id.Identity{"monday": testkey.ID("alice"), "alice": ""} {
			s.Signer = certify(s, testkey.Signer(inner))
			ok, account, err := s.MustDial().SendRequest(resume.AccountRequest, true, nil)
			if err != nil || ok != (want != "") || id.Identity(account) != want {
				t.Errorf("with the key %s: %v, %q, %v", inner, ok, account, err)
			}
		}
	})
}

func TestOnlyCertificateWaivesTouchOfSecurityKey(t *testing.T) {
	fronttest.WithFixture(t, func(s *fronttest.Fixture) {
		s.ApplyAdmin(certifiedTeamCommands("alice")...)
		point := testkey.Signer("monday").PublicKey().(ssh.CryptoPublicKey).CryptoPublicKey().(ed25519.PublicKey)
		pub, err := ssh.ParsePublicKey(ssh.Marshal(struct{ Type, Point, Application string }{ssh.KeyAlgoSKED25519, string(point), "ssh:"}))
		s.Must(err)
		untouched := noTouchSigner{testkey.Signer("monday"), pub}
		s.Signer = certify(s, untouched)
		if c, err := s.Dial(); err == nil {
			c.Close()
			t.Error("the key got in without a touch")
		}
		s.Signer = certify(s, untouched, func(c *ssh.Certificate) { c.Extensions = map[string]string{"no-touch-required": ""} })
		s.RunCommand("who").AssertExited(0, "")
	})
}

func TestServerSelectsValidCertificateInAnyOrder(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	for _, c := range certifiedTeamCommands("alice") {
		w.MustApply(w.N1.Inc, c)
	}
	bare := testkey.Signer("monday")
	old, renewed := certify(t, bare, expiredCertificate), certify(t, bare)
	for i, order := range [][]ssh.Signer{{bare, old, renewed}, {old, bare, renewed}, {renewed, old, bare}} {
		if got, err := logInWithSigners(h, "SSH-2.0-OpenSSH_9.2p1", "alice", order); err != nil || got != pairKey("alice").Own() {
			t.Errorf("order %d: the client is known as %s, %v", i, got, err)
		}
	}
}
