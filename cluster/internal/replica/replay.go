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

// Replay replays the log on a scratch state and calls emit with the archive changes of each entry in r. The node must
// already have applied those entries. Replay returns the part of r that was still available in the log.
func Replay(ctx context.Context, log raft.LogStore, snapshots raft.SnapshotStore, r archival.Range,
	emit func(archival.Changes) error,
) (replayed archival.Range, err error) {
	from, state, err := loadReplayStartState(log, snapshots, r)
	if state == nil {
		return replayed, err
	}
	replayed = r
	if state.HasArchive() { // otherwise the archive starts at a later entry, which seeds it with all existing messages
		replayed.After = max(r.After, from)
	}
	for index := from + 1; index <= r.Through || !state.HasArchive(); index++ {
		var l raft.Log
		if err := errors.Join(ctx.Err(), log.GetLog(uint64(index), &l)); err != nil {
			return replayed, fmt.Errorf("read entry %d: %w", index, err)
		}
		if l.Type != raft.LogCommand {
			continue
		}
		out, err := state.ApplyUnchecked(index, l.Term, l.Data)
		if err == nil && index > r.After {
			err = emit(out.Archive)
		}
		if err != nil {
			return replayed, err
		}
	}
	return replayed, nil
}

// loadReplayStartState loads the snapshot from which to replay the entry range r, and returns its index and state. It
// chooses the snapshot that allows the largest part of r to be replayed. The state is nil if no part of r can be
// replayed.
func loadReplayStartState(log raft.LogStore, snapshots raft.SnapshotStore, r archival.Range) (id.Index, *fsm.State, error) {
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
