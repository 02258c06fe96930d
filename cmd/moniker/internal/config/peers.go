package config

import (
	"cmp"
	"net"
	"slices"
	"strings"

	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/folder"
	"moniker/cmd/moniker/internal/clierror"
	"moniker/cmd/moniker/internal/peers"
)

const (
	defaultSSH = ":2222"
	maxPeers   = 15
)

// PeersOf returns the list of --peers.
func PeersOf(r folder.Record) []string { return peers.Sorted(splitList(r.Peers)) }

func checkPeers(flag, list string) error {
	if err := checkAddresses(flag, list); err != nil {
		return err
	}
	all := peers.Sorted(splitList(list))
	for i, addr := range all {
		if host, _, _ := net.SplitHostPort(addr); IsWildcard(host) {
			return clierror.Usage("other nodes cannot connect to "+addr+".", flag+" has the addresses at which the nodes reach each other.")
		}
		if i > 0 && addr == all[i-1] {
			return clierror.Usage(flag+" has "+addr+" twice.", "It has one address for each node.")
		}
	}
	if len(all) > maxPeers {
		return clierror.Usage(flag+" has more than 15 addresses.", "It lists the voters, usually three or five. Further nodes join with: moniker admin token create --non-voter")
	}
	return nil
}

// HasPeers reports whether c has --peers. Such a configuration is the same for all nodes and is kept
// outside of them, so the folder adds nothing to it but the node's name.
func (c Config) HasPeers() bool { return c.Peers != "" && c.Peers != unset }

// withDefaults returns the record of a complete configuration. An option without a default stays empty.
func (c Config) withDefaults(was folder.Record) folder.Record {
	r := was
	for _, o := range options(new(Config), &r) {
		*o.kept = ""
	}
	r = c.ApplyOptions(r)
	r.Name = cmp.Or(r.Name, was.Name, NodeName(HostName()))
	r.SSH = cmp.Or(r.SSH, defaultSSH)
	r.Peer = cmp.Or(r.Peer, commonPort(cmp.Or(r.Advertise, r.Peers)))
	return r
}

// commonPort returns :PORT if all addresses of a list have that port, or else "".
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

// DroppedOptions returns the options of the last start that a complete configuration lacks.
func (c Config) DroppedOptions(was, r folder.Record) (all []string) {
	if was.Peer == loopbackPeer { // a single server must give it up to grow
		was.Peer = ""
	}
	now := options(&c, &r)
	for i, o := range options(new(Config), &was) {
		if c.HasPeers() && *o.kept != "" && *now[i].given == "" && *now[i].kept != *o.kept && o.flag != "advertise-peer" && o.flag != "secret" {
			all = append(all, "--"+o.flag+" "+cli.QuoteArg(*o.kept))
		}
	}
	return all
}

// OwnEntry returns the node's entry in --peers if its options name it, or nothing.
func OwnEntry(r folder.Record) string {
	if addr := strings.ToLower(PeerAddress(r)); slices.Contains(PeersOf(r), addr) {
		return addr
	}
	return ""
}
