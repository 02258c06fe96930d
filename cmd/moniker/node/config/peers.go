package config

import (
	"cmp"
	"net"
	"slices"
	"strings"

	"moniker/cmd/moniker/cli/cmdio"
	"moniker/cmd/moniker/node/datadir"
	"moniker/cmd/moniker/node/peers"
)

const (
	defaultSSH = ":2222"
	maxPeers   = 15
)

// PeerList returns the addresses in --peers, sorted.
func PeerList(r datadir.Record) []string { return peers.Normalize(splitList(r.Peers)) }

func checkPeers(flag, list string) error {
	if err := checkAddresses(flag, list); err != nil {
		return err
	}
	all := peers.Normalize(splitList(list))
	for i, addr := range all {
		if host, _, _ := net.SplitHostPort(addr); IsWildcard(host) {
			return cmdio.UsageError("other nodes cannot connect to "+addr+".", flag+" has the addresses at which the nodes reach each other.")
		}
		if i > 0 && addr == all[i-1] {
			return cmdio.UsageError(flag+" has "+addr+" twice.", "It has one address for each node.")
		}
	}
	if len(all) > maxPeers {
		return cmdio.UsageError(flag+" has more than 15 addresses.",
			"It lists the voters, usually three or five. Further nodes join with: moniker admin token create --non-voter")
	}
	return nil
}

// HasPeers reports whether --peers is set. With --peers, the configuration is assumed to be managed externally and
// shared by all nodes. The node therefore ignores all options saved in its data directory, except for its name.
func (c Config) HasPeers() bool { return c.Peers != "" && c.Peers != offValue }

// recordWithPeersDefaults builds the record for a start with --peers. It discards all saved options except the node's
// name, applies c, and fills in defaults. An option without a default stays empty.
func (c Config) recordWithPeersDefaults(prev datadir.Record) datadir.Record {
	r := prev
	for _, o := range persistentOptions(new(Config), &r) {
		*o.saved = ""
		if o.savedOff != nil {
			*o.savedOff = false
		}
	}
	r = c.ApplyOptions(r)
	r.Name = cmp.Or(r.Name, prev.Name, NodeNameFromHost(HostName()))
	r.SSH = cmp.Or(r.SSH, defaultSSH)
	r.Peer = cmp.Or(r.Peer, commonPort(cmp.Or(r.Advertise, r.Peers)))
	return r
}

// commonPort returns ":PORT" if all addresses in the list use the same port, and "" otherwise.
func commonPort(list string) (common string) {
	for _, addr := range splitList(list) {
		_, port, _ := net.SplitHostPort(addr)
		if common != "" && common != ":"+port {
			return ""
		}
		common = ":" + port
	}
	return common
}

// DroppedOptions returns the options that were saved by the previous start but no longer apply. A start with --peers
// drops every saved option that is not given again.
func (c Config) DroppedOptions(prev, r datadir.Record) (all []string) {
	if prev.Peer == loopbackPeer { // do not warn about the default loopback --peer address, because a standalone server has to drop it to add nodes
		prev.Peer = ""
	}
	current := persistentOptions(&c, &r)
	for i, o := range persistentOptions(new(Config), &prev) {
		if c.HasPeers() && *o.saved != "" && *current[i].given == "" && *current[i].saved != *o.saved && o.flag != "advertise-peer" && !current[i].hasLiteral() {
			all = append(all, o.savedArguments())
		}
	}
	return all
}

// OwnPeerEntry returns the entry in --peers that equals the node's configured peer address, or "" if there is none.
func OwnPeerEntry(r datadir.Record) string {
	if addr := strings.ToLower(PeerAddress(r)); slices.Contains(PeerList(r), addr) {
		return addr
	}
	return ""
}
