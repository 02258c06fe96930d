package admission

import (
	"net/netip"
	"slices"
	"sync/atomic"

	"moniker/fsm/ban"
)

// networkBanMatcher finds the banned network that contains an address. It caches the parsed form of the latest ban
// list.
type networkBanMatcher struct {
	latest atomic.Pointer[parsedNetworks]
}

type parsedNetworks struct {
	list    *ban.Networks
	subject map[netip.Prefix]string // ban subject of each prefix
	lengths []int                   // distinct prefix lengths, longest first
}

// match returns the narrowest network in the list that contains the address, or "" if there is none.
func (n *networkBanMatcher) match(list *ban.Networks, a netip.Addr) string {
	p := n.latest.Load()
	if p == nil || p.list != list {
		p = parseNetworks(list)
		n.latest.Store(p)
	}
	for _, bits := range p.lengths {
		if prefix, err := a.Prefix(bits); err == nil && p.subject[prefix] != "" {
			return p.subject[prefix]
		}
	}
	return ""
}

func parseNetworks(list *ban.Networks) *parsedNetworks {
	n := &parsedNetworks{list: list, subject: map[netip.Prefix]string{}}
	for _, subject := range list.List {
		p, err := netip.ParsePrefix(subject)
		if err != nil { // an invalid prefix matches no address
			continue
		}
		n.subject[p] = subject
		if !slices.Contains(n.lengths, p.Bits()) {
			n.lengths = append(n.lengths, p.Bits())
		}
	}
	slices.SortFunc(n.lengths, func(a, b int) int { return b - a })
	return n
}
