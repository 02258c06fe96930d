package replica

import (
	"context"
	"errors"
	"fmt"

	"github.com/hashicorp/raft"

	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/id"
)

// Replay applies the log to a second state, and passes what the entries of a range change in the archive to
// each. The range must have been applied before. Replay returns the part of it that the log still has.
func Replay(ctx context.Context, log raft.LogStore, snapshots raft.SnapshotStore, r archival.Range,
	each func(archival.Changes) error,
) (had archival.Range, err error) {
	from, state, err := startBefore(log, snapshots, r)
	if state == nil {
		return had, err
	}
	had = r
	if state.HasArchive() { // else the archive begins later, with all that there is
		had.After = max(r.After, from)
	}
	for index := from + 1; index <= r.Through || !state.HasArchive(); index++ {
		var l raft.Log
		if err := errors.Join(ctx.Err(), log.GetLog(uint64(index), &l)); err != nil {
			return had, fmt.Errorf("read entry %d: %w", index, err)
		}
		if l.Type != raft.LogCommand {
			continue
		}
		out, err := state.ApplyUnchecked(index, l.Term, l.Data)
		if err == nil && index > r.After {
			err = each(out.Archive)
		}
		if err != nil {
			return had, err
		}
	}
	return had, nil
}

// startBefore returns the state from which the log leads through most of a range, and its index. The state is
// nil if the log has nothing of the range.
func startBefore(log raft.LogStore, snapshots raft.SnapshotStore, r archival.Range) (id.Index, *fsm.State, error) {
	first, err := log.FirstIndex()
	all, e := snapshots.List() // the newest first
	if err = errors.Join(err, e); err != nil || first == 0 {
		return 0, nil, err
	}
	var best *raft.SnapshotMeta
	for _, m := range append(all, new(raft.SnapshotMeta)) {
		if first <= m.Index+1 && id.Index(m.Index) < r.Through && (best == nil || id.Index(best.Index) > r.After) {
			best = m
		}
	}
	switch {
	case best == nil:
		return 0, nil, nil
	case best.Index == 0:
		return 0, fsm.New(), nil
	}
	_, source, err := snapshots.Open(best.ID)
	if err != nil {
		return 0, nil, err
	}
	defer source.Close()
	state, err := ReadSnapshot(source)
	return id.Index(best.Index), state, err
}
