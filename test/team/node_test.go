package team

import (
	"context"
	"crypto/rand"
	"io"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/cmd/moniker/admin"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/sshfront"
	"moniker/sshfront/fake"
	"moniker/sshfront/resume"
	"moniker/sshfront/session"
	"moniker/test/support/memlog"
)

// node is a single server with the admin commands and an SSH front end. Clients log in, but open no sessions.
type node struct {
	*testing.T
	admin.Cluster // nil, because no test runs a command that needs it

	mu       sync.Mutex
	log      *memlog.Log
	feed     fake.Feed
	commands *admin.Commands
	listener *fake.Listener
	client   netip.Addr // each connection has a new address, so that no rate limit applies
}

func startNode(t *testing.T) *node {
	n := &node{T: t, log: memlog.New(fake.Born()), listener: fake.Listen(), client: netip.MustParseAddr("192.0.2.1")}
	n.log.Commit(0, fsm.Found{Cluster: "c1", Node: "SHA256:n1", Name: "n1", Peer: "n1:1", SSH: "n1:2", Level: fsm.Newest})
	n.log.Commit(0, fsm.Register{Node: "SHA256:n1", Incarnation: 1, Peer: "n1:1", SSH: "n1:2", Version: fsm.Newest})
	n.commands = admin.New(n, n, admin.Config{
		Self: "n1", Feed: &n.feed, Age: func() time.Duration { return 0 }, Backup: func(io.Writer) error { return nil },
	})
	hostKeys := []ssh.Signer{fake.Key("host")}
	front, err := sshfront.New(sshfront.Config{
		HostKeys: func() []ssh.Signer { return hostKeys },
		Config: session.Config{
			NodeName: "n1", Cluster: n, Archive: &n.log.Archive, Now: time.Now,
			Health: func() session.Health { return session.Health{Standing: session.Serving} },
		},
	})
	n.must(err)
	done := make(chan error)
	go func() { done <- front.Serve(t.Context(), n.listener) }()
	t.Cleanup(func() { <-done })
	return n
}

func (n *node) must(err error) {
	n.Helper()
	if err != nil {
		n.Fatal(err)
	}
}

func (n *node) View(f func(*fsm.State)) {
	n.mu.Lock()
	defer n.mu.Unlock()
	f(n.log.State)
}

func (n *node) Propose(_ context.Context, c fsm.Command) (fsm.Answer, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.log.Commit(1, c).Answers[0], nil
}

func (n *node) Read(context.Context) error { return nil }

func (n *node) Feed() session.Feed { return &n.feed }

func (n *node) Open(id.Identity, id.Fingerprint, func()) session.Seat { panic("no session is opened") }

// state may be read between commands.
func (n *node) state() *fsm.State { return n.log.State }

func (n *node) apply(c fsm.Command) fsm.Answer {
	n.Helper()
	a, _ := n.Propose(n.Context(), c)
	if a.Code != fsm.OK {
		n.Fatalf("%#v was refused: %v", c, a.Code)
	}
	return a
}

// admin runs an admin command, and returns its exit status and all its output.
func (n *node) admin(line, input string) (int, string) {
	var out strings.Builder
	n.log.Now++
	exit := n.commands.RunLocal(n.Context(), admin.Request{Args: strings.Fields(line), Stdin: strings.NewReader(input), Stdout: &out, Stderr: &out}, nil)
	n.Logf("admin %s: exit %d\n%s", line, exit, &out)
	n.must(n.state().Invariants())
	return exit, out.String()
}

func (n *node) mustAdmin(line string) {
	if exit, _ := n.admin(line, ""); exit != 0 {
		n.Fatalf("%s has failed", line)
	}
}

// sync syncs a file, and confirms the given nicknames.
func (n *node) sync(f file, confirmed ...string) (int, string) {
	n.Log("the file:", f)
	return n.admin(strings.Join(append([]string{"team sync -"}, confirmed...), " --confirm "), f.text())
}

// accountOf returns the account that a credential logs in to, or "".
func (n *node) accountOf(c credential) id.Identity {
	if who, valid := n.state().Keys().Who(c.print); valid && !n.state().UnlistedKey(c.print) {
		return who
	}
	return ""
}

// visit logs in with a credential, applies the commands in that session, and logs out.
func (n *node) visit(c credential, nick string, commands ...func(id.Session, id.Token) fsm.Command) {
	s := id.Session{Incarnation: 1, Number: uint64(n.log.Index)}
	token := n.apply(fsm.Attach{Session: s, Identity: n.accountOf(c), By: c.print, Nick: fake.Name(nick)}).Token
	for _, command := range commands {
		n.apply(command(s, token))
	}
	n.apply(fsm.Detach{Session: s})
}

// certifiedAccount logs in over SSH with a certificate that a pair's authority issues for a key. It returns the account
// if the login goes through the authority, and otherwise "".
func (n *node) certifiedAccount(pair, key credential) id.Identity {
	inner := fake.Key(key.name)
	cert := &ssh.Certificate{Key: inner.PublicKey(), CertType: ssh.UserCert, ValidPrincipals: []string{pair.name}, ValidBefore: ssh.CertTimeInfinity}
	n.must(cert.SignCert(rand.Reader, fake.Key(pair.authority)))
	signer, err := ssh.NewCertSigner(cert, inner)
	n.must(err)
	n.client = n.client.Next()
	link, err := n.listener.Dial(n.client)
	n.must(err)
	config := &ssh.ClientConfig{User: "me", Auth: []ssh.AuthMethod{ssh.PublicKeys(signer)}, HostKeyCallback: ssh.InsecureIgnoreHostKey()}
	conn, channels, requests, err := ssh.NewClientConn(link, "n1", config)
	if err != nil && strings.Contains(err.Error(), "unable to authenticate") {
		return ""
	}
	n.must(err)
	defer ssh.NewClient(conn, channels, requests).Close()
	listed, account, err := conn.SendRequest(resume.AccountRequest, true, nil)
	n.must(err)
	if !listed {
		return ""
	}
	return id.Identity(account)
}
