package app

import (
	"context"
	"errors"
	"net"

	"moniker/cluster"
	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/node/config"
	"moniker/cmd/moniker/node/datadir"
	"moniker/cmd/moniker/node/peers"
	"moniker/transport"
)

// withPeerAddress returns a copy of r that advertises addr to other nodes.
func withPeerAddress(r datadir.Record, addr string) datadir.Record {
	r.Advertise = addr
	if addr == r.Peer {
		r.Advertise = ""
	}
	return r
}

func (e enroller) newDiscoverer(r datadir.Record, key transport.NodeKey) peers.Discoverer {
	return peers.Discoverer{
		Network: e.network, Listener: e.network.listener(), Key: key, Secret: e.secret.Token, Name: r.Name, Peers: config.PeerList(r), Peer: config.OwnPeerEntry(r),
		Resolver: net.DefaultResolver, Confirmed: e.config.Init, QuietPeriod: e.config.InitWait, OnWait: e.standby.setWaitReason, FormatError: cli.Reason,
		Applicant: func(peer string) cluster.Applicant { return newJoinRequest(withPeerAddress(r, peer), true) },
	}
}

// discoverCluster contacts the nodes in --peers on behalf of a new node, and either joins their cluster or bootstraps
// one.
func (e enroller) discoverCluster(ctx context.Context, r datadir.Record, keys datadir.Keys) (datadir.Record, datadir.Keys, error) {
	e.standby.out.Announce("%s is starting. Its data directory is empty.", r.Name)
	found, err := e.newDiscoverer(r, keys.Node).Discover(ctx)
	switch {
	case err != nil:
		return r, keys, err
	case found.Joined == nil:
		return e.bootstrapCluster(withPeerAddress(r, found.Peer), keys)
	}
	return applyJoinResponse(found.Via, *found.Joined, withPeerAddress(r, found.Peer), keys)
}

// resolveOwnAddress finds the --peers entry of a node that is already a cluster member, and returns r with that entry
// as the peer address. If there is no such entry, or its hostname does not resolve yet, the node retains its previous
// address. This is not an error, because a member must always be able to start.
func (e enroller) resolveOwnAddress(ctx context.Context, r datadir.Record, key transport.NodeKey) datadir.Record {
	if named := r.Advertise == "" || e.config.AdvertisePeer != ""; named && config.OwnPeerEntry(r) != "" {
		return withPeerAddress(r, config.OwnPeerEntry(r))
	}
	if r.Peers == "" || e.config.AdvertisePeer != "" {
		return r
	}
	if addr := e.newDiscoverer(r, key).FindMemberAddr(ctx, config.PeerAddress(e.prevRecord)); addr != "" {
		return withPeerAddress(r, addr)
	}
	if host, _, _ := net.SplitHostPort(config.PeerAddress(r)); config.IsWildcard(host) {
		e.standby.out.Log.Warn("this node does not reach itself at an entry of --peers, so its address stays " + config.PeerAddress(e.prevRecord) + ". To name its entry: --advertise-peer HOST:PORT")
		return withPeerAddress(r, config.PeerAddress(e.prevRecord))
	}
	return r
}

// withRejoinHint adds instructions for rejoining without a token if err is cluster.ErrRemoved and the node uses
// --peers. Otherwise it returns err unchanged.
func withRejoinHint(err error, r datadir.Record) error {
	if r.Peers == "" || !errors.Is(err, cluster.ErrRemoved) {
		return err
	}
	return &cli.Error{
		Exit: cli.Removed, What: cluster.ErrRemoved.Error() + ".",
		Do: "An operator has removed it, or a node with an empty data directory has replaced it, for example while this disk was not mounted.\n" +
			"To let it join again, empty the data directory and start it. It then says if it needs an operator's permission.",
	}
}
