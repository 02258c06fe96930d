package cluster

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/member"
	"moniker/fsm/wire"
	"moniker/transport"
)

// NodeStatus is what is known of one node.
type NodeStatus struct {
	Name      string
	ID        id.Node
	Peer, SSH string
	Leader    bool
	Voter     bool          // raft's configuration has it as a voter
	Leaving   bool          // it was removed, but raft still counts its vote, so it must go on running
	Reachable bool          // it answered now, or is the node that was asked
	Unheard   time.Duration // while not Reachable: time since it last answered this node or renewed its lease; negative if not known
	Applied   id.Index      // zero if it did not answer
	Sessions  int           // zero if it did not answer
	Release   string        // the version of its program; empty if it did not answer, or runs release 0.1.0
	Knows     uint64        // the newest feature level that it knows; zero if it has never run
	Ahead     time.Duration // how far its wall clock is ahead of the others'; zero if that is not known
	Admits    bool          // it has the key of the CA, with which nodes are admitted; false if it did not answer or runs release 0.1.0
	HostKeys  uint64        // the version of its SSH host keys; zero if it did not answer
	Stale     bool          // raft's configuration there has lost a change of members, so it does not stand for election

	CA transport.CAVersion // the CA that it uses; zero if it did not answer or runs release 0.1.0
}

// ClockIsWrong reports whether the node's wall clock is far from the others'.
func (s NodeStatus) ClockIsWrong() bool { return s.Ahead.Abs() >= farClock }

// Status is the cluster as one node sees it.
type Status struct {
	Self   string // name of the node that was asked
	Leader string // name of the leader; empty if none is known
	Term   uint64
	Quorum bool // a leader is known and a majority of voters answers
	Time   id.Time
	Level  uint64       // the cluster's feature level
	Nodes  []NodeStatus // sorted by name
	Slow   *Slow        // what makes the cluster slow for the node that was asked; nil if nothing does
	Waits  string       // why the node that was asked knows no leader, and what to do; empty if it knows one or has not found out yet

	Cluster string // the cluster's id
	Others  OtherClusters
}

// Levels returns the feature level to which the cluster can be raised, which is the newest
// that all nodes know, the newest one that any node knows, and the nodes that do not know
// that one. A node that is leaving counts, because raft still needs its vote.
func (s Status) Levels() (possible, newest uint64, behind []NodeStatus) {
	for i, n := range s.Nodes {
		newest = max(newest, n.Knows)
		if i == 0 || n.Knows < possible {
			possible = n.Knows
		}
	}
	for _, n := range s.Nodes {
		if n.Knows < newest {
			behind = append(behind, n)
		}
	}
	return max(possible, s.Level), newest, behind
}

const askTimeout = 800 * time.Millisecond

// report is the answer to msgStatus. Its long form has all fields. Nodes of release 0.1.0
// send the short form, which ends after leader, and refuse any other. They ignore the
// request's payload, so a node that understands the long form asks with wantLong.
type report struct {
	applied  id.Index
	sessions uint64
	term     uint64
	leader   id.Node
	release  string
	level    uint64 // the newest feature level that the node knows
	process  uint64 // the node's process; zero if it does not say
	write    uint64 // microseconds that a write to its disk typically takes; zero if it is not known
	wall     int64  // its clock, in milliseconds of Unix time; zero if it is not known
	admits   bool   // it has the key of the CA
	hostKeys uint64 // the version of its SSH host keys
	ca       transport.CAVersion

	configuration, lostConfiguration uint64 // see configuration.report
}

const (
	wantLong       byte = 1 // the payload of msgStatus
	maxRelease     int  = 128
	maxFingerprint int  = 128
)

func (r report) encode(long bool) []byte {
	var e wire.Encoder
	e.Uint(uint64(r.applied))
	e.Uint(r.sessions)
	e.Uint(r.term)
	e.String(string(r.leader))
	if long {
		e.String(r.release)
		e.Uint(r.level)
		e.Uint(r.process)
		e.Uint(r.write)
		e.Int(r.wall)
		e.Bool(r.admits)
		e.Uint(r.hostKeys)
		e.Uint(r.ca.Generation)
		e.String(r.ca.Fingerprint)
		e.Uint(r.configuration)
		e.Uint(r.lostConfiguration)
	}
	return e.Bytes()
}

// decodeReport decodes a report. It ignores fields that a later release has added at the
// end.
func decodeReport(b []byte) (report, error) {
	d := wire.NewDecoder(b)
	r := report{applied: id.Index(d.Uint()), sessions: d.Uint(), term: d.Uint(), leader: id.Node(d.String(128)), level: 1}
	if d.Left() > 0 {
		r.release, r.level = d.String(maxRelease), d.Uint()
	}
	if d.Left() > 0 {
		r.process = d.Uint()
	}
	if d.Left() > 0 {
		r.write, r.wall = d.Uint(), d.Int()
	}
	if d.Left() > 0 {
		r.admits, r.hostKeys = d.Bool(), d.Uint()
	}
	if d.Left() > 0 {
		r.ca = transport.CAVersion{Generation: d.Uint(), Fingerprint: d.String(maxFingerprint)}
	}
	if d.Left() > 0 {
		r.configuration, r.lostConfiguration = d.Uint(), d.Uint()
	}
	return r, d.Err()
}

