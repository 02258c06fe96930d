package config

import (
	"fmt"
	"net/netip"
	"strings"

	"moniker/cmd/moniker/internal/clierror"
)

const balancerForms = "It takes IP addresses and networks, without names and ports: 10.0.0.9, 10.0.1.0/24, 2001:db8::/64"

func checkBalancers(flag, list string) error {
	all, err := ParseBalancers(list)
	if err == nil && len(all) == 0 {
		return clierror.Usage(flag+" has no address.", balancerForms)
	}
	return err
}

// ParseBalancers returns the networks of --proxy-from. An address stands only for itself.
func ParseBalancers(list string) (all []netip.Prefix, err error) {
	for _, typed := range splitList(list) {
		p, err := netip.ParsePrefix(typed)
		if a, notAddr := netip.ParseAddr(typed); notAddr == nil && !strings.Contains(typed, "%") {
			p, err = a.Prefix(a.BitLen())
		}
		switch {
		case err != nil:
			return nil, clierror.Usage("invalid address for --proxy-from: "+shown(typed)+".", balancerForms)
		case p != p.Masked(): // as `ip address` shows one machine
			return nil, clierror.Usage(typed+" in --proxy-from can mean an address or its network.", fmt.Sprintf("Write %s or %s.", p.Addr(), p.Masked()))
		case p.Addr().Is4In6():
			p = netip.PrefixFrom(p.Addr().Unmap(), p.Bits()-96)
		}
		all = append(all, p)
	}
	return all, nil
}
