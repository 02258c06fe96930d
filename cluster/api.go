package cluster

import (
	"context"

	"moniker/cluster/store"
	"moniker/fsm"
	"moniker/fsm/id"
)

// Ready returns a channel that is closed when the node starts serving. At that point its incarnation is registered,
// so it has applied every entry committed before the registration. A newly joined node first becomes ready only after
// it has backfilled its archive with everything that the members can provide.
func (n *Node) Ready() <-chan struct{} { return n.readiness.Ready().Done() }

// CaughtUp returns a channel that is closed when the node has applied every entry that was committed before its start.
// Unlike Ready, it does not wait for other nodes, for the archive, or for the conversion of older data.
func (n *Node) CaughtUp() <-chan struct{} { return n.env.Ready.Done() }

// Admits returns a channel that is closed when users may connect, which happens no later than when the node becomes
// ready. With Config.LevelUnknown the node first waits until the cluster is at fsm.Oldest. With Shared.Peers a new
// node first waits to become a voter and to backfill its archive, and a new cluster waits for all its peers. Without
// either, the channel is closed from the start.
func (n *Node) Admits() <-chan struct{} { return n.readiness.AdmitsUsers().Done() }

// Awaits returns the reason that the node is not yet ready or does not yet admit users. It returns "" if the node is
// ready, or if reaching the Serving state is the only remaining step.
func (n *Node) Awaits() string { return n.readiness.WaitReason() }

// Copies reports whether the node has joined and is still copying the cluster's data from the other nodes.
func (n *Node) Copies() bool { return n.readiness.IsCopyingData() }

// Name returns the node's name.
func (n *Node) Name() string { return n.env.Name }

// Health returns the node's current health, which determines whether it may act for its users. It is cheap, because
// thousands of sessions may call it at once when their seats are woken.
func (n *Node) Health() Health { return n.health.Health() }

// Open returns a new seat that has no nickname yet. key is the key that the user authenticated with, and defaults to
// the identity's first key. The node calls wake from one of its goroutines when the result of Seat.Holds changes,
// when Health.State changes, and when the user's read position advances in another session. wake must not block.
func (n *Node) Open(who id.Identity, key id.Fingerprint, wake func()) *Seat {
	return n.seats.Open(who, key, wake)
}

// Propose adds a command to this node's stream and waits until this node has applied it. A
// refusal by the state machine is returned as an Answer, not as an error. ErrNoLeader,
// ErrUnsent and ErrBusy mean that nothing was changed. ErrUnknown means that ctx or the
// node ended first: the command may or may not have been applied.
func (n *Node) Propose(ctx context.Context, c fsm.Command) (fsm.Answer, error) {
	return n.renewer.Propose(ctx, c)
}

// Read blocks until this node has applied every write that any node acknowledged before the call. A following call of
// View sees those writes, which makes reads linearizable (Raft thesis, section 6.4). Read returns ErrNoLeader if ctx
// ends before a leader is available.
func (n *Node) Read(ctx context.Context) error { return n.reader.Read(ctx) }

// View calls f with this node's state under a read lock. f must be short and copy what it
// needs. It must not block or keep a reference to the state.
func (n *Node) View(f func(*fsm.State)) { n.machine.View(f) }

// Feed returns the events that this node has applied.
func (n *Node) Feed() *Feed { return n.machine.Feed() }

// Archive returns this node's archive, which stores the full message history.
func (n *Node) Archive() *Archive { return n.archiver }

// Image returns a point-in-time image of the latest state that this node has applied. It takes only microseconds.
func (n *Node) Image() *fsm.Image { return n.machine.Image() }

// Status collects reports from all nodes and returns this node's view of the cluster. It takes less than a second
// unless the cluster is slow.
func (n *Node) Status(ctx context.Context) Status {
	s := n.survey.Status(ctx)
	s.RefusesMessages = n.seats.Backpressure.RefusesMessages()
	s.Waits = n.discovery.WaitReason()
	if !n.readiness.AdmitsUsers().IsSet() {
		s.Awaits = n.Awaits()
	}
	return s
}

