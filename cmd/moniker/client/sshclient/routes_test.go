package sshclient

import (
	"strings"
	"testing"
)

func TestLearnedNodesAreLookedUpOnCardThatUserHasNamed(t *testing.T) {
	const card = `Host moniker-chat1
		HostName 192.0.2.1
		Port 2222
	Host moniker-chat2
		HostName 192.0.2.2
		Port 2222
	Host moniker-192.0.2.5
		HostName 192.0.2.5
		Port 2222
	Host moniker-2001_db8__6
		HostName 2001:db8::6
		Port 2222
	Host moniker-chat2 moniker-2001_db8__6
		ProxyJump gate
	`
	const shells = `Host chat2 chat4
		HostName %h.internal
		Port 2200
		ProxyJump shells
	`
	const oldCard = `Host chat1
		HostName 192.0.2.1
		Port 2222
	Host chat2
		HostName 192.0.2.2
		Port 2222
	`
	for _, c := range []struct{ name, config, typed, advertised, want string }{
		{"a card", card + shells, "moniker-chat1", "chat1:2222 chat2:2222", "192.0.2.1:2222, 192.0.2.2:2222 through gate"},
		{"a further address of a name", card, "moniker-192.0.2.5", "chat2:2222", "192.0.2.2:2222 through gate"},
		{"an IPv6 address", card, "moniker-chat1", "chat1:2222 [2001:db8::6]:2222", "192.0.2.1:2222, [2001:db8::6]:2222 through gate"},
		{"nodes that are newer than the card", card + shells, "moniker-chat1", "chat1:2222 chat3:2222 chat4:2222",
			"192.0.2.1:2222, chat3:2222, chat4.internal:2222 through shells"},
		{"a machine's name beside a card", card, "chat1:2222", "chat1:2222 chat2:2222", "chat1:2222, chat2:2222"},
		{"a card with the machines' names", oldCard, "chat1", "chat1:2222 chat2:2222", "192.0.2.1:2222, 192.0.2.2:2222"},
		{"machines that are named like a card's hosts", "Host moniker-*\nHostName %h.internal", "moniker-1", "moniker-1:2222 moniker-2:2222",
			"moniker-1.internal:2222, moniker-2.internal:2222"},
	} {
		t.Run(c.name, func(t *testing.T) {
			nodes, err := Resolve(c.typed, Options{Config: writeConfig(t, t.TempDir(), c.config)})
			must(t, err)
			var got []string
			for _, h := range routeLearned(nodes, strings.Fields(c.advertised)...) {
				route := h.address()
				if proxy, ok := h.proxy(); ok {
					route += " through " + proxy.value
				}
				got = append(got, route)
			}
			if strings.Join(got, ", ") != c.want {
				t.Errorf("got %q, want %s", got, c.want)
			}
		})
	}
}

// routeLearned returns the hosts for the addresses that the first of the nodes has reported.
func routeLearned(nodes *Nodes, addresses ...string) []*host {
	var learned []*host
	for _, address := range addresses {
		learned = append(learned, (&referringNode{host: nodes.hosts[0]}).newLearnedHost(address))
	}
	return (&routes{options: nodes.options, found: map[target]*host{}}).apply(learned)
}
