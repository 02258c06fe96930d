package sshclient

import (
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/agent"

	"moniker/sshfront/resume"
	"moniker/test/rig"
)

const acceptNew = "StrictHostKeyChecking accept-new"

func TestWhatOnlySSHCanDoIsRefusedByName(t *testing.T) {
	n, dir := node{key: "host"}.start(t), t.TempDir()
	for option, want := range map[string]string{
		"ProxyCommand -":                                  "only ssh can use -",
		"ProxyCommand false %d":                           "%d has no value",
		"ProxyCommand false\nProxyUseFdpass yes":          "ProxyUseFdpass",
		"VerifyHostKeyDNS yes\nStrictHostKeyChecking yes": "VerifyHostKeyDNS",
	} {
		if _, err := dialer(t, &person{}, dir, n.address, option).Dial(t.Context(), n.address); !isRefusal(err) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", option, err)
		}
	}
}

func TestRefusalOfAFullNodeIsShownAsItsText(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	var serving sync.WaitGroup
	defer serving.Wait()
	defer ln.Close()
	serving.Go(func() {
		if nc, err := ln.Accept(); err == nil {
			defer nc.Close()
			_, _ = io.WriteString(nc, "SSH-2.0-moniker\r\n\x00\x00\x00\x1c\x04\x01\x00\x00\x00\x0c\x00\x00\x00\x0aTry again.\x00\x00\x00\x00pads")
			_, _ = io.Copy(io.Discard, nc)
		}
	})
	address := ln.Addr().String()
	if _, err := dialer(t, &person{}, t.TempDir(), address, acceptNew).Dial(t.Context(), address); !errors.Is(err, resume.DisconnectError("Try again")) || isRefusal(err) {
		t.Errorf("refused with %#v", err)
	}
}

// securityKey returns the files of a security key, which have only a handle.
func securityKey(t *testing.T) files {
	key, err := ssh.ParsePublicKey(ssh.Marshal(struct{ Type, Key, Application string }{ssh.KeyAlgoSKED25519, strings.Repeat("k", 32), "ssh:"}))
	must(t, err)
	return files{"token": string(pem.EncodeToMemory(&pem.Block{Type: "OPENSSH PRIVATE KEY", Bytes: []byte("a handle")})), "token.pub": words(key)}
}

func TestKeyThatOnlySSHCanUseIsLeftOutWithAWarning(t *testing.T) {
	n, dir := node{key: "host"}.start(t), t.TempDir()
	old := pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Headers: map[string]string{"Proc-Type": "4,ENCRYPTED"}})
	for option, want := range map[string]string{
		"PKCS11Provider /lib.so": "PKCS11Provider",
		"IdentityFile " + write(t, dir, "lone", securityKey(t)["token"]): "lone is a kind of key",
		"IdentityFile " + write(t, dir, "old", string(old)):              "old.pub is missing",
	} {
		u := &person{}
		login, err := visit(t, dialer(t, u, dir, n.address, option, acceptNew, "IdentityFile "+write(t, dir, "a", private(t, "a", ""))), n.address, n)
		if said := fmt.Sprint(u.warnings); login != "alice with a" || !strings.Contains(said, want) || !strings.Contains(said, withoutKey.Error()) {
			t.Errorf("%s: %q, %v, %s", option, login, err, said)
		}
	}
}

func TestRightPassphraseOfAnUnknownCipherIsNotCalledWrong(t *testing.T) {
	rig.RequireTools(t, "ssh-keygen")
	path, u := t.TempDir()+"/key", &person{answers: []string{"", "right"}}
	rig.Run(t, exec.Command("ssh-keygen", "-t", "ed25519", "-a", "1", "-N", "right", "-Z", "aes256-gcm@openssh.com", "-f", path), time.Minute).Want(t, 0)
	if _, err := loadKeyFile(path, &prompter{Prompter: u}).open(); !strings.Contains(fmt.Sprint(err), "ssh-add") || len(u.asked) != 2 {
		t.Errorf("%v, after %q", err, u.asked)
	}
}

// declining is an agent that signs only while it is willing.
type declining struct {
	agent.Agent
	willing atomic.Bool
}

func (a *declining) Sign(key ssh.PublicKey, data []byte) (*ssh.Signature, error) {
	if !a.willing.Load() {
		return nil, errors.New("not confirmed")
	}
	return a.Agent.Sign(key, data)
}

