// Package advertised parses the SSH addresses that nodes advertise. `admin card` writes these addresses into an
// ssh_config, and the clients dial them, so both must agree on which addresses are usable and on their names on a card.
package advertised

import (
	"net"
	"net/netip"
	"regexp"
	"strconv"
	"strings"
)

// Address is an advertised address that is safe to write into an ssh_config or to pass to a program.
type Address struct {
	Host string     // a host name or an IP address
	IP   netip.Addr // valid only if Host is an IP address
	Port uint16
}

// safeHostName matches the host names that are neither a pattern in ssh_config, nor an option or syntax in a shell. A
// ProxyCommand or a "Match exec" rule may pass the name to another program.
var safeHostName = regexp.MustCompile(`^\w[\w.-]*$`)

// Parse parses HOST:PORT. It returns false unless the port is a number above zero, and the host is a safe name, a
// remote IP address or a loopback address.
func Parse(address string) (Address, bool) {
	host, digits, err := net.SplitHostPort(address)
	if err != nil {
		return Address{}, false
	}
	port, err := strconv.ParseUint(digits, 10, 16)
	if err != nil || port == 0 {
		return Address{}, false
	}
	ip, err := netip.ParseAddr(host)
	if err != nil {
		return Address{Host: host, Port: uint16(port)}, safeHostName.MatchString(host)
	}
	return Address{Host: host, IP: ip, Port: uint16(port)}, IsRemote(ip) || IsLoopback(ip)
}

// IsRemote reports whether ip can lead another machine to a node. Private addresses can.
func IsRemote(ip netip.Addr) bool { return ip.IsGlobalUnicast() && ip.Zone() == "" }

// IsLoopback reports whether ip is a loopback address without a zone. It leads to a node only on the node's machine.
func IsLoopback(ip netip.Addr) bool { return ip.IsLoopback() && ip.Zone() == "" }

// CardName returns the name that `admin card` gives to an advertised host name or IP address in ssh_config. It differs
// from the machine's own name, so that ssh still finds the machine's shell there. It has no colon, which would begin a
// port in a list of nodes.
func CardName(host string) string {
	return "moniker-" + strings.ReplaceAll(host, ":", "_")
}
