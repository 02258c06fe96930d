package sshclient

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"moniker/sshfront/terminal/resume"
	"moniker/test/support/cmdtest"
	"moniker/transport/dnscache"
)

func TestLearnedNodeMustPresentVerifiedHostKey(t *testing.T) {
	good, old, impostor, stale := fakeNode{key: "host"}.start(t), fakeNode{key: "host"}.start(t), fakeNode{key: "other"}.start(t), fakeNode{key: "host"}.start(t)
	others := []string{good.address, old.address, impostor.address, stale.address}
	first := fakeNode{key: "host", peers: others}.start(t)
	dir, u := t.TempDir(), &fakePrompter{}
	before := first.knownHostsLine("host") + impostor.knownHostsLine("other") + stale.knownHostsLine("database")
	known := writeFile(t, dir, "known_hosts", before)
	d := newTestDialer(t, u, dir, "bob@"+first.address, "StrictHostKeyChecking no", "IdentityFile "+writeFile(t, dir, "b", privateKeyPEM(t, "b", "")))
	_, err := dialAndClose(t, d, first.address, first)
	must(t, err)
	for _, n := range []*fakeNode{good, old} {
		if login, err := dialAndClose(t, d, n.address, n); login != "bob with b" {
			t.Errorf("at a learned node: %q, %v", login, err)
		}
	}
	for _, n := range []*fakeNode{impostor, stale} {
		if _, err := d.Dial(t.Context(), n.address); !errors.Is(err, errHostKey) {
			t.Errorf("a node that known_hosts has with another key: %v", err)
		}
	}
	if got := d.Learned(); !slices.Equal(got, others) {
		t.Errorf("after nodes that name no others, these are known: %q", got)
	}
	if readFileOrEmpty(known) != before || u.asked != nil {
		t.Errorf("asked %q, and known_hosts has\n%s", u.asked, readFileOrEmpty(known))
	}
}

func TestLearnedNodeMayPresentRotatedHostKey(t *testing.T) {
	rotated := fakeNode{key: "next"}.start(t)
	first := fakeNode{key: "host", peers: []string{rotated.address}, proofKey: "next", announce: [][]byte{testPublicKey("next").Marshal()}}.start(t)
	for update, want := range map[string]error{"yes": nil, "no": errHostKey} {
		dir := t.TempDir()
		writeFile(t, dir, "known_hosts", first.knownHostsLine("host"))
		d := newTestDialer(t, &fakePrompter{}, dir, first.address, "UpdateHostKeys "+update)
		_, err := dialAndClose(t, d, first.address, first)
		must(t, err)
		if _, err := dialAndClose(t, d, rotated.address, rotated); !errors.Is(err, want) {
			t.Errorf("UpdateHostKeys %s: %v, want %v", update, err, want)
		}
		if known := readFileOrEmpty(filepath.Join(dir, "known_hosts")); strings.Contains(known, ":"+rotated.port+" ") {
			t.Errorf("known_hosts has the learned node:\n%s", known)
		}
	}
}

func TestLearnedNodeListIsBoundedAndDeduplicated(t *testing.T) {
	others := []string{"named.example:22", "n0.example:22"}
	for i := range 1000 {
		others = append(others, fmt.Sprintf("n%d.example:22", i))
	}
	n := fakeNode{key: "host", peers: others}.start(t)
	d := newTestDialer(t, &fakePrompter{answers: []string{"yes"}}, t.TempDir(), n.address+",named.example")
	_, err := dialAndClose(t, d, n.address, n)
	must(t, err)
	if got := d.Learned(); !slices.Equal(got, others[2:resume.MaxNodes]) {
		t.Errorf("learned %q", got)
	}
}

func TestUnusableAddressesAreNotLearned(t *testing.T) {
	for _, local := range []bool{false, true} {
		v := &referringNode{host: &host{}, local: local}
		for address, want := range map[string]bool{
			"chat2.example.org:2222": true, "10.0.0.2:22": true, "[2001:db8::2]:22": true,
			"127.0.0.1:2202": local, "[::1]:22": local, "[::ffff:127.0.0.1]:22": local,
			"0.0.0.0:22": false, "[::]:22": false, ":22": false, "169.254.0.1:22": false, "224.0.0.1:22": false, "[2001:db8::2%eth0]:22": false,
			"": false, "chat2": false, "chat2:0": false, "chat2:ssh": false, "-oX:22": false, "a b:22": false, "\x1b[2J:22": false, "*:22": false,
		} {
			if got := v.newLearnedHost(address) != nil; got != want {
				t.Errorf("%q from a node on loopback (%t): learned is %t", address, local, got)
			}
		}
	}
}

