package survey

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"moniker/cluster/internal/base"
	"moniker/cluster/internal/view"
	"moniker/fsm/id"
	"moniker/transport"
)

// callWarningTTL is how long a connection attempt from another cluster stays in the status. That cluster's nodes
// redial every few seconds.
const callWarningTTL = 30 * time.Second

// OtherClusters describes foreign clusters that use an address belonging to this node's cluster. Such a cluster
// indicates a split brain. Either a node lost its data directory and bootstrapped a new cluster, or nodes of an old
// epoch are still running. Other clusters cannot be authenticated, so they cause only warnings.
type OtherClusters struct {
	Caller *transport.Caller // the last node of another cluster that has dialled this one; nil if none has lately
	Taken  []TakenAddress    // sorted by the name of the node
}

// TakenAddress is the address of a member at which another cluster answers.
type TakenAddress struct{ Node, Addr, Cluster string }

// Warning describes a problem and what the operator can do about it.
type Warning struct{ What, Do string }

// Warnings returns a warning for each sighting of another cluster. self is the name of the node that saw them.
func (o OtherClusters) Warnings(self string) (all []Warning) {
	if o.Caller != nil {
		all = append(all, foreignCallerWarning(*o.Caller, self))
	}
	for _, t := range o.Taken {
		all = append(all, t.warning())
	}
	return all
}

// checkMountsAdvice is the first step shown to an operator when another cluster is detected. It comes first because
// all other steps wipe a data directory.
const checkMountsAdvice = "First check that each node's volume is mounted, and which cluster has your users' data.\n"

func foreignCallerWarning(c transport.Caller, self string) Warning {
	return Warning{
		What: fmt.Sprintf("nodes of another cluster (%s) dial %s from %s, so there may be two chats with the same nicknames", c.Cluster, self, c.Host),
		Do: fmt.Sprintf(checkMountsAdvice+"If this cluster was recovered or restored from theirs, stop them and let them join here with an empty data directory.\n"+
			"If %s was in their cluster and has created this cluster with --init, %s", self, rejoinAdvice(self, "one of them")),
	}
}

func (t TakenAddress) warning() Warning {
	return Warning{
		What: fmt.Sprintf("another cluster (%s) answers at %s, the address of %s, so there may be two chats with the same nicknames", t.Cluster, t.Addr, t.Node),
		Do: fmt.Sprintf(checkMountsAdvice+"If %s has lost its data directory and was started with --init, %s\nIf that cluster was recovered or restored from this one, stop this node and let it join there with an empty data directory.",
			t.Node, rejoinAdvice(t.Node, "this node")),
	}
}

// rejoinAdvice tells the operator how to return a node that bootstrapped a second cluster to its original cluster.
// member describes the node of the original cluster on which to run the commands.
func rejoinAdvice(node, member string) string {
	return fmt.Sprintf("stop it and empty its data directory again.\nOn %s run 'moniker admin node remove %s', or see 'moniker recover --help' if there is no majority.\n"+
		"Then start %[2]s with --join and a new join token in place of --init.", member, node)
}

// Observer records the connections to and from other clusters that this node's port sees. It implements
// transport.Observer.
type Observer struct {
	env     *base.Env
	view    *view.View
	address func(id.Node) string

	mu           sync.Mutex
	calls        int64
	caller       transport.Caller
	calledAt     time.Duration // time of the last connection attempt from another cluster, on the boot clock
	callWarnings base.WarningLimiter
	taken        map[id.Node]transport.OtherClusterError
	logged       map[id.Node]*base.WarningLimiter
}

// NewObserver returns an Observer. The address function looks up a member's current address.
func NewObserver(env *base.Env, v *view.View, address func(id.Node) string) *Observer {
	return &Observer{env: env, view: v, address: address, taken: map[id.Node]transport.OtherClusterError{}, logged: map[id.Node]*base.WarningLimiter{}}
}

// Called implements transport.Observer. It records a connection attempt from another cluster.
func (o *Observer) Called(c transport.Caller) {
	now := o.env.Clock.Boot()
	o.mu.Lock()
	log := o.callWarnings.ShouldWarn(now, now-o.calledAt > callWarningTTL)
	o.calls = o.calls + 1
	o.caller = c
	o.calledAt = now
	o.mu.Unlock()
	if log {
		o.warn(foreignCallerWarning(c, o.env.Name))
	}
}

// Dialled implements transport.Observer.
func (o *Observer) Dialled(nodeID, addr, otherCluster string) {
	node := id.Node(nodeID)
	if otherCluster != "" && addr != o.address(node) {
		return // the member no longer uses that address
	}
	o.mu.Lock()
	log := false
	switch was := o.taken[node]; {
	case otherCluster != "":
		o.taken[node] = transport.OtherClusterError{Addr: addr, Cluster: otherCluster}
		o.logged[node] = cmp.Or(o.logged[node], new(base.WarningLimiter))
		log = o.logged[node].ShouldWarn(o.env.Clock.Boot(), was != o.taken[node])
	case was.Addr == addr:
		delete(o.taken, node)
	}
	o.mu.Unlock()
	if log {
		o.warn(TakenAddress{o.view.NameOf(node), addr, otherCluster}.warning())
	}
}

func (o *Observer) warn(w Warning) {
	o.env.Log.Warn(w.What + ". To see what to do: moniker admin status")
}

// OtherClusters returns the current sightings of other clusters, and the total number of connection attempts from
// them.
func (o *Observer) OtherClusters() (seen OtherClusters, calls int64) {
	o.mu.Lock()
	calls, taken := o.calls, maps.Clone(o.taken)
	if calls > 0 && o.env.Clock.Boot()-o.calledAt <= callWarningTTL {
		seen.Caller = new(o.caller)
	}
	o.mu.Unlock()
	for node, other := range taken {
		if o.view.IsMember(node) && o.address(node) == other.Addr {
			seen.Taken = append(seen.Taken, TakenAddress{o.view.NameOf(node), other.Addr, other.Cluster})
		}
	}
	slices.SortFunc(seen.Taken, func(a, b TakenAddress) int { return cmp.Compare(a.Node, b.Node) })
	return seen, calls
}

// IsOnlyMember reports whether this node bootstrapped its cluster and knows of no other member, not even a removed
// one.
func (o *Observer) IsOnlyMember() bool {
	return o.env.Bootstrap && len(o.view.Members()) <= 1 && len(o.view.Servers()) == 1
}
