// Package autopsy reads the data directory of a stopped node. The package is linked into the node program, so the
// data is read by the same build of the state machine that wrote it. This matters if the build is an older version or
// has a planted bug.
package autopsy

import (
	"encoding/hex"
	"fmt"
	"math"
	"path/filepath"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	"go.etcd.io/bbolt"

	"moniker/cluster"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/test/chaos/record"
)

// NodeState is the state of a stopped node.
type NodeState struct {
	Applied         uint64                 `json:"applied"`
	Digest          string                 `json:"digest"`
	BrokenInvariant string                 `json:"unsound,omitempty"` // the first invariant that the state breaks
	History         []record.ScreenMessage `json:"final"`             // the history of every room, in order

	Configurations []record.Configuration `json:"configurations"`
}

// ReadState returns the state that the node had at an index of the log. It uses the node's own snapshot
// and log.
func ReadState(dir string, index uint64) (NodeState, error) {
	state, err := Replay(dir, index)
	if err != nil {
		return NodeState{}, err
	}
	digest := state.Digest()
	b := NodeState{Applied: uint64(state.Applied()), Digest: hex.EncodeToString(digest[:]), History: historyOfAllRooms(state)}
	if err := state.Invariants(); err != nil {
		b.BrokenInvariant = err.Error()
	}
	b.Configurations, err = readConfigurations(dir, index)
	return b, err
}

// Replay returns the state machine as it was at an index of the log, rebuilt from the snapshot and
// the log in dir.
func Replay(dir string, index uint64) (*fsm.State, error) {
	bolt, err := openLog(dir)
	if err != nil {
		return nil, err
	}
	defer bolt.Close()
	state, err := loadNewestSnapshot(dir, index)
	if err != nil {
		return nil, err
	}
	first, err := bolt.FirstIndex()
	if err != nil {
		return nil, err
	}
	from := uint64(state.Applied()) + 1
	if first > from {
		return nil, fmt.Errorf("the log begins at %d, the snapshot ends at %d", first, from-1)
	}
	for i := from; i <= index; i++ {
		var l raft.Log
		if err := bolt.GetLog(i, &l); err != nil {
			return nil, fmt.Errorf("entry %d of %d: %w", i, index, err)
		}
		if l.Type != raft.LogCommand {
			continue
		}
		if _, err := state.Apply(id.Index(l.Index), l.Term, l.Data); err != nil {
			return nil, fmt.Errorf("entry %d: %w", i, err)
		}
	}
	return state, nil
}

func openLog(dir string) (*raftboltdb.BoltStore, error) {
	return raftboltdb.New(raftboltdb.Options{
		Path: filepath.Join(dir, "raft.db"), BoltOptions: &bbolt.Options{ReadOnly: true, Timeout: time.Second}, MsgpackUseNewTimeFormat: true,
	})
}

// listSnapshots returns all snapshots in a data directory, newest first.
func listSnapshots(dir string) (raft.SnapshotStore, []*raft.SnapshotMeta, error) {
	store, err := raft.NewFileSnapshotStoreWithLogger(dir, math.MaxInt, hclog.NewNullLogger())
	if err != nil {
		return nil, nil, err
	}
	all, err := store.List()
	return store, all, err
}

// loadNewestSnapshot returns the state stored in the newest readable snapshot at or before the given log index. It
// returns an empty state if there is no such snapshot.
func loadNewestSnapshot(dir string, index uint64) (*fsm.State, error) {
	snaps, all, err := listSnapshots(dir)
	if err != nil {
		return nil, err
	}
	for _, meta := range all {
		if meta.Index > index {
			continue
		}
		_, body, err := snaps.Open(meta.ID)
		if err != nil {
			continue // a fault may have damaged this snapshot, so try an older one
		}
		state, err := cluster.ReadSnapshot(body)
		body.Close()
		if err == nil {
			return state, nil
		}
	}
	return fsm.New(), nil
}

func historyOfAllRooms(state *fsm.State) []record.ScreenMessage {
	lines := []record.ScreenMessage{}
	for _, room := range state.Rooms().Rooms() {
		for _, m := range state.History().Last(room.Name, math.MaxInt) {
			lines = append(lines, record.ScreenMessage{Place: room.Name, From: m.Nick, Text: m.Text, IsHistory: true})
		}
	}
	return lines
}
