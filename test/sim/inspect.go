package sim

import "github.com/hashicorp/raft"

// Inspector gives access to the Raft instance and the disk of one process. Its methods are safe for concurrent use,
// even while the node crashes or restarts.
type Inspector struct {
	Raft *raft.Raft
	disk *disk
}

// Inspector returns the inspector of the node's newest process.
func (n *Node) Inspector() Inspector { return Inspector{n.startedRaft, n.disk} }

// StoredConfiguration is a raft configuration in a node's snapshot or log.
type StoredConfiguration struct {
	Index   uint64 // index of the log entry that introduced the configuration
	Through uint64 // last stored index at which the configuration is in effect
	Servers []raft.Server
}

// Configurations returns the configuration in the newest snapshot followed by the later configurations in the log. It
// returns nil if there are none or if the log is truncated concurrently.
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

// IsWriting reports whether the process is blocked in a slow disk write.
func (i Inspector) IsWriting() bool { return i.disk.writing.Load() > 0 }

// IsStopped reports whether the process has shut Raft down. Raft's state alone does not tell, because its main loop
// can still overwrite Shutdown with another state. The process closes its stores after that loop has ended.
func (i Inspector) IsStopped() bool { return i.Raft.State() == raft.Shutdown || i.disk.closed.Load() }
