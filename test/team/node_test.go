package team

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"net/netip"
	"strings"
	"sync"
	"testing/synctest"
	"time"

	"golang.org/x/crypto/ssh"
	"pgregory.net/rapid"

	"moniker/cluster"
	"moniker/cmd/moniker/admin"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/sshfront"
	"moniker/sshfront/chat/fanout"
	"moniker/sshfront/chat/host"
	"moniker/sshfront/terminal/resume"
	"moniker/test/support/fake"
	"moniker/test/support/memlog"
)

// node is a single server with the admin commands and an SSH front end. Clients log in, but open no sessions.
type node struct {
	*rapid.T
	admin.Cluster // nil, because no test runs a command that needs it

	mu       sync.Mutex
	log      *memlog.Log
	feed     fake.Feed
	commands *admin.Commands
	listener *fake.Listener
	client   netip.Addr // each connection has a new address, so that no rate limit applies

	faults   map[string]bool // proposals that get no answer, and whether each is applied
	proposed []string        // by the last admin command, without the audit log's
	applied  func()          // called after each of these
}

func startNode(t *rapid.T, level uint64) *node {
	n := &node{T: t, log: memlog.New(fake.Born()), listener: fake.Listen(), client: netip.MustParseAddr("192.0.2.1"), applied: func() {}}
	n.log.Commit(0, fsm.Bootstrap{Cluster: "c1", Node: "SHA256:n1", Name: "n1", Peer: "n1:1", SSH: "n1:2", Level: level})
	n.log.Commit(0, fsm.Register{Node: "SHA256:n1", Incarnation: 1, Peer: "n1:1", SSH: "n1:2", Version: fsm.Newest})
	n.commands = admin.New(n, n, admin.Config{
		Self: "n1", Feed: &n.feed, Age: func() time.Duration { return 0 }, Backup: func(io.Writer) error { return nil },
	})
	hostKeys := []ssh.Signer{fake.Key("host")}
	front, err := sshfront.New(sshfront.Config{
		HostKeys: func() []ssh.Signer { return hostKeys },
		Config: host.Config{
			NodeName: "n1", Cluster: n, Archive: &n.log.Archive, Now: time.Now,
			Health: func() host.Health { return host.Health{State: host.Serving} },
		},
	})
	n.must(err)
	go front.Serve(t.Context(), n.listener) // the bubble of synctest waits for it
	return n
}

func (n *node) require(holds bool, format string, args ...any) {
	n.Helper()
	if !holds {
		n.Fatalf(format, args...)
	}
}

func (n *node) must(err error) { n.require(err == nil, "%v", err) }

func (n *node) View(f func(*fsm.State)) {
	n.mu.Lock()
	defer n.mu.Unlock()
	f(n.log.State)
}

// Propose chooses its faults by the command and not by a count, because admin proposes commands concurrently.
func (n *node) Propose(_ context.Context, c fsm.Command) (answer fsm.Answer, _ error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if c.Kind() == fsm.KindBeginAuditEntry || c.Kind() == fsm.KindEndAuditEntry {
		return n.log.Commit(1, c).Answers[0], nil
	}
	text := fmt.Sprintf("%T%v", c, c)
	n.proposed = append(n.proposed, text)
	isApplied, fails := n.faults[text]
	if isApplied || !fails {
		answer = n.log.Commit(1, c).Answers[0]
		n.applied()
	}
	if fails {
		return fsm.Answer{}, cluster.ErrUnknown
	}
	return answer, nil
}

func (n *node) Read(context.Context) error { return nil }
func (n *node) Feed() fanout.Feed          { return &n.feed }
func (n *node) Open(id.Identity, id.Fingerprint, func()) host.Seat {
	panic("no session is opened")
}

// state may be read between commands.
func (n *node) state() *fsm.State { return n.log.State }

// call is an admin command as an operator runs it.
type call struct {
	line      string // empty for a sync of the file
	file      file
	confirmed []string
	yes       bool
	key       id.Fingerprint // with which the operator has logged in; empty for the node's socket
	answer    string         // at a terminal; empty without one
}

const answered, silence = "typed: ", "(silence)"

// run returns a command's exit status and all its output, which includes the prompt.
func (n *node) run(c call) (exit int, output string) {
	var out strings.Builder
	c.line = strings.Join(append([]string{cmp.Or(c.line, "team sync -")}, c.confirmed...), " --confirm ")
	if c.yes {
		c.line += " --yes"
	}
	request := sshfront.AdminRequest{Args: strings.Fields(c.line), Stdin: strings.NewReader(c.file.text()), Stdout: &out, Stderr: &out, Key: c.key}
	if c.answer != "" {
		request.Ask = func(ctx context.Context, question string) (string, error) {
			fmt.Fprintln(&out, question, answered+c.answer)
			if c.answer == silence {
				<-ctx.Done()
			}
			return c.answer, ctx.Err()
		}
	}
	n.log.Now++
	n.proposed = nil
	if c.key == "" {
		exit = n.commands.RunLocal(n.Context(), request, nil)
	} else {
		request.Who, _ = n.state().Keys().Who(c.key)
		exit = n.commands.Run(n.Context(), request)
	}
	n.Logf("admin %s %v, by %q: exit %d\n%s", c.line, c.file, c.key, exit, &out)
	return exit, out.String()
}

// logsIn reports whether a credential is admitted over SSH. A pair's authority certifies the key with the name inner.
func (n *node) logsIn(c credential, inner string) bool {
	key := fake.Key(c.name)
	if c.authority != "" {
		cert := &ssh.Certificate{Key: fake.Key(inner).PublicKey(), CertType: ssh.UserCert, ValidPrincipals: []string{c.name}, ValidBefore: ssh.CertTimeInfinity}
		n.must(cert.SignCert(rand.Reader, fake.Key(c.authority)))
		key, _ = ssh.NewCertSigner(cert, fake.Key(inner)) // fails only for another key
	}
	defer synctest.Wait() // until the server has stopped reading the state
	n.client = n.client.Next()
	link, err := n.listener.Dial(n.client)
	n.must(err)
	config := &ssh.ClientConfig{User: "me", Auth: []ssh.AuthMethod{ssh.PublicKeys(key)}, HostKeyCallback: ssh.InsecureIgnoreHostKey()}
	conn, channels, requests, err := ssh.NewClientConn(link, "n1", config)
	if err != nil && strings.Contains(err.Error(), "unable to authenticate") {
		return false
	}
	n.must(err)
	defer ssh.NewClient(conn, channels, requests).Close()
	admitted, _, err := conn.SendRequest(resume.NodesRequest, true, nil)
	n.must(err)
	return admitted
}
