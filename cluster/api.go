package cluster

import (
	"context"

	"moniker/cluster/internal/membership"
	"moniker/cluster/store"
	"moniker/fsm"
	"moniker/fsm/id"
)

// Ready returns a channel that is closed when the node serves. By then its incarnation is
// registered, so it has applied everything that was committed before. A node that has
// joined is ready for the first time only when its archive has all that the members can give.
func (n *Node) Ready() <-chan struct{} { return n.entry.Ready().Done() }

// Admits returns a channel that is closed when users may connect, which is never after Ready. It is closed
// from the start unless the node has Shared.Peers. Then a new node waits for its vote and its archive, and a
// new cluster for all its peers.
func (n *Node) Admits() <-chan struct{} { return n.entry.Open().Done() }

// Awaits returns what Admits and Ready wait for, or nothing.
func (n *Node) Awaits() string { return n.entry.Awaits() }

// Copies reports whether the node has joined, and is still getting the cluster's data from the other nodes.
func (n *Node) Copies() bool { return n.entry.Copies() }

// Name returns the node's name.
func (n *Node) Name() string { return n.env.Name }

// Health returns how this node may act for its users now. It is cheap, because thousands
// of sessions may call it at once when their seats are woken.
func (n *Node) Health() Health { return n.judge.Health() }

// Open returns a new seat without a name. key is the key that the user authenticated with;
// if it is empty, it is the identity's first key. wake is called from a goroutine of the
// node when the result of Holds has changed, or the Standing in the node's Health, and when the
// user has read further at another terminal. It must not block.
func (n *Node) Open(who id.Identity, key id.Fingerprint, wake func()) *Seat {
	return n.seats.Open(who, key, wake)
}

// Propose adds a command to this node's stream and waits until this node has applied it. A
// refusal by the state machine is returned as an Answer, not as an error. ErrNoLeader,
// ErrUnsent and ErrBusy mean that nothing was changed. ErrUnknown means that ctx or the
// node ended first: the command may or may not have been applied.
func (n *Node) Propose(ctx context.Context, c fsm.Command) (fsm.Answer, error) {
	return n.keeper.Propose(ctx, c)
}

// Read returns once this node has applied everything that was acknowledged on any node
// before the call. View then shows it, which makes reads linearizable (Raft thesis,
// section 6.4). If there is no leader until ctx ends, Read returns ErrNoLeader.
func (n *Node) Read(ctx context.Context) error { return n.reader.Read(ctx) }

// View calls f with this node's state under a read lock. f must be short and copy what it
// needs. It must not block or keep a reference to the state.
func (n *Node) View(f func(*fsm.State)) { n.machine.View(f) }

// Feed returns the events that this node has applied.
func (n *Node) Feed() *Feed { return n.machine.Feed() }

// Archive returns this node's archive, which has all messages.
func (n *Node) Archive() *Archive { return n.archiver }

// Image returns an image of the newest state that this node has applied. It takes
// microseconds.
func (n *Node) Image() *fsm.Image { return n.machine.Image() }

// Status asks all nodes for their reports, for less than a second if the cluster is fast, and returns
// what this node knows of the cluster.
func (n *Node) Status(ctx context.Context) Status {
	s := n.survey.Status(ctx)
	s.RefusesMessages = n.seats.Gate.Refuses()
	s.Waits = n.search.Waits()
	if !n.entry.Open().IsSet() {
		s.Awaits = n.Awaits()
	}
	return s
}

