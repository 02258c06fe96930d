package sshclient

import (
	"cmp"
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/agent"

	"moniker/sshfront/terminal/resume"
	"moniker/test/support/long"
	"moniker/test/support/rig"
)

// fakeTeam maps "AUTHORITY PRINCIPAL", or the name of a plain key, to a user.
type fakeTeam map[string]string

var company = fakeTeam{"old alice@": "alice", "new alice@": "alice", "new 1001": "alice", "old admin@": "admin"}

// configure makes a server choose between keys as a node does. A first key that is not admitted gets a partial
// success, and counts only if no other key is admitted.
func (team fakeTeam) configure(conf *ssh.ServerConfig) {
	identify := func(_ ssh.ConnMetadata, key ssh.PublicKey) (*ssh.Permissions, error) {
		user, account := team[keyName(underlyingKey(key))], ""
		if cert, ok := key.(*ssh.Certificate); ok && user == "" && cert.ValidBefore > uint64(time.Now().Unix()) {
			for _, principal := range cert.ValidPrincipals {
				account = cmp.Or(account, team[cert.KeyId+" "+principal])
			}
		}
		return &ssh.Permissions{Extensions: map[string]string{"key": keyName(key), "user": user + account, "account": account}}, nil
	}
	conf.PublicKeyCallback = identify
	conf.VerifiedPublicKeyCallback = func(_ ssh.ConnMetadata, _ ssh.PublicKey, first *ssh.Permissions, _ string) (*ssh.Permissions, error) {
		if first.Extensions["user"] != "" {
			return first, nil
		}
		return nil, &ssh.PartialSuccessError{Next: ssh.ServerAuthCallbacks{
			PublicKeyCallback: func(m ssh.ConnMetadata, key ssh.PublicKey) (*ssh.Permissions, error) {
				if p, _ := identify(m, key); p.Extensions["user"] != "" {
					return p, nil
				}
				return nil, errors.New("not admitted")
			},
			KeyboardInteractiveCallback: func(ssh.ConnMetadata, ssh.KeyboardInteractiveChallenge) (*ssh.Permissions, error) { return first, nil },
		}}
	}
}

// certificateUser is a client with a key file and an agent.
type certificateUser struct {
	*testing.T
	dir    string
	agent  agent.Agent
	host   *host
	node   *fakeNode
	dialer *Dialer
}

func newCertificateUser(t *testing.T) *certificateUser {
	socket, keys := startAgent(t)
	u := &certificateUser{T: t, dir: t.TempDir(), agent: keys}
	u.host = &host{label: "n1", name: "127.0.0.1", user: "alice", agent: socket, keys: []string{u.dir + "/id"},
		userFiles: []string{u.dir + "/known_hosts"}, config: config{"stricthostkeychecking": {"accept-new"}}}
	u.replaceNode(fakeNode{team: company})
	var err error
	u.dialer, err = (&Nodes{hosts: []*host{u.host}}).Dialer(&fakePrompter{answers: []string{"secret"}})
	must(t, err)
	return u
}

func (u *certificateUser) replaceNode(n fakeNode) {
	n.key = "host"
	u.node = n.start(u.T)
	u.host.port = u.node.port
}

// issue returns a certificate that expires after the given number of hours.
func (u *certificateUser) issue(key, authority string, hours time.Duration, principals ...string) *ssh.Certificate {
	cert := &ssh.Certificate{Key: testPublicKey(key), CertType: ssh.UserCert, KeyId: authority, ValidPrincipals: principals,
		ValidBefore: uint64(time.Now().Add(hours * time.Hour).Unix())}
	must(u.T, rig.SignCertificate(cert, rig.Key(authority)))
	return cert
}

func (u *certificateUser) saveKey(name, passphrase string) {
	writeFile(u.T, u.dir, "id", privateKeyPEM(u.T, name, passphrase))
}

func (u *certificateUser) save(cert *ssh.Certificate) {
	writeFile(u.T, u.dir, "id-cert.pub", formatKey(cert))
}

