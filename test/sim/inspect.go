package sim

import "github.com/hashicorp/raft"

// Inspector looks at the raft and the disk of one process. Its methods are safe for concurrent
// use, also while the node crashes or starts again.
type Inspector struct {
	Raft *raft.Raft
	disk *disk
}

// Inspector returns the inspector of the node's newest process.
func (n *Node) Inspector() Inspector { return Inspector{n.startedRaft, n.disk} }

// StoredConfiguration is a raft configuration in a node's snapshot or log.
type StoredConfiguration struct {
	Index   uint64 // of the entry that made it
	Through uint64 // the last index at which the node's data has it in force
	Servers []raft.Server
}

// Configurations returns the configuration of the newest snapshot and those in the log after it,
// the oldest first. It returns nil if there is none, or if the log is shortened meanwhile.
func (i Inspector) Configurations() (all []StoredConfiguration) {
	snapshots, err := i.disk.snaps.List()
	if err != nil {
		return nil
	}
	next := uint64(1)
	if len(snapshots) > 0 {
		s := snapshots[0]
		all, next = append(all, StoredConfiguration{s.ConfigurationIndex, s.Index, s.Configuration.Servers}), s.Index+1
	}
	last, err := i.disk.LastIndex()
	if err != nil {
		return nil
	}
	var entry raft.Log
	for ; next <= last; next++ {
		if i.disk.GetLog(next, &entry) != nil {
			return nil
		}
		if entry.Type == raft.LogConfiguration {
			all = append(all, StoredConfiguration{Index: next, Servers: raft.DecodeConfiguration(entry.Data).Servers})
		}
		if len(all) > 0 {
			all[len(all)-1].Through = next
		}
	}
	return all
}

// Writing reports whether the process waits for a slow write.
func (i Inspector) Writing() bool { return i.disk.writing.Load() > 0 }