// Counts returns the node's counters and current values. It does not block.
func (n *Node) Counts() Counts {
	_, _, hasLeader := n.view.Leader()
	others, calls := n.others.Seen()
	c := Counts{
		TimesLeading: n.leadership.Times(), Failovers: n.failover.Stood(), IncarnationsLost: n.keeper.Lost(), ReadsConfirmed: n.reader.Confirmed(),
		SnapshotsInstalled: n.installed.Load(), OtherClusterCalls: calls, TakenAddresses: int64(len(others.Taken)),
		LogBytes: n.store.Size(), Sessions: int64(n.seats.Count()), Standing: standingGauge(n.Health().Standing),
		Leads: gauge(n.leadership.Leads()), Ready: gauge(n.entry.Ready().IsSet()), HasLeader: gauge(hasLeader),
		Term: int64(n.view.Term()), Level: int64(n.view.Level()), Voters: int64(len(n.view.Voters())),
		ClockAhead: n.survey.ClockAhead().Milliseconds(),
	}
	up, lag := n.survey.Recent()
	c.VotersUp, c.Lag = int64(up), lag.Milliseconds()
	if lag < 0 {
		c.Lag = -1
	}
	c.Applied, c.Messages, c.SnapshotsTaken, c.FeedLost = n.machine.Counts()
	space := n.disk.Space()
	c.DiskReserve, c.DiskLow = space.Reserve(), gauge(space.IsLow())
	c.RefusesMessages = gauge(n.seats.Gate.Refuses())
	erased := n.scrubber.Report()
	c.ErasedTextSince, c.ErasedTextOverdue = erased.Since/1000, gauge(erased.Overdue)
	c.Proposed, c.Resent, c.OutboxPending = n.stream.Counts()
	c.LeaderChanges, c.TimesWaiting, c.TimesReadOnly = n.judge.Counts()
	return c
}

// Space returns the last result of Config.Space. It does not block.
func (n *Node) Space() store.Space { return n.disk.Space() }

// IsOnlyMember reports whether this node has made its cluster and knows no other member, not even a
// removed one.
func (n *Node) IsOnlyMember() bool { return n.others.IsOnlyMember() }

// Lead makes the node target the leader. It may be called on any node, and returns nil
// once this node has applied that target leads, or once target reports that it leads. Commands in
// flight take effect once, because those that the old leader had not committed are sent to the new one.
//
// Lead gives up after 5 s. It returns ErrNoLeader if there was no leader, ErrNotVoter if
// target cannot lead, and ErrNotTaken if it did not take over.
func (n *Node) Lead(ctx context.Context, target id.Node) error { return n.handover.Lead(ctx, target) }

// AwaitNoVote returns nil once raft has committed a configuration in which the node has no
// vote. The others can decide without it then, so it may be switched off. AwaitNoVote
// returns ctx's error if ctx ends first.
func (n *Node) AwaitNoVote(ctx context.Context, node id.Node) error {
	return n.removal.AwaitNoVote(ctx, node)
}

// RaiseLevel raises the cluster's feature level. It returns nil once this node has applied
// that, and ErrHeldBack if a node does not know the level. ErrNoLeader means that nothing
// was changed. ErrUnknown means that ctx ended before the outcome was known.
func (n *Node) RaiseLevel(ctx context.Context, level uint64, by id.Identity) error {
	return membership.Upgrade{View: n.view, Machine: n.machine, Read: n.reader.Read, SendUrgent: n.forwarder.SendUrgent}.RaiseLevel(ctx, level, by)
}

// HostKeys returns the SSH host keys that this node has.
func (n *Node) HostKeys() HostKeys { return n.secrets.HostKeys() }

// FetchHostKeys returns when this node's SSH host keys are as new as those of all nodes that answer,
// and a majority of the voters does. It returns ErrNoLeader if ctx ends first. The keys are not in the
// log, so Read does not bring them to a node that has missed a change.
func (n *Node) FetchHostKeys(ctx context.Context) error { return n.secrets.FetchHostKeys(ctx) }

// SetHostKeys changes the SSH host keys of all nodes, and returns the names of those that do
// not have them when ctx ends. They get them when they can be reached again. The version of
// keys is ignored.
func (n *Node) SetHostKeys(ctx context.Context, keys HostKeys) (missing []string, err error) {
	return n.secrets.SetHostKeys(ctx, keys)
}

// RotateCA gives the cluster a new CA, and each node a certificate of it. It returns the CA's
// fingerprint, and the names of the nodes that do not have it when ctx ends. They get it when
// they can be reached again. If two rotations overlap, all nodes end with the same of the two
// CAs. The cluster must be at feature level 2.
//
// RotateCA returns ErrNotVoter on a non-voter, which must not have the key of the CA.
func (n *Node) RotateCA(ctx context.Context) (fingerprint string, missing []string, err error) {
	return n.secrets.RotateCA(ctx)
}
