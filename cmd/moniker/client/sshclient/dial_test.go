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

	"moniker/sshfront/terminal/resume"
	"moniker/test/support/rig"
)

const acceptNew = "StrictHostKeyChecking accept-new"

func TestUnsupportedOptionIsNamedInError(t *testing.T) {
	n, dir := fakeNode{key: "host"}.start(t), t.TempDir()
	for option, want := range map[string]string{
		"ProxyCommand -":                                  "only ssh can use -",
		"ProxyCommand false %d":                           "%d has no value",
		"ProxyCommand false\nProxyUseFdpass yes":          "ProxyUseFdpass",
		"VerifyHostKeyDNS yes\nStrictHostKeyChecking yes": "VerifyHostKeyDNS",
	} {
		if _, err := newTestDialer(t, &fakePrompter{}, dir, n.address, option).Dial(t.Context(), n.address); !isRefusal(err) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", option, err)
		}
	}
}

func TestDialingNodeAtCapacityReturnsItsDisconnectMessage(t *testing.T) {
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
	if _, err := newTestDialer(t, &fakePrompter{}, t.TempDir(), address, acceptNew).Dial(t.Context(), address); !errors.Is(err, resume.DisconnectError("Try again")) || isRefusal(err) {
		t.Errorf("refused with %#v", err)
	}
}

// securityKeyFiles returns the key files for a FIDO security key. The private key file contains only a handle.
func securityKeyFiles(t *testing.T) files {
	key, err := ssh.ParsePublicKey(ssh.Marshal(struct{ Type, Key, Application string }{ssh.KeyAlgoSKED25519, strings.Repeat("k", 32), "ssh:"}))
	must(t, err)
	return files{"token": string(pem.EncodeToMemory(&pem.Block{Type: "OPENSSH PRIVATE KEY", Bytes: []byte("a handle")})), "token.pub": formatKey(key)}
}

func TestUnsupportedKeyIsSkippedWithWarning(t *testing.T) {
	n, dir := fakeNode{key: "host"}.start(t), t.TempDir()
	old := pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Headers: map[string]string{"Proc-Type": "4,ENCRYPTED"}})
	for option, want := range map[string]string{
		"PKCS11Provider /lib.so": "PKCS11Provider",
		"IdentityFile " + writeFile(t, dir, "lone", securityKeyFiles(t)["token"]): "lone is a kind of key",
		"IdentityFile " + writeFile(t, dir, "old", string(old)):                   "old.pub is missing",
	} {
		u := &fakePrompter{}
		login, err := dialAndClose(t, newTestDialer(t, u, dir, n.address, option, acceptNew, "IdentityFile "+writeFile(t, dir, "a", privateKeyPEM(t, "a", ""))), n.address, n)
		if warnings := fmt.Sprint(u.warnings); login != "alice with a" || !strings.Contains(warnings, want) ||
			!strings.Contains(warnings, skippedKeyWarning.Error()) {
			t.Errorf("%s: %q, %v, %s", option, login, err, warnings)
		}
	}
}

func TestDSAKeyAfterUsableKeyIsSkippedSilently(t *testing.T) {
	n, dir, u := fakeNode{key: "host"}.start(t), t.TempDir(), &fakePrompter{}
	writeFile(t, dir, "dsa.pub", dsaKey)
	dsa := writeFile(t, dir, "dsa", string(pem.EncodeToMemory(&pem.Block{Type: "DSA PRIVATE KEY"})))
	d := newTestDialer(t, u, dir, n.address, acceptNew, "IdentityFile "+writeFile(t, dir, "a", privateKeyPEM(t, "a", "")), "IdentityFile "+dsa)
	if login, err := dialAndClose(t, d, n.address, n); login != "alice with a" || len(u.warnings) > 0 {
		t.Errorf("%q, %v, with the warnings %q", login, err, u.warnings)
	}
}

