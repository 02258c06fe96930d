package admin

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"moniker/cluster"
	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/node/datadir"
	"moniker/fsm"
	"moniker/sshfront"
)

// fakeResolver maps a name to its addresses, which blanks separate. A name with the value "silent" gets no answer.
type fakeResolver map[string]string

func (r fakeResolver) LookupNetIP(ctx context.Context, _, host string) (ips []netip.Addr, _ error) {
	switch r[host] {
	case "":
		return nil, &net.DNSError{Name: host, Err: "no such host", IsNotFound: true}
	case "silent":
		<-ctx.Done()
		return nil, &net.DNSError{Name: host, Err: "i/o timeout", IsTimeout: true}
	}
	for ip := range strings.FieldsSeq(r[host]) {
		ips = append(ips, netip.MustParseAddr(ip))
	}
	return ips, nil
}

// newClusterAdvertising returns a cluster with a host key, whose two nodes advertise the given SSH addresses.
func newClusterAdvertising(t *testing.T, first, second string) *fakeCluster {
	f := newEmptyCluster(t)
	f.mustApply(0, fsm.Register{Node: node1, Incarnation: inc3, Replaces: inc1, Peer: "127.0.0.1:7201", SSH: first, Version: fsm.Newest})
	f.mustApply(0, fsm.Register{Node: node2, Incarnation: inc2 + 1, Replaces: inc2, Peer: "127.0.0.1:7202", SSH: second, Version: fsm.Newest})
	f.self = inc3
	var err error
	if f.hostKeys.Now, _, err = datadir.NewHostKey(); err != nil {
		t.Fatal(err)
	}
	return f
}

func (f *fakeCluster) runCard(r Resolver, args ...string) callResult {
	config := f.config()
	config.Resolver = r
	var out, errs strings.Builder
	exit := New(f, f, config).RunLocal(f.t.Context(), sshfront.AdminRequest{Args: append([]string{"card"}, args...), Stdout: &out, Stderr: &errs, Width: 20}, nil)
	return callResult{exit, out.String(), errs.String()}
}

func TestCardHasBothHostKeysAndNeedsNoQuorum(t *testing.T) {
	f := newClusterAdvertising(t, "chat1:2222", "chat2:22")
	var keys hostKeysJSON
	if err := json.Unmarshal([]byte(f.run(noTerminal, "hostkey rotate --json").out), &keys); err != nil {
		t.Fatal(err)
	}
	_, current, _ := strings.Cut(keys.KnownHosts[0], " ")
	_, next, _ := strings.Cut(keys.KnownHosts[2], " ")
	want := fmt.Sprintf(`# Put the lines down to "Host *" at the top of ~/.ssh/config, and delete any earlier card of this chat.
# Use these host names in your jobs, because a machine's own name leads to its shell.
# Add them to your other Host blocks for this chat, such as one with a ProxyJump.
Host moniker-chat1
  HostName 192.0.2.1
  Port 2222
Host moniker-chat2
  HostName 2001:db8::2
  Port 22
Host moniker-chat1 moniker-chat2
  HostKeyAlias moniker
  UserKnownHostsFile ~/.ssh/known_hosts_chat1
  UpdateHostKeys yes
  ConnectTimeout 20
  ServerAliveInterval 5
  ServerAliveCountMax 3
Host *

# Replace the content of the file ~/.ssh/known_hosts_chat1 with this, or create it:
moniker %s
moniker %s

# Then log in with one of these commands:
moniker chat moniker-chat1,moniker-chat2
ssh moniker-chat1
ssh moniker-chat2

# In another SSH app, accept only this host key:
# %s
# and later %s
`, current, next, keys.Current, keys.Next)
	dns := fakeResolver{"chat1": "192.0.2.1", "chat2": "2001:db8::2"}
	expectExactOutput(t, f.runCard(dns), cli.Done, want, "")
	f.readErr = cluster.ErrNoLeader
	expectExactOutput(t, f.runCard(dns), cli.Done, want, "n1's own copy, up to 41 s old\n")
	f.runAndExpectOutput("hostkey show", "moniker admin card")
}

