package app

import (
	"cmp"
	"context"
	"errors"
	"net"
	"slices"
	"strings"

	"moniker/cluster"
	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/folder"
	"moniker/cmd/moniker/internal/clierror"
	"moniker/cmd/moniker/internal/peers"
	"moniker/transport"
)

const (
	defaultSSH = ":2222"
	maxPeers   = 15
)

// peersOf returns the list of --peers.
func peersOf(r folder.Record) []string { return peers.Sorted(splitList(r.Peers)) }

func checkPeers(flag, list string) error {
	if err := checkAddresses(flag, list); err != nil {
		return err
	}
	all := peers.Sorted(splitList(list))
	for i, addr := range all {
		if host, _, _ := net.SplitHostPort(addr); isWildcard(host) {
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

// isComplete reports whether c has --peers. Such a configuration is the same for all nodes and is kept
// outside of them, so the folder adds nothing to it but the node's name.
func (c Config) isComplete() bool { return c.Peers != "" && c.Peers != unset }

// withDefaults returns the record of a complete configuration. An option without a default stays empty.
func (c Config) withDefaults(was folder.Record) folder.Record {
	r := was
	for _, o := range options(new(Config), &r) {
		*o.kept = ""
	}
	r = c.applyOptions(r)
	r.Name = cmp.Or(r.Name, was.Name, nodeName(hostName()))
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

// forgotten returns the options of the last start that a complete configuration lacks.
func (c Config) forgotten(was, r folder.Record) (all []string) {
	if was.Peer == loopbackPeer { // a single server must give it up to grow
		was.Peer = ""
	}
	now := options(&c, &r)
	for i, o := range options(new(Config), &was) {
		if c.isComplete() && *o.kept != "" && *now[i].given == "" && *now[i].kept != *o.kept && o.flag != "advertise-peer" && o.flag != "secret" {
			all = append(all, "--"+o.flag+" "+cli.QuoteArg(*o.kept))
		}
	}
	return all
}

// ownEntry returns the node's entry in --peers if its options name it, or nothing.
func ownEntry(r folder.Record) string {
	if addr := strings.ToLower(peerAddress(r)); slices.Contains(peersOf(r), addr) {
		return addr
	}
	return ""
}

// at returns the record of a node that other nodes reach at addr.
func at(r folder.Record, addr string) folder.Record {
	r.Advertise = addr
	if addr == r.Peer {
		r.Advertise = ""
	}
	return r
}

func (e enrolment) seeker(r folder.Record, key transport.NodeKey) peers.Seeker {
	return peers.Seeker{
		Network: e.network, Listener: e.network.listener(), Key: key, Secret: e.secret.token, Name: r.Name, Peers: peersOf(r), Peer: ownEntry(r),
		Resolver: net.DefaultResolver, Confirmed: e.config.Init, Quiet: e.config.InitWait, Waits: e.standby.waits, Reason: cli.Reason,
		Applicant: func(peer string) cluster.Applicant { return applicant(at(r, peer), true) },
	}
}

// seek makes a new node a member of the cluster of its peers, or its founder.
func (e enrolment) seek(ctx context.Context, r folder.Record, keys folder.Keys) (folder.Record, folder.Keys, error) {
	e.standby.out.say("%s is starting. Its folder is empty.", r.Name)
	found, err := e.seeker(r, keys.Node).Seek(ctx)
	switch {
	case err != nil:
		return r, keys, err
	case found.Joined == nil:
		return e.found(at(r, found.Peer), keys)
	}
	return joined(found.Via, *found.Joined, at(r, found.Peer), keys)
}

// locate returns the record of a member with its entry in --peers as its address. If it has none, or its name
// does not resolve yet, it stays where it was, because a member must start in any case.
func (e enrolment) locate(ctx context.Context, r folder.Record, key transport.NodeKey) folder.Record {
	if named := r.Advertise == "" || e.config.AdvertisePeer != ""; named && ownEntry(r) != "" {
		return at(r, ownEntry(r))
	}
	if r.Peers == "" || e.config.AdvertisePeer != "" {
		return r
	}
	if addr := e.seeker(r, key).Locate(ctx, peerAddress(e.was)); addr != "" {
		return at(r, addr)
	}
	if host, _, _ := net.SplitHostPort(peerAddress(r)); isWildcard(host) {
		e.standby.out.log.Warn("this node does not reach itself at an entry of --peers, so its address stays " + peerAddress(e.was) + ". To name its entry: --advertise-peer HOST:PORT")
		return at(r, peerAddress(e.was))
	}
	return r
}

// withPeersAdvice replaces the advice for a removed node if it has --peers, and so needs no token.
func withPeersAdvice(err error, r folder.Record) error {
	if r.Peers == "" || !errors.Is(err, cluster.ErrRemoved) {
		return err
	}
	return &cli.Error{
		Exit: cli.Removed, What: cluster.ErrRemoved.Error() + ".",
		Do: "An operator has removed it, or a node with an empty folder has replaced it, for example while this disk was not mounted.\n" +
			"To let it join again, empty the folder and start it. It then says if it needs an operator's permission.",
	}
}
