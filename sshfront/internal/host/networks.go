package host

import (
	"net/netip"
	"slices"
	"sync/atomic"

	"moniker/fsm/ban"
)

// networks finds the banned network that an address is in. It keeps the parsed form of the
// newest list.
type networks struct {
	latest atomic.Pointer[parsedNetworks]
}

type parsedNetworks struct {
	list    *ban.Networks
	subject map[netip.Prefix]string // under which the network is banned
	lengths []int                   // of prefixes, the longest first
}

// match returns the narrowest network of a list that an address is in, or "".
func (n *networks) match(list *ban.Networks, a netip.Addr) string {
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
		if err != nil { // no address is in it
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
