package sshclient

import (
	"encoding/pem"
	"errors"
	"fmt"
	"net/netip"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/crypto/ssh"

	"moniker/test/support/rig"
)

func TestHostKeyIsConfirmedOnceAndRecordedUnderOneName(t *testing.T) {
	a, b, impostor := fakeNode{key: "host"}.start(t), fakeNode{key: "host"}.start(t), fakeNode{key: "other"}.start(t)
	dir, u, list := t.TempDir(), &fakePrompter{answers: []string{"yes"}}, b.address+","+a.address+",never-reached,"+impostor.address
	known := writeFile(t, dir, "known_hosts", "never-reached "+formatKey(testPublicKey("other"))+"x") // the file has no trailing newline
	before := readFileOrEmpty(known)
	d := newTestDialer(t, u, dir, list)
	for _, n := range []*fakeNode{a, b} {
		_, err := dialAndClose(t, d, n.address, n)
		must(t, err)
	}
	if len(u.asked) != 1 || !strings.Contains(u.asked[0], ssh.FingerprintSHA256(testPublicKey("host"))) {
		t.Errorf("asked: %q", u.asked)
	}
	again := newTestDialer(t, &fakePrompter{}, dir, list)
	_, err := dialAndClose(t, again, b.address, b)
	must(t, err)
	again.Settle(b.address)
	for _, d := range []*Dialer{d, again} {
		if _, err := d.Dial(t.Context(), impostor.address); !errors.Is(err, errHostKey) || !isRefusal(err) {
			t.Errorf("another key: %v", err)
		}
	}
	if got, want := readFileOrEmpty(known), before+"\n"+a.knownHostsLine("host"); got != want {
		t.Errorf("known_hosts has\n%swant\n%s", got, want)
	}
}

func TestConflictingKnownHostsEntryOverridesTrustedClusterKey(t *testing.T) {
	dir, a, b := t.TempDir(), fakeNode{key: "host"}.start(t), fakeNode{key: "host"}.start(t)
	known := writeFile(t, dir, "known_hosts", b.knownHostsLine("database")+a.knownHostsLine("host"))
	d := newTestDialer(t, &fakePrompter{}, dir, a.address+","+b.address)
	_, err := dialAndClose(t, d, a.address, a)
	must(t, err)
	if _, err := d.Dial(t.Context(), b.address); !errors.Is(err, errHostKey) {
		t.Errorf("the host is accepted: %v", err)
	}
	if got := readFileOrEmpty(known); got != b.knownHostsLine("database")+a.knownHostsLine("host") {
		t.Errorf("known_hosts has\n%s", got)
	}
}

func TestDSAKeyInKnownHostsIsAnotherKey(t *testing.T) {
	dir, n := t.TempDir(), fakeNode{key: "host"}.start(t)
	writeFile(t, dir, "known_hosts", formatKnownHostsName("127.0.0.1", n.port)+" "+dsaKey+"\n")
	if _, err := newTestDialer(t, &fakePrompter{}, dir, n.address, acceptNew).Dial(t.Context(), n.address); !errors.Is(err, errHostKey) {
		t.Errorf("the host is not refused for its key: %v", err)
	}
}

func TestRevokedHostKeysMayListDSAKey(t *testing.T) {
	dir, n := t.TempDir(), fakeNode{key: "host"}.start(t)
	d := newTestDialer(t, &fakePrompter{}, dir, n.address, acceptNew, "RevokedHostKeys "+writeFile(t, dir, "revoked", dsaKey))
	_, err := dialAndClose(t, d, n.address, n)
	must(t, err)
}