func (n *Node) report() report {
	leader, _, _ := n.leader()
	_, ca := n.port.Credentials()
	authority, host := n.secrets.get()
	configuration, lost := n.configuration.report()
	return report{
		applied: n.machine.summary().applied, sessions: uint64(n.seats.count()), term: n.raft.CurrentTerm(), leader: leader,
		release: n.config.Release[:min(len(n.config.Release), maxRelease)], level: n.config.Level, process: n.process,
		write: uint64(n.pace.write() / time.Microsecond), wall: n.config.Clock.Now().UnixMilli(),
		admits: authority != nil, hostKeys: host.Version, ca: ca, configuration: configuration, lostConfiguration: lost,
	}
}

// askReport returns the report of a node, which may be this one.
func (n *Node) askReport(ctx context.Context, node id.Node) (report, error) {
	if node == n.config.Self {
		return n.report(), nil
	}
	addr := n.address(node)
	if addr == "" {
		return report{}, errUnknownServer
	}
	asked := time.Now()
	answer, err := n.peers.get(node, addr, false).Call(ctx, msgStatus, []byte{wantLong})
	if err != nil {
		return report{}, err
	}
	took := time.Since(asked)
	n.peers.answered(node)
	r, err := decodeReport(answer)
	if err != nil {
		return report{}, fmt.Errorf("the report of %s: %w", node, err)
	}
	n.pace.answered(node, r, took, n.config.Clock.Now())
	n.witness.record(node, r.applied)
	n.configuration.compare(r.configuration, r.lostConfiguration)
	return r, nil
}

// Status asks all nodes for their reports, for less than a second if the cluster is fast, and returns what this
// node knows of the cluster.
func (n *Node) Status(ctx context.Context) Status {
	ctx, cancel := context.WithTimeout(ctx, n.pace.stretch(askTimeout))
	defer cancel()
	var members []member.Member
	st := Status{Self: n.config.Name, Term: n.raft.CurrentTerm()}
	n.View(func(s *fsm.State) {
		members = s.Members().Members()
		st.Time, st.Level = s.Time(), s.Level()
	})
	voters := map[id.Node]bool{}
	for _, s := range n.raft.GetConfiguration().Configuration().Servers {
		voters[id.Node(s.ID)] = s.Suffrage == raft.Voter
	}
	// A removed node is shown as long as raft counts its vote.
	members = slices.DeleteFunc(members, func(m member.Member) bool { return m.Role == member.Removed && !voters[m.ID] })
	slices.SortFunc(members, func(a, b member.Member) int { return strings.Compare(a.Name, b.Name) })
	reports := n.askAll(ctx, nodeIDs(members))
	lastSigns, clocks := n.sinceSignOfLife(), n.pace.clocks(n.config.Self)
	leader, _, _ := n.leader()
	count, up := 0, 0
	for i, m := range members {
		r := reports[i]
		ns := NodeStatus{
			Name: m.Name, ID: m.ID, Peer: m.Peer, SSH: m.SSH, Voter: voters[m.ID],
			Leaving: m.Role == member.Removed, Reachable: r != nil, Unheard: -1, Knows: m.Version, Ahead: clocks[m.ID],
		}
		if since, ok := lastSigns[m.ID]; ok {
			ns.Unheard = since
		}
		if r != nil {
			ns.Applied, ns.Sessions, ns.Unheard = r.applied, int(r.sessions), 0
			ns.Admits, ns.HostKeys, ns.CA, ns.Stale = r.admits, r.hostKeys, r.ca, r.lostConfiguration != 0
			ns.Release, ns.Knows = r.release, min(m.Version, r.level) // the state knows a new release only once the node has registered
		}
		if ns.Voter {
			count++
			if ns.Reachable {
				up++
			}
		}
		if m.ID == leader && ns.Reachable {
			ns.Leader, st.Leader = true, m.Name
		}
		st.Nodes = append(st.Nodes, ns)
	}
	if s, slow := n.slowest(n.voters()); slow {
		st.Slow = &s
	}
	if why := n.waits.Load(); why != nil && leader == "" {
		st.Waits = *why
	}
	st.Cluster = n.config.Cluster
	st.Others, _ = n.otherClusters.seen()
	st.Quorum = count > 0 && up > count/2 && st.Leader != ""
	return st
}

func nodeIDs(members []member.Member) []id.Node {
	nodes := make([]id.Node, len(members))
	for i, m := range members {
		nodes[i] = m.ID
	}
	return nodes
}

// askAll asks all nodes at the same time. The report of a node that did not answer is nil.
func (n *Node) askAll(ctx context.Context, nodes []id.Node) []*report {
	reports := make([]*report, len(nodes))
	var wg sync.WaitGroup
	for i, node := range nodes {
		wg.Go(func() {
			if r, err := n.askReport(ctx, node); err == nil {
				reports[i] = &r
			}
		})
	}
	wg.Wait()
	return reports
}

// sinceSignOfLife returns how long ago each node last answered this one or renewed its
// lease, whichever is later. Nodes of which nothing is known are missing. Cluster time
// stands still without a leader, so the time since the last stamp is added.
func (n *Node) sinceSignOfLife() map[id.Node]time.Duration {
	since := map[id.Node]time.Duration{}
	still := n.config.Clock.Boot() - n.machine.stampedAt()
	for node, ago := range n.machine.sinceSeen() {
		since[node] = toDuration(ago) + still
	}
	for node, ago := range n.peers.sinceAnswer() {
		if have, ok := since[node]; !ok || ago < have {
			since[node] = ago
		}
	}
	return since
}