func TestConfigThatAllowsNoHostKeyAlgorithmIsPermanentError(t *testing.T) {
	n := fakeNode{key: "host"}.start(t)
	d := newTestDialer(t, &fakePrompter{}, t.TempDir(), n.address, acceptNew, "HostKeyAlgorithms ssh-rsa")
	if _, err := d.Dial(t.Context(), n.address); !isRefusal(err) || !strings.Contains(err.Error(), "HostKeyAlgorithms") {
		t.Errorf("refused with %#v", err)
	}
}

func TestUnsupportedCipherIsNotReportedAsWrongPassphrase(t *testing.T) {
	rig.RequireTools(t, "ssh-keygen")
	path, u := t.TempDir()+"/key", &fakePrompter{answers: []string{"", "right"}}
	rig.Run(t, exec.Command("ssh-keygen", "-t", "ed25519", "-a", "1", "-N", "right", "-Z", "aes256-gcm@openssh.com", "-f", path), time.Minute).Want(t, 0)
	if _, err := loadKeyFile(path, &prompter{user: u}).decrypt(); !strings.Contains(fmt.Sprint(err), "ssh-add") || len(u.asked) != 2 {
		t.Errorf("%v, after %q", err, u.asked)
	}
}

// refusingAgent is an SSH agent that refuses to sign unless allowSign is set.
type refusingAgent struct {
	agent.Agent
	allowSign atomic.Bool
}

func (a *refusingAgent) Sign(key ssh.PublicKey, data []byte) (*ssh.Signature, error) {
	if !a.allowSign.Load() {
		return nil, errors.New("not confirmed")
	}
	return a.Agent.Sign(key, data)
}

func TestAgentSigningFailureIsFatalOnlyAtFirstLogin(t *testing.T) {
	n, keys := fakeNode{key: "host"}.start(t), &refusingAgent{Agent: agent.NewKeyring()}
	must(t, keys.Add(agent.AddedKey{PrivateKey: rig.PrivateKey("a")}))
	socket := serveAgent(t, keys)
	d := newTestDialer(t, &fakePrompter{}, t.TempDir(), n.address, acceptNew, "IdentityAgent "+socket)
	if _, err := d.Dial(t.Context(), n.address); !isRefusal(err) || !strings.Contains(err.Error(), "-i KEY") {
		t.Errorf("at the first login: %v", err)
	}
	keys.allowSign.Store(true)
	d = newTestDialer(t, &fakePrompter{}, t.TempDir(), n.address, acceptNew, "IdentityAgent "+socket)
	_, err := dialAndClose(t, d, n.address, n)
	must(t, err)
	d.Settle(n.address)
	keys.allowSign.Store(false)
	if _, err := d.Dial(t.Context(), n.address); isRefusal(err) || !errors.Is(err, resume.ErrKey) {
		t.Errorf("at a later login: %v", err)
	}
}

func TestExplicitKeyNeverFallsBackToOtherKeys(t *testing.T) {
	n, dir := fakeNode{key: "host"}.start(t), t.TempDir()
	socket, _ := startAgent(t, "a", "b")
	config := writeConfig(t, dir, acceptNew, "IdentityAgent "+socket)
	for path, want := range map[string]string{
		writeFile(t, dir, "100% c", privateKeyPEM(t, "c", "")):    "alice with c",
		writeFile(t, dir, "b.pub", formatKey(testPublicKey("b"))): "alice with b",
		writeFile(t, dir, "c.pub", formatKey(testPublicKey("c"))): "no agent has that key",
		writeFile(t, dir, "putty.ppk", "PuTTY-User-Key-"):         "is no key in OpenSSH's format",
		dir + "/gone": "no such file",
	} {
		nodes, err := Resolve(n.address, Options{Config: config, Keys: []string{path}})
		must(t, err)
		got := ""
		d, err := nodes.Dialer(&fakePrompter{})
		if err == nil {
			got, err = dialAndClose(t, d, n.address, n)
		}
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, want) {
			t.Errorf("-i %s: %s, want %s", path, got, want)
		}
	}
}

