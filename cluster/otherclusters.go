package cluster

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"moniker/fsm/id"
	"moniker/transport"
)

// callsLast is how long a call of another cluster is shown. Its nodes dial every few seconds.
const callsLast = 30 * time.Second

// OtherClusters is what a node has seen of clusters that share an address with its own. That is a
// split brain: a node has lost its folder and made a new cluster, or nodes of an old epoch still run.
// Other clusters cannot be authenticated, so they cause only warnings.
type OtherClusters struct {
	Caller *transport.Caller // the last node of another cluster that has dialled this one; nil if none has lately
	Taken  []TakenAddress    // sorted by the name of the node
}

// TakenAddress is the address of a member at which another cluster answers.
type TakenAddress struct{ Node, Addr, Cluster string }

// Warning is a trouble and what the operator can do about it.
type Warning struct{ What, Do string }

// Warnings returns the troubles of the node with this name.
func (o OtherClusters) Warnings(self string) (all []Warning) {
	if o.Caller != nil {
		all = append(all, callWarning(*o.Caller, self))
	}
	for _, t := range o.Taken {
		all = append(all, t.warning())
	}
	return all
}

func callWarning(c transport.Caller, self string) Warning {
	other := "another cluster"
	if c.Cluster != "" {
		other += " (" + c.Cluster + ")"
	}
	return Warning{
		What: fmt.Sprintf("nodes of %s dial %s from %s, so there may be two chats with the same names", other, self, c.Host),
		Do: fmt.Sprintf("If this cluster was recovered or restored from theirs, stop them and let them join here with an empty folder.\n"+
			"If %s was their member and has made this cluster with --init, %s", self, rejoin(self, "one of them")),
	}
}

func (t TakenAddress) warning() Warning {
	return Warning{
		What: fmt.Sprintf("another cluster (%s) answers at %s, the address of %s, so there may be two chats with the same names", t.Cluster, t.Addr, t.Node),
		Do: fmt.Sprintf("If %s has lost its folder and was started with --init, %s\nIf that cluster was recovered or restored from this one, stop this node and let it join there with an empty folder.",
			t.Node, rejoin(t.Node, "this node")),
	}
}

// rejoin returns the way back for a node that has made a second cluster. member is where the first
// one is reached.
func rejoin(node, member string) string {
	return fmt.Sprintf("stop it and empty its folder again.\nOn %s run 'moniker admin node remove %s', or see 'moniker recover --help' if there is no majority.\n"+
		"Then start %[2]s with --join and a new token in place of --init.", member, node)
}

// otherClusters observes the port of a node.
type otherClusters struct {
	node *Node

	mu       sync.Mutex
	calls    int64
	caller   transport.Caller
	calledAt time.Duration // boot clock
	called   trouble
	taken    map[id.Node]transport.OtherClusterError
	logged   map[id.Node]*trouble
}

func observeOtherClusters(n *Node) *otherClusters {
	o := &otherClusters{node: n, taken: map[id.Node]transport.OtherClusterError{}, logged: map[id.Node]*trouble{}}
	n.port.SetObserver(o)
	return o
}

// Called implements transport.Observer. A caller that does not name its cluster counts only if this
// node is the only member, because it could be another member otherwise.
func (o *otherClusters) Called(c transport.Caller) {
	n := o.node
	if c.Cluster == "" && !n.IsOnlyMember() {
		return
	}
	now := n.config.Clock.Boot()
	o.mu.Lock()
	log := o.called.begins(now, now-o.calledAt > callsLast)
	o.calls, o.caller, o.calledAt = o.calls+1, c, now
	o.mu.Unlock()
	if log {
		o.warn(callWarning(c, n.config.Name))
	}
}

// Dialled implements transport.Observer.
func (o *otherClusters) Dialled(nodeID, addr, otherCluster string) {
	n, node := o.node, id.Node(nodeID)
	if otherCluster != "" && addr != n.address(node) {
		return // the node has moved away from there
	}
	o.mu.Lock()
	log := false
	switch was := o.taken[node]; {
	case otherCluster != "":
		o.taken[node] = transport.OtherClusterError{Addr: addr, Cluster: otherCluster}
		o.logged[node] = cmp.Or(o.logged[node], new(trouble))
		log = o.logged[node].begins(n.config.Clock.Boot(), was != o.taken[node])
	case was.Addr == addr:
		delete(o.taken, node)
	}
	o.mu.Unlock()
	if log {
		o.warn(TakenAddress{n.nameOf(node), addr, otherCluster}.warning())
	}
}

func (o *otherClusters) warn(w Warning) {
	o.node.log.Warn(w.What + ". " + strings.ReplaceAll(w.Do, "\n", " "))
}

// seen returns what is current, and the number of all calls.
func (o *otherClusters) seen() (seen OtherClusters, calls int64) {
	n := o.node
	o.mu.Lock()
	calls, taken := o.calls, maps.Clone(o.taken)
	if calls > 0 && n.config.Clock.Boot()-o.calledAt <= callsLast {
		seen.Caller = new(o.caller)
	}
	o.mu.Unlock()
	for node, other := range taken {
		if n.isMember(node) && n.address(node) == other.Addr {
			seen.Taken = append(seen.Taken, TakenAddress{n.nameOf(node), other.Addr, other.Cluster})
		}
	}
	slices.SortFunc(seen.Taken, func(a, b TakenAddress) int { return cmp.Compare(a.Node, b.Node) })
	return seen, calls
}

// IsOnlyMember reports whether this node has made its cluster and knows no other member, not even a
// removed one.
func (n *Node) IsOnlyMember() bool {
	return n.config.Found && len(n.machine.summary().members) <= 1 && len(n.servers()) == 1
}