func (u *certificateUser) addToAgent(cert *ssh.Certificate) {
	must(u.T, u.agent.Add(agent.AddedKey{PrivateKey: rig.PrivateKey(keyName(cert.Key)), Certificate: cert}))
}

func (u *certificateUser) wantLogin(want string) {
	u.Helper()
	conn, err := u.dialer.Dial(u.Context(), "n1")
	must(u.T, err)
	_, got, _ := conn.SendRequest("whoami", true, nil)
	conn.Close()
	u.dialer.Wait()
	if !u.dialer.prompter.firstLoginDone.Load() {
		u.dialer.Settle("n1")
	}
	if string(got) != want {
		u.Fatalf("logged in as %q, want %q", got, want)
	}
}

func (u *certificateUser) wantRetryableError(want string) error {
	u.Helper()
	_, err := u.dialer.Dial(u.Context(), "n1")
	if err == nil || isRefusal(err) || !strings.Contains(err.Error(), want) {
		u.Fatalf("got %v, want a retryable error with %q", err, want)
	}
	u.dialer.Wait()
	return err
}

func TestReconnectReadsKeyAndCertificateReplacedInEitherOrder(t *testing.T) {
	u := newCertificateUser(t)
	u.saveKey("a", "")
	u.save(u.issue("a", "old", 1, "alice@"))
	u.wantLogin("alice with the certificate of a")
	u.saveKey("b", "")
	u.wantRetryableError("is missing")
	u.save(u.issue("b", "old", 1, "staff", "alice@"))
	u.wantLogin("alice with the certificate of b")
	u.save(u.issue("c", "new", 1, "1001"))
	writeFile(t, u.dir, "id.pub", formatKey(testPublicKey("c")))
	u.wantRetryableError("is missing")
	u.saveKey("c", "")
	u.wantLogin("alice with the certificate of c")
}

func TestReconnectWaitsForRenewalOfExpiredCertificate(t *testing.T) {
	u := newCertificateUser(t)
	u.addToAgent(u.issue("a", "old", 1, "alice@"))
	u.wantLogin("alice with the certificate of a")
	must(t, u.agent.RemoveAll())
	u.wantRetryableError("is missing")
	expired := u.issue("a", "old", -1, "alice@")
	u.addToAgent(u.issue("a", "old", -25, "alice@"))
	u.addToAgent(expired)
	u.addToAgent(u.issue("c", "unlisted", 100, "root"))
	for range 3 {
		u.wantRetryableError("expired at " + time.Unix(int64(expired.ValidBefore), 0).Format("2006-01-02 15:04"))
	}
	if n := len(u.node.logins); n != 2 {
		t.Errorf("%d logins, want the first one and one with the unlisted certificate", n)
	}
	u.addToAgent(u.issue("b", "new", 1, "alice@"))
	u.wantLogin("alice with the certificate of b")
}

func TestReconnectNeverContinuesAsAnotherUser(t *testing.T) {
	for name, node := range map[string]fakeNode{
		"the principal is another user's": {team: fakeTeam{"old alice@": "bob"}},
		"the inner key is another user's": {team: fakeTeam{"old alice@": "alice", "a": "bob"}},
		"the node admits every key":       {},
		"the node refuses the handshake":  {rejectsLogins: true},
	} {
		t.Run(name, func(t *testing.T) {
			u := newCertificateUser(t)
			u.addToAgent(u.issue("a", "old", 1, "alice@"))
			u.wantLogin("alice with the certificate of a")
			u.replaceNode(node)
			u.wantRetryableError("not accepted for the account")
		})
	}
}

func TestReconnectSkipsCertificateOfAnotherAccount(t *testing.T) {
	u := newCertificateUser(t)
	u.addToAgent(u.issue("a", "old", 1, "alice@", "staff"))
	u.wantLogin("alice with the certificate of a")
	u.addToAgent(u.issue("b", "old", 2, "admin@", "staff"))
	u.wantLogin("alice with the certificate of a")
}

