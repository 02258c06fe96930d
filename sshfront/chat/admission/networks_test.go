package admission

import (
	"net"
	"net/netip"
	"testing"

	"moniker/fsm/ban"
	"moniker/sshfront/limit/gate"
)

func TestAddressMatchesNarrowestBannedNetwork(t *testing.T) {
	list := &ban.Networks{List: []string{"10.0.0.0/8", "10.1.0.0/16", "10.1.2.3/32", "2001:db8::/32", "2001:db8::1/128", "nonsense/8"}}
	var n networkBanMatcher
	for address, want := range map[string]string{
		"10.1.2.3": "10.1.2.3/32", "10.1.2.4": "10.1.0.0/16", "10.2.0.1": "10.0.0.0/8", "11.0.0.1": "",
		"2001:db8::1": "2001:db8::1/128", "2001:db8::2": "2001:db8::/32", "2001:db9::1": "", "::a01:203": "",
	} {
		if got := n.match(list, netip.MustParseAddr(address)); got != want {
			t.Errorf("%s is in %q, want %q", address, got, want)
		}
	}
	mapped, _ := gate.AddressOf(&net.TCPAddr{IP: net.ParseIP("::ffff:10.1.2.3"), Zone: "eth0"})
	if got := n.match(list, mapped); got != "10.1.2.3/32" {
		t.Errorf("an IPv4 address that came as IPv6 is in %q", got)
	}
}