func TestHostnameLearnedFromRemoteNodeMustNotResolveToLoopback(t *testing.T) {
	n := fakeNode{key: "host"}.start(t)
	d := newTestDialer(t, &fakePrompter{}, t.TempDir(), "chat")
	d.learned = []*host{(&referringNode{host: d.hostByName("chat"), key: testPublicKey("host")}).newLearnedHost("localhost:" + n.port)}
	if _, err := d.Dial(t.Context(), "localhost:"+n.port); err == nil || err.Error() != "is no address of a node" {
		t.Errorf("Dial = %v, want the address refused as no node's", err)
	}
}

func TestNodesThatWereNeverDialedAreReachedWithoutDNS(t *testing.T) {
	listed, learned, impostor := fakeNode{key: "host"}.start(t), fakeNode{key: "host"}.start(t), fakeNode{key: "other"}.start(t)
	first := fakeNode{key: "host", peers: []string{"learned:" + learned.port, "impostor:" + impostor.port}}.start(t)
	d := newTestDialer(t, &fakePrompter{answers: []string{"yes"}}, t.TempDir(), first.address+",listed:"+listed.port)
	var dns cmdtest.Resolver
	d.addresses = dnscache.New(&dns)
	_, err := dialAndClose(t, d, first.address, first)
	must(t, err)
	d.Settle(first.address)
	dns.Down.Store(true)
	for name, n := range map[string]*fakeNode{"listed": listed, "learned": learned} {
		if _, err := dialAndClose(t, d, name+":"+n.port, n); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
	if _, err := d.Dial(t.Context(), "impostor:"+impostor.port); !errors.Is(err, errHostKey) {
		t.Errorf("another host key at a remembered address: %v", err)
	}
}

func TestLearnedNameFollowsSSHConfig(t *testing.T) {
	second := fakeNode{key: "host"}.start(t)
	first := fakeNode{key: "host", peers: []string{"chat1:2222", "chat2:" + second.port, "chat3:2222"}}.start(t)
	d := newTestDialer(t, &fakePrompter{}, t.TempDir(), first.address+",typed", acceptNew,
		"Host typed chat1", "HostName 192.0.2.1", "Port 2222",
		"Host chat2", "HostName 127.0.0.1",
		"Host chat3", "ProxyCommand sh -c 'echo gate of %h >&2'")
	var dns cmdtest.Resolver
	dns.Down.Store(true)
	d.addresses = dnscache.New(&dns)
	_, err := dialAndClose(t, d, first.address, first)
	must(t, err)
	d.Settle(first.address)
	if got := d.Learned(); !slices.Equal(got, first.peers[1:]) {
		t.Fatalf("learned %q", got)
	}
	_, err = dialAndClose(t, d, "chat2:"+second.port, second)
	must(t, err)
	if _, err := d.Dial(t.Context(), "chat3:2222"); fmt.Sprint(err) != "ProxyCommand: gate of chat3" {
		t.Errorf("through its own proxy: %v", err)
	}
}

func TestLearnedNameTakesPortAndJumpHostFromSSHConfig(t *testing.T) {
	config := writeConfig(t, t.TempDir(), "Host tunnel shared", "HostName 127.0.0.1", "Port 2202", "Host behind", "ProxyJump gw-%h")
	for list, want := range map[string]string{
		"chat1":      "127.0.0.1:2202 127.0.0.1:1 127.0.0.1:2 behind:2222 plain:2222",
		"chat1:2222": "127.0.0.1:2222 127.0.0.1:1 127.0.0.1:2 behind:2222 plain:2222",
	} {
		nodes, err := Resolve(list, Options{Config: config})
		must(t, err)
		routed := routeLearned(nodes, "tunnel:2222", "shared:1", "shared:2", "behind:2222", "plain:2222")
		var got []string
		for _, h := range routed {
			got = append(got, h.address())
		}
		jump := routed[3].jumpArgs(routed[3].config.get("proxyjump"), true)
		if strings.Join(got, " ") != want || jump[len(jump)-1] != "gw-behind" {
			t.Errorf("%s: learned %q, and jumps with %q", list, got, jump)
		}
	}
}
