package peers

import (
	"fmt"
	"slices"
	"strings"
)

// description is the answer of an empty node, as JSON. Readers ignore unknown fields.
type description struct {
	Name   string   `json:"name"`
	Peer   string   `json:"peer"` // its entry in Peers; empty while it has not found that
	Peers  []string `json:"peers"`
	Called string   `json:"called"` // who has lately dialled it as a member of a cluster; empty: no node has
}

// whyCalled returns the reason to wait if a cluster dials the node, which is at addr, or else nothing.
func (d description) whyCalled(addr string) string {
	if d.Called == "" {
		return ""
	}
	return fmt.Sprintf("no cluster is founded while %q dials %s. If that node has the only data that is left, run moniker recover there. Otherwise add the cluster's voters to --peers, or stop it", d.Called, addr)
}

// sighting is the result of dialling one address of the list.
type sighting struct {
	addr    string
	node    string // its id; empty if no node answered
	cluster string // empty unless it is a member
	empty   description
	trouble string // why there is no description, or why a member did not admit this node
}

// obstacle returns why the node that own describes, and whose id is self, must not found a cluster. It
// returns nothing if it must. seen has all addresses of the list, in its order.
func obstacle(self string, own description, seen []sighting) string {
	var members, absent []string
	for _, s := range seen {
		switch {
		case s.addr == own.Peer && s.node != "" && s.node != self:
			return fmt.Sprintf("another node answers at %s, the address of this one. Correct --peer or --advertise-peer", s.addr)
		case s.addr == own.Peer: // a node behind NAT may not reach itself
		case s.node == self:
			return fmt.Sprintf("this node answers at both %s and %s. Each address of --peers needs a node of its own", own.Peer, s.addr)
		case s.cluster != "":
			members = append(members, fmt.Sprintf("cluster %s at %s: %s", s.cluster, s.addr, s.trouble))
		case s.trouble != "":
			absent = append(absent, fmt.Sprintf("%s (%s)", s.addr, s.trouble))
		}
	}
	switch {
	case len(members) > 0:
		return "waiting to join " + members[0]
	case len(absent) > 0:
		return fmt.Sprintf("waiting for %s: a new cluster needs all %d peers", strings.Join(absent, ", "), len(seen))
	}
	names := map[string]string{}
	for _, s := range seen {
		d := s.empty
		if s.addr == own.Peer {
			d = own
		}
		switch {
		case !slices.Equal(d.Peers, own.Peers):
			return fmt.Sprintf("%s has other --peers: %q. A new cluster needs the same list on all nodes", s.addr, strings.Join(d.Peers, ","))
		case d.Peer != s.addr:
			return fmt.Sprintf("waiting until the node at %s has found that this is its address. Its log says more", s.addr)
		case names[d.Name] != "":
			return fmt.Sprintf("%s and %s are both called %q. Give each its own --name", names[d.Name], s.addr, d.Name)
		case d.Called != "":
			return d.whyCalled(s.addr)
		}
		names[d.Name] = s.addr
	}
	if own.Peer != own.Peers[0] {
		return fmt.Sprintf("waiting for %s to found the cluster", own.Peers[0])
	}
	return ""
}

// ownEntry returns the first address at which the node self answers, or nothing.
func ownEntry(self string, seen []sighting) string {
	if i := slices.IndexFunc(seen, func(s sighting) bool { return s.node == self }); i >= 0 {
		return seen[i].addr
	}
	return ""
}
