package app

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"moniker/cluster"
	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/cli/cmdio"
	"moniker/cmd/moniker/node/config"
	"moniker/fsm"
	"moniker/transport"
)

// peersCheckTimeout limits one query of all peers, and thereby the delay of a start.
const peersCheckTimeout = 2 * time.Second

// peersCheck keeps a single server that is given the --peers of another cluster from serving a second chat.
//
// If two single servers have the same --peers, neither knows which of them is meant to grow. The one that starts later
// yields. A running server yields only to a majority of its peers.
type peersCheck struct {
	deps nodeDeps
	node *cluster.Node
}

// applies reports whether the node has --peers and is still a single server.
func (c peersCheck) applies() bool { return c.deps.record.Peers != "" && c.node.IsOnlyMember() }

// isRestored reports whether the node was restored or recovered. Such a node only warns, because the nodes of its
// former cluster may still answer.
func (c peersCheck) isRestored() bool { return fsm.Query(c.node.View, (*fsm.State).Epoch) > 0 }

// beforeStart returns an error if any peer belongs to another cluster. It must be called before the node answers its
// peers, so that two servers cannot refuse each other.
func (c peersCheck) beforeStart(ctx context.Context) error {
	if !c.applies() || c.isRestored() {
		return nil
	}
	if others := c.peersInOtherClusters(ctx); len(others) > 0 {
		return c.refusal(others)
	}
	return nil
}

// run returns an error once a majority of the peers belongs to other clusters, and warns about fewer. It returns nil
// when a node has joined or ctx is done.
func (c peersCheck) run(ctx context.Context) error {
	var logged []string
	for ctx.Err() == nil && c.applies() {
		others := c.peersInOtherClusters(ctx)
		if len(others) > len(config.PeerList(c.deps.record))/2 && !c.isRestored() {
			return c.refusal(others)
		}
		if len(others) > 0 && !slices.Equal(others, logged) {
			c.deps.log.Warn("this node is a cluster of its own, and another cluster answers at --peers. Stop one of them", "at", strings.Join(others, ","))
			logged = others
		}
		select {
		case <-time.After(joinCheckInterval):
		case <-ctx.Done():
		}
	}
	return nil
}

// peersInOtherClusters returns the addresses of --peers at which a node of another cluster answers.
func (c peersCheck) peersInOtherClusters(ctx context.Context) []string {
	ctx, cancel := context.WithTimeout(ctx, peersCheckTimeout)
	defer cancel()
	p := c.deps
	addrs := slices.DeleteFunc(config.PeerList(p.record), func(addr string) bool { return addr == config.PeerAddress(p.record) })
	var queries sync.WaitGroup
	for i, addr := range addrs {
		queries.Go(func() {
			if other, err := transport.ClusterAt(ctx, p.network, addr, p.keys.Node); err != nil || other == p.record.Cluster {
				addrs[i] = ""
			}
		})
	}
	queries.Wait()
	return slices.DeleteFunc(addrs, func(addr string) bool { return addr == "" })
}

// refusal returns the error that ends the node. Its exit status prevents systemd from restarting it.
func (c peersCheck) refusal(others []string) error {
	name := c.deps.record.Name
	return cmdio.UsageError(
		fmt.Sprintf("%s has a cluster of its own in %s, and --peers names another cluster at %s.", name, cli.Path(c.deps.dataDir.Dir()), strings.Join(others, ", ")),
		fmt.Sprintf("Two clusters cannot be merged. To join the other one, start %s with an empty data directory.\n"+
			"If %[1]s has the chat that you want to keep, stop the other nodes, start %[1]s, and give them empty data directories.\n"+
			"To keep both chats apart, start %[1]s with --peers off --secret off.", name))
}
