package cluster

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/member"
	"moniker/transport"
)

const (
	removalCheckEvery = 500 * time.Millisecond
	settledLooks      = 50 // with one every voteCheckEvery, a second
	voteCheckEvery    = 20 * time.Millisecond
	warnEvery         = 30 * time.Second
	unneededAfter     = 2 * time.Second // how long no other node has needed a removed node's part in raft
)

// removal is the state of a node that may have been removed from the cluster.
//
// A removed node serves no users from the moment it has applied its removal. It stays in
// raft as long as raft counts its vote, because the others may need it for any decision,
// including its own removal: with two voters, one alone decides nothing. When raft's
// configuration no longer has the node, the others refuse its connections.
type removal struct {
	known chan struct{} // closed once this node knows that it was removed
	once  sync.Once

	mu       sync.Mutex
	shutOut  bool          // another member refuses this node, so raft's configuration there does not have it
	warnedAt time.Duration // boot clock of the last warning that a voter cannot be removed yet; zero if there was none
}

func (r *removal) learn() { r.once.Do(func() { close(r.known) }) }

// isRemoved reports whether this node's state shows another node as removed.
func (n *Node) isRemoved(node id.Node) bool {
	m, ok := n.member(node)
	return ok && m.Role == member.Removed
}

// isShutOut reports whether a node gets no connection: it was removed, and raft's
// configuration here does not have it. A removed node that raft still counts may use raft
// and msgStatus. Its proposals are refused, see handleOneway.
func (n *Node) isShutOut(peer string) bool {
	return n.startedRaft.Load() != nil && n.isRemoved(id.Node(peer)) && !n.isServer(id.Node(peer))
}

// dropRemoved closes the connections of nodes that are shut out. The goroutine that
// applies entries calls it when that may have changed.
func (n *Node) dropRemoved() {
	var removed []string
	for _, m := range n.machine.summary().members {
		if m.Role == member.Removed {
			removed = append(removed, string(m.ID))
		}
	}
	n.strangers.forget(removed)
	for _, peer := range removed {
		if peer == string(n.config.Self) {
			n.removal.learn()
		} else if n.isShutOut(peer) {
			n.port.Drop(peer)
			n.addresses.forget(id.Node(peer))
		}
	}
}

// dial connects to another node. If that node answers that this one was removed, dial
// believes it, because the other has proven to be a member. A removed node may have no
// other way to learn it, because it is not sent the entry with its removal.
func (n *Node) dial(ctx context.Context, proto, addr, want string) (*transport.Conn, error) {
	conn, err := n.port.Dial(ctx, proto, addr, want)
	if errors.Is(err, transport.ErrRemoved) || n.wasForgotten(err) {
		n.removal.mu.Lock()
		n.removal.shutOut = true
		n.removal.mu.Unlock()
		n.removal.learn()
	}
	return conn, err
}

// wasForgotten reports whether a refusal shows that this node was removed and forgotten. The
// other node has applied more than this node's log has, including the entry that added this
// node, and still does not know it.
func (n *Node) wasForgotten(refusal error) bool {
	var stranger transport.StrangerError
	return errors.As(refusal, &stranger) && n.startedRaft.Load() != nil && n.hasJoined() && stranger.AbsentAt > n.newestEntry()
}

// forgetOne deletes a node from the state that was removed long ago and has left raft's
// configuration. It reports whether it did.
func (n *Node) forgetOne(ctx context.Context, members []member.Member) bool {
	i := slices.IndexFunc(members, func(m member.Member) (due bool) {
		n.View(func(s *fsm.State) { due = s.Members().MayForget(m.ID, s.Time()) })
		return due && !n.isServer(m.ID)
	})
	if i < 0 {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, changeTimeout)
	defer cancel()
	if a, err := n.Propose(ctx, fsm.ForgetMember{Node: members[i].ID}); err != nil || a.Code != fsm.OK {
		return false
	}
	n.log.Info("forgot a node that was removed long ago", "node", members[i].Name, "id", members[i].ID)
	return true
}