// Counts returns the node's counters and gauges. It does not block.
func (n *Node) Counts() Counts {
	_, leads, hasLeader := n.view.Leader()
	others, calls := n.otherClusters.OtherClusters()
	c := Counts{
		TimesLeading: n.leadership.ElectionsWon(), Failovers: n.failover.CampaignCount(),
		IncarnationsLost: n.renewer.IncarnationsLost(), ReadsConfirmed: n.reader.ReadCount(),
		SnapshotsInstalled: n.snapshotsInstalled.Load(), OtherClusterCalls: calls, TakenAddresses: int64(len(others.Taken)),
		LogBytes: n.store.Size(), Sessions: int64(n.seats.Count()), HealthState: HealthGauge(n.Health().State),
		Leads: boolGauge(leads && n.leadership.IsLeading()), Ready: boolGauge(n.readiness.Ready().IsSet()), HasLeader: boolGauge(hasLeader),
		Term: int64(n.view.Term()), Level: int64(n.view.Level()), Voters: int64(len(n.view.Voters())),
		ClockAhead: n.survey.LocalClockOffset().Milliseconds(),
	}
	if n.readiness.AwaitsLevel() { // the node may have a lease, but it serves no user
		c.HealthState = HealthGauge(Starting)
	}
	up, lag := n.survey.VotersUpAndLag()
	c.VotersUp, c.Lag = int64(up), lag.Milliseconds()
	if lag < 0 {
		c.Lag = -1
	}
	c.Applied, c.Messages, c.SnapshotsTaken, c.FeedLost = n.machine.Counts()
	space := n.disk.Space()
	c.DiskReserve, c.DiskLow = space.Reserve(), boolGauge(space.IsLow())
	c.DiskStalled = n.health.TimeStalled().Milliseconds()
	c.RefusesMessages = boolGauge(n.seats.Backpressure.RefusesMessages())
	erased := n.scrubber.Report()
	c.ErasedTextSince, c.ErasedTextOverdue = erased.Since/1000, boolGauge(erased.Overdue)
	c.Proposed, c.Resent, c.OutboxPending = n.stream.Counts()
	c.LeaderChanges, c.TimesWaiting, c.TimesReadOnly = n.health.Counts()
	return c
}

// Space returns the latest disk space measurement from Config.Space. It does not block.
func (n *Node) Space() store.Space { return n.disk.Space() }

// IsOnlyMember reports whether this node bootstrapped its cluster and knows of no other member, not even a removed
// one.
func (n *Node) IsOnlyMember() bool { return n.otherClusters.IsOnlyMember() }

// Lead transfers leadership to target. It may be called on any node. It returns nil once this node's state shows
// target as the leader, or once target reports that it is the leader. Commands in flight take effect exactly once,
// because commands that the old leader had not committed are resent to the new leader.
//
// Lead gives up after 5 s. It returns ErrNoLeader if there was no leader, ErrNotVoter if
// target cannot lead, and ErrTransferFailed if it did not take over.
func (n *Node) Lead(ctx context.Context, target id.Node) error {
	return n.handover.TransferLeadership(ctx, target)
}

// AwaitNoVote waits until raft has committed a configuration in which node is not a voter. The node can then be shut
// down without affecting the quorum. AwaitNoVote returns ctx's error if ctx ends first.
func (n *Node) AwaitNoVote(ctx context.Context, node id.Node) error {
	return n.removal.AwaitVoterRemoval(ctx, node)
}

// RaiseLevel raises the cluster's feature level. It returns nil once this node has applied the change, and
// ErrHeldBack if some node does not support the level. ErrNoLeader means that nothing was changed. ErrUnknown means
// that ctx ended before the outcome was known.
func (n *Node) RaiseLevel(ctx context.Context, level uint64, by id.Identity) error {
	return n.upgrade.RaiseLevel(ctx, level, by)
}

// HostKeys returns the SSH host keys that this node has.
func (n *Node) HostKeys() HostKeys { return n.secrets.HostKeys() }

// FetchHostKeys updates this node's SSH host keys to the newest version held by any node that responds. It waits
// until a majority of the voters has responded, and returns ErrNoLeader if ctx ends first. A linearizable read would
// not update the keys, because they are not in the log.
func (n *Node) FetchHostKeys(ctx context.Context) error { return n.secrets.FetchHostKeys(ctx) }

// SetHostKeys changes the SSH host keys on all nodes. It returns the names of the nodes that have not received the
// keys when ctx ends. Those nodes receive the keys once they are reachable again. keys.Version is ignored.
func (n *Node) SetHostKeys(ctx context.Context, keys HostKeys) (missing []string, err error) {
	return n.secrets.SetHostKeys(ctx, keys)
}

// RotateCA creates a new CA for the cluster and issues each node a certificate signed by it. It returns the CA's
// fingerprint and the names of the nodes that have not received the CA when ctx ends. Those nodes receive it once
// they are reachable again. If two rotations overlap, all nodes converge on the same CA.
//
// RotateCA returns ErrNotVoter on a non-voter, which must not have the key of the CA.
func (n *Node) RotateCA(ctx context.Context) (fingerprint string, missing []string, err error) {
	return n.secrets.RotateCA(ctx)
}
