package sshclient

import (
	"crypto/rand"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"io"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/agent"

	"moniker/sshfront/terminal/resume"
	"moniker/test/support/cmdtest"
	"moniker/test/support/rig"
	"moniker/transport/dnscache"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func testPublicKey(name string) ssh.PublicKey { return rig.Key(name).PublicKey() }

// formatKey formats a public key as "TYPE BASE64".
func formatKey(key ssh.PublicKey) string {
	return strings.TrimSpace(string(ssh.MarshalAuthorizedKey(key)))
}

// dsaKey is a DSA public key as "TYPE BASE64".
var dsaKey = "ssh-dss " + base64.StdEncoding.EncodeToString(ssh.Marshal(struct {
	Type       string
	P, Q, G, Y *big.Int
}{"ssh-dss", new(big.Int).Lsh(big.NewInt(1), 1023), new(big.Int).Lsh(big.NewInt(1), 159), big.NewInt(2), big.NewInt(3)}))

// privateKeyPEM returns the named test key in PEM format. The key is encrypted unless passphrase is empty.
func privateKeyPEM(t *testing.T, name, passphrase string) string {
	t.Helper()
	block, err := ssh.MarshalPrivateKey(rig.PrivateKey(name), name)
	if passphrase != "" {
		block, err = ssh.MarshalPrivateKeyWithPassphrase(rig.PrivateKey(name), name, []byte(passphrase))
	}
	must(t, err)
	return string(pem.EncodeToMemory(block))
}

// writeFile writes a file, creating its parent directories, and returns its path.
func writeFile(t *testing.T, dir, name, text string) string {
	t.Helper()
	path := filepath.Join(dir, name)
	must(t, os.MkdirAll(filepath.Dir(path), 0o700))
	must(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

// readFileOrEmpty returns the contents of a file, or "" if it cannot be read.
func readFileOrEmpty(path string) string {
	data, _ := os.ReadFile(path)
	return string(data)
}

// serveConns serves each connection of a listener until the test ends.
func serveConns(t *testing.T, ln net.Listener, serve func(net.Conn)) {
	var running sync.WaitGroup
	running.Go(func() {
		for {
			nc, err := ln.Accept()
			if err != nil {
				return
			}
			running.Go(func() {
				<-t.Context().Done()
				nc.Close()
			})
			running.Go(func() {
				defer nc.Close()
				serve(nc)
			})
		}
	})
	t.Cleanup(func() { ln.Close(); running.Wait() })
}

// startAgent starts an SSH agent with the named test keys, and returns its socket path and keyring.
func startAgent(t *testing.T, names ...string) (string, agent.Agent) {
	t.Helper()
	keys := agent.NewKeyring()
	for _, name := range names {
		must(t, keys.Add(agent.AddedKey{PrivateKey: rig.PrivateKey(name)}))
	}
	return serveAgent(t, keys), keys
}

func serveAgent(t *testing.T, keys agent.Agent) (socket string) {
	t.Helper()
	ln, err := net.Listen("unix", filepath.Join(rig.SocketDir(t), "agent"))
	must(t, err)
	serveConns(t, ln, func(nc net.Conn) { _ = agent.ServeAgent(keys, nc) })
	return ln.Addr().String()
}

// fakeNode is an SSH server on a loopback address. Like a real node, it accepts the first key offered and also
// accepts guests.
type fakeNode struct {
	key           string   // name of the test key that is the node's host key
	announce      [][]byte // host keys that the node announces
	proofKey      string   // name of the test key that signs host key proofs
	peers         []string // node addresses to report; if nil, the node list request is rejected unless the user is admitted
	rejectsLogins bool     // if set, every login is rejected
	trouble       string   // why the node is not ready
	team          fakeTeam // if set, the node admits only these users

	address, port string
	logins        chan string   // receives "USER with KEY" for each login
	proved        chan struct{} // receives a value for each host key proof
	learned       chan struct{} // receives a value when a client has handled the announcement
}

// keyName returns the name of a test key or certificate, or the key type if the key is unknown.
func keyName(key ssh.PublicKey) string {
	if !keysEqual(key, underlyingKey(key)) {
		return "the certificate of " + keyName(underlyingKey(key))
	}
	for _, name := range []string{"a", "b", "c"} {
		if keysEqual(key, testPublicKey(name)) {
			return name
		}
	}
	return key.Type()
}

func (n fakeNode) start(t *testing.T) *fakeNode {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	n.address, n.logins, n.proved = ln.Addr().String(), make(chan string, 100), make(chan struct{}, 100)
	n.learned = make(chan struct{}, 100)
	_, n.port, _ = net.SplitHostPort(n.address)
	as := func(key string) (*ssh.Permissions, error) {
		if n.rejectsLogins {
			return nil, errors.New("refused")
		}
		return &ssh.Permissions{Extensions: map[string]string{"key": key}}, nil
	}
	conf := &ssh.ServerConfig{
		PublicKeyCallback: func(_ ssh.ConnMetadata, key ssh.PublicKey) (*ssh.Permissions, error) { return as(keyName(key)) },
		KeyboardInteractiveCallback: func(_ ssh.ConnMetadata, ask ssh.KeyboardInteractiveChallenge) (*ssh.Permissions, error) {
			if _, err := ask("", "", nil, nil); err != nil {
				return nil, err
			}
			return as("no key")
		},
	}
	if n.team != nil {
		n.team.configure(conf)
	}
	conf.AddHostKey(rig.Key(n.key))
	serveConns(t, ln, func(nc net.Conn) {
		if conn, chans, reqs, err := ssh.NewServerConn(nc, conf); err == nil {
			n.logins <- conn.User() + " with " + conn.Permissions.Extensions["key"]
			n.serve(conn, chans, reqs)
		}
	})
	return &n
}

func (n *fakeNode) serve(conn *ssh.ServerConn, chans <-chan ssh.NewChannel, reqs <-chan *ssh.Request) {
	if n.announce != nil {
		var payload []byte
		for _, key := range n.announce {
			payload = append(payload, ssh.Marshal(struct{ Key []byte }{key})...)
		}
		_, _, _ = conn.SendRequest(announceHostKeys, false, payload)
		go func() {
			_, _, _ = conn.SendRequest("keepalive@openssh.com", true, nil)
			n.learned <- struct{}{}
		}()
	}
	for {
		select {
		case r, ok := <-reqs:
			if !ok {
				return
			}
			n.handleRequest(conn, r)
		case opened, ok := <-chans:
			if !ok {
				return
			}
			ch, requests, err := opened.Accept()
			if err != nil {
				return
			}
			if r, ok := <-requests; ok { // wait for the shell request; if ssh asks for a host key proof, it does so before requesting the shell
				for len(reqs) > 0 {
					n.handleRequest(conn, <-reqs)
				}
				_ = r.Reply(true, nil)
				_, _ = ch.SendRequest("exit-status", false, []byte{0, 0, 0, 0})
			}
			ch.Close()
		}
	}
}

func (n *fakeNode) handleRequest(conn *ssh.ServerConn, r *ssh.Request) {
	switch {
	case r.Type == resume.AccountRequest && conn.Permissions.Extensions["account"] != "":
		_ = r.Reply(true, []byte(conn.Permissions.Extensions["account"]))
	case r.Type == resume.ReadyRequest:
		_ = r.Reply(true, ssh.Marshal(resume.Ready{Trouble: n.trouble}))
	case r.Type == "whoami":
		_ = r.Reply(true, []byte(conn.Permissions.Extensions["user"]+" with "+conn.Permissions.Extensions["key"]))
	case r.Type == resume.NodesRequest && (n.peers != nil || conn.Permissions.Extensions["user"] != ""):
		_ = r.Reply(true, ssh.Marshal(resume.Nodes{Addresses: n.peers}))
	case r.Type == proveHostKeys:
		var proofs []byte
		for _, key := range parseSSHStrings(r.Payload) {
			signature, _ := rig.Key(n.proofKey).Sign(rand.Reader, ssh.Marshal(struct{ Request, Session, Key []byte }{[]byte(r.Type), conn.SessionID(), key}))
			proofs = append(proofs, ssh.Marshal(struct{ Signature []byte }{ssh.Marshal(signature)})...)
		}
		n.proved <- struct{}{}
		_ = r.Reply(true, proofs)
	default:
		_ = r.Reply(false, nil)
	}
}

// knownHostsLine returns a known_hosts line that lists the named test key for the node.
func (n *fakeNode) knownHostsLine(key string) string {
	return formatKnownHostsName("127.0.0.1", n.port) + " " + formatKey(testPublicKey(key)) + "\n"
}

// fakePrompter is a Prompter that returns preset answers in order, and records prompts and warnings.
type fakePrompter struct {
	answers         []string
	asked, warnings []string
}

func (p *fakePrompter) Ask(question string) (string, error) {
	p.asked = append(p.asked, question)
	if len(p.answers) == 0 {
		return "", io.EOF
	}
	answer := p.answers[0]
	p.answers = p.answers[1:]
	return answer, nil
}

func (p *fakePrompter) AskSecret(question string) (string, error) { return p.Ask(question) }
func (p *fakePrompter) Warn(text string)                          { p.warnings = append(p.warnings, text) }

// writeConfig writes an ssh_config with the given options and returns its path. It appends defaults that isolate ssh
// from this machine's files and agent.
func writeConfig(t *testing.T, dir string, options ...string) string {
	t.Helper()
	rig.RequireTools(t, "ssh")
	return writeFile(t, dir, "config", strings.Join(slices.Concat(options, []string{
		"Match all", "User alice", "UserKnownHostsFile " + dir + "/known_hosts", "GlobalKnownHostsFile " + dir + "/global",
		"IdentityAgent none", "IdentityFile none",
	}), "\n")+"\n")
}

// newTestDialer returns a Dialer for a list of nodes. The Dialer uses the known_hosts file in dir.
func newTestDialer(t *testing.T, u Prompter, dir, list string, options ...string) *Dialer {
	t.Helper()
	nodes, err := Resolve(list, Options{Config: writeConfig(t, dir, options...)})
	must(t, err)
	d, err := nodes.Dialer(u)
	must(t, err)
	d.addresses = dnscache.New(new(cmdtest.Resolver))
	return d
}

// dialAndClose logs in to a node, disconnects, and returns the login as "USER with KEY". If the node announces host
// keys, it waits for the client to handle them before disconnecting.
func dialAndClose(t *testing.T, d *Dialer, name string, n *fakeNode) (login string, err error) {
	t.Helper()
	conn, err := d.Dial(t.Context(), name)
	if err != nil {
		return "", err
	}
	if n.announce != nil {
		<-n.learned
	}
	conn.Close()
	d.Wait()
	return <-n.logins, nil
}

func isRefusal(err error) bool {
	var refused *resume.RefusedError
	return errors.As(err, &refused)
}