// stopWhenRemoved stops a removed node when no majority needs it any more. That is when a
// member has shut it out, and for 2 s no node has sent it entries or asked for its vote.
func (n *Node) stopWhenRemoved(ctx context.Context) {
	select {
	case <-n.removal.known:
	case <-ctx.Done():
		return
	}
	n.log.Warn("this node was removed from the cluster: it serves no users any more, and stops when the other nodes no longer need its vote")
	n.health.poke()
	poke(n.membersChanged)
	look := time.NewTicker(removalCheckEvery)
	defer look.Stop()
	for {
		n.contactServers(ctx)
		n.removal.mu.Lock()
		shut := n.removal.shutOut
		n.removal.mu.Unlock()
		wanted := n.config.Clock.Boot() - time.Duration(n.voteWanted.Load())
		if shut && n.raft.State() != raft.Leader && wanted > unneededAfter && time.Since(n.raft.LastContact()) > unneededAfter {
			n.halt(ErrRemoved)
			return
		}
		select {
		case <-ctx.Done():
			return
		case <-look.C:
		}
	}
}

// contactServers calls the other servers, so that dial learns whether they shut this node
// out.
func (n *Node) contactServers(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, n.pace.stretch(askTimeout))
	defer cancel()
	var servers []id.Node
	for _, s := range n.servers() {
		servers = append(servers, id.Node(s.ID))
	}
	n.askAll(ctx, servers)
}

// AwaitNoVote returns nil once raft has committed a configuration in which the node has no
// vote. The others can decide without it then, so it may be switched off. AwaitNoVote
// returns ctx's error if ctx ends first.
func (n *Node) AwaitNoVote(ctx context.Context, node id.Node) error {
	look := time.NewTicker(voteCheckEvery)
	defer look.Stop()
	looks, newest := 0, uint64(0) // looks in a row that showed no vote, and the newest entry at the second
	for {
		if looks++; n.hasVote(node) {
			looks = 0
		}
		switch self := node == n.config.Self && n.isRemoved(node); {
		case self && looks >= settledLooks:
			return nil // one member has shut it out, and the others had time to commit that
		case self || looks == 0:
		case looks == 2: // not 1: raft shows a new configuration just before it counts its entry
			newest = n.raft.LastIndex()
		}
		// This node may have the new configuration before it is committed. Once the newest
		// entry is committed, the configuration is as well.
		if looks >= 2 && newest > 0 && n.raft.CommitIndex() >= newest {
			return nil
		}
		select {
		case <-look.C:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// hasVote reports whether a node is a voter in the newest configuration that this node
// has. A removed node does not receive the configuration without it, and learns of it when
// a member shuts it out.
func (n *Node) hasVote(node id.Node) bool {
	if node == n.config.Self && n.isRemoved(node) {
		n.removal.mu.Lock()
		defer n.removal.mu.Unlock()
		return !n.removal.shutOut
	}
	for _, s := range n.raft.GetConfiguration().Configuration().Servers {
		if s.ID == raft.ServerID(node) {
			return s.Suffrage == raft.Voter
		}
	}
	return false
}

// canSpare reports whether the other voters could decide without one: a majority of them
// has applied everything that this node has. An answer alone is not enough, because raft
// may have backed off from a voter that was away, and does not replicate to it for many
// seconds.
func (n *Node) canSpare(ctx context.Context, without id.Node, servers []raft.Server) bool {
	ctx, cancel := context.WithTimeout(ctx, n.pace.stretch(askTimeout))
	defer cancel()
	var voters []id.Node
	for _, s := range servers {
		if s.Suffrage == raft.Voter && id.Node(s.ID) != without {
			voters = append(voters, id.Node(s.ID))
		}
	}
	applied := n.machine.summary().applied
	var upToDate atomic.Int64
	var asking sync.WaitGroup
	for _, v := range voters {
		asking.Go(func() {
			if n.retry(ctx, n.pace.stretch(askTimeout), func(ctx context.Context) bool {
				r, err := n.askReport(ctx, v)
				return err == nil && r.applied >= applied
			}) {
				upToDate.Add(1)
			}
		})
	}
	asking.Wait()
	up := int(upToDate.Load())
	if up > len(voters)/2 {
		return true
	}
	n.removal.mu.Lock()
	now := n.config.Clock.Boot()
	again := n.removal.warnedAt == 0 || now-n.removal.warnedAt > warnEvery
	if again {
		n.removal.warnedAt = now
	}
	n.removal.mu.Unlock()
	if again {
		n.log.Warn("a voter cannot be removed yet, because too few of the others are up to date", "node", n.nameOf(without), "up_to_date", up, "of", len(voters))
	}
	return false
}
