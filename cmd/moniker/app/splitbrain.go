package app

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"moniker/cmd/moniker/backup/recovery"
	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/cli/cmdio"
	"moniker/cmd/moniker/node/config"
	"moniker/cmd/moniker/node/datadir"
	"moniker/cmd/moniker/node/nodelog"
	"moniker/transport"
)

const (
	// defaultInitWait is how long a node listens for an existing cluster before it bootstraps a new cluster. It is
	// long enough for an existing cluster to dial the node several times. A leader dials several times a second, and
	// a voter without a leader dials at each election.
	defaultInitWait = 2 * time.Second

	joinCheckInterval = 2 * time.Second // retry interval while no node at --join answers
)

// checkNoExistingCluster listens on the peer address before the node bootstraps a cluster, and returns an error if an
// existing cluster dials the address. It saves the failure in the data directory so that later starts fail too.
// Otherwise a node in a restart loop would pass the check as soon as the other nodes happen to be down.
func checkNoExistingCluster(ctx context.Context, c config.Config, f *datadir.Directory, r datadir.Record, network *boundNetwork, out *nodelog.Reporter) error {
	reason, refused, err := f.Read(datadir.InitRefusedFile)
	if err != nil {
		return err
	}
	if refused {
		return initRefusedError(f, r, "at an earlier start, "+string(reason))
	}
	if c.InitWait <= 0 {
		return nil
	}
	out.Announce("Checking for an existing cluster (%v)", c.InitWait)
	waitCtx, cancel := context.WithTimeout(ctx, c.InitWait)
	defer cancel()
	caller, called := transport.AwaitCaller(waitCtx, network.listener())
	switch {
	case called:
		reason := fmt.Sprintf("a node of cluster %s dialled %s from %s", caller.Cluster, config.PeerAddress(r), caller.Host)
		if err := f.Write(datadir.InitRefusedFile, []byte(reason)); err != nil {
			return err
		}
		return initRefusedError(f, r, reason)
	case ctx.Err() != nil:
		return cli.Failf("To continue, run the same command again.", "interrupted before a cluster was created.")
	}
	return nil
}

// initRefusedError returns the error for a refused --init. Its exit status prevents systemd from restarting the node.
func initRefusedError(f *datadir.Directory, r datadir.Record, reason string) error {
	return cmdio.UsageError("--init does not create a second cluster: "+reason+".", fmt.Sprintf(
		"If %s belongs to that cluster, its data directory is lost or not mounted. If it is lost, run on another node:\n"+
			"  moniker admin node remove %[1]s\n  moniker admin token create\n"+
			"Then start %[1]s with --join ADDR --token @FILE in place of --init.\n"+
			"If the other nodes have no majority: moniker recover --help\n"+
			"To create a new cluster anyway, stop those nodes and delete %s",
		r.Name, cli.Path(f.Path(datadir.InitRefusedFile))))
}

// joinTargetCheck verifies that the --join addresses of an existing member belong to the member's own cluster. A
// mismatch is normally only a warning, because operators leave --join on the command line after a node has joined. A
// mismatch is an error if --init created the node's cluster and no second member ever joined. In that case the
// operator evidently wants the node to join the other cluster.
type joinTargetCheck struct {
	addrs      []string // the --join addresses to query; empty once the check is complete
	deps       nodeDeps
	standalone bool // --init created the cluster, and it never had a second member
}

// startJoinTargetCheck starts checking that the --join addresses belong to this node's cluster. If the cluster has
// never had a second member, it queries the addresses immediately, so that a mismatch is detected before any user is
// served.
func startJoinTargetCheck(ctx context.Context, addrs []string, p nodeDeps) (*joinTargetCheck, error) {
	j := &joinTargetCheck{addrs: addrs, deps: p}
	if len(addrs) == 0 || !p.record.Bootstrapped {
		return j, nil
	}
	j.standalone = !p.record.Initialised
	if p.record.Initialised {
		stored, damage, err := recovery.ReadStoppedNode(ctx, p.dataDir.Dir(), p.record, io.Discard)
		j.standalone = err == nil && damage == "" && stored.NeverJoined // damage or a read error is reported later by newNode
	}
	if !j.standalone {
		return j, nil
	}
	err := j.queryTargets(ctx, func() bool { return true })
	if len(j.addrs) > 0 {
		p.log.Warn("--join has no effect so far: this data directory has a cluster of its own, and no node answers there", "join", strings.Join(addrs, ","))
	}
	return j, err
}

// run queries the --join addresses periodically until a node answers or ctx is done. isOnlyMember reports whether
// this node is still the only member of its cluster.
func (j *joinTargetCheck) run(ctx context.Context, isOnlyMember func() bool) error {
	ticker := time.NewTicker(joinCheckInterval)
	defer ticker.Stop()
	for len(j.addrs) > 0 {
		if err := j.queryTargets(ctx, isOnlyMember); err != nil {
			return err
		}
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return nil
		}
	}
	return nil
}

// queryTargets asks each --join address for its cluster ID. The first answer completes the check.
func (j *joinTargetCheck) queryTargets(ctx context.Context, isOnlyMember func() bool) error {
	for _, addr := range j.addrs {
		if other, err := transport.ClusterAt(ctx, j.deps.network, addr, j.deps.keys.Node); err == nil {
			j.addrs = nil
			return j.checkClusterID(addr, other, isOnlyMember)
		}
	}
	return nil
}

// checkClusterID compares the cluster ID that addr reported with this node's. On a mismatch, it returns an error for
// a standalone node and logs a warning for any other node.
func (j *joinTargetCheck) checkClusterID(addr, other string, isOnlyMember func() bool) error {
	p := j.deps
	switch {
	case other == p.record.Cluster:
	case j.standalone && isOnlyMember():
		return cmdio.UsageError(
			fmt.Sprintf("%s cannot join cluster %s at %s, because --init made %s a cluster of its own, %s.",
				p.record.Name, other, addr, cli.Path(p.dataDir.Dir()), p.record.Cluster),
			"To join, start with an empty data directory. The data of this node's own cluster is not carried over.\nTo keep the two clusters apart, leave --join out.")
	default:
		p.log.Warn("--join is ignored, because it names a node of another cluster. This node stays in its own: 'moniker admin status' shows whether a node's address is taken",
			"join", addr, "other_cluster", other, "cluster", p.record.Cluster)
	}
	return nil
}