func TestFailoverReusesUserAndKeyOfFirstLogin(t *testing.T) {
	a, b, dir := fakeNode{key: "host"}.start(t), fakeNode{key: "host"}.start(t), t.TempDir()
	socket, keys := startAgent(t, "b")
	d := newTestDialer(t, &fakePrompter{}, dir, "n1,n2", acceptNew, "HostName 127.0.0.1", "IdentityFile "+writeFile(t, dir, "a", privateKeyPEM(t, "a", "")),
		"Host n1", "Port "+a.port, "User bob", "IdentityAgent "+socket, "Host n2", "Port "+b.port)
	_, err := dialAndClose(t, d, "n1", a)
	must(t, err)
	d.Settle("n1")
	must(t, keys.RemoveAll())
	if login, err := dialAndClose(t, d, "n2", b); !errors.Is(err, resume.ErrKey) || isRefusal(err) {
		t.Errorf("while the agent lacks the key: %q, %v", login, err)
	}
	for _, name := range []string{"c", "b"} {
		must(t, keys.Add(agent.AddedKey{PrivateKey: rig.PrivateKey(name)}))
	}
	if login, err := dialAndClose(t, d, "n2", b); login != "bob with b" {
		t.Errorf("at the next node: %q, %v", login, err)
	}
}

func TestPassphraseIsNotRequestedAgainOnReconnect(t *testing.T) {
	n, dir, u := fakeNode{key: "host"}.start(t), t.TempDir(), &fakePrompter{answers: []string{"wrong", "right"}}
	d := newTestDialer(t, u, dir, n.address, acceptNew, "IdentityFile "+writeFile(t, dir, "locked", privateKeyPEM(t, "a", "right")))
	for range 2 {
		if login, err := dialAndClose(t, d, n.address, n); login != "alice with a" {
			t.Errorf("the login is %q, %v, want alice with key a", login, err)
		}
		d.Settle(n.address)
	}
	if len(u.asked) != 2 || !strings.Contains(u.asked[1], "locked") {
		t.Errorf("asked: %q", u.asked)
	}
}

func TestWrongPassphraseAndRejectedKeyArePermanentErrors(t *testing.T) {
	n, closed, dir := fakeNode{key: "host"}.start(t), fakeNode{key: "host", rejectsLogins: true}.start(t), t.TempDir()
	d := newTestDialer(t, &fakePrompter{answers: []string{"1", "2", "3"}}, dir, n.address+","+closed.address, acceptNew,
		"IdentityFile "+writeFile(t, dir, "locked", privateKeyPEM(t, "a", "right")))
	for range 2 { // the second dial must not prompt for the passphrase again
		if _, err := d.Dial(t.Context(), n.address); !errors.Is(err, errPassphrase) || !isRefusal(err) {
			t.Errorf("wrong passphrase: %v", err)
		}
	}
	if _, err := d.Dial(t.Context(), closed.address); !isRefusal(err) {
		t.Errorf("another key: %v", err)
	}
}

func TestRefusalWithoutKeySaysHowToCreateOne(t *testing.T) {
	closed := fakeNode{key: "host", rejectsLogins: true}.start(t)
	d := newTestDialer(t, &fakePrompter{}, t.TempDir(), closed.address, acceptNew)
	if _, err := d.Dial(t.Context(), closed.address); !isRefusal(err) || !strings.Contains(err.Error(), "ssh-keygen") {
		t.Error(err)
	}
}

func TestAlreadyUsedKeysAreOfferedLast(t *testing.T) {
	o := &keyOffer{aroundSign: func(_ ssh.Signer, sign func() error) error { return sign() }}
	for _, name := range []string{"a", "b", "c"} {
		o.keys = append(o.keys, identity{public: testPublicKey(name), signer: rig.Key(name)})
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
