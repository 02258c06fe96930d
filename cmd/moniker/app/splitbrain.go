package app

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/folder"
	"moniker/cmd/moniker/internal/clierror"
	"moniker/cmd/moniker/internal/config"
	"moniker/cmd/moniker/internal/nodelog"
	"moniker/cmd/moniker/internal/recovery"
	"moniker/transport"
)

const (
	// defaultInitWait covers several dials of a member. A leader dials several times a second, and a
	// voter without a leader at each election.
	defaultInitWait = 2 * time.Second

	askJoinEvery = 2 * time.Second // while the node at --join does not answer
)

// checkNoClusterCalls listens at the peer address of a node that is about to make a cluster, and
// returns an error if a cluster has this address as a member's. The folder remembers that, because the
// node may be restarted until the other nodes happen to be down.
func checkNoClusterCalls(ctx context.Context, c config.Config, f *folder.Folder, r folder.Record, network *boundNetwork, out *nodelog.Reporter) error {
	what, refused, err := f.Read(folder.InitRefusedFile)
	if err != nil {
		return err
	}
	if refused {
		return initRefused(f, r, "at an earlier start, "+string(what))
	}
	if c.InitWait <= 0 {
		return nil
	}
	out.Announce("%s listens for %v whether a cluster knows %s already", r.Name, c.InitWait, config.PeerAddress(r))
	within, cancel := context.WithTimeout(ctx, c.InitWait)
	defer cancel()
	caller, called := transport.AwaitCaller(within, network.listener())
	switch {
	case called:
		other := "a cluster"
		if caller.Cluster != "" {
			other = "cluster " + caller.Cluster
		}
		what := fmt.Sprintf("a node of %s dialled %s from %s", other, config.PeerAddress(r), caller.Host)
		if err := f.Write(folder.InitRefusedFile, []byte(what)); err != nil {
			return err
		}
		return initRefused(f, r, what)
	case ctx.Err() != nil:
		return cli.Failf("The same command continues.", "interrupted before a cluster was made.")
	}
	return nil
}

// initRefused returns the error of --init. Its exit status keeps systemd from trying again.
func initRefused(f *folder.Folder, r folder.Record, why string) error {
	return clierror.Usage("--init makes no second cluster: "+why+".", fmt.Sprintf(
		"If %s belongs to that cluster, its folder is lost or not mounted. If it is lost, run on another node:\n"+
			"  moniker admin node remove %[1]s\n  moniker admin token create\n"+
			"Then start %[1]s with --join ADDR --token @FILE in place of --init.\n"+
			"If the other nodes have no majority: moniker recover --help\n"+
			"To make a new cluster all the same, stop those nodes and delete %s",
		r.Name, cli.Path(f.Path(folder.InitRefusedFile))))
}

// joinCheck compares the cluster of a node that is a member already with the one at --join. Members
// keep --join in their command lines, so another cluster there is only a warning. It is an error for a
// folder that --init made and that never had a second member, because its operator wants it to join.
type joinCheck struct {
	addrs []string // empty if there is nothing left to check
	parts parts
	lone  bool // --init made the folder, and it never had a second member
}

// checkJoin returns the check of a folder. For a lone one it asks at once, so that the node serves no
// user first.
func checkJoin(ctx context.Context, addrs []string, p parts) (*joinCheck, error) {
	j := &joinCheck{addrs: addrs, parts: p}
	if len(addrs) == 0 || !p.record.Founder {
		return j, nil
	}
	j.lone = !p.record.Initialised
	if p.record.Initialised {
		left, err := recovery.ReadRemains(ctx, p.folder.Dir(), p.record, io.Discard)
		j.lone = err == nil && left.NeverJoined // newNode reports the error
	}
	if !j.lone {
		return j, nil
	}
	err := j.ask(ctx, func() bool { return true })
	if len(j.addrs) > 0 {
		p.log.Warn("--join has no effect so far: this folder is a cluster of its own, and no node answers there", "join", strings.Join(addrs, ","))
	}
	return j, err
}

// run asks until a node at --join answers or ctx ends. alone reports whether this node is still the
// only member.
func (j *joinCheck) run(ctx context.Context, alone func() bool) error {
	again := time.NewTicker(askJoinEvery)
	defer again.Stop()
	for len(j.addrs) > 0 {
		if err := j.ask(ctx, alone); err != nil {
			return err
		}
		select {
		case <-again.C:
		case <-ctx.Done():
			return nil
		}
	}
	return nil
}

// ask asks at each address, and ends the check at the first answer.
func (j *joinCheck) ask(ctx context.Context, alone func() bool) error {
	for _, addr := range j.addrs {
		if other, err := transport.ClusterAt(ctx, j.parts.network, addr, j.parts.keys.Node); err == nil {
			j.addrs = nil
			return j.compare(addr, other, alone)
		}
	}
	return nil
}

// compare reports it if other, the cluster at addr, is not that of this node.
func (j *joinCheck) compare(addr, other string, alone func() bool) error {
	p := j.parts
	switch {
	case other == p.record.Cluster:
	case j.lone && alone():
		return clierror.Usage(
			fmt.Sprintf("%s cannot join cluster %s at %s, because --init made %s a cluster of its own, %s.", p.record.Name, other, addr, cli.Path(p.folder.Dir()), p.record.Cluster),
			"To join, start with an empty folder. What users did in this folder's cluster does not come along.\nTo keep the two clusters apart, leave --join out.")
	default:
		p.log.Warn("--join is ignored, because it names a node of another cluster. This node stays in its own: 'moniker admin status' shows whether a member's address is taken",
			"join", addr, "other_cluster", other, "cluster", p.record.Cluster)
	}
	return nil
}
