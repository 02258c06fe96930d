package chat

import (
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/agent"

	"moniker/sshfront/resume"
	"moniker/test/rig"
)

func secret(name string) ed25519.PrivateKey {
	seed := sha256.Sum256([]byte(name))
	return ed25519.NewKeyFromSeed(seed[:])
}

func signer(t *testing.T, name string) ssh.Signer {
	t.Helper()
	s, err := ssh.NewSignerFromKey(secret(name))
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// keyFile writes a key file, with a passphrase unless that is "".
func keyFile(t *testing.T, name, passphrase string) string {
	t.Helper()
	block, err := ssh.MarshalPrivateKey(secret(name), name)
	if passphrase != "" {
		block, err = ssh.MarshalPrivateKeyWithPassphrase(secret(name), name, []byte(passphrase))
	}
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, pem.EncodeToMemory(block), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// serve runs an SSH server on loopback that lets one key in, and returns its address.
func serve(t *testing.T, hostKey, owner string) string {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	want := signer(t, owner).PublicKey()
	conf := &ssh.ServerConfig{PublicKeyCallback: func(_ ssh.ConnMetadata, key ssh.PublicKey) (*ssh.Permissions, error) {
		if same(key, want) {
			return nil, nil
		}
		return nil, errors.New("another key")
	}}
	conf.AddHostKey(signer(t, hostKey))
	done := make(chan struct{})
	go func() {
		defer close(done)
		for {
			nc, err := ln.Accept()
			if err != nil {
				return
			}
			if conn, _, reqs, err := ssh.NewServerConn(nc, conf); err == nil {
				go ssh.DiscardRequests(reqs)
				t.Cleanup(func() { conn.Close() })
			} else {
				nc.Close()
			}
		}
	}()
	t.Cleanup(func() { ln.Close(); <-done })
	return ln.Addr().String()
}

// person answers questions, and remembers them.
type person struct {
	answers []string
	asked   []string
}

func (u *person) ask(question string) (string, error) {
	u.asked = append(u.asked, question)
	if len(u.answers) == 0 {
		return "", io.EOF
	}
	answer := u.answers[0]
	u.answers = u.answers[1:]
	return answer, nil
}

// dialerFor returns a dialer for hosts whose keys are kept in a file.
func dialerFor(t *testing.T, u *person, known string, addresses ...string) *dialer {
	t.Helper()
	d := &dialer{hosts: map[string]*host{}, keys: &keyring{ask: u.ask}, known: &hostKeys{ask: u.ask}}
	for _, a := range addresses {
		name, port, err := net.SplitHostPort(a)
		if err != nil {
			t.Fatal(err)
		}
		h := host{typed: a, name: name, port: port, user: "alice", known: []string{known}, strict: "ask"}
		d.hosts[a] = &h
		d.known.hosts = append(d.known.hosts, h)
	}
	return d
}

func TestHostKeyOfAllNodesIsAskedAboutOnce(t *testing.T) {
	a, b, fake := serve(t, "cluster", "alice"), serve(t, "cluster", "alice"), serve(t, "another", "alice")
	known := filepath.Join(t.TempDir(), ".ssh", "known_hosts")
	u := &person{answers: []string{"yes"}}
	d := dialerFor(t, u, known, a, b, fake)
	if err := d.keys.load(keyFile(t, "alice", ""), true); err != nil {
		t.Fatal(err)
	}
	for _, at := range []string{a, b} {
		conn, err := d.dial(t.Context(), at)
		if err != nil {
			t.Fatal(err)
		}
		conn.Close()
	}
	print := ssh.FingerprintSHA256(signer(t, "cluster").PublicKey())
	if len(u.asked) != 1 || !strings.Contains(u.asked[0], print) {
		t.Errorf("asked: %q", u.asked)
	}
	again := dialerFor(t, &person{}, known, b, fake)
	again.keys = d.keys
	if conn, err := again.dial(t.Context(), b); err != nil {
		t.Errorf("the key is not kept: %v", err)
	} else {
		conn.Close()
	}
	var refused *resume.RefusedError
	for _, d := range []*dialer{d, again} {
		if _, err := d.dial(t.Context(), fake); !errors.Is(err, errHostKey) || !errors.As(err, &refused) {
			t.Errorf("another key: %v", err)
		}
	}
}

func TestHostKeyThatIsNotAcceptedIsNotKept(t *testing.T) {
	a := serve(t, "cluster", "alice")
	known := filepath.Join(t.TempDir(), "known_hosts")
	d := dialerFor(t, &person{answers: []string{"no"}}, known, a)
	if _, err := d.dial(t.Context(), a); !errors.Is(err, errHostKey) {
		t.Error(err)
	}
	if _, err := os.Stat(known); err == nil {
		t.Error("there is a file")
	}
}

func TestHostKeyIsAcceptedByItsFingerprint(t *testing.T) {
	key := signer(t, "cluster").PublicKey()
	print := ssh.FingerprintSHA256(key)
	for answer, want := range map[string]error{print + "\n": nil, "YES": nil, strings.ToLower(print): errHostKey} {
		d := dialerFor(t, &person{answers: []string{answer}}, filepath.Join(t.TempDir(), "known_hosts"), "chat1:22")
		if err := d.known.judge(d.hosts["chat1:22"], &net.TCPAddr{}, key); !errors.Is(err, want) {
			t.Errorf("%q: %v, want %v", answer, err, want)
		}
	}
}

// agentWith returns a function that connects to an agent with these keys.
func agentWith(t *testing.T, names ...string) func() (io.ReadWriteCloser, error) {
	t.Helper()
	keys := agent.NewKeyring()
	for _, name := range names {
		if err := keys.Add(agent.AddedKey{PrivateKey: secret(name)}); err != nil {
			t.Fatal(err)
		}
	}
	return func() (io.ReadWriteCloser, error) {
		near, far := net.Pipe()
		go agent.ServeAgent(keys, far) // it ends when near is closed
		return near, nil
	}
}

// Password managers and hardware tokens keep the private key, so a file only selects it in the agent.
func TestPublicKeyFileSelectsAKeyOfTheAgent(t *testing.T) {
	dir, want := t.TempDir(), signer(t, "alice").PublicKey()
	public := ssh.MarshalAuthorizedKey(want)
	for name, data := range map[string][]byte{"vault.pub": public, "token": []byte("a handle"), "token.pub": public} {
		if err := os.WriteFile(filepath.Join(dir, name), data, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, name := range []string{"vault.pub", "vault", "token"} {
		for _, named := range []bool{false, true} {
			k := &keyring{only: true}
			if err := k.load(filepath.Join(dir, name), named); err != nil {
				t.Fatal(err)
			}
			with := agentWith(t, "work", "alice")
			keys, done := k.all(with)
			done()
			if len(keys) != 1 || !same(keys[0].PublicKey(), want) || k.checkNamed(with) != nil {
				t.Errorf("%s, named %t: %d keys are offered", name, named, len(keys))
			}
			if err := k.checkNamed(agentWith(t, "work")); (err != nil) != named {
				t.Errorf("%s, named %t, with an agent that lacks the key: %v", name, named, err)
			}
		}
	}
}

func TestPassphraseIsAskedForOnce(t *testing.T) {
	a := serve(t, "cluster", "alice")
	u := &person{answers: []string{"yes", "wrong", "right"}}
	d := dialerFor(t, u, filepath.Join(t.TempDir(), "known_hosts"), a)
	if err := d.keys.load(keyFile(t, "alice", "right"), false); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		conn, err := d.dial(t.Context(), a)
		if err != nil {
			t.Fatal(err)
		}
		conn.Close()
		d.keys.seal()
	}
	if len(u.asked) != 3 || !strings.Contains(u.asked[2], "alice") {
		t.Errorf("asked: %q", u.asked)
	}
}

func TestWrongPassphraseAndForeignKeysAreRefusedForGood(t *testing.T) {
	a := serve(t, "cluster", "alice")
	var refused *resume.RefusedError
	u := &person{answers: []string{"yes", "1", "2", "3"}}
	d := dialerFor(t, u, filepath.Join(t.TempDir(), "known_hosts"), a)
	_ = d.keys.load(keyFile(t, "alice", "right"), true)
	for range 2 { // it is not asked for again at the next node
		if _, err := d.dial(t.Context(), a); !errors.Is(err, errPassphrase) || !errors.As(err, &refused) {
			t.Errorf("wrong passphrase: %v", err)
		}
	}
	d.keys = &keyring{ask: u.ask}
	_ = d.keys.load(keyFile(t, "mallory", ""), true)
	if _, err := d.dial(t.Context(), a); !errors.As(err, &refused) {
		t.Errorf("another key: %v", err)
	}
}

func TestKeysThatWereUsedAreOfferedLast(t *testing.T) {
	o := &offer{keys: []ssh.Signer{signer(t, "a"), signer(t, "b"), signer(t, "c")}, signs: func() {}, signed: func(error) {}}
	order := func() (names []string) {
		all, err := o.signers()
		if err != nil {
			t.Fatal(err)
		}
		for _, s := range all {
			for _, name := range []string{"a", "b", "c"} {
				if same(s.PublicKey(), signer(t, name).PublicKey()) {
					names = append(names, name)
				}
			}
		}
		return names
	}
	all, _ := o.signers()
	if _, err := all[0].(ssh.AlgorithmSigner).SignWithAlgorithm(nil, []byte("x"), ssh.KeyAlgoED25519); err != nil {
		t.Fatal(err)
	}
	if got := order(); !slices.Equal(got, []string{"b", "c", "a"}) {
		t.Errorf("the order is %v", got)
	}
}

func TestListOfNodesIsRead(t *testing.T) {
	for arg, want := range map[string]string{
		"alice@chat1,chat2:2222":  "alice [[chat1 ] [chat2 2222]]",
		"al@chat1,al@chat2":       "al [[chat1 ] [chat2 ]]",
		"chat1":                   " [[chat1 ]]",
		"a@b@[::1]:22,::2,[fe::]": "a@b [[::1 22] [::2 ] [fe:: ]]",
	} {
		user, hosts, err := parseHosts(arg)
		if got := fmt.Sprint(user, " ", hosts); err != nil || got != want {
			t.Errorf("%s: %q, %v", arg, got, err)
		}
	}
	for _, arg := range []string{"", "alice@", "a,,b", "-oProxyCommand=x", "-x@chat1", "a b", "alice@chat1,bob@chat2"} {
		if _, hosts, err := parseHosts(arg); err == nil {
			t.Errorf("%q is %v", arg, hosts)
		}
	}
}

// What --print-config prints is understood by OpenSSH, and means the same nodes.
func TestPrintedConfigMeansTheSameNodes(t *testing.T) {
	rig.RequireTools(t, "ssh")
	path := filepath.Join(t.TempDir(), "ssh_config")
	hosts := []host{
		{typed: "chat1", name: "10.0.0.1", port: "22", user: "alice"},
		{typed: "127.0.0.1:2202", name: "127.0.0.1", port: "2202", user: "alice"},
	}
	if err := os.WriteFile(path, []byte(sshConfig(hosts, `/a key/100%`)), 0o600); err != nil {
		t.Fatal(err)
	}
	for i, name := range []string{"chat1", "node2"} {
		h, err := look("", name, "", options{config: path})
		if err != nil {
			t.Fatal(err)
		}
		if h.address() != hosts[i].address() || h.user != "alice" || h.alias != "10.0.0.1" || !slices.Contains(h.keys, "/a key/100%") {
			t.Errorf("%s is %+v", name, h)
		}
	}
}

// ssh -F reads no other configuration, so the printed one has to name the user's keys.
func TestPrintedConfigKeepsKeysAndSkipsRepeatedNodes(t *testing.T) {
	rig.RequireTools(t, "ssh")
	key, o := keyFile(t, "alice", ""), options{config: filepath.Join(t.TempDir(), "ssh_config"), print: true}
	if err := os.WriteFile(o.config, []byte("IdentitiesOnly yes\nIdentityFile "+quoted(key)+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	var printed strings.Builder
	if _, err := run(t.Context(), "alice@chat1,chat1,chat2", o, nil, &printed); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(o.config, []byte(printed.String()), 0o600); err != nil {
		t.Fatal(err)
	}
	h, err := look("", "chat2", "", o)
	if err != nil || h.name != "chat2" || !h.only || !slices.Equal(h.keys, []string{key}) {
		t.Errorf("chat2 is %+v, %v in\n%s", h, err, &printed)
	}
}