func TestCardChoosesAddressesThatColleaguesCanUse(t *testing.T) {
	dns := fakeResolver{
		"chat1": "192.0.2.1", "own": "127.0.1.1", "blocked": "0.0.0.0", "link": "fe80::1%eth0 169.254.0.1",
		"mixed": "127.0.1.1 2001:db8::1 ::ffff:10.0.0.1", "all": "192.0.2.2 192.0.2.1 192.0.2.2",
	}
	// In this table, "+" stands for "moniker-".
	const chat1 = "Host +chat1; HostName 192.0.2.1; Port 2222; "
	for _, c := range []struct{ first, second, blocks, targets, problem string }{
		{"chat1:2222", "", chat1 + "Host +chat1", "+chat1", ""},
		{"chat1:2222", "chat1:2222", chat1 + "Host +chat1", "+chat1", ""},
		{"chat1:2222", "chat1:2223", chat1 + "Host +chat1", "+chat1,+chat1:2223", ""},
		{"mixed:22", "", "Host +mixed; HostName 10.0.0.1; Port 22; Host +mixed", "+mixed", ""},
		{"all:22", "all:22", "Host +all; HostName 192.0.2.1; Port 22; Host +192.0.2.2; HostName 192.0.2.2; Port 22; Host +all +192.0.2.2", "+all,+192.0.2.2", ""},
		{"192.0.2.9:22", "", "Host +192.0.2.9; HostName 192.0.2.9; Port 22; Host +192.0.2.9", "+192.0.2.9", ""},
		{"[2001:db8::1]:22", "[2001:db8::1]:23", "Host +2001_db8__1; HostName 2001:db8::1; Port 22; Host +2001_db8__1", "+2001_db8__1,+2001_db8__1:23", ""},
		{"127.0.0.1:22", "127.0.0.1:23", "Host +127.0.0.1; HostName 127.0.0.1; Port 22; Host +127.0.0.1", "+127.0.0.1,+127.0.0.1:23", "127.0.0.1 works only on"},
		{"chat1:2222", "own:22", chat1 + "Host +own; HostName own; Port 22; Host +chat1 +own", "+chat1,+own", "the name own to 127.0.1.1,"},
		{"blocked:22", "blocked:23", "Host +blocked; HostName blocked; Port 22; Host +blocked", "+blocked,+blocked:23", "the name blocked to 0.0.0.0,"},
		{"link:22", "", "Host +link; HostName link; Port 22; Host +link", "+link", "the name link to fe80::1%eth0,"},
		{"gone:22", "", "Host +gone; HostName gone; Port 22; Host +gone", "+gone", "n1 cannot resolve the name gone."},
	} {
		r := newClusterAdvertising(t, c.first, c.second).runCard(dns, "--json")
		var card cardJSON
		if err := json.Unmarshal([]byte(r.out), &card); err != nil || r.exit != 0 {
			t.Fatalf("%+v: %+v", c, r)
		}
		short := strings.NewReplacer("\n  ", "; ", "\n", "; ", "moniker-", "+")
		blocks, _, _ := strings.Cut(short.Replace(card.SSHConfig), "; HostKeyAlias")
		if blocks != c.blocks || short.Replace(card.Chat) != "moniker chat "+c.targets || strings.Contains(card.KnownHostsFile, ":") {
			t.Errorf("%+v: the card is %+v", c, card)
		}
		if !strings.Contains(r.err, c.problem) || strings.Count(r.err, "moniker: ") != min(1, len(c.problem)) {
			t.Errorf("%+v: the problems are %q", c, r.err)
		}
	}
}

func TestCardNamesFurtherPortOfHostInItsCommand(t *testing.T) {
	r := newClusterAdvertising(t, "192.0.2.1:2222", "192.0.2.1:2223").runCard(fakeResolver{})
	if !strings.Contains(r.out, "\nssh moniker-192.0.2.1\nssh -p 2223 moniker-192.0.2.1\n\n") {
		t.Errorf("%+v", r)
	}
}

func TestCardLeavesOutAddressesThatAreNotPlainText(t *testing.T) {
	for _, address := range []string{
		"*:22", "chat?:22", "!chat1:22", "-oPort=1:22", "a b:22", "a\nHost b:22", "%h:22", "a;b:22", "`a`:22", "#a:22", "\x1b[2J:22",
		"a:22\nPort 1", "a:0", "a", "0.0.0.0:22", "[::]:22", "169.254.0.1:22", "[fe80::1%eth0]:22", "[2001:db8::1%a b]:22", "[::1%a b]:22",
	} {
		want := newClusterAdvertising(t, "192.0.2.1:22", "")
		f := newClusterAdvertising(t, "192.0.2.1:22", address)
		f.hostKeys = want.hostKeys
		problem := fmt.Sprintf("moniker: the card leaves out n2, because colleagues cannot use its address %q.\n  %s\n", address, advertiseHint)
		expectExactOutput(t, f.runCard(fakeResolver{}), cli.Done, want.runCard(fakeResolver{}).out, problem)
	}
	r := newClusterAdvertising(t, "*:22", "").runCard(fakeResolver{})
	if r.exit != 1 || r.out != "" || !strings.Contains(r.err, "leaves out n1") {
		t.Errorf("without any address: %+v", r)
	}
}

func TestCardWaitsOnceForSilentDNS(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newClusterAdvertising(t, "chat1:2222", "chat2:2222")
		start := time.Now()
		r := f.runCard(fakeResolver{"chat1": "silent", "chat2": "silent"}, "--json")
		var card cardJSON
		if err := json.Unmarshal([]byte(r.out), &card); err != nil {
			t.Fatal(err)
		}
		want := []cardHostJSON{{Name: "moniker-chat1", Port: 2222}, {Name: "moniker-chat2", Port: 2222}}
		if took := time.Since(start); took != lookupTimeout || !slices.Equal(card.Hosts, want) || strings.Count(r.err, "cannot resolve") != 2 {
			t.Errorf("after %s: %+v", took, r)
		}
	})
}
