package autopsy

import (
	"cmp"
	"slices"

	"github.com/hashicorp/raft"

	"moniker/test/chaos/record"
)

// readConfigurations returns the raft configurations in the snapshots and the log of a data directory, up to the
// given committed index. It ignores log entries that the oldest snapshot covers. If the node received that snapshot
// from the leader, those entries may never have been committed.
func readConfigurations(dir string, at uint64) ([]record.Configuration, error) {
	_, snapshots, err := listSnapshots(dir)
	if err != nil {
		return nil, err
	}
	var all []record.Configuration
	var replaced uint64
	for _, meta := range snapshots { // the newest comes first
		replaced = meta.Index
		if meta.ConfigurationIndex <= at {
			all = append(all, convertConfiguration(meta.Configuration, meta.ConfigurationIndex, min(meta.Index, at)))
		}
	}
	bolt, err := openLog(dir)
	if err != nil {
		return nil, err
	}
	defer bolt.Close()
	first, err := bolt.FirstIndex()
	if err != nil {
		return nil, err
	}
	for i, to := at, at; i > replaced && i >= first; i-- {
		var l raft.Log
		if err := bolt.GetLog(i, &l); err != nil {
			return nil, err
		}
		if l.Type == raft.LogConfiguration {
			all = append(all, convertConfiguration(raft.DecodeConfiguration(l.Data), i, to))
			to = i - 1
		}
	}
	return all, nil
}

func convertConfiguration(c raft.Configuration, from, to uint64) record.Configuration {
	out := record.Configuration{From: from, To: to}
	for _, s := range c.Servers {
		out.Servers = append(out.Servers, record.Server{ID: string(s.ID), Address: string(s.Address), Voter: s.Suffrage == raft.Voter})
	}
	slices.SortFunc(out.Servers, func(a, b record.Server) int { return cmp.Compare(a.ID, b.ID) })
	return out
}
