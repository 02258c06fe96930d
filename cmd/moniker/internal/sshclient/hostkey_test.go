package sshclient

import (
	"errors"
	"fmt"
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
	known := write(t, dir, "known_hosts", b.listed("database")+a.listed("host"))
	d := dialer(t, &person{}, dir, a.address+","+b.address)
	_, err := visit(t, d, a.address, a)
	must(t, err)
	if _, err := d.Dial(t.Context(), b.address); !errors.Is(err, errHostKey) {
		t.Errorf("the host is accepted: %v", err)
	}
	if got := read(known); got != b.listed("database")+a.listed("host") {
		t.Errorf("known_hosts has\n%s", got)
	}
}

// The first node of each list is down.
func TestUnknownNodeHidesNoChangedOrRevokedKeyOfTheList(t *testing.T) {
	key, other := " "+words(public("host"))+"\n", " "+words(public("other"))+"\n"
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
		dir, u := t.TempDir(), &person{answers: []string{"yes"}}
		known := write(t, dir, "known_hosts", c.known)
		write(t, dir, "r", key)
		d := dialer(t, u, dir, "chat1,chat2,chat3", strings.ReplaceAll(c.option, "DIR", dir))
		err := d.known.judge(d.host("chat2"), netip.Addr{}, public("host"))
		if (err == nil) != c.trusted || !strings.Contains(fmt.Sprint(err, u.warnings), c.says) || u.asked != nil || !c.trusted && read(known) != c.known {
			t.Errorf("%s: %v, %+v, and known_hosts has\n%s", name, err, u, read(known))
		}
	}
}

func TestRefusalOfANodeThatIsPassedOverIsShown(t *testing.T) {
	dir, u, a, b := t.TempDir(), &person{}, node{key: "other"}.start(t), node{key: "host"}.start(t)
	write(t, dir, "known_hosts", a.listed("host"))
	d := dialer(t, u, dir, a.address+","+b.address)
	_, refusal := d.Dial(t.Context(), a.address)
	_, err := visit(t, d, b.address, b)
	must(t, err)
	d.Settle()
	if !errors.Is(refusal, errHostKey) || len(u.warnings) != 1 || !strings.Contains(u.warnings[0], a.address+": "+refusal.Error()) {
		t.Errorf("after %v, the warnings are %q", refusal, u.warnings)
	}
}

func TestQuestionIsRepeatedUntilYesOrNoAndNotAfterNo(t *testing.T) {
	for last, want := range map[string]error{"yes": nil, "no": errDeclined} {
		u := &person{answers: []string{"y", last}}
		d := dialer(t, u, t.TempDir(), "chat1,chat2")
		for _, name := range []string{"chat1", "chat2"} {
			if err := d.known.judge(d.host(name), netip.Addr{}, public("host")); !errors.Is(err, want) || len(u.asked) != 2 {
				t.Errorf("%s after y and %s: %v, asked %q", name, last, err, u.asked)
			}
		}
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

func TestWithoutOpenSSHTheSecondKnownHostsCountsAndTheConfigIsReported(t *testing.T) {
	home, u := t.TempDir(), &person{}
	write(t, home, ".ssh/known_hosts2", "chat "+words(public("other")))
	write(t, home, ".ssh/config", "User bob")
	t.Setenv("HOME", home)
	t.Setenv("PATH", "")
	nodes, err := Find("chat", Options{})
	must(t, err)
	d, err := nodes.Dialer(u)
	must(t, err)
	h := d.host("chat")
	if err := d.known.judge(h, netip.Addr{}, public("host")); !errors.Is(err, errHostKey) || len(h.globalFiles) != 2 {
		t.Errorf("a changed key: %v, with the global files %q", err, h.globalFiles)
	}
	if !strings.Contains(fmt.Sprint(u.warnings), "config is not used") {
		t.Errorf("warnings: %q", u.warnings)
	}
}
