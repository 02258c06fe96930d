package config

import (
	"fmt"
	"net/netip"
	"strings"

	"moniker/cmd/moniker/cli/cmdio"
)

const proxyFromHint = "It takes IP addresses and networks, without names and ports: 10.0.0.9, 10.0.1.0/24, 2001:db8::/64"

func checkProxyNetworks(flag, list string) error {
	all, err := ParseProxyNetworks(list)
	if err == nil && len(all) == 0 {
		return cmdio.UsageError(flag+" has no address.", proxyFromHint)
	}
	return err
}

// ParseProxyNetworks parses the load balancer networks listed in --proxy-from. A bare IP address becomes a single-host
// prefix.
func ParseProxyNetworks(list string) (all []netip.Prefix, err error) {
	for _, entry := range splitList(list) {
		p, err := netip.ParsePrefix(entry)
		if a, addrErr := netip.ParseAddr(entry); addrErr == nil && !strings.Contains(entry, "%") {
			p, err = a.Prefix(a.BitLen())
		}
		switch {
		case err != nil:
			return nil, cmdio.UsageError("invalid address for --proxy-from: "+formatInvalidValue(entry)+".", proxyFromHint)
		case p != p.Masked(): // reject a prefix with host bits set; it could mean the network or, as in the output of `ip address`, a single host
			return nil, cmdio.UsageError(entry+" in --proxy-from can mean an address or its network.", fmt.Sprintf("Write %s or %s.", p.Addr(), p.Masked()))
		case p.Addr().Is4In6():
			p = netip.PrefixFrom(p.Addr().Unmap(), p.Bits()-96)
		}
		all = append(all, p)
	}
	return all, nil
}
