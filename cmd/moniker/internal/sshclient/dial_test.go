package sshclient

import (
	"encoding/pem"
	"errors"
	"slices"
	"strings"
	"testing"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/agent"

	"moniker/test/rig"
)

const acceptNew = "StrictHostKeyChecking accept-new"

func TestWhatOnlySSHCanDoIsRefusedByName(t *testing.T) {
	n, dir := node{key: "host"}.start(t), t.TempDir()
	token := ssh.Marshal(struct{ Type, Key, Application string }{ssh.KeyAlgoSKED25519, strings.Repeat("k", 32), "ssh:"})
	tokenKey, err := ssh.ParsePublicKey(token)
	must(t, err)
	handle := string(pem.EncodeToMemory(&pem.Block{Type: "OPENSSH PRIVATE KEY", Bytes: []byte("a handle")}))
	old := pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Headers: map[string]string{"Proc-Type": "4,ENCRYPTED"}})
	write(t, dir, "token.pub", words(tokenKey))
	for option, want := range map[string]string{
		"ProxyJump gate":         "ProxyJump",
		"ProxyCommand false":     "ProxyCommand",
		"PKCS11Provider /lib.so": "PKCS11Provider",
		"VerifyHostKeyDNS yes\nStrictHostKeyChecking yes\nHostKeyAlias dns": "VerifyHostKeyDNS",
		"IdentityFile " + write(t, dir, "token", handle):                    "token is a kind of key",
		"IdentityFile " + write(t, dir, "lone", handle):                     "lone is a kind of key",
		"IdentityFile " + write(t, dir, "old", string(old)):                 "old.pub is missing",
	} {
		d := dialer(t, &person{}, dir, n.address, option, acceptNew, "IdentityFile "+write(t, dir, "a", private(t, "a", "")))
		if _, err := d.Dial(t.Context(), n.address); !isRefusal(err) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", option, err)
		}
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
	if login, err := visit(t, d, "n2", b); err == nil || isRefusal(err) {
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
