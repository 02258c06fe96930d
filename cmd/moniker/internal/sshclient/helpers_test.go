package sshclient

import (
	"crypto/rand"
	"encoding/pem"
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/agent"

	"moniker/sshfront/resume"
	"moniker/test/rig"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func public(name string) ssh.PublicKey { return rig.Key(name).PublicKey() }

// words returns a key as TYPE BASE64.
func words(key ssh.PublicKey) string { return strings.TrimSpace(string(ssh.MarshalAuthorizedKey(key))) }

// private returns the text of a key file, with a passphrase unless that is "".
func private(t *testing.T, name, passphrase string) string {
	t.Helper()
	block, err := ssh.MarshalPrivateKey(rig.PrivateKey(name), name)
	if passphrase != "" {
		block, err = ssh.MarshalPrivateKeyWithPassphrase(rig.PrivateKey(name), name, []byte(passphrase))
	}
	must(t, err)
	return string(pem.EncodeToMemory(block))
}

// write writes a file and its folders, and returns its path.
func write(t *testing.T, dir, name, text string) string {
	t.Helper()
	path := filepath.Join(dir, name)
	must(t, os.MkdirAll(filepath.Dir(path), 0o700))
	must(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

// read returns the text of a file, or "" if there is none.
func read(path string) string {
	data, _ := os.ReadFile(path)
	return string(data)
}

// accept serves each connection of a listener until the test ends.
func accept(t *testing.T, ln net.Listener, serve func(net.Conn)) {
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

// startAgent runs an agent with these keys, and returns its socket.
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
	dir, err := os.MkdirTemp("", "agent") // the path of t.TempDir can be too long for a socket
	must(t, err)
	t.Cleanup(func() { os.RemoveAll(dir) })
	ln, err := net.Listen("unix", filepath.Join(dir, "socket"))
	must(t, err)
	accept(t, ln, func(nc net.Conn) { _ = agent.ServeAgent(keys, nc) })
	return ln.Addr().String()
}

// node is an SSH server on loopback. As a real node does, it lets in the first key that is offered, and guests.
type node struct {
	key      string   // the name of its host key
	announce [][]byte // the host keys that it announces
	signs    string   // the name of the key with which it answers each request for a proof
	others   []string // the addresses that it names; nil: it refuses that request, as 0.2.0 does
	refuses  bool     // it lets nobody in

	address, port string
	logins        chan string   // "USER with KEY" for each login
	proved        chan struct{} // has a value for each proof
	learned       chan struct{} // has a value for each client that has handled the announcement
}

// keyName returns whose key or certificate this is.
func keyName(key ssh.PublicKey) string {
	if !same(key, bare(key)) {
		return "the certificate of " + keyName(bare(key))
	}
	for _, name := range []string{"a", "b", "c"} {
		if same(key, public(name)) {
			return name
		}
	}
	return key.Type()
}

func (n node) start(t *testing.T) *node {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	n.address, n.logins, n.proved = ln.Addr().String(), make(chan string, 100), make(chan struct{}, 100)
	n.learned = make(chan struct{}, 100)
	_, n.port, _ = net.SplitHostPort(n.address)
	as := func(key string) (*ssh.Permissions, error) {
		if n.refuses {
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
	conf.AddHostKey(rig.Key(n.key))
	accept(t, ln, func(nc net.Conn) {
		if conn, chans, reqs, err := ssh.NewServerConn(nc, conf); err == nil {
			n.logins <- conn.User() + " with " + conn.Permissions.Extensions["key"]
			n.serve(conn, chans, reqs)
		}
	})
	return &n
}

func (n *node) serve(conn ssh.Conn, chans <-chan ssh.NewChannel, reqs <-chan *ssh.Request) {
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
			n.answer(conn, r)
		case opened, ok := <-chans:
			if !ok {
				return
			}
			ch, requests, err := opened.Accept()
			if err != nil {
				return
			}
			if r, ok := <-requests; ok { // for the shell; ssh has asked for a proof before
				for len(reqs) > 0 {
					n.answer(conn, <-reqs)
				}
				_ = r.Reply(true, nil)
				_, _ = ch.SendRequest("exit-status", false, []byte{0, 0, 0, 0})
			}
			ch.Close()
		}
	}
}

func (n *node) answer(conn ssh.Conn, r *ssh.Request) {
	switch {
	case r.Type == resume.NodesRequest && n.others != nil:
		_ = r.Reply(true, ssh.Marshal(resume.Nodes{Addresses: n.others}))
	case r.Type == proveHostKeys:
		var proofs []byte
		for _, key := range splitStrings(r.Payload) {
			signature, _ := rig.Key(n.signs).Sign(rand.Reader, ssh.Marshal(struct{ Request, Session, Key []byte }{[]byte(r.Type), conn.SessionID(), key}))
			proofs = append(proofs, ssh.Marshal(struct{ Signature []byte }{ssh.Marshal(signature)})...)
		}
		n.proved <- struct{}{}
		_ = r.Reply(true, proofs)
	default:
		_ = r.Reply(false, nil)
	}
}

// listed returns the line of known_hosts for the node with a key.
func (n *node) listed(key string) string {
	return withPort("127.0.0.1", n.port) + " " + words(public(key)) + "\n"
}

// person is a Prompter that gives its answers in turn.
type person struct {
	answers         []string
	asked, warnings []string
}

func (u *person) Ask(question string) (string, error) {
	u.asked = append(u.asked, question)
	if len(u.answers) == 0 {
		return "", io.EOF
	}
	answer := u.answers[0]
	u.answers = u.answers[1:]
	return answer, nil
}

func (u *person) AskSecret(question string) (string, error) { return u.Ask(question) }
func (u *person) Warn(text string)                          { u.warnings = append(u.warnings, text) }

// writeConfig writes an ssh_config. Behind the options it has those that keep ssh from the files and the agent of this machine.
func writeConfig(t *testing.T, dir string, options ...string) string {
	t.Helper()
	rig.RequireTools(t, "ssh")
	return write(t, dir, "config", strings.Join(slices.Concat(options, []string{
		"Match all", "User alice", "UserKnownHostsFile " + dir + "/known_hosts", "GlobalKnownHostsFile " + dir + "/global",
		"IdentityAgent none", "IdentityFile none",
	}), "\n")+"\n")
}

// dialer returns a Dialer for a list of nodes, whose known_hosts is in dir.
func dialer(t *testing.T, u Prompter, dir, list string, options ...string) *Dialer {
	t.Helper()
	nodes, err := Find(list, Options{Config: writeConfig(t, dir, options...)})
	must(t, err)
	d, err := nodes.Dialer(u)
	must(t, err)
	return d
}

// visit logs in at a node and leaves again. It waits for a next host key that the node announces.
func visit(t *testing.T, d *Dialer, name string, n *node) (login string, err error) {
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
