package sshclient

import (
	"errors"
	"net/netip"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/crypto/ssh"
)

func TestHostKeyIsAskedAboutOnceAndRecordedUnderOneName(t *testing.T) {
	a, b, stranger := node{key: "host"}.start(t), node{key: "host"}.start(t), node{key: "other"}.start(t)
	dir, u, list := t.TempDir(), &person{answers: []string{"yes"}}, b.address+","+a.address+",never-reached,"+stranger.address
	known := write(t, dir, "known_hosts", "never-reached "+words(public("other"))+"x") // its last line has no end
	before := read(known)
	d := dialer(t, u, dir, list)
	for _, n := range []*node{a, b} {
		_, err := visit(t, d, n.address, n)
		must(t, err)
	}
	if len(u.asked) != 1 || !strings.Contains(u.asked[0], ssh.FingerprintSHA256(public("host"))) {
		t.Errorf("asked: %q", u.asked)
	}
	again := dialer(t, &person{}, dir, list)
	_, err := visit(t, again, b.address, b)
	must(t, err)
	again.Settle()
	for _, d := range []*Dialer{d, again} {
		if _, err := d.Dial(t.Context(), stranger.address); !errors.Is(err, errHostKey) || !isRefusal(err) {
			t.Errorf("another key: %v", err)
		}
	}
	if got, want := read(known), before+"\n"+a.listed("host"); got != want {
		t.Errorf("known_hosts has\n%swant\n%s", got, want)
	}
}

func TestHostWithAnotherKeyIsNotTrustedForTheKeyOfTheCluster(t *testing.T) {
	dir, a, b := t.TempDir(), node{key: "host"}.start(t), node{key: "host"}.start(t)
	known := write(t, dir, "known_hosts", b.listed("database"))
	d := dialer(t, &person{answers: []string{"yes"}}, dir, a.address+","+b.address)
	_, err := visit(t, d, a.address, a)
	must(t, err)
	if _, err := d.Dial(t.Context(), b.address); !errors.Is(err, errHostKey) {
		t.Errorf("the host is accepted: %v", err)
	}
	if got := read(known); got != b.listed("database")+a.listed("host") {
		t.Errorf("known_hosts has\n%s", got)
	}
}

// With UserKnownHostsFile /dev/null, only the running program knows which key the user has accepted.
func TestOtherHostKeyIsRefusedIfKnownHostsKeepsNothing(t *testing.T) {
	d := dialer(t, &person{answers: []string{"yes"}}, t.TempDir(), "chat1,chat2,chat3", "UserKnownHostsFile /dev/null")
	for _, c := range []struct {
		node, key string
		want      error
	}{{"chat1", "host", nil}, {"chat2", "other", errHostKey}, {"chat3", "host", nil}} {
		if err := d.known.judge(d.host(c.node), netip.Addr{}, public(c.key)); !errors.Is(err, c.want) {
			t.Errorf("%s with the key %q: %v, want %v", c.node, c.key, err, c.want)
		}
	}
}

// ssh does not check the address on loopback, so this is no row of TestSameOutcomeAsOpenSSH.
func TestCheckHostIPRefusesAnAddressWithAnotherKey(t *testing.T) {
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
		dir, u := t.TempDir(), &person{answers: []string{"no"}}
		write(t, dir, "known_hosts", "chat "+words(public("host"))+"\n192.0.2.1 "+words(public("other"))+"\n")
		d := dialer(t, u, dir, c.list, c.options...)
		err := d.known.judge(d.host(c.list), netip.MustParseAddr(c.address), public("host"))
		if (err == nil) != c.trusted || (len(u.asked)+len(u.warnings) > 0) != c.noisy {
			t.Errorf("%+v: %v, %+v", c, err, u)
		}
	}
}

func TestWithoutOpenSSHTheUsualFilesAreUsed(t *testing.T) {
	home, n := filepath.Join(t.TempDir(), "Ann Lee"), node{key: "host"}.start(t)
	write(t, home, "id", private(t, "b", ""))
	t.Setenv("HOME", home)
	t.Setenv("PATH", "")
	t.Setenv("SSH_AUTH_SOCK", "")
	for _, c := range []struct{ key, want string }{{"~/id", "ann with b"}, {"", "ann with a"}} {
		nodes, err := Find("ann@"+n.address, Options{Key: c.key})
		must(t, err)
		u := &person{answers: []string{"yes"}}
		d, err := nodes.Dialer(u)
		must(t, err)
		if login, err := visit(t, d, n.address, n); login != c.want || u.warnings != nil {
			t.Errorf("-i %q: %q, %v, %q", c.key, login, err, u.warnings)
		}
		if got := read(filepath.Join(home, ".ssh", "known_hosts")); got != n.listed("host") {
			t.Errorf("known_hosts has %q", got)
		}
		write(t, home, ".ssh/id_ecdsa", private(t, "a", ""))
	}
}