func TestAgentThatDoesNotSignEndsOnlyTheFirstLogin(t *testing.T) {
	n, keys := node{key: "host"}.start(t), &declining{Agent: agent.NewKeyring()}
	must(t, keys.Add(agent.AddedKey{PrivateKey: rig.PrivateKey("a")}))
	d := dialer(t, &person{}, t.TempDir(), n.address, acceptNew, "IdentityAgent "+serveAgent(t, keys))
	if _, err := d.Dial(t.Context(), n.address); !isRefusal(err) || !strings.Contains(err.Error(), "-i KEY") {
		t.Errorf("at the first login: %v", err)
	}
	keys.willing.Store(true)
	_, err := visit(t, d, n.address, n)
	must(t, err)
	d.Settle()
	keys.willing.Store(false)
	if _, err := d.Dial(t.Context(), n.address); isRefusal(err) || !errors.Is(err, resume.ErrKey) {
		t.Errorf("at a later login: %v", err)
	}
}

func TestNamedKeyLogsInOrIsAnError(t *testing.T) {
	n, dir := node{key: "host"}.start(t), t.TempDir()
	socket, _ := startAgent(t, "a", "b")
	config := writeConfig(t, dir, acceptNew, "IdentityAgent "+socket)
	for path, want := range map[string]string{
		write(t, dir, "100% c", private(t, "c", "")):  "alice with c",
		write(t, dir, "b.pub", words(public("b"))):    "alice with b",
		write(t, dir, "c.pub", words(public("c"))):    "no agent has that key",
		write(t, dir, "putty.ppk", "PuTTY-User-Key-"): "is no key in OpenSSH's format",
		dir + "/gone": "no such file",
	} {
		nodes, err := Find(n.address, Options{Config: config, Key: path})
		must(t, err)
		got := ""
		d, err := nodes.Dialer(&person{})
		if err == nil {
			got, err = visit(t, d, n.address, n)
		}
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, want) {
			t.Errorf("-i %s: %s, want %s", path, got, want)
		}
	}
}

func TestNextNodeGetsTheNameAndTheKeyOfTheLogin(t *testing.T) {
	a, b, dir := node{key: "host"}.start(t), node{key: "host"}.start(t), t.TempDir()
	socket, keys := startAgent(t, "b")
	d := dialer(t, &person{}, dir, "n1,n2", acceptNew, "HostName 127.0.0.1", "IdentityFile "+write(t, dir, "a", private(t, "a", "")),
		"Host n1", "Port "+a.port, "User bob", "IdentityAgent "+socket, "Host n2", "Port "+b.port)
	_, err := visit(t, d, "n1", a)
	must(t, err)
	d.Settle()
	must(t, keys.RemoveAll())
	if login, err := visit(t, d, "n2", b); !errors.Is(err, resume.ErrKey) || isRefusal(err) {
		t.Errorf("while the agent lacks the key: %q, %v", login, err)
	}
	for _, name := range []string{"c", "b"} {
		must(t, keys.Add(agent.AddedKey{PrivateKey: rig.PrivateKey(name)}))
	}
	if login, err := visit(t, d, "n2", b); login != "bob with b" {
		t.Errorf("at the next node: %q, %v", login, err)
	}
}

func TestPassphraseIsAskedForOnce(t *testing.T) {
	n, dir, u := node{key: "host"}.start(t), t.TempDir(), &person{answers: []string{"wrong", "right"}}
	d := dialer(t, u, dir, n.address, acceptNew, "IdentityFile "+write(t, dir, "locked", private(t, "a", "right")))
	for range 2 {
		if login, err := visit(t, d, n.address, n); login != "alice with a" {
			t.Errorf("%q, %v", login, err)
		}
		d.Settle()
	}
	if len(u.asked) != 2 || !strings.Contains(u.asked[1], "locked") {
		t.Errorf("asked: %q", u.asked)
	}
}

func TestWrongPassphraseAndForeignKeysAreRefusedForGood(t *testing.T) {
	n, closed, dir := node{key: "host"}.start(t), node{key: "host", refuses: true}.start(t), t.TempDir()
	d := dialer(t, &person{answers: []string{"1", "2", "3"}}, dir, n.address+","+closed.address, acceptNew,
		"IdentityFile "+write(t, dir, "locked", private(t, "a", "right")))
	for range 2 { // it is not asked for again at the next node
		if _, err := d.Dial(t.Context(), n.address); !errors.Is(err, errPassphrase) || !isRefusal(err) {
			t.Errorf("wrong passphrase: %v", err)
		}
	}
	if _, err := d.Dial(t.Context(), closed.address); !isRefusal(err) {
		t.Errorf("another key: %v", err)
	}
}

func TestKeysThatWereUsedAreOfferedLast(t *testing.T) {
	o := &offer{signs: func() {}, signed: func(error) {}}
	for _, name := range []string{"a", "b", "c"} {
		o.keys = append(o.keys, identity{public: public(name), signer: rig.Key(name)})
	}
	all, _ := o.signers()
	_, err := all[0].Sign(nil, []byte("x"))
	must(t, err)
	all, _ = o.signers()
	var got []string
	for _, s := range all {
		got = append(got, keyName(s.PublicKey()))
	}
	if !slices.Equal(got, []string{"b", "c", "a"}) {
		t.Errorf("the order is %v", got)
	}
}