// The first node is down, so the client reaches chat2. A changed or revoked key for another node on the command line
// must still be reported.
func TestHostKeyConflictIsReportedEvenForNodeThatWasNotReached(t *testing.T) {
	key, other := " "+formatKey(testPublicKey("host"))+"\n", " "+formatKey(testPublicKey("other"))+"\n"
	for name, c := range map[string]struct {
		known, option, says string
		trusted             bool
	}{
		"changed":                  {"chat1" + other, "", "known_hosts:1 has another one", false},
		"changed with accept-new":  {"chat1" + other, acceptNew, "known_hosts:1 has another one", false},
		"changed further on":       {"chat3" + other, acceptNew, "for chat3,", false},
		"changed with no":          {"chat1" + other, "StrictHostKeyChecking no", "has another one", true},
		"changed, and no for one":  {"chat1" + other, "Host chat2\nStrictHostKeyChecking no", "has another one", false},
		"changed beside a voucher": {"chat1" + other + "chat3" + key, "", "has another one", true},
		"revoked":                  {"@revoked chat1" + key, acceptNew, "known_hosts:1 revokes", false},
		"revoked beside a voucher": {"@revoked chat1" + key + "chat3" + key, "", "revokes", false},
		"revoked beside a listing": {"@revoked chat1" + key + "chat2" + key, "", "revokes", true},
		"RevokedHostKeys":          {"", "StrictHostKeyChecking no\nHost chat1\nRevokedHostKeys DIR/r", "RevokedHostKeys", false},
	} {
		dir, u := t.TempDir(), &fakePrompter{answers: []string{"yes"}}
		known := writeFile(t, dir, "known_hosts", c.known)
		writeFile(t, dir, "r", key)
		d := newTestDialer(t, u, dir, "chat1,chat2,chat3", strings.ReplaceAll(c.option, "DIR", dir))
		err := d.verifier.verify(d.hostByName("chat2"), netip.Addr{}, testPublicKey("host"))
		if (err == nil) != c.trusted || !strings.Contains(fmt.Sprint(err, u.warnings), c.says) || u.asked != nil || !c.trusted && readFileOrEmpty(known) != c.known {
			t.Errorf("%s: %v, %+v, and known_hosts has\n%s", name, err, u, readFileOrEmpty(known))
		}
	}
}

func TestRunningClientAcceptsHostKeyOnceItIsRecorded(t *testing.T) {
	dir, n := t.TempDir(), fakeNode{key: "host"}.start(t)
	d := newTestDialer(t, &fakePrompter{}, dir, n.address)
	d.verifier.accepted = testPublicKey("before the rotation")
	d.Settle(n.address)
	if _, err := d.Dial(t.Context(), n.address); !errors.Is(err, errHostKey) || !strings.Contains(err.Error(), "log in once with ssh") {
		t.Errorf("unknown key: %v", err)
	}
	writeFile(t, dir, "known_hosts", n.knownHostsLine("host"))
	_, err := dialAndClose(t, d, n.address, n)
	must(t, err)
}

func TestHostKeyErrorOfSkippedNodeIsShownAsWarning(t *testing.T) {
	dir, u, a, b := t.TempDir(), &fakePrompter{}, fakeNode{key: "other"}.start(t), fakeNode{key: "host"}.start(t)
	writeFile(t, dir, "known_hosts", a.knownHostsLine("host"))
	d := newTestDialer(t, u, dir, a.address+","+b.address)
	_, refusal := d.Dial(t.Context(), a.address)
	_, err := dialAndClose(t, d, b.address, b)
	must(t, err)
	d.Settle(b.address)
	if !errors.Is(refusal, errHostKey) || len(u.warnings) != 1 || !strings.Contains(u.warnings[0], a.address+": "+refusal.Error()) {
		t.Errorf("after %v, the warnings are %q", refusal, u.warnings)
	}
}

func TestHostKeyPromptRepeatsUntilAnsweredAndAnswerIsRemembered(t *testing.T) {
	for last, want := range map[string]error{"yes": nil, "no": errDeclined} {
		u := &fakePrompter{answers: []string{"y", last}}
		d := newTestDialer(t, u, t.TempDir(), "chat1,chat2")
		for _, name := range []string{"chat1", "chat2"} {
			if err := d.verifier.verify(d.hostByName(name), netip.Addr{}, testPublicKey("host")); !errors.Is(err, want) || len(u.asked) != 2 {
				t.Errorf("%s after y and %s: %v, asked %q", name, last, err, u.asked)
			}
		}
	}
}

// With UserKnownHostsFile /dev/null, the accepted key exists only in memory. A different key at another node must
// still be refused.
func TestDifferentHostKeyIsRefusedWhenKnownHostsIsDevNull(t *testing.T) {
	d := newTestDialer(t, &fakePrompter{answers: []string{"yes"}}, t.TempDir(), "chat1,chat2,chat3", "UserKnownHostsFile /dev/null")
	for _, c := range []struct {
		node, key string
		want      error
	}{{"chat1", "host", nil}, {"chat2", "other", errHostKey}, {"chat3", "host", nil}} {
		if err := d.verifier.verify(d.hostByName(c.node), netip.Addr{}, testPublicKey(c.key)); !errors.Is(err, c.want) {
			t.Errorf("%s with the key %q: %v, want %v", c.node, c.key, err, c.want)
		}
	}
}

