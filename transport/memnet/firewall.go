package memnet

import "syscall"

// Firewall is a host's policy for incoming connections.
type Firewall int

// The policies of a firewall.
const (
	Accept Firewall = iota
	Reject          // a dial fails at once with ECONNREFUSED
	Drop            // a dial blocks
)

// SetFirewall sets the policy of a host until the next call or HealAll. Reject and Drop also reset the
// connections that the host has accepted. The connections that it dials itself are not affected.
func (n *Net) SetFirewall(host string, policy Firewall) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.firewalls[host] = policy
	n.wakeDialsLocked()
	if policy == Accept {
		return
	}
	for c := range n.conns {
		if c.accepted && c.in.to == host {
			c.failLocked(syscall.ECONNRESET)
			c.out.sendLocked(packet{reset: true})
		}
	}
}
