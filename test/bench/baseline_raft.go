package main

import (
	"errors"
	"io"
	"math"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
)

// startRaft starts the Raft baseline, which is three processes that run only hashicorp/raft and BoltDB. They use one
// command per entry, no TLS, a no-op state machine, and the same timeouts as moniker.
func startRaft(g *processGroup) error {
	for i := range 3 {
		if err := g.start("raft", g.dataDir(i)+".db", g.peerAddr(i), g.peerAddr(0), g.peerAddr(1), g.peerAddr(2)); err != nil {
			return err
		}
	}
	return nil
}

// runRaft is the main function of a child process that runs one node of the Raft baseline.
func runRaft(file, self string, all []string) error {
	c := raft.DefaultConfig()
	c.LocalID, c.Logger, c.SnapshotThreshold, c.BatchApplyCh = raft.ServerID(self), hclog.NewNullLogger(), math.MaxUint64, true
	c.HeartbeatTimeout, c.ElectionTimeout = 300*time.Millisecond, 300*time.Millisecond
	c.LeaderLeaseTimeout, c.CommitTimeout, c.MaxAppendEntries = 250*time.Millisecond, 100*time.Millisecond, inFlight
	disk, err := raftboltdb.NewBoltStore(file)
	if err != nil {
		return err
	}
	log, err := raft.NewLogCache(4*inFlight, disk)
	if err != nil {
		return err
	}
	network, err := raft.NewTCPTransport(self, nil, 4, 5*time.Second, io.Discard)
	if err != nil {
		return err
	}
	r, err := raft.NewRaft(c, noopFSM{}, log, disk, raft.NewDiscardSnapshotStore(), network)
	if err != nil {
		return err
	}
	var servers raft.Configuration
	for _, addr := range all {
		servers.Servers = append(servers.Servers, raft.Server{ID: raft.ServerID(addr), Address: raft.ServerAddress(addr)})
	}
	if err := r.BootstrapCluster(servers).Error(); err != nil && !errors.Is(err, raft.ErrCantBootstrap) {
		return err
	}
	serveParent(raftCommands(r))
	return nil
}

func raftCommands(r *raft.Raft) commandHandlers {
	all := commandHandlers{"leads": func(string) (float64, error) {
		leader, _ := r.LeaderWithID()
		switch {
		case leader == "":
			return 0, raft.ErrNotLeader
		case r.State() == raft.Leader:
			return 1, nil
		}
		return 0, nil
	}}
	all.addLoadCommands("post", func() error { return r.Apply([]byte(sampleMessage), 0).Error() })
	// In plain hashicorp/raft, a follower cannot forward commands to the leader. The outage therefore counts as over
	// when the follower receives the new leader's first log entry.
	var began time.Time
	var last uint64
	all["gap-begin"] = func(string) (float64, error) {
		err := retry(func() error {
			last = r.LastIndex()
			if r.CommitIndex() < last {
				return errors.New("the log is not committed")
			}
			return nil
		})
		began = time.Now()
		return 0, err
	}
	all["gap-end"] = func(string) (float64, error) {
		for tick := time.Tick(time.Millisecond); r.LastIndex() == last && time.Since(began) < defaultTimeout; {
			<-tick
		}
		return millis(time.Since(began)), nil
	}
	return all
}

// noopFSM is a state machine that does nothing.
type noopFSM struct{}

func (noopFSM) Apply(*raft.Log) any                 { return nil }
func (noopFSM) Snapshot() (raft.FSMSnapshot, error) { return nil, errors.ErrUnsupported }
func (noopFSM) Restore(io.ReadCloser) error         { return errors.ErrUnsupported }
