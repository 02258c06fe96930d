package peers

import (
	"fmt"
	"slices"
	"strings"
)

// nodeInfo is the JSON document with which an uninitialized node describes itself to its peers. Readers ignore
// unknown fields.
type nodeInfo struct {
	Name     string   `json:"name"`
	Peer     string   `json:"peer"` // the node's own entry in Peers; empty until the node has identified it
	Peers    []string `json:"peers"`
	DialedBy string   `json:"called"` // the cluster member that recently dialed the node; empty if none did
}

// dialedByClusterReason checks whether an existing cluster recently dialed the node at addr, which rules out
// bootstrapping a new cluster. It returns a message that explains this, or "" if no cluster dialed the node.
func (n nodeInfo) dialedByClusterReason(addr string) string {
	if n.DialedBy == "" {
		return ""
	}
	return fmt.Sprintf("no cluster is bootstrapped while %q dials %s. If that node has the only data that is left, run moniker recover there. Otherwise add the cluster's voters to --peers, or stop it", n.DialedBy, addr)
}

// probeResult is the result of dialing one address in the peer list.
type probeResult struct {
	addr    string
	node    string // ID of the node that answered; empty if none did
	cluster string // the node's cluster ID; empty if it is not a member of a cluster
	info    nodeInfo
	errText string // why the probe, the info request or the join attempt failed
}

// bootstrapBlocker returns the reason why the local node must not bootstrap a cluster, or "" if it should bootstrap.
// probes holds one result for each address in the peer list, in list order.
func bootstrapBlocker(selfID string, local nodeInfo, probes []probeResult) string {
	var members, absent []string
	for _, s := range probes {
		switch {
		case s.addr == local.Peer && s.node != "" && s.node != selfID:
			return fmt.Sprintf("another node answers at %s, the address of this one. Correct --peer or --advertise-peer", s.addr)
		case s.addr == local.Peer: // skip the node's own address, because a node behind NAT may be unable to dial itself
		case s.node == selfID:
			return fmt.Sprintf("this node answers at both %s and %s. Each address of --peers needs a node of its own", local.Peer, s.addr)
		case s.cluster != "":
			members = append(members, fmt.Sprintf("cluster %s at %s: %s", s.cluster, s.addr, s.errText))
		case s.errText != "":
			absent = append(absent, fmt.Sprintf("%s (%s)", s.addr, s.errText))
		}
	}
	switch {
	case len(members) > 0:
		return "waiting to join " + members[0]
	case len(absent) > 0:
		return fmt.Sprintf("waiting for %s: a new cluster needs all %d peers", strings.Join(absent, ", "), len(probes))
	}
	names := map[string]string{}
	for _, s := range probes {
		d := s.info
		if s.addr == local.Peer {
			d = local
		}
		switch {
		case !slices.Equal(d.Peers, local.Peers):
			return fmt.Sprintf("%s has other --peers: %q. A new cluster needs the same list on all nodes", s.addr, strings.Join(d.Peers, ","))
		case d.Peer != s.addr:
			return fmt.Sprintf("waiting until the node at %s has found that this is its address. Its log says more", s.addr)
		case names[d.Name] != "":
			return fmt.Sprintf("%s and %s are both called %q. Give each its own --name", names[d.Name], s.addr, d.Name)
		case d.DialedBy != "":
			return d.dialedByClusterReason(s.addr)
		}
		names[d.Name] = s.addr
	}
	if local.Peer != local.Peers[0] {
		return fmt.Sprintf("waiting for %s to bootstrap the cluster", local.Peers[0])
	}
	return ""
}

// findOwnAddr returns the first probed address at which the node with ID selfID answered, or "".
func findOwnAddr(selfID string, probes []probeResult) string {
	if i := slices.IndexFunc(probes, func(s probeResult) bool { return s.node == selfID }); i >= 0 {
		return probes[i].addr
	}
	return ""
}
