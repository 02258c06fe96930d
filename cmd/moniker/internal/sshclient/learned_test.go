package sshclient

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"moniker/sshfront/resume"
)

func TestLearnedNodeCountsOnlyWithTheVerifiedKey(t *testing.T) {
	good, old, stranger, stale := node{key: "host"}.start(t), node{key: "host"}.start(t), node{key: "other"}.start(t), node{key: "host"}.start(t)
	others := []string{good.address, old.address, stranger.address, stale.address}
	first := node{key: "host", others: others}.start(t)
	dir, u := t.TempDir(), &person{}
	before := first.listed("host") + stranger.listed("other") + stale.listed("database")
	known := write(t, dir, "known_hosts", before)
	d := dialer(t, u, dir, "bob@"+first.address, "StrictHostKeyChecking no", "IdentityFile "+write(t, dir, "b", private(t, "b", "")))
	_, err := visit(t, d, first.address, first)
	must(t, err)
	for _, n := range []*node{good, old} {
		if login, err := visit(t, d, n.address, n); login != "bob with b" {
			t.Errorf("at a learned node: %q, %v", login, err)
		}
	}
	for _, n := range []*node{stranger, stale} {
		if _, err := d.Dial(t.Context(), n.address); !errors.Is(err, errHostKey) {
			t.Errorf("a node that known_hosts has with another key: %v", err)
		}
	}
	if got := d.Learned(); !slices.Equal(got, others) {
		t.Errorf("after nodes that name no others, these are known: %q", got)
	}
	if read(known) != before || u.asked != nil {
		t.Errorf("asked %q, and known_hosts has\n%s", u.asked, read(known))
	}
}

func TestLearnedNodeMayShowTheNextKey(t *testing.T) {
	rotated := node{key: "next"}.start(t)
	first := node{key: "host", others: []string{rotated.address}, signs: "next", announce: [][]byte{public("next").Marshal()}}.start(t)
	for update, want := range map[string]error{"yes": nil, "no": errHostKey} {
		dir := t.TempDir()
		write(t, dir, "known_hosts", first.listed("host"))
		d := dialer(t, &person{}, dir, first.address, "UpdateHostKeys "+update)
		_, err := visit(t, d, first.address, first)
		must(t, err)
		if _, err := visit(t, d, rotated.address, rotated); !errors.Is(err, want) {
			t.Errorf("UpdateHostKeys %s: %v, want %v", update, err, want)
		}
		if known := read(filepath.Join(dir, "known_hosts")); strings.Contains(known, ":"+rotated.port+" ") {
			t.Errorf("known_hosts has the learned node:\n%s", known)
		}
	}
}

func TestLearnedListIsBoundedAndHasNoNodeTwice(t *testing.T) {
	others := []string{"named.example:22", "n0.example:22"}
	for i := range 1000 {
		others = append(others, fmt.Sprintf("n%d.example:22", i))
	}
	n := node{key: "host", others: others}.start(t)
	d := dialer(t, &person{answers: []string{"yes"}}, t.TempDir(), n.address+",named.example")
	_, err := visit(t, d, n.address, n)
	must(t, err)
	if got := d.Learned(); !slices.Equal(got, others[2:resume.MaxNodes]) {
		t.Errorf("learned %q", got)
	}
}

func TestUnusableAddressesAreNotLearned(t *testing.T) {
	for _, local := range []bool{false, true} {
		v := &voucher{host: &host{}, local: local}
		for address, want := range map[string]bool{
			"chat2.example.org:2222": true, "10.0.0.2:22": true, "[2001:db8::2]:22": true,
			"127.0.0.1:2202": local, "[::1]:22": local, "[::ffff:127.0.0.1]:22": local,
			"0.0.0.0:22": false, "[::]:22": false, ":22": false, "169.254.0.1:22": false, "224.0.0.1:22": false, "[2001:db8::2%eth0]:22": false,
			"": false, "chat2": false, "chat2:0": false, "chat2:ssh": false, "-oX:22": false, "a b:22": false, "\x1b[2J:22": false, "*:22": false,
		} {
			if got := v.hostAt(address) != nil; got != want {
				t.Errorf("%q from a node on loopback (%t): learned is %t", address, local, got)
			}
		}
	}
}

func TestLearnedNameDoesNotLeadARemoteClientToItself(t *testing.T) {
	n := node{key: "host"}.start(t)
	d := dialer(t, &person{}, t.TempDir(), "chat")
	d.learned = []*host{(&voucher{host: d.host("chat"), key: public("host")}).hostAt("localhost:" + n.port)}
	if _, err := d.Dial(t.Context(), "localhost:"+n.port); err == nil || err.Error() != "is no address of a node" {
		t.Errorf("got %v", err)
	}
}
