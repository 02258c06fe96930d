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

// unmounted comes first in the advice, because all other steps empty a folder.
const unmounted = "First check that each node's volume is mounted, and which cluster has your users' data.\n"

func callWarning(c transport.Caller, self string) Warning {
	other := "another cluster"
	if c.Cluster != "" {
		other += " (" + c.Cluster + ")"
	}
	return Warning{
		What: fmt.Sprintf("nodes of %s dial %s from %s, so there may be two chats with the same names", other, self, c.Host),
		Do: fmt.Sprintf(unmounted+"If this cluster was recovered or restored from theirs, stop them and let them join here with an empty folder.\n"+
			"If %s was their member and has made this cluster with --init, %s", self, rejoin(self, "one of them")),
	}
}

func (t TakenAddress) warning() Warning {
	return Warning{
		What: fmt.Sprintf("another cluster (%s) answers at %s, the address of %s, so there may be two chats with the same names", t.Cluster, t.Addr, t.Node),
		Do: fmt.Sprintf(unmounted+"If %s has lost its folder and was started with --init, %s\nIf that cluster was recovered or restored from this one, stop this node and let it join there with an empty folder.",
			t.Node, rejoin(t.Node, "this node")),
	}
}

// rejoin returns the way back for a node that has made a second cluster. member is where the first
// one is reached.
func rejoin(node, member string) string {
	return fmt.Sprintf("stop it and empty its folder again.\nOn %s run 'moniker admin node remove %s', or see 'moniker recover --help' if there is no majority.\n"+
		"Then start %[2]s with --join and a new token in place of --init.", member, node)
}

// Observer records what the port of a node sees of other clusters. It is a transport.Observer.
type Observer struct {
	env     *base.Env
	view    *view.View
	address func(id.Node) string

	mu       sync.Mutex
	calls    int64
	caller   transport.Caller
	calledAt time.Duration // boot clock
	called   base.Trouble
	taken    map[id.Node]transport.OtherClusterError
	logged   map[id.Node]*base.Trouble
}

// NewObserver returns an Observer. address returns where a member is.
func NewObserver(env *base.Env, v *view.View, address func(id.Node) string) *Observer {
	return &Observer{env: env, view: v, address: address, taken: map[id.Node]transport.OtherClusterError{}, logged: map[id.Node]*base.Trouble{}}
}

// Called implements transport.Observer. A caller that does not name its cluster counts only if this
// node is the only member, because it could be another member otherwise.
func (o *Observer) Called(c transport.Caller) {
	if c.Cluster == "" && !o.IsOnlyMember() {
		return
	}
	now := o.env.Clock.Boot()
	o.mu.Lock()
	log := o.called.Begins(now, now-o.calledAt > callsLast)
	o.calls = o.calls + 1
	o.caller = c
	o.calledAt = now
	o.mu.Unlock()
	if log {
		o.warn(callWarning(c, o.env.Name))
	}
}

// Dialled implements transport.Observer.
func (o *Observer) Dialled(nodeID, addr, otherCluster string) {
	node := id.Node(nodeID)
	if otherCluster != "" && addr != o.address(node) {
		return // the node has moved away from there
	}
	o.mu.Lock()
	log := false
	switch was := o.taken[node]; {
	case otherCluster != "":
		o.taken[node] = transport.OtherClusterError{Addr: addr, Cluster: otherCluster}
		o.logged[node] = cmp.Or(o.logged[node], new(base.Trouble))
		log = o.logged[node].Begins(o.env.Clock.Boot(), was != o.taken[node])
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

// Seen returns what is current, and the number of all calls.
func (o *Observer) Seen() (seen OtherClusters, calls int64) {
	o.mu.Lock()
	calls, taken := o.calls, maps.Clone(o.taken)
	if calls > 0 && o.env.Clock.Boot()-o.calledAt <= callsLast {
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

// IsOnlyMember reports whether this node has made its cluster and knows no other member, not even a
// removed one.
func (o *Observer) IsOnlyMember() bool {
	return o.env.Found && len(o.view.Members()) <= 1 && len(o.view.Servers()) == 1
}