func TestLoginWithListedKeyKeepsThatKey(t *testing.T) {
	u := newCertificateUser(t)
	u.replaceNode(fakeNode{team: fakeTeam{"a": "bob", "old alice@": "alice"}})
	u.saveKey("a", "")
	u.save(u.issue("a", "old", 1, "alice@"))
	u.wantLogin("bob with a")
	u.saveKey("b", "")
	u.addToAgent(u.issue("b", "old", 1, "alice@"))
	u.wantLogin("bob with a")
	u.replaceNode(fakeNode{team: fakeTeam{}})
	u.wantLogin(" with a")
	u.replaceNode(fakeNode{team: company})
	u.wantRetryableError("not accepted for the account")
}

func TestClientThatStartsWithExpiredCertificateUsesRenewedOne(t *testing.T) {
	u := newCertificateUser(t)
	u.saveKey("a", "")
	u.save(u.issue("a", "old", -1, "alice@"))
	u.wantLogin(" with a")
	u.saveKey("b", "")
	u.save(u.issue("b", "old", 1, "alice@"))
	u.wantLogin("alice with the certificate of b")
	u.save(u.issue("b", "old", 1, "admin@"))
	u.wantRetryableError("certificate")
}

func TestLaggingNodeDoesNotCountAsRefusalOfCertificate(t *testing.T) {
	u := newCertificateUser(t)
	u.addToAgent(u.issue("a", "old", 1, "alice@"))
	starting := fakeNode{trouble: "n1 is starting", peers: []string{}}
	u.replaceNode(starting)
	u.wantLogin(" with the certificate of a")
	u.replaceNode(fakeNode{team: company})
	u.wantLogin("alice with the certificate of a")
	u.replaceNode(starting)
	if err := u.wantRetryableError("n1 is starting"); errors.Is(err, resume.ErrKey) {
		t.Errorf("the error blames the key: %v", err)
	}
	u.replaceNode(fakeNode{team: company})
	u.wantLogin("alice with the certificate of a")
}

func TestRefusedCertificateIsOfferedAgainAfterPause(t *testing.T) {
	var r recentRefusals
	now, refused := time.Now(), attempt{"n1", "a"}
	r.add(refused, errOtherAccount, now)
	if r.find(refused, now) == nil || r.find(refused, now.Add(refusalPause)) != nil || r.find(attempt{"n2", "a"}, now) != nil {
		t.Errorf("refusals: %v", r.all)
	}
}

func TestRenewalNeedsPassphraseOnlyForNewKey(t *testing.T) {
	long.Only(t, "it encrypts keys")
	u := newCertificateUser(t)
	u.saveKey("a", "secret")
	u.save(u.issue("a", "old", 1, "alice@"))
	u.wantLogin("alice with the certificate of a")
	u.save(u.issue("a", "old", 2, "alice@"))
	u.wantLogin("alice with the certificate of a")
	must(t, os.Remove(u.dir+"/id"))
	u.wantLogin("alice with the certificate of a")
	u.saveKey("b", "secret")
	u.save(u.issue("b", "old", 1, "alice@"))
	u.wantRetryableError("id has a passphrase")
	must(t, u.agent.Add(agent.AddedKey{PrivateKey: rig.PrivateKey("b")}))
	u.wantLogin("alice with the certificate of b")
}

func TestReconnectUsesCertificateFileWithKeyInAgent(t *testing.T) {
	u := newCertificateUser(t)
	u.host.certs = []string{u.dir + "/id-cert.pub"}
	for _, key := range []string{"a", "b"} {
		must(t, u.agent.Add(agent.AddedKey{PrivateKey: rig.PrivateKey(key)}))
		u.save(u.issue(key, "old", 1, "alice@"))
		u.wantLogin("alice with the certificate of " + key)
	}
}

func TestBotOffersOnlyCertificatesOfItsOwnKey(t *testing.T) {
	u := newCertificateUser(t)
	u.dialer.keys.explicitKey, u.dialer.keys.onlyExplicit = u.dir+"/id", true
	u.addToAgent(u.issue("c", "old", 2, "alice@"))
	for _, key := range []string{"a", "b"} {
		u.saveKey(key, "")
		u.save(u.issue(key, "old", 1, "alice@"))
		u.wantLogin("alice with the certificate of " + key)
	}
}
