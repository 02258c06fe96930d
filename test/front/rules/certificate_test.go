package rules

import (
	"strings"
	"testing"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/setting"
	"moniker/sshfront/terminal/resume"
	"moniker/test/support/fronttest"
	"moniker/test/support/testkey"
)

func useCertificate(changes ...func(*ssh.Certificate)) func(*fronttest.Fixture) {
	return func(s *fronttest.Fixture) {
		s.ApplyAdmin(fronttest.CertifiedTeamCommands("alice")...)
		s.Signer = fronttest.Certify(s, testkey.Signer("monday"), changes...)
	}
}

var (
	pairRemoved = restriction{
		logged: keyRemoved.logged, reason: keyRemoved.reason,
		prepare: useCertificate(), apply: adminAction(fsm.RevokeKey{Who: testkey.ID("alice"), Key: fronttest.PairKey("alice")}),
	}
	pairDisowned = restriction{
		logged: keyMoved.logged, reason: keyMoved.reason + "|" + allowlistOn.reason,
		prepare: useCertificate(), apply: adminAction(fsm.DisownKey{Who: testkey.ID("alice"), Key: fronttest.PairKey("alice")}),
	}
	certifiedUserBanned = restriction{logged: userBan.logged, reason: userBan.reason, prepare: useCertificate(), apply: userBan.apply}
	certifiedKeyRevoked = restriction{
		logged: keyRemoved.logged, reason: "key in your certificate is locked out. Get a certificate for a new key",
		prepare: certifyRetiredKey, apply: keyRemoved.apply,
	}
)

// certifyRetiredKey moves alice from her plain key to certificates for that key.
func certifyRetiredKey(s *fronttest.Fixture) {
	s.ApplyAdmin(fronttest.CertifiedTeamCommands("alice")...)
	s.ApplyAdmin(fsm.RetireKey{Who: testkey.ID("alice"), Key: aliceKey})
	s.Signer = fronttest.Certify(s, testkey.Signer("alice"))
}

func TestRefusalWithoutCertificateAdvisesToRenewIt(t *testing.T) {
	fronttest.WithFixture(t, func(s *fronttest.Fixture) {
		certifyRetiredKey(s)
		for _, key := range []string{"alice", "personal"} {
			s.Signer = testkey.Signer(key)
			s.RunCommand("who").AssertExited(1, "certificate, renew it")
		}
	})
}

func TestRefusalOfRevokedKeyAsksForCertificateForNewKey(t *testing.T) {
	fronttest.WithFixture(t, func(s *fronttest.Fixture) {
		s.ApplyAdmin(fronttest.CertifiedTeamCommands("alice")...)
		keyRemoved.apply(s)
		for _, v := range []*fronttest.Client{s.RunCommand("who"), s.TryOpen("ops")} {
			v.AssertExited(1, "key was removed.*certificate, get one for a new key")
			v.AssertNotShown("renew")
		}
	})
}

func TestTerminalLearnsThatKeyInCertificateIsOutEvenOnOpenServer(t *testing.T) {
	fronttest.WithFixture(t, func(s *fronttest.Fixture) {
		s.ApplyAdmin(fronttest.CertifiedTeamCommands("alice")...)
		keyRemoved.apply(s)
		s.Signer = fronttest.Certify(s, testkey.Signer("alice"))
		s.TryOpen("ops").AssertExited(1, certifiedKeyRevoked.reason)
		s.ApplyAdmin(fronttest.SettingCommand(setting.Allowlist, 0))
		s.TryOpen("ops").AssertShown(certifiedKeyRevoked.reason)
	})
}

func TestUserFindsAndRevokesRetiredKey(t *testing.T) {
	fronttest.WithFixture(t, func(s *fronttest.Fixture) {
		certifyRetiredKey(s)
		lost := s.Signer
		s.Signer = fronttest.Certify(s, testkey.Signer("new laptop"))
		v := s.Open(s.Interface, s.MustDial(), "ops")
		assertCommandOutput(v, "/key", "removed by a team sync")
		assertCommandOutput(v, "/key remove "+string(fronttest.PairKey("alice")), "your only key")
		assertCommandOutput(v, "/key remove "+string(aliceKey), "can no longer log in")
		s.Signer = lost
		s.RunCommand("who").AssertExited(1, "certificate for a new key")
	})
}

func TestForgedCertificateIsRefused(t *testing.T) {
	fronttest.WithFixture(t, func(s *fronttest.Fixture) {
		useCertificate(func(c *ssh.Certificate) { c.ValidPrincipals = []string{"mallory@example.org"} })(s)
		s.Signer.PublicKey().(*ssh.Certificate).ValidPrincipals[0] = "alice@example.org"
		s.RunCommand("who").AssertExited(1, "signature of your certificate is not valid")
	})
}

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
		prepare: useCertificate(fronttest.ExpireCertificate), apply: adminAction(),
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
		s.ApplyAdmin(fronttest.TeamCommands("alice")...)
		s.Signer = fronttest.Certify(s, testkey.Signer("monday"))
		s.SetQuorum(false)
		v := s.RunCommand("who")
		s.SetQuorum(true)
		s.ApplyAdmin(fsm.AssignKey{Who: testkey.ID("alice"), Key: fronttest.PairKey("alice")})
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
		{"an admitted inner key, expired", "bob", "bob", fronttest.ExpireCertificate, "bob", ""},
		{"the inner key of an unlisted user", "alice", "carol", unchanged, "alice", ""},
		{"a removed inner key", "alice", "phone", unchanged, "", "certificate for a new key.*was removed"},
		{"a banned inner key", "alice", "stolen", unchanged, "", "You are banned"},
		{"the second of expiry", "alice", "monday", func(c *ssh.Certificate) { c.ValidBefore = uint64(time.Now().Unix()) }, "", "expired"},
		{"the first valid second", "alice", "monday", func(c *ssh.Certificate) { c.ValidAfter = uint64(time.Now().Unix()) }, "alice", ""},
		{"an empty first principal", "alice", "monday", func(c *ssh.Certificate) { c.ValidPrincipals[0] = "" }, "alice", ""},
		{"too many principals", "alice", "monday", func(c *ssh.Certificate) {
			c.ValidPrincipals = strings.Fields(strings.Repeat("alice@example.org ", 257))
		}, "", "more than 256"},
	} {
		t.Run(c.name, func(t *testing.T) {
			fronttest.WithFixture(t, func(s *fronttest.Fixture) {
				s.ApplyAdmin(fronttest.CertifiedTeamCommands("alice", "bob")...)
				s.ApplyAdmin(fsm.AssignKey{Who: testkey.ID("alice"), Key: phoneKey}, fsm.RevokeKey{Who: testkey.ID("alice"), Key: phoneKey},
					fsm.Ban{What: ban.Out, Subject: string(testkey.ID("stolen"))})
				s.User, s.Signer = c.user, fronttest.Certify(s, testkey.Signer(c.inner), c.change)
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
		s.ApplyAdmin(fronttest.CertifiedTeamCommands("alice")...)
		for inner, want := range map[string]id.Identity{"monday": testkey.ID("alice"), "alice": ""} {
			s.Signer = fronttest.Certify(s, testkey.Signer(inner))
			ok, account, err := s.MustDial().SendRequest(resume.AccountRequest, true, nil)
			if err != nil || ok != (want != "") || id.Identity(account) != want {
				t.Errorf("with the key %s: %v, %q, %v", inner, ok, account, err)
			}
		}
	})
}
