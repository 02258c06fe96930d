// Package fake provides test helpers for the components of a node: a manual clock, a log that works without raft, and
// ports on an in-memory network. Only tests import it. Complete nodes are tested in test/sim.
package fake

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"moniker/cluster/internal/base"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/member"
	"moniker/fsm/setting"
	"moniker/transport"
	"moniker/transport/memnet"
)

// Clock is a clock that tests advance.
type Clock struct{ at atomic.Int64 }

// NewClock returns a Clock that starts at one hour.
func NewClock() *Clock {
	c := new(Clock)
	c.Advance(time.Hour)
	return c
}

// Advance moves the clock forward by d.
func (c *Clock) Advance(d time.Duration) { c.at.Add(int64(d)) }

// Now implements base.Clock.
func (c *Clock) Now() time.Time { return time.Unix(0, c.at.Load()) }

// Mono implements base.Clock.
func (c *Clock) Mono() time.Duration { return time.Duration(c.at.Load()) }

// Boot implements base.Clock.
func (c *Clock) Boot() time.Duration { return c.Mono() }

// Env returns an Env that uses self as both node name and id, and discards log output.
func Env(self id.Node, clock base.Clock) *base.Env {
	about := base.NodeInfo{Self: self, Name: string(self), Cluster: "c", Peer: string(self) + ":1", Level: fsm.Newest, Process: 1}
	return base.NewEnv(about, clock, hclog.NewNullLogger())
}

// CaptureLog makes env log into the returned buffer.
func CaptureLog(env *base.Env) *bytes.Buffer {
	var log bytes.Buffer
	env.Log = hclog.New(&hclog.LoggerOptions{Output: &log, DisableTime: true})
	return &log
}

// Machine is the subset of replica.Machine that this package needs. It is an interface to avoid an import cycle with
// the tests of package replica.
type Machine interface {
	ApplyBatch([]*raft.Log) []any
	View(func(*fsm.State))
}

// Log commits entries to a machine, all in term 1.
type Log struct {
	Index uint64  // index of the last entry
	Now   id.Time // cluster time with which new entries are stamped

	t       testing.TB
	machine Machine
}

// NewLog returns a Log whose first entry has bootstrapped a cluster at the newest feature level, with firstNode as its
// only member. The cluster admits any key. The incarnation that has opened it has ended, so that the test's
// incarnations begin with empty streams.
func NewLog(t testing.TB, m Machine, firstNode id.Node) *Log {
	l := &Log{t: t, machine: m}
	const opener = id.Incarnation(1 << 60)
	peer := string(firstNode) + ":1"
	l.Commit(
		fsm.Proposal{Command: fsm.Bootstrap{Cluster: "c", Node: firstNode, Name: string(firstNode), Peer: peer, Level: fsm.Newest}}.Encode(nil),
		fsm.Proposal{Command: fsm.Register{Node: firstNode, Incarnation: opener, Peer: peer, Version: fsm.Newest}}.Encode(nil),
		fsm.Proposal{From: opener, Number: 1, Command: fsm.SetSetting{Name: setting.Allowlist, Value: 0}}.Encode(nil),
		fsm.Proposal{Command: fsm.Exit{Incarnation: opener}}.Encode(nil),
	)
	return l
}

// EncodeEntry encodes proposals as the data of the next entry.
func (l *Log) EncodeEntry(proposals ...[]byte) []byte {
	return fsm.EncodeEntry(nil, fsm.Stamp{Term: 1, Now: l.Now}, len(proposals), bytes.Join(proposals, nil))
}

// NextEntry returns the next entry, without applying it.
func (l *Log) NextEntry(typ raft.LogType, data []byte) *raft.Log {
	l.Index++
	return &raft.Log{Index: l.Index, Term: 1, Type: typ, Data: data}
}

// Commit applies encoded proposals as one entry.
func (l *Log) Commit(proposals ...[]byte) {
	l.machine.ApplyBatch([]*raft.Log{l.NextEntry(raft.LogCommand, l.EncodeEntry(proposals...))})
}

