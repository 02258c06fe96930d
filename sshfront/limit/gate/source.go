package gate

import (
	"net"
	"net/netip"
)

// Source is the unit to which per-address limits apply: an IPv4 address (plain or IPv4-mapped) or an IPv6 /64
// network. A whole /64 counts as one source, because a client that controls one address in a /64 controls all of
// them. Source is comparable.
type Source struct{ netip.Prefix }

// SourceOf returns the Source for a connection's remote address. All non-TCP connections, which real users never
// make, share one Source.
func SourceOf(addr net.Addr) Source {
	ip, ok := AddressOf(addr)
	if !ok {
		return Source{}
	}
	bits := 64
	if ip.Is4() {
		bits = 32
	}
	p, err := ip.Prefix(bits)
	if err != nil {
		return Source{}
	}
	return Source{p}
}

// AddressOf returns the IP address of addr, unmapped and without a zone. It returns false if addr is not a TCP
// address.
func AddressOf(addr net.Addr) (netip.Addr, bool) {
	tcp, ok := addr.(*net.TCPAddr)
	if !ok {
		return netip.Addr{}, false
	}
	return tcp.AddrPort().Addr().Unmap().WithZone(""), true
}
