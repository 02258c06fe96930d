package app

import (
	"context"
	"errors"
	"net"

	"moniker/cluster"
	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/folder"
	"moniker/cmd/moniker/internal/config"
	"moniker/cmd/moniker/internal/peers"
	"moniker/transport"
)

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
		Network: e.network, Listener: e.network.listener(), Key: key, Secret: e.secret.Token, Name: r.Name, Peers: config.PeersOf(r), Peer: config.OwnEntry(r),
		Resolver: net.DefaultResolver, Confirmed: e.config.Init, Quiet: e.config.InitWait, Waits: e.standby.waits, Reason: cli.Reason,
		Applicant: func(peer string) cluster.Applicant { return applicant(at(r, peer), true) },
	}
}

// seek makes a new node a member of the cluster of its peers, or its founder.
func (e enrolment) seek(ctx context.Context, r folder.Record, keys folder.Keys) (folder.Record, folder.Keys, error) {
	e.standby.out.Announce("%s is starting. Its folder is empty.", r.Name)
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
	if named := r.Advertise == "" || e.config.AdvertisePeer != ""; named && config.OwnEntry(r) != "" {
		return at(r, config.OwnEntry(r))
	}
	if r.Peers == "" || e.config.AdvertisePeer != "" {
		return r
	}
	if addr := e.seeker(r, key).Locate(ctx, config.PeerAddress(e.was)); addr != "" {
		return at(r, addr)
	}
	if host, _, _ := net.SplitHostPort(config.PeerAddress(r)); config.IsWildcard(host) {
		e.standby.out.Log.Warn("this node does not reach itself at an entry of --peers, so its address stays " + config.PeerAddress(e.was) + ". To name its entry: --advertise-peer HOST:PORT")
		return at(r, config.PeerAddress(e.was))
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