// This scenario cannot be a case in TestSameOutcomeAsOpenSSH, because ssh skips CheckHostIP for loopback addresses.
func TestCheckHostIPOptionRefusesAddressWhoseKnownKeyDiffers(t *testing.T) {
	const check = "CheckHostIP yes"
	for _, c := range []struct {
		list, address  string
		options        []string
		trusted, noisy bool
	}{
		{"chat", "192.0.2.1", nil, true, false},
		{"chat", "192.0.2.2", []string{check}, true, false},
		{"chat", "192.0.2.1", []string{check}, false, true},
		{"chat:2222", "192.0.2.1", []string{check}, false, true},
		{"chat", "192.0.2.1", []string{check, "StrictHostKeyChecking accept-new"}, false, false},
		{"chat", "192.0.2.1", []string{check, "StrictHostKeyChecking no"}, true, true},
	} {
		dir, u := t.TempDir(), &fakePrompter{answers: []string{"no"}}
		writeFile(t, dir, "known_hosts", "chat "+formatKey(testPublicKey("host"))+"\n192.0.2.1 "+formatKey(testPublicKey("other"))+"\n")
		d := newTestDialer(t, u, dir, c.list, c.options...)
		err := d.verifier.verify(d.hostByName(c.list), netip.MustParseAddr(c.address), testPublicKey("host"))
		if (err == nil) != c.trusted || (len(u.asked)+len(u.warnings) > 0) != c.noisy {
			t.Errorf("%+v: %v, %+v", c, err, u)
		}
	}
}

func TestWithoutOpenSSHDialerUsesDefaultFiles(t *testing.T) {
	home, n := filepath.Join(t.TempDir(), "Ann Lee"), fakeNode{key: "host"}.start(t)
	writeFile(t, home, "id", privateKeyPEM(t, "b", ""))
	t.Setenv("HOME", home)
	t.Setenv("PATH", "")
	t.Setenv("SSH_AUTH_SOCK", "")
	for _, c := range []struct{ key, want string }{{"~/id", "ann with b"}, {"", "ann with a"}} {
		nodes, err := Resolve("ann@"+n.address, Options{Keys: []string{c.key}})
		must(t, err)
		u := &fakePrompter{answers: []string{"yes"}}
		d, err := nodes.Dialer(u)
		must(t, err)
		if login, err := dialAndClose(t, d, n.address, n); login != c.want || u.warnings != nil {
			t.Errorf("-i %q: %q, %v, %q", c.key, login, err, u.warnings)
		}
		if got := readFileOrEmpty(filepath.Join(home, ".ssh", "known_hosts")); got != n.knownHostsLine("host") {
			t.Errorf("known_hosts has %q", got)
		}
		writeFile(t, home, ".ssh/id_ecdsa", privateKeyPEM(t, "a", ""))
	}
}

// A user who gains a post-quantum key must stay in the account of their older key.
func TestWithoutOpenSSHPostQuantumKeyIsOfferedLast(t *testing.T) {
	home, n := t.TempDir(), fakeNode{key: "host"}.start(t)
	block, err := ssh.MarshalPrivateKey(rig.PostQuantumPrivateKey("ann"), "")
	must(t, err)
	writeFile(t, home, ".ssh/id_mldsa44_ed25519", string(pem.EncodeToMemory(block)))
	writeFile(t, home, ".ssh/known_hosts", n.knownHostsLine("host"))
	t.Setenv("HOME", home)
	t.Setenv("PATH", "")
	t.Setenv("SSH_AUTH_SOCK", "")
	for _, want := range []string{"ann with ssh-mldsa44-ed25519", "ann with a"} {
		nodes, err := Resolve("ann@"+n.address, Options{})
		must(t, err)
		d, err := nodes.Dialer(&fakePrompter{})
		must(t, err)
		if login, err := dialAndClose(t, d, n.address, n); login != want {
			t.Errorf("got %q, want %q: %v", login, want, err)
		}
		writeFile(t, home, ".ssh/id_rsa", privateKeyPEM(t, "a", ""))
	}
}

func TestWithoutOpenSSHDialerReadsKnownHosts2FileAndReportsIgnoredConfig(t *testing.T) {
	home, u := t.TempDir(), &fakePrompter{}
	writeFile(t, home, ".ssh/known_hosts2", "chat "+formatKey(testPublicKey("other")))
	writeFile(t, home, ".ssh/config", "User bob")
	t.Setenv("HOME", home)
	t.Setenv("PATH", "")
	nodes, err := Resolve("chat", Options{})
	must(t, err)
	d, err := nodes.Dialer(u)
	must(t, err)
	h := d.hostByName("chat")
	if err := d.verifier.verify(h, netip.Addr{}, testPublicKey("host")); !errors.Is(err, errHostKey) || len(h.globalFiles) != 2 {
		t.Errorf("a changed key: %v, with the global files %q", err, h.globalFiles)
	}
	if !strings.Contains(fmt.Sprint(u.warnings), "config is not used") {
		t.Errorf("warnings: %q", u.warnings)
	}
}