// Apply applies the commands as one entry. They get the next sequence numbers in the given incarnation's stream, or
// no numbers if the incarnation is zero.
func (l *Log) Apply(from id.Incarnation, cs ...fsm.Command) {
	var last uint64
	l.machine.View(func(s *fsm.State) { last, _ = s.Streams().Last(from) })
	var proposals [][]byte
	for i, c := range cs {
		p := fsm.Proposal{From: from, Command: c}
		if from != 0 {
			p.Number = last + 1 + uint64(i)
		}
		proposals = append(proposals, p.Encode(nil))
	}
	l.Commit(proposals...)
}

// Register makes inc the live incarnation of a member.
func (l *Log) Register(node id.Node, inc id.Incarnation) {
	l.t.Helper()
	var was member.Member
	l.machine.View(func(s *fsm.State) { was, _ = s.Members().Member(node) })
	l.Apply(0, fsm.Register{Node: node, Incarnation: inc, Replaces: was.Incarnation, Peer: was.Peer, Version: fsm.Newest})
	l.machine.View(func(s *fsm.State) {
		if !s.Lease().Live(inc) {
			l.t.Fatalf("%s has no live incarnation", node)
		}
	})
}

// AddMember adds node to the cluster. proposer must be a live incarnation. The node id is also used as the member's
// name, unless the id is a key fingerprint.
func (l *Log) AddMember(proposer id.Incarnation, node id.Node, role member.Role) {
	token, name := fmt.Sprint("t", l.Index), string(node)
	if strings.Contains(name, ":") {
		name = fmt.Sprint("n", l.Index)
	}
	l.Apply(proposer, fsm.MakeToken{ID: token, Role: role, TTL: id.Day},
		fsm.AddMember{Token: token, Node: node, Name: name, Peer: name + ":1"})
}

// Nick returns a nickname whose display form, key and skeletons are all s.
func Nick(s string) lease.Nick {
	return lease.Nick{Display: s, Key: s, Skeletons: [2]string{s, s}}
}

// Raft returns an isolated in-memory raft instance that is configured with the given voters. It is not connected to
// any peer and never starts an election.
func Raft(t testing.TB, self id.Node, voters ...id.Node) *raft.Raft {
	c := raft.DefaultConfig()
	log := raft.NewInmemStore()
	snapshots := raft.NewInmemSnapshotStore()
	c.LocalID = raft.ServerID(self)
	c.Logger = hclog.NewNullLogger()
	c.HeartbeatTimeout = 1000 * time.Hour
	c.ElectionTimeout = 1000 * time.Hour
	_, trans := raft.NewInmemTransport(raft.ServerAddress(self))
	var first raft.Configuration
	for _, v := range voters {
		first.Servers = append(first.Servers, raft.Server{ID: raft.ServerID(v), Address: raft.ServerAddress(v + ":1")})
	}
	if len(voters) > 0 {
		if err := raft.BootstrapCluster(c, log, log, snapshots, trans, first); err != nil {
			t.Fatal(err)
		}
	}
	r, err := raft.NewRaft(c, nil, log, log, snapshots, trans)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = r.Shutdown().Error() })
	return r
}

// Ports returns the CA of a new cluster and the given number of ports with certificates from that CA. The ports are
// not running yet.
func Ports(t testing.TB, count int) (*transport.Authority, []*transport.Port) {
	must := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	ca, err := transport.NewAuthority("c", rand.Reader)
	must(err)
	network, ports := memnet.New(), make([]*transport.Port, count)
	for i := range ports {
		name := fmt.Sprint("host", i)
		c := transport.Credentials{CA: ca.Cert(), ClusterID: ca.ClusterID()}
		c.Key, err = transport.NewNodeKey(rand.Reader)
		must(err)
		c.Cert, err = ca.Sign(c.Key.Public(), name)
		must(err)
		ports[i], err = transport.NewPort(transport.Config{Network: network.Host(name), Addr: name + ":1", Credentials: c})
		must(err)
		t.Cleanup(func() { _ = ports[i].Close() })
	}
	return ca, ports
}

// RunWhileStateLocked calls f repeatedly while a writer is waiting for the state lock, as happens when a slow reader
// delays an entry. It deadlocks if f takes that lock.
func RunWhileStateLocked(m Machine, f func()) {
	var writer sync.WaitGroup
	defer writer.Wait()
	m.View(func(*fsm.State) {
		writer.Go(func() { m.ApplyBatch(nil) })
		for range 1000 {
			runtime.Gosched()
			f()
		}
	})
}
